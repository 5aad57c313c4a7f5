/** The places that goals name: services, and the links between them that are seen in use. */
import { type Ms, type NodeId, type Plan, placeOfLink, type ServicePlan, servicesOf } from '../../core/index.ts';
import type { Activity } from './activity.ts';

/** A reset waits for a request, so it can be aimed only at a link that has one this often. */
const BUSY_GAP_MAX_MS: Ms = 2000;
const FEW_ROUND_TRIPS = 7;
const ROUND_TRIPS_MAX = 100;

/** All connections that nodes of one service have dialled to nodes of another one, or of the same. */
export interface ServiceLink {
  readonly from: ServicePlan;
  readonly to: ServicePlan;
  readonly place: string;
  /** Requests and pushes so far. */
  readonly useCount: number;
  /** The mean time between two requests. */
  readonly gapMs: Ms;
  readonly isBusy: boolean;
  /** How many requests one operation of a client causes, as seen before the first fault; 1 if that is unknown. */
  readonly roundTrips: number;
  readonly hasReplies: boolean;
}

const lasting = new WeakMap<Plan['system'], readonly ServicePlan[]>();

/** Each call for one plan returns the same objects. */
export function lastingServicesOf({ system }: Pick<Plan, 'system'>): readonly ServicePlan[] {
  const services = lasting.get(system) ?? servicesOf(system).filter(({ runs }) => runs !== 'job');
  lasting.set(system, services);
  return services;
}

/** From now on, the service of this node gets neither goals nor faults, like a job. `plan` must be the run's own copy. */
export function retireService(plan: Plan, node: NodeId): void {
  const others = lastingServicesOf(plan).filter(({ nodes }) => !nodes.includes(node));
  // Other runs may have the same `system`.
  Object.assign(plan, { system: { ...plan.system } });
  lasting.set(plan.system, others);
}

/** The nodes of a system without services are one service without a name. */
export function nameOf({ name }: ServicePlan): string {
  return name === '' ? 'the cluster' : name;
}

export function linksInUse({ plan, activity, nowMs }: { plan: Plan; activity: Activity; nowMs: Ms }): ServiceLink[] {
  const services = lastingServicesOf(plan);
  const used = activity.links();
  return services.flatMap((from) =>
    services.flatMap((to): ServiceLink[] => {
      const own = used.filter((use) => from.nodes.includes(use.from) && to.nodes.includes(use.to));
      if (own.length === 0) return [];
      const sum = (field: 'requests' | 'replies' | 'pushes'): number => own.reduce((total, use) => total + use[field], 0);
      const inLoad = sum('requests') - own.reduce((total, use) => total + activity.requestsBeforeLoad(use), 0);
      const gapMs = (nowMs - activity.loadFromMs) / Math.max(1, inLoad);
      // After a fault, a client that connects again sends a few requests, even if it has nothing to ask.
      const isBusy = inLoad > 1 && gapMs <= BUSY_GAP_MAX_MS;
      const place = placeOfLink(from.name || 'node', to.name || 'node');
      const roundTrips = Math.min(ROUND_TRIPS_MAX, Math.max(1, Math.round(activity.requestsPerOperation(own))));
      return [{ from, to, place, useCount: sum('requests') + sum('pushes'), gapMs, isBusy, roundTrips, hasReplies: sum('replies') > 0 }];
    }),
  );
}

/** Whether a call has so many round trips on this link that a few resets would miss the one that writes. */
export function isChatty({ from, to, roundTrips }: ServiceLink): boolean {
  return from !== to && roundTrips > FEW_ROUND_TRIPS;
}

/** A service comes before those that it needs or is seen to dial. Services that dial each other keep the reverse of the plan's order. */
export function diallersFirst(plan: Plan, links: readonly ServiceLink[]): ServicePlan[] {
  const services = lastingServicesOf(plan);
  const order: ServicePlan[] = [];
  const visited = new Set<ServicePlan>();
  const visit = (service: ServicePlan): void => {
    if (visited.has(service)) return;
    visited.add(service);
    for (const other of services) if (dials(service, other, links)) visit(other);
    order.unshift(service);
  };
  for (const service of services) visit(service);
  return order;
}

export function dials(from: ServicePlan, to: ServicePlan, links: readonly ServiceLink[]): boolean {
  return from !== to && (from.needs.includes(to.name) || links.some((link) => link.from === from && link.to === to));
}
