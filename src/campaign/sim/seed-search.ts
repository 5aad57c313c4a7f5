import { defined, type Ms, type RunSummary, type Systems } from '../../core/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import type { ExploreStrategy, Fixed } from '../explore/index.ts';
import { schedule } from '../schedule.ts';
import { openThreadPool, type SeedPool, type SeedPoolOptions } from '../workers/thread.ts';
import { type EarliestFinding, type SeedResult, SeedRunner, type SimJob } from './seed-runner.ts';

export interface SearchOptions {
  /** The entries to search, each with a planted bug. */
  readonly planted: readonly SuiteEntry[];
  /** The same entries without a bug. */
  readonly controls: readonly SuiteEntry[];
  readonly systems: Systems;
  /** Number of trials of each bug. The first one begins at seed 1, each other one `seedsMax` later. */
  readonly trials: number;
  /** A trial ends at the first violation, or after this many seeds. */
  readonly seedsMax: number;
  /** Ends the search early. Trials that have not ended do not count. */
  readonly signal: AbortSignal;
  /** Called after each run. */
  readonly ran: () => void;
  /** Called after each trial. */
  readonly ended: (trial: Trial) => void;
}

/** A search for one bug, one seed after the other, until the first violation. */
export interface Trial {
  /** Index into `planted`. */
  readonly bug: number;
  /** Number of seeds that were run. */
  readonly seeds: number;
  /** Time of these runs, on one core. */
  readonly ms: Ms;
  /** Number of runs in which the harness failed. */
  readonly broken: number;
  /** The run with the violation; absent if the bug was not found. */
  readonly found?: FoundBug;
}

export interface FoundBug extends EarliestFinding {
  readonly seed: number;
  /** The command that repeats the run. Empty for a simulated run: its plan follows from the seeds. */
  readonly reproduce: string;
  /** How many of the `repeats` showed the bug again. */
  readonly again?: number;
}

export interface SearchResult {
  /** Number of seeds that the controls passed. */
  readonly controlSeeds: number;
  /** The run of a control that did not pass, which ends the search: what is found in other runs is then perhaps not the planted bug. */
  readonly failedControl?: { readonly control: number; readonly run: RunSummary };
}

/** A plan is good enough if this share of its repetitions shows the bug again. */
const CERTAIN_SHARE = 0.9;

/** The controls run at least this many seeds. They come first, so that the code in the worker threads is fast when the first trial begins. */
const CONTROL_SEEDS_MIN = 10;

interface SimSearchOptions extends SearchOptions {
  readonly strategy: ExploreStrategy;
  /** What is not drawn. Default: nothing. */
  readonly fixed?: Fixed;
  /**
   * If set, a trial looks for a plan that does not depend on chance: each plan that shows the bug runs with this many other seeds. The trial
   * ends when nearly all of them show it again, and otherwise has the best plan of all its seeds.
   */
  readonly repeats?: number;
  /** The number of worker threads. */
  readonly jobs: number;
  /** Default: worker threads. */
  readonly openPool?: (options: SeedPoolOptions) => SeedPool;
}

/**
 * Searches for bugs in the simulation. Each trial has one run at a time, and its plans are those of a campaign with the same seeds; several
 * trials run at once. The controls run as many seeds of each trial as the slowest trial needed that found its bug. Throws `FaultlineError`
 * for an entry that cannot run, and if worker threads cannot be started.
 */
export async function searchSeeds(options: SimSearchOptions): Promise<SearchResult> {
  return await new SeedSearch(options).run();
}

class SeedSearch {
  readonly #options: SimSearchOptions;
  readonly #pool: SeedPool;
  /** How many seeds of each trial the controls have begun. */
  #controlDepth = 0;
  #controlSeeds = 0;
  #failedControl: SearchResult['failedControl'];

  constructor(options: SimSearchOptions) {
    const { controls, planted, strategy, fixed = {}, repeats = 0, systems, jobs, openPool = openThreadPool } = options;
    const subject = { entries: [...controls, ...planted], strategy, fixed, stopOnViolation: true, repeats };
    new SeedRunner(subject, systems).requireRunnable(1);
    this.#options = options;
    this.#pool = openPool({ jobs, subject });
  }

  async run(): Promise<SearchResult> {
    const { planted, seedsMax, jobs, signal } = this.#options;
    const trials = planted.flatMap((_, bug) => this.#firstSeeds().map((firstSeed) => () => this.#search(bug, firstSeed)));
    const stop = (): void => this.#pool.limit(0, String(signal.reason));
    if (signal.aborted) stop();
    signal.addEventListener('abort', stop);
    try {
      await this.#runControls(Math.min(CONTROL_SEEDS_MIN, seedsMax));
      await schedule((runningCount) => (runningCount < jobs ? trials.shift() : undefined));
    } finally {
      signal.removeEventListener('abort', stop);
      await this.#pool.close();
    }
    return { controlSeeds: this.#controlSeeds, ...defined({ failedControl: this.#failedControl }) };
  }

  #firstSeeds(): number[] {
    const { trials, seedsMax } = this.#options;
    return Array.from({ length: trials }, (_, trial) => 1 + trial * seedsMax);
  }

  /** Runs each control on the first `depth` seeds of each trial, as far as that has not been done. */
  async #runControls(depth: number): Promise<void> {
    const offsets = Array.from({ length: depth }, (_, offset) => offset).slice(this.#controlDepth);
    this.#controlDepth += offsets.length;
    const seeds = this.#firstSeeds().flatMap((firstSeed) => offsets.map((offset) => firstSeed + offset));
    await Promise.all(this.#options.controls.flatMap((_, entry) => seeds.map((seed) => this.#runControl({ seed, entry }))));
  }

  async #runControl(job: SimJob): Promise<void> {
    const { run } = (await this.#simulate(job)) ?? {};
    if (run === undefined) return;
    this.#controlSeeds += 1;
    if (run.outcome !== 'violation' && run.outcome !== 'broken') return;
    this.#failedControl ??= { control: job.entry, run };
    this.#pool.limit(0);
  }

  /** One trial. It finds the first violation, or with `repeats` the one that was seen again most often. */
  async #search(bug: number, firstSeed: number): Promise<void> {
    const { controls, seedsMax, repeats = 0, ended } = this.#options;
    const trial = { bug, seeds: 0, ms: 0, broken: 0 };
    let found: FoundBug | undefined;
    while (trial.seeds < seedsMax && (found === undefined || (found.again ?? 0) < repeats * CERTAIN_SHARE)) {
      const result = await this.#simulate({ seed: firstSeed + trial.seeds, entry: controls.length + bug });
      if (result === undefined) return;
      const { run, earliest, again = 0, tookMs = 0 } = result;
      trial.seeds += 1;
      trial.ms += tookMs;
      if (run.outcome === 'broken') trial.broken += 1;
      if (earliest !== undefined && again > (found?.again ?? -1))
        found = { ...earliest, seed: run.seed, reproduce: run.reproduce, ...(repeats === 0 ? {} : { again }) };
    }
    ended({ ...trial, ...defined({ found }) });
    if (found !== undefined) await this.#runControls(trial.seeds);
  }

  /** Undefined if the search has ended. */
  async #simulate(job: SimJob): Promise<SeedResult | undefined> {
    const result = await this.#pool.run(job);
    if (result !== undefined) this.#options.ran();
    return result;
  }
}
