#!/usr/bin/env zx
/**
 * npm run bench -- pbft [--rounds 5 --seconds 8 --clients 16]: operations per second of PBFT with 4 replicas and of Raft with 3 nodes. Both survive
 * one fault, but only PBFT survives a replica that lies. The same clients, complete runs without faults, in turns. Then where the time of an
 * agreement goes. Build first (`npm run build`).
 */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../', import.meta.url));
const rounds = Number(argv.rounds ?? 5);
const seconds = Number(argv.seconds ?? 8);
const clients = Number(argv.clients ?? 16);

const systems = {
  'Raft, 3 nodes': { system: 'raft', nodes: 3 },
  'PBFT, 4 replicas': { system: 'pbft', nodes: 4 },
  'PBFT, fast reads': { system: 'pbft', nodes: 4, config: { fastReads: true } },
};

const folder = mkdtempSync(path.join(tmpdir(), 'faultline-pbft-'));
const measured = Object.fromEntries(Object.keys(systems).map((name) => [name, []]));
try {
  for (let round = 1; round <= rounds; round += 1)
    for (const [name, settings] of Object.entries(systems)) measured[name].push(await measure(name, settings, round));
  report();
} finally {
  rmSync(folder, { recursive: true, force: true });
}

async function measure(name, settings, seed) {
  const suite = path.join(folder, 'load.yaml');
  const load = { workload: 'register', concurrency: clients, rate: 0, timeLimit: `${seconds}s`, core: 0 };
  writeFileSync(suite, JSON.stringify({ name: 'load', ...load, ...settings }));
  const results = path.join(folder, `${name}-${seed}`);
  const output = await $({
    cwd: root,
    nothrow: true,
    quiet: true,
  })`node dist/src/cli/main.js run ${suite} --seed ${seed} --results ${results}`;
  const run = path.join(results, 'latest');
  if (!existsSync(path.join(run, 'verdict.json'))) throw new Error(`${name}: the run has no verdict: ${output.stderr}`);
  const { outcome } = JSON.parse(readFileSync(path.join(run, 'verdict.json'), 'utf8'));
  if (outcome !== 'pass') throw new Error(`${name}: the run ended with ${outcome}`);
  const traces = readdirSync(path.join(run, 'trace')).map((file) => linesOf(path.join(run, 'trace', file)));
  const result = { ...operationsOf(linesOf(path.join(run, 'history.jsonl'))), traces };
  const events = traces.flat();
  const count = (event) => events.filter((each) => each.event === event).length;
  const summary = {
    perSecond: result.count / seconds,
    latencyMs: median(result.latenciesMs),
    messages: count('send') / result.count,
    writes: count('persist') / result.count,
    stages: settings.system === 'pbft' ? stagesOf(traces) : undefined,
  };
  echo(`${name}, round ${seed}: ${Math.round(summary.perSecond)} operations per second`);
  return summary;
}

function linesOf(file) {
  return readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line));
}

/** Successful operations of the time in which clients are busy, with their latencies. */
function operationsOf(history) {
  const phase = (name) => history.find(({ f, value }) => f === 'phase' && value.name === name)?.time ?? 0;
  const from = phase('safety');
  const until = phase('heal');
  const begun = new Map();
  const latenciesMs = [];
  for (const { process: client, type, time } of history) {
    if (client === 'nemesis') continue;
    if (type === 'invoke') begun.set(client, time);
    else if (type === 'ok' && time >= from && time < until) latenciesMs.push((time - begun.get(client)) / 1e6);
  }
  return { count: latenciesMs.length, latenciesMs };
}

/** Median times, on the primary, between the steps of an agreement. */
function stagesOf(traces) {
  const events = traces.find((trace) => trace.some(({ event, type }) => event === 'send' && type === 'pre-prepare')) ?? [];
  const times = new Map();
  for (const { event, slot, at } of events)
    if (['accept', 'prepared', 'committed'].includes(event)) times.set(slot, { [event]: at, ...times.get(slot) });
  const whole = [...times.values()].filter(({ accept, prepared, committed }) => accept && prepared && committed);
  return {
    prepare: median(whole.map(({ accept, prepared }) => prepared - accept)),
    commit: median(whole.map(({ prepared, committed }) => committed - prepared)),
  };
}

function median(values) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}

function report() {
  const of = (name, field) => median(measured[name].map((each) => each[field]));
  const base = of('Raft, 3 nodes', 'perSecond');
  echo(
    `\n| ${clients} clients, no faults, median of ${rounds} | operations per second | ratio | latency | messages between nodes per operation | disk writes per operation |`,
  );
  echo('|---|---|---|---|---|---|');
  for (const name of Object.keys(systems)) {
    const all = measured[name].map(({ perSecond }) => Math.round(perSecond)).join(' ');
    const perSecond = of(name, 'perSecond');
    const cells = [`${Math.round(perSecond)} (${all})`, (perSecond / base).toFixed(2), `${of(name, 'latencyMs').toFixed(1)} ms`];
    echo(`| ${[name, ...cells, of(name, 'messages').toFixed(1), of(name, 'writes').toFixed(1)].join(' | ')} |`);
  }
  const stages = measured['PBFT, 4 replicas'].map((each) => each.stages);
  const prepareMs = median(stages.map(({ prepare }) => prepare));
  const commitMs = median(stages.map(({ commit }) => commit));
  const restMs = of('PBFT, 4 replicas', 'latencyMs') - prepareMs - commitMs;
  echo(
    `\nAn operation of PBFT: ${prepareMs.toFixed(1)} ms until a quorum has accepted the proposal, ${commitMs.toFixed(1)} ms until a quorum has committed, ${restMs.toFixed(1)} ms for the client's requests, the wait for the batch before, and the answers.`,
  );
}
