/** The goals that only a cluster has. */
import { type Goal, goal, type Plan, worldNamed } from '../../../core/index.ts';
import { seesLinks } from '../../goals/activity.ts';
import type { LoadCounts } from '../../goals/load-counts.ts';

/** So many failures without a fault, and no success, are not bad luck. */
const FAILURES_MIN = 20;

/** One open goal for each kind of operation that has never succeeded. If no change succeeds at all, a goal of every run says that. */
export function operationGoals({ hasGoals }: Plan, { neverDone, okChanges }: LoadCounts): Goal[] {
  if (hasGoals !== true || okChanges === 0) return [];
  return [...(neverDone ?? [])].map(([f, errors]) => {
    const text = {
      what: `an operation ${f} succeeds`,
      test: `operations ${f}`,
      lack: `no ${f} succeeded, and ${errors.length} failed while no fault was active (${[...new Set(errors)].join(', ')})`,
      required: errors.length >= FAILURES_MIN,
      advice: `Let the client carry out ${f}, or name the others in \`operations\``,
    };
    return goal(text, false);
  });
}

/** Links that pass no proxy are not seen, and so have no goals that could say that they were never reset. */
export function unseenLinkGoals(plan: Plan): Goal[] {
  if (seesLinks(plan) || plan.system.nodes.length === 1) return [];
  const text = { what: 'connections between nodes are reset', test: 'resets between nodes', lack: 'the faults include no reset' };
  const advice = worldNamed(plan.world).startsNodes ? 'Add reset to the faults' : 'Test these in a run without --attach';
  return [goal({ ...text, required: false, advice }, false)];
}
