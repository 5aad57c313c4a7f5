/** The services of a system as a plan stores them, and the invariants of an application. */
import type { Json } from './json.ts';
import type { NodeId } from './operation.ts';
import type { Ms } from './time.ts';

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
  /** Set for an image without volumes, which a power cut cannot strike. */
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

/** The nodes of all services that get the load. */
export function nodesForClients(system: WithServices): readonly NodeId[] {
  return servicesOf(system).flatMap(({ nodes, takesClients }) => (takesClients ? nodes : []));
}

/** The nodes that a cluster runs. */
export function nodesWithJobs(system: WithServices): NodeId[] {
  return [...system.nodes, ...servicesOf(system).flatMap((service) => (service.runs === 'job' ? service.nodes : []))];
}

/** The variables of the environment that the Compose file of these services has used. */
export function variablesOf(services: readonly Pick<ServicePlan, 'variables'>[]): string[] {
  return [...new Set(services.flatMap(({ variables = [] }) => variables))].sort();
}

/** A rule about the data of an application. The operations `f` of the history are its queries. */
export interface InvariantPlan {
  readonly name: string;
  readonly f: string;
  /** `always` and `eventually`: the query lists the rows that break the rule. `once`: it lists the ids of `action`, one for each effect. */
  readonly kind: 'once' | 'always' | 'eventually';
  readonly action?: string;
  /** How long after the faults the query may show the same missing ids or rows. */
  readonly withinMs: Ms;
}

/** The argument of a query after the faults. During the load it is null. */
export type FinalQuery = {
  /** For a query that is made for each id: the ids that it covers. */
  readonly ids?: readonly number[];
  /** For how long earlier queries have shown no progress, and how many ids or rows were left then. */
  readonly waitedMs: Ms;
  readonly left?: number;
  /** How often any query of the run had seen progress by then. */
  readonly progress?: number;
};

/** `rows`: the first few of `count`, or for `once` all ids as text. */
export type QueryAnswer = {
  readonly count: number;
  readonly rows: readonly Json[];
  /** For a query that is made for each id: what it gave for an id that was never sent. */
  readonly control?: string;
  /** The answers only say whether an id has an effect, so they cannot show a duplicate. */
  readonly isUncounted?: true;
  /** A statement before the last result set gave a row, which was not checked. */
  readonly hasSetUp?: true;
  /** The answer has two readings with different verdicts. This is the end of a sentence about the query, which says how to settle it. */
  readonly doubt?: string;
};

/**
 * Whether the missing ids are the newest ones, as with effects that are still on their way. Calls overlap, so a few found ids may be newer.
 */
export function areNewest(missing: readonly number[], found: Iterable<Json>): boolean {
  const oldest = missing.reduce((least, id) => Math.min(least, id), Number.POSITIVE_INFINITY);
  return [...found].filter((id) => Number(id) > oldest).length <= missing.length * OVERTAKING_SHARE;
}

const OVERTAKING_SHARE = 0.2;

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
