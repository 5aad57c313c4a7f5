import { expect, it } from 'vitest';
import { inject, majority } from '../../core/index.ts';
import { ScriptedRun } from '../../nemesis/test-support/scripted-run.ts';

const id = 'majority-serves/system';
const system = { whoServes: majority };
const plan = { core: { stops: [{ node: 'n3', how: 'dead' }], cuts: [] } };

it('takes away a node without which no write has succeeded', () => {
  const run = new ScriptedRun({ faults: ['kill'], system, plan });
  run.play(inject({ kind: 'kill', target: ['n1'] }, { forMs: 100 }));
  run.attempt(id);
  expect(run.view.decided().core?.stops).toEqual([{ node: 'n1', how: 'dead' }]);
  expect(run.goal(id)).toMatchObject({ required: true, lack: expect.any(String) });
});

it('partitions the drawn node if kills are not allowed', () => {
  const run = new ScriptedRun({ faults: ['partition-isolate'], system, plan });
  run.attempt(id);
  expect(run.view.decided().core?.stops).toEqual([{ node: 'n3', how: 'cut-off' }]);
});

it('takes away the leader if the seed has drawn no node', () => {
  const run = new ScriptedRun({
    faults: ['kill'],
    system,
    plan: { core: { stops: [], cuts: [] } },
    leaders: ['n2'],
    view: { majorityOutcome: () => 'served' },
  });
  run.attempt(id);
  expect(run.goal(id)?.evidence).toBe('without n2');
});

it('takes away the leader in place of the stored node if a shrunk plan says so', () => {
  const core = { ...plan.core, stopsLeader: true as const };
  const run = new ScriptedRun({ faults: ['kill'], system, plan: { core }, leaders: ['n2'] });
  run.attempt(id);
  expect(run.view.decided().core).toEqual({ ...core, stops: [{ node: 'n2', how: 'dead' }] });
});
