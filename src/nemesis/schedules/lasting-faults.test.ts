import { expect, it } from 'vitest';
import { type FaultStep, inject, type Script, unroll } from '../../core/index.ts';
import { fiveKills, seeds, swarmRequest, wrappedKills } from '../test-support/requests.ts';
import { lastingFaults } from './lasting-faults.ts';
import { stepStartMs } from './steps.ts';

function countLasting(steps: readonly FaultStep[]): number {
  return steps.filter((step) => stepStartMs(step) + (step.forMs ?? 0) === 20_000).length;
}

it('keeps a minority away until the phase ends, in some plans', () => {
  expect(new Set(wrappedKills(lastingFaults).map(countLasting))).toEqual(new Set([0, 2]));
});

it('counts a node with a damaged disk towards that minority', () => {
  function* withLostDisk(): Script {
    yield* inject({ kind: 'disk-loss', target: ['n1'] }, { forMs: 500 });
    yield* fiveKills();
  }
  const requests = seeds.map((seed) => ({ ...swarmRequest(seed), script: withLostDisk() }));
  const plans = requests.map((request) => unroll(lastingFaults.run(request)));
  expect(new Set(plans.map(countLasting))).toEqual(new Set([0, 1]));
});
