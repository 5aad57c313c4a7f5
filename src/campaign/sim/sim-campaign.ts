/** The campaign of `sim`. */
import { consecutiveRanges, defined, FaultlineError, type Ms, type RunName, type RunSummary, type Systems } from '../../core/index.ts';
import { type CampaignReport, causeOfFailure, explainRun, type OtherViolation, RunList, type SimProgress } from '../../report/index.ts';
import { inNewTask } from '../../run/index.ts';
import { Campaign, type CampaignOptions, type CampaignResult } from '../campaign.ts';
import { openWorkerPool, type Pool, type PoolOptions } from './pool.ts';
import { keepRun, type SeedResult, SeedRunner, type SimJob, type SimSubject } from './seed-runner.ts';
import { CampaignTally } from './tally.ts';

/** At most this many failing runs keep a folder. For the others, only the command that repeats them is shown. */
const KEPT_RUNS_MAX = 25;
/** At most this many violations after the first are named in the summary. */
const OTHERS_LISTED_MAX = 10;
/** So many different results of the checkers are stored only once. */
const SHARED_MAX = 1000;
/** While a slow seed holds up the counting, each worker can run this many later ones. */
const SEEDS_AHEAD_MAX = 1000;
/** A seed that has been handed out is run to its end, so a campaign with a budget hands out few. */
const BUDGET_SEEDS_AHEAD_MAX = 3;

export interface SimCampaignOptions extends CampaignOptions {
  readonly subject: SimSubject;
  /** The systems of the subject's entries. Workers load systems from modules again. Default: the built-in systems. */
  readonly systems?: Systems;
  /** In ascending order, without duplicates. */
  readonly seeds: readonly number[];
  /** The seeds after the last one are run too, until this time is over. */
  readonly budgetMs?: Ms;
  /** The number of worker threads. */
  readonly jobs: number;
  /** The results folder. */
  readonly root: string;
  /** The campaign ends at this many violations. Infinity: it also goes on after a program that cannot be simulated. */
  readonly violationsMax: number;
  /** Whether the summary lists every seed. Otherwise only as many as a page lists are kept, and the others are counted. */
  readonly listRuns: boolean;
  /** The command that runs a seed again. */
  readonly reproduce: (seed: number, dir: string | undefined, entryIndex: number) => string;
  /** As in `SimulatedRunOptions`. */
  readonly scenarioBase?: (seed: number, entryIndex: number) => string | undefined;
  readonly observer: SimObserver;
  /** Default: worker threads. */
  readonly openPool?: (options: PoolOptions) => Pool;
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

/**
 * Runs the seeds of a campaign in the simulation, in parallel, and decides the outcome. The outcome depends on the seeds, not on the number
 * of jobs: results count in order of their seeds, and results after the violation that ends the campaign do not count. Throws `FaultlineError` for an
 * entry that cannot run, and if worker threads cannot be started.
 */
export async function runSimCampaign(options: SimCampaignOptions): Promise<SimCampaignResult> {
  return await new SimCampaign(options).run();
}

/** For each seed, it has one run for each entry of the suite. */
class SimCampaign extends Campaign {
  readonly #options: SimCampaignOptions;
  readonly #seeds: number[];
  readonly #runner: SeedRunner;
  readonly #pool: Pool;
  readonly #tally = new CampaignTally();
  readonly #listed: RunList;
  readonly #checkersShared = new Map<string, RunSummary['checkers']>();
  readonly #startedAt = performance.now();
  /** Totals of all runs that ended, including those that do not count. */
  readonly #ran = { seeds: 0, events: 0, virtualMs: 0 };
  /** Resolves when all runs that have begun are counted. */
  #counted: Promise<void> = Promise.resolve();
  /** Later results are ignored, as if their seeds had never been run. */
  #isOver = false;
  #failedCount = 0;
  #keptCount = 0;
  #first: CampaignReport['first'];
  readonly #others: OtherViolation[] = [];
  /** A failing run was not deterministic, or its folder could not be written. */
  #notKept: FaultlineError | undefined;

