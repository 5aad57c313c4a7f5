import { expect, it } from 'vitest';
import { link, lostReplies, ScriptedRun, service } from '../../nemesis/test-support/scripted-run.ts';

const db = service('db');
const api = service('api', 1, { needs: ['db'] });
const id = 'each-round-trip/api/db';

it('asks for the replies that are still missing, with a whole call between two', () => {
  const used = link(api, db, { roundTrips: 10 });
  const run = new ScriptedRun({ faults: ['reset'], services: [db, api], links: [used], react: () => lostReplies(used, 35) });
  run.attempt(id);
  expect(run.goal(id)).toHaveProperty('lack');
  run.attempt(id);
  expect(run.steps).toMatchObject([
    { skip: 10, count: 60 },
    { skip: 10, count: 25 },
  ]);
  expect(run.goal(id)).toHaveProperty('evidence');
});

it('does not apply to a call with few round trips', () => {
  const run = new ScriptedRun({ faults: ['reset'], services: [db, api], links: [link(api, db, { roundTrips: 7 })] });
  expect(run.goal(id)).toBeUndefined();
});
