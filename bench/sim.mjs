#!/usr/bin/env zx
/**
 * npm run bench -- sim [--seeds 200 --seconds 20 --memory 10000 --against OLD_BUILD --only memory,program]: the speed of the simulation on one core.
 *   events    a toy simulation as the upper limit: the same event heap, JSON messages and a hash of every delivery
 *             the complete simulation: five nodes, all kinds of faults, network, disks, history, digest, all checkers
 *             the same, with plans of the swarm strategy
 *   program   the CPU time of the same plans of bench/majority, an ordinary Node program, simulated and on real processes (--plans 20)
 *   builds    with --against OLD_BUILD: default seeds of Raft per CPU second of both builds, in alternating runs (--pairs 3)
 *   memory    with --memory N: the memory in use while N seeds of that program run, and N seeds of Raft (--only program-memory: not Raft)
 * Nothing is asserted. Build first (`npm run build`). Other work on the machine makes the simulation slower.
 */
import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { systems } from '../dist/nodes/index.js';
import { drawPlan } from '../dist/src/campaign/explore/index.js';
import { randomFaultsWith } from '../dist/src/core/index.js';
import { openSystems } from '../dist/src/run/index.js';
import { simulateRun } from '../dist/src/run/simulated-run.js';
import { compareBuilds, compareWorlds, programSystem } from './sim-comparisons.mjs';
import { runToy } from './toy-simulation.mjs';

/** Five nodes under all kinds of faults, with about three thousand events per simulated second. */
const simEntry = {
  name: 'bench-sim',
  description: 'Every fault, five nodes.',
  system: {
    name: 'raft',
    nodes: ['n1', 'n2', 'n3', 'n4', 'n5'],
    args: [],
    variants: {},
    config: { heartbeatMs: 5, electionTimeoutMs: [50, 100] },
  },
  workload: { name: 'kv' },
  load: { concurrency: 10, ratePerSecond: 135 },
  phases: { safetyMs: 1000 * Number(argv.seconds ?? 20) },
  nemesis: {
    kind: 'random',
    randomFaults: [...randomFaultsWith(systems.get('raft').faults)].flatMap(([name, { isOnRequest }]) => (isOnRequest ? [] : name)),
    intervalMs: 1500,
    durationMs: 800,
  },
  limits: {},
  repeat: 1,
};

/** Short runs with kills, because each boot and each seed must give its memory back. */
const programEntry = {
  ...simEntry,
  system: { name: 'majority', from: programSystem, nodes: ['n1', 'n2', 'n3'], args: [], variants: {}, config: {} },
  workload: { name: 'register', mix: { read: 50, write: 50 } },
  load: { concurrency: 3, ratePerSecond: 20 },
  phases: { safetyMs: 1000 },
  nemesis: { kind: 'random', randomFaults: ['kill', 'power-cut'], intervalMs: 400, durationMs: 200 },
};

const wants = (part) => argv.only === undefined || String(argv.only).split(',').includes(part);
const seedCount = Number(argv.seeds ?? 100);
const memorySeeds = Number(argv.memory ?? 0);
const cpus = os.cpus();
echo(`one of ${cpus.length} cores, ${cpus[0]?.model ?? 'unknown'}, Node ${process.version}`);

if (wants('events')) measureEvents();
if (wants('program')) await compareWorlds(Number(argv.plans ?? 20));
if (wants('builds') && argv.against !== undefined) await compareBuilds(argv.against, seedCount, Number(argv.pairs ?? 3));
if (memorySeeds > 0 && (wants('memory') || wants('program-memory'))) {
  const { systems: withProgram } = await openSystems([programSystem]);
  await watchMemory('the program', (seed) => drawPlan(programEntry, seed, 'random', undefined, withProgram));
}
if (memorySeeds > 0 && wants('memory')) await watchMemory('Raft', (seed) => drawPlan(simEntry, seed, 'swarm'));

function measureEvents() {
  const toy = measure('a toy: heap, JSON, SHA-256', Math.min(20, seedCount), (seed) => runToy({ virtualSeconds: 60, seed }));
  for (const [strategy, what] of [
    ['random', 'complete: 5 nodes, all faults, all checkers'],
    ['swarm', 'complete: plans of the swarm strategy, all checkers'],
  ])
    measure(what, seedCount, (seed) => simulateRun({ expansion: drawPlan(simEntry, seed, strategy), reproduce: () => '' }), toy);
}

function measure(what, count, run, limit) {
  // Warm-up: V8 compiles the code during the first runs.
  for (let seed = 1; seed <= Math.min(20, count); seed += 1) run(seed);
  let events = 0;
  let virtualMs = 0;
  const outcomes = new Map();
  const startedAt = performance.now();
  const cpu = process.cpuUsage();
  for (let seed = 1; seed <= count; seed += 1) {
    const { eventCount, virtualMs: ms, verdict } = run(seed);
    events += eventCount;
    virtualMs += ms;
    if (verdict !== undefined) outcomes.set(verdict.outcome, (outcomes.get(verdict.outcome) ?? 0) + 1);
  }
  const seconds = (performance.now() - startedAt) / 1000;
  const { user, system } = process.cpuUsage(cpu);
  const perSecond = events / seconds;
  const ratio = limit === undefined ? '' : `, ${(perSecond / limit).toFixed(2)} of the toy`;
  const counts = outcomes.size === 0 ? '' : `  ${[...outcomes].map(([outcome, n]) => `${n} ${outcome}`).join(', ')}`;
  echo(
    `${what}: ${round(perSecond)} events/s${ratio} (${round(events / ((user + system) / 1e6))} per second of CPU), ${round(virtualMs / 1000 / seconds)} simulated seconds/s ` +
      `at ${round(events / (virtualMs / 1000))} events per simulated second, ${round((count * 3600) / seconds)} seeds/hour${counts}`,
  );
  return perSecond;
}

async function watchMemory(what, expand) {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc');
  echo(`${memorySeeds} seeds of ${what} in a row:`);
  for (let seed = 1; seed <= memorySeeds; seed += 1) {
    // A program cannot be simulated inside a promise job.
    const { verdict } = await new Promise((ran) => setImmediate(() => ran(simulateRun({ expansion: expand(seed), reproduce: () => '' }))));
    if (verdict.outcome === 'broken') throw new Error(`seed ${seed} of ${what} is broken: ${verdict.reason}`);
    if (seed % Math.ceil(memorySeeds / 10) !== 0) continue;
    collectGarbage();
    const { heapUsed, rss, external } = process.memoryUsage();
    echo(`  ${String(seed).padStart(6)} seeds: heap ${mib(heapUsed)} MiB, external ${mib(external)} MiB, resident ${mib(rss)} MiB`);
  }
}

function round(value) {
  return Math.round(value).toLocaleString('en');
}

function mib(bytes) {
  return (bytes / 1024 / 1024).toFixed(0);
}