  constructor(options: SimCampaignOptions) {
    super(options);
    const { subject, systems, seeds, jobs, budgetMs, listRuns, openPool = openWorkerPool } = options;
    this.#options = options;
    this.#seeds = [...seeds];
    this.#listed = new RunList({ keepsAll: listRuns });
    this.#runner = new SeedRunner(subject, systems);
    this.#runner.requireRunnable(seeds[0] ?? 1);
    this.#pool = openPool({ jobs: budgetMs === undefined ? Math.max(1, Math.min(jobs, this.plannedCount)) : jobs, subject });
  }

  async run(): Promise<SimCampaignResult> {
    this.#options.observer.running(() => this.#progress());
    try {
      await this.carryOutAll();
      return this.#result();
    } finally {
      await this.#pool.close();
    }
  }

  protected get plannedCount(): number {
    return this.#seeds.length * this.#options.subject.entries.length;
  }

  protected get room(): number {
    const { jobs, budgetMs } = this.#options;
    return jobs * (budgetMs === undefined ? SEEDS_AHEAD_MAX : BUDGET_SEEDS_AHEAD_MAX);
  }

  protected nameOf(position: number): RunName {
    const { seed, entry } = this.#jobAt(position);
    return { plan: this.#options.subject.entries[entry]?.name ?? '', seed };
  }

  /** Runs end in any order, and are counted in their own. */
  protected carryOut(position: number): Promise<void> {
    const hasTime = performance.now() - this.#startedAt < (this.#options.budgetMs ?? 0);
    if (hasTime && position === this.plannedCount - 1) this.#seeds.push((this.#seeds.at(-1) ?? 0) + 1);
    this.#counted = Promise.all([this.#simulate(position), this.#counted]).then(async ([result]) => {
      if (result !== undefined && !this.#isOver) await this.#count(position, result);
    });
    return this.#counted;
  }

  protected interrupt(): void {
    this.#pool.limit(0);
  }

  #jobAt(position: number): SimJob {
    const { subject } = this.#options;
    return { seed: this.#seeds[Math.floor(position / subject.entries.length)] ?? 0, entry: position % subject.entries.length };
  }

  async #simulate(position: number): Promise<SeedResult | undefined> {
    const result = await this.#pool.run(this.#jobAt(position));
    if (result === undefined) return undefined;
    this.#ran.seeds += 1;
    this.#ran.events += result.eventCount;
    this.#ran.virtualMs += result.virtualMs;
    if (this.#options.violationsMax === 1 && this.gate.countedOutcome(result.run) === 'violation') this.#pool.limit(position + 1);
    return result;
  }

