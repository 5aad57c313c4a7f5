#!/usr/bin/env zx
/**
 * npm run bench -- sharding [--keys 100000 --groups 9 --seeds 1..2000]: measures `sharded-raft`. Build first (`npm run build`).
 *   1. Three processes with default settings store the keys in two groups. Then one group after the other joins. For each join: how many keys
 *      moved, the size of the largest group, and how long a moving key and a staying key could not be read. `--keys 0` leaves this out.
 *   2. With --seeds: simulated runs with moves, partitions, kills and power cuts. Counts their outcomes and the moves that were interrupted.
 */
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { Ring, ringPosition } from '../dist/nodes/sharded-raft/ring.js';
import { defaultSettings, groupNames } from '../dist/nodes/sharded-raft/settings.js';
import { drawPlan } from '../dist/src/campaign/explore/index.js';
import { randomFaultsWith } from '../dist/src/core/index.js';
import { summarize } from '../dist/src/run/record/verdict.js';
import { simulateRun } from '../dist/src/run/simulated-run.js';
import { until, withCluster } from './raft-cluster.mjs';

const keys = Array.from({ length: Number(argv.keys ?? 100_000) }, (_, i) => `key-${i}`);
const groupCount = Number(argv.groups ?? 9);
const nodes = ['n1', 'n2', 'n3'];
const KEYS_IN_TRANSACTION = 128;
const PROBE_MS = 10;
const ringOf = (count) => new Ring(groupNames(count), defaultSettings.virtualNodes);

if (keys.length > 0)
  await withCluster(measureJoins, { system: 'sharded-raft', args: ['--config', JSON.stringify({ groupCount, firstGroupCount: 2 })] });
if (argv.seeds !== undefined) simulate(...String(argv.seeds).split('..').map(Number));

async function measureJoins(cluster) {
  await load(cluster);
  echo(
    '| groups | keys moved | × 1/(n+1) | largest / mean | moving key unavailable: median, longest move | slowest read of a staying key |',
  );
  echo('| --- | --- | --- | --- | --- | --- |');
  let sizes = await settledSizes(cluster, 1);
  for (let n = 2; n < groupCount; n += 1) {
    const before = ringOf(n);
    const after = ringOf(n + 1);
    const joining = `g${n + 1}`;
    const keyOf = (from, to) => keys.find((key) => before.ownerAt(ringPosition(key)) === from && after.ownerAt(ringPosition(key)) === to);
    const probed = [keyOf('g1', 'g1'), ...groupNames(n).map((source) => keyOf(source, joining))];
    const joined = succeed(cluster, 'POST', '/ring/join', { group: joining }).then(() => settledSizes(cluster, n));
    const [stayingMs, ...movingMs] = await Promise.all(probed.map((key) => longestWait(cluster, key, joined)));
    const former = sizes;
    sizes = await joined;
    const moved = sum(groupNames(n).map((group) => Math.abs(former[group] - sizes[group])));
    if (moved !== sizes[joining] || sum(Object.values(sizes)) !== keys.length) throw new Error(`wrong sizes: ${JSON.stringify(sizes)}`);
    movingMs.sort((a, b) => a - b);
    const cells = [
      `${n} to ${n + 1}`,
      moved.toLocaleString('en'),
      ((moved * (n + 1)) / keys.length).toFixed(2),
      ((Math.max(...Object.values(sizes)) * (n + 1)) / keys.length).toFixed(2),
      `${Math.round(movingMs[Math.floor(n / 2)])} ms, ${Math.round(movingMs.at(-1))} ms`,
      `${Math.round(stayingMs)} ms`,
    ];
    echo(`| ${cells.join(' | ')} |`);
  }
}

async function load(cluster) {
  const ring = ringOf(2);
  for (const group of groupNames(2)) {
    const own = keys.filter((key) => ring.ownerAt(ringPosition(key)) === group);
    for (let at = 0; at < own.length; at += KEYS_IN_TRANSACTION) {
      const steps = own.slice(at, at + KEYS_IN_TRANSACTION).map((key) => ({ f: 'put', key, value: `value of ${key}` }));
      await succeed(cluster, 'POST', '/txn', { if: [], do: steps });
    }
  }
}

/** Asks the nodes in turn until one has done it. 409: an earlier attempt has. */
function succeed(cluster, method, path, body) {
  return until(`${method} ${path}`, async () => {
    for (const node of nodes) if ([200, 409].includes((await cluster.ask(node, method, path, body)).status)) return true;
  });
}

/** The number of keys in each group, once all groups have completed the moves of this configuration. */
function settledSizes(cluster, config) {
  return until(`configuration ${config} is complete`, async () => {
    await sleep(10 * PROBE_MS);
    const { controller: _, ...groups } = (await cluster.status('n1')).groups;
    const isSettled = (group) => group.config === config && group.receivesFrom.length + group.sendsTo.length === 0;
    return Object.values(groups).every(isSettled) && Object.fromEntries(Object.entries(groups).map(([name, group]) => [name, group.keys]));
  });
}

/** Reads the key again and again until `end` resolves. Resolves to the longest time from a first attempt to the right value. */
async function longestWait(cluster, key, end) {
  let isOver = false;
  let longestMs = 0;
  end.then(() => {
    isOver = true;
  });
  for (let since = performance.now(), isWaiting = true; isWaiting || !isOver; await sleep(PROBE_MS)) {
    if (!isWaiting) since = performance.now();
    const { status, body } = await cluster.ask('n1', 'GET', `/kv/${key}`);
    if (status === 200 && body.value !== `value of ${key}`) throw new Error(`${key} has the value ${JSON.stringify(body.value)}`);
    isWaiting = status !== 200;
    longestMs = Math.max(longestMs, performance.now() - since);
  }
  return longestMs;
}

function simulate(first, last = first) {
  const randomFaults = [
    'group-join',
    'group-leave',
    ...[...randomFaultsWith().keys()].filter((name) => /^(partition(?!-with-clients)|kill|power-cut)/.test(name)),
  ];
  const entry = {
    name: 'sharding',
    workload: { name: 'kv' },
    load: {},
    phases: {},
    limits: {},
    repeat: 1,
    system: { name: 'sharded-raft', nodes, args: [], variants: {}, config: {} },
    nemesis: { kind: 'random', randomFaults, intervalMs: 1500, durationMs: 1000 },
  };
  const totals = { pass: 0, vacuous: 0, inconclusive: 0, violation: 0, broken: 0, 'seeds with moves': 0, moves: 0, 'interrupted moves': 0 };
  for (let seed = first; seed <= last; seed += 1) {
    const { verdict } = simulateRun({ expansion: drawPlan(entry, seed, 'swarm', { randomFaults }), reproduce: () => '' });
    const { vacuous, headline } = summarize(verdict);
    const { moves = 0, interruptedMoves = 0 } = verdict.results['range-ownership']?.counts ?? {};
    totals[vacuous ? 'vacuous' : verdict.outcome] += 1;
    totals['seeds with moves'] += Math.min(1, moves);
    totals.moves += moves;
    totals['interrupted moves'] += interruptedMoves;
    if (verdict.outcome !== 'pass') echo(`seed ${seed}: ${verdict.outcome}: ${headline}`);
  }
  const figures = Object.entries(totals).map(([name, count]) => `${count.toLocaleString('en')} ${name}`);
  echo(`seeds ${first} to ${last}: ${figures.join(', ')}`);
}

function sum(numbers) {
  return numbers.reduce((a, b) => a + b, 0);
}
