/** The implementation of `faultline run`, loaded only when the command runs. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { type CampaignObserver, type CampaignOptions, listRuns, runCampaign, updateBaselines } from '../../../campaign/index.ts';
import { askedScenarioOf, type CampaignSummary, defined, type RunSummary, worldNamed } from '../../../core/index.ts';
import { worstRun } from '../../../report/index.ts';
import { buildId, busyJobsOf, jobLimitOf, type NodeEnvironment } from '../../../run/index.ts';
import { pointLatest } from '../../../store/index.ts';
import { recordFinishedRuns, recordViolation } from '../../ending.ts';
import type { RunFlags } from '../../options/options.ts';
import { type PlannedCampaign, planCampaign, readEnvironment } from '../../options/plan-runs.ts';
import { CampaignOutput } from '../../output/campaign-output.ts';
import { canFold } from '../../output/job-log.ts';
import { missedBugHint } from '../../output/missed-bug.ts';
import { withProgress } from '../../output/progress.ts';
import { campaignReporters, outputForPeople, parseReporters, type Reporter, textsOfRuns } from '../../output/reporters.ts';
import { createRunView } from '../../output/run-view.ts';

export async function run(paths: readonly string[], flags: RunFlags): Promise<number> {
  const reporters = parseReporters(flags.reporter, campaignReporters);
  const environment = readEnvironment(flags.env);
  const planned = await planCampaign(paths, flags, environment);
  return runPlanned(planned, { stopOnViolation: false, ...flags }, reporters, environment);
}

type CampaignFlags = Pick<RunFlags, 'results' | 'keepRunning' | 'stopOnViolation' | 'bail' | 'open' | 'verbose' | 'jobs'> &
  Partial<Pick<RunFlags, 'bug'>>;

type Parallelism = Pick<CampaignOptions, 'jobs' | 'countsInOrder' | 'runsAheadMax'>;

/** Simulated runs count in their planned order, as with one job. While a slow one holds up the counting, each worker can run this many. */
const SIMULATIONS_AHEAD_MAX = 4;

/** Runs a campaign, reports it, and returns the exit code. `ended` is called after each run, when its folder is complete. */
export async function runPlanned(
  planned: PlannedCampaign,
  flags: CampaignFlags,
  reporters: readonly Reporter[],
  environment: NodeEnvironment,
  ended?: (run: RunSummary) => void,
): Promise<number> {
  const { more, budgetMs } = planned;
  const hasSeveralRuns = planned.runs.length > 1 || budgetMs !== undefined;
  const parallelism = hasSeveralRuns ? parallelismOf(planned, flags) : {};
  const { jobs } = parallelism;
  // A single run of a suite without a gate needs no summary, unless its details are folded.
  const hasOverallResult = hasSeveralRuns || planned.gated.some(({ expect, limits }) => expect !== undefined || limits !== undefined);
  const plans = planned.runs.map(({ expansion }) => expansion.plan);
  // Only the summary says what a skipped scenario means for the exit code.
  const maySkip = plans.some((plan) => askedScenarioOf(plan)?.isRequired === false);
  const isSummarized = hasOverallResult || maySkip || canFold();
  const people = outputForPeople(reporters);
  const output = new CampaignOutput({ kind: 'run', ...planned }, flags, reporters);
  return await withProgress(async (progress) => {
    const isParallel = jobs !== undefined;
    const controls = new Set(planned.gated.flatMap(({ name, expect }) => (expect === undefined ? [] : [name])));
    const advisesStop = flags.stopOnViolation === false && controls.size === 0;
    const view = createRunView(progress, {
      verdicts: people,
      verbose: flags.verbose,
      isSummarized,
      isParallel,
      budgetMs,
      plans,
      advisesStop,
      controls,
    });
    const result = await runCampaign({
      runs: listRuns(planned.runs, more),
      budgetMs,
      ...parallelism,
      root: flags.results,
      stopOnViolation: flags.stopOnViolation === true,
      ...(flags.bail === undefined ? {} : { bail: flags.bail === true ? 1 : flags.bail }),
      gated: planned.gated,
      isPart: (planned.shard?.count ?? 1) > 1 || planned.continues === true,
      environment,
      ...(flags.keepRunning === true ? { keepRunning: view.keepRunning } : {}),
      keep: (runs, left) => {
        output.keep(runs, left);
        recordFinishedRuns(runs);
        const last = runs.at(-1);
        if (last !== undefined) ended?.(last);
      },
      signal: progress.signal,
      observer: recordingViolations(view.observer, controls),
    });
    if ((jobs ?? budgetMs) !== undefined) pointLatestAtWorst(flags.results, result.summary.runs);
    progress.clear();
    const summary = { ...result.summary, ...defined({ part: partRun(planned) }) };
    return await output.end({ ...result, summary }, hasSeveralRuns, (document) => {
      // Printed before the summary, which comes last.
      if (planned.newBaselines.length > 0) people.write(`${saveBaselines(planned, document.summary)}\n`);
      const ofRuns = textsOfRuns(document, flags.verbose, true);
      return {
        summary: (isSummarized ? (ofRuns.summary ?? '') : '') + missedBugHint(flags.bug ?? [], document.summary),
        fileText: () => [view.verdictTexts(), ...(hasOverallResult ? [ofRuns.fileText()] : [])].join('\n'),
      };
    });
  });
}

function parallelismOf({ newBaselines, runs }: PlannedCampaign, flags: CampaignFlags): Parallelism {
  if (runs.every(({ expansion }) => !worldNamed(expansion.plan.world).realProcesses)) {
    const count = busyJobsOf(flags.jobs ?? 1);
    return count === 1 ? {} : { jobs: jobLimitOf(count), countsInOrder: true, runsAheadMax: SIMULATIONS_AHEAD_MAX * count };
  }
  const jobs = jobLimitOf(flags.jobs);
  if (jobs === undefined || newBaselines.length === 0) return { jobs };
  process.stderr.write('faultline: --jobs is ignored, because these runs measure a baseline, and would slow each other\n');
  return {};
}

/** With jobs or a budget, the run that began last is arbitrary, and `shrink results/latest` needs a violation. */
function pointLatestAtWorst(root: string, runs: readonly RunSummary[]): void {
  const { dir } = worstRun(runs.filter(({ outcome, expected }) => outcome !== 'pass' && expected !== true)) ?? {};
  if (dir !== undefined && existsSync(dir)) pointLatest(resolve(root), dir);
}

/**
 * Writes the baselines, and returns a message. Only a campaign that passed is a baseline, because a baseline describes a healthy system.
 */
function saveBaselines({ newBaselines }: PlannedCampaign, { outcome, runs }: CampaignSummary): string {
  if (outcome !== 'pass') return 'No baseline was written, because the runs did not pass';
  return updateBaselines(newBaselines, runs, buildId())
    .map((baseline) => `Wrote the baseline ${baseline}. Later runs are compared with it`)
    .join('\n');
}

/** Records a violation as soon as it is certain, unless the suite expects it. */
function recordingViolations(observer: CampaignObserver, controls: ReadonlySet<string>): CampaignObserver {
  return {
    ...observer,
    found(run, ...finding) {
      if (!controls.has(run.plan.name)) recordViolation();
      observer.found?.(run, ...finding);
    },
  };
}

/** Which part of the suite was run. Without a suite file there is no part: the options define everything. */
function partRun({ file, part, continues }: PlannedCampaign): string | undefined {
  const options = [...(part === undefined ? [] : [part]), ...(continues === true ? ['--last-failed'] : [])].join(' ');
  return options === '' || file === undefined ? undefined : options;
}
