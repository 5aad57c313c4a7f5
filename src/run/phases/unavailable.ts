/** Whether so many nodes are lost that the others cannot serve even in theory. A run reports that, but it is no finding. */
import type { Cluster } from '../../cluster/index.ts';
import { type CheckerResult, type CorePlan, isJsonObject, majority, type NodeId, type WhoServes } from '../../core/index.ts';

/** Each note about such a cluster begins with these words. */
const UNAVAILABLE = 'unavailable as expected';

interface Losses {
  /** Every node of the plan. */
  readonly nodes: readonly NodeId[];
  /** Nodes that can never start again, and why. Nodes that are only down are not included. */
  readonly lost: ReadonlyMap<NodeId, string>;
}

/**
 * Returns why the healed cluster cannot serve in theory: so many nodes can never run again that the others need not serve. Undefined if it
 * can serve: a cluster that does not is stuck. If a majority is intact, lost nodes are no excuse, however many they are.
 */
export function whyNoRecovery({ nodes, lost }: Losses, whoServes: WhoServes = majority): string | undefined {
  const fit = nodes.filter((node) => !lost.has(node));
  if (whoServes({ nodes, up: fit, cuts: [] }).length > 0) return undefined;
  const left = whoServes === majority ? `are no majority of ${nodes.length}` : 'need not serve without the others';
  return `${UNAVAILABLE}: ${describeLost(nodes, lost)}; the ${fit.length} left ${left}`;
}

/** Returns why the majority cannot serve in theory. Only its nodes that can run, and the links between them that are not cut, count. */
export function whyNoMajority({ nodes, lost }: Losses, core: CorePlan, whoServes: WhoServes = majority): string | undefined {
  const members = majorityNodes(nodes, core);
  const fit = members.filter((node) => !lost.has(node));
  if (whoServes({ nodes, up: fit, cuts: core.cuts }).length > 0) return undefined;
  const gone = describeLost(members, lost);
  const cut = core.cuts.length === 0 ? '' : ' that keeps every link among its own';
  const left = whoServes === majority ? `holds no majority of ${nodes.length}${cut}` : 'need not serve without the others';
  return `${UNAVAILABLE} in the majority phase: ${gone === '' ? 'no node is lost' : gone}; what is left of the majority (${fit.join(', ') || 'nothing'}) ${left}`;
}

/** All nodes except those that the plan stops for the majority phase. */
export function majorityNodes(nodes: readonly NodeId[], core: CorePlan): NodeId[] {
  return nodes.filter((node) => !core.stops.some((stop) => stop.node === node));
}

/** The result of a run whose nodes cannot converge in theory: valid, with the reason. */
export function unavailableResult(why: string): CheckerResult {
  return { verdict: 'valid', reason: why, findings: [], data: { state: 'unavailable' } };
}

export function isUnavailable(liveness: CheckerResult | undefined): boolean {
  return isJsonObject(liveness?.data) && liveness.data['state'] === 'unavailable';
}

function describeLost(nodes: readonly NodeId[], lost: ReadonlyMap<NodeId, string>): string {
  return nodes.flatMap((node) => (lost.has(node) ? [`${node} can never start again (${lost.get(node)})`] : [])).join(', ');
}

/** Maps each node that can never start again to the reason. */
export function lostNodes(cluster: Cluster, nodes: readonly NodeId[]): ReadonlyMap<NodeId, string> {
  const lost = new Map<NodeId, string>();
  for (const node of nodes) {
    const why = cluster.lost(node);
    if (why !== undefined) lost.set(node, why);
  }
  return lost;
}
