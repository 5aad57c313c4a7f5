/**
 * The crashes after which a run need not wait any longer. Such a crash is a finding that the plan does not accept, and its node stays down
 * until the heal. So the run cannot pass, whatever it skips.
 */
import type { Cluster } from '../../cluster/index.ts';
import type { NodeId } from '../../core/index.ts';
import type { Crash } from '../checks/crash-check.ts';

export class FatalCrashes {
  first: Crash | undefined;
  readonly #cluster: Pick<Cluster, 'boot' | 'state' | 'lost'>;
  /** For each node that has crashed: the last boot in which it did. */
  readonly #boots = new Map<NodeId, number>();

  constructor(cluster: Pick<Cluster, 'boot' | 'state' | 'lost'>) {
    this.#cluster = cluster;
  }

  add(crash: Crash): void {
    this.first ??= crash;
    this.#boots.set(crash.node, crash.boot);
  }

  /** Whether one of these nodes is down after a crash, and each other one is too, or can never start again. */
  haveEndedAll(nodes: readonly NodeId[]): boolean {
    const cluster = this.#cluster;
    const hasCrashed = (node: NodeId): boolean => this.#boots.get(node) === cluster.boot(node) && cluster.state(node) === 'down';
    return nodes.some(hasCrashed) && nodes.every((node) => hasCrashed(node) || cluster.lost(node) !== undefined);
  }
}
