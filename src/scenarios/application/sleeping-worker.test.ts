import { expect, it } from 'vitest';
import { link, lostReplies, ScriptedRun, service } from '../../nemesis/test-support/scripted-run.ts';
import { longestSleepMs, sleepingWorker } from './sleeping-worker.ts';

const db = service('db');
const worker = service('worker', 1, { runs: 'worker' });
const used = link(worker, db);
const setting = { faults: ['reset'], services: [db, worker], links: [used] };

it('takes each of the first five replies, and learns how long the worker sleeps', () => {
  const run = new ScriptedRun({ ...setting, react: (_, atMs) => ({ ...lostReplies(used, 1), endedAtMs: atMs + 4000 }) });
  expect(run.runner.placesOf(sleepingWorker)).toHaveLength(1);
  run.playFirst(sleepingWorker);
  expect(run.steps).toMatchObject([0, 1, 2, 3, 4].map((skip) => ({ loses: 'reply', skip })));
  expect(longestSleepMs(worker, run.runner.view)).toBe(4000);
  expect(run.runner.placesOf(sleepingWorker)).toEqual([]);
});

it('gives up on a worker that does not wake up', () => {
  const run = new ScriptedRun(setting);
  expect(run.playFirst(sleepingWorker)).toEqual(['reset worker>db 12000']);
  expect(longestSleepMs(worker, run.runner.view)).toBe(0);
});
