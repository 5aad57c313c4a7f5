/**
 * Looks for scenarios that repeat a failure on real processes. A scenario finds the leader itself and waits for what the nodes do, so it is
 * a more dependable test than faults at fixed times. A miss is answered with more repeats in each run, not with a smaller plan.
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

export interface ScenarioSearchOptions<Run extends FailedRun>
  extends Pick<RepeatedSearchOptions<Run>, 'runPlan' | 'discard' | 'progress' | 'now'> {
  /** The most likely one comes first. */
  readonly plans: readonly Plan[];
  /** No plan is lengthened beyond this time limit. Default: no bound. */
  readonly loadMaxMs?: Ms;
  /** A plan that has always failed is not run again if that would end after this time. */
  readonly countUntilMs: Ms;
  /** Whether the failure came only in the later half of the run's repeats, so that the next run might miss it. */
  readonly isLate: (run: Run) => boolean;
  /** Called in place of `progress` if the first run of a plan has not failed. */
  readonly missed: () => void;
}

/** A plan is run at least this often, however long that takes. */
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
      await count(best, () => false, options.now(), options);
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
    const fromMs = options.now();
    const run = await firstRun(plan, options);
    if (run === 'missed') options.missed();
    if (run === 'missed' || run === 'not-run') continue;
    const isUsual = options.plans.includes(plan);
    // If the violation ends the repeats, more of them cost a failing run nothing, and this run is also one of the longer plan.
    const isLengthened = isUsual && timelineOf(run.history).lastFaultMs < EARLY_SHARE * plan.phases.safetyMs;
    const candidate = { plan: isLengthened ? longer(plan, options) : plan, run, fails: { count: 1, of: 1 } };
    failed.push(candidate);
    const isTooShort = (): boolean => missesOf(candidate) > 0 || (isUsual && !isLengthened && options.isLate(candidate.run));
    await count(candidate, isTooShort, fromMs, options);
    if (!isTooShort()) return candidate;
    // After a miss, one short run may show that the next suspect suits the bug better.
    if (failed.length <= RETRIES_MAX) queue.splice(Math.min(1, missesOf(candidate)), 0, longer(candidate.plan, options));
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

function longer(plan: Plan, { loadMaxMs = Number.POSITIVE_INFINITY }: { readonly loadMaxMs?: Ms }): Plan {
  return withPhases(plan, { safetyMs: Math.min(LONGER_FACTOR * plan.phases.safetyMs, loadMaxMs) });
}

/** `fromMs`: when the last run began. */
async function count<Run extends FailedRun>(
  candidate: Candidate<Run>,
  isRejected: () => boolean,
  fromMs: Ms,
  options: ScenarioSearchOptions<Run>,
): Promise<void> {
  const { now, countUntilMs, progress } = options;
  progress(candidate);
  let lastBeganMs = fromMs;
  while (candidate.fails.of < CONFIRMING_RUNS && !isRejected()) {
    const nextEndsMs = now() + (now() - lastBeganMs);
    if (missesOf(candidate) === 0 && candidate.fails.of >= RUNS_MIN && nextEndsMs > countUntilMs) return;
    lastBeganMs = now();
    if (!(await runOnceMore(candidate, options))) return;
  }
}
