/** The nodes that a control may restart to see whether a list can grow. */
import { type Link, type NodeId, nodesNeededBy, type Plan, type ResolvedSystem, serviceOf, servicesOf } from '../../../core/index.ts';

/**
 * `queried`: the services that answer the queries. They may hold the lists, and so may all that they dial.
 * Of the other services, only one that dials something can feed a list.
 */
export function feedersOf(queried: readonly string[], planned: Plan['system'], system: ResolvedSystem, links: readonly Link[]): NodeId[] {
  const dialledBy = (node: NodeId): NodeId[] => {
    const seen = links.filter(({ from }) => from === node).map(({ to }) => to);
    return [...nodesNeededBy(planned, node).flat(), ...seen];
  };
  const services = servicesOf(planned).filter(({ runs }) => runs !== 'job');
  const holders = new Set(services.flatMap(({ name, nodes }) => (queried.includes(name) ? nodes : [])));
  if (holders.size === 0) return [];
  // A set also visits what is added while it is being visited.
  for (const holder of holders) for (const dialled of dialledBy(holder)) holders.add(dialled);

  // A node that does not stop in time is killed.
  const toleratesRestart = (node: NodeId): boolean =>
    ['restart', 'kill'].every((kind) => serviceOf(system, node).promises.tolerates?.(kind, planned.config) !== false);
  const dialsOthers = (nodes: readonly NodeId[]): boolean => nodes.flatMap(dialledBy).some((dialled) => !nodes.includes(dialled));
  const feeders = services.filter(({ nodes }) => dialsOthers(nodes) && nodes.every((node) => !holders.has(node) && toleratesRestart(node)));
  return feeders.flatMap(({ nodes }) => nodes);
}
