import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { performance } from 'node:perf_hooks';
import { Command } from 'commander';
import { describeSize, type FailureRate, type ShrinkProgress, type ShrunkRun, shrinkRun } from '../../campaign/index.ts';
import {
  type CampaignSummary,
  exitCodes,
  type Plan,
  type RunVerdict,
  type ScenarioRef,
  type Systems,
  worldNamed,
} from '../../core/index.ts';
import { readable } from '../../report/index.ts';
import { jobLimitOf } from '../../run/index.ts';
import { openRun } from '../../store/index.ts';
import { isPlanFile, parsePlan } from '../../suite/index.ts';
import { enterWorld } from '../enter-world.ts';
import { findRunFolder, pathInRun } from '../options/latest-run.ts';
import { environmentOption, type Jobs, jobsOption, resultsOption } from '../options/options.ts';
import { readEnvironment } from '../options/plan-runs.ts';
import { parsePositiveDuration, readPlan } from '../options/subject.ts';
import { type Progress, withProgress } from '../output/progress.ts';
import { emit, emitShown, parseReporters, plainReporterOption } from '../output/reporters.ts';

interface ShrinkFlags {
  readonly budget?: string;
  readonly jobs?: Jobs;
  readonly env: string[];
  readonly results: string;
  readonly reporter: string[];
}

const SIMULATED_BUDGET_MS = 120_000;
const REAL_BUDGET_MS = 600_000;

/** `faultline shrink`: from a failing run to the smallest plan that still fails in the same way. */
export function shrinkCommand(): Command {
  return new Command('shrink')
    .argument('<run>', 'run folder, run name (latest) or plan.json')
    .option('--budget <time>', `time limit, like 30s; default: ${SIMULATED_BUDGET_MS / 1000}s, on real processes ${REAL_BUDGET_MS / 1000}s`)
    .addOption(jobsOption('number of runs of a smaller plan at one time on real processes, by default 1'))
    .addOption(environmentOption())
    .addOption(plainReporterOption())
    .addOption(resultsOption())
    .addHelpText(
      'after',
      `
Removes whole scenarios, and then faults, clients, keys and time, as long as the same checker finds the same kind of violation. The result
is a new run with plan, history and report. Ctrl-C ends the search and keeps the smallest plan.

In simulation it also removes operations and nodes, and may change the seed and the settings of the system. The result is run twice, to prove
that it can be reproduced. On real processes each smaller plan is run several times, and the result says in how many runs it fails.
A scenario that fails alone is kept whole there, because it finds the leader anew in each run. If it fails in two further runs too, the
search ends.

Exit codes: 0 a plan that still fails, 2 the failure could not be reproduced, 254 no such run or no violation, 255 broken harness.`,
    )
    .action(async (run: string, flags: ShrinkFlags) => {
      process.exitCode = await shrink(pathInRun(run), flags);
    });
}

async function shrink(run: string, flags: ShrinkFlags): Promise<number> {
  const reporters = parseReporters(flags.reporter);
  const givenMs = flags.budget === undefined ? undefined : parsePositiveDuration(flags.budget, '--budget');
  const environment = readEnvironment(flags.env);
  const read = await readRun(run, flags.results);
  await enterWorld(read.plan.world);
  const budgetMs = givenMs ?? (worldNamed(read.plan.world).deterministic ? SIMULATED_BUDGET_MS : REAL_BUDGET_MS);
  const result = await withProgress((progress) =>
    shrinkRun({
      ...read,
      environment,
      root: flags.results,
      budgetMs,
      jobs: jobLimitOf(flags.jobs),
      now: () => performance.now(),
      interrupted: () => progress.signal.aborted,
      progress: showOn(progress),
    }),
  );
  if ('notReproduced' in result) return reportNotReproduced(result.notReproduced, reporters);
  const { before, after, dir, digest, fails, end, isUnchanged } = result.shrunk;
  emitShown(reporters, {
    json: () => ({ before, after, dir, digest, fails, end, isUnchanged }),
    text: () => describeShrunk(result.shrunk),
  });
  return exitCodes.pass;
}

