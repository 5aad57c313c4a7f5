import { expect, it } from 'vitest';
import { describeUntested, type FaultReport, type FaultStep, openGoals, type Plan } from '../../../core/index.ts';
import { raftSmokePlan } from '../../test-support/plan.ts';
import { kindOf } from '../index.ts';

const when = { atMs: 0 };
const drop = { id: 'f1', kind: 'drop', from: ['n1'], to: ['n2'], when } satisfies FaultStep;
const application: Plan = { ...raftSmokePlan, system: { ...raftSmokePlan.system, services: [] }, faults: [drop] };

it.each<[string, Partial<Plan>, boolean]>([
  ['a drop of a whole link', {}, true],
  ['a ring', { faults: [{ id: 'f1', kind: 'partition', shape: 'ring', when }] }, true],
  ['a drop of some messages', { faults: [{ ...drop, probability: 0.5 }] }, false],
  ['a delay', { faults: [{ ...drop, kind: 'delay', latencyMs: 1 }] }, false],
  ['a cluster', { system: raftSmokePlan.system }, false],
  ['the world namespaces', { world: 'namespaces' }, false],
  ['a simulation', { world: 'simulated' }, false],
])('names connect timeouts as not tested only if no cut could cause one: %s', (_, fields, isNamed) => {
  const plan = { ...application, ...fields };
  const reports = plan.faults.map(({ id, kind }): FaultReport => ({ id, kind, target: ['n1 -> n2'], state: 'in-force' }));
  const goals = kindOf(plan).topology.faultGoals(plan, reports);
  expect(describeUntested(goals)).toBe(isNamed ? 'connect timeouts' : undefined);
  expect(openGoals(goals)).toEqual([]);
});
