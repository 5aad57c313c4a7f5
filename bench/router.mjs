/**
 * Measures the router of nodes on standard streams, within a whole run of the system `maelstrom`. Needs Linux.
 *
 *   throughput  Four nodes pass 800 messages around a ring as fast as they can. The same nodes then use a bare relay, which only parses each
 *               line and writes it to its receiver, all lines of one read together. The two alternate; the figures are medians.
 *   delivery    Each node sends 100 messages a second, with a latency of 100 ms. Measured from the sender's write to the receiver's read.
 *   simulation  Challenge 3d of Gossip Glomers with docs/examples/maelstrom/broadcast.mjs, as whole commands: on real processes, simulated, replayed.
 *
 * Options: --only=throughput,delivery,simulation  --seconds=4  --pairs=3  --nodes=25  --time-limit=20 (of simulation)
 */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { builtInSystems, expandEntry, runLocally } from '../dist/src/run/index.js';
import { interrupted, killAtExit, removeAtExit } from './interrupts.mjs';

const text = (value) => ({ type: 'string', default: value });
const { values } = parseArgs({
  options: {
    only: text('throughput,delivery,simulation'),
    seconds: text('4'),
    pairs: text('3'),
    nodes: text('25'),
    'time-limit': text('20'),
  },
});
const seconds = Number(values.seconds);
const WARM_UP_SECONDS = Math.min(2, seconds);
const RING_NODES = 4;
const LATENCY_MS = 100;
const CLOCK_TICKS_PER_SECOND = 100;
const main = fileURLToPath(new URL('../dist/src/cli/main.js', import.meta.url));
const broadcastNode = fileURLToPath(new URL('../docs/examples/maelstrom/broadcast.mjs', import.meta.url));
const program = fileURLToPath(new URL('./router-node.cjs', import.meta.url));

const parts = { throughput, delivery, simulation };
for (const name of values.only.split(',')) if (!interrupted()) await parts[name]();

async function throughput() {
  const rates = { router: [], relay: [] };
  for (let pair = 0; pair < Number(values.pairs) && !interrupted(); pair += 1) {
    rates.router.push(ratesOf(await withRouter('ring', RING_NODES, 0)));
    rates.relay.push(ratesOf(await withRelay('ring', RING_NODES)));
  }
  for (const per of ['second', 'CPU second']) {
    const [router, relay] = [rates.router, rates.relay].map((all) => Math.round(median(all.map((each) => each[per]))));
    console.log(`messages per ${per}: router ${router}, bare relay ${relay}, ratio ${(router / relay).toFixed(2)}`);
  }
}

function ratesOf(results) {
  const perSecond = results.reduce((sum, { receivedCount, seconds }) => sum + receivedCount / seconds, 0);
  const busyShare = median(results.map(({ cpuSeconds, seconds }) => cpuSeconds / seconds));
  return { second: perSecond, 'CPU second': perSecond / busyShare };
}

async function delivery() {
  const times = (await withRouter('delivery', Number(values.nodes), LATENCY_MS)).flatMap(({ deliveryTimes }) => deliveryTimes);
  const medianMs = median(times);
  const added = (100 * (medianMs / LATENCY_MS - 1)).toFixed(1);
  console.log(`${values.nodes} nodes, ${times.length} messages: median delivery ${medianMs.toFixed(1)} ms, ${added} % above the latency`);
}

function simulation() {
  const { folder } = prepare('', 0);
  const load = ['--node-count', values.nodes, '--time-limit', values['time-limit'], '--rate', '100', '--latency', `${LATENCY_MS}`];
  const challenge = ['maelstrom', 'test', '--bin', broadcastNode, '-w', 'broadcast', ...load, '--seed', '1'];
  const real = timed(folder, challenge);
  const simulated = timed(folder, [...challenge, '--world', 'simulated']);
  const { identical } = JSON.parse(timed(folder, ['replay', 'store/latest', '--reporter', 'json']).stdout);
  const share = (seconds) => `${seconds.toFixed(1)} s (${(seconds / real.seconds).toFixed(2)} of that)`;
  console.log(`challenge 3d: real ${real.seconds.toFixed(1)} s; simulated ${share(simulated.seconds)}, CPU ${share(simulated.cpuSeconds)}`);
  console.log(`exit codes ${real.status} and ${simulated.status}; the replay is ${identical ? 'identical' : 'DIFFERENT'}`);
  if (!identical) process.exitCode = 1;
}

