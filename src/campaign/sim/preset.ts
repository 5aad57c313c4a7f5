/** The options of `runCampaign` that make a campaign of `sim`: each seed has one run for each entry, and threads simulate them. */
import { defined, type Ms, type RunSummary, type Systems } from '../../core/index.ts';
import { quote } from '../../report/index.ts';
import type { RunResult } from '../campaign-result.ts';
import type { PlannedRun, PlannedRuns } from '../planned-runs.ts';
import type { CampaignOptions } from '../run-campaign.ts';
import { rulesOfSim } from '../tally.ts';
import type { Attempt } from '../workers/plan-worker.ts';
import { openThreadPool, type SeedPool, type SeedPoolOptions } from '../workers/thread.ts';
import { cheapFirst } from './cheap-first.ts';
import { SeedRunner, type SimJob } from './seed-runner.ts';

/** At most this many failing runs keep a folder. For the others, only the command that repeats them is shown. */
export const KEPT_RUNS_MAX = 25;
/** So many different results of the checkers are stored only once. */
const SHARED_MAX = 1000;
/** While a slow seed holds up the counting, each worker can run this many later ones. */
const SEEDS_AHEAD_MAX = 1000;
/** A seed that has been handed out is run to its end, so a campaign with a budget hands out few. */
const BUDGET_SEEDS_AHEAD_MAX = 3;

export interface SimPresetOptions extends SeedPoolOptions {
  /** The systems of the subject's entries. Workers load systems from modules again. Default: the built-in systems. */
  readonly systems?: Systems;
  /** In ascending order, without duplicates. */
  readonly seeds: readonly number[];
  /** The first seeds run in the order of their cost. Default: all run in ascending order. */
  readonly ordersByCost?: boolean;
  /** The seeds after the last one are run too, until this time is over. */
  readonly budgetMs?: Ms | undefined;
  /** The command that repeats the run. */
  readonly reproduce: (job: SimJob) => string;
  /** A run that has a folder is repeated by a replay instead. */
  readonly replaysKeptRuns?: boolean;
  readonly scenarioBase?: (job: SimJob) => PlannedRun['scenarioBase'];
  /** Default: worker threads. */
  readonly openPool?: (options: SeedPoolOptions) => SeedPool;
}

export interface SimPreset extends Omit<CampaignOptions, 'root' | 'signal' | 'observer'> {
  /** With those that a budget has added so far. */
  readonly seeds: readonly number[];
}

/** Throws `FaultlineError` for an entry that cannot run. */
export function simPreset(options: SimPresetOptions): SimPreset {
  const { subject, systems, jobs, startsWithOne, budgetMs, reproduce, replaysKeptRuns, scenarioBase, openPool = openThreadPool } = options;
  const { entries } = subject;
  const seeds = [...options.seeds];
  const runner = new SeedRunner(subject, systems);
  runner.requireRunnable(seeds[0] ?? 1);
  const plansOf = (seed: number) => entries.map((_, entry) => runner.expand({ seed, entry }));
  const first = options.ordersByCost === true ? cheapFirst(seeds, plansOf) : undefined;
  const ownRunner = first?.suitMainThread === true ? runner : undefined;
  const threads = openPool({ jobs, subject, ...defined({ startsWithOne, ownRunner }) });
  const knownCheckers = new Map<string, RunSummary['checkers']>();
  const runs: PlannedRuns = {
    count: () => seeds.length * entries.length,
    plans: [],
    nameOf(index) {
      const { seed, entry } = jobAt(index);
      return { plan: entries[entry]?.name ?? '', seed };
    },
    at(index) {
      const job = jobAt(index);
      const commandFor = (dir = ''): string => (replaysKeptRuns === true ? `npx faultline replay ${quote(dir)}` : reproduce(job));
      return { expansion: runner.expand(job), reproduce: commandFor, scenarioBase: scenarioBase?.(job) };
    },
    extend: budgetMs === undefined ? undefined : () => seeds.push((seeds.at(-1) ?? 0) + 1),
  };
  return {
    runs,
    seeds,
    pool: { ...threads, run },
    runsAheadMax: jobs * (budgetMs === undefined ? SEEDS_AHEAD_MAX : BUDGET_SEEDS_AHEAD_MAX),
    countsInOrder: true,
    keptRunsMax: KEPT_RUNS_MAX,
    tallyRules: rulesOfSim,
    budgetMs,
    finishesPlanned: true,
    brokenInARowMax: Number.POSITIVE_INFINITY,
    stopOnViolation: false,
  };

  function jobAt(index: number): SimJob {
    const position = Math.floor(index / entries.length);
    return { seed: first?.seeds[position] ?? seeds[position] ?? 0, entry: index % entries.length };
  }

  async function run({ index }: Attempt): Promise<RunResult | undefined> {
    const job = jobAt(index);
    const result = await threads.run(job);
    if (result === undefined) return undefined;
    return { ...result, run: { ...result.run, checkers: shared(result.run.checkers), reproduce: reproduce(job) } };
  }

  /** Nearly all seeds have the same checker results: equal ones are stored once, so that memory use stays constant. */
  function shared(checkers: RunSummary['checkers']): RunSummary['checkers'] {
    const key = JSON.stringify(checkers);
    if (!knownCheckers.has(key) && knownCheckers.size < SHARED_MAX) knownCheckers.set(key, checkers);
    return knownCheckers.get(key) ?? checkers;
  }
}
