import { expect, it } from 'vitest';
import type { FaultStep } from '../../core/index.ts';
import { runPlan, simulatedPlan } from '../test-support/simulated.ts';

/** A Raft that tolerates no fault, and declares a much faster failover than it has. */
function reportOf(step: FaultStep) {
  const { verdict } = runPlan({ ...simulatedPlan, faults: [step] }, (expansion) => {
    const [service] = expansion.system.services;
    const promises = { ...service.promises, tolerates: () => false, timing: () => ({ roundMs: 50, failoverMs: [1, 2] as const }) };
    return { ...expansion, system: { ...expansion.system, services: [{ ...service, promises }] } };
  });
  return verdict.faults[0];
}

it('excuses a system from the start of an untolerated fault, even if its effect was not proven', () => {
  const report = reportOf({ id: 'f1', kind: 'pause', target: 'leader', when: { atMs: 1000 }, forMs: 40 });
  expect(report).toMatchObject({ state: 'missing', isOutside: true });
});

it('does not excuse it for a fault that never began', () => {
  const report = reportOf({ id: 'f1', kind: 'pause', target: 'leader', when: { atMs: 60_000 }, forMs: 40 });
  expect(report?.state).toBe('missing');
  expect(report?.isOutside).toBeUndefined();
});
