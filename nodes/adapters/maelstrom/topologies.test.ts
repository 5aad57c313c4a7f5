import { expect, it } from 'vitest';
import { topologyNames, topologyOf } from './topologies.ts';

const nodes = (count: number) => Array.from({ length: count }, (_, i) => `n${i}`);

it('lays nodes out as Maelstrom does', () => {
  expect(topologyOf('grid', nodes(5))).toEqual({
    n0: ['n3', 'n1'],
    n1: ['n4', 'n2', 'n0'],
    n2: ['n1'],
    n3: ['n0', 'n4'],
    n4: ['n1', 'n3'],
  });
  expect(topologyOf('line', nodes(3))).toEqual({ n0: ['n1'], n1: ['n0', 'n2'], n2: ['n1'] });
  expect(topologyOf('total', nodes(3))).toEqual({ n0: ['n1', 'n2'], n1: ['n0', 'n2'], n2: ['n0', 'n1'] });
  expect(topologyOf('tree', nodes(4))).toEqual({ n0: ['n1', 'n2'], n1: ['n0', 'n3'], n2: ['n0'], n3: ['n1'] });
  expect(topologyOf('tree4', nodes(6))).toMatchObject({ n0: ['n1', 'n2', 'n3', 'n4'], n1: ['n0', 'n5'] });
  expect([topologyOf('line', nodes(1)), topologyOf('grid', nodes(1))]).toEqual([{}, { n0: [] }]);
});

it.each(topologyNames)('%s connects all nodes, in both directions, and none with itself', (name) => {
  for (let count = 2; count <= 30; count += 1) {
    const topology = topologyOf(name, nodes(count));
    const reached = new Set(['n0']);
    for (const node of reached) for (const neighbour of topology[node] ?? []) reached.add(neighbour);
    expect(reached.size).toBe(count);
    const odd = Object.entries(topology).filter(([node, others]) =>
      others.some((other) => other === node || !topology[other]?.includes(node)),
    );
    expect(odd).toEqual([]);
  }
});
