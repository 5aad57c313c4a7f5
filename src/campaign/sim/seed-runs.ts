/** The runs of `sim`: for each seed, one for each entry of the suite. A worker draws the plan when the run begins. */
import type { Ms, RunName, RunSummary, Systems } from '../../core/index.ts';
import type { RunResult } from '../campaign-result.ts';
import type { PlannedRun, PlannedRuns } from '../planned-runs.ts';
import type { Attempt } from '../workers/plan-worker.ts';
import type { Pool } from '../workers/pool.ts';
import type { SeedPool } from '../workers/thread.ts';
import { type SeedResult, SeedRunner, type SimJob, type SimSubject } from './seed-runner.ts';

/** So many different results of the checkers are stored only once. */
const SHARED_MAX = 1000;

export interface SeedRunsOptions {
  readonly subject: SimSubject;
  /** The systems of the subject's entries. Workers load systems from modules again. Default: the built-in systems. */
  readonly systems?: Systems;
  /** In ascending order, without duplicates. */
  readonly seeds: readonly number[];
  /** The seeds after the last one are run too, until this time is over. */
  readonly budgetMs?: Ms;
  /** The command that runs a seed again. */
  readonly reproduce: (seed: number, dir: string | undefined, entryIndex: number) => string;
  /** As in `SimulatedRunOptions`. */
  readonly scenarioBase?: (seed: number, entryIndex: number) => string | undefined;
}

export class SeedRuns implements PlannedRuns {
  readonly plans = [] as const;
  readonly seeds: number[];
  readonly extend: PlannedRuns['extend'];
  /** Totals of all runs that ended, including those that do not count. */
  readonly ran = { seeds: 0, events: 0, virtualMs: 0 };
  readonly #options: SeedRunsOptions;
  readonly #runner: SeedRunner;
  readonly #checkersShared = new Map<string, RunSummary['checkers']>();

  /** Throws `FaultlineError` for an entry that cannot run. */
  constructor(options: SeedRunsOptions) {
    const { subject, systems, seeds, budgetMs } = options;
    this.#options = options;
    this.seeds = [...seeds];
    if (budgetMs !== undefined) this.extend = () => this.seeds.push((this.seeds.at(-1) ?? 0) + 1);
    this.#runner = new SeedRunner(subject, systems);
    this.#runner.requireRunnable(seeds[0] ?? 1);
  }

  get count(): number {
    return this.seeds.length * this.#options.subject.entries.length;
  }

  nameOf(index: number): RunName {
    const { seed, entry } = this.#jobAt(index);
    return { plan: this.#options.subject.entries[entry]?.name ?? '', seed };
  }

  at(index: number): PlannedRun {
    const { reproduce, scenarioBase } = this.#options;
    const job = this.#jobAt(index);
    return {
      expansion: this.#runner.expand(job),
      reproduce: (dir) => reproduce(job.seed, dir, job.entry),
      scenarioBase: scenarioBase?.(job.seed, job.entry),
    };
  }

  /** The pool of a campaign with these runs. */
  runIn(threads: SeedPool): Pool<Attempt, RunResult> {
    const run = async ({ index }: Attempt): Promise<RunResult | undefined> => {
      const job = this.#jobAt(index);
      const result = await threads.run(job);
      return result === undefined ? undefined : this.#complete(job, result);
    };
    return { ...threads, run };
  }

  #jobAt(index: number): SimJob {
    const entryCount = this.#options.subject.entries.length;
    return { seed: this.seeds[Math.floor(index / entryCount)] ?? 0, entry: index % entryCount };
  }

  #complete({ seed, entry }: SimJob, result: SeedResult): RunResult {
    this.ran.seeds += 1;
    this.ran.events += result.eventCount;
    this.ran.virtualMs += result.virtualMs;
    const reproduce = this.#options.reproduce(seed, undefined, entry);
    return { ...result, run: { ...result.run, checkers: this.#shared(result.run.checkers), reproduce } };
  }

  /** Nearly all seeds have the same checker results: equal ones are stored once, so that memory use stays constant. */
  #shared(checkers: RunSummary['checkers']): RunSummary['checkers'] {
    const key = JSON.stringify(checkers);
    const known = this.#checkersShared.get(key);
    if (known !== undefined) return known;
    if (this.#checkersShared.size < SHARED_MAX) this.#checkersShared.set(key, checkers);
    return checkers;
  }
}