function timed(cwd, args) {
  const from = { ms: performance.now(), cpuSeconds: cpuSecondsOfChildren() };
  const { status, stdout } = spawnSync(process.execPath, [main, ...args], { cwd, encoding: 'utf8' });
  return { status, stdout, seconds: (performance.now() - from.ms) / 1000, cpuSeconds: cpuSecondsOfChildren() - from.cpuSeconds };
}

function cpuSecondsOfChildren() {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1].split(' ');
  return (Number(fields[13]) + Number(fields[14])) / CLOCK_TICKS_PER_SECOND;
}

async function withRouter(mode, nodeCount, latencyMs) {
  const { folder, nodes, args } = prepare(mode, nodeCount);
  const entry = {
    name: 'bench',
    system: { name: 'maelstrom', nodes, args, variants: {}, config: { binary: program, latencyMs } },
    workload: { name: builtInSystems.get('maelstrom').catalog.defaultWorkload },
    load: { concurrency: nodeCount, ratePerSecond: 5 * nodeCount },
    phases: { safetyMs: 600_000, readyTimeoutMs: 60_000 },
    nemesis: { kind: 'none' },
    limits: {},
    repeat: 1,
  };
  let stop;
  let verdict;
  const control = ({ interrupt }) => {
    stop = interrupt;
  };
  const run = runLocally({ ...expandEntry(entry, 1), root: folder, reproduce: () => '', stopOnViolation: false, control });
  const ended = run.then((result) => {
    verdict = result;
  });
  try {
    return await resultsIn(folder, nodes, () => verdict && `the run ended early: ${verdict.reason}`);
  } finally {
    stop?.('measured');
    await ended;
  }
}

async function withRelay(mode, nodeCount) {
  const { folder, nodes, args } = prepare(mode, nodeCount);
  const children = new Map(
    nodes.map((node) => [node, spawn(process.execPath, [program, ...args], { stdio: ['pipe', 'pipe', 'inherit'] })]),
  );
  for (const [node, child] of children) {
    killAtExit(child);
    child.stdin.on('error', () => {});
    relayFrom(child, children);
    for (const body of [{ type: 'init', node_id: node, node_ids: nodes }, { type: 'read' }])
      child.stdin.write(`${JSON.stringify({ src: 'c0', dest: node, body })}\n`);
  }
  try {
    return await resultsIn(folder, nodes, () => undefined);
  } finally {
    for (const child of children.values()) child.kill('SIGKILL');
  }
}

function relayFrom(child, children) {
  let unfinished = '';
  child.stdout.setEncoding('utf8').on('data', (chunk) => {
    const lines = (unfinished + chunk).split('\n');
    unfinished = lines.pop();
    const batches = new Map();
    for (const line of lines) {
      const { dest } = JSON.parse(line);
      batches.set(dest, `${batches.get(dest) ?? ''}${line}\n`);
    }
    for (const [dest, batch] of batches) children.get(dest)?.stdin.write(batch);
  });
}

function prepare(mode, nodeCount) {
  const folder = mkdtempSync(join(tmpdir(), 'faultline-router-'));
  removeAtExit(folder);
  const nodes = Array.from({ length: nodeCount }, (_, i) => `n${i + 1}`);
  return { folder, nodes, args: [mode, folder, process.pid, WARM_UP_SECONDS, seconds].map(String) };
}

async function resultsIn(folder, nodes, failure) {
  const files = nodes.map((node) => join(folder, `${node}.json`));
  while (!files.every((file) => existsSync(file))) {
    const why = interrupted() ? 'interrupted' : failure();
    if (why !== undefined) throw new Error(why);
    await sleep(200);
  }
  return files.map((file) => JSON.parse(readFileSync(file, 'utf8')));
}

function median(numbers) {
  return numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)];
}
