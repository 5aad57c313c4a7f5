/** The services of a system as a plan stores them. */
import type { NodeId } from './operation.ts';

/** A named group of like nodes. */
export interface ServicePlan {
  readonly name: string;
  /** `db-1`, `db-2`. The node of a job is not among the nodes of the plan: it has ended before the load begins. */
  readonly nodes: readonly NodeId[];
  /** The services that it dials. They start before it. */
  readonly needs: readonly string[];
  /** A `worker` listens on no port. A `job` runs once, and must exit with 0. */
  readonly runs: 'server' | 'worker' | 'job';
  readonly takesClients: boolean;
  /** Whether its nodes report which of them leads. */
  readonly hasLeader: boolean;
  /** Set for an image without volumes, which a power cut cannot affect. */
  readonly isDiskless?: true;
  /** The variables of the environment that its Compose file has used. */
  readonly variables?: readonly string[];
}

interface WithServices {
  readonly nodes: readonly NodeId[];
  readonly services?: readonly ServicePlan[] | undefined;
}

/** The services of a plan. A plan that lists none has one without a name, to which all its nodes belong. */
export function servicesOf({ nodes, services }: WithServices): readonly ServicePlan[] {
  return services ?? [{ name: '', nodes, needs: [], runs: 'server', takesClients: true, hasLeader: true }];
}

export function servicePlanOf(system: WithServices, node: NodeId): ServicePlan | undefined {
  return servicesOf(system).find(({ nodes }) => nodes.includes(node));
}

/** The nodes of the services that this node dials. */
export function nodesNeededBy(system: WithServices, node: NodeId): NodeId[][] {
  const { needs = [] } = servicePlanOf(system, node) ?? {};
  return servicesOf(system)
    .filter(({ name, runs }) => runs !== 'job' && needs.includes(name))
    .map(({ nodes }) => [...nodes]);
}

/** This node, those that it dials, those that they dial, and so on. */
export function withAllNeeded(system: WithServices, node: NodeId): Set<NodeId> {
  const all = new Set([node]);
  for (const each of all) for (const needed of nodesNeededBy(system, each).flat()) all.add(needed);
  return all;
}

/** The nodes of all services that get the load. */
export function nodesForClients(system: WithServices): readonly NodeId[] {
  return servicesOf(system).flatMap(({ nodes, takesClients }) => (takesClients ? nodes : []));
}

/** The nodes that a cluster runs. */
export function nodesWithJobs(system: WithServices): NodeId[] {
  return [...system.nodes, ...servicesOf(system).flatMap((service) => (service.runs === 'job' ? service.nodes : []))];
}

/** The variables of the environment that the Compose file of these services has used. */
export function composeVariableNames(services: readonly Pick<ServicePlan, 'variables'>[]): string[] {
  return [...new Set(services.flatMap(({ variables = [] }) => variables))].sort();
}

/** Whether a system is described by a YAML file, and not by a module. */
export function isYamlPath(path: string): boolean {
  return /\.(?:ya?ml|json)$/i.test(path);
}

/**
 * The service whose leader a plain `leader` means: one that clients use, or else the last one with a leader. A service comes after those
 * that it needs, and otherwise in the order of the names.
 */
export function leadingService<Service extends Pick<ServicePlan, 'hasLeader' | 'takesClients'>>(
  services: readonly Service[],
): Service | undefined {
  const led = services.filter(({ hasLeader }) => hasLeader);
  return led.find(({ takesClients }) => takesClients) ?? led.at(-1);
}
