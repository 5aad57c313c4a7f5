/** Shrinks a plan whose runs differ, by running each candidate several times. It knows nothing of how a plan is run. */
import type { Finding, HistoryEvent, Ms, Plan, Timing } from '../../core/index.ts';
import { reduceRealPlan } from './real-reductions.ts';
import { Search, type SearchEnd } from './search.ts';
import type { FailureRate } from './shrink-result.ts';

export interface FailedRun {
  readonly finding: Finding;
  readonly history: readonly HistoryEvent[];
  /** It has only another finding of the original run, which may have ended it first. It counts, but is never the run that is kept. */
  readonly isAside?: true;
}

/** A plan that has failed, with one of its failed runs and the count of all its runs. */
export interface Candidate<Run extends FailedRun> {
  plan: Plan;
  run: Run;
  fails: FailureRate;
}

export interface RepeatedSearchOptions<Run extends FailedRun> {
  /**
   * `missed`: the run ended without the failure. `not-run`: the plan is invalid, or the budget or the user ended the run. `wantedMax`: the
   * most runs of this plan, with this one, that the search may ask for in a row.
   */
  readonly runPlan: (plan: Plan, wantedMax: number) => Promise<Run | 'missed' | 'not-run'>;
  /** Called for each failed run that the search no longer needs. */
  readonly discard: (run: Run) => void;
  readonly timing: Timing;
  /** Names the targets of a plan by role, as far as that is possible. */
  readonly withRoles: (plan: Plan) => Plan;
  readonly budgetMs: Ms;
  readonly now: () => Ms;
  readonly interrupted: () => boolean;
  /** Called after each run, with the smallest plan so far. */
  readonly progress: (best: Candidate<Run>) => void;
}

/** A candidate is accepted if it fails `needed` times before more than `missesMax` of its runs miss the failure. */
interface Acceptance {
  readonly needed: number;
  readonly missesMax: number;
}

type Policy = (removesFault: boolean) => Acceptance;

/** Keeps the plan reliable. Less time or load is a small gain, so it needs more evidence than fewer faults. */
const strict: Policy = (removesFault) => ({ needed: removesFault ? 3 : 5, missesMax: 0 });
/** For a failure that is too rare for `strict`. */
const lenient: Policy = () => ({ needed: 1, missesMax: 3 });

/** The result is run this many times. */
export const CONFIRMING_RUNS = 10;
/** With more misses among them, the last reduction is undone. */
const RELIABLE_MISSES_MAX = 1;
/** With more misses, the failure is rare. */
const COMMON_MISSES_MAX = 3;
/** The rest of the budget is left for the confirming runs. */
const SEARCH_SHARE = 0.7;

export class RepeatedSearch<Run extends FailedRun> {
  readonly #options: RepeatedSearchOptions<Run>;
  readonly #beganAtMs: Ms;
  #best: Candidate<Run>;
  /** The plans that were the best before, oldest first. */
  readonly #earlier: Candidate<Run>[] = [];
  /** Smaller plans whose reduction was undone. One of them is still the result if the larger plan fails no more often. */
  readonly #undone: Candidate<Run>[] = [];

  constructor(original: Candidate<Run>, options: RepeatedSearchOptions<Run>) {
    this.#options = options;
    this.#beganAtMs = options.now();
    this.#best = original;
  }

