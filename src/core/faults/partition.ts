import type { Link } from '../links.ts';
import type { NodeId } from '../operation.ts';
import { drawItem, drawOrder } from '../random.ts';
import { type FaultDescription, type FaultFamily, hard, type RandomFaultOf, type Target } from './description.ts';

const partitions: FaultFamily = {
  title: 'Partitions',
  about: {
    property: 'No two sides ever both make progress, and a leader that is partitioned stops answering.',
    broken: 'Two leaders of one term, a lost write, or a stale read on the minority side.',
    proof:
      'The links count the messages and connection attempts that they stopped. One affected link is enough: other links may have had no messages.',
    cannotSee:
      'Without `withClients`, a shape cuts only links between nodes. Clients then reach every node, also one in a minority, because such nodes may return stale answers. The fault does not show a slow or lossy network (`delay`, `drop`). Connections whose protocol Faultline cannot read stall without losing data, as with TCP, so a program without timeouts may not notice the partition.',
    from: 'The shapes of Jepsen\'s nemesis; `one-way` after the partial partitions of Alfatafta et al., "Toward a Generic Fault Tolerance Technique for Partial Network Partitioning" (2020), and etcd\'s issues with asymmetric links.',
  },
};

type PartitionShape = 'halves' | 'isolate' | 'bridge' | 'ring' | 'one-way';

/**
 * `halves`: target on one side, the rest on the other. `isolate`: each target alone. `bridge`: two halves that share one node (target).
 * `ring`: every node sees a majority, and no two see the same one. `one-way`: nothing from the target reaches the others (`direction:
 * 'in'`: nothing reaches the target). A client always reaches its home node, also in a minority.
 */
export interface Partition {
  readonly kind: 'partition';
  readonly shape: PartitionShape;
  readonly target?: Target;
  readonly direction?: 'out' | 'in';
  /** Each client is cut from the nodes that its home node is cut from. */
  readonly withClients?: boolean;
}

const shapes: Readonly<Record<string, RandomFaultOf<Partition>>> = {
  'partition-halves': hard('separates a random half of the nodes from the others', 2, (seed, id, nodes) => ({
    kind: 'partition',
    shape: 'halves',
    target: drawOrder(nodes, seed, 'half', id).slice(0, Math.floor(nodes.length / 2)),
  })),
  'partition-isolate': hard('cuts one node off', 2, () => ({ kind: 'partition', shape: 'isolate', target: 'one' })),
  'partition-leader': hard('cuts the leader off', 2, () => ({ kind: 'partition', shape: 'isolate', target: 'leader' })),
  'partition-minority': hard('isolates each node of a minority', 3, () => ({
    kind: 'partition',
    shape: 'isolate',
    target: 'minority',
  })),
  // With the leader as the bridge the cut would have no effect: followers send each other nothing.
  'partition-bridge': hard('separates two halves that share one node', 3, (_seed, _id, _nodes, leaderIsKnown) => ({
    kind: 'partition',
    shape: 'bridge',
    target: leaderIsKnown ? 'follower' : 'one',
  })),
  'partition-ring': hard('connects each node to a different majority', 3, () => ({ kind: 'partition', shape: 'ring' })),
  'partition-one-way': hard('cuts one direction of the links of one node or the leader', 2, (seed, id, _nodes, leaderIsKnown) => ({
    kind: 'partition',
    shape: 'one-way',
    target: drawItem(leaderIsKnown ? ['leader', 'one'] : ['one'], seed, 'target', id),
    direction: drawItem(['out', 'in'] as const, seed, 'direction', id),
  })),
};

const anyShape: RandomFaultOf<Partition> = hard('a randomly chosen partition', 2, (seed, id, nodes, leaderIsKnown) => {
  const possible = Object.entries(shapes).filter(
    ([name, { minNodes }]) => minNodes <= nodes.length && (leaderIsKnown || name !== 'partition-leader'),
  );
  const [, shape] = drawItem(possible, seed, 'shape', id);
  return shape.draw(seed, id, nodes, leaderIsKnown);
});

