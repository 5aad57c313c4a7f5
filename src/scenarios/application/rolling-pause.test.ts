import { expect, it } from 'vitest';
import { link, ScriptedRun, service } from '../../nemesis/test-support/scripted-run.ts';

const db = service('db', 2);
const api = service('api', 2);
const setting = { faults: ['pause'], services: [db, api], links: [link(api, db)] };

it('pauses the next replica just before the last one resumes', () => {
  const run = new ScriptedRun(setting);
  const [first, second, third] = run.attempt('rolling-pause/api');
  expect([first, second].sort()).toEqual(['pause api-1 1500', 'pause api-2 1500']);
  expect(third).toBe(first);
  expect(run.startsMs).toEqual([200, 1600, 3000]);
  expect(run.goal('rolling-pause/api')).toHaveProperty('evidence');
});

it('is not met by pauses with a rest between them', () => {
  const run = new ScriptedRun(setting);
  run.attempt('each-service/pause/api');
  run.attempt('each-service/pause/api');
  expect(run.goal('rolling-pause/api')).toMatchObject({ required: false, lack: expect.any(String) });
});

it('does not apply to a service that dials no other', () => {
  expect(new ScriptedRun(setting).goal('rolling-pause/db')).toBeUndefined();
});
