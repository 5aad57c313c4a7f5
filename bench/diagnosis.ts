/**
 * npm run bench -- diagnosis: plants each bug of `raft` in a simulated default run, with all checkers
 * and with linearizability alone, and follows each violation as a user would: it reads the story, runs
 * the printed command for the scenario, and shrinks. docs/benchmarks.md has the method.
 * The exit code is 1 if a target is missed. Build first (`npm run build`).
 *
 *   --seed 1
 *   --only NAME,NAME       default: all bugs
 *   --to-the-end 10        how many violations are shrunk to the end; the others get a budget of 5 s
 *   --jobs 1               bugs at one time
 */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Build, choose, chooseBuilds, countOf, faultline, finish, keepRun, outcomeOf, printTable, runAll } from './builds.ts';
import { listBugs } from './detection-commands.ts';
import { type Blame, readBlame } from './diagnosis-blame.ts';
import { interrupted } from './interrupts.mjs';

interface Diagnosis extends Blame {
  readonly bug: string;
  readonly evidence: keyof typeof evidenceOptions;
  /** Absent if the output names no scenario. */
  readonly scenario: { readonly names: string; readonly findsBug: boolean } | undefined;
  readonly shrinking: 'to the end' | 'reproduced' | 'failed';
}

const SCENARIO_SHARE_MIN = 0.8;
const SHORT_BUDGET = '5s';
const LONG_BUDGET = '10m';
/** The run with the trace comes first, because it dates the losses of both. */
const evidenceOptions = { trace: [], history: ['--checkers', 'linearizability'] } as const;

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    only: { type: 'string' },
    'to-the-end': { type: 'string', default: '10' },
    jobs: { type: 'string', default: '1' },
  },
});

const seed = countOf('seed', options.seed);
const toTheEndCount = countOf('to-the-end', options['to-the-end']);
const [build] = chooseBuilds(undefined, undefined) as [Build];
const bugs = choose('only', options.only, await listBugs(build));
const folder = mkdtempSync(join(tmpdir(), 'faultline-diagnosis-'));
const diagnoses: Diagnosis[] = [];
const brokenRuns: string[] = [];
let longShrinkCount = 0;

await runAll(
  bugs.map((bug) => () => diagnoseBug(bug)),
  countOf('jobs', options.jobs),
);

printDiagnoses();
const failures = missedTargets();
for (const failure of failures) console.log(`FAILED  ${failure}`);
finish(folder, failures.length === 0);

async function diagnoseBug(bug: string): Promise<void> {
  const bugFolder = join(folder, bug);
  let tracedFolder: string | undefined;
  let isExpected = true;
  for (const evidence of ['trace', 'history'] as const) {
    const results = join(bugFolder, evidence);
    const args = ['run', '--bug', bug, '--world', 'simulated', '--seed', `${seed}`, ...evidenceOptions[evidence], '--results', results];
    const { exitCode, all } = await faultline(build, args);
    if (interrupted()) break;
    if (outcomeOf(exitCode) === 'broken') {
      brokenRuns.push(`the run of ${bug} with the ${evidence} is broken`);
      isExpected = false;
      keepRun(folder, all);
    }
    // What all checkers miss, linearizability alone misses too.
    if (outcomeOf(exitCode) !== 'violation') break;

    const runFolder = realpathSync(join(results, 'latest'));
    tracedFolder ??= runFolder;
    const blame = readBlame(runFolder, tracedFolder);
    const scenario = await runScenarioAlone(all, results);
    const shrinking = await shrink(runFolder, results);
    diagnoses.push({ bug, evidence, ...blame, scenario, shrinking });
    console.error(`${bug}, ${evidence}: ${cellsOf({ bug, evidence, ...blame, scenario, shrinking }).join(', ')}`);
    if (blame.lateFaults.length === 0 && shrinking !== 'failed') continue;
    isExpected = false;
    keepRun(runFolder, all);
  }
  if (isExpected) rmSync(bugFolder, { recursive: true, force: true });
}

/** Runs the command as it was printed. The commands of planted bugs have no word that needs quotes. */
async function runScenarioAlone(output: string, results: string): Promise<Diagnosis['scenario']> {
  const [, command, names] = /npx faultline (run .*--scenario (\S+).*)$/m.exec(output) ?? [];
  if (command === undefined || names === undefined) return undefined;
  const { exitCode } = await faultline(build, [...command.split(' '), '--results', results]);
  return { names, findsBug: outcomeOf(exitCode) === 'violation' };
}

async function shrink(runFolder: string, results: string): Promise<Diagnosis['shrinking']> {
  const isLong = longShrinkCount < toTheEndCount;
  if (isLong) longShrinkCount += 1;
  const budget = isLong ? LONG_BUDGET : SHORT_BUDGET;
  const { exitCode, stdout } = await faultline(build, [
    'shrink',
    runFolder,
    '--budget',
    budget,
    '--results',
    results,
    '--reporter',
    'json',
  ]);
  if (exitCode !== 0) return 'failed';
  const { end }: { end: string } = JSON.parse(stdout);
  return end === 'minimal' ? 'to the end' : 'reproduced';
}

function printDiagnoses(): void {
  const sorted = bugs.flatMap((bug) => diagnoses.filter((each) => each.bug === bug));
  const header = ['bug', 'checked by', 'findings that blame a fault', 'blamed too late', 'scenario', 'found by it alone', 'shrunk'];
  printTable(
    header,
    sorted.map((diagnosis) => [diagnosis.bug, diagnosis.evidence, ...cellsOf(diagnosis)]),
  );
  console.log();
  printTable(
    ['checked by', 'violations', 'blame a fault', 'blame one too late', 'name a scenario', 'found by it alone', 'reproduced', 'to the end'],
    Object.keys(evidenceOptions).map((evidence) => [evidence, ...countsOf(diagnoses.filter((each) => each.evidence === evidence))]),
  );
}

function cellsOf({ blamingCount, lateFaults, scenario, shrinking }: Diagnosis): string[] {
  const isFound = scenario?.findsBug === true ? 'yes' : 'no';
  return [`${blamingCount}`, lateFaults.join(' ') || 'none', scenario?.names ?? '-', scenario === undefined ? '-' : isFound, shrinking];
}

function countsOf(some: readonly Diagnosis[]): number[] {
  const count = (has: (diagnosis: Diagnosis) => boolean): number => some.filter(has).length;
  return [
    some.length,
    count(({ blamingCount }) => blamingCount > 0),
    count(({ lateFaults }) => lateFaults.length > 0),
    count(({ scenario }) => scenario !== undefined),
    count(({ scenario }) => scenario?.findsBug === true),
    count(({ shrinking }) => shrinking !== 'failed'),
    count(({ shrinking }) => shrinking === 'to the end'),
  ];
}

function missedTargets(): string[] {
  if (interrupted()) return [];
  const [total = 0, , late = 0, named = 0, foundAgain = 0, reproduced = 0, finished = 0] = countsOf(diagnoses);
  const missed = [...brokenRuns];
  if (total === 0) missed.push('no bug was found');
  if (late > 0) missed.push(`${late} stories blame a fault that began after the loss`);
  if (foundAgain < SCENARIO_SHARE_MIN * named) missed.push(`the named scenario found only ${foundAgain} of ${named} bugs again`);
  if (reproduced < total) missed.push(`shrink reproduced only ${reproduced} of ${total} violations`);
  if (finished < longShrinkCount) missed.push(`only ${finished} of ${longShrinkCount} violations were shrunk to the end`);
  return missed;
}
