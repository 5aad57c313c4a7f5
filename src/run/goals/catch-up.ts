import { getOrInsert, type NodeId, type NodeObservation, type SystemPlan, servicePlanOf } from '../../core/index.ts';

/** A node is measured by the first of these that it reports. */
export const counters = ['applied', 'committed', 'stored'] as const;
export type Counter = (typeof counters)[number];

/** Follows whether a node has reached the progress that the nodes of its service had when its fault ended. */
export class CatchUp {
  readonly #system: SystemPlan;
  readonly #progress = new Map<NodeId, Partial<Record<Counter, number>>>();
  /** Only for the nodes that are behind. */
  readonly #targets = new Map<NodeId, { readonly counter: Counter; readonly value: number }>();

  constructor(system: SystemPlan) {
    this.#system = system;
  }

  observe({ node, progress }: Pick<NodeObservation, 'node' | 'progress'>): void {
    const known = getOrInsert(this.#progress, node, (): Partial<Record<Counter, number>> => ({}));
    for (const counter of counters) {
      const value = progress?.[counter] ?? 0;
      // A witness reports 0 forever, and a restarted node until it has heard from a leader.
      if (value > 0) known[counter] = value;
    }
    this.#dropReachedTargets();
  }

  /** To be called when the node's fault ends. A node that reports no progress is never behind. */
  begin(node: NodeId): void {
    const counter = counters.find((each) => this.#valueOf(node, each) > 0);
    if (counter === undefined) return;
    this.#targets.set(node, { counter, value: this.#highestInService(node, counter) });
    this.#dropReachedTargets();
  }

  isBehind(node: NodeId): boolean {
    return this.#targets.has(node);
  }

  #dropReachedTargets(): void {
    for (const [node, { counter, value }] of this.#targets) {
      // The others may have discarded entries since, as a replaced leader does.
      const owed = Math.min(value, this.#highestInService(node, counter));
      if (this.#valueOf(node, counter) >= owed) this.#targets.delete(node);
    }
  }

  #highestInService(node: NodeId, counter: Counter): number {
    const nodes = servicePlanOf(this.#system, node)?.nodes ?? [node];
    return Math.max(...nodes.map((each) => this.#valueOf(each, counter)));
  }

  #valueOf(node: NodeId, counter: Counter): number {
    return this.#progress.get(node)?.[counter] ?? 0;
  }
}
