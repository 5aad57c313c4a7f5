import { expect, it } from 'vitest';
import type { Json } from '../../core/index.ts';
import { collectReport } from '../data/index.ts';
import { makeRun } from '../test-support/runs/index.ts';
import { describeEffect } from './effects.ts';

const broken = [{ from: 'api', to: 'db', connections: 3, requestsOpen: 3, repliesLost: 2 }];

it.each<[Json, string]>([
  [{ loss: { n1: { lostBytes: 0, torn: false } }, boots: { n1: 2 }, hasData: ['n1'] }, 'n1 lost power; n1 started again'],
  [{ loss: { n1: { lostBytes: 9, torn: true } } }, 'n1 lost power and 9 bytes, with a torn write'],
  [{ seen: 0, affected: 0, connectionsReset: 3, broken }, 'broke 3 connections; 2 replies were lost; 1 request had no reply yet'],
  [{ seen: 7, affected: 5, viewBefore: 1, viewAfter: 2 }, "affected 5 of 7 messages; the leader's view rose from 1 to 2"],
  [{ stopped: ['n1', 'n2'], viewBefore: 1, viewAfter: 1 }, 'paused n1 and n2; no leader of a higher view was seen meanwhile'],
  [{ exited: ['n1'], boots: { n1: 2 }, refused: ['n1'], viewBefore: 1, viewAfter: 1 }, 'killed n1; n1 stayed down: its disk is damaged'],
  [{ restarted: ['n1'], boots: { n1: 2 } }, 'restarted n1 gracefully'],
  [{ skewed: ['n1'], offsetMs: -200, driftPpm: 0 }, 'changed the clock of n1; it jumped 200 ms back'],
  [{ actions: ['kill n1', 'start n1'], answer: null }, 'kill n1, then start n1'],
])('puts %j into words', (effect, words) => {
  expect(describeEffect(effect, 'view')).toBe(words);
});

it("takes the term from the fault's end, because a stored verdict may have the last one of the run", () => {
  const source = makeRun({ operationCount: 10, outcome: 'pass' });
  const fault = { id: 'old', kind: 'kill', target: [], state: 'in-force', effect: { termBefore: 1, termAfter: 9 } } as const;
  const value = { id: 'old', effect: { termBefore: 1, termAfter: 2 } };
  const history = [{ index: 0, time: 0, process: 'nemesis', type: 'info', f: 'fault-end', value }] as const;
  const { faults } = collectReport({ ...source, history, verdict: { ...source.verdict, faults: [fault] } });
  expect(describeEffect(faults.at(-1)?.effect, 'term')).toBe("the leader's term rose from 1 to 2");
});
