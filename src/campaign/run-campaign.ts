/**
 * The driver of every campaign: its runs begin in order while there is room, a pool of workers carries them out, and each result is counted.
 * The defaults are those of `run`, and `sim/preset.ts` has the options of `sim`.
 */
import { basename } from 'node:path';
import { FaultlineError, type Ms, type Outcome, type RunName, type RunSummary, type RunVerdict, worldNamed } from '../core/index.ts';
import { causeOfFailure, plural } from '../report/index.ts';
import { catchingUncaught, requireEnvironment, Secrets, whyRepeatAlone } from '../run/index.ts';
import { removeRuns } from '../store/index.ts';
import { type CountedCampaign, CountedRuns, type CountOptions, type RunResult } from './campaign-result.ts';
import { type RunPosition, runPosition } from './planned-runs.ts';
import { schedule, type Task } from './schedule.ts';
import { keepRun } from './sim/seed-runner.ts';
import { type Attempt, openPlanPool, type PlanPoolOptions, type RunObserver } from './workers/plan-worker.ts';
import { type Pool, whyAborted } from './workers/pool.ts';

export interface CampaignOptions extends PlanPoolOptions, CountOptions {
  /** Interrupts the campaign. Its reason is a text, for the verdicts of the runs that it ends. */
  readonly signal: AbortSignal;
  /** Carries out the runs, and is closed at the end. Default: this process, or with `jobs` worker processes. */
  readonly pool?: Pool<Attempt, RunResult>;
  /** How many runs may be in the pool or wait to be counted. Default: one for each job. */
  readonly runsAheadMax?: number;
  /**
   * Results count in the planned order instead of that of their ends, and none counts after the one that ends the campaign. The outcome
   * then does not depend on the number of jobs.
   */
  readonly countsInOrder?: boolean;
  /** For a pool that writes no folders: so many failing runs are simulated again, to keep theirs. */
  readonly keptRunsMax?: number;
  /** After this time no run is added, and only a repeat begins. Added runs that have not begun by then are not missing. */
  readonly budgetMs?: Ms | undefined;
  /** Planned runs begin after the budget too. */
  readonly finishesPlanned?: boolean;
  /** Ends the campaign after this many runs that did not pass. */
  readonly bail?: number;
  /** Ends the campaign at this many violations. If it is finite, a program that cannot be simulated ends the campaign too. */
  readonly violationsMax?: number;
  /** Ends a campaign with a budget after so many broken runs in a row: the cause is then not the seed. Default: 3. */
  readonly brokenInARowMax?: number;
  /**
   * Receives all runs so far, in the order of their ends: once before the first run, after all checks that can refuse the campaign, and then
   * after each run. `left` lists the planned runs without a result.
   */
  readonly keep?: (runs: readonly RunSummary[], left: () => RunName[]) => void;
  readonly observer: CampaignObserver;
}

/** Receives what happens in a campaign, to show it to people. */
export interface CampaignObserver extends RunObserver {
  /** The harness failed outside of any run. */
  failed?(message: string): void;
  /** A worker has given a result, which may never count. */
  returned?(result: RunResult): void;
  /** A violation or a broken run has counted. Unlike `result`, `run` has the folder that was kept. */
  failingCounted?(run: RunSummary, result: RunResult): void;
  /** Only if the worker gave a verdict. That has `expected` if the suite expects its violation. */
  ended?(run: RunPosition, verdict: RunVerdict): void;
  /** Called instead of `ended`: this verdict does not count, and the run will be repeated alone. */
  starved?(run: RunPosition, verdict: RunVerdict, how: string): void;
}

/**
 * Carries out runs, each in its world, and checks each by itself. Other requirements of the suite are checked over all runs. Throws bad
 * input if a value for `--env` is missing that a plan needs, and `FaultlineError` if workers cannot run at all.
 */
export async function runCampaign(options: CampaignOptions): Promise<CountedCampaign> {
  const { observer, runs, environment = {} } = options;
  for (const plan of runs.plans) requireEnvironment(plan, environment);
  const counted = new CountedRuns(options);
  const secrets = new Secrets(environment);
  // A module may still be active after its run, for example a connection pool that closes late.
  const modules = [...new Set(runs.plans.flatMap(({ system }) => system.from ?? []))];
  const reportUncaught = ({ code, message }: FaultlineError): void => {
    const error = new FaultlineError(code, secrets.mask(message));
    counted.failure ??= error;
    observer.failed?.(error.message);
  };
  const pool = options.pool ?? openPlanPool(options, reportUncaught);
  return await catchingUncaught(modules, reportUncaught, () => new Campaign(options, pool, counted).run());
}

const BROKEN_IN_A_ROW_MAX = 3;

