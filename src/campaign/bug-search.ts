/** Searches for planted bugs on real processes, and sums up what searches in any world have found. */
import { join, relative } from 'node:path';
import { type BugResult, type BugTable, defined, type RunSummary, runsPrograms, type WorldName, worldNamed } from '../core/index.ts';
import { plural, quote } from '../report/index.ts';
import { type Expansion, type JobLimit, resolvePlan, resolveSystemAndWorkload } from '../run/index.ts';
import { openRun, removeRuns, runFiles } from '../store/index.ts';
import type { SuiteEntry } from '../suite/index.ts';
import { drawLocalPlan, drawPlan } from './explore/index.ts';
import { median } from './gate/index.ts';
import { listRuns, type PlannedRun } from './planned-runs.ts';
import { runCampaign } from './run-campaign.ts';
import { earliestFinding, type FoundBug, movePlan, type SearchOptions, type SearchResult, searchSeeds, type Trial } from './sim/index.ts';

interface ProcessSearchOptions extends SearchOptions {
  /** A trial also ends after this time. */
  readonly secondsMax: number;
  /** Default: `local`. */
  readonly world?: WorldName;
  /** The threads of the simulation. */
  readonly jobs: number;
  /** How many clusters run at one time. Default: one. */
  readonly clusters: JobLimit | undefined;
  /** The results folder. Only runs with a violation, and broken ones, are kept there. */
  readonly root: string;
}

/**
 * Searches for bugs on real processes, for one after the other. A cluster of processes takes seconds for each run, so simulations come
 * first: a plan that shows the bug there is repeated on real processes, until it shows the bug there too. Their time does not count.
 * Finally, every plan that found a bug runs on nodes without it.
 */
export async function searchOnProcesses(options: ProcessSearchOptions): Promise<SearchResult> {
  const { planted, controls, systems, trials, seedsMax, secondsMax, signal, ended } = options;
  const simulated: Trial[] = [];
  const simulation = { ...options, ...rehearsal, seedsMax: Math.min(seedsMax, REHEARSED_MAX) };
  if (controls.every((entry) => !runsPrograms(resolveSystemAndWorkload(entry, systems).system))) {
    const { failedControl } = await searchSeeds({ ...simulation, ended: (trial) => void simulated.push(trial) });
    if (failedControl !== undefined) return { controlSeeds: 0, failedControl };
  }
  const shown: Expansion[] = [];
  for (const [bug, entry] of planted.entries()) {
    for (let trial = 0; trial < trials; trial += 1) {
      const startedAt = performance.now();
      const seeds = simulated.flatMap(({ bug: of, found }) => (of === bug ? (found?.seed ?? []) : []));
      const knownSeed = seeds.find((seed) => Math.floor((seed - 1) / simulation.seedsMax) === trial);
      const timeUp = new AbortController();
      setTimeout(() => timeUp.abort('the search has ended'), secondsMax * 1000).unref();
      const plans = plansOf(entry, 1 + trial * seedsMax, knownSeed, options);
      const { runs, found, expansion } = await runUntilFound(plans, AbortSignal.any([signal, timeUp.signal]), options);
      if (signal.aborted && found === undefined) return { controlSeeds: 0 };
      if (expansion !== undefined) shown.push(expansion);
      const broken = runs.filter(({ outcome }) => outcome === 'broken').length;
      ended({ bug, seeds: runs.length, ms: performance.now() - startedAt, broken, ...defined({ found }) });
    }
  }
  const { runs } = await runUntilFound(shown.map(withoutBug), signal, options);
  const controlSeeds = runs.filter(({ outcome }) => outcome === 'pass').length;
  const failed = runs.find(({ outcome }) => outcome === 'violation');
  if (failed === undefined) return { controlSeeds };
  const systemOf = shown.find(({ plan }) => plan.name === failed.plan)?.plan.system.name;
  const control = controls.findIndex(({ system }) => system.name === systemOf);
  return { controlSeeds, failedControl: { control, run: failed } };
}

/** Plans that real processes can run too, and that show a bug again and again: real processes never take the same steps twice. */
const rehearsal = { strategy: 'swarm', fixed: { isMovable: true }, repeats: 10 } as const;
/** The simulation tries at most this many plans for each bug. */
const REHEARSED_MAX = 100;

/** In this many of four runs, the plan is the one that showed the bug in the simulation. */
const KNOWN_OF_FOUR = 3;

/** The plans of one trial: `knownSeed` is the seed of a simulated plan with a violation; the others are drawn for real processes. */
function* plansOf(
  entry: SuiteEntry,
  firstSeed: number,
  knownSeed: number | undefined,
  { systems, seedsMax, world = 'local' }: ProcessSearchOptions,
): Generator<Expansion, void> {
  const known = knownSeed === undefined ? undefined : drawPlan(entry, knownSeed, rehearsal.strategy, rehearsal.fixed, systems).plan;
  const moved = known && movePlan(known, world, systems).plan;
  for (let i = 0; i < seedsMax; i += 1)
    yield moved !== undefined && i % 4 < KNOWN_OF_FOUR
      ? resolvePlan({ ...moved, seed: moved.seed + i }, systems)
      : drawLocalPlan(entry, firstSeed + i, {}, systems, world);
}

