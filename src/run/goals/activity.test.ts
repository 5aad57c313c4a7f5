import { expect, it } from 'vitest';
import type { Clock, JsonObject, Plan, TraceEvent } from '../../core/index.ts';
import { runPlan, simulatedPlan } from '../test-support/simulated.ts';
import { Activity } from './activity.ts';

/** A partition of n1 has just ended, and n1, n2 and n3 have applied this many entries. */
function afterPartition(...counts: number[]) {
  const activity = new Activity({
    plan: simulatedPlan,
    clock: { now: () => 0 } as Clock,
    links: { used: () => [] },
    errors: {},
    isStopped: () => false,
    leaders: () => [],
    isReadOnly: () => false,
  });
  const report = (...applied: number[]) => {
    for (const [i, count] of applied.entries()) activity.observe({ node: `n${i + 1}`, progress: { applied: count } });
  };
  const fault = (id: string, kind: string, atMs = 0) => {
    const value: JsonObject = { id, kind, target: ['n1'], state: 'in-force' };
    for (const f of ['fault-begin', 'fault-end'] as const)
      activity.event({ index: 0, time: atMs * 1e6, process: 'nemesis', type: 'info', f, value });
  };
  report(...counts);
  fault('f1', 'partition');
  return { activity, report, fault, answer: () => activity.attempt('n1', 'not-leader', 0) };
}

it('a node has recovered once it has what the others had when its fault ended', () => {
  const { activity, report, answer } = afterPartition(5, 20, 18);
  answer();
  activity.allRecovered();
  report(19, 40, 40);
  expect([...activity.behind]).toEqual(['n1']);
  expect(activity.recovered.size).toBe(0);
  report(20, 60, 60);
  expect(activity.recovered.get('n1')).toBe('f1');
  expect(activity.behind.size).toBe(0);
});

it('a node that has caught up must also answer', () => {
  const { activity, report, answer } = afterPartition(5, 20, 20);
  report(20);
  expect(activity.recovered.size).toBe(0);
  answer();
  expect(activity.recovered.get('n1')).toBe('f1');
});

it.each([
  ['no node reports progress', [], [], true],
  ['it is a witness', [0, 20, 20], [], true],
  ['the others have discarded their entries', [5, 20, 5], [5, 5, 5], true],
  ['the others have only restarted', [5, 20, 20], [5, 0, 0], false],
])('decides whether the answer of a node is enough if %s', (_, before, after, isEnough) => {
  const { activity, report, answer } = afterPartition(...before);
  answer();
  report(...after);
  expect(activity.recovered.has('n1')).toBe(isEnough);
});

it.each([
  ['keeps an earlier recovery if it is quick', 100, 'f1'],
  ['voids an earlier recovery if the node was stuck', simulatedPlan.phases.convergenceMs + 1, undefined],
])('the restart of a node that is behind %s', (_, atMs, proof) => {
  const { activity, report, answer, fault } = afterPartition(5, 5, 5);
  answer();
  report(5, 20, 20);
  fault('f2', 'partition');
  answer();
  fault('f3', 'kill', atMs);
  report(20);
  expect(activity.restartedBeforeRecovery.get('n1')).toEqual({ broken: 'f2', restarted: 'f3' });
  expect(activity.recovered.get('n1')).toBe(proof);
});

it('a run does not meet the goal if the progress of a node stands still', () => {
  const plan: Plan = {
    ...simulatedPlan,
    faults: [{ id: 'f1', kind: 'partition', shape: 'isolate', target: ['n1'], when: { atMs: 1000 }, forMs: 800 }],
  };
  const stuck = runPlan(plan, (expansion) => {
    const [service] = expansion.system.services;
    const observe = (event: TraceEvent) => (event.node === 'n1' ? { progress: { applied: 1 } } : service.observation.observe?.(event));
    const services = [{ ...service, observation: { ...service.observation, observe } }] as const;
    return { ...expansion, system: { ...expansion.system, services } };
  });
  expect(stuck.verdict.goals).toContainEqual(expect.objectContaining({ lack: 'n1 had not caught up with the others after f1' }));
  expect(runPlan(plan).verdict.goals).toContainEqual(expect.objectContaining({ evidence: 'n1 after f1' }));
});
