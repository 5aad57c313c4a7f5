/**
 * Removes whole scenarios from a simulated run. A scenario chooses its own targets and times, so it still works without those before it,
 * which fixed steps seldom do. But it meets other elections and operations then, so each candidate gets several seeds.
 */
import type { Plan, ResolvedSystem, ScenarioRef } from '../../core/index.ts';
import { withScenarioSequence } from '../../run/index.ts';
import { withPhases } from './plan-edits.ts';
import { ddmin, type Search } from './search.ts';
import { type Evidence, rankSuspects, sequenceUntilSuspect } from './suspects.ts';

/** By the rank of the suspect. */
const SEEDS_OF_SUSPECTS: readonly number[] = [16, 8, 8, 4];
const SEEDS_OF_SEQUENCES = 4;

/** Tries the suspects alone, and then ever more of the scenarios before the finding. */
export async function reduceScenarios(search: Search, evidence: Evidence, system: ResolvedSystem): Promise<void> {
  const original = search.best;
  const attempt = (sequence: readonly ScenarioRef[], seedCount: number): Promise<boolean> =>
    search.attemptAny(withSeeds(withScenarioSequence(original, sequence, system), seedCount));

  const suspects = rankSuspects(evidence);
  for (const [rank, seedCount] of SEEDS_OF_SUSPECTS.entries()) {
    if (await attempt(suspects.slice(rank, rank + 1), seedCount)) return;
  }

  const all = sequenceUntilSuspect(evidence);
  for (let count = 2; count / 2 < all.length; count *= 2) {
    const sequence = all.slice(-count);
    if (!(await attempt(sequence, SEEDS_OF_SEQUENCES))) continue;
    await ddmin(
      sequence,
      (kept) => attempt(kept, SEEDS_OF_SEQUENCES),
      () => search.stopped,
    );
    return;
  }
}

/** Without a time limit, the scenarios end as soon as the last one is triggered. Some bugs need the state that repeats build up. */
function* withSeeds(plan: Plan | undefined, count: number): Generator<Plan> {
  if (plan === undefined) return;
  const once = withPhases(plan, { safetyMs: 1 });
  const seeds = Array.from({ length: count }, (_, i) => (i === 0 ? plan.seed : i));
  for (const seed of seeds) yield { ...once, seed };
  for (const seed of seeds.slice(0, count / 4)) yield { ...plan, seed };
}