function withoutBug({ plan, ...expansion }: Expansion): Expansion {
  return { ...expansion, plan: { ...plan, system: { ...plan.system, variants: {} } } };
}

interface ProcessResult {
  readonly runs: readonly RunSummary[];
  readonly found?: FoundBug;
  /** The plan of `found`. */
  readonly expansion?: Expansion;
}

/** Runs the plans on several clusters at one time, until the first violation or until the signal. */
async function runUntilFound(plans: Iterable<Expansion>, signal: AbortSignal, options: ProcessSearchOptions): Promise<ProcessResult> {
  const { root, ran, clusters, systems } = options;
  const more = plannedRuns(plans);
  const next = more.next();
  if (next.done === true) return { runs: [] };
  let first: Omit<ProcessResult, 'runs'> = {};
  const foundNothing: string[] = [];
  const { summary } = await runCampaign({
    runs: listRuns([next.value], more),
    jobs: clusters,
    root,
    signal,
    stopOnViolation: true,
    keepsLatest: true,
    observer: {
      starved: (_, { dir }) => void foundNothing.push(...(dir === undefined ? [] : [dir])),
      ended({ plan }, verdict) {
        ran();
        const { dir, seed, reproduce, outcome } = verdict;
        if (dir !== undefined && (outcome === 'pass' || outcome === 'inconclusive')) foundNothing.push(dir);
        if (dir === undefined || outcome !== 'violation' || first.found !== undefined) return;
        const expansion = resolvePlan(plan, systems);
        const earliest = earliestFinding(expansion, verdict, [...openRun(dir, () => plan).history()]);
        if (earliest !== undefined) first = { found: { ...earliest, seed, reproduce }, expansion };
      },
    },
  });
  // Not earlier, because a plan's folder goes with its last run, and a worker may just be adding one.
  removeRuns(root, foundNothing);
  return { runs: summary.runs, ...first };
}

function* plannedRuns(plans: Iterable<Expansion>): Generator<PlannedRun, void> {
  for (const expansion of plans)
    yield { expansion, reproduce: (dir = '') => `npx faultline run ${quote(join(relative('', dir), runFiles.plan))}` };
}

/** The result of all trials of one bug. `reproduce`: the command that repeats the run of a trial. */
export function summarizeTrials(trials: readonly Trial[], reproduce: (found: FoundBug) => string): BugResult {
  // Trials end in any order, but the result must not depend on the number of jobs.
  const found = trials.flatMap((trial) => trial.found ?? []).sort((a, b) => a.seed - b.seed);
  const [first] = found;
  const medianOf = (measure: (trial: Trial) => number): number =>
    median(trials.map((trial) => (trial.found === undefined ? Number.POSITIVE_INFINITY : measure(trial))));
  const seeds = medianOf((trial) => trial.seeds);
  return {
    trials: trials.length,
    found: found.length,
    broken: trials.reduce((sum, { broken }) => sum + broken, 0),
    ...(Number.isFinite(seeds) ? { seeds, seconds: medianOf(({ ms }) => ms) / 1000 } : {}),
    ...(first === undefined
      ? {}
      : { first: { checker: first.checker, rule: first.rule, unnoticed: first.unnoticed, reproduce: reproduce(first) } }),
  };
}

/** A bug is found more slowly if it takes this many times as many seeds as before. */
const SLOWER_RATIO = 10;
/** Fewer seeds than this may be mere luck, and count as this many. */
const LUCKY_SEEDS = 5;

/**
 * What got worse since an earlier table: bugs that are no longer found, or take ten times as many seeds, each as a sentence. Only searches
 * in the simulation are compared, because on real processes chance decides. Undefined if the tables have no search and bug in common.
 */
export function findSlowerBugs(now: BugTable, before: BugTable): string[] | undefined {
  const pairs = now.bugs.flatMap((bug) => {
    const earlier = before.bugs.find(({ name, system }) => name === bug.name && system === bug.system);
    return now.searches.flatMap(({ world, strategy = '' }, i) => {
      const at = before.searches.findIndex(
        (search) => worldNamed(world).deterministic && search.world === world && search.strategy === strategy,
      );
      const result = bug.results[i];
      const old = earlier?.results[at];
      return result === undefined || result.trials === 0 || old === undefined ? [] : [{ what: `${bug.name} (${strategy})`, result, old }];
    });
  });
  if (pairs.length === 0) return undefined;
  return pairs.flatMap(({ what, result, old }) => {
    // With fewer seeds than it took before, a bug cannot be found.
    if (old.seeds === undefined || old.seeds > now.seedsMax) return [];
    const before = `it took ${plural(old.seeds, 'seed')} before`;
    if (result.found === 0) return [`${what} is no longer found within ${plural(now.seedsMax, 'seed')}; ${before}`];
    const { seeds = now.seedsMax + 1 } = result;
    if (seeds <= SLOWER_RATIO * Math.max(old.seeds, LUCKY_SEEDS)) return [];
    return [`${what} takes ${result.seeds === undefined ? `more than ${plural(now.seedsMax, 'seed')}` : plural(seeds, 'seed')}; ${before}`];
  });
}
