/** Which fault suits which service of an application, in which order, and for how long. */
import {
  type ChosenFault,
  type FullScenarioView,
  faultKindOf,
  type Ms,
  needsData,
  type Script,
  type ServiceView,
  sleep,
  waitFor,
} from '../../core/index.ts';
import { durationAt, hasNoLinks, longestSleepMs } from '../../scenarios/index.ts';
import type { ScenarioRunner } from '../runner.ts';

/** The load before the first fault. */
const CALM_MS: Ms = 500;

/** A fault, and the service that it is injected at. */
export interface FaultAtService {
  readonly service: ServiceView;
  readonly fault: ChosenFault;
}

/** Logins and first requests can take seconds, and faults would keep the load from ever beginning. */
export function* awaitLoad(runner: ScenarioRunner): Script {
  const { plan, activity } = runner.view;
  const { safetyMs } = plan.phases;
  // A service that declines its calls has started, though perhaps none of them will ever succeed.
  const hasStarted = yield* runner.awaitStart(() => activity.isLoaded || activity.servedAtMs > 0);
  if (hasStarted) yield* waitFor(() => activity.isLoaded, { setting: 'timeLimit', ms: safetyMs / 2 });
  yield* sleep(Math.min(CALM_MS, safetyMs / 10));
}

/**
 * Each of these faults at each service that it suits. A service comes before those that it dials, so
 * that its own restart does not repair what their restarts break.
 */
export function faultsAtServices(faults: readonly ChosenFault[], view: FullScenarioView): FaultAtService[] {
  return diallersFirst(view).flatMap((service) => {
    const suitable = faults.filter(({ kind }) => suits(kind, service, view));
    return suitable.map((fault) => ({ service, fault }));
  });
}

/** A partition also outlasts the sleep of a worker. */
export function faultDurationMs(service: ServiceView, fault: ChosenFault, view: FullScenarioView): Ms {
  const sleepMs = fault.kind === 'partition' && !fault.isBurst ? longestSleepMs(service, view) : 0;
  return durationAt(service, fault, view) + sleepMs;
}

/** Services that dial each other keep the reverse of the plan's order. */
function diallersFirst(view: FullScenarioView): ServiceView[] {
  const services = view.services;
  const order: ServiceView[] = [];
  const visited = new Set<ServiceView>();
  const visit = (service: ServiceView): void => {
    if (visited.has(service)) return;
    visited.add(service);
    for (const other of services) if (view.callersOf(other).includes(service)) visit(other);
    order.unshift(service);
  };
  for (const service of services) visit(service);
  return order;
}

function suits(kind: string, service: ServiceView, view: FullScenarioView): boolean {
  const services = view.services;
  if (kind === 'partition') return !hasNoLinks(service, view);
  if (needsData(kind) && service.isDiskless === true) return services.every(({ isDiskless }) => isDiskless === true);
  // The seed has drawn the nodes whose disks may be damaged, so such a fault is injected at only one service.
  return faultKindOf(kind)?.damagesDisk !== true || service === services[0];
}