class Campaign {
  readonly #options: CampaignOptions;
  readonly #pool: Pool<Attempt, RunResult>;
  readonly #counted: CountedRuns;
  /** The runs that have begun and have no result that counts. */
  readonly #uncounted = new Set<number>();
  readonly #repeats: Attempt[] = [];
  /** The runs that their worker could not begin. They count when the others have ended. */
  readonly #unstarted = new Map<number, RunResult>();
  /** With `countsInOrder`: resolves when all runs that have begun are counted. */
  #allCounted: Promise<void> = Promise.resolve();
  #endMs = Number.POSITIVE_INFINITY;
  #begunCount = 0;
  #keptCount = 0;
  #brokenInARow = 0;
  #isRepeating = false;
  /** Later results are ignored, as if their runs had never begun. */
  #isOver = false;
  /** Once this is set, no further run begins. */
  #stopReason: string | undefined;

  constructor(options: CampaignOptions, pool: Pool<Attempt, RunResult>, counted: CountedRuns) {
    this.#options = options;
    this.#pool = pool;
    this.#counted = counted;
  }

  async run(): Promise<CountedCampaign> {
    const { runs } = this.#options;
    const firstCount = runs.count();
    await this.#carryOutAll().finally(() => this.#pool.close());
    for (const [index, result] of this.#unstarted) {
      // Without any result, the error is thrown as it is. Otherwise it must not hide what other runs have shown.
      if (this.#counted.tally.seedCount === 0) throw result.startError;
      await this.#count(index, result);
    }
    const isSpent = this.#stopReason === undefined && !this.#hasTime;
    if (isSpent) this.#stopReason = 'its budget was spent (--budget)';
    const plannedCount = isSpent ? Math.max(this.#begunCount, firstCount) : runs.count();
    return this.#counted.conclude(plannedCount, () => this.#left(plannedCount), this.#stopReason);
  }

  /** Resolves when no run goes on, and no other may begin. */
  async #carryOutAll(): Promise<void> {
    const { signal, budgetMs } = this.#options;
    const interrupt = (): void => {
      this.#stopReason ??= 'it was interrupted';
      this.#pool.limit(0, String(signal.reason));
    };
    this.#keep();
    if (budgetMs !== undefined) this.#endMs = performance.now() + budgetMs;
    if (signal.aborted) interrupt();
    signal.addEventListener('abort', interrupt);
    await schedule((runningCount) => this.#next(runningCount)).finally(() => signal.removeEventListener('abort', interrupt));
  }

  get #hasTime(): boolean {
    return performance.now() < this.#endMs;
  }

  #next(runningCount: number): Task | undefined {
    const attempt = this.#stopReason === undefined ? this.#take(runningCount) : undefined;
    return attempt === undefined ? undefined : () => this.#carryOut(attempt);
  }

