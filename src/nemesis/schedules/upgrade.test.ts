import { expect, it } from 'vitest';
import { type FaultStep, type NodeId, unroll } from '../../core/index.ts';
import { fiveNodes, seeds } from '../test-support/requests.ts';
import { stepStartMs } from './steps.ts';
import { upgrade } from './upgrade.ts';

function draw(seed: number, nodes: readonly NodeId[] = fiveNodes): FaultStep[] {
  return unroll(upgrade.run({ seed, nodes, timeLimitMs: 10_000, binary: '/new' }));
}

it.each([1, 2, 5])('upgrades each of %i nodes once, with load before and after', (count) => {
  const nodes = fiveNodes.slice(0, count);
  for (const seed of seeds) {
    const steps = draw(seed, nodes);
    expect(steps.flatMap((step) => ('target' in step ? step.target : [])).sort()).toEqual(nodes);
    for (const step of steps) {
      expect(step).toMatchObject({ kind: 'restart', binary: '/new' });
      expect(stepStartMs(step)).toBeGreaterThanOrEqual(1500);
      expect(stepStartMs(step)).toBeLessThanOrEqual(7500);
    }
  }
});

it('takes turns between a rolling upgrade, all nodes at once, and two stages', () => {
  const stages = [1, 2, 3].map((seed) => draw(seed).map((step) => 'allAtOnce' in step));
  expect(stages).toEqual([[false], [true], [false, false]]);
});
