/** What the crash of a node can have done to the answers of the system. A control counts only the wrong answers that it cannot explain. */
import {
  type CrashEvidence,
  defined,
  type FaultReport,
  faultKindOf,
  isClient,
  type Link,
  type NodeId,
  type Plan,
  type ResolvedSystem,
  servicePlanOf,
} from '../../core/index.ts';
import { durabilityOf } from '../plan/scenarios.ts';

export type CrashReach = Pick<CrashEvidence, 'dependents' | 'isTolerated'>;

interface EndedRun {
  readonly plan: Plan;
  readonly system: ResolvedSystem;
  readonly faults: readonly FaultReport[];
  readonly crashed: readonly NodeId[];
  /** The links that were used. Undefined if the run cannot see them. */
  readonly dialled: readonly Link[] | undefined;
}

export function reachOfCrash(node: NodeId, { plan, system, faults, crashed, dialled }: EndedRun): CrashReach {
  const wasKilled = faults.some(({ kind, target, state }) => state === 'in-force' && target.includes(node) && kills(kind));
  // A cluster that keeps its data in memory may survive the death of each node, but not that of several.
  const isLikeKill = wasKilled && crashed.every((other) => other === node);
  const isTolerated = isLikeKill || durabilityOf(system, plan) === true;
  return { ...defined({ dependents: dialled && dependentsOf(node, plan, dialled) }), ...(isTolerated && { isTolerated }) };
}

function kills(kind: string): boolean {
  const acts = faultKindOf(kind)?.acts;
  return acts?.on === 'processes' && (acts.how === 'kill' || acts.how === 'power-cut');
}

/**
 * A node depends on those that it dials. It also depends on other services that dial it, because they feed it. In an application that
 * holds for replicas too, because a finding does not cite the one that answered its query.
 */
function dependentsOf(node: NodeId, { system, workload }: Plan, dialled: readonly Link[]): NodeId[] | undefined {
  const links = dialled.filter(({ from }) => !isClient(from));
  const service = servicePlanOf(system, node);
  const called = links.filter(({ from }) => from === node).map(({ to }) => to);
  // A worker or a replica without a link must take part in a way that the run does not see, like a shared file.
  const isUnlinked = called.length === 0 && !links.some(({ to }) => to === node);
  if (isUnlinked && (service?.runs !== 'server' || service.nodes.length > 1)) return undefined;

  const fed = called.filter((other) => workload.invariants !== undefined || service?.nodes.includes(other) !== true);
  const dependents = new Set([node, ...fed]);
  for (const needed of dependents) {
    for (const { from, to } of links) if (to === needed) dependents.add(from);
  }
  return [...dependents];
}
