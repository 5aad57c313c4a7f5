#!/usr/bin/env zx
/**
 * npm run bench -- disk [--cuts 50 --seeds 10 --only sqlite,etcd,retried-fsync --keep FOLDER]: whether the FUSE disk judges rightly. Databases
 * that sync must survive `cuts` power cuts, and must be caught when they do not sync. Each classic mistake must be caught in `seeds` runs with
 * a single power cut. Build first (`npm run build`).
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { runSuite } from './disk-runs.mjs';

const cuts = Number(argv.cuts ?? 50);
const seeds = Number(argv.seeds ?? 10);
const only = argv.only?.split(',');
const keepIn = argv.keep === undefined ? undefined : path.resolve(argv.keep);

const CUTS_PER_RUN = 25;
const moduleOf = (name) => fileURLToPath(new URL(`programs/${name}.mjs`, import.meta.url));
const sqlite = moduleOf('sqlite/system');

/** `everySeconds`: the time from one power cut to the next, in which the nodes must start again and serve. */
const databases = {
  sqlite: { suite: { system: sqlite }, unsynced: { config: { synchronous: 'off' } }, everySeconds: 1.5 },
  'sqlite-wal': {
    suite: { system: sqlite, config: { journalMode: 'wal' } },
    unsynced: { config: { journalMode: 'wal', synchronous: 'off' } },
    everySeconds: 1.5,
  },
  postgres: { suite: { system: 'postgres' }, unsynced: { config: { fsync: false } }, everySeconds: 6 },
  etcd: {
    suite: { system: 'etcd', nodes: 3, config: { heartbeatMs: 50, electionMs: 500 } },
    unsynced: { args: ['--unsafe-no-fsync'] },
    everySeconds: 4.5,
  },
  redis: { suite: { system: 'redis' }, unsynced: { config: { appendfsync: 'no' } }, everySeconds: 3.5 },
};

const powerCut = (atSeconds) => ({ kind: 'power-cut', target: 'all', at: `${atSeconds}s`, for: '50ms' });
const failedFsync = { kind: 'failed-fsync', target: 'all', at: '0.5s', for: '500ms' };
const mistakes = {
  'rename-without-fsync': { faults: [powerCut(1.5)] },
  'no-directory-fsync': { faults: [powerCut(1.5)] },
  'retried-fsync': { faults: [failedFsync, powerCut(2)] },
  'unsynced-creation': { faults: [powerCut(1.5)], system: moduleOf('durable/posix') },
};

const isChosen = ([name]) => only === undefined || only.includes(name);
if (keepIn !== undefined) fs.mkdirSync(keepIn, { recursive: true });
echo(`as ${spawnSync('id', ['-un'], { encoding: 'utf8' }).stdout.trim()}`);
for (const [name, database] of Object.entries(databases).filter(isChosen)) await survive(name, database);
for (const [name, mistake] of Object.entries(mistakes).filter(isChosen)) await detect(name, mistake);

async function survive(name, { suite, unsynced, everySeconds }) {
  const run = (more, count, seed) => {
    const schedule = Array.from({ length: count }, (_, i) => powerCut((i + 1) * everySeconds));
    // No element is removed, so every later read of a set shows a lost write.
    const workload = { name: 'set', mix: { add: 70, read: 30 }, operationsPerRotation: 200 };
    const common = { nodes: 1, workload, rate: 60, concurrency: 5, readyTimeout: '60s', limits: { minOkDuringFaults: 0 } };
    return runSuite({ ...common, timeLimit: `${(count + 1) * everySeconds}s`, nemesis: { schedule }, ...suite, ...more }, { seed, keepIn });
  };
  const total = { cuts: 0, lossy: 0, torn: 0, writes: 0 };
  const outcomes = [];
  for (let seed = 1; total.cuts < cuts && seed <= cuts; seed += 1) {
    const { verdict, history } = await run({}, Math.min(CUTS_PER_RUN, Math.ceil(1.2 * (cuts - total.cuts))), seed);
    outcomes.push(verdict.outcome);
    if (verdict.outcome === 'pass') countCuts(history, total);
    else echo(`${name}, seed ${seed}: ${describe(verdict)}`);
    if (verdict.outcome === 'violation' || verdict.outcome === 'broken') break;
  }
  const { verdict } = await run({ ...unsynced, readyTimeout: '20s' }, 1, 1);
  if (verdict.outcome !== 'violation' || total.cuts < cuts) process.exitCode = 1;
  const removed = `${total.lossy} removed unsynced changes, ${total.torn} tore a write`;
  echo(`${name}: survived ${total.cuts} power cuts (${removed}) with ${total.writes} acknowledged writes; runs: ${outcomes.join(' ')}`);
  echo(`${name} without syncs: ${describe(verdict)}`);
}

function describe({ outcome, results }) {
  const checkers = Object.keys(results).filter((name) => results[name].verdict === 'invalid');
  return checkers.length === 0 ? outcome : `${outcome} (${checkers.join(', ')})`;
}

/** A power cut counts only if a write was acknowledged since the one before. */
function countCuts(history, total) {
  const testing = new Set();
  let hasWritten = false;
  for (const { type, f, value } of history) {
    if (type === 'ok' && f === 'add') {
      hasWritten = true;
      total.writes += 1;
    } else if (f === 'fault-begin') {
      if (hasWritten) testing.add(value.id);
      hasWritten = false;
    } else if (f === 'fault-end' && value.state === 'in-force' && testing.has(value.id)) {
      const losses = Object.values(value.effect.loss);
      total.cuts += 1;
      if (losses.some(({ files, undone }) => files !== undefined || undone !== undefined)) total.lossy += 1;
      if (losses.some(({ torn }) => torn)) total.torn += 1;
    }
  }
}

async function detect(name, { faults, system = moduleOf('durable/system') }) {
  const workload = { name: 'register', mix: { read: 50, write: 50 } };
  const suite = { system, nodes: 1, workload, rate: 100, timeLimit: '4s', nemesis: { schedule: faults }, limits: { minOkDuringFaults: 0 } };
  let caught = 0;
  for (let seed = 1; seed <= seeds; seed += 1) {
    const { verdict } = await runSuite({ ...suite, bug: name }, { seed, keepIn });
    if (verdict.outcome === 'violation') caught += 1;
  }
  const { verdict } = await runSuite(suite, { keepIn });
  if (verdict.outcome === 'violation') process.exitCode = 1;
  echo(`${name}: a violation in ${caught} of ${seeds} seeds; without the mistake: ${verdict.outcome}`);
}
