/** Shows a campaign of `sim` while it goes on, and makes its report. */
import type { CampaignObserver, CountedCampaign, SimPreset } from '../../campaign/index.ts';
import { brief, consecutiveRanges, defined, type RunSummary } from '../../core/index.ts';
import {
  type CampaignReport,
  explainRun,
  type OtherViolation,
  oneLine,
  readable,
  type SimProgress,
  simProgressLine,
} from '../../report/index.ts';
import type { Progress } from './progress.ts';

/** At most this many failing seeds are printed when they fail. The others are counted. */
const FAILURES_SHOWN_MAX = 10;
/** At most this many violations after the first are named in the summary. */
const OTHERS_LISTED_MAX = 10;
const MESSAGE_CHARS_MAX = 200;

export interface SeedView {
  readonly observer: CampaignObserver;
  report(result: CountedCampaign): CampaignReport;
}

export function createSeedView(progress: Pick<Progress, 'show' | 'print'>, options: SimPreset & Pick<Progress, 'signal'>): SeedView {
  const { runs, seeds, budgetMs, signal, keptRunsMax = 0, violationsMax = Number.POSITIVE_INFINITY } = options;
  const startedAtMs = performance.now();
  /** Totals of all runs that ended, including those that do not count. */
  const ran = { seeds: 0, events: 0, virtualMs: 0 };
  const others: OtherViolation[] = [];
  let first: CampaignReport['first'];
  let failureCount = 0;
  progress.show((style) => simProgressLine(state(), style));
  const observer: CampaignObserver = {
    returned({ eventCount = 0, virtualMs = 0 }) {
      ran.seeds += 1;
      ran.events += eventCount;
      ran.virtualMs += virtualMs;
    },
    failingCounted(run, { finding, failure }) {
      const { seed, dir, headline } = run;
      const message = finding?.message ?? failure?.message ?? 'the harness failed';
      failureCount += 1;
      if (first === undefined) first = { run, message, ...defined({ finding }) };
      else if (finding !== undefined && others.length < OTHERS_LISTED_MAX)
        others.push({ seed, checker: finding.checker, headline: headline ?? finding.rule, ...defined({ dir }) });
      if (failureCount <= FAILURES_SHOWN_MAX) progress.print(describeFailure(run, failure === undefined ? explainRun(run) : message));
      if (failureCount === FAILURES_SHOWN_MAX) progress.print('more failing seeds are counted, but not listed');
    },
  };
  return { observer, report };

  function state(): SimProgress {
    const elapsedMs = performance.now() - startedAtMs;
    const perSecond = (count: number): number => (elapsedMs === 0 ? 0 : Math.round((count * 10_000) / elapsedMs) / 10);
    const rates = {
      eventsPerSecond: perSecond(ran.events),
      simulatedSecondsPerSecond: perSecond(ran.virtualMs / 1000),
      seedsPerSecond: perSecond(ran.seeds),
    };
    return { done: ran.seeds, total: runs.count(), elapsedMs, budgetMs, failureCount, rates };
  }

  function report({ summary, counted }: CountedCampaign): CampaignReport {
    const { tally, failure } = counted;
    const { seedCount, violationCount, brokenCount, vacuousCount, vacuous } = tally;
    const { outcome, violated, gate, goals, sometimes } = summary;
    const { rates, elapsedMs, total: plannedCount } = state();
    const stoppedAtViolation = violationCount >= violationsMax;
    const reasons = [
      ...tally.result(signal.aborted && !stoppedAtViolation ? plannedCount - seedCount : 0).reasons,
      ...counted.gate.openGoals().map(({ lack, what }) => `in no seed: ${what} (${lack})`),
      ...counted.describeAllSkipped(),
      ...(failure === undefined ? [] : [failure.message]),
    ];
    return {
      outcome,
      reasons,
      rates,
      elapsedMs,
      stoppedAtViolation,
      others,
      seedCount,
      plannedCount,
      violationCount,
      brokenCount,
      vacuousCount,
      vacuous,
      ...defined({ violated, gate, goals, sometimes, first }),
      ...counted.gate.overview(outcome),
      seedRanges: consecutiveRanges(seeds),
      unkeptCount: Math.max(0, violationCount + brokenCount - keptRunsMax),
      faults: tally.faults(),
    };
  }
}

/** The summary explains a violation later. Until then its headline is enough. */
function describeFailure({ seed, outcome, headline }: RunSummary, message: string): string {
  const text = readable(oneLine((outcome === 'violation' ? headline : undefined) ?? message));
  return `seed ${seed}: ${outcome}: ${brief(text, MESSAGE_CHARS_MAX)}`;
}
