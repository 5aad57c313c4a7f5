import { expect, it } from 'vitest';
import { unrollWithResult } from '../../core/index.ts';
import { seeds, swarmRequest } from '../test-support/requests.ts';
import { latestStartOf, stepStartMs } from './steps.ts';
import { swarm } from './swarm.ts';

it('returns its faults also with the times that ambushes replaced', () => {
  let replacedCount = 0;
  for (const seed of seeds) {
    const { steps, result } = unrollWithResult(swarm.run(swarmRequest(seed)));
    const startsMs = result.timed.map((step) => latestStartOf(step, result.timed));
    expect(steps.map((step) => latestStartOf(step, steps))).toEqual(startsMs);
    replacedCount += steps.filter((step) => !result.timed.includes(step)).length;
  }
  expect(replacedCount).toBeGreaterThan(0);
});

it('ends with only a slight delay if the cluster needs all its nodes', () => {
  for (const seed of seeds) {
    const request = swarmRequest(seed, { nodes: ['n1', 'n2'] });
    const { steps, result } = unrollWithResult(swarm.run(request));
    expect(result.isHarsh).toBe(true);
    const last = steps.filter((step) => stepStartMs(step) + (step.forMs ?? 0) > 17_800);
    expect(last).toMatchObject([{ kind: 'delay', latencyMs: 10, forMs: 2200 }]);
  }
});
