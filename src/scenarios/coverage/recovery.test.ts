import { expect, it } from 'vitest';
import { inject } from '../../core/index.ts';
import { ScriptedRun } from '../../nemesis/test-support/scripted-run.ts';

it('repeats the fault whose effect a restart has hidden, on the same node', () => {
  const recovered = new Map();
  const restartedBeforeRecovery = new Map([['n1', { broken: 'f1', restarted: 'f2' }]]);
  const run = new ScriptedRun({ faults: ['pause', 'kill'], activity: { recovered, restartedBeforeRecovery } });
  run.play(inject({ kind: 'pause', target: 'one' }, { forMs: 700 }));
  run.play(inject({ kind: 'kill', target: 'one' }, { forMs: 100 }));
  expect(run.goal('recovery/cluster')).toMatchObject({ required: true, lack: expect.stringMatching(/n1 .* f1 .* f2/) });
  expect(run.attempt('recovery/cluster')).toEqual(['pause n1 700']);
  recovered.set('n1', 'f3');
  expect(run.goal('recovery/cluster')?.evidence).toBe('n1 after f3');
});

it('has no goal before any link was broken', () => {
  expect(new ScriptedRun({ faults: ['kill'] }).goal('recovery/cluster')).toBeUndefined();
});

it('is not met while a node is behind, even if it has recovered from an earlier fault', () => {
  const activity = { recovered: new Map([['n2', 'f1']]), awaitingRecovery: new Map([['n2', 'f4']]), behind: new Set(['n2']) };
  const goal = new ScriptedRun({ faults: ['partition'], activity }).goal('recovery/cluster');
  expect(goal).toMatchObject({ required: false, lack: 'n2 had not caught up with the others after f4' });
});
