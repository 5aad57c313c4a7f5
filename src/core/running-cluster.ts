/** What a system's own code sees of a cluster of real processes: while it sets up a node, bootstraps the cluster, or carries out a fault. */

import type { Json, JsonObject } from './json.ts';
import type { NodeId } from './operation.ts';
import type { Listening, NodeCommand, RunState } from './system.ts';

export interface RunningCluster {
  /** The names of all nodes. */
  readonly nodes: readonly NodeId[];
  /** The settings of the run. */
  readonly config: JsonObject;
  /** An object that is empty when a run begins. `launch`, probes, faults and clients share it. */
  readonly state: RunState;
  /** Only with `--attach`: how the names of the run's own keys and tables begin. */
  readonly keyPrefix?: string;
  /** Aborted when the function that got this cluster has ended, has taken too long, or the run ends. */
  readonly signal: AbortSignal;
  /** The host of all `ports`, unless the system declares its ports or the cluster is attached: then use `hosts`. */
  readonly host: string;
  /** The host of each node's `ports`. */
  readonly hosts: Readonly<Record<NodeId, string>>;
  /** Where the node itself listens. Faults do not affect connections to these ports. */
  ports(node: NodeId): Required<Listening>;
  /** The address by which the other nodes know each node. */
  readonly addresses: Readonly<Record<NodeId, string>>;
  /** Whether the node is ready and not paused. */
  isUp(node: NodeId): boolean;
  /** Resolves once `isUp` is true. Rejects when `signal` is aborted. */
  whenUp(node: NodeId): Promise<void>;
  /**
   * Runs a command as if on the node's machine: as its user, with its links, and with the output in its log. Resolves to that output, and
   * rejects unless the exit code is 0. Processes that it leaves are killed when `signal` is aborted.
   */
  run(node: NodeId, command: NodeCommand): Promise<string>;
}

/** An attached cluster whose run has ended. */
export type ClusterAfterRun = Pick<RunningCluster, 'nodes' | 'config' | 'state' | 'keyPrefix' | 'signal' | 'hosts' | 'ports'>;

/** Each promise waits for the effect. What the fault has not undone itself is undone when the fault ends. */
export interface ControlledCluster extends RunningCluster {
  /** The nodes that the fault's `target` stands for. */
  readonly targets: readonly NodeId[];
  /** The node that has last reported to lead, unless it has ended since. Faultline always gives it; your own mock may lack it. */
  leader?(): NodeId | undefined;
  /** Kills the node, which stays down until `start` or the end of the fault. */
  kill(node: NodeId): Promise<void>;
  /** Pauses the node until `start` or the end of the fault. */
  pause(node: NodeId): Promise<void>;
  /**
   * Kills the node and deletes its data. `setUp` runs again before its next start. In a fault with the purpose `membership`, it rejects with
   * the status 409 unless all other nodes report `voters` without this one.
   */
  rebuild(node: NodeId): Promise<void>;
  /** Undoes `kill` and `pause`. The node stays down or paused while another fault holds it so. */
  start(node: NodeId): Promise<void>;
  /** Partitions the node from all other nodes. Clients still reach it. */
  isolate(node: NodeId): void;
  /** Undoes `isolate`. */
  heal(node: NodeId): void;
  /** Resets the connections between the node and all other nodes. Data that is on its way is lost. */
  resetConnections(node: NodeId): void;
}

/**
 * A fault that sees and controls the whole cluster, like a failover. Its result is stored as the proof. An error whose `status` is 409, 429
 * or 503 makes the fault `idle`. Any other error breaks the run, because the cluster may be left half changed.
 */
export interface ClusterControl {
  control(cluster: ControlledCluster): Promise<Json | undefined> | Promise<void>;
}
