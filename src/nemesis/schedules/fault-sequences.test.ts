import { expect, it } from 'vitest';
import { type FaultStep, unroll } from '../../core/index.ts';
import { raftSupport, seeds, swarmRequest } from '../test-support/requests.ts';
import { faultSequences } from './fault-sequences.ts';
import { latestStartOf } from './steps.ts';
import type { SwarmRequest } from './swarm-request.ts';

function draw(changes: Partial<SwarmRequest> = {}): FaultStep[][] {
  const plans = seeds.map((seed) => unroll(faultSequences.run(swarmRequest(seed, changes))));
  return plans.filter((steps) => steps.length > 0);
}

it('fills the phase exactly, with consecutive ids', () => {
  const plans = draw();
  expect(plans.length).toBeGreaterThan(20);
  for (const steps of plans) {
    const endsMs = steps.map((step) => latestStartOf(step, steps) + (step.forMs ?? 0));
    expect(Math.max(...endsMs)).toBe(20_000);
    expect(steps.map(({ id }) => id)).toEqual(steps.map((_, i) => `f${i + 1}`));
  }
});

it('has no faults on real processes, or if no sequence fits', () => {
  expect(draw({ support: { ...raftSupport, isSimulated: false } })).toEqual([]);
  expect(draw({ timeLimitMs: 1000 })).toEqual([]);
});
