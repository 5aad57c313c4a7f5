import { expect, it } from 'vitest';
import { type FaultStep, type Ms, unroll } from '../../core/index.ts';
import { nothingKept, seeds, swarmRequest } from '../test-support/requests.ts';
import { lateMessages } from './late-messages.ts';
import type { SwarmRequest } from './swarm-request.ts';

function draw(atMs: Ms, changes: Partial<SwarmRequest> = {}): FaultStep[] {
  const requests = seeds.map((seed) => ({ ...swarmRequest(seed, changes), atMs }));
  return requests.flatMap((request) => unroll(lateMessages.run(request)));
}

it('delays some types of messages, and ends before the last quarter of the phase', () => {
  const steps = draw(1000);
  expect(steps.length).toBeGreaterThan(30);
  for (const step of steps) {
    expect(step).toMatchObject({ kind: 'reorder', match: { type: expect.any(Array) } });
    expect(step).toMatchObject({ when: { atMs: 1000 }, forMs: 14_000 });
  }
});

it('delays nothing if no time is left, or if the user chose other faults', () => {
  expect(draw(15_000)).toEqual([]);
  expect(draw(1000, { kept: { ...nothingKept, only: ['kill'] } })).toEqual([]);
});
