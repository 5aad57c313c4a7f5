import { expect, it } from 'vitest';
import { raft } from '../../../nodes/raft/system.ts';
import type { CorePlan, FaultStep, ResolvedSystem } from '../../core/index.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { fiveNodes, seeds } from '../test-support/requests.ts';
import { drawMajority } from './majority-nodes.ts';

function draw(system: ResolvedSystem, faults: readonly FaultStep[] = []): CorePlan[] {
  const cluster = { nodes: fiveNodes, config: system.config };
  return seeds.map((seed) => drawMajority(seed, cluster, faults, system));
}

it('leaves out at most a minority, and cuts links only between the others', () => {
  const majorities = draw(resolved(raft));
  expect(new Set(majorities.map(({ stops }) => stops.length))).toEqual(new Set([0, 1, 2]));
  expect(majorities.some(({ cuts }) => cuts.length > 0)).toBe(true);
  for (const { stops, cuts } of majorities) {
    const ends = cuts.flatMap(({ from, to }) => [from, to]);
    for (const { node } of stops) expect(ends).not.toContain(node);
  }
});

it('leaves out a node with a damaged disk first', () => {
  const loss: FaultStep = { id: 'f1', kind: 'disk-loss', target: ['n4'], when: { atMs: 0 } };
  for (const { stops } of draw(resolved(raft), [loss])) expect(stops[0]?.node).toBe('n4');
});

it('only kills nodes of a system that does not tolerate partitions', () => {
  const system = resolved({ ...raft, tolerates: (kind: string) => kind !== 'partition' });
  for (const { stops, cuts } of draw(system)) {
    expect(cuts).toEqual([]);
    for (const { how } of stops) expect(how).toBe('dead');
  }
});
