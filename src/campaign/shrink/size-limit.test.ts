import { expect, it } from 'vitest';
import { historyOf, nemesis, phase, smallPlan } from '../test-support/plans.ts';
import { withPhases } from './plan-edits.ts';
import { exceeds, limitOf } from './search.ts';

const size = { nodes: 3, operations: 40, faults: 2 };
const lasting = (safetyMs: number) => withPhases(smallPlan, { safetyMs });

it.each(['nodes', 'operations', 'faults'] as const)('takes a plan with more %s as larger, however little else it has', (field) => {
  const limit = limitOf(size, lasting(1000), []);
  expect(exceeds(limit, { nodes: 1, operations: 1, faults: 1, [field]: size[field] + 1 }, lasting(1))).toBe(true);
  expect(exceeds(limit, size, lasting(1000))).toBe(false);
});

it('allows the time that the given run has taken beyond its limit, and no more', () => {
  const limit = limitOf(size, lasting(1000), historyOf(phase('safety', 0), nemesis('fault-end', 3000, { id: 'f1' })));
  expect([3000, 3001].map((ms) => exceeds(limit, size, lasting(ms)))).toEqual([false, true]);
});
