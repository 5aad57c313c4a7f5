/**
 * Looks for scenarios that repeat a failure on real processes. A scenario finds the leader itself and waits for what the nodes do, so it is
 * a more dependable test than faults at fixed times. A miss is answered with more repeats in each run, not with a smaller plan.
 */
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

export interface ScenarioSearchOptions<Run extends FailedRun>
  extends Pick<RepeatedSearchOptions<Run>, 'runPlan' | 'discard' | 'progress' | 'now'> {
  /** The most likely one comes first. */
  readonly plans: readonly Plan[];
  /** A plan that has always failed is not run again if that would end after this time. */
  readonly countUntilMs: Ms;
}

/** A plan is run at least this often, however long that takes. */
const RUNS_MIN = 3;
const LONGER_FACTOR = 3;

/** Returns the first plan that always fails, or else the one that fails most often. The runs of all others are discarded. */
export async function searchScenarios<Run extends FailedRun>(options: ScenarioSearchOptions<Run>): Promise<Candidate<Run> | undefined> {
  const { plans, runPlan, discard } = options;
  const failed: Candidate<Run>[] = [];
  let best: Candidate<Run> | undefined;
  const isDependable = async (plan: Plan): Promise<boolean | 'never-failed'> => {
    const fromMs = options.now();
    const run = await runPlan(plan, RUNS_MIN);
    if (run === 'missed' || run === 'not-run') return 'never-failed';
    const candidate = { plan, run, fails: { count: 1, of: 1 } };
    failed.push(candidate);
    await count(candidate, 0, fromMs, options);
    return missesOf(candidate) === 0;
  };

  try {
    for (const plan of plans) {
      let result = await isDependable(plan);
      if (result === false) result = await isDependable(longer(plan));
      if (result !== true) continue;
      best = failed.at(-1);
      return best;
    }
    const likeliest = failed.length === 0 ? undefined : failed.reduce(moreDependable);
    if (likeliest !== undefined) await count(likeliest, CONFIRMING_RUNS, options.now(), options);
    best = likeliest;
    return best;
  } finally {
    for (const { run } of failed.filter((candidate) => candidate !== best)) discard(run);
  }
}

export function longer(plan: Plan): Plan {
  return withPhases(plan, { safetyMs: LONGER_FACTOR * plan.phases.safetyMs });
}

/** `fromMs`: when the last run began. */
async function count<Run extends FailedRun>(
  candidate: Candidate<Run>,
  missesMax: number,
  fromMs: Ms,
  options: ScenarioSearchOptions<Run>,
): Promise<void> {
  const { now, countUntilMs, progress } = options;
  progress(candidate);
  let lastBeganMs = fromMs;
  while (candidate.fails.of < CONFIRMING_RUNS && missesOf(candidate) <= missesMax) {
    const nextEndsMs = now() + (now() - lastBeganMs);
    if (missesOf(candidate) === 0 && candidate.fails.of >= RUNS_MIN && nextEndsMs > countUntilMs) return;
    lastBeganMs = now();
    if (!(await runOnceMore(candidate, options))) return;
  }
}
