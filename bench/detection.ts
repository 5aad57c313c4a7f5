/**
 * npm run bench -- detection: plants each bug of `raft`, runs the default faults, and counts the bugs
 * found. Each seed also runs correct nodes as a control. docs/benchmarks.md has the method.
 * The exit code is 1 if a control fails, a run is broken, this build finds fewer bugs than the other,
 * or a row falls short of the default run. Build first (`npm run build`).
 *
 *   --rows default,init,all
 *                          the default run; the suite of `init`, which may find three bugs fewer for
 *                          each seed; `--scenario all --bail` with the first seed, which may not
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
import { type Command, listBugs, prepareCommands, type RowName, rowNames } from './detection-commands.ts';
import { type FirstFindings, missedOnlyLimits, readFindingsOfRuns } from './detection-findings.ts';
import { interrupted } from './interrupts.mjs';

interface Result {
  /** `missed a limit`: only the gate of the suite failed, which does not count as finding the bug. */
  readonly outcome: Outcome | 'missed a limit';
  /** Empty unless the outcome is a violation. */
  readonly findings: FirstFindings;
}

interface Run extends Result {
  /** The planted bug, or `CONTROL`. */
  readonly variant: string;
  readonly build: Build['name'];
  readonly row: RowName;
  readonly seed: number;
}

/** A way to count bugs: only the findings of these checkers count. */
interface CheckerSet {
  readonly name: string;
  readonly has: (checker: string) => boolean;
}

const CONTROL = 'control';
const SUMMARY_FILE = 'summary.json';
/** A budget uses consecutive seeds, which must not be those of the next one. */
const SEEDS_PER_BUDGET = 10_001;
/** How many bugs fewer than the default run a row may find, on average for a seed. */
const SHORTFALL_MAX = { init: 3, all: 0 } as const;
const worlds: readonly string[] = ['simulated', 'local', 'namespaces'];
const checkerSets: readonly CheckerSet[] = [
  { name: 'all checkers', has: () => true },
  { name: 'linearizability and liveness', has: needsNoTrace },
];

