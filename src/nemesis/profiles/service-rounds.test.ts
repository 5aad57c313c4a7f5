import { expect, it } from 'vitest';
import { link, ScriptedRun, service } from '../test-support/scripted-run.ts';
import { serviceRounds } from './service-rounds.ts';

const db = service('db');
const api = service('api', 1, { needs: ['db'] });

function rounds(timeLimitMs: number, overtimeMs = 60_000) {
  const run = new ScriptedRun({
    faults: ['kill', 'pause', 'reset', 'partition-isolate'],
    services: [db, api],
    links: [link(api, db)],
    timeLimitMs,
    aims: { overtimeMs },
  });
  const faults = run.play(serviceRounds.run(run.runner));
  return { run, faults: faults.map((fault) => fault.replace(/ \w+$/, '')) };
}

it('has resets first and kills last, and visits a service before the one that it dials', () => {
  expect([...new Set(rounds(20_000).faults)]).toEqual([
    'delay api>db',
    'reset api>db',
    'partition api.one',
    'pause api.one',
    'partition db.one',
    'pause db.one',
    'kill api.one',
    'kill db.one',
  ]);
});

it('fits a short time limit', () => {
  const { run, faults } = rounds(2000, 0);
  expect(faults).toContain('kill api.one');
  expect(run.nowMs).toBeLessThan(3500);
});

it('has more faults in a longer run', () => {
  expect(rounds(120_000).faults.length).toBeGreaterThan(5 * rounds(20_000).faults.length);
});

it('spreads the faults that a plan can hold over an hour', () => {
  const { run, faults } = rounds(3_600_000);
  expect(faults.length).toBeLessThan(900);
  expect(run.startsMs.at(-1)).toBeGreaterThan(3_200_000);
});
