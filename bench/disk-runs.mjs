/** Runs of the command line for the benchmarks of the FUSE disk. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { interrupted, onInterrupt, removeAtExit, removeFolder } from './interrupts.mjs';
import { openWindow, WARM_UP_SECONDS } from './load.mjs';

const cli = fileURLToPath(new URL('../dist/src/cli/main.js', import.meta.url));

/** Returns the verdict and the history of one run. With `keepIn`, the run's folder stays there. */
export async function runSuite(suite, { seed = 1, world = 'namespaces', keepIn } = {}) {
  const folder = mkdtempSync(join(keepIn ?? tmpdir(), 'faultline-disk-'));
  if (keepIn === undefined) removeAtExit(folder);
  writeFileSync(join(folder, 'suite.yaml'), JSON.stringify({ name: 'disk', core: 0, ...suite }));
  const args = [cli, 'run', 'suite.yaml', '--world', world, '--seed', `${seed}`];
  const child = spawn(process.execPath, args, { cwd: folder, detached: true, stdio: ['ignore', 'ignore', 'pipe'] });
  const removeListener = onInterrupt(() => child.kill('SIGINT'));
  const [errors] = await Promise.all([text(child.stderr), once(child, 'exit')]);
  removeListener();
  if (interrupted()) process.exit(130);
  const run = join(folder, 'results', 'latest');
  if (!existsSync(join(run, 'verdict.json'))) throw new Error(`the run has no verdict: ${errors}`);
  const verdict = JSON.parse(readFileSync(join(run, 'verdict.json'), 'utf8'));
  const lines = readFileSync(join(run, 'history.jsonl'), 'utf8').split('\n');
  if (keepIn === undefined) removeFolder(folder);
  return { verdict, history: lines.filter((line) => line !== '').map((line) => JSON.parse(line)) };
}

/** Writes per second of three etcd members in the harness, on real folders or on FUSE disks. */
export async function measureEtcdWrites({ world, onFuse = false, seconds, concurrency }) {
  const untilSeconds = WARM_UP_SECONDS + seconds;
  // A disk fault after the measurement gives the nodes FUSE disks.
  const late = { kind: 'slow-disk', target: 'all', latency: '1ms', at: `${untilSeconds}s`, for: '200ms' };
  const { history } = await runSuite(
    {
      system: 'etcd',
      nodes: 3,
      concurrency,
      rate: 0,
      timeLimit: `${untilSeconds + 0.3}s`,
      workload: { name: 'register', mix: { write: 100 } },
      nemesis: onFuse ? { schedule: [late] } : 'none',
    },
    { world },
  );
  const window = openWindow(seconds);
  for (const event of history) {
    if (event.f === 'phase' && event.value.name === 'safety') window.begin(event.time);
    window.add(event);
  }
  return window.perSecond();
}
