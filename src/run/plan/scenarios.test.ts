import { expect, it } from 'vitest';
import { redis } from '../../../nodes/adapters/redis/system.ts';
import { majority } from '../../core/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { buildPlan } from './expand.ts';

const random = { kind: 'random', randomFaults: ['partition-isolate', 'kill'], intervalMs: 2000, durationMs: 1000 } as const;

function planFor(fields: object, more: Partial<SuiteEntry> = {}) {
  const entry: SuiteEntry = {
    name: 'store',
    system: { name: 'store', nodes: ['n1', 'n2', 'n3'], args: [], variants: {}, config: {} },
    workload: { name: 'register' },
    load: {},
    phases: { safetyMs: 10_000 },
    nemesis: { ...random, hasScenarios: true },
    limits: {},
    repeat: 1,
    ...more,
  };
  return buildPlan(entry, 1, new Map([['store', resolved({ name: 'store', checkers: [], ...fields })]]), 'simulated');
}

it.each([
  [{}, undefined],
  [{ durable: true }, ['kill-all', 'power-cut-all']],
  [{ checkers: ['raft-safety'] }, ['kill-all', 'power-cut-all']],
  [{ checkers: ['raft-safety'], durable: false }, undefined],
  [{ durable: true, tolerates: (kind: string) => kind !== 'power-cut' }, ['kill-all']],
  [{ whoServes: majority }, ['delay', 'hold']],
  [{ whoServes: majority, durable: true, defaultFaults: random.randomFaults }, ['kill-all']],
])('gives a system with %o the further faults %o', (fields, faults) => {
  expect(planFor(fields).aims?.scenarioFaults).toEqual(faults);
});

it.each([
  [[], true],
  [['--appendfsync', 'no'], false],
])('cuts the power of a single Redis with the arguments %j: %s', (args, isCut) => {
  const system = { name: 'store', nodes: ['n1'], args, variants: {}, config: {} };
  const nemesis = { ...random, randomFaults: ['kill'], hasScenarios: true } as const;
  const plan = planFor({ config: redis.config, durableIf: redis.durableIf }, { system, nemesis, open: ['faults'] });
  expect(plan.aims?.scenarioFaults?.includes('power-cut-all') ?? false).toBe(isCut);
});

it('replaces the random schedule only on request, and not in a short run', () => {
  const fields = { whoServes: majority };
  expect(planFor(fields)).toMatchObject({ faults: [], aims: { agenda: { profile: 'failovers' } } });
  for (const plan of [planFor(fields, { nemesis: random }), planFor(fields, { phases: { safetyMs: 5000 } }), planFor({})]) {
    expect(plan.aims?.agenda.groups).not.toContain('failover');
    expect(plan.load).not.toHaveProperty('roles');
    expect(plan.faults).not.toEqual([]);
  }
});

it('keeps the load and the time limit that the user has stated', () => {
  const load = { concurrency: 7, ratePerSecond: 40, attemptTimeoutMs: 300, operationTimeoutMs: 900 };
  const stated = planFor({ whoServes: majority }, { load });
  expect(stated).toMatchObject({ load: { ...load, roles: { longTimeoutMs: 300 } }, phases: { safetyMs: 10_000 } });
  const open = planFor({ whoServes: majority }, { load: { concurrency: 6 }, open: ['concurrency', 'timeLimit'] });
  expect(open).toMatchObject({ load: { concurrency: 24, roles: { longTimeoutMs: 6000 } }, phases: { safetyMs: 28_000 } });
});
