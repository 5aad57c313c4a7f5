/** The Cluster interface. Each of its implementations has a folder: real processes (`local`) and the simulation (`simulated`). */
export type { Clocks, DiskEffect, DiskRule, Disks, FileWatches, HeldOperation, NodeLoss, PowerCutLoss, Processes } from './capabilities.ts';
export type {
  Capabilities,
  Cluster,
  ClusterObserver,
  LateStart,
  NodeDeath,
  NodeState,
  ProbeFailure,
  StartOptions,
} from './cluster.ts';
export { notBack, refusedNow, tooLate } from './cluster.ts';
export { clocksOf, disksOf, processesOf } from './missing-capabilities.ts';
export { parseReadyLine } from './ready-line.ts';
