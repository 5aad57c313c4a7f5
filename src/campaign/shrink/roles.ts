/** Real nodes elect other leaders in each run, so a fault that names its nodes hits the right ones only by chance. */
import type { FaultStep, HistoryEvent, LinkEnd, Ms, NodeId, Plan } from '../../core/index.ts';
import { withFaults } from './plan-edits.ts';
import { phaseOf, timelineOf } from './search.ts';
import type { Election } from './story.ts';

/** The run in which the nodes had their roles. */
export interface LedRun {
  readonly plan: Plan;
  readonly history: readonly HistoryEvent[];
  readonly elections: readonly Election[];
}

/**
 * Replaces named nodes by the roles that they had in that run when the fault began. A follower that an earlier fault has affected becomes a
 * reference to that fault. The faults of an application name services already.
 */
export function withRoles(plan: Plan, run: LedRun): Plan {
  if (plan.system.services !== undefined) return plan;
  const { steps } = timelineOf(run.history);
  const loadFromMs = phaseStartMs('safety', run.history) ?? 0;
  const faults = plan.faults.map((step): FaultStep => {
    const original = run.plan.faults.find(({ id }) => id === step.id);
    const beganMs = steps.get(step.id)?.beganMs;
    const leader = beganMs === undefined ? undefined : leaderAt(loadFromMs + beganMs, run.elections);
    if (original === undefined || beganMs === undefined || leader === undefined) return step;
    const earlier = [...steps].filter(([id, times]) => times.beganMs < beganMs && plan.faults.some((each) => each.id === id));
    const moment = { nodes: plan.system.nodes, leader, earlier };
    if ('from' in step && 'from' in original) {
      const from = inferTargetRole(original.from, moment) ?? step.from;
      const to = inferTargetRole(original.to, moment) ?? step.to;
      // Both ends could become the same node.
      return from === 'follower' && to === 'follower' ? step : { ...step, from, to };
    }
    const target = 'target' in original ? inferTargetRole(original.target ?? [], moment) : undefined;
    return target === undefined || 'from' in step ? step : { ...step, target };
  });
  return withFaults(plan, faults);
}

interface Moment {
  readonly nodes: readonly NodeId[];
  readonly leader: NodeId;
  /** The faults of the plan that have begun before, by id. */
  readonly earlier: readonly (readonly [id: string, { readonly target: readonly string[] }])[];
}

/** Undefined if the target names no nodes, or if no role means just them. */
function inferTargetRole(target: LinkEnd, { nodes, leader, earlier }: Moment): string | undefined {
  const named = [target].flat().filter((name) => nodes.includes(name));
  if (named.length === 0) return undefined;
  if (named.length === 1 && named[0] === leader) return 'leader';
  if (named.length === nodes.length - 1 && !named.includes(leader)) return 'followers';
  const same = earlier.find(([, injected]) => injected.target.toSorted().join() === named.toSorted().join());
  if (same !== undefined) return `@${same[0]}`;
  return named.length === 1 ? 'follower' : undefined;
}

/** Notes it in the plan if the majority phase of the run did without the leader. */
export function withRoleInMajorityPhase({ plan, history, elections }: LedRun): Plan {
  const fromMs = phaseStartMs('core', history);
  const leader = fromMs === undefined ? undefined : leaderAt(fromMs, elections);
  if (plan.core?.stops.some(({ node }) => node === leader) !== true) return plan;
  return { ...plan, core: { ...plan.core, stopsLeader: true } };
}

function leaderAt(atMs: Ms, elections: readonly Election[]): NodeId | undefined {
  return elections.findLast((election) => election.atMs <= atMs)?.node;
}

function phaseStartMs(phase: string, history: readonly HistoryEvent[]): Ms | undefined {
  const event = history.find((each) => phaseOf(each) === phase);
  return event === undefined ? undefined : event.time / 1e6;
}
