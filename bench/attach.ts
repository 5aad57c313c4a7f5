/**
 * npm run bench -- attach [--runs 5 --only etcd,stale-reads,mishaps --transports ssh,podman]: `--attach` on hosts that the benchmark makes
 * in private namespaces. Needs root. Build first (`npm run build`).
 *
 * etcd: default runs in a row on the same three members.
 * stale-reads: default runs over ssh on a Raft store whose deposed leader answers reads, each on a new cluster.
 * mishaps: the time until all hosts are whole after the harness was killed, frozen or cut off during each built-in fault.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { LEASE_MS } from '../src/cluster/attached/host/index.ts';
import type { RunVerdict } from '../src/core/index.ts';
import { summarize } from '../src/run/index.ts';
import {
  addForeignState,
  askEtcd,
  attachInLab,
  type BuiltInFault,
  damageOn,
  FOREIGN_KEY,
  type Mishap,
  raftModule,
  raftProgram,
  startLongFault,
  writeAttachFile,
} from '../test/e2e/attach/support/attached-lab.ts';
import { etcdProgram, type Lab, type LabSettings, startLab, type Transport } from '../test/e2e/support/lab.ts';
import { until } from '../test/support/wait.ts';

const CAUGHT_SHARE_MIN = 0.8;

const { values: options } = parseArgs({
  options: {
    runs: { type: 'string', default: '5' },
    only: { type: 'string', default: 'etcd,stale-reads,mishaps' },
    transports: { type: 'string', default: 'ssh,podman' },
    'time-limit': { type: 'string' },
  },
});
const runCount = Number(options.runs);
const parts = options.only.split(',');
const limit = options['time-limit'] === undefined ? [] : ['--time-limit', options['time-limit']];
const folder = mkdtempSync(join(tmpdir(), 'faultline-attach-'));
try {
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(fileURLToPath(new URL('..', import.meta.url)), join(folder, 'node_modules', 'faultline'));
  const results: boolean[] = [];
  for (const transport of options.transports.split(',') as Transport[]) {
    if (parts.includes('etcd')) results.push(await withEtcd(transport, runInRow));
    if (parts.includes('mishaps')) results.push(await withEtcd(transport, tryMishaps));
  }
  if (parts.includes('stale-reads')) results.push(await findStaleReads());
  if (results.includes(false)) process.exitCode = 1;
} finally {
  rmSync(folder, { recursive: true, force: true });
}

async function withLab<Result>(settings: LabSettings, use: (lab: Lab) => Promise<Result>): Promise<Result> {
  const lab = await startLab(settings);
  try {
    writeAttachFile(folder, lab);
    return await use(lab);
  } finally {
    await lab.stop();
  }
}

/** Also checks that foreign rules and a foreign key stay as they were. */
function withEtcd(transport: Transport, use: (lab: Lab, transport: Transport) => Promise<boolean>): Promise<boolean> {
  return withLab({ transport, program: etcdProgram }, async (lab) => {
    await addForeignState(lab);
    const before = await readForeignState(lab);
    const holds = await use(lab, transport);
    const isUnchanged = (await readForeignState(lab)) === before;
    console.log(`${transport}: foreign rules and keys are ${isUnchanged ? 'unchanged' : 'CHANGED'}`);
    return holds && isUnchanged;
  });
}

async function readForeignState(lab: Lab): Promise<string> {
  await untilAllAnswer(lab);
  const { kvs } = JSON.parse((await askEtcd(lab, 'n1', 'kv/range', { ...FOREIGN_KEY, serializable: true })) ?? '');
  return JSON.stringify([kvs, await Promise.all(lab.nodes.map((node) => lab.on(node, 'nft list ruleset')))]);
}

async function untilAllAnswer(lab: Lab): Promise<void> {
  for (const node of lab.nodes) await until(node, async () => (await askEtcd(lab, node, 'kv/range', FOREIGN_KEY)) !== undefined);
}

async function runByDefault(lab: Lab, system: string, seed: number): Promise<RunVerdict> {
  await attachInLab(lab, folder, 'run', '--system', system, '--seed', `${seed}`, ...limit).ended;
  return JSON.parse(readFileSync(join(folder, 'results/latest/verdict.json'), 'utf8'));
}

async function runInRow(lab: Lab, transport: Transport): Promise<boolean> {
  let goodCount = 0;
  for (let seed = 1; seed <= runCount; seed += 1) {
    const { outcome, faults, durationMs } = await runByDefault(lab, 'etcd', seed);
    const provenCount = faults.filter(({ state }) => state === 'in-force').length;
    console.log(`${transport}, seed ${seed}: ${outcome}, ${provenCount} of ${faults.length} faults proven, ${seconds(durationMs)}`);
    if (outcome === 'pass' && provenCount === faults.length) goodCount += 1;
  }
  console.log(`etcd over ${transport}: ${goodCount} of ${runCount} runs passed with every fault proven`);
  return goodCount === runCount;
}

async function findStaleReads(): Promise<boolean> {
  writeFileSync(join(folder, 'store.mjs'), raftModule);
  let caughtCount = 0;
  for (let seed = 1; seed <= runCount; seed += 1) {
    const settings = { transport: 'ssh', program: raftProgram('leader-read-unconfirmed') } as const;
    const verdict = await withLab(settings, (lab) => runByDefault(lab, './store.mjs', seed));
    console.log(`deposed leader, seed ${seed}: ${verdict.outcome}: ${summarize(verdict).headline}`);
    if (verdict.results['linearizability']?.verdict === 'invalid') caughtCount += 1;
  }
  console.log(`a deposed leader that answers reads: caught in ${caughtCount} of ${runCount}`);
  return caughtCount >= CAUGHT_SHARE_MIN * runCount;
}

async function tryMishaps(lab: Lab, transport: Transport): Promise<boolean> {
  let longestMs = 0;
  for (const mishap of ['SIGKILL', 'SIGSTOP', 'a cut connection'] as const) {
    for (const kind of ['partition', 'pause', 'kill'] as const) {
      const wholeAfterMs = await timeMishap(lab, mishap, kind);
      console.log(`${transport}, ${mishap} during a ${kind}: whole after ${seconds(wholeAfterMs)}`);
      longestMs = Math.max(longestMs, wholeAfterMs);
    }
  }
  console.log(`mishaps over ${transport}: whole after at most ${(longestMs / LEASE_MS).toFixed(2)} leases`);
  return longestMs <= 2 * LEASE_MS;
}

async function timeMishap(lab: Lab, mishap: Mishap, kind: BuiltInFault): Promise<number> {
  const { child, ended } = await startLongFault(lab, folder, kind);
  const fromMs = performance.now();
  if (mishap === 'a cut connection') await Promise.all(lab.nodes.map((node) => lab.cut(node)));
  else child.kill(mishap);
  await Promise.all(lab.nodes.map((node) => until(`${node} to be whole`, async () => (await damageOn(lab, node)) === '')));
  const wholeAfterMs = performance.now() - fromMs;
  child.kill('SIGCONT');
  await ended;
  if (mishap === 'a cut connection') await Promise.all(lab.nodes.map((node) => lab.mend(node)));
  await untilAllAnswer(lab);
  return wholeAfterMs;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