  /** Returns the smallest plan. The runs of all other plans are discarded, also if the search throws. */
  async shrink(): Promise<{ readonly best: Candidate<Run>; readonly end: SearchEnd }> {
    try {
      let end = await this.#reduce(strict);
      do await this.#countFailures(RELIABLE_MISSES_MAX);
      while (missesOf(this.#best) > RELIABLE_MISSES_MAX && this.#stepBack());
      await this.#countFailures(COMMON_MISSES_MAX);
      await this.#reconsiderUndone();
      if (missesOf(this.#best) > COMMON_MISSES_MAX) end = await this.#reduce(lenient);
      await this.#countFailures(CONFIRMING_RUNS);
      return { best: this.#best, end: this.#options.interrupted() ? 'interrupted' : end };
    } finally {
      for (const { run } of [...this.#earlier, ...this.#undone]) this.#options.discard(run);
    }
  }

  async #reduce(policy: Policy): Promise<SearchEnd> {
    const { budgetMs, now, interrupted, timing, withRoles } = this.#options;
    const search = new Search(this.#best.plan, this.#best.run, {
      oracle: async (plan) => ((await this.#accept(plan, policy)) ? this.#best.run : { finding: undefined, history: [] }),
      budgetMs: budgetMs * SEARCH_SHARE - (now() - this.#beganAtMs),
      now,
      interrupted,
    });
    await reduceRealPlan(search, timing, withRoles);
    return search.end;
  }

  /** If its runs are interrupted, a candidate that has failed in all of them so far is accepted. */
  async #accept(plan: Plan, policy: Policy): Promise<boolean> {
    const { needed, missesMax } = policy(plan.faults.length < this.#best.plan.faults.length);
    let first: Run | undefined;
    let count = 0;
    let misses = 0;
    while (count < needed && misses <= missesMax) {
      const run = await this.#options.runPlan(plan, needed - count + missesMax - misses);
      if (run === 'not-run') break;
      if (run === 'missed') misses += 1;
      else {
        count += 1;
        if (first === undefined) first = run;
        else this.#options.discard(run);
      }
      this.#options.progress(this.#best);
    }
    if (first === undefined) return false;
    if (misses > missesMax) {
      this.#options.discard(first);
      return false;
    }
    this.#earlier.push(this.#best);
    this.#best = { plan, run: first, fails: { count, of: count + misses } };
    this.#options.progress(this.#best);
    return true;
  }

  /** Runs a plan until it has `CONFIRMING_RUNS` runs, or more than `missesMax` of them have missed the failure. */
  async #countFailures(missesMax: number, candidate: Candidate<Run> = this.#best): Promise<void> {
    while (candidate.fails.of < CONFIRMING_RUNS && missesOf(candidate) <= missesMax) {
      if (!(await runOnceMore(candidate, this.#options))) return;
    }
  }

  async #reconsiderUndone(): Promise<void> {
    if (this.#undone.length === 0) return;
    const rival = this.#undone.reduce(moreDependable);
    const isConfirmed = this.#best.fails.of === CONFIRMING_RUNS && missesOf(this.#best) < missesOf(rival);
    if (isConfirmed) return;
    await this.#countFailures(missesOf(this.#best), rival);
    if (moreDependable(rival, this.#best) !== rival) return;
    this.#undone.splice(this.#undone.indexOf(rival), 1);
    this.#earlier.push(this.#best);
    this.#best = rival;
  }

  /** Undoes the last reduction, which was accepted by luck, unless it was the first one or removed a fault. Returns whether it did. */
  #stepBack(): boolean {
    const before = this.#earlier.at(-1);
    if (before === undefined || this.#earlier.length === 1 || before.plan.faults.length > this.#best.plan.faults.length) return false;
    this.#undone.push(this.#best);
    this.#earlier.pop();
    this.#best = before;
    return true;
  }
}

/** Returns false if the run was not finished. The latest failed run is kept, because the first may be that of the plan before shrinking. */
export async function runOnceMore<Run extends FailedRun>(
  candidate: Candidate<Run>,
  { runPlan, discard, progress }: Pick<RepeatedSearchOptions<Run>, 'runPlan' | 'discard' | 'progress'>,
  wantedMax: number = CONFIRMING_RUNS - candidate.fails.of,
): Promise<boolean> {
  const { count, of } = candidate.fails;
  const run = await runPlan(candidate.plan, wantedMax);
  if (run === 'not-run') return false;
  if (run !== 'missed' && run.isAside === true) {
    discard(run);
  } else if (run !== 'missed') {
    discard(candidate.run);
    candidate.run = run;
  }
  candidate.fails = { count: run === 'missed' ? count : count + 1, of: of + 1 };
  progress(candidate);
  return true;
}

/** By Laplace's rule of succession, so that 8 of 10 beats 1 of 1. The first wins a tie. */
export function moreDependable<Run extends FailedRun>(first: Candidate<Run>, second: Candidate<Run>): Candidate<Run> {
  const chanceOf = ({ fails: { count, of } }: Candidate<Run>): number => (count + 1) / (of + 2);
  return chanceOf(second) > chanceOf(first) ? second : first;
}

export function missesOf({ fails: { count, of } }: Candidate<FailedRun>): number {
  return of - count;
}
