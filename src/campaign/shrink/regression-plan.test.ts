import { expect, it } from 'vitest';
import { type FaultReport, type FaultStep, openGoals } from '../../core/index.ts';
import { runGoals } from '../../run/goals/run-goals.ts';
import { smallPlan } from '../test-support/plans.ts';
import { withoutMissingFaults } from './regression-plan.ts';
import { timelineOf } from './search.ts';

const steps = ['f1', 'f2', 'f3'].map((id, i): FaultStep => ({ id, kind: 'pause', target: ['n1'], when: { atMs: 100 * i }, forMs: 50 }));

function reportsOf(...states: FaultReport['state'][]): FaultReport[] {
  return states.map((state, i) => ({ id: `f${i + 1}`, kind: 'pause', target: ['n1'], state }));
}

it.each([
  ['as many idle faults as its violation had', reportsOf('idle', 'idle', 'in-force'), false],
  ['no more of them', reportsOf('idle', 'idle', 'idle'), true],
])('lets a shrunk plan have %s', (_, later, isOpen) => {
  const plan = withoutMissingFaults({ ...smallPlan, faults: steps }, reportsOf('idle', 'idle', 'in-force'), timelineOf([]));
  const goals = runGoals(plan, later, { okInLoad: 9, okDuringFaults: 9, okChanges: 9, sights: 9 });
  expect(openGoals(goals).some(({ test }) => test === 'effects of faults')).toBe(isOpen);
});
