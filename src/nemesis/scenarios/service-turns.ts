/** Which fault suits which service of an application, in which order, and for how long. */
import { faultKindOf, type Ms, needsData, type Script, type ServicePlan, sleep, waitFor } from '../../core/index.ts';
import { dials, hasNoLinks, type RunView } from '../run-view.ts';
import { instantMs } from '../schedules/index.ts';
import { type AllowedFault, usualDurationMs } from './allowed-faults.ts';
import { failoverMsOf, outlastingMs } from './long-outage.ts';
import { longestSleepMs } from './sleeping-worker.ts';

/** The load before the first fault. */
const CALM_MS: Ms = 500;

export interface ServiceTurn {
  readonly service: ServicePlan;
  readonly fault: AllowedFault;
}

/** Logins and first requests can take seconds, and faults would keep the load from ever beginning. */
export function* awaitLoad({ plan, activity }: RunView): Script {
  const { safetyMs } = plan.phases;
  yield* waitFor(() => activity.isLoaded, { setting: 'timeLimit', ms: safetyMs / 2 });
  yield* sleep(Math.min(CALM_MS, safetyMs / 10));
}

/**
 * Each of these faults at each service that it suits. A service comes before those that it dials, so
 * that its own restart does not repair what their restarts break.
 */
export function turnsOf(faults: readonly AllowedFault[], view: RunView): ServiceTurn[] {
  return diallersFirst(view).flatMap((service) => {
    const suitable = faults.filter(({ kind }) => suits(kind, service, view));
    return suitable.map((fault) => ({ service, fault }));
  });
}

/** A fault that takes a node away outlasts the failover of its service, and a partition the sleep of a worker. */
export function durationAt(service: ServicePlan, { kind, isBurst }: AllowedFault, view: RunView): Ms {
  const description = faultKindOf(kind, view.system.catalog.faults);
  if (description?.isInstant === true || isBurst === true) return instantMs;
  const causesFailover = description?.goals.some(({ of }) => of === 'failover') === true;
  const failoverMs = causesFailover ? failoverMsOf(service, view) : undefined;
  const leastMs = failoverMs === undefined ? 0 : outlastingMs(failoverMs);
  const sleepMs = kind === 'partition' ? longestSleepMs(service, view) : 0;
  return Math.max(usualDurationMs(view), leastMs) + sleepMs;
}

/** How the user gets the scenarios that only a whole round has. */
export function adviceForWholeRound({ plan }: RunView): string {
  return plan.aims?.intervalMs === undefined ? 'Raise the time limit' : 'Remove `nemesis.interval`';
}

/** Services that dial each other keep the reverse of the plan's order. */
function diallersFirst(view: RunView): ServicePlan[] {
  const services = view.services();
  const links = view.links();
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

function suits(kind: string, service: ServicePlan, view: RunView): boolean {
  const services = view.services();
  if (kind === 'partition') return !hasNoLinks(service, view);
  if (needsData(kind) && service.isDiskless === true) return services.every(({ isDiskless }) => isDiskless === true);
  // The seed has drawn the nodes whose disks may be damaged, so such a fault has only one turn.
  return faultKindOf(kind)?.damagesDisk !== true || service === services[0];
}
