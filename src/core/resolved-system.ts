/**
 * A system as the harness sees it: a list of services. Code that needs a field asks `serviceOf` for the service of a node. A question about
 * the whole run is a function with a rule, like those below, and no rule may depend on the order of the services.
 */
import type { Attachment } from './attachment.ts';
import { faultKindOf } from './faults/kinds.ts';
import type { JsonObject } from './json.ts';
import { allTogether, majority, type WhoServes } from './links.ts';
import type { NodeId } from './operation.ts';
import { leadingService, type ServicePlan } from './services.ts';
import type { Timing } from './system.ts';
import type {
  ServiceClient,
  ServiceNodes,
  ServiceObservation,
  ServiceProbes,
  ServicePromises,
  SystemCatalog,
  SystemIdentity,
} from './system-fields.ts';

export interface ResolvedSystem extends SystemIdentity {
  /** Each comes after those that it needs. A flat module is one service. */
  readonly services: readonly [ResolvedService, ...ResolvedService[]];
  readonly catalog: SystemCatalog;
  /** Only with `--attach`: the running cluster. The other fields then describe the system as it can be tested there. */
  readonly attachment?: Attachment;
}

/** A group of like nodes. Its fields are complete, and grouped by the part of the harness that reads them. */
export interface ResolvedService {
  readonly name: string;
  readonly layout: ServiceLayout;
  readonly nodes: ServiceNodes;
  readonly clients: ServiceClient;
  readonly probes: ServiceProbes;
  readonly promises: ServicePromises;
  readonly observation: ServiceObservation;
}

/** The place of a service in its system. */
export interface ServiceLayout extends Omit<ServicePlan, 'name' | 'nodes'> {
  /** Absent if a suite chooses how many there are. All nodes of the run then belong to this service. */
  readonly nodes?: readonly NodeId[];
  /** The ports at which other nodes may dial its nodes. */
  readonly dialledPorts: readonly ('peer' | 'client' | 'status')[];
  /** The names by which faults can target its nodes, besides the general roles: `coordinator`, or `db` and `db.leader`. */
  readonly targets: readonly string[];
  /** The nodes on whose disks its shared volumes are. */
  readonly sharedDisks?: readonly NodeId[];
  readonly life?: ServiceLife;
  readonly naming?: ContainerNaming;
  /** Given if the service has a health check: the time limit of one run of it. */
  readonly healthTimeoutMs?: number;
}

/** What a Compose file says about when a container ends. */
export interface ContainerEnding {
  /** How often `restart` starts the program again in one boot of its node. Default: each time. */
  readonly restartsMax?: number;
  /** The time between the stop signal of a fault and SIGKILL. Default: the suite's `stopTimeout`. */
  readonly stopGraceMs?: number;
  /** Its standard input never ends. Shells and watchers exit when it does. */
  readonly hasOpenInput?: true;
}

/** The names that Compose gives to a service, besides its aliases. */
export interface ContainerNaming {
  /** One host name for each replica: `container_name`, or PROJECT-SERVICE-NUMBER. */
  readonly containers: readonly string[];
  /** Like PROJECT_default. Each host name also resolves with one of these as its domain. */
  readonly networks: readonly string[];
}

/** These host names, alone and in the domain of each network. */
export function withNetworks(names: readonly string[], naming: ContainerNaming | undefined): string[] {
  const qualified = naming?.networks.flatMap((network) => names.map((name) => `${name}.${network}`)) ?? [];
  return [...names, ...qualified];
}

/** What an image or a Compose file leaves open about a service, so that a run has to observe it. */
export interface ServiceLife extends ContainerEnding {
  /** Nothing says whether it is meant to keep running. */
  readonly mayFinish: boolean;
  /** Nothing says whether it opens its client port. */
  readonly assumesPort: boolean;
  /** Each of these that was once open must be open after the faults. The ports of peers are left out, because only a leader may open one. */
  readonly publishedPorts: readonly number[];
}

