#!/usr/bin/env zx
/**
 * npm run soak [-- --hours 1 --seeds 1..100 --results results/soak]: repeats the smoke suite, the same suite with a few of all faults that
 * processes can suffer, and every directed plan without its bug, each time with a new seed, until the time is over or all seeds were used.
 * `--runs N` ends it after N runs. Runs that pass are deleted. The exit code is that of the worst run.
 * Ctrl-C ends the current run cleanly, then the soak. Build first (`npm run build`).
 */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { drawOrder, exitCodes, worstOutcome } from '../dist/src/core/index.js';
import { unmetByRandomFault } from '../dist/src/nemesis/index.js';
import { builtInSystems, faultSupport } from '../dist/src/run/index.js';
import { parseSeeds } from '../dist/src/suite/index.js';
import { interrupted, onInterrupt } from './interrupts.mjs';

const program = fileURLToPath(new URL('../dist/src/cli/main.js', import.meta.url));
const HOUR_MS = 3_600_000;
const FAULTS_IN_RUN = 8;

const hours = argv.hours === undefined ? (argv.seeds === undefined ? 1 : Number.POSITIVE_INFINITY) : Number(argv.hours);
if (!(hours > 0)) throw new Error(`--hours: expected a number above 0, got "${argv.hours}"`);
const results = path.resolve(String(argv.results ?? 'results/soak'));
const until = performance.now() + hours * HOUR_MS;
const raft = builtInSystems.get('raft');
const plans = Object.keys(raft.catalog.plans).map((name) => [name, () => ['--plan', name]]);
const kinds = [['smoke', () => []], ['smoke, any faults', (seed) => ['--nemesis', drawFaults(seed).join()]], ...plans];
const tally = createTally();
const outcomes = [];

soak: for (const seed of seeds()) {
  for (const [name, args] of kinds) {
    if (interrupted() || performance.now() >= until || outcomes.length === argv.runs) break soak;
    await runOnce(name, [...args(seed), '--seed', String(seed)]);
  }
}
removeEmptyFolders();
echo(`\n${tally.text()}`);
// Without a finished run, nothing is proven.
if (outcomes.length === 0) outcomes.push('inconclusive');
process.exitCode = exitCodes[worstOutcome(outcomes)];

/** The seeds of `--seeds`, or endless new ones. */
function* seeds() {
  if (argv.seeds !== undefined) return yield* parseSeeds(String(argv.seeds), '--seeds');
  for (let seed = 1 + Math.floor(Math.random() * 1_000_000); ; seed += 1) yield seed;
}

/** Names of faults that this machine can do to processes and that Raft promises to survive. */
function drawFaults(seed) {
  const support = faultSupport(raft, 'local', raft.config);
  const { randomFaults } = support;
  const possible = [...randomFaults.keys()].filter((name) => unmetByRandomFault(name, support) === undefined);
  const tolerated = possible.filter((name) => support.tolerates(randomFaults.get(name).draw(1, 'sample', ['n1', 'n2', 'n3'], true).kind));
  return drawOrder(tolerated, seed, 'soak').slice(0, FAULTS_IN_RUN);
}

async function runOnce(name, args) {
  const startedAt = performance.now();
  const summary = await runCli(['run', ...args, '--results', results, '--reporter', 'json']);
  const seconds = (performance.now() - startedAt) / 1000;
  for (const run of summary.runs) {
    tally.add(run);
    if (run.outcome === 'pass' && run.dir !== undefined) await fs.remove(run.dir);
  }
  outcomes.push(summary.outcome);
  tally.outcome(summary.outcome);
  echo(line(name, summary, seconds));
}

/** Removes the empty folders of plans that passed, and a link to a deleted run. */
function removeEmptyFolders() {
  if (!fs.existsSync(results)) return;
  if (!fs.existsSync(path.join(results, 'latest'))) fs.removeSync(path.join(results, 'latest'));
  for (const folder of [...fs.readdirSync(results).map((name) => path.join(results, name)), results])
    if (fs.lstatSync(folder).isDirectory() && fs.readdirSync(folder).length === 0) fs.rmdirSync(folder);
}

function line(name, { outcome, runs, error }, seconds) {
  const [run] = runs;
  if (run === undefined) return `${outcome.padEnd(13)} ${name}: ${error?.message ?? 'no run has finished'}`;
  const { ok, fail, info } = run.ops;
  const states = run.faults.map(({ state }) => state);
  const activeCount = states.filter((state) => state === 'in-force').length;
  const figures = `seed ${String(run.seed).padStart(7)}  ${String(ok).padStart(6)} ok ${fail} fail ${info} info  ${activeCount}/${states.length} faults  ${seconds.toFixed(0)} s`;
  if (outcome === 'pass') return `${outcome.padEnd(13)} ${name.padEnd(25)} ${figures}`;
  const why = Object.entries(run.checkers).filter(([, { verdict }]) => verdict !== 'valid');
  const reasons = why.map(([checker, { verdict, reason }]) => `    ${checker} ${verdict}: ${reason ?? ''}`);
  return [`${outcome.padEnd(13)} ${name.padEnd(25)} ${figures}`, ...reasons, `    ${run.dir ?? ''}`, `    ${run.reproduce}`].join('\n');
}

/** Runs a command and returns its summary. The program is detached, so that it receives Ctrl-C only once, from this script. */
function runCli(args) {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, [program, ...args], { detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    const output = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr']) {
      child[name].setEncoding('utf8');
      child[name].on('data', (text) => {
        output[name] = name === 'stdout' ? output[name] + text : (output[name] + text).slice(-2000);
      });
    }
    const removeListener = onInterrupt(() => child.kill('SIGINT'));
    // A second Ctrl-C exits immediately. The guard of the run then cleans up.
    const leave = () => child.kill('SIGKILL');
    process.once('exit', leave);
    child.once('close', (code) => {
      removeListener();
      process.off('exit', leave);
      try {
        resolve(JSON.parse(output.stdout));
      } catch {
        resolve({ outcome: 'broken', runs: [], error: { message: `the program ended with ${code}: ${output.stderr.trim()}` } });
      }
    });
  });
}

/** Counts outcomes, operations, and faults by kind and state. */
function createTally() {
  const outcomes = new Map();
  const operations = { ok: 0, fail: 0, info: 0 };
  const faults = new Map();
  let runCount = 0;

  return {
    outcome: (outcome) => outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1),
    add(run) {
      runCount += 1;
      for (const type of Object.keys(operations)) operations[type] += run.ops[type];
      for (const { kind, state } of run.faults) {
        const states = faults.get(kind) ?? new Map();
        states.set(state, (states.get(state) ?? 0) + 1);
        faults.set(kind, states);
      }
    },
    text() {
      const { ok, fail, info } = operations;
      const kinds = [...faults].sort(([a], [b]) => a.localeCompare(b));
      return [
        `${runCount} runs: ${counted(outcomes) || 'none'}`,
        `operations: ${ok} ok, ${fail} fail, ${info} info`,
        ...kinds.map(([kind, states]) => `  ${kind.padEnd(12)} ${counted(states)}`),
      ].join('\n');
    },
  };
}

function counted(counts) {
  return [...counts].map(([name, count]) => `${count} ${name}`).join(', ');
}
