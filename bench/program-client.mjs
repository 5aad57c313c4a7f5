/** The client in Go of docs/examples/program-client beside the built-in client of etcd. Both runs have the shipped adapter's nodes and checks. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { okPerSecond } from './harness.mjs';
import { onInterrupt, removeAtExit, removeFolder } from './interrupts.mjs';
import { WARM_UP_SECONDS } from './load.mjs';

const urlOf = (path) => new URL(`../${path}`, import.meta.url);
/** The highest exit code of a run that has a result. */
const INCONCLUSIVE = 2;
const goEnv = { ...process.env, GO111MODULE: 'off', GOPATH: '/usr/share/gocode' };

export function canBuildGoClient() {
  return spawnSync('go', ['list', 'go.etcd.io/etcd/clientv3'], { env: goEnv }).status === 0;
}

/** Builds the client, and passes `measure` a function that makes one run, with the client `built-in` or `go`. */
export async function withGoClient({ seconds, concurrency }, measure) {
  const folder = mkdtempSync(fileURLToPath(urlOf('results/.bench-')));
  removeAtExit(folder);
  try {
    const cwd = fileURLToPath(urlOf('docs/examples/program-client/etcd'));
    execFileSync('go', ['build', '-o', join(folder, 'client')], { cwd, env: goEnv });
    const module = `
      import { etcd } from '${urlOf('dist/nodes/adapters/etcd/system.js')}';
      import { defineSystem, programClient } from '${urlOf('dist/src/system/index.js')}';
      export default defineSystem({ ...etcd, name: 'etcd-go', client: programClient({ command: './client' }) });`;
    writeFileSync(join(folder, 'go.mjs'), module);
    return await measure((client) => run(folder, client === 'go' ? './go.mjs' : 'etcd', seconds, concurrency));
  } finally {
    removeFolder(folder);
  }
}

async function run(folder, system, seconds, concurrency) {
  const load = [
    '--workload',
    'register',
    '--concurrency',
    `${concurrency}`,
    '--rate',
    '0',
    '--time-limit',
    `${seconds + WARM_UP_SECONDS}s`,
  ];
  const args = ['run', '--system', system, '--nodes', '3', '--nemesis', 'none', ...load, '--reporter', 'json'];
  const program = fileURLToPath(urlOf('dist/src/cli/main.js'));
  const child = spawn(process.execPath, [program, ...args], { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] });
  const removeListener = onInterrupt(() => child.kill('SIGINT'));
  const [output, messages] = await Promise.all([child.stdout.toArray(), child.stderr.toArray(), once(child, 'close')]);
  removeListener();
  if (child.exitCode > INCONCLUSIVE) throw new Error(`faultline ${args.join(' ')} failed:\n${Buffer.concat(messages)}`);
  const [{ outcome }] = JSON.parse(Buffer.concat(output)).runs;
  return { perSecond: okPerSecond(join(folder, 'results', 'latest'), seconds), outcome };
}
