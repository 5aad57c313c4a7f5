import { expect, it } from 'vitest';
import { link, ScriptedRun, service } from '../../nemesis/test-support/scripted-run.ts';

const db = service('db');
const api = service('api', 1, { needs: ['db'] });

it('injects the kind at the service when the nodes work, which meets only that goal', () => {
  const run = new ScriptedRun({ faults: ['kill'], services: [db, api] });
  expect(run.attempt('each-service/kill/api')).toEqual(['kill api.one 1000']);
  expect(run.commands).toEqual(['await-work', 'inject', 'await-end', 'heal']);
  expect(run.goal('each-service/kill/api')?.evidence).toMatch(/^f1 at/);
  expect(run.goal('each-service/kill/db')).toMatchObject({ required: true, lack: expect.any(String) });
});

it('takes no idle fault as evidence', () => {
  const run = new ScriptedRun({ faults: ['partition-isolate'], react: () => ({ state: 'idle' }) });
  run.attempt('each-service/partition/cluster');
  expect(run.goal('each-service/partition/cluster')).toHaveProperty('lack');
});

it('lists a kind that the options rule out, but does not require it', () => {
  const run = new ScriptedRun({ faults: ['kill'] });
  expect(run.goal('each-service/pause/cluster')).toMatchObject({ required: false, advice: 'Add pause to the faults' });
});

it('asks for no partition of a service without links', () => {
  const run = new ScriptedRun({ faults: ['partition-isolate'], services: [db, api, service('docs')], links: [link(api, db)] });
  expect(run.goal('each-service/partition/api')?.required).toBe(true);
  expect(run.goal('each-service/partition/docs')).toBeUndefined();
});
