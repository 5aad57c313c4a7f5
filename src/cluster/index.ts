/** The Cluster interface. Each of its implementations has a folder: real processes (`local`), a cluster that runs already (`attached`) and the simulation (`simulated`). */
export type {
  CommandFaults,
  CommandProof,
  DiskEffect,
  DiskRule,
  Disks,
  FileWatches,
  HeldOperation,
  PowerCutLoss,
  Processes,
} from './capabilities.ts';
export type {
  Capabilities,
  Cluster,
  ClusterObserver,
  ForcedStop,
  LateStart,
  NodeDeath,
  NodeState,
  ProbeFailure,
  ProcessCrash,
  StartOptions,
} from './cluster.ts';
export { notBack, refusedNow, tooLate, unknownNode } from './cluster.ts';
export { clocksOrFailing, disksOf, processesOf } from './missing-capabilities.ts';
export { parseReadyLine } from './ready-line.ts';
