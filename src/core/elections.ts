import type { NodeId } from './operation.ts';
import type { NodeObservation } from './trace.ts';

/**
 * Tells elections from repeated reports. A partitioned leader may keep its role, and then every poll
 * shows two leaders although nothing changes. So a report is compared only with those of its own node.
 */
export class Elections {
  readonly #leaders = new Set<NodeId>();
  /** The last epoch in which each node has led. */
  readonly #epochs = new Map<NodeId, number>();

  /** Returns whether the node was elected: it leads another epoch, or, without epochs, it did not lead before. */
  observe({ node, role, leads, epoch }: NodeObservation): boolean {
    if (leads !== true) {
      if (role !== undefined || leads === false) this.#leaders.delete(node);
      return false;
    }
    const isElected = epoch === undefined ? !this.#leaders.has(node) : epoch !== this.#epochs.get(node);
    this.#leaders.add(node);
    if (epoch !== undefined) this.#epochs.set(node, epoch);
    return isElected;
  }

  /** Whether the node leads according to its last report. */
  leads(node: NodeId): boolean {
    return this.#leaders.has(node);
  }
}