type WithServices = Pick<ResolvedSystem, 'services'>;

export function serviceOf({ services }: WithServices, node: NodeId): ResolvedService {
  return services.find(({ layout }) => layout.nodes?.includes(node)) ?? services[0];
}

/** The services whose nodes run during the load: all but the jobs. */
export function lastingServices({ services }: WithServices): ResolvedService[] {
  return services.filter(({ layout }) => layout.runs !== 'job');
}

/** The system in which the service of this node is a job, so that the others must serve without it. */
export function withJob(system: ResolvedSystem, node: NodeId): ResolvedSystem {
  const changed = (service: ResolvedService): ResolvedService =>
    service === serviceOf(system, node) ? { ...service, layout: { ...service.layout, runs: 'job' } } : service;
  const [first, ...others] = system.services;
  return { ...system, services: [changed(first), ...others.map(changed)] };
}

/** The nodes whose disks this node uses, beginning with itself. */
export function disksUsedBy(system: WithServices, node: NodeId): NodeId[] {
  return [...new Set([node, ...(serviceOf(system, node).layout.sharedDisks ?? [])])];
}

/** These nodes, and all that lose power with them: containers that share a disk are on one host. */
export function nodesPoweredWith(system: WithServices, nodes: readonly NodeId[]): NodeId[] {
  const hosts = lastingServices(system).flatMap(({ layout }) => (layout.nodes ?? []).map((node) => disksUsedBy(system, node)));
  const found = new Set(nodes);
  for (const node of found) for (const other of hosts.filter((host) => host.includes(node)).flat()) found.add(other);
  return [...found];
}

/** The services that get the load. A workload goes to one service; only actions can go to several. */
export function servicesWithClients({ services }: WithServices): ResolvedService[] {
  return services.filter(({ layout }) => layout.takesClients);
}

/** The nodes of every plan for this system. Undefined if a suite chooses them. */
export function fixedNodesOf(system: WithServices): NodeId[] | undefined {
  const nodes = lastingServices(system).flatMap(({ layout }) => layout.nodes ?? []);
  return nodes.length === 0 ? undefined : nodes;
}

/** The most nodes that a suite may choose. */
export function maxNodesOf({ services }: WithServices): number {
  return services.find(({ layout }) => layout.nodes === undefined)?.nodes.maxNodes ?? Number.POSITIVE_INFINITY;
}

/** The names by which faults can target nodes of this system, besides the general roles. */
export function targetsOf({ services }: WithServices): string[] {
  return services.flatMap(({ layout }) => layout.targets);
}

/** Whether nodes are programs of their own, not classes over `Env`. One such service needs the simulator of programs for all. */
export function runsPrograms({ services }: WithServices): boolean {
  return services.some(({ nodes }) => nodes.simulate === undefined);
}

/** The protocol of nodes that have no sockets. Such a service can reach no other one, so it is the only one of its system. */
export function stdioOf({ services }: WithServices): ServiceNodes['stdio'] {
  return services.find(({ nodes }) => nodes.stdio !== undefined)?.nodes.stdio;
}

/** Whether a power cut works without a separate disk. The nodes of a run share one kind of disk, so all must note what is durable. */
export function notesDurable(system: WithServices): boolean {
  return lastingServices(system).every(({ nodes }) => nodes.notesDurable === true);
}

/** The variables whose values are no secrets. The logs of all nodes are masked alike, so one service's word is enough. */
export function publicEnvOf({ services }: WithServices): string[] {
  return services.flatMap(({ nodes }) => nodes.publicEnv ?? []);
}

/** Whether the run has a trace: some nodes write one. */
export function isTraced({ services }: WithServices): boolean {
  return services.some(({ observation }) => observation.traced);
}

/** The kinds of events of which the run's trace has every occurrence: those that each service with a trace declares. */
export function fullyTracedKinds({ services }: WithServices): readonly string[] | undefined {
  const traced = services.filter(({ observation }) => observation.traced || observation.traceContains !== undefined);
  const [first, ...others] = traced.map(({ observation }) => observation.traceContains);
  return first?.filter((kind) => others.every((declared) => declared?.includes(kind)));
}

