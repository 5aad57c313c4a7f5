/**
 * Looks for scenarios that repeat a failure on real processes. A scenario finds the leader itself and waits for what the nodes do, so it is
 * a more dependable test than faults at fixed times. The search ends when a scenario has failed, and two further runs have failed too.
 * So few runs would not reveal a test that misses now and then. Therefore a miss, and also a failure that came late in its run, is
 * answered with more repeats in each run.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Ms, Plan } from '../../core/index.ts';
import { withPhases } from './plan-edits.ts';
import {
  type Candidate,
  CONFIRMING_RUNS,
  type FailedRun,
  missesOf,
  moreDependable,
  type RepeatedSearchOptions,
  runOnceMore,
} from './repeated-search.ts';
import { timelineOf } from './search.ts';

export interface ScenarioSearchOptions<Run extends FailedRun> extends Pick<RepeatedSearchOptions<Run>, 'runPlan' | 'discard' | 'progress'> {
  /** The most likely one comes first. */
  readonly plans: readonly Plan[];
  /** No plan is lengthened beyond this time limit. Default: no bound. */
  readonly loadMaxMs?: Ms;
  /** Whether the failure came only after the first quarter of the run's repeats, so that the next run might miss it. */
  readonly isLate: (run: Run) => boolean;
  /** Called in place of `progress` if the first run of a plan has not failed. `best`: of the plans that have failed so far. */
  readonly missed: (plan: Plan, best: Candidate<Run> | undefined) => void;
}

/** A plan that has failed in so many runs, and missed in none, is the result. */
const RUNS_MIN = 3;
const LONGER_FACTOR = 3;
/** So often a plan that fails only now and then is tried again with a longer time limit. */
const RETRIES_MAX = 2;
/** A run whose faults ended within this share of its time limit was ended by its violation. */
const EARLY_SHARE = 0.75;

/** Returns the first plan that always fails, or else the one that fails most often. The runs of all others are discarded. */
export async function searchScenarios<Run extends FailedRun>(options: ScenarioSearchOptions<Run>): Promise<Candidate<Run> | undefined> {
  const failed: Candidate<Run>[] = [];
  let best: Candidate<Run> | undefined;
  try {
    best = await findDependable(failed, options);
    if (best === undefined && failed.length > 0) {
      best = failed.reduce(moreDependable);
      await countFailures(best, options);
    }
    return best;
  } finally {
    for (const { run } of failed.filter((candidate) => candidate !== best)) options.discard(run);
  }
}

/** Adds each plan that has failed to `failed`. */
async function findDependable<Run extends FailedRun>(
  failed: Candidate<Run>[],
  options: ScenarioSearchOptions<Run>,
): Promise<Candidate<Run> | undefined> {
  const [first, second, ...others] = options.plans;
  if (first === undefined) return undefined;
  // The likeliest scenario may have missed by chance, so its second try comes early.
  const queue = [first, ...(second === undefined ? [] : [second]), longer(first, options), ...others];
  for (let plan = queue.shift(); plan !== undefined; plan = queue.shift()) {
    const wanted = plan;
    if (failed.some((candidate) => isDeepStrictEqual(candidate.plan, wanted))) continue;
    const run = await firstRun(plan, options);
    if (run === 'missed') options.missed(plan, failed.length === 0 ? undefined : failed.reduce(moreDependable));
    if (run === 'missed' || run === 'not-run') continue;
    const candidate = { plan, run, fails: { count: 1, of: 1 } };
    failed.push(candidate);
    options.progress(candidate);
    await confirm(candidate, options);
    if (missesOf(candidate) === 0) return candidate;
    // After a miss, one short run may show that the next suspect suits the bug better.
    if (failed.length <= RETRIES_MAX) queue.splice(1, 0, longer(candidate.plan, options));
  }
  return undefined;
}

/** A plan must show the failure itself once. Otherwise the search could drift to another bug of the same run. */
async function firstRun<Run extends FailedRun>(
  plan: Plan,
  { runPlan, discard }: ScenarioSearchOptions<Run>,
): Promise<Run | 'missed' | 'not-run'> {
  for (let count = 0; count < RUNS_MIN; count += 1) {
    const run = await runPlan(plan, 1);
    if (typeof run === 'string' || run.isAside !== true) return run;
    discard(run);
  }
  return 'missed';
}

/**
 * Runs a plan until it misses, or is the result. A plan that is lengthened meanwhile keeps its count: the longer plan begins with the same
 * repeats, so it would have failed in those runs too.
 */
async function confirm<Run extends FailedRun>(candidate: Candidate<Run>, options: ScenarioSearchOptions<Run>): Promise<void> {
  // The result is the stored plan of the kept run, so that run must be one of the longer plan.
  let ofShorterPlan: Run | undefined;
  while (missesOf(candidate) === 0 && candidate.fails.of < CONFIRMING_RUNS) {
    if (needsMoreRepeats(candidate, options)) {
      candidate.plan = longer(candidate.plan, options);
      ofShorterPlan = candidate.run;
    }
    const owedCount = Math.max(RUNS_MIN - candidate.fails.of, candidate.run === ofShorterPlan ? 1 : 0);
    if (owedCount === 0 || !(await runOnceMore(candidate, options, owedCount))) return;
  }
}

function needsMoreRepeats<Run extends FailedRun>({ plan, run }: Candidate<Run>, options: ScenarioSearchOptions<Run>): boolean {
  const { safetyMs } = plan.phases;
  if (!options.plans.includes(plan) || longer(plan, options).phases.safetyMs <= safetyMs) return false;
  // If the violation ends the repeats, more of them cost a failing run nothing.
  return timelineOf(run.history).lastFaultMs < EARLY_SHARE * safetyMs || options.isLate(run);
}

/** Measures how often a plan fails that has missed before. */
async function countFailures<Run extends FailedRun>(candidate: Candidate<Run>, options: ScenarioSearchOptions<Run>): Promise<void> {
  while (candidate.fails.of < CONFIRMING_RUNS) {
    if (!(await runOnceMore(candidate, options))) return;
  }
}

function longer(plan: Plan, { loadMaxMs = Number.POSITIVE_INFINITY }: { readonly loadMaxMs?: Ms }): Plan {
  return withPhases(plan, { safetyMs: Math.min(LONGER_FACTOR * plan.phases.safetyMs, loadMaxMs) });
}
