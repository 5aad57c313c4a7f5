/** What several scenarios look for in the record of a run. */
import type { FullScenarioView, LinkView, NodeId, RecordedFault, ServiceView } from '../system/index.ts';

/** The attempts for a goal that the run must meet. */
export const ATTEMPTS_MAX = 3;

/** A goal that a correct system may leave open gets only one attempt. */
export function usualAttempts(isPursued: boolean, isRequired: boolean): number {
  if (!isPursued) return 0;
  return isRequired ? ATTEMPTS_MAX : 1;
}

export function isAnyOf(nodes: readonly NodeId[], service: ServiceView): boolean {
  return nodes.some((node) => service.nodes.includes(node));
}

/** Whether the service had a known leader when a fault began. A scenario that is alone has no earlier faults to go by. */
export function reportsLeader(service: ServiceView, view: FullScenarioView): boolean {
  if (view.isAlone && view.leaderOf(service) !== undefined) return true;
  return [...view.activity.faultStarts.values()].some(({ leaders }) => isAnyOf(leaders, service));
}

/** The connections of this link that a reset has broken. */
export function brokenOn(link: LinkView, { broken }: RecordedFault): RecordedFault['broken'] {
  return broken.filter(({ from, to }) => link.from.nodes.includes(from) && link.to.nodes.includes(to));
}

export function labelWithLoad({ label, okCount }: RecordedFault): string {
  return `${label}, after ${okCount.toLocaleString('en-US')} acknowledged ${okCount === 1 ? 'operation' : 'operations'}`;
}
