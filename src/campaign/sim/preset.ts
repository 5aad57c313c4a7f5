/** `sim` as a preset of `runCampaign`: its options, its runs, and its report. */
import { consecutiveRanges, defined, type RunSummary } from '../../core/index.ts';
import { type CampaignReport, explainRun, type OtherViolation, type SimProgress } from '../../report/index.ts';
import type { CampaignResult, CountedRuns, RunResult } from '../campaign-result.ts';
import { type CampaignOptions, runCampaign } from '../run-campaign.ts';
import { rulesOfSim } from '../tally.ts';
import { openThreadPool, type SeedPool, type SeedPoolOptions } from '../workers/thread.ts';
import { SeedRuns, type SeedRunsOptions } from './seed-runs.ts';

/** At most this many failing runs keep a folder. For the others, only the command that repeats them is shown. */
const KEPT_RUNS_MAX = 25;
/** At most this many violations after the first are named in the summary. */
const OTHERS_LISTED_MAX = 10;
/** While a slow seed holds up the counting, each worker can run this many later ones. */
const SEEDS_AHEAD_MAX = 1000;
/** A seed that has been handed out is run to its end, so a campaign with a budget hands out few. */
const BUDGET_SEEDS_AHEAD_MAX = 3;

export interface SimCampaignOptions extends SeedRunsOptions, Pick<CampaignOptions, 'gated' | 'isPart' | 'signal' | 'root' | 'listsRuns'> {
  /** The number of worker threads. */
  readonly jobs: number;
  /** As in `CampaignOptions`. */
  readonly violationsMax: number;
  readonly observer: SimObserver;
  /** Default: worker threads. */
  readonly openPool?: (options: SeedPoolOptions) => SeedPool;
}

/** Receives events of the campaign, to display them. */
export interface SimObserver {
  running(progress: () => SimProgress): void;
  /** Called for a violation or a failure of the harness, in order of seeds. */
  failed(run: RunSummary, message: string): void;
}

export interface SimCampaignResult extends CampaignResult {
  readonly report: CampaignReport;
}

/** Runs seeds in the simulation, in worker threads. Throws `FaultlineError` for an entry that cannot run, and if threads cannot be started. */
export async function runSimCampaign(options: SimCampaignOptions): Promise<SimCampaignResult> {
  const { jobs, subject, budgetMs, observer, openPool = openThreadPool, ...shared } = options;
  const runs = new SeedRuns(options);
  const log = new SeedLog(options, runs);
  observer.running(() => log.progress());
  const { counted, ...result } = await runCampaign({
    ...shared,
    runs,
    pool: runs.runIn(openPool({ jobs, subject })),
    runsAheadMax: jobs * (budgetMs === undefined ? SEEDS_AHEAD_MAX : BUDGET_SEEDS_AHEAD_MAX),
    countsInOrder: true,
    keptRunsMax: KEPT_RUNS_MAX,
    tallyRules: rulesOfSim,
    budgetMs,
    finishesPlanned: true,
    brokenInARowMax: Number.POSITIVE_INFINITY,
    stopOnViolation: false,
    observer: { failingCounted: (run, ofWorker) => log.addFailure(run, ofWorker) },
  });
  const report = log.report(result, counted);
  const listed = { runs: counted.list.runs, beyond: counted.list.beyond };
  return { ...result, summary: { ...result.summary, rates: report.rates }, reasons: report.reasons, report, listed };
}

/** Collects what `sim` tells people. */
class SeedLog {
  readonly #options: SimCampaignOptions;
  readonly #runs: SeedRuns;
  readonly #startedAt = performance.now();
  readonly #others: OtherViolation[] = [];
  #first: CampaignReport['first'];
  #failureCount = 0;

  constructor(options: SimCampaignOptions, runs: SeedRuns) {
    this.#options = options;
    this.#runs = runs;
  }

  addFailure(run: RunSummary, { finding, failure }: RunResult): void {
    const { seed, dir, headline } = run;
    const message = finding?.message ?? failure?.message ?? 'the harness failed';
    this.#failureCount += 1;
    if (this.#first === undefined) this.#first = { run, message, ...defined({ finding }) };
    else if (finding !== undefined && this.#others.length < OTHERS_LISTED_MAX)
      this.#others.push({ seed, checker: finding.checker, headline: headline ?? finding.rule, ...defined({ dir }) });
    this.#options.observer.failed(run, failure === undefined ? explainRun(run) : message);
  }

  progress(): SimProgress {
    const { seeds, events, virtualMs } = this.#runs.ran;
    const elapsedMs = performance.now() - this.#startedAt;
    const perSecond = (count: number): number => (elapsedMs === 0 ? 0 : Math.round((count * 10_000) / elapsedMs) / 10);
    const rates = {
      eventsPerSecond: perSecond(events),
      simulatedSecondsPerSecond: perSecond(virtualMs / 1000),
      seedsPerSecond: perSecond(seeds),
    };
    return { done: seeds, total: this.#runs.count, elapsedMs, budgetMs: this.#options.budgetMs, failureCount: this.#failureCount, rates };
  }

  report({ summary }: CampaignResult, counted: CountedRuns): CampaignReport {
    const { signal, violationsMax } = this.#options;
    const { tally, failure } = counted;
    const { seedCount, violationCount, brokenCount, vacuousCount, vacuous } = tally;
    const { outcome, violated, gate, goals, sometimes } = summary;
    const { rates, elapsedMs, total: plannedCount } = this.progress();
    const stoppedAtViolation = violationCount >= violationsMax;
    const reasons = [
      ...tally.result(signal.aborted && !stoppedAtViolation ? plannedCount - seedCount : 0).reasons,
      ...counted.gate.openGoals().map(({ lack, what }) => `in no seed: ${what} (${lack})`),
      ...counted.describeAllSkipped(),
      ...(failure === undefined ? [] : [failure.message]),
    ];
    return {
      ...{ outcome, reasons, rates, elapsedMs, stoppedAtViolation },
      ...{ seedCount, plannedCount, violationCount, brokenCount, vacuousCount, vacuous },
      ...defined({ violated, gate, goals, sometimes, first: this.#first }),
      ...counted.gate.overview(outcome),
      seedRanges: consecutiveRanges(this.#runs.seeds),
      others: this.#others,
      unkeptCount: Math.max(0, violationCount + brokenCount - KEPT_RUNS_MAX),
      faults: tally.faults(),
    };
  }
}