  async #count(position: number, result: SeedResult): Promise<void> {
    const { violationsMax, reproduce } = this.#options;
    const job = this.#jobAt(position);
    const bare = { ...result.run, checkers: this.#shared(result.run.checkers), reproduce: reproduce(job.seed, undefined, job.entry) };
    const isFailing = ['violation', 'broken'].includes(this.gate.countedOutcome(bare));
    const { run, outcome } = this.count(position, isFailing ? await this.#keep(job, bare) : bare, result.failure);
    this.#tally.add({ ...result, vacuous: result.vacuous && outcome === 'inconclusive', run: { ...run, outcome } });
    this.#listed.add(run, result.rules);
    if (isFailing) this.#report(run, result);
    const { violationCount } = this.#tally;
    if (violationCount >= violationsMax)
      this.#end(`it stopped at ${violationCount === 1 ? 'the first violation' : `violation ${violationCount}`}`);
    // Later seeds would mostly be refused in the same way.
    else if (causeOfFailure(result.failure?.code) === 'simulation' && Number.isFinite(violationsMax))
      this.#end('it stopped at a program that cannot be simulated');
  }

  /** Nearly all seeds have the same checker results: equal ones are stored once, so that memory use stays constant. */
  #shared(checkers: RunSummary['checkers']): RunSummary['checkers'] {
    const key = JSON.stringify(checkers);
    const known = this.#checkersShared.get(key);
    if (known !== undefined) return known;
    if (this.#checkersShared.size < SHARED_MAX) this.#checkersShared.set(key, checkers);
    return checkers;
  }

  async #keep(job: SimJob, run: RunSummary): Promise<RunSummary> {
    // A run that threw an error has no digest: there is nothing to keep.
    if (run.digest === undefined || this.#keptCount >= KEPT_RUNS_MAX) return run;
    this.#keptCount += 1;
    const reproduce = (dir: string | undefined): string => this.#options.reproduce(job.seed, dir, job.entry);
    try {
      const expansion = this.#runner.expand(job);
      const scenarioBase = this.#options.scenarioBase?.(job.seed, job.entry);
      const options = { expansion, run, root: this.#options.root, reproduce, scenarioBase };
      const kept = await inNewTask(expansion.system, () => keepRun(options));
      this.#notKept ??= kept.problem;
      return kept.run;
    } catch (error) {
      if (!(error instanceof FaultlineError)) throw error;
      this.#notKept ??= error;
      return run;
    }
  }

  #report(run: RunSummary, { finding, failure }: SeedResult): void {
    const { seed, dir, headline } = run;
    const message = finding?.message ?? failure?.message ?? 'the harness failed';
    this.#failedCount += 1;
    if (this.#first === undefined) this.#first = { run, message, ...defined({ finding }) };
    else if (finding !== undefined && this.#others.length < OTHERS_LISTED_MAX)
      this.#others.push({ seed, checker: finding.checker, headline: headline ?? finding.rule, ...defined({ dir }) });
    this.#options.observer.failed(run, failure === undefined ? explainRun(run) : message);
  }

  #end(reason: string): void {
    this.#isOver = true;
    this.stop(reason);
    this.interrupt();
  }

  #result(): SimCampaignResult {
    const { signal, listRuns, violationsMax } = this.#options;
    const tally = this.#tally;
    const { seedCount, violationCount, brokenCount, vacuousCount, vacuous } = tally;
    const stoppedAtViolation = violationCount >= violationsMax;
    // The tally decides how the runs count, because it allows a few vacuous seeds.
    const ofSeeds = tally.result(signal.aborted && !stoppedAtViolation ? this.plannedCount - seedCount : 0);
    const open = this.gate.openGoals().map(({ lack, what }) => `in no seed: ${what} (${lack})`);
    const reasons = [
      ...ofSeeds.reasons,
      ...open,
      ...this.describeAllSkipped(),
      ...(this.#notKept === undefined ? [] : [this.#notKept.message]),
    ];
    const { runs, beyond } = this.#listed;
    const result = this.conclude(listRuns ? runs : [], this.#notKept, [ofSeeds.outcome]);
    const { outcome, violated, gate, goals, sometimes } = result.summary;
    const { rates, elapsedMs } = this.#progress();
    const report: CampaignReport = {
      ...{ outcome, reasons, rates, elapsedMs, stoppedAtViolation },
      ...{ seedCount, violationCount, brokenCount, vacuousCount, vacuous },
      ...defined({ violated, gate, goals, sometimes, first: this.#first }),
      ...this.gate.overview(outcome),
      seedRanges: consecutiveRanges(this.#seeds),
      plannedCount: this.plannedCount,
      others: this.#others,
      unkeptCount: Math.max(0, violationCount + brokenCount - KEPT_RUNS_MAX),
      faults: tally.faults(),
    };
    return { ...result, summary: { ...result.summary, rates }, reasons, report, listed: { runs, beyond } };
  }

  #progress(): SimProgress {
    const { seeds, events, virtualMs } = this.#ran;
    const elapsedMs = performance.now() - this.#startedAt;
    const perSecond = (count: number): number => (elapsedMs === 0 ? 0 : Math.round((count * 10_000) / elapsedMs) / 10);
    const rates = {
      eventsPerSecond: perSecond(events),
      simulatedSecondsPerSecond: perSecond(virtualMs / 1000),
      seedsPerSecond: perSecond(seeds),
    };
    return { done: seeds, total: this.plannedCount, elapsedMs, budgetMs: this.#options.budgetMs, failureCount: this.#failedCount, rates };
  }
}
