/**
 * The decisions that keep two nodes from entering together, and let everybody enter in the end. A correct node uses `correctRules`. A
 * planted bug replaces one of them.
 */
import { type NodeId, type PlantedBug, withBug } from '../../src/runtime/index.ts';

/** A node's wish to enter a lock. All requests have a total order: by their timestamps, then by the names of the nodes. */
interface Claim {
  readonly node: NodeId;
  /** The Lamport time of the request. */
  readonly timestamp: number;
}

export interface Rules {
  /** Does this node enter before the other one, which then has to wait for its reply? `isInside`: this node has entered already. */
  goesFirst(own: Claim, other: Claim, isInside: boolean): boolean;
  /** The clock of a node after it has received a request. */
  clockAfter(clock: number, timestamp: number): number;
  /** Does a new request begin without the replies to the last one? */
  readonly asksAnew: boolean;
  /** Is this the reply to the current request, and not to an earlier one? */
  answers(replyTo: number, current: number): boolean;
  /** The nodes that get their reply when this node leaves. */
  released<T>(waiting: readonly T[]): readonly T[];
  /** A request is sent again this many times before missing replies are taken as given. */
  readonly repeatsMax: number;
}

const isEarlier = (a: Claim, b: Claim): boolean => a.timestamp < b.timestamp || (a.timestamp === b.timestamp && a.node < b.node);

const correctRules: Rules = {
  goesFirst: isEarlier,
  clockAfter: Math.max,
  asksAnew: true,
  answers: (replyTo, current) => replyTo === current,
  released: (waiting) => waiting,
  repeatsMax: Number.POSITIVE_INFINITY,
};

const twoInside = 'At most one client holds a lock.';
const everybodyEnters = 'Whoever asks for a lock gets it, once those before it have left.';

export const plantedBugs: readonly PlantedBug<Rules>[] = [
  {
    name: 'waiting-node-replies',
    description: 'A node that waits for the lock gives every other node its permission. It defers only in the critical section.',
    breaks: twoInside,
    needs: 'Two nodes that want the same lock',
    source: 'teaching code whose condition to reply begins with `!mutex->has_lock ||`',
    foundBy: ['linearizability', 'mutual-exclusion/two-inside'],
    replaces: { goesFirst: (own, other, isInside) => isInside && isEarlier(own, other) },
  },
  {
    name: 'replies-not-reset',
    description: 'The replies to a request also count for the next request of the same node.',
    breaks: twoInside,
    needs: 'A node that enters a lock for the second time',
    source: 'teaching code that never sets `reply_count` back to 0',
    foundBy: ['linearizability', 'mutual-exclusion/no-permission'],
    replaces: { asksAnew: false },
  },
  {
    name: 'tie-without-node',
    description: 'Requests are compared by their timestamps alone. If these are equal, both nodes let the other one go first.',
    breaks: twoInside,
    needs: 'Two requests with the same timestamp',
    source: 'Ricart and Agrawala (1981), where the number of the node decides between equal timestamps',
    foundBy: ['linearizability', 'mutual-exclusion/two-inside'],
    replaces: { goesFirst: (own, other) => own.timestamp < other.timestamp },
  },
  {
    name: 'tie-blocks',
    description: 'Requests are compared by their timestamps alone. If these are equal, both nodes let the other one wait.',
    breaks: everybodyEnters,
    needs: 'Two requests with the same timestamp',
    source: 'DALnet/bahamut#264 (with equal timestamps, both sides lose)',
    foundBy: ['liveness'],
    replaces: { goesFirst: (own, other) => own.timestamp <= other.timestamp },
  },
  {
    name: 'clock-not-advanced',
    description: 'A node does not set its clock to the timestamps that it receives, so a later request of its own may look earlier.',
    breaks: twoInside,
    needs: 'A node that asks more rarely than the others',
    source: 'OpenCoven/coven-cave#5443 (a ticket appears late that is older than one that was served)',
    foundBy: ['linearizability', 'mutual-exclusion/out-of-order'],
    replaces: { clockAfter: (clock) => clock },
  },
  {
    name: 'deferred-reply-lost',
    description: 'A node that leaves replies only to the first node that waits for it. The others stay on its list.',
    breaks: everybodyEnters,
    needs: 'Two nodes that wait for the same third one',
    source: 'StarRocks/starrocks#54922, tursodatabase/libsql#654 (a release wakes only one of those that wait)',
    foundBy: ['liveness'],
    replaces: { released: (waiting) => waiting.slice(0, 1) },
  },
  {
    name: 'late-reply-assumed',
    description: 'A node that gets no reply for a second takes the other node for dead, and enters without its permission.',
    breaks: twoInside,
    needs: 'A node that stays in the critical section for a while, or a slow link',
    source: 'orientechnologies/orientdb#9792 (after a timeout, a node goes on as if it had the lock)',
    foundBy: ['linearizability', 'mutual-exclusion/no-permission'],
    replaces: { repeatsMax: 3 },
  },
  {
    name: 'old-reply-counted',
    description: 'A node counts every reply, also one that answers an earlier request and comes late or twice.',
    breaks: twoInside,
    needs: 'A reply that arrives twice, or late',
    source: 'HarperFast/harper#2582 (messages about a lock do not name the request that they answer)',
    foundBy: ['linearizability', 'mutual-exclusion/no-permission'],
    replaces: { answers: () => true },
  },
];

/** The rules of a node, with this bug planted if one is given. */
export function ricartAgrawalaRules(bug?: string): Rules {
  return withBug(correctRules, plantedBugs, bug);
}
