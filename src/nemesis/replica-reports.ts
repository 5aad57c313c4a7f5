/** What the nodes report of their replicas: who votes, who holds one, and who has installed snapshots. */
import type { NodeId, NodeObservation, ReplicaView } from '../core/index.ts';

export class ReplicaReports implements ReplicaView {
  readonly #voters = new Map<NodeId, readonly NodeId[]>();
  readonly #progress = new Map<NodeId, NodeObservation['progress']>();
  readonly #withoutReplica = new Set<NodeId>();
  readonly #nonVoters = new Set<NodeId>();
  readonly #snapshotCounts = new Map<NodeId, number>();
  /** `installedSnapshots` of the last status. */
  readonly #polledCounts = new Map<NodeId, number>();
  readonly #statusCounts = new Map<NodeId, number>();
  #loggedCount = 0;

  observe({ node, voters, progress, hasReplica, installedSnapshots, polled }: NodeObservation): void {
    if (polled !== undefined) this.#statusCounts.set(node, this.statusCountOf(node) + 1);
    if (progress !== undefined) this.#progress.set(node, { ...this.#progress.get(node), ...progress });
    if (voters !== undefined) this.#voters.set(node, [...voters]);
    for (const voter of voters ?? []) this.#nonVoters.delete(voter);
    if (hasReplica === false) this.#withoutReplica.add(node);
    else if (hasReplica === true || polled !== undefined) this.#withoutReplica.delete(node);
    if (installedSnapshots === undefined) return;
    const newCount = polled === undefined ? installedSnapshots : this.#countSinceLastPoll(node, installedSnapshots);
    this.#snapshotCounts.set(node, (this.#snapshotCounts.get(node) ?? 0) + newCount);
  }

  /** A line has matched `snapshotPattern`. The sender may have logged it, so it counts for every node. */
  loggedSnapshot(): void {
    this.#loggedCount += 1;
  }

  /** These nodes have no vote before the first fault. */
  noteNonVoters(nodes: readonly NodeId[]): void {
    for (const node of nodes) this.#nonVoters.add(node);
  }

  isNonVoter(node: NodeId): boolean {
    return this.#nonVoters.has(node);
  }

  votersOf(node: NodeId): readonly NodeId[] | undefined {
    return this.#voters.get(node);
  }

  progressOf(node: NodeId): number | undefined {
    const { applied, committed, stored } = this.#progress.get(node) ?? {};
    return applied ?? committed ?? stored;
  }

  statusCountOf(node: NodeId): number {
    return this.#statusCounts.get(node) ?? 0;
  }

  hasReplica(node: NodeId): boolean {
    return !this.#withoutReplica.has(node);
  }

  snapshotCountOf(node: NodeId): number {
    return (this.#snapshotCounts.get(node) ?? 0) + this.#loggedCount;
  }

  countsSnapshots(): boolean {
    return this.#snapshotCounts.size > 0;
  }

  /** A lower count is that of a new process. The same count in a new process may have been stored, so it shows nothing. */
  #countSinceLastPoll(node: NodeId, count: number): number {
    const last = this.#polledCounts.get(node) ?? 0;
    this.#polledCounts.set(node, count);
    return count < last ? count : count - last;
  }
}
