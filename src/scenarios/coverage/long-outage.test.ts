import { expect, it } from 'vitest';
import { inject, majority } from '../../core/index.ts';
import { ScriptedRun } from '../../nemesis/test-support/scripted-run.ts';

const system = { timing: () => ({ roundMs: 100, failoverMs: [2000, 4000] }) };
const id = 'long-outage/process/cluster';

it('takes each node away for longer than the failover if the leader is unknown', () => {
  const run = new ScriptedRun({ faults: ['pause'], system });
  expect(run.attempt(id)).toEqual(['pause n1 5500', 'pause n2 5500', 'pause n3 5500']);
  expect(run.goal(id)?.evidence).toBe('each node of the cluster: f1, f2, f3');
});

it('counts neither a short outage of the leader nor a long one of a follower', () => {
  const run = new ScriptedRun({ faults: ['kill'], system, leaders: ['n2'] });
  run.play(inject({ kind: 'kill', target: ['n2'] }, { forMs: 3000 }));
  run.play(inject({ kind: 'kill', target: ['n1'] }, { forMs: 9000 }));
  expect(run.goal(id)).toHaveProperty('lack');
  expect(run.attempt(id)).toEqual(['kill leader 5500']);
  expect(run.goal(id)?.evidence).toBe('the leader of the cluster: f3');
});

it('does not apply to a system that declares no failover', () => {
  expect(new ScriptedRun({ faults: ['kill'] }).goal(id)).toBeUndefined();
});

it('counts an outage only if the others were seen to take over, and then waits for that', () => {
  const failovers = new Set<string>();
  const run = new ScriptedRun({ faults: ['kill'], system: { ...system, whoServes: majority }, leaders: ['n2'], activity: { failovers } });
  run.play(inject({ kind: 'kill', target: ['n2'] }, { forMs: 9000 }));
  expect(run.goal(id)?.lack).toBe('no kill of the leader of the cluster lasted until the other nodes took over');
  expect(run.attempt(id)).toEqual(['kill leader lasting']);
  failovers.add('f1');
  expect(run.goal(id)?.evidence).toBe('the leader of the cluster: f1');
});