/** Whether some nodes report their roles in their status. */
export function readsStatus({ services }: WithServices): boolean {
  return services.some(({ observation }) => observation.readStatus !== undefined);
}

/** The name of the epochs that a run counts: those of the service that a plain `leader` means. */
export function leadingEpochName({ services }: WithServices): string | undefined {
  return leadingService(services.map(({ layout, observation }) => ({ ...layout, epochName: observation.epochName })))?.epochName;
}

/** The systems that a command knows: Faultline's own by name, those of the user's modules by the plan's `from`. */
export type Systems = ReadonlyMap<string, ResolvedSystem>;

/** Finds the system that a plan is for. No name looks like a path, so names and paths cannot be confused. */
export function findSystem(
  systems: Systems,
  { name, from }: { readonly name: string; readonly from?: string },
): ResolvedSystem | undefined {
  return systems.get(from ?? name);
}

/** The workload of a system if none is chosen; undefined if it has none of its own. */
export function defaultWorkloadOf({ catalog: { defaultWorkload, workloads } }: Pick<ResolvedSystem, 'catalog'>): string | undefined {
  return defaultWorkload ?? workloads?.[0]?.name;
}

/** Whether the system promises to survive this kind of fault with these settings. A fault may affect any service, so each must. */
export function isTolerated(system: WithServices, kind: string, settings: JsonObject): boolean {
  const { isUnnoticeable, damagesDisk, acts } = faultKindOf(kind) ?? {};
  if (acts?.on === 'load') return true;
  if (isUnnoticeable === true) return false;
  return lastingServices(system).every(
    ({ promises }) => promises.tolerates?.(kind, settings) ?? (promises.whoServes !== undefined || damagesDisk !== true),
  );
}

/** Whether the system promises to serve while nodes are down: each service says which of its nodes it needs. */
export function declaresWhoServes(system: WithServices): boolean {
  return lastingServices(system).every(({ promises }) => promises.whoServes !== undefined);
}

/**
 * Which nodes must be able to serve with these settings. Several services serve if each of them does, with the first group of each. The
 * `majority` of a single service is returned itself, so that messages can name it.
 */
export function whoServesWith(system: WithServices, settings: JsonObject): WhoServes {
  const ofService = ({ promises: { whoServes = allTogether } }: ResolvedService): WhoServes =>
    whoServes === majority ? majority : (view) => whoServes(view, settings);
  if (system.services.length === 1) return ofService(system.services[0]);
  return ({ nodes, up, cuts }) => {
    const groups = lastingServices(system).map((service) => {
      const has = (node: string): boolean => service.layout.nodes?.includes(node) === true;
      const view = { nodes: nodes.filter(has), up: up.filter(has), cuts: cuts.filter(({ from, to }) => has(from) || has(to)) };
      return ofService(service)(view)[0];
    });
    return groups.includes(undefined) ? [] : [groups.flatMap((group) => group ?? [])];
  };
}

/** A system that does not say how quickly it reacts is treated as slow. */
export const defaultTiming: Timing = { roundMs: 100, failoverMs: [500, 1000] };

/** How quickly a system reacts with these settings. */
export function timingOf(system: WithServices | undefined, settings: JsonObject): Timing {
  return (system && declaredTimingOf(system, settings)) ?? defaultTiming;
}

/** Bounds must suit every service, so the one with the longest failover decides, and among equals the one with the longest round. */
export function declaredTimingOf(system: WithServices, settings: JsonObject): Timing | undefined {
  const declared = lastingServices(system).flatMap(({ promises }) => promises.timing?.(settings) ?? []);
  return declared.sort((a, b) => b.failoverMs[1] - a.failoverMs[1] || b.roundMs - a.roundMs || b.failoverMs[0] - a.failoverMs[0])[0];
}
