/** The scenarios for an operator's tasks in simulation, and their seeds in a search. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { deepSeedOf } from '../../../src/campaign/index.ts';
import { planSimulated } from '../../../src/cli/test-support/planning.ts';
import { canUsePrivateMounts } from '../../../src/cluster/local/private-mounts.ts';
import { hasAllScenarios, hasGroup, type Plan, soleScenarioOf } from '../../../src/core/index.ts';
import { runCli } from '../support/cli.ts';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

describe('in simulation', () => {
  const simulated = ['--world', 'simulated', '--nodes', '3', '--seed', '1'];

  it('overlapping-tasks passes the reference Raft, and its stored plan gives the same run', async () => {
    const { verdict } = await systems.run('--scenario', 'overlapping-tasks', '--time-limit', '2s', ...simulated);
    expect(verdict.outcome).toBe('pass');
    expect(verdict.scenarios?.map(({ place, situation }) => [place, situation?.isSeen])).toEqual([
      ['leadership-transfer', true],
      ['log-compaction', true],
    ]);
    expect((await systems.run('results/latest/plan.json')).verdict.digest).toBe(verdict.digest);
  });

  it.each([
    [{ call: 'fsync' }, 'it needs FUSE disks'],
    [{ file: 'wal' }, 'expected `call` beside it'],
  ])('refuses a slow disk with %o', async (fields, message) => {
    const schedule = [{ kind: 'slow-disk', target: 'n1', latency: '1s', at: '1s', ...fields }];
    writeFileSync(
      join(systems.folder, 'held.yaml'),
      JSON.stringify({ name: 'held', system: 'raft', workload: 'kv', nemesis: { schedule } }),
    );
    const { code, stderr } = await runCli(systems.folder, 'run', 'held.yaml', ...simulated);
    expect([code, stderr]).toEqual([254, expect.stringContaining(message)]);
  });

  it('file-points names its remedy', async () => {
    const { verdict } = await systems.run('--scenario', 'file-points', ...simulated);
    expect(verdict.outcome).toBe('inconclusive');
    expect(verdict.scenarios).toMatchObject([{ state: 'unavailable', advice: expect.stringContaining('Use real processes') }]);
  });
});

it('names the remedy of each scenario that could not run', async () => {
  const args = ['--system', systems.replicas('none'), '--world', 'simulated', '--time-limit', '2s'];
  const { code, stdout } = await runCli(systems.folder, 'run', ...args, '--scenario', 'overlapping-tasks,file-points');
  expect(code).toBe(2);
  expect(stdout).toMatch(/\n {2}try .*`mayOverlap.*\n.*`durable: true`/);
});

describe('a search on real processes', () => {
  function databaseScenariosOf(plan: Plan | undefined) {
    if (plan?.aims === undefined || !hasGroup(plan, 'database')) return undefined;
    return hasAllScenarios(plan.aims.agenda) ? 'all' : 'default';
  }

  async function firstPlans(count: number, system = 'etcd'): Promise<(Plan | undefined)[]> {
    const { more } = await planSimulated({ world: 'local', system, nodes: 3, budget: '10m' });
    return Array.from({ length: count }, () => more?.next().value?.expansion.plan);
  }

  it.skipIf(canUsePrivateMounts() !== true)('begins with both scenarios at their smallest batches, and then has all others', async () => {
    const [overlaps, points, others] = await firstPlans(3);
    expect([overlaps, points].map((plan) => plan && soleScenarioOf(plan)?.name)).toEqual(['overlapping-tasks', 'file-points']);
    expect([overlaps, points].map((plan) => plan?.system.config['compactionBatchLimit'])).toEqual([1, 1]);
    expect([overlaps, points, others].map((plan) => plan?.aims?.watchesFiles)).toEqual([undefined, true, undefined]);
    expect(databaseScenariosOf(others)).toBe('all');
  });

  it('has the changes of members of a shipped system', async () => {
    const plans = await firstPlans(6, 'ovsdb');
    expect(JSON.stringify(plans.map((plan) => [plan?.aims?.scenarioFaults, plan?.faults]))).toContain('member-replacement');
  });

  it('spends no seed on them if the system can have neither', async () => {
    const plans = await firstPlans(4, 'pysyncobj');
    expect(plans.map(databaseScenariosOf)).toEqual(['all', 'default', undefined, 'all']);
  });

  it('has each seed once', () => {
    const seeds = Array.from({ length: 24 }, (_, round) => deepSeedOf(100, round + 1, 'real-with-long'));
    expect(seeds.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 24 }, (_, index) => 102 + index));
  });
});
