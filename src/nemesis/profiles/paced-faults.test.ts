import { expect, it } from 'vitest';
import { link, ScriptedRun, service } from '../test-support/scripted-run.ts';
import { pacedFaults } from './paced-faults.ts';

const db = service('db');
const api = service('api', 1, { needs: ['db'] });

function paced(intervalMs: number) {
  const run = new ScriptedRun({ faults: ['reset', 'kill', 'pause'], services: [db, api], links: [link(api, db)], timeLimitMs: 200_000 });
  return run.play(pacedFaults.run({ runner: run.runner, intervalMs }));
}

it.each([2000, 10_000])('begins a fault every %i ms on average', (intervalMs) => {
  const share = (paced(intervalMs).length * intervalMs) / 200_000;
  expect(Math.abs(share - 1)).toBeLessThan(0.15);
});

it('has each fault at each place before any comes twice', () => {
  expect(paced(5000).slice(0, 5).sort()).toEqual([
    'kill api.one 1000',
    'kill db.one 1000',
    'pause api.one 1000',
    'pause db.one 1000',
    'reset api>db 100',
  ]);
});