/** A run folder contains the verdict of the run; a plan file does not. */
async function readRun(run: string, results: string): Promise<{ plan: Plan; systems: Systems; recorded?: RunVerdict }> {
  if (isPlanFile(run)) return readPlan(run);
  const reader = openRun(findRunFolder(results, run), parsePlan);
  const read = await readPlan(join(reader.dir, 'plan.json'));
  const recorded = reader.verdict();
  return recorded === undefined ? read : { ...read, recorded: { ...recorded, dir: reader.dir } };
}

function reportNotReproduced(message: string, reporters: ReturnType<typeof parseReporters>): number {
  process.stderr.write(`faultline: ${message}\n`);
  const outcome = 'inconclusive';
  const summary: CampaignSummary = { outcome, exitCode: exitCodes[outcome], runs: [], error: { code: 'not-reproduced', message } };
  emit(
    reporters.filter(({ name, file }) => name !== 'text' || file !== undefined),
    { json: () => summary, text: () => message },
  );
  return summary.exitCode;
}

/** Each step leaves a line. Outside a terminal, so does the first trial, and a long step at this interval. */
const PLAIN_PROGRESS_MS = 5000;

function showOn(progress: Progress): (state: ShrinkProgress) => void {
  let printedAtMs = Number.NEGATIVE_INFINITY;
  let printed = '';
  return (state) => {
    const line = progressLine(state);
    const isDue = !progress.isTerminal && state.elapsedMs - printedAtMs >= PLAIN_PROGRESS_MS;
    const stays = state.endsStep === true || isDue;
    if (progress.isTerminal) progress.show(() => (stays ? undefined : line));
    if (!stays || line === printed) return;
    printedAtMs = state.elapsedMs;
    printed = line;
    progress.print(line);
  };
}

function progressLine({ elapsedMs, trials, size, fails, scenarios, missedScenarios }: ShrinkProgress): string {
  const missed = missedScenarios === undefined ? '' : `${nameScenarios(missedScenarios)} did not repeat the failure; still `;
  const kept = scenarios === undefined ? '' : `${nameScenarios(scenarios)}, with `;
  const rate = fails === undefined ? '' : `; ${describeRate(fails)}`;
  return `${(elapsedMs / 1000).toFixed(0)} s, ${trials} ${trials === 1 ? 'trial' : 'trials'}: ${missed}${kept}${describeSize(size)}${rate}`;
}

function nameScenarios(sequence: readonly ScenarioRef[]): string {
  const names = sequence.map(({ name, place }) => readable(place === undefined ? name : `${name} at ${place}`));
  return `${sequence.length === 1 ? 'scenario' : 'scenarios'} ${names.join(', ')}`;
}

function describeRate({ count, of }: FailureRate): string {
  return `fails in ${count} of ${of}`;
}

/** The description of the shrunk run, the size of the original run, and the path of the report. */
function describeShrunk({ before, after, story, trials, end, dir, fails, isUnchanged, reproduce }: ShrunkRun): string {
  const ends: Readonly<Record<ShrunkRun['end'], string>> = {
    minimal: 'nothing else can be removed',
    budget: `${fails === undefined ? 'the time limit was reached' : 'the search has used its share of the time limit'}; a longer --budget may find a smaller plan`,
    scenarios:
      fails === undefined
        ? 'the plan keeps its scenarios, because their faults do not repeat the failure at fixed times'
        : 'the plan keeps whole scenarios, which choose their targets anew in each run',
    interrupted: 'interrupted',
  };
  const unchanged = 'nothing could be removed, so this is the plan that was given';
  const wasCutShort = end === 'budget' || end === 'interrupted';
  const hasSameCounts = end === 'scenarios' && describeSize(after) === describeSize(before);
  const ofSearch = hasSameCounts ? `no operation or fault could be removed; ${ends[end]}` : ends[end];
  const ending = isUnchanged === true ? [unchanged, ...(wasCutShort ? [ends[end]] : [])].join('; ') : ofSearch;
  return [
    story,
    '',
    `  from        ${describeSize(before)}, in ${trials} ${trials === 1 ? 'trial' : 'trials'}: ${ending}`,
    ...(fails === undefined ? [] : [`  result      ${describeRate(fails)} runs on real processes`]),
    ...(existsSync(`${dir}/report.html`) ? [`  report      ${relative('', dir) || '.'}/report.html`] : []),
    `  again       ${reproduce}`,
  ].join('\n');
}
