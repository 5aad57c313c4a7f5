/**
 * npm run bench -- long-runs [--only growth,workloads,late-bug,speed,soak --minutes 1,10,100 --world simulated --against OTHER_CHECKOUT --pairs 3]
 *   growth    CPU time, disk and peak memory of a simulated default run of each of `--minutes`, as ratios to the first; the last page
 *             is opened in Chromium
 *   workloads the same figures for each of `--workloads list-append,set,set-full`, for the first two of `--minutes` in `--world`
 *   late-bug  a default run of the second of `--minutes` in `--world`, whose nodes get a bug in its last tenth
 *   speed     with --against: operations in a CPU second of both builds, on `--plans 20` plans that the other build has stored
 *   soak      only if named: default runs of raft and etcd on real processes, side by side, for `--soak-minutes 60`
 * The exit code is 1 if a run has the wrong outcome. Ratios are printed beside their targets, and do not change it.
 */
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { CampaignSummary, RunSummary } from '../src/core/index.ts';
import { type Build, choose, chooseBuilds, countOf, faultline, finish, printTable, refuse, root } from './builds.ts';
import { openings } from './report-openings.mjs';

const MINUTE_MS = 60_000;
const MIB = 2 ** 20;
const SPEED_TARGET = 1.5;

const { values: options } = parseArgs({
  options: {
    only: { type: 'string', default: 'growth,workloads,late-bug,speed' },
    workloads: { type: 'string', default: 'list-append,set,set-full' },
    minutes: { type: 'string', default: '1,10,100' },
    'soak-minutes': { type: 'string', default: '60' },
    world: { type: 'string', default: 'simulated' },
    against: { type: 'string' },
    pairs: { type: 'string', default: '3' },
    plans: { type: 'string', default: '20' },
  },
});

interface Measured {
  readonly runs: readonly RunSummary[];
  readonly cpuSeconds: number;
  readonly peakBytes: number;
}

const parts = choose('only', options.only, ['growth', 'workloads', 'late-bug', 'speed', 'soak']);
const lengths = options.minutes.split(',').map(parseMinutes);
const [build, other] = chooseBuilds(options.against, undefined) as [Build, Build?];
const folder = mkdtempSync(join(tmpdir(), 'faultline-bench-long-'));
let commandCount = 0;

const results = [
  !parts.includes('growth') || (await measureGrowth()),
  !parts.includes('workloads') || (await measureWorkloads()),
  !parts.includes('late-bug') || (await findLateBug()),
  !parts.includes('speed') || other === undefined || (await compareSpeed(other)),
  !parts.includes('soak') || (await soak(parseMinutes(options['soak-minutes']))),
];
const isRight = results.every(Boolean);
if (isRight) for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
finish(folder, isRight);

async function measureGrowth(): Promise<boolean> {
  const lastDir = await printGrowth(['--world', 'simulated'], lengths);
  if (lastDir === undefined) return false;
  console.log('targets: 10 times as long, at most 11 for CPU and disk and 1.5 for memory; 100 times as long, at most 3 for memory');
  const page = join(lastDir, 'report.html');
  const { readyMs } = await openings(page, 1);
  console.log(`the last page has ${(statSync(page).size / MIB).toFixed(1)} MiB, and opens in ${readyMs.toFixed(0)} ms\n`);
  return true;
}

async function measureWorkloads(): Promise<boolean> {
  for (const workload of options.workloads.split(',')) {
    console.log(`${workload}, ${options.world}:`);
    if ((await printGrowth(['--world', options.world, '--workload', workload], lengths.slice(0, 2))) === undefined) return false;
    console.log('target: 10 times as long, at most 3 for memory\n');
  }
  return true;
}

/** Prints a row for a run of each length. Returns the folder of the last run, or undefined if a run has the wrong outcome. */
async function printGrowth(args: readonly string[], lengthsInMinutes: readonly number[]): Promise<string | undefined> {
  const rows: string[][] = [];
  let first: readonly number[] | undefined;
  let last: RunSummary | undefined;
  for (const minutes of lengthsInMinutes) {
    const { runs, cpuSeconds, peakBytes } = await measure(build, [...args, '--seed', '1', ...timeLimit(minutes)]);
    last = runs[0];
    if (last?.dir === undefined || last.outcome === 'broken' || last.outcome === 'violation') return undefined;
    const figures = [cpuSeconds, bytesIn(last.dir) / MIB, peakBytes / MIB];
    first ??= figures;
    const cells = figures.map((figure, i) => `${figure.toFixed(0)} (${(figure / (first?.[i] ?? 1)).toFixed(2)})`);
    rows.push([String(minutes), last.outcome, String(last.ops.ok), String(last.faults.length), ...cells]);
  }
  printTable(['minutes', 'outcome', 'operations', 'faults', 'CPU s', 'disk MiB', 'memory MiB'], rows);
  return last?.dir;
}

