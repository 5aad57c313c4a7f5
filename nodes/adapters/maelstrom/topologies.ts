/** The neighbours that the workload `broadcast` suggests to each node. Nodes may ignore them: the network connects all nodes. */
import type { NodeId } from '../../../src/core/index.ts';

/** Returns the positions of the neighbours of the node at `at`, among `count` nodes. Positions outside the cluster are ignored. */
type Neighbours = (at: number, count: number) => number[];

export const topologyNames = ['grid', 'line', 'total', 'tree', 'tree2', 'tree3', 'tree4'] as const;
export type TopologyName = (typeof topologyNames)[number];

const topologies: Readonly<Record<TopologyName, Neighbours>> = {
  grid,
  line: (at) => [at - 1, at + 1],
  total: (at, count) => Array.from({ length: count }, (_, other) => other).filter((other) => other !== at),
  tree: tree(2),
  tree2: tree(2),
  tree3: tree(3),
  tree4: tree(4),
};

export function topologyOf(name: TopologyName, nodes: readonly NodeId[]): Record<NodeId, NodeId[]> {
  // Maelstrom builds a line from pairs of nodes, so a single node is not mentioned in it.
  if (name === 'line' && nodes.length === 1) return {};
  return Object.fromEntries(nodes.map((node, at) => [node, topologies[name](at, nodes.length).flatMap((other) => nodes[other] ?? [])]));
}

/** Below, above, right and left, in a square that is filled row by row. */
function grid(at: number, count: number): number[] {
  const side = Math.ceil(Math.sqrt(count));
  const column = at % side;
  return [at + side, at - side, ...(column + 1 < side ? [at + 1] : []), ...(column > 0 ? [at - 1] : [])];
}

/** The parent, then the children, in a tree that is filled level by level. */
function tree(children: number): Neighbours {
  return (at) => [Math.floor((at - 1) / children), ...Array.from({ length: children }, (_, i) => at * children + i + 1)];
}
