/** The nodes through which the work of one call has passed. A finding names only faults that affected these, or their links. */
import { type NodeId, nodesNeededBy, type Plan, servicesOf } from '../../src/core/index.ts';

/** These are the nodes that got the call, those that they need, the workers that take work from any of them, and what the workers need. */
export function nodesOnPath({ system }: Plan, called: readonly NodeId[]): Set<NodeId> {
  const path = new Set(called);
  const workers = servicesOf(system).flatMap(({ runs, nodes }) => (runs === 'worker' ? nodes : []));
  // A set also visits what is added while it is being visited.
  for (const node of path) {
    for (const needed of nodesNeededBy(system, node).flat()) path.add(needed);
    for (const worker of workers) if (nodesNeededBy(system, worker).flat().includes(node)) path.add(worker);
  }
  return path;
}
