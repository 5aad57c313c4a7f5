/** Which services depend on which, and which faults the scenarios for applications may use. */
import type { ServicePlan } from '../../core/index.ts';
import { dials, type RunView } from '../run-view.ts';
import { isAllowed } from '../scenarios/allowed-faults.ts';

/** False for every kind if the plan has no such scenarios. */
export function mayUse(kind: string, view: RunView): boolean {
  const { aims } = view.plan;
  if (aims?.outagesMs === undefined) return false;
  return isAllowed(kind, view) || aims.scenarioFaults?.includes(kind) === true;
}

export function callersOf(service: ServicePlan, view: RunView): ServicePlan[] {
  const links = view.links();
  return view.services().filter((caller) => dials(caller, service, links));
}

/** The services that another one calls. */
export function dependenciesIn(view: RunView): ServicePlan[] {
  return view.services().filter((service) => callersOf(service, view).length > 0);
}

/**
 * Dependencies that do not call each other can share one outage, which saves its time. A caller
 * must be up to notice one. The first group has those that need nothing.
 */
export function independentGroups(services: readonly ServicePlan[], view: RunView): ServicePlan[][] {
  const links = view.links();
  const groups: ServicePlan[][] = [];
  for (const service of services) {
    const isUnrelated = (other: ServicePlan): boolean => !dials(service, other, links) && !dials(other, service, links);
    const group = groups.find((members) => members.every(isUnrelated));
    if (group === undefined) groups.push([service]);
    else group.push(service);
  }
  return groups;
}
