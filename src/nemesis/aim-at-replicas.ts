/** A role like `follower` may mean a node that stores none of the tested data, or that has no vote. A scenario would test nothing there. */
import { drawOrder, type FaultSpec, minorityOf, type NodeId, type Target } from '../core/index.ts';
import { roleIn } from './allowed-faults.ts';
import type { RunView } from './run-view.ts';
import { targetOfPartition } from './targets.ts';

const drawnRoles = ['one', 'follower', 'minority'];

/**
 * Replaces a role that leaves a choice by nodes that hold a replica. The stored plan then names them, so a replay affects the same nodes.
 */
export function aimedAtReplicas(spec: FaultSpec, id: string, view: RunView): FaultSpec {
  if ('from' in spec) return { ...spec, from: replicasFor(spec.from, id, view) ?? spec.from };
  const target = replicasFor(spec.kind === 'partition' ? targetOfPartition(spec) : spec.target, id, view);
  return target === undefined ? spec : { ...spec, target };
}

export function votingReplicas(nodes: readonly NodeId[], { replicas }: RunView): NodeId[] {
  return nodes.filter((node) => replicas.hasReplica(node) && replicas.isNonVoter?.(node) !== true);
}

/** Undefined if the target can stay as it is. */
function replicasFor(target: Target, id: string, view: RunView): Target | undefined {
  for (const service of view.services()) {
    const role = drawnRoles.find((each) => roleIn(service, each) === target);
    const replicas = votingReplicas(service.nodes, view);
    if (role === undefined || replicas.length === service.nodes.length) continue;
    const spared = role === 'follower' ? view.leaders() : [];
    const candidates = replicas.filter((node) => view.isUp(node) && !spared.includes(node));
    const count = role === 'minority' ? Math.max(1, minorityOf(replicas.length)) : 1;
    if (candidates.length > 0) return drawOrder(candidates, view.plan.seed, 'replicas', id).slice(0, count);
  }
  return undefined;
}
