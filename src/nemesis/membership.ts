/** Which nodes the faults of a run have taken out of the voters. A change whose outcome is unknown may have happened. */
import { type Clock, Deadline, type Ms, type NodeId, type ReplicaView, type SystemPlan, servicePlanOf } from '../core/index.ts';

/** The time for a change to reach all nodes, and for their reports to reach us. */
const REPORTED_WITHIN_MS: Ms = 3000;
const POLL_MS: Ms = 20;

interface MembershipOptions {
  readonly system: SystemPlan;
  readonly clock: Clock;
  readonly replicas: ReplicaView;
  /** The leader of this node's service. */
  leaderOf(node: NodeId): NodeId | undefined;
}

/** A node that may be no voter, although its fault has ended. */
export interface MissingVoter {
  readonly node: NodeId;
  readonly reason: string;
}

export class Membership {
  /** The active fault. With two at a time, neither could tell whether the others can do without its node. */
  change: { readonly step: string; readonly node: NodeId } | undefined;
  readonly #options: MembershipOptions;
  readonly #notAdded = new Map<NodeId, string>();
  readonly #mayLeaveLate = new Set<NodeId>();

  constructor(options: MembershipOptions) {
    this.#options = options;
  }

  /** As the leader sees it, or else all other nodes. Undefined if they report no voters, or if the node is a member without a vote. */
  isVoter(node: NodeId): boolean | undefined {
    const { replicas, leaderOf } = this.#options;
    if (replicas.isNonVoter?.(node) === true) return undefined;
    const leader = leaderOf(node);
    const witnesses = leader === undefined ? this.#peersOf(node) : [leader];
    const reports = witnesses.map((witness) => replicas.votersOf(witness)).filter((voters) => voters !== undefined);
    return reports.length === 0 ? undefined : reports.every((voters) => voters.includes(node));
  }

  /** Calls back with whether no other node counts on this one any more, so that it may be emptied. */
  awaitRemoval(node: NodeId, done: (isRemoved: boolean) => void): void {
    const isRemovedAt = (peer: NodeId): boolean => {
      const voters = this.#options.replicas.votersOf(peer) ?? [];
      return voters.includes(peer) && !voters.includes(node);
    };
    this.#await(() => this.#peersOf(node).length > 0 && this.#peersOf(node).every(isRemovedAt), REPORTED_WITHIN_MS, done);
  }

  /** Calls back with whether the node votes again. Without reports, the answer to the request must do. */
  awaitReturn(node: NodeId, withinMs: Ms, done: (isVoter: boolean) => void): void {
    this.#await(() => this.isVoter(node) !== false, withinMs, done);
  }

  noteNotAdded(node: NodeId, reason: string): void {
    this.#notAdded.set(node, reason);
  }

  /** The request to remove the node got no clear answer, so it may take effect after its fault has ended. */
  noteUnknownOutcome(node: NodeId): void {
    this.#mayLeaveLate.add(node);
  }

  missingVoters(): MissingVoter[] {
    const notAdded = [...this.#notAdded].map(([node, reason]) => ({ node, reason }));
    const late = [...this.#mayLeaveLate].filter((node) => {
      const isSettled = node !== this.change?.node && !this.#notAdded.has(node) && this.#options.leaderOf(node) !== undefined;
      return isSettled && this.isVoter(node) === false;
    });
    return [...notAdded, ...late.map((node) => ({ node, reason: 'its removal took effect after the fault had ended' }))];
  }

  mayBeRemoved(node: NodeId): boolean {
    return node === this.change?.node || this.missingVoters().some((missing) => missing.node === node);
  }

  #peersOf(node: NodeId): NodeId[] {
    const { system, replicas } = this.#options;
    const { nodes } = servicePlanOf(system, node) ?? system;
    return nodes.filter((other) => other !== node && replicas.hasReplica(other));
  }

  #await(condition: () => boolean, ms: Ms, done: (isTrue: boolean) => void): void {
    const { clock } = this.#options;
    const deadline = new Deadline(clock, { ms });
    const poll = (): void => {
      if (condition()) done(true);
      else if (deadline.isExpired()) done(false);
      else clock.timer(POLL_MS, poll);
    };
    poll();
  }
}
