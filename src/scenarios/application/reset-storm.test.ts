import { expect, it } from 'vitest';
import { link, ScriptedRun, service } from '../../nemesis/test-support/scripted-run.ts';
import { resetStorm } from './reset-storm.ts';

const db = service('db');
const api = service('api', 1, { needs: ['db'] });

function storm(...links: ReturnType<typeof link>[]) {
  const run = new ScriptedRun({ faults: ['reset'], services: [db, api], links });
  const faults = run.playFirst(resetStorm, { untilMs: 5000 });
  return { faults, resets: run.steps.filter((step) => step.kind === 'reset') };
}

it('slows a link down once, and then breaks it in all six ways', () => {
  const { faults, resets } = storm(link(api, db));
  expect(faults[0]).toBe('delay api>db lasting');
  expect(resets).toHaveLength(faults.length - 1);
  expect(new Set(resets.map(({ loses, orderly }) => `${loses} ${orderly}`)).size).toBe(6);
});

it('resets a link again only after it was used', () => {
  expect(storm(link(api, db, { gapMs: 60_000 })).resets).toHaveLength(1);
});

it('leaves the links within a service alone, unless there are no others', () => {
  expect(storm(link(db, db), link(api, db)).faults.join()).not.toContain('db>db');
  expect(storm(link(db, db)).faults.join()).toContain('reset db>db');
});

it('lets about one call pass between two resets of a link with many round trips', () => {
  const skips = storm(link(api, db, { roundTrips: 20 })).resets.flatMap(({ skip }) => skip ?? []);
  expect(skips).not.toEqual([]);
  expect(skips.filter((skip) => skip < 10 || skip > 30)).toEqual([]);
});
