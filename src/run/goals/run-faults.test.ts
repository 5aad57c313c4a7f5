import { expect, it } from 'vitest';
import type { FaultStep } from '../../core/index.ts';
import { aimsOf } from '../test-support/aims.ts';
import { runPlan, simulatedPlan } from '../test-support/simulated.ts';

const faults = [1, 2, 3, 4].map(
  (number): FaultStep => ({ id: `f${number}`, kind: 'pause', target: ['n1'], when: { atMs: 600 * number }, forMs: 400 }),
);

function runOneServer(minOkDuringFaults: number, overtimeMs: number) {
  return runPlan({
    ...simulatedPlan,
    system: { ...simulatedPlan.system, nodes: ['n1'] },
    faults,
    aims: aimsOf({ randomFaults: ['pause'], durationMs: 400, overtimeMs }),
    limits: { ...simulatedPlan.limits, minOkDuringFaults },
  }).verdict;
}

it('repeats the faults of a single server until enough operations have succeeded during them', () => {
  expect(runOneServer(16, 0)).toMatchObject({ outcome: 'inconclusive', faults: { length: 4 } });
  expect(runOneServer(16, 30_000)).toMatchObject({ outcome: 'pass', faults: { length: 6 } });
  expect(runOneServer(40, 30_000).outcome).toBe('pass');
});

it('repeats none if that cannot be enough', () => {
  expect(runOneServer(1000, 30_000)).toMatchObject({ outcome: 'inconclusive', faults: { length: 4 } });
});
