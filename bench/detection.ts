/**
 * npm run bench -- detection: plants each bug of `raft`, runs the default faults, and counts the bugs
 * found. Each seed also runs correct nodes as a control. docs/benchmarks.md has the method.
 * The exit code is 1 if a control has a violation, a run is broken, or this build finds fewer bugs
 * than the other. Build first (`npm run build`).
 *
 *   --seeds 3              runs of each bug and build
 *   --first-seed 1
 *   --only NAME,NAME       default: all bugs that every build has
 *   --world simulated      or real processes: local, namespaces
 *   --budget 10m           instead of one default run: the runs of a budget, in virtual time
 *   --against BUILD        another checkout that is installed and built
 *   --builds this,other    default: `other` only with --against
 *   --jobs 1               runs at one time
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execaNode } from 'execa';
import {
  type Build,
  choose,
  chooseBuilds,
  countOf,
  faultline,
  finish,
  keepRun,
  type Outcome,
  outcomeOf,
  printTable,
  refuse,
  runAll,
} from './builds.ts';
import { type FirstFindings, readFirstFindings } from './detection-findings.ts';
import { interrupted } from './interrupts.mjs';

interface Result {
  readonly outcome: Outcome;
  /** Empty unless the outcome is a violation. */
  readonly findings: FirstFindings;
}

interface Run extends Result {
  /** The planted bug, or `CONTROL`. */
  readonly variant: string;
  readonly build: Build['name'];
  readonly seed: number;
}

/** A way to count bugs: only the findings of these checkers count. */
interface CheckerSet {
  readonly name: string;
  readonly has: (checker: string) => boolean;
}

const CONTROL = 'control';
/** A budget uses consecutive seeds, which must not be those of the next one. */
const SEEDS_PER_BUDGET = 10_001;
const worlds: readonly string[] = ['simulated', 'local', 'namespaces'];
const checkerSets: readonly CheckerSet[] = [
  { name: 'all checkers', has: () => true },
  {
    name: 'linearizability and liveness',
    has: (checker) => checker === 'linearizability' || checker === 'liveness',
  },
];

const { values: options } = parseArgs({
  options: {
    seeds: { type: 'string', default: '3' },
    'first-seed': { type: 'string', default: '1' },
    only: { type: 'string' },
    world: { type: 'string', default: 'simulated' },
    budget: { type: 'string' },
    against: { type: 'string' },
    builds: { type: 'string' },
    jobs: { type: 'string', default: '1' },
  },
});

const { world, budget } = options;
if (budget !== undefined && (world !== 'simulated' || options.against !== undefined))
  refuse('--budget measures only this build, in simulation');
if (!worlds.includes(world)) refuse(`--world takes ${worlds.join(', ')}, not "${world}"`);
const firstSeed = countOf('first-seed', options['first-seed']);
const seeds = Array.from({ length: countOf('seeds', options.seeds) }, (_, i) => firstSeed + i);
const jobCount = countOf('jobs', options.jobs);
const builds = chooseBuilds(options.against, options.builds);
const bugs = choose('only', options.only, await commonBugs());
const folder = mkdtempSync(join(tmpdir(), 'faultline-detection-'));
const runs: Run[] = [];

await runAll(seeds.flatMap(tasksOf), jobCount);

printBugs();
printSeeds();
const failures = [...failedRuns(), ...regressions()];
for (const failure of failures) console.log(`FAILED  ${failure}`);
finish(folder, failures.length === 0);

async function commonBugs(): Promise<string[]> {
  const lists = await Promise.all(builds.map(bugsOf));
  const common: string[] = [];
  for (const bug of new Set(lists.flat())) {
    if (lists.every((list) => list.includes(bug))) common.push(bug);
    else console.error(`${bug} is left out, because only one build has it`);
  }
  return common;
}

async function bugsOf(build: Build): Promise<string[]> {
  const args = ['bugs', '--system', 'raft', '--reporter', 'json'];
  const { exitCode, stdout, all } = await faultline(build, args);
  if (interrupted()) process.exit(130);
  if (exitCode !== 0) refuse(`${build.program} did not list its bugs:\n${all}`);
  const { raft }: { raft: { name: string }[] } = JSON.parse(stdout);
  return raft.map(({ name }) => name);
}

/** The builds take turns, so that a change in the machine's load affects both alike. */
function tasksOf(seed: number): (() => Promise<void>)[] {
  const variants = [CONTROL, ...bugs];
  return variants.flatMap((variant) => builds.map((build) => () => (budget === undefined ? measure : search)(variant, build, seed)));
}

async function measure(variant: string, build: Build, seed: number): Promise<void> {
  const runFolder = join(folder, `${variant}-${build.name}-${seed}`);
  mkdirSync(runFolder);
  const args = ['run', '--world', world, '--seed', `${seed}`, '--results', runFolder];
  args.push(...defaultFaultArgs(build));
  if (variant !== CONTROL) args.push('--bug', variant);
  const { exitCode, all } = await faultline(build, args);
  if (interrupted()) return rmSync(runFolder, { recursive: true });

  const run: Run = { variant, build: build.name, seed, ...resultOf(exitCode, runFolder) };
  runs.push(run);
  console.error(describe(run));
  const isFound = variant !== CONTROL && run.outcome === 'violation';
  if (isFound || run.outcome === 'passed') rmSync(runFolder, { recursive: true });
  else keepRun(runFolder, all);
}

