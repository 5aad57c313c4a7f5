import { expect, it } from 'vitest';
import { ScriptedRun, service } from '../../nemesis/test-support/scripted-run.ts';
import { repeatedKills } from './repeated-kills.ts';

const usual = { name: 'kill', target: service('api'), untilMs: 0, isWholeRound: true, startMs: 300 };

it.each([
  ['four times if there is time', { untilMs: 60_000 }, 4],
  ['twice if there is none', {}, 2],
  ['four times for a worker', { target: service('worker', 1, { runs: 'worker' }) }, 4],
  ['once if the service starts slowly', { startMs: 8000 }, 1],
  ['never in a round that must fit', { isWholeRound: false }, 0],
  ['never for a pause', { name: 'pause', untilMs: 60_000 }, 0],
])('repeats %s', (_, changes, count) => {
  const { name, target, startMs, ...times } = { ...usual, ...changes };
  const run = new ScriptedRun({ faults: [name], services: [target], react: (_step, atMs) => ({ endedAtMs: atMs + startMs }) });
  expect(run.playFirst(repeatedKills, times)).toHaveLength(count);
});
