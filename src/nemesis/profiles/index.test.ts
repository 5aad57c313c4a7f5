import { expect, it } from 'vitest';
import { type FaultStep, isMet } from '../../core/index.ts';
import { ScriptedRun, service } from '../test-support/scripted-run.ts';
import { chooseFaults } from './index.ts';

const db = service('db');
const api = service('api', 1, { needs: ['db'] });
const application = { faults: ['kill', 'pause'], services: [db, api] };

function generate(setting: ConstructorParameters<typeof ScriptedRun>[0], stored: readonly FaultStep[] = []) {
  const run = new ScriptedRun({ ...setting, plan: { faults: stored }, aims: { ...setting.aims, added: stored.map(({ id }) => id) } });
  const faults = run.play(chooseFaults(run.runner, stored));
  const { goals } = run.verdict();
  return { run, faults, goals, open: goals.filter((goal) => goal.required && !isMet(goal)).map(({ id }) => id) };
}

it('meets the required goals, each of which has an id of its own', () => {
  const { goals, open } = generate(application);
  expect(open).toEqual([]);
  expect(goals.filter(isMet).map(({ id }) => id)).toEqual([
    'each-service/kill/db',
    'each-service/kill/api',
    'each-service/pause/db',
    'each-service/pause/api',
  ]);
});

it('keeps the interval within the time limit, and then meets the goals that are left', () => {
  const { run, open } = generate({ ...application, aims: { intervalMs: 60_000 } });
  expect(run.startsMs.filter((atMs) => atMs < 20_000)).toHaveLength(1);
  expect(run.steps).toHaveLength(4);
  expect(open).toEqual([]);
});

it('gives a required goal three attempts', () => {
  const { faults, open } = generate({ faults: ['kill-leader'], leaders: ['n1'], react: () => ({ state: 'idle' }) });
  expect(faults).toHaveLength(3);
  expect(open).toEqual(['each-service/kill/cluster']);
});

it('adds no fault after a short time limit, after a violation, or after the extension of the load', () => {
  expect(generate({ faults: ['pause'] }).faults).toHaveLength(3);
  expect(generate({ faults: ['pause'], aims: { overtimeMs: 0 } }).faults).toEqual([]);
  expect(generate({ faults: ['pause'], view: { hasViolation: () => true } }).faults).toEqual([]);
  expect(generate({ faults: ['pause'], aims: { overtimeMs: 2000 } }).faults).toHaveLength(2);
});

it('repeats a stored run exactly if the system behaves the same', () => {
  const { run } = generate(application);
  const again = generate(application, run.steps).run;
  expect(again.steps).toEqual(run.steps);
  expect(again.commands).toEqual(run.commands);
});

it('injects the stored faults where the scenarios would choose others, and then pursues its goals', () => {
  const { faults, open } = generate(application, [{ id: 'f1', kind: 'kill', target: 'db.one', when: { atMs: 700 }, forMs: 42 }]);
  expect(faults).toEqual(['kill db.one 42', 'kill api.one 1000', 'pause db.one 1000', 'pause api.one 1000']);
  expect(open).toEqual([]);
});