const { values: options } = parseArgs({
  options: {
    seeds: { type: 'string', default: '3' },
    'first-seed': { type: 'string', default: '1' },
    rows: { type: 'string' },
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
const chosenRows = choose<RowName>('rows', options.rows, budget === undefined ? rowNames : ['default']);
if (!chosenRows.includes('default') && builds.some(({ name }) => name === 'other'))
  refuse('--against compares default runs, so --rows must include default');
const bugs = choose('only', options.only, await commonBugs());
const folder = mkdtempSync(join(tmpdir(), 'faultline-detection-'));
const project = join(folder, 'store');
const commands = await prepareCommands(chosenRows, builds, world, project);
const runs: Run[] = [];

await runAll(seeds.flatMap(tasksOf), jobCount);
rmSync(project, { recursive: true, force: true });

printBugs();
printSeeds();
const failures = [...failedRuns(), ...regressions(), ...shortfalls('init'), ...shortfalls('all')];
for (const failure of failures) console.log(`FAILED  ${failure}`);
finish(folder, failures.length === 0);

async function commonBugs(): Promise<string[]> {
  const lists = await Promise.all(builds.map(listBugs));
  const common: string[] = [];
  for (const bug of new Set(lists.flat())) {
    if (lists.every((list) => list.includes(bug))) common.push(bug);
    else console.error(`${bug} is left out, because only one build has it`);
  }
  return common;
}

/** The builds take turns, so that a change in the machine's load affects both alike. */
function tasksOf(seed: number): (() => Promise<void>)[] {
  const variants = [CONTROL, ...bugs];
  const task = budget === undefined ? measure : search;
  return variants.flatMap((variant) => commandsFor(seed).map((command) => () => task(variant, command, seed)));
}

function commandsFor(seed: number): Command[] {
  return commands.filter(({ row }) => row !== 'all' || seed === firstSeed);
}

async function measure(variant: string, command: Command, seed: number): Promise<void> {
  let last = await runOnce(variant, command, seed);
  if (last === undefined) return;
  let whole = last;
  for (const args of variant === CONTROL ? [] : (command.continuations ?? [])) {
    if (!mayHaveStoppedEarly(last)) break;
    last = await runOnce(variant, { ...command, args }, seed);
    if (last === undefined) return;
    const outcome = last.outcome === 'broken' || last.outcome === 'violation' ? last.outcome : whole.outcome;
    whole = { ...whole, outcome, findings: new Map([...last.findings, ...whole.findings]) };
  }
  runs.push(whole);
  console.error(describe(whole));
}

/** `--bail` stops at any run that does not pass, although a later scenario may show the bug to clients. */
function mayHaveStoppedEarly({ outcome, findings }: Result): boolean {
  return (outcome === 'violation' || outcome === 'inconclusive') && ![...findings.keys()].some(needsNoTrace);
}

/** Undefined if the benchmark was interrupted. */
async function runOnce(variant: string, command: Command, seed: number): Promise<Run | undefined> {
  const { build, row } = command;
  const runFolder = join(folder, `${variant}-${build.name}-${row}-${seed}`);
  mkdirSync(runFolder, { recursive: true });
  const args = ['run', ...command.args, '--world', world, '--seed', `${seed}`, '--results', runFolder];
  args.push('--reporter', `text,json=${join(runFolder, SUMMARY_FILE)}`);
  if (variant !== CONTROL) args.push('--bug', variant);
  const { exitCode, all } = await faultline(build, args);
  if (interrupted()) return void rmSync(runFolder, { recursive: true });

  const run: Run = { variant, build: build.name, row, seed, ...resultOf(exitCode, runFolder) };
  const isFound = variant !== CONTROL && run.outcome === 'violation';
  if (isFound || run.outcome === 'passed') rmSync(runFolder, { recursive: true });
  else keepRun(runFolder, all);
  return run;
}

function needsNoTrace(checker: string): boolean {
  return checker === 'linearizability' || checker === 'liveness';
}

async function search(variant: string, { build, row }: Command, seed: number): Promise<void> {
  const script = join(build.checkout, 'bench/detection-budget.ts');
  const args = [`${seed * SEEDS_PER_BUDGET}`, `${budget}`, ...(variant === CONTROL ? [] : [variant])];
  const { failed, stdout } = await execaNode(script, args, { reject: false, stderr: 'inherit' });
  if (interrupted()) return;
  const { outcome, findings } = failed ? { outcome: 'broken', findings: [] } : JSON.parse(stdout);
  const run: Run = { variant, build: build.name, row, seed, outcome, findings: new Map(findings) };
  runs.push(run);
  console.error(describe(run));
}

/** Node also exits with 1 after an uncaught error, so a violation needs its stored verdict. */
function resultOf(exitCode: number | undefined, runFolder: string): Result {
  const outcome = outcomeOf(exitCode);
  if (outcome !== 'violation') return { outcome, findings: new Map() };
  try {
    if (missedOnlyLimits(join(runFolder, SUMMARY_FILE))) return { outcome: 'missed a limit', findings: new Map() };
    return { outcome, findings: readFindingsOfRuns(join(runFolder, SUMMARY_FILE)) };
  } catch (error) {
    console.error(`The exit code is 1, but ${runFolder} has no readable violation: ${error}`);
    return { outcome: 'broken', findings: new Map() };
  }
}

function describe({ variant, build, row, seed, outcome, findings }: Run): string {
  const checkers = [...findings].map(([checker, atMs]) => `, ${checker} at ${formatTime(atMs)}`);
  return `${variant}, ${build} build, ${row}, seed ${seed}: ${outcome}${checkers.join('')}`;
}

function printBugs(): void {
  const rows: string[][] = [];
  for (const bug of bugs) {
    for (const command of commands) {
      const planted = plantedRuns(command.build.name, command.row).filter((run) => run.variant === bug);
      if (planted.length > 0) rows.push([bug, command.build.name, command.row, ...detectionCells(planted)]);
    }
  }
  printTable(['bug', 'build', 'row', ...detectionHeader()], rows);
  console.log();
}

function printSeeds(): void {
  const header = ['seed', 'build', 'row', ...detectionHeader(), 'inconclusive', 'broken', 'control'];
  const rows = seeds.flatMap((seed) => commandsFor(seed).map(({ build, row }) => seedRow(seed, build.name, row)));
  printTable(header, rows);
  const clock = world === 'simulated' ? 'virtual' : 'real';
  console.log(`
First finding: the ${clock} time from the start of a run to the last event that its earliest stored
finding cites, or to the run's end if none cites a time; median of the runs that found their bug.`);
  if (chosenRows.includes('all'))
    console.log(
      'The row `all` counts only the first scenario that fails, and the time within its run. Until a finding needs no trace, it runs again with `--checkers linearizability`, and then without `--bail`.',
    );
  if (!chosenRows.includes('default')) console.log('Without the row `default`, no row is compared with it.');
}

function seedRow(seed: number, build: Build['name'], row: RowName): (string | number)[] {
  const ofSeed = runs.filter((run) => run.seed === seed && run.build === build && run.row === row);
  const planted = ofSeed.filter((run) => run.variant !== CONTROL);
  const inconclusiveCount = planted.filter((run) => run.outcome === 'inconclusive').length;
  const brokenCount = planted.filter((run) => run.outcome === 'broken').length;
  const control = ofSeed.find((run) => run.variant === CONTROL)?.outcome ?? 'not run';
  return [seed, build, row, ...detectionCells(planted), inconclusiveCount, brokenCount, control];
}

function plantedRuns(build: Build['name'], row: RowName): Run[] {
  return runs.filter((run) => run.build === build && run.row === row && run.variant !== CONTROL);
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
  const falseAlarms = runs.filter((run) => run.variant === CONTROL && ['violation', 'missed a limit'].includes(run.outcome));
  return [...broken, ...falseAlarms].map(describe);
}

/** Compares sums over all seeds, because one seed may give two builds different schedules. */
function regressions(): string[] {
  if (builds.length < 2 || interrupted()) return [];
  return checkerSets.flatMap((checkers) => {
    const thisCount = detectionTimesMs(plantedRuns('this', 'default'), checkers).length;
    const otherCount = detectionTimesMs(plantedRuns('other', 'default'), checkers).length;
    if (thisCount >= otherCount) return [];
    return [`by ${checkers.name}, this build found ${thisCount} and the other ${otherCount}`];
  });
}

/** Compares a row with the default runs of the same seeds. All checkers count, because `--bail` stops at the first finding of any. */
function shortfalls(row: keyof typeof SHORTFALL_MAX): string[] {
  if (interrupted()) return [];
  const planted = plantedRuns('this', row);
  const usedSeeds = new Set(planted.map(({ seed }) => seed));
  const foundCount = countFound(planted);
  const defaultCount = countFound(plantedRuns('this', 'default').filter(({ seed }) => usedSeeds.has(seed)));
  const neededCount = defaultCount - SHORTFALL_MAX[row] * usedSeeds.size;
  if (foundCount >= neededCount) return [];
  return [`the row ${row} found ${foundCount}, and needs ${neededCount} because the default run found ${defaultCount}`];
}

function countFound(planted: readonly Run[]): number {
  return planted.filter(({ outcome }) => outcome === 'violation').length;
}
