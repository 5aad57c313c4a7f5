import { expect, it } from 'vitest';
import { link, ScriptedRun, service } from '../../nemesis/test-support/scripted-run.ts';
import { repeatedStalls } from './repeated-stalls.ts';

const db = service('db');
const api = service('api', 1, { needs: ['db'], takesClients: true });
const worker = service('worker', 1, { needs: ['db'], runs: 'worker' });
const NEVER = Number.POSITIVE_INFINITY;

it.each([
  ['just after the caller has given up', 1500, 5000, 1600],
  ['after a second if the caller gives up at once', 100, 5000, 1000],
  ['after the common timeouts if the run has time', 100, 30_000, 2150],
  ['at its bound if the caller never gives up', NEVER, 5000, 3000],
])('ends a stall %s, and does not wait for a silent worker', (_, timeoutMs, stallsMs, lengthMs) => {
  const hasTimedOut = (): boolean => run.nowMs - (run.startsMs[0] ?? run.nowMs) >= timeoutMs;
  const run: ScriptedRun = new ScriptedRun({
    faults: ['partition-isolate'],
    services: [db, api, worker],
    aims: { groups: ['application'], outagesMs: [5500], stallsMs },
    view: { links: () => [link(api, db, hasTimedOut() ? { gaveUpAtMs: run.nowMs, abandonedAtMs: run.nowMs } : {}), link(worker, db)] },
  });
  expect(run.playFirst(repeatedStalls)).toEqual(['partition db lasting']);
  expect(run.view.reports().map(({ beganAtMs = 0, endedAtMs = 0 }) => endedAtMs - beganAtMs)).toEqual([lengthMs]);
});

it.each([
  ['waits for the common timeouts once if the caller only answers with errors', 0, [2150, 1000]],
  ['always waits for them if the caller has closed a connection in the first stall', 2000, [2100, 2150]],
])('%s', (_, closesAtMs, lengthsMs) => {
  const abandonedAtMs = (): number => {
    const atMs = (run.startsMs[0] ?? NEVER) + closesAtMs;
    return closesAtMs > 0 && run.nowMs >= atMs ? atMs : 0;
  };
  const run: ScriptedRun = new ScriptedRun({
    faults: ['partition-isolate'],
    services: [db, api],
    aims: { groups: ['application'], outagesMs: [5500], stallsMs: 5000 },
    view: { links: () => [link(api, db, { gaveUpAtMs: run.nowMs, abandonedAtMs: abandonedAtMs() })] },
  });
  run.playFirst(repeatedStalls);
  run.playFirst(repeatedStalls);
  expect(run.view.reports().map(({ beganAtMs = 0, endedAtMs = 0 }) => endedAtMs - beganAtMs)).toEqual(lengthsMs);
});

it('has no place if no service calls another', () => {
  const run = new ScriptedRun({ faults: ['partition-isolate'], services: [db], aims: { groups: ['application'], outagesMs: [5500] } });
  expect(run.runner.placesOf(repeatedStalls)).toEqual([]);
});
