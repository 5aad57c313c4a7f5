/**
 * The simulation: nodes, network, disks and clocks in one thread on virtual time. Everything that happens is an event in a heap, ordered by
 * (time, sequence). The seed determines every choice, and a digest covers all events in order. The same plan gives the same run.
 */

export type { Slices } from './event-loop.ts';
export { withRealWorld } from './forbidden-globals.ts';
export { createSimulatedCluster } from './simulated-cluster.ts';
export type { SimulatedCluster } from './virtual-cluster.ts';
