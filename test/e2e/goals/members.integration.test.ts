/** Simulated runs of a store that needs n1, and whose statuses say more or less truly why. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

function storeWith(voters: readonly string[]): string {
  return systems.replicas('', `whoServes: majority, readStatus: () => ({ voters: ${JSON.stringify(voters)} }),`);
}

async function runWithoutFirstNode(voters: readonly string[]) {
  const { plan } = await systems.simulate(storeWith(voters), '--nodes', '5', '--nemesis', 'none', '--time-limit', '2s');
  const core = { stops: [{ node: 'n1', how: 'dead' }], cuts: [] };
  writeFileSync(join(systems.folder, 'plan.json'), JSON.stringify({ ...plan, core, phases: { ...plan.phases, coreMs: 5000 } }));
  return await systems.run('plan.json');
}

it('keeps a voter that the others need in the majority phase, and stops a member without a vote instead', async () => {
  const { code, stdout, verdict } = await runWithoutFirstNode(['n1', 'n2']);
  expect(code, stdout).toBe(0);
  expect(verdict.faults).toMatchObject([{ kind: 'kill', target: ['n3'], ofCore: true }]);
});

it('finds a majority of the voters that is stuck', async () => {
  const { verdict } = await runWithoutFirstNode(['n1', 'n2', 'n3']);
  expect(verdict.results['liveness']?.findings.map(({ rule }) => rule)).toContain('core-stuck');
});

it('takes a minority of the voters for `minority`, and a majority of them for `majority`', async () => {
  const voters = ['n1', 'n2', 'n3'];
  const targets = ['minority', 'majority'].flatMap((target) => Array<string>(6).fill(target));
  const schedule = targets.map((target, i) => ({ kind: 'pause', target, at: `${i + 1}s`, for: '100ms' }));
  const suite = { name: 'roles', system: storeWith(voters), nodes: 5, workload: 'register', timeLimit: '14s', nemesis: { schedule } };
  writeFileSync(join(systems.folder, 'roles.yaml'), JSON.stringify(suite));
  const { verdict } = await systems.run('roles.yaml', '--world', 'simulated', '--seed', '1');
  const affected = verdict.faults.filter(({ ofCore }) => ofCore !== true).map(({ target }) => target);
  const isMajority = (nodes: readonly string[]): boolean => nodes.filter((node) => voters.includes(node)).length >= 2;
  expect(affected.map((nodes) => (isMajority(nodes) ? 'majority' : 'minority'))).toEqual(targets);
  expect(affected[0]).toHaveLength(2);
});