async function findLateBug(): Promise<boolean> {
  const minutes = lengths[1] ?? lengths[0] ?? 1;
  const fromMs = 0.9 * minutes * MINUTE_MS;
  process.env['FAULTLINE_BUG_FROM_MS'] = String(fromMs);
  const args = ['--system', join(root, 'bench/late-bug.mjs'), '--world', options.world, '--seed', '1', ...timeLimit(minutes)];
  const [run] = (await measure(build, args)).runs;
  const atMs = run?.leading?.when?.toMs;
  const result = atMs === undefined ? `was not found (${run?.outcome})` : `showed at ${(atMs / 1000).toFixed(1)} s: ${run?.headline}`;
  console.log(`a bug from ${(fromMs / 1000).toFixed(0)} s of ${minutes} minutes ${result}\n`);
  return run?.outcome === 'violation';
}

async function compareSpeed(old: Build): Promise<boolean> {
  const plans = join(folder, 'plans');
  mkdirSync(plans);
  const stored = await measure(old, ['--world', 'simulated', '--seeds', `1..${countOf('plans', options.plans)}`]);
  for (const { dir = '', seed } of stored.runs) copyFileSync(join(dir, 'plan.json'), join(plans, `${seed}.json`));
  const ratios: number[] = [];
  for (let pair = 0; pair < countOf('pairs', options.pairs); pair += 1) {
    const before = operationsPerSecond(await measure(old, [plans, '--world', 'simulated']));
    const now = operationsPerSecond(await measure(build, [plans, '--world', 'simulated']));
    console.log(`  operations in a CPU second: ${before.toFixed(0)} with the other build, ${now.toFixed(0)} with this one`);
    ratios.push(now / before);
  }
  const median = ratios.sort((a, b) => a - b)[Math.floor(ratios.length / 2)] ?? 0;
  console.log(
    `${stored.runs.length} stored plans: ${median.toFixed(2)} times as many (median of ${ratios.length}, target ${SPEED_TARGET})\n`,
  );
  return median > 0;
}

function operationsPerSecond({ runs, cpuSeconds }: Measured): number {
  return runs.reduce((sum, { ops }) => sum + ops.ok + ops.fail + ops.info, 0) / cpuSeconds;
}

async function soak(minutes: number): Promise<boolean> {
  const soakSystem = async (system: string): Promise<boolean> => {
    const { runs, peakBytes } = await measure(build, ['--system', system, '--seed', '1', ...timeLimit(minutes)]);
    const [run] = runs;
    if (run === undefined) return false;
    const beginsMs = run.faults.flatMap(({ state, beganAtMs }) => (state === 'in-force' ? (beganAtMs ?? []) : []));
    const withFaults = new Set(beginsMs.map((atMs) => Math.floor(atMs / MINUTE_MS)).filter((minute) => minute < minutes));
    const faults = `${beginsMs.length} faults, in ${withFaults.size} of ${Math.ceil(minutes)} minutes`;
    console.log(`${system}: ${run.outcome}, ${run.ops.ok} operations, ${faults}, ${(peakBytes / MIB).toFixed(0)} MiB of memory`);
    return run.outcome === 'pass' && withFaults.size === Math.ceil(minutes);
  };
  return (await Promise.all(['raft', 'etcd'].map(soakSystem))).every(Boolean);
}

/** Runs `faultline run`. The CPU time is the sum of its own processes, without real nodes, and the memory is that of the largest. */
async function measure(which: Build, args: readonly string[]): Promise<Measured> {
  commandCount += 1;
  const dir = join(folder, String(commandCount));
  mkdirSync(dir);
  const usageFile = join(dir, 'usage.jsonl');
  const summaryFile = join(dir, 'summary.json');
  const atExit = `
    import { appendFileSync } from 'node:fs';
    import { isMainThread } from 'node:worker_threads';
    const write = () => appendFileSync(${JSON.stringify(usageFile)}, JSON.stringify(process.resourceUsage()) + '\\n');
    if (isMainThread) process.on('exit', write);`;
  const command = ['run', ...args, '--results', dir, '--reporter', `json=${summaryFile}`];
  const { exitCode, all } = await faultline(which, command, ['--import', `data:text/javascript,${encodeURIComponent(atExit)}`]);
  if (exitCode === undefined || exitCode === 254) refuse(`faultline ${command.join(' ')} failed:\n${all}`);
  const lines = readFileSync(usageFile, 'utf8').trim().split('\n');
  const usages = lines.map((line): NodeJS.ResourceUsage => JSON.parse(line));
  const cpuSeconds = usages.reduce((sum, { userCPUTime, systemCPUTime }) => sum + (userCPUTime + systemCPUTime) / 1e6, 0);
  const peakBytes = Math.max(...usages.map(({ maxRSS }) => maxRSS * 1024));
  const { runs }: CampaignSummary = JSON.parse(readFileSync(summaryFile, 'utf8'));
  return { runs, cpuSeconds, peakBytes };
}

function bytesIn(dir: string): number {
  const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0);
}

function timeLimit(minutes: number): string[] {
  return ['--time-limit', `${Math.round(minutes * MINUTE_MS)}ms`];
}

function parseMinutes(text: string): number {
  return Number(text) > 0 ? Number(text) : refuse(`expected minutes above 0, got "${text}"`);
}
