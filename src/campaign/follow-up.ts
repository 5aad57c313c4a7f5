/**
 * A node that never starts again ends a run, and hides the points that would have come later. So a search goes on with another run of
 * that scenario, which leaves out the faults that were tried. Its plan lists them, so the stored plan repeats it.
 */
import { type Plan, type RunSummary, sequenceOf } from '../core/index.ts';
import { laterSeedOfSameKind } from './explore/index.ts';
import type { PlannedRun } from './planned-runs.ts';

/** A run has ended early if its last attempt began within this share of its time limit. */
const EARLY_SHARE = 0.9;

/** `runOf` plans the run of a seed. `commandOf` is the command that runs a stored plan, given the folder of its run. */
export function withFollowUps(run: PlannedRun, runOf: (seed: number) => PlannedRun, commandOf: (dir: string) => string): PlannedRun {
  const { plan } = run.expansion;
  return {
    ...run,
    followUp(ended) {
      const triedPoints = pointsTriedIn(plan, ended);
      const next = triedPoints === undefined ? undefined : runOf(laterSeedOfSameKind(plan.seed));
      const aims = next && sequenceOf(next.expansion.plan);
      if (triedPoints === undefined || next === undefined || aims?.watchesFiles !== true) return undefined;
      const expansion = { ...next.expansion, plan: { ...next.expansion.plan, aims: { ...aims, triedPoints } } };
      const reproduce: PlannedRun['reproduce'] = (dir) => (dir === undefined ? next.reproduce(dir) : commandOf(dir));
      return withFollowUps({ ...next, expansion, reproduce }, runOf, commandOf);
    },
  };
}

/** Undefined if the run has had its whole time, or has tried nothing new, so that another one would end in the same way. */
function pointsTriedIn(plan: Plan, { scenarios = [] }: RunSummary): Record<string, readonly string[]> | undefined {
  const results = scenarios.filter(({ points }) => (points?.tried.length ?? 0) > 0);
  const lastMs = Math.max(0, ...results.flatMap(({ spans }) => spans.map(({ fromMs }) => fromMs)));
  if (results.length === 0 || lastMs > EARLY_SHARE * plan.phases.safetyMs) return undefined;
  const triedPoints = { ...sequenceOf(plan)?.triedPoints };
  for (const { placeName = '', points } of results) triedPoints[placeName] = [...(triedPoints[placeName] ?? []), ...(points?.tried ?? [])];
  return triedPoints;
}
