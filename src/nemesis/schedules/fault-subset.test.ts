import { expect, it } from 'vitest';
import { unroll } from '../../core/index.ts';
import { nothingKept, seeds, swarmRequest } from '../test-support/requests.ts';
import { faultSubset } from './fault-subset.ts';
import type { KeptFaults, SwarmRequest } from './swarm-request.ts';

function kindsOf(seed: number, changes: Partial<SwarmRequest> = {}): Set<string> {
  const steps = unroll(faultSubset.run(swarmRequest(seed, changes)));
  return new Set(steps.map(({ kind }) => kind));
}

it('uses a few kinds of fault for each seed, and many over all seeds', () => {
  const subsets = seeds.map((seed) => [...kindsOf(seed)]);
  for (const kinds of subsets) expect(kinds.length).toBeLessThanOrEqual(9);
  expect(new Set(subsets.flat()).size).toBeGreaterThan(15);
});

it('uses every fault of a suite', () => {
  const only = ['kill', 'pause', 'delay'];
  const kept: KeptFaults = { ...nothingKept, only, every: true };
  for (const seed of seeds) expect(kindsOf(seed, { kept })).toEqual(new Set(only));
});

it('names a requested fault that needs more nodes', () => {
  const kept: KeptFaults = { ...nothingKept, only: ['partition-ring'] };
  expect(() => kindsOf(1, { kept, nodes: ['n1'] })).toThrow(/partition-ring needs at least 3/);
});
