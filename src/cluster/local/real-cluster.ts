/** What a run needs from any cluster of real processes, whoever has started them. */
import type { Ms, NodeId } from '../../core/index.ts';
import type { Cluster } from '../cluster.ts';
import type { Outage } from './outages.ts';

export interface RealCluster extends Cluster {
  /** CLOCK_MONOTONIC in milliseconds when `clock` is zero. It converts trace times to times of `clock`. */
  readonly monotonicStartMs: number;
  /** Undefined while the node may run. */
  outageOf(node: NodeId): Outage | undefined;
  /** Why a node may answer during its outage, and the remedy. */
  explainMissedProcess(node: NodeId): string;
  /** When this line of the node's log, counted from 1, was written. Undefined if that is not known. */
  logTimeOf(node: NodeId, line: number): Ms | undefined;
  /** Sentences about what the verdict does not show, like programs that were started again. */
  remarks(): string[];
  /** Set if the nodes' disks have stopped working although no fault asked for that. */
  diskFailure?(): Error | undefined;
}
