/** What a run advises fits what its system has declared. */
import { afterAll, expect, it } from 'vitest';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());
const short = ['--nodes', '3', '--time-limit', '1s'];

it.each([
  ['a shipped system', () => 'raft', /^Add kill-all/],
  ['a durable module', () => systems.replicas('none', 'durable: true,'), /^Add kill-all/],
  [
    'a module that lives in memory',
    () => systems.replicas('none', 'durable: false,'),
    /^The system does not declare that it keeps its writes/,
  ],
  ['a module that does not say', () => systems.replicas('none'), /declare `durable: true`/],
])('says how to stop all nodes of %s', async (_, system, advice) => {
  const { verdict } = await systems.simulate(system(), ...short, '--scenario', 'total-outage', '--nemesis', 'partition-isolate');
  expect(verdict.scenarios?.[0]?.advice).toMatch(advice);
});

it.each([
  ['a cluster', () => ['raft', '--nodes', '2'], 'Use --nodes 3 or more'],
  ['an application', () => [systems.shop()], 'If a service is replicated, give it `replicas: 3` or more'],
])('asks for replicas, and not for `whoServes`, if %s has too few for a failover', async (_, system, advice) => {
  const [name = '', ...more] = system();
  const { verdict } = await systems.simulate(name, ...more, '--time-limit', '1s', '--scenario', 'deposed-leader');
  expect(verdict.scenarios?.[0]?.advice).toBe(advice);
});
