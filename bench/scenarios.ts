/**
 * npm run bench -- scenarios [OPTIONS]: the wall time of `faultline run --scenario all` on real processes, by scenario and by part of a run.
 * Needs an idle machine. Build first (`npm run build`).
 *
 *   --system NAME_OR_PATH     a correct system. The folder of a module is copied for each build. Default: the reference Raft
 *   --grep PATTERN            selects scenarios, like that option of `run`
 *   --against OTHER_CHECKOUT  also measures that build, and compares the scenarios that both have
 *   --builds this,other       the builds to measure
 *   --seeds N                 the builds take turns with the seeds 1 to N, and the tables have the means. Default: 1
 *   --ratio R                 this build may take at most R times as long as the other one. Default: 1
 */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import type { CampaignSummary, HistoryEvent, RunVerdict } from '../src/core/index.ts';
import { type Build, chooseBuilds, countOf, faultline, finish, keepRun, outcomeOf, printTable, refuse } from './builds.ts';
import { interrupted } from './interrupts.mjs';

const parts = ['set-up', 'warm-up', 'attempts', 'final phases', 'stop and checks', 'report'] as const;

interface TimedRun {
  readonly scenario: string;
  readonly partsMs: Readonly<Record<(typeof parts)[number], number>>;
  readonly attemptCount: number;
  readonly state: 'skipped' | 'situation not seen' | 'tested';
}

interface TimedCommand {
  readonly build: Build;
  /** Until the first run begins. */
  readonly startMs: number;
  readonly runs: readonly TimedRun[];
}

const { values: options } = parseArgs({
  options: {
    system: { type: 'string', default: 'raft' },
    grep: { type: 'string', default: '.' },
    against: { type: 'string' },
    builds: { type: 'string' },
    seeds: { type: 'string', default: '1' },
    ratio: { type: 'string', default: '1' },
  },
});
const builds = chooseBuilds(options.against, options.builds);
const seedCount = countOf('seeds', options.seeds);
const ratioMax = Number(options.ratio);
if (!(ratioMax > 0)) refuse(`--ratio must be a number above 0, not "${options.ratio}"`);
const folder = mkdtempSync(join(tmpdir(), 'faultline-scenarios-'));

const commands: TimedCommand[] = [];
for (let seed = 1; seed <= seedCount; seed += 1) {
  for (const build of builds) {
    const command = interrupted() ? undefined : await timeCommand(build, seed);
    if (command !== undefined) commands.push(command);
  }
}
const haveAllPassed = commands.length === seedCount * builds.length;
finish(folder, haveAllPassed && report());

/** Undefined unless the command passes: a failure changes how long its runs take. */
async function timeCommand(build: Build, seed: number): Promise<TimedCommand | undefined> {
  const results = mkdtempSync(join(folder, `${build.name}-${seed}-`));
  const selection = ['--scenario', 'all', '--grep', options.grep, '--seed', `${seed}`];
  const args = ['run', '--system', installSystem(build, results), ...selection, '--results', results, '--reporter', 'json'];
  const beganAtMs = Date.now();
  const { exitCode, stdout, all } = await faultline(build, args);
  const endedAtMs = Date.now();
  console.error(`${build.name} build, seed ${seed}: ${outcomeOf(exitCode)} after ${seconds(endedAtMs - beganAtMs)} s`);
  if (exitCode !== 0) {
    keepRun(results, all);
    return undefined;
  }
  const summary: CampaignSummary = JSON.parse(stdout);
  const dirs = summary.runs.map(({ dir = '' }) => dir);
  const verdicts = dirs.map((dir): RunVerdict => JSON.parse(readFileSync(join(dir, 'verdict.json'), 'utf8')));
  const startsMs = [...verdicts.map(({ startedAt }) => Date.parse(startedAt)), endedAtMs];
  const wallMsOf = (index: number): number => (startsMs[index + 1] ?? 0) - (startsMs[index] ?? 0);
  const runs = verdicts.map((verdict, index) => timeRun(verdict, readPhaseTimes(dirs[index] ?? ''), wallMsOf(index)));
  rmSync(results, { recursive: true });
  return { build, startMs: (startsMs[0] ?? 0) - beganAtMs, runs };
}

/** Returns the value for `--system`. A module imports `faultline/system`, which must be that of the build. */
function installSystem({ checkout }: Build, parent: string): string {
  if (statSync(options.system, { throwIfNoEntry: false })?.isFile() !== true) return options.system;
  const project = join(parent, 'project');
  const installed = join(project, 'node_modules/faultline');
  cpSync(dirname(options.system), project, { recursive: true });
  rmSync(installed, { recursive: true, force: true });
  mkdirSync(dirname(installed), { recursive: true });
  symlinkSync(checkout, installed);
  return join(project, basename(options.system));
}

