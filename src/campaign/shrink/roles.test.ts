import { expect, it } from 'vitest';
import type { FaultStep, Plan } from '../../core/index.ts';
import { historyOf, nemesis, phase, smallPlan } from '../test-support/plans.ts';
import { withRoleInMajorityPhase, withRoles } from './roles.ts';

const kill = (id: string, target: string | string[]): FaultStep => ({ id, kind: 'kill', target, when: { atMs: 0 } });
const hold = (id: string, from: string | string[], to: string | string[]): FaultStep => ({ id, kind: 'hold', from, to, when: { atMs: 0 } });
const faults = [
  kill('f1', ['n1']),
  kill('f2', 'n1'),
  kill('f3', ['n4']),
  hold('f4', ['n2'], ['n1', 'n3', 'n4', 'n5']),
  hold('f5', ['n3'], ['n5']),
  kill('f6', 'one'),
];
const plan: Plan = { ...smallPlan, faults, core: { stops: [{ node: 'n2', how: 'dead' }], cuts: [] } };
const affected = [['n1'], ['n1'], ['n4'], ['n2 -> n1'], ['n3 -> n5'], ['n2']];
const history = historyOf(
  phase('safety', 500),
  ...faults.map(({ id }, i) => nemesis('fault-begin', 1000 * (i + 1), { id, target: affected[i] ?? [] })),
  phase('core', 9000),
);
const elections = [
  { node: 'n1', atMs: 700, text: '' },
  { node: 'n2', atMs: 1500, text: '' },
];
const run = { plan, history, elections };

it('replaces names by the roles of their time, or by the fault that has affected the node before', () => {
  expect(withRoles(plan, run).faults).toEqual([
    kill('f1', 'leader'),
    kill('f2', '@f1'),
    kill('f3', 'follower'),
    hold('f4', 'leader', 'followers'),
    faults[4],
    faults[5],
  ]);
});

it('refers to no fault that was removed', () => {
  expect(withRoles({ ...plan, faults: [kill('f2', ['n3'])] }, run).faults).toEqual([kill('f2', 'follower')]);
});

it('keeps the names if no node has reported that it leads', () => {
  expect(withRoles(plan, { ...run, elections: [] })).toEqual(plan);
});

it('notes whether the majority phase did without the leader', () => {
  expect(withRoleInMajorityPhase(run).core).toHaveProperty('stopsLeader', true);
  expect(withRoleInMajorityPhase({ ...run, elections: elections.slice(0, 1) })).toEqual(plan);
});
