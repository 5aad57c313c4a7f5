/** The implementation of `faultline run`, loaded only when the command runs. */

import {
  type CampaignKeeper,
  type CampaignObserver,
  closeCampaign,
  keepCampaignPage,
  openCampaignRecord,
  runCampaign,
  updateBaselines,
} from '../../../campaign/index.ts';
import type { CampaignSummary, RunName, RunSummary } from '../../../core/index.ts';
import { defined } from '../../../core/index.ts';
import { buildId, type JobLimit, jobLimitOf, type NodeEnvironment } from '../../../run/index.ts';
import { campaignPageOf } from '../../../store/index.ts';
import { recordFinishedRuns, recordViolation } from '../../ending.ts';
import type { RunFlags } from '../../options/options.ts';
import { type PlannedCampaign, planCampaign, readEnvironment } from '../../options/plan-runs.ts';
import { canFold } from '../../output/job-log.ts';
import {
  campaignReporters,
  emitCampaign,
  openReport,
  outputForPeople,
  parseReporters,
  type Reporter,
  textsOf,
} from '../../output/reporters.ts';
import { createRunView } from '../../output/run-view.ts';

export async function run(suite: string | undefined, flags: RunFlags): Promise<number> {
  const reporters = parseReporters(flags.reporter, campaignReporters);
  const environment = readEnvironment(flags.env);
  return runPlanned(await planCampaign(suite, flags, environment), flags, reporters, environment);
}

type CampaignFlags = Pick<RunFlags, 'results' | 'keepRunning' | 'stopOnViolation' | 'bail' | 'open' | 'verbose' | 'jobs'>;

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
  const jobs = hasSeveralRuns ? jobsFor(planned, flags) : undefined;
  // A single run of a suite without a gate needs no summary, unless its details are folded.
  const hasOverallResult = hasSeveralRuns || planned.gated.some(({ expect, limits }) => expect !== undefined || limits !== undefined);
  const isSummarized = hasOverallResult || canFold();
  const view = createRunView({
    verdicts: outputForPeople(reporters),
    verbose: flags.verbose,
    isSummarized,
    isParallel: jobs !== undefined,
    budgetMs,
  });
  const startedAt = new Date();
  let keeper: CampaignKeeper | undefined;
  try {
    const campaign = await runCampaign({
      runs: planned.runs,
      ...defined({ more, budgetMs, jobs }),
      root: flags.results,
      stopOnViolation: flags.stopOnViolation === true,
      ...(flags.bail === undefined ? {} : { bail: flags.bail === true ? 1 : flags.bail }),
      gated: planned.gated,
      environment,
      ...(flags.keepRunning === true ? { keepRunning: view.keepRunning } : {}),
      keep: (runs, left) => {
        keeper ??= openCampaignRecord(flags.results, { kind: 'run', startedAt, ...planned, planned: namesOf(planned) });
        keeper.keep(runs, left);
        recordFinishedRuns(runs);
        const last = runs.at(-1);
        if (last !== undefined) ended?.(last);
      },
      observer: recordingViolations(view.observer, planned),
    });
    const summary = { ...campaign.summary, ...defined({ part: partRun(planned) }) };
    const base = closeCampaign({ ...planned, startedAt }, keeper, { ...campaign, summary });
    const document = hasSeveralRuns && keeper !== undefined ? keepCampaignPage(base, campaignPageOf(keeper.file)) : base;
    const { summary: summaryText, fileText } = textsOf(document, flags.verbose);
    // Printed before the summary, which comes last.
    if (planned.newBaselines.length > 0) outputForPeople(reporters).write(`${saveBaselines(planned, base.summary)}\n`);
    const exitCode = emitCampaign(reporters, document, {
      ...(isSummarized ? { summary: summaryText } : {}),
      fileText: () => [view.verdictTexts(), ...(hasOverallResult ? [fileText] : [])].join('\n'),
    });
    if (flags.open === true) await openReport(document);
    return exitCode;
  } finally {
    view.close();
  }
}

function jobsFor({ newBaselines }: PlannedCampaign, flags: CampaignFlags): JobLimit | undefined {
  const jobs = jobLimitOf(flags.jobs);
  if (jobs === undefined || newBaselines.length === 0) return jobs;
  process.stderr.write('faultline: --jobs is ignored, because these runs measure a baseline, and would slow each other\n');
  return undefined;
}

/**
 * Writes the baselines, and returns a message. Only a campaign that passed is a baseline, because a baseline describes a healthy system.
 */
function saveBaselines({ newBaselines, world }: PlannedCampaign, { outcome, runs }: CampaignSummary): string {
  if (outcome !== 'pass') return 'No baseline was written, because the runs did not pass';
  return updateBaselines(newBaselines, runs, world, buildId())
    .map((baseline) => `Wrote the baseline ${baseline}. Later runs are compared with it`)
    .join('\n');
}

/** Records a violation as soon as it is certain, unless the suite expects it. */
function recordingViolations(observer: CampaignObserver, { gated }: PlannedCampaign): CampaignObserver {
  const controls = new Set(gated.flatMap(({ name, expect }) => (expect === undefined ? [] : [name])));
  return {
    ...observer,
    found(run, ...finding) {
      if (!controls.has(run.plan.name)) recordViolation();
      observer.found(run, ...finding);
    },
  };
}

function namesOf({ runs }: PlannedCampaign): RunName[] {
  return runs.map(({ expansion: { plan } }) => ({ plan: plan.name, seed: plan.seed }));
}

/** Which part of the suite was run. Without a suite file there is no part: the options define everything. */
function partRun({ file, part, continues }: PlannedCampaign): string | undefined {
  const options = [...(part === undefined ? [] : [part]), ...(continues === true ? ['--last-failed'] : [])].join(' ');
  return options === '' || file === undefined ? undefined : options;
}