async function search(variant: string, build: Build, seed: number): Promise<void> {
  const script = join(build.checkout, 'bench/detection-budget.ts');
  const args = [`${seed * SEEDS_PER_BUDGET}`, `${budget}`, ...(variant === CONTROL ? [] : [variant])];
  const { failed, stdout } = await execaNode(script, args, { reject: false, stderr: 'inherit' });
  if (interrupted()) return;
  const { outcome, findings } = failed ? { outcome: 'broken', findings: [] } : JSON.parse(stdout);
  const run: Run = { variant, build: build.name, seed, outcome, findings: new Map(findings) };
  runs.push(run);
  console.error(describe(run));
}

/** The arguments that select the faults of a plain `faultline run`. */
function defaultFaultArgs(build: Build): string[] {
  // The default strategy of a simulation is swarm.
  if (world === 'simulated') return ['--explore', 'random'];
  // On real processes, `--bug` runs the bug's directed plan unless a suite is named.
  return [join(build.checkout, 'workloads/suites/smoke.yaml')];
}

/** Node also exits with 1 after an uncaught error, so a violation needs its stored verdict. */
function resultOf(exitCode: number | undefined, runFolder: string): Result {
  const outcome = outcomeOf(exitCode);
  if (outcome !== 'violation') return { outcome, findings: new Map() };
  try {
    return { outcome, findings: readFirstFindings(join(runFolder, 'latest')) };
  } catch (error) {
    console.error(`The exit code is 1, but ${runFolder} has no readable violation: ${error}`);
    return { outcome: 'broken', findings: new Map() };
  }
}

function describe({ variant, build, seed, outcome, findings }: Run): string {
  const checkers = [...findings].map(([checker, atMs]) => `, ${checker} at ${formatTime(atMs)}`);
  return `${variant}, ${build} build, seed ${seed}: ${outcome}${checkers.join('')}`;
}

function printBugs(): void {
  const rows: string[][] = [];
  for (const bug of bugs) {
    for (const { name } of builds) {
      const planted = plantedRuns(name).filter((run) => run.variant === bug);
      if (planted.length > 0) rows.push([bug, name, ...detectionCells(planted)]);
    }
  }
  printTable(['bug', 'build', ...detectionHeader()], rows);
  console.log();
}

function printSeeds(): void {
  const header = ['seed', 'build', ...detectionHeader(), 'inconclusive', 'broken', 'control'];
  const rows = seeds.flatMap((seed) => builds.map(({ name }) => seedRow(seed, name)));
  printTable(header, rows);
  const clock = world === 'simulated' ? 'virtual' : 'real';
  console.log(`
First finding: the ${clock} time from the start of a run to the last event that its earliest stored
finding cites, or to the run's end if none cites a time; median of the runs that found their bug.`);
}

function seedRow(seed: number, build: Build['name']): (string | number)[] {
  const ofSeed = runs.filter((run) => run.seed === seed && run.build === build);
  const planted = ofSeed.filter((run) => run.variant !== CONTROL);
  const inconclusiveCount = planted.filter((run) => run.outcome === 'inconclusive').length;
  const brokenCount = planted.filter((run) => run.outcome === 'broken').length;
  const control = ofSeed.find((run) => run.variant === CONTROL)?.outcome ?? 'not run';
  return [seed, build, ...detectionCells(planted), inconclusiveCount, brokenCount, control];
}

function plantedRuns(build: Build['name']): Run[] {
  return runs.filter((run) => run.build === build && run.variant !== CONTROL);
}

function detectionHeader(): string[] {
  return checkerSets.flatMap(({ name }) => [name, 'first finding']);
}

function detectionCells(planted: readonly Run[]): string[] {
  return checkerSets.flatMap((checkers) => {
    const timesMs = detectionTimesMs(planted, checkers);
    return [`${timesMs.length} of ${planted.length}`, formatTime(median(timesMs))];
  });
}

/** The time of the first finding, for each run in which one of the checkers found the bug. */
function detectionTimesMs(planted: readonly Run[], checkers: CheckerSet): number[] {
  return planted.flatMap(({ findings }) => {
    const counted = [...findings].filter(([checker]) => checkers.has(checker));
    return counted.length === 0 ? [] : [Math.min(...counted.map(([, atMs]) => atMs))];
  });
}

function median(values: readonly number[]): number | undefined {
  const sorted = [...values].sort((a, b) => a - b);
  const lower = sorted[Math.ceil(sorted.length / 2) - 1];
  const upper = sorted[Math.floor(sorted.length / 2)];
  return lower === undefined || upper === undefined ? undefined : (lower + upper) / 2;
}

function formatTime(timeMs: number | undefined): string {
  return timeMs === undefined ? '-' : `${(timeMs / 1000).toFixed(1)} s`;
}

function failedRuns(): string[] {
  const broken = runs.filter((run) => run.outcome === 'broken');
  const falseAlarms = runs.filter((run) => run.variant === CONTROL && run.outcome === 'violation');
  return [...broken, ...falseAlarms].map(describe);
}

/** Compares sums over all seeds, because one seed may give two builds different schedules. */
function regressions(): string[] {
  if (builds.length < 2 || interrupted()) return [];
  return checkerSets.flatMap((checkers) => {
    const thisCount = detectionTimesMs(plantedRuns('this'), checkers).length;
    const otherCount = detectionTimesMs(plantedRuns('other'), checkers).length;
    if (thisCount >= otherCount) return [];
    return [`by ${checkers.name}, this build found ${thisCount} and the other ${otherCount}`];
  });
}
