/** The Cluster interface. Each of its implementations has a folder: real processes (`local`) and the simulation (`simulated`). */
export type {
  Capabilities,
  Cluster,
  ClusterObserver,
  DiskEffect,
  DiskRule,
  FileWatches,
  HeldOperation,
  LateStart,
  NodeDeath,
  NodeLoss,
  NodeState,
  PowerCutLoss,
  ProbeFailure,
  StartOptions,
} from './cluster.ts';
export { notBack, refusedNow, tooLate } from './cluster.ts';
export { parseReadyLine } from './ready-line.ts';
