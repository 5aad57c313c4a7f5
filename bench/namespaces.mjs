/** Compares the worlds `local` and `namespaces`. The second needs a process inside the namespaces, so this file also runs as that process. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createLocalCluster } from '../dist/src/cluster/local/index.js';
import { commandInNamespaces, namespaceMachines, trafficOf } from '../dist/src/cluster/namespaces/index.js';
import { expandEntry } from '../dist/src/run/index.js';
import { measureDirect } from './direct.mjs';
import { measureHarness } from './harness.mjs';
import { interrupted, killAtExit, onInterrupt, removeAtExit, removeFolder } from './interrupts.mjs';
import { benchEntry } from './load.mjs';

const self = fileURLToPath(import.meta.url);
const program = fileURLToPath(new URL('../dist/src/cli/main.js', import.meta.url));
const results = fileURLToPath(new URL('../results', import.meta.url));
const measurements = { direct: measureDirect, harness: measureHarness, start: measureStart };

/** Runs one of `measurements` in a new process in this world. */
export async function measureIn(world, name, settings) {
  const command = [process.execPath, self, name, JSON.stringify({ ...settings, world })];
  const { file, args } = world === 'namespaces' ? commandInNamespaces(command) : { file: command[0], args: command.slice(1) };
  const output = await outputOf(file, args);
  if (interrupted()) throw new Error('interrupted');
  return JSON.parse(output);
}

/** Milliseconds from the start of `faultline run` until its load begins. This includes the second start inside the namespaces. */
export function measureCommand({ nodes, world }) {
  return inFolder(async (root) => {
    const fromMs = Number(process.hrtime.bigint()) / 1e6;
    const options = [`--world=${world}`, `--nodes=${nodes}`, '--nemesis=none', '--time-limit=100ms', `--results=${root}`];
    await outputOf(process.execPath, [program, 'run', ...options], 'ignore');
    const lines = readFileSync(join(root, 'latest', 'history.jsonl'), 'utf8').split('\n');
    const [setUp, load] = lines.filter((line) => line.includes('"f":"phase"')).map((line) => JSON.parse(line));
    return { ms: setUp.value.monotonicMs + (load.time - setUp.time) / 1e6 - fromMs };
  });
}

/** Milliseconds to open a cluster, with its network, and to start all its nodes. */
function measureStart({ nodes, world }) {
  return inFolder(async (runFolder) => {
    const { plan, system } = expandEntry(benchEntry({ nodes, concurrency: 1, timeLimitMs: 0 }), 1);
    const from = performance.now();
    const cluster = await promisify(createLocalCluster)({
      runId: `bench-${process.pid}`,
      runFolder,
      system,
      nodes: plan.system.nodes,
      seed: 1,
      readyTimeoutMs: 120_000,
      machines: world === 'namespaces' ? namespaceMachines(trafficOf(plan, system)) : undefined,
    });
    try {
      await Promise.all(cluster.nodes.map((node) => promisify(cluster.start)(node, plan.system)));
      return { ms: performance.now() - from };
    } finally {
      await promisify(cluster.close)();
    }
  });
}

async function inFolder(measure) {
  const folder = mkdtempSync(join(results, '.bench-'));
  removeAtExit(folder);
  try {
    return await measure(folder);
  } finally {
    removeFolder(folder);
  }
}

async function outputOf(file, args, errors = 'inherit') {
  const child = spawn(file, args, { stdio: ['ignore', 'pipe', errors] });
  killAtExit(child);
  const removeListener = onInterrupt(() => child.kill('SIGINT'));
  const [pieces] = await Promise.all([child.stdout.toArray(), once(child, 'close')]);
  removeListener();
  return Buffer.concat(pieces).toString();
}

if (process.argv[1] === self) {
  const [name, settings] = process.argv.slice(2);
  console.log(JSON.stringify(await measurements[name](JSON.parse(settings))));
}
