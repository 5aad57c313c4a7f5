import { expect, it } from 'vitest';
import { inject } from '../../core/index.ts';
import { ScriptedRun } from '../../nemesis/test-support/scripted-run.ts';
import { eachNode } from './each-node.ts';

it('kills each node, and the one that takes writes last', () => {
  const run = new ScriptedRun({ faults: ['kill'], activity: { lastWriters: new Map([['n1', 0]]) } });
  expect(run.attempt('each-node/kill')).toEqual(['kill n2 1000', 'kill n3 1000', 'kill n1 1000']);
  expect(run.goal('each-node/kill')).toBeUndefined();
});

it('lets the leader and a follower stand for all', () => {
  const run = new ScriptedRun({ faults: ['kill'], leaders: ['n2'] });
  run.play(inject({ kind: 'pause', target: 'one' }, { forMs: 100 }));
  expect(run.attempt('each-node/kill')).toEqual(['kill follower 1000', 'kill leader 1000']);
});

it('pauses a node again after its restart', () => {
  const run = new ScriptedRun({ faults: ['pause'] });
  run.attempt('each-node/pause');
  run.play(inject({ kind: 'kill', target: ['n2'] }, { forMs: 100 }));
  expect(run.playFirst(eachNode)).toEqual(['pause n2 1000']);
});

it('kills nothing while a node may be stuck, and says what it left', () => {
  const run = new ScriptedRun({ faults: ['kill'], activity: { awaitingRecovery: new Map([['n3', 'f1']]) } });
  expect(run.attempt('each-node/kill')).toEqual([]);
  expect(run.goal('each-node/kill')?.test).toBe('kills of n1, n2, n3');
});
