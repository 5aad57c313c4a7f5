import type { Script } from '../../core/index.ts';
import type { Replicas } from './replicas.ts';

/** Overlapping faults around a change of the leader. It begins in a cluster that serves, and its faults end with it. */
export interface FailoverScenario {
  readonly name: string;
  /** One or two sentences for users: the faults, and the mistakes that they show. */
  readonly description: string;
  /** The faults without which it cannot run, besides partitions. */
  readonly uses: readonly string[];
  /** It acts in the middle of an election, which shows only if the nodes report their epochs. */
  readonly needsEpochs?: true;
  /** Later messages overtake earlier ones, which the system must tolerate. */
  readonly reorders?: true;
  /** Returns whether the cluster has reached the situation. */
  run(cluster: Replicas): Script<boolean>;
}