export const partition: FaultDescription<Partition> = {
  family: partitions,
  does: 'blocks the links that its shape cuts',
  goals: [
    { of: 'service', test: 'partitions', event: 'is partitioned' },
    { of: 'failover', test: 'long partitions', event: 'is partitioned' },
    { of: 'recovery' },
  ],
  fields: {
    shape: {
      holds: 'choice',
      among: ['halves', 'isolate', 'bridge', 'ring', 'one-way'] satisfies PartitionShape[],
      about: 'Which links are cut, as by the fault `partition-SHAPE`',
    },
    target: { holds: 'target', optional: true },
    direction: {
      holds: 'choice',
      among: ['out', 'in'],
      optional: true,
      about: 'Which messages of the target `one-way` drops; default out',
    },
    withClients: { holds: 'flag', optional: true, about: 'Cuts each client from the nodes that its home node is cut from' },
  },
  isolates: true,
  stallsConnections: true,
  drawn: {
    partition: anyShape,
    ...shapes,
    'partition-with-clients': {
      ...anyShape,
      description: 'a randomly chosen partition in which each client stays on the side of its home node',
      isOnRequest: true,
      draw: (...from) => ({ ...anyShape.draw(...from), withClients: true }),
    },
  },
  aimAt: (spec, target) => (spec.shape === 'isolate' || spec.shape === 'one-way' ? { ...spec, target } : spec),
  detail: ({ shape, withClients }) => `, ${shape}${withClients === true ? ', with clients' : ''}`,
};

/**
 * The links that a partition cuts, both directions listed separately. `order` is all nodes in an order drawn for the fault: it decides
 * where the ring closes and how a bridge divides the others.
 */
export function cutLinks(partition: Pick<Partition, 'shape' | 'direction'>, target: readonly NodeId[], order: readonly NodeId[]): Link[] {
  const affected = new Set(target);
  const others = order.filter((node) => !affected.has(node));
  switch (partition.shape) {
    case 'halves':
      return between(target, others);
    case 'isolate':
      return pairs(order).flatMap(([a, b]) => (affected.has(a) || affected.has(b) ? between([a], [b]) : []));
    case 'bridge': {
      const middle = Math.floor(others.length / 2);
      return between(others.slice(0, middle), others.slice(middle));
    }
    case 'ring':
      return ring(order);
    case 'one-way':
      return partition.direction === 'in' ? towards(others, target) : towards(target, others);
    default:
      return partition.shape satisfies never;
  }
}

/**
 * Every node sees a majority, and no two see the same one: the nodes form a circle and each sees the same number of neighbours on both
 * sides. With three nodes each would see all others, so the circle is opened at one place. With fewer than three nothing can be cut.
 */
function ring(order: readonly NodeId[]): Link[] {
  const size = order.length;
  if (size < 3) return [];
  if (size === 3) return between(order.slice(0, 1), order.slice(2));
  const majority = Math.floor(size / 2) + 1;
  const reach = Math.ceil((majority - 1) / 2);
  const position = new Map(order.map((node, index) => [node, index]));
  const distance = (a: NodeId, b: NodeId): number => {
    const apart = Math.abs((position.get(a) ?? 0) - (position.get(b) ?? 0));
    return Math.min(apart, size - apart);
  };
  return pairs(order).flatMap(([a, b]) => (distance(a, b) > reach ? between([a], [b]) : []));
}

function between(left: readonly NodeId[], right: readonly NodeId[]): Link[] {
  return [...towards(left, right), ...towards(right, left)];
}

function towards(from: readonly NodeId[], to: readonly NodeId[]): Link[] {
  return from.flatMap((a) => to.map((b) => ({ from: a, to: b })));
}

function pairs(nodes: readonly NodeId[]): [NodeId, NodeId][] {
  return nodes.flatMap((a, index) => nodes.slice(index + 1).map((b): [NodeId, NodeId] => [a, b]));
}
