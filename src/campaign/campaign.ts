/**
 * What all campaigns have in common: their runs begin in order while there is room, each result passes the gate, and one outcome is decided
 * at the end. `run-campaign.ts` carries out plans in any world, and `sim/sim-campaign.ts` simulates seeds in worker threads.
 */
import {
  attachRefused,
  badUsageExitCode,
  type CampaignSummary,
  defined,
  descriptionMistake,
  type GatedEntry,
  type Outcome,
  type RunName,
  type RunSummary,
} from '../core/index.ts';
import { plural, type RunsBeyond } from '../report/index.ts';
import { type CheckedRun, checkCampaign, describeOpenGoals, Gate } from './gate/index.ts';
import { schedule, type Task } from './schedule.ts';

export interface CampaignOptions {
  /** What a suite requires of its entries in addition to "no violation". */
  readonly gated?: readonly GatedEntry[];
  /** One of several shards, or the runs of `--last-failed`. It may then have only skipped scenarios. */
  readonly isPart?: boolean;
  /** Interrupts the campaign. Its reason is a text, for the verdicts of the runs that it ends. */
  readonly signal: AbortSignal;
}

/** What the runs of a campaign have shown. */
export interface CampaignResult {
  readonly summary: CampaignSummary;
  /** Lists the planned runs that were not carried out. They may be millions. */
  readonly left: () => readonly RunName[];
  readonly leftBecause?: string;
  /** Sentences that say why the campaign did not pass, in addition to what its runs report. */
  readonly reasons: readonly string[];
  /** If the summary may leave runs out: those that the campaign's page lists, and counts of the others. */
  readonly listed?: { readonly runs: readonly RunSummary[]; readonly beyond: RunsBeyond };
}

/** A run is known by its position in the campaign's order, from 0. */
export abstract class Campaign {
  protected readonly gate: Gate;
  readonly #signal: AbortSignal;
  readonly #isPart: boolean;
  readonly #outcomes = new Set<Outcome>();
  /** The runs that have begun and have no result that counts. */
  readonly #uncounted = new Set<number>();
  readonly #repeats: number[] = [];
  #isRepeating = false;
  #begunCount = 0;
  #error: CampaignSummary['error'];
  #stopReason: string | undefined;

  constructor({ gated = [], isPart = false, signal }: CampaignOptions) {
    this.gate = new Gate(gated);
    this.#signal = signal;
    this.#isPart = isPart;
  }

  /** May grow while the campaign goes on. */
  protected abstract get plannedCount(): number;
  /** How many runs may go on at one time now. */
  protected abstract get room(): number;
  protected abstract nameOf(position: number): RunName;
  /** Carries out a run, and passes it to `count` or `repeatAlone`. Otherwise the run is missing. An error ends the campaign. */
  protected abstract carryOut(position: number): Promise<void>;
  /** Ends the runs that go on. */
  protected abstract interrupt(why: string): void;

  /** Resolves when no run goes on, and no other may begin. */
  protected async carryOutAll(): Promise<void> {
    const signal = this.#signal;
    const interrupt = (): void => {
      this.stop('it was interrupted');
      this.interrupt(String(signal.reason));
    };
    if (signal.aborted) interrupt();
    signal.addEventListener('abort', interrupt);
    await schedule((runningCount) => this.#next(runningCount)).finally(() => signal.removeEventListener('abort', interrupt));
  }

  #next(runningCount: number): Task | undefined {
    const position = this.#stopReason === undefined ? this.#take(runningCount) : undefined;
    return position === undefined ? undefined : () => this.carryOut(position);
  }

  #take(runningCount: number): number | undefined {
    if (runningCount === 0) {
      this.#isRepeating = this.#repeats.length > 0;
      if (this.#isRepeating) return this.#repeats.shift();
    }
    if (this.#isRepeating || this.#repeats.length > 0) return undefined;
    if (runningCount >= this.room || this.#begunCount >= this.plannedCount) return undefined;
    this.#uncounted.add(this.#begunCount);
    return this.#begunCount++;
  }

  /** The run is carried out again when all others have ended, and none begins meanwhile. */
  protected repeatAlone(position: number): void {
    this.#repeats.push(position);
  }

  /** `failure`: why the harness failed, if the run is broken. */
  protected count(position: number, run: RunSummary, failure: CampaignSummary['error']): CheckedRun {
    const checked = this.gate.add(run);
    this.#uncounted.delete(position);
    this.#outcomes.add(checked.outcome);
    if (run.outcome === 'broken') this.#error ??= failure;
    return checked;
  }

  /** No further run begins. Only the first reason is kept. */
  protected stop(reason: string): void {
    this.#stopReason ??= reason;
  }

  protected get isStopped(): boolean {
    return this.#stopReason !== undefined;
  }

  protected get begunCount(): number {
    return this.#begunCount;
  }

  protected describeAllSkipped(): string[] {
    return this.#isPart ? [] : this.gate.describeAllSkipped();
  }

  /** The planned runs without a result, in order. */
  protected left(): RunName[] {
    const unbegun = Array.from({ length: this.plannedCount - this.#begunCount }, (_, i) => this.#begunCount + i);
    return [...this.#uncounted, ...unbegun].map((position) => this.nameOf(position));
  }

  /**
   * The worst of `outcomes` is the campaign's, unless the gate fails. Runs that were left out prove nothing. `failure`: an error of the
   * harness that belongs to no run.
   */
  protected conclude(
    runs: readonly RunSummary[],
    failure: CampaignSummary['error'],
    outcomes: Iterable<Outcome> = this.#outcomes,
  ): CampaignResult {
    const leftCount = this.#uncounted.size + this.plannedCount - this.#begunCount;
    const all = [...outcomes];
    const reasons = leftCount > 0 ? [describeLeftRuns(leftCount, this.#stopReason)] : [];
    if (leftCount === 0) reasons.push(...this.describeAllSkipped());
    if (reasons.length > 0) all.push('inconclusive');
    if (failure !== undefined) all.push('broken');
    const error = this.#error ?? (failure && { code: failure.code, message: failure.message });
    const checked = checkCampaign(this.gate, all);
    const isBadInput = error?.code === descriptionMistake || error?.code === attachRefused;
    const exitCode = checked.outcome === 'broken' && isBadInput ? badUsageExitCode : checked.exitCode;
    return {
      summary: { ...checked, exitCode, runs, ...defined({ error }) },
      left: () => this.left(),
      ...defined({ leftBecause: this.#stopReason }),
      reasons: [...reasons, ...describeOpenGoals(checked)],
    };
  }
}

/** The result of a campaign that consists of this run, and has no gate. */
export function campaignOf(run: RunSummary): CampaignResult {
  return {
    summary: { ...checkCampaign(new Gate([]), [run.outcome]), ...overviewOf([run], run.outcome), runs: [run] },
    left: () => [],
    reasons: [],
  };
}

/** The findings and gaps of runs that have no gate. */
export function overviewOf(runs: readonly RunSummary[], outcome: Outcome): ReturnType<Gate['overview']> {
  const gate = new Gate([]);
  for (const run of runs) gate.add(run);
  return gate.overview(outcome);
}

/** The reason why a campaign with planned runs that were not carried out is inconclusive. */
export function describeLeftRuns(count: number, because = 'it ended early'): string {
  return `${because}: ${plural(count, 'run')} ${count === 1 ? 'was' : 'were'} not carried out`;
}
