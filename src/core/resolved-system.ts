/** A system as the harness sees it: services whose fields are complete, and grouped by the part of the harness that reads them. */
import { faultKindOf } from './faults/kinds.ts';
import type { JsonObject } from './json.ts';
import { allTogether, majority, type WhoServes } from './links.ts';
import type { Timing } from './system.ts';
import type {
  ServiceClient,
  ServiceNodes,
  ServiceObservation,
  ServiceProbes,
  ServicePromises,
  System,
  SystemCatalog,
  SystemIdentity,
} from './system-fields.ts';

export interface ResolvedSystem extends SystemIdentity {
  /** The first one takes clients. A system whose nodes are all alike has one service. */
  readonly services: readonly [ResolvedService, ...ResolvedService[]];
  readonly catalog: SystemCatalog;
}

/** A group of like nodes. */
export interface ResolvedService {
  readonly name: string;
  readonly nodes: ServiceNodes;
  readonly client: ServiceClient;
  readonly probes: ServiceProbes;
  readonly promises: ServicePromises;
  readonly observation: ServiceObservation;
}

/** The systems that a command knows: Faultline's own by name, those of the user's modules by the plan's `from`. */
export type Systems = ReadonlyMap<string, System>;

/** Finds the system that a plan is for. No name looks like a path, so names and paths cannot be confused. */
export function findSystem(systems: Systems, { name, from }: { readonly name: string; readonly from?: string }): System | undefined {
  return systems.get(from ?? name);
}

/** The workload of a system if none is chosen; undefined if it has none of its own. */
export function defaultWorkloadOf({ defaultWorkload, workloads }: SystemCatalog): string | undefined {
  return defaultWorkload ?? workloads?.[0]?.name;
}

/** Whether the system promises to survive this kind of fault with these settings: see `tolerates`. */
export function isTolerated({ tolerates, whoServes }: ServicePromises, kind: string, settings: JsonObject): boolean {
  if (faultKindOf(kind)?.isUnnoticeable === true) return false;
  return tolerates?.(kind, settings) ?? (whoServes !== undefined || faultKindOf(kind)?.damagesDisk !== true);
}

/** Which nodes must be able to serve with these settings. `majority` is returned itself, so that messages can name it. */
export function whoServesWith({ whoServes = allTogether }: ServicePromises, settings: JsonObject): WhoServes {
  return whoServes === majority ? majority : (view) => whoServes(view, settings);
}

/** How quickly a system reacts with these settings; a system without `timing` is treated as slow. */
export function timingOf(promises: ServicePromises, settings: JsonObject): Timing {
  return promises.timing?.(settings) ?? { roundMs: 100, failoverMs: [500, 1000] };
}