/** When each phase began. Empty for a run without a cluster. */
function readPhaseTimes(dir: string): Map<string, number> {
  const lines = readFileSync(join(dir, 'history.jsonl'), 'utf8').split('\n');
  const events = lines.filter((line) => line !== '').map((line): HistoryEvent => JSON.parse(line));
  const phases = events.filter(({ process, f }) => process === 'nemesis' && f === 'phase');
  return new Map(phases.map(({ value, time }) => [Object(value).name, time / 1e6]));
}

/** `wallMs`: until the next run begins, or the command ends. */
function timeRun({ plan, durationMs, scenarios = [] }: RunVerdict, phases: ReadonlyMap<string, number>, wallMs: number): TimedRun {
  const spans = scenarios.flatMap((result) => result.spans);
  const loadMs = phases.get('safety') ?? 0;
  const healMs = phases.get('heal') ?? 0;
  const stopMs = phases.get('stop') ?? 0;
  const firstAttemptMs = Math.min(healMs, ...spans.map(({ fromMs }) => fromMs));
  const partsMs = {
    'set-up': loadMs,
    'warm-up': firstAttemptMs - loadMs,
    attempts: healMs - firstAttemptMs,
    'final phases': stopMs - healMs,
    // The clock of the history starts when the cluster is open, so this also has the time to open it.
    'stop and checks': durationMs - stopMs,
    report: wallMs - durationMs,
  };
  return { scenario: plan, partsMs, attemptCount: spans.length, state: stateOf(scenarios) };
}

function stateOf(results: NonNullable<RunVerdict['scenarios']>): TimedRun['state'] {
  const tested = results.filter(({ state }) => state === 'tested');
  if (tested.length === 0) return 'skipped';
  return tested.every(({ situation }) => situation?.isSeen === false) ? 'situation not seen' : 'tested';
}

/** Returns whether the ratio holds. */
function report(): boolean {
  const names = [...new Set(commands.flatMap(({ runs }) => runs.map(({ scenario }) => scenario)))];
  const shared = names.filter((name) => builds.every((build) => runsOf(build, [name]).length > 0));
  printTable(
    ['scenario', ...builds.flatMap(({ name }) => [`${name}: seconds`, 'attempts', 'result'])],
    names.map((name) => [name, ...builds.flatMap((build) => describeScenario(runsOf(build, [name])))]),
  );

  console.log(`\nSeconds for ${shared.length} of these ${names.length} scenarios, which every build has:\n`);
  const totalsMs = builds.map((build) => meanStartMs(build) + meanMs(runsOf(build, shared), parts));
  printTable(
    ['part', ...builds.map(({ name }) => name)],
    [
      ['start of the command', ...builds.map((build) => seconds(meanStartMs(build)))],
      ...parts.map((part) => [part, ...builds.map((build) => seconds(meanMs(runsOf(build, shared), [part])))]),
      ['all', ...totalsMs.map(seconds)],
    ],
  );
  const [thisMs, otherMs] = totalsMs;
  if (thisMs === undefined || otherMs === undefined) return true;
  console.log(`\nRatio ${(thisMs / otherMs).toFixed(2)}, target at most ${ratioMax}`);
  return thisMs / otherMs <= ratioMax;
}

function describeScenario(runs: readonly TimedRun[]): string[] {
  if (runs.length === 0) return ['', '', ''];
  const attemptCount = sum(runs.map((run) => run.attemptCount)) / seedCount;
  return [seconds(meanMs(runs, parts)), attemptCount.toFixed(1), [...new Set(runs.map(({ state }) => state))].join(', ')];
}

function commandsOf(build: Build): TimedCommand[] {
  return commands.filter((command) => command.build === build);
}

function runsOf(build: Build, scenarios: readonly string[]): TimedRun[] {
  return commandsOf(build).flatMap(({ runs }) => runs.filter(({ scenario }) => scenarios.includes(scenario)));
}

function meanStartMs(build: Build): number {
  return sum(commandsOf(build).map(({ startMs }) => startMs)) / seedCount;
}

/** The time of these parts of the runs, for one seed. */
function meanMs(runs: readonly TimedRun[], wanted: readonly (typeof parts)[number][]): number {
  return sum(runs.flatMap(({ partsMs }) => wanted.map((part) => partsMs[part]))) / seedCount;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}