  /** A repeat begins when all other runs have ended, and none begins meanwhile. */
  #take(runningCount: number): Attempt | undefined {
    const { runs, jobs, runsAheadMax = jobs?.now ?? 1, finishesPlanned = false } = this.#options;
    if (runningCount === 0) {
      this.#isRepeating = this.#repeats.length > 0;
      if (this.#isRepeating) return this.#repeats.shift();
    }
    if (this.#isRepeating || this.#repeats.length > 0) return undefined;
    if (runningCount >= runsAheadMax || this.#begunCount >= runs.count()) return undefined;
    if (!this.#hasTime && !finishesPlanned) return undefined;
    const index = this.#begunCount++;
    this.#uncounted.add(index);
    // A further run is always planned, so a campaign that is interrupted or killed has a missing run, and is no pass.
    if (this.#hasTime && this.#begunCount === runs.count()) runs.extend?.();
    return { index };
  }

  #carryOut(attempt: Attempt): Promise<void> {
    const earlier = this.#options.countsInOrder === true ? this.#allCounted : undefined;
    this.#allCounted = Promise.all([this.#runInPool(attempt), earlier]).then(([result]) => this.#receive(attempt, result));
    return this.#allCounted;
  }

  /** If the first violation ends the campaign, later runs are skipped while it waits to be counted. */
  async #runInPool(attempt: Attempt): Promise<RunResult | undefined> {
    const result = await this.#pool.run(attempt);
    if (result === undefined) return undefined;
    this.#options.observer.returned?.(result);
    const isViolation = this.#counted.gate.countedOutcome(result.run) === 'violation';
    if (isViolation && this.#options.violationsMax === 1) this.#pool.limit(attempt.index + 1);
    return result;
  }

  async #receive(attempt: Attempt, result: RunResult | undefined): Promise<void> {
    if (result === undefined) return;
    if (this.#isOver) return this.#discard(result);
    if ('startError' in result) {
      this.#unstarted.set(attempt.index, result);
      this.#stopReason ??= `${result.run.plan} seed ${result.run.seed} could not be carried out`;
    } else if (!this.#repeatIfStarved(attempt, result)) await this.#count(attempt.index, result);
  }

  /** With one job, this run would not have begun. */
  #discard({ run }: RunResult): void {
    if (run.dir !== undefined) removeRuns(this.#options.root, [run.dir]);
  }

  /** Returns whether the run will be repeated. */
  #repeatIfStarved({ index, remark }: Attempt, { verdict }: RunResult): boolean {
    const { runs, jobs, observer } = this.#options;
    const { gate } = this.#counted;
    const wasShared = jobs !== undefined && remark === undefined;
    if (verdict === undefined || !wasShared) return false;
    const starvation = whyRepeatAlone(verdict, gate.isMissedBy(verdict));
    const { outcome, reason, dir = '' } = verdict;
    // The verdict has left out what starvation excuses, so a violation stands. An interrupted run has a `reason`.
    const isOpen = outcome === 'inconclusive' || (outcome === 'pass' && gate.dependsOnSpeed(verdict));
    if (starvation === undefined || reason !== undefined || !isOpen) return false;
    this.#repeats.push({ index, remark: `repeated alone, because its first run (${basename(dir)}) was starved: ${starvation}` });
    observer.starved?.(runPosition(runs, index), verdict, starvation);
    return true;
  }

  async #count(index: number, result: RunResult): Promise<void> {
    const { runs, observer, stopOnViolation, countsInOrder, keptRunsMax = 0 } = this.#options;
    const isFailing = ['violation', 'broken'].includes(this.#counted.gate.countedOutcome(result.run));
    // A run that threw an error has no digest: there is nothing to keep.
    const isKept = isFailing && result.run.digest !== undefined && this.#keptCount < keptRunsMax;
    const summary = isKept ? await this.#keepFolder(index, result.run) : result.run;
    const { run, outcome } = this.#counted.add(index, { ...result, run: summary });
    this.#uncounted.delete(index);
    this.#brokenInARow = outcome === 'broken' ? this.#brokenInARow + 1 : 0;
    const followUp = outcome === 'violation' && runs.insert !== undefined && this.#hasTime ? runs.at(index).followUp?.(run) : undefined;
    if (followUp !== undefined) runs.insert?.(this.#begunCount, followUp);
    this.#keep();
    if (isFailing) observer.failingCounted?.(run, result);
    if (result.verdict !== undefined) observer.ended?.(runPosition(runs, index), result.verdict);
    const reason = this.#whyStop(index, result, outcome);
    if (reason === undefined) return;
    this.#stopReason ??= reason;
    this.#isOver = countsInOrder === true;
    if (this.#isOver) this.#pool.limit(0);
    if (stopOnViolation && outcome === 'violation') this.#pool.limit(0, 'another run found a violation, and --stop-on-violation was given');
  }

  async #keepFolder(index: number, run: RunSummary): Promise<RunSummary> {
    const { runs, root, signal } = this.#options;
    this.#keptCount += 1;
    try {
      const { expansion, reproduce, scenarioBase } = runs.at(index);
      const kept = await keepRun({ expansion, run, root, reproduce, scenarioBase, whyInterrupt: () => whyAborted(signal) });
      this.#counted.failure ??= kept.problem;
      return kept.run;
    } catch (error) {
      if (!(error instanceof FaultlineError)) throw error;
      this.#counted.failure ??= error;
      return run;
    }
  }

  /** Why the campaign ends after this run. `outcome`: how the run has counted. */
  #whyStop(index: number, { verdict, failure }: RunResult, outcome: Outcome): string | undefined {
    const { runs, stopOnViolation, budgetMs, brokenInARowMax = BROKEN_IN_A_ROW_MAX } = this.#options;
    const { bail = Number.POSITIVE_INFINITY, violationsMax = Number.POSITIVE_INFINITY } = this.#options;
    const { seedCount, passCount, violationCount } = this.#counted.tally;
    if (seedCount - passCount >= bail) return `it ended after ${plural(bail, 'run')} that did not pass (--bail)`;
    if (stopOnViolation && outcome === 'violation') return 'it ended at the first violation (--stop-on-violation)';
    if (violationCount >= violationsMax)
      return `it stopped at ${violationCount === 1 ? 'the first violation' : `violation ${violationCount}`}`;
    // Later seeds would mostly be refused in the same way.
    if (causeOfFailure(failure?.code) === 'simulation' && Number.isFinite(violationsMax))
      return 'it stopped at a program that cannot be simulated';
    // A run after a failure of the harness might begin on a cluster that is not whole.
    if (outcome === 'broken' && verdict !== undefined && !worldNamed(runs.at(index).expansion.plan.world).startsNodes)
      return 'it ended at a broken run on the attached cluster';
    if (budgetMs !== undefined && this.#brokenInARow >= brokenInARowMax) return `it ended after ${brokenInARowMax} broken runs in a row`;
    return undefined;
  }

  #keep(): void {
    const { keep, runs } = this.#options;
    keep?.(this.#counted.list.runs, () => this.#left(runs.count()));
  }

  /** The planned runs without a result, in order. */
  #left(plannedCount: number): RunName[] {
    const unbegun = Array.from({ length: plannedCount - this.#begunCount }, (_, i) => this.#begunCount + i);
    return [...this.#uncounted, ...unbegun].map((index) => this.#options.runs.nameOf(index));
  }
}
