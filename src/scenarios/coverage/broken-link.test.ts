import { expect, it } from 'vitest';
import { link, lostReplies, ScriptedRun, service } from '../../nemesis/test-support/scripted-run.ts';

const db = service('db');
const api = service('api', 1, { needs: ['db'] });

it('breaks the link in the way of its goal, which another way does not meet', () => {
  const used = link(api, db);
  const run = new ScriptedRun({ faults: ['reset'], services: [db, api], links: [used], react: () => lostReplies(used, 1) });
  run.attempt('broken-link/request-fin/api/db');
  expect(run.steps).toMatchObject([{ kind: 'reset', from: 'db', to: 'api', loses: 'request', orderly: true }]);
  expect(run.goal('broken-link/request-fin/api/db')).toHaveProperty('evidence');
  expect(run.goal('broken-link/request-rst/api/db')).toHaveProperty('lack');
});

it('requires nothing of a quiet link, and loses no reply where none comes', () => {
  const run = new ScriptedRun({ faults: ['reset'], services: [db, api], links: [link(api, db, { isBusy: false, hasReplies: false })] });
  expect(run.goal('broken-link/request-rst/api/db')?.required).toBe(false);
  expect(run.goal('broken-link/reply-rst/api/db')).toBeUndefined();
});

it.each([
  {
    title: 'outlasts the backoff of a caller after a reset that met no request',
    aims: { checksRecovery: true },
    waitsMs: [120, 3000, 120],
  },
  { title: 'keeps the short waits in a run without the checks of scenarios', aims: {}, waitsMs: [120, 120, 120] },
] as const)('$title', ({ aims, waitsMs }) => {
  const used = link(api, db);
  const run = new ScriptedRun({
    faults: ['reset'],
    services: [db, api],
    links: [used],
    aims,
    react: ({ forMs = 0 }, atMs) => (atMs + forMs < 2000 ? { state: 'idle' } : lostReplies(used, 1)),
  });
  for (const way of ['request-fin', 'request-fin', 'request-rst']) run.attempt(`broken-link/${way}/api/db`);
  expect(run.steps.map(({ forMs }) => forMs)).toEqual(waitsMs);
});
