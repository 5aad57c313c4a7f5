/** The places that goals name: services, and the links between them that are seen in use. */
import { type Ms, type Plan, placeOfLink, type ServicePlan, servicesOf } from '../../core/index.ts';
import type { ServiceLink } from '../../nemesis/index.ts';
import type { Activity } from './activity.ts';

/** A reset waits for a request, so it can be aimed only at a link that has one this often. */
const BUSY_GAP_MAX_MS: Ms = 2000;
const ROUND_TRIPS_MAX = 100;

export { serviceLabel } from '../../nemesis/index.ts';

export function lastingServicesOf({ system }: Pick<Plan, 'system'>): readonly ServicePlan[] {
  return servicesOf(system).filter(({ runs }) => runs !== 'job');
}

export function linksInUse(services: readonly ServicePlan[], activity: Activity, nowMs: Ms): ServiceLink[] {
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
      const abandonedAtMs = Math.max(...own.map((use) => use.lastAbandonedAtMs ?? 0));
      const gaveUpAtMs = Math.max(abandonedAtMs, ...own.map((use) => activity.serverErrorAtMs.get(use.from) ?? 0));
      const useCount = sum('requests') + sum('pushes');
      return [{ from, to, place, useCount, gaveUpAtMs, abandonedAtMs, gapMs, isBusy, roundTrips, hasReplies: sum('replies') > 0 }];
    }),
  );
}
