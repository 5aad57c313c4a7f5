/** A system as the harness sees it: services whose fields are complete, and grouped by the part of the harness that reads them. */
import { faultKindOf } from './faults/kinds.ts';
import type { JsonObject } from './json.ts';
import { allTogether, majority, type WhoServes } from './links.ts';
import type { NodeId } from './operation.ts';
import type { ServicePlan } from './services.ts';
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

/** Its groups describe the nodes of all services together. What differs from node to node is only in the services: see `serviceOf`. */
export interface ResolvedSystem extends SystemIdentity {
  /** Each comes after those that it needs. A system whose nodes are all alike has one. */
  readonly services: readonly [ResolvedService, ...ResolvedService[]];
  readonly nodes: Omit<ServiceNodes, 'launch' | 'setUp' | 'bootstrap' | 'sidecars' | 'stopSignal'>;
  readonly clients: ServiceClient;
  readonly probes: Omit<ServiceProbes, 'status' | 'ready'>;
  readonly promises: ServicePromises;
  readonly observation: Omit<ServiceObservation, 'readStatus' | 'readLog' | 'logPatterns'>;
  readonly catalog: SystemCatalog;
}

/** A group of like nodes. */
export interface ResolvedService {
  readonly name: string;
  /** Absent for a system that is not described as services. */
  readonly layout?: ServicePlan;
  readonly nodes: ServiceNodes;
  readonly clients: ServiceClient;
  readonly probes: ServiceProbes;
  readonly promises: ServicePromises;
  readonly observation: ServiceObservation;
}

export function serviceOf({ services }: Pick<ResolvedSystem, 'services'>, node: NodeId): ResolvedService {
  return services.find(({ layout }) => layout?.nodes.includes(node)) ?? services[0];
}

/** The nodes and services of every plan for this system. Undefined if a suite chooses the nodes. */
export function layoutOf({ services }: Pick<ResolvedSystem, 'services'>): { nodes: NodeId[]; services: ServicePlan[] } | undefined {
  const layouts = services.flatMap(({ layout }) => layout ?? []);
  return layouts.length === 0
    ? undefined
    : { nodes: layouts.flatMap(({ runs, nodes }) => (runs === 'job' ? [] : nodes)), services: layouts };
}

/** Whether some nodes report their roles in their status. */
export function readsStatus({ services }: Pick<ResolvedSystem, 'services'>): boolean {
  return services.some(({ observation }) => observation.readStatus !== undefined);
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

/** A system, or one of its services. */
type Promising = Pick<ResolvedService, 'promises'>;

/** Whether the system promises to survive this kind of fault with these settings: see `tolerates`. */
export function isTolerated({ promises: { tolerates, whoServes } }: Promising, kind: string, settings: JsonObject): boolean {
  if (faultKindOf(kind)?.isUnnoticeable === true) return false;
  return tolerates?.(kind, settings) ?? (whoServes !== undefined || faultKindOf(kind)?.damagesDisk !== true);
}

/** Which nodes must be able to serve with these settings. `majority` is returned itself, so that messages can name it. */
export function whoServesWith({ promises: { whoServes = allTogether } }: Promising, settings: JsonObject): WhoServes {
  return whoServes === majority ? majority : (view) => whoServes(view, settings);
}

/** How quickly a system reacts with these settings; a system without `timing` is treated as slow. */
export function timingOf({ promises }: Promising, settings: JsonObject): Timing {
  return promises.timing?.(settings) ?? { roundMs: 100, failoverMs: [500, 1000] };
}
