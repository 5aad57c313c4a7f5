/**
 * A cluster that something else has started. Clients reach it through our proxies. With `exec` or `container`, a shell agent on each host
 * cuts links and signals processes (`host`). Other faults are the user's commands.
 * Nothing is written or injected before the target has consented.
 */
export { type AttachedCluster, openAttachedCluster } from './attached-cluster.ts';
export { attachedCapabilities, seesRestarts } from './capabilities.ts';
export { allowsPlannedStops } from './planned-stops.ts';
export { surveyTarget } from './survey.ts';
