/** The default run and the runs of a budget, on the simulated reference Raft. */
import { expect, it } from 'vitest';
import { drawPlan } from '../../../src/campaign/index.ts';
import { planCampaign } from '../../../src/cli/options/plan-runs.ts';
import { subjectWithoutPlans } from '../../../src/cli/options/subject.ts';
import { possibleFaults } from '../../../src/core/index.ts';
import { resolvePlan, simulateRun } from '../../../src/run/index.ts';
import { parsePlan } from '../../../src/suite/index.ts';
import { simulate } from './support/default-run.ts';

it.each([
  ['random', 1],
  ['deep', 6],
] as const)('passes correct nodes with %s and seed %i, and repeats the run from its stored plan', async (strategy, seed) => {
  const { verdict, plan } = await simulate([], seed, strategy);
  expect(verdict.outcome).toBe('pass');
  expect(verdict.goals?.find(({ id }) => id === 'stale-leader-returns/cluster')).toHaveProperty('evidence');
  const stored = resolvePlan(parsePlan(JSON.stringify(plan), 'plan.json'));
  expect(simulateRun({ expansion: stored, reproduce: () => '' }).verdict.digest).toBe(verdict.digest);
});

it('passes a run of a budget in which most drawn faults meet nothing', async () => {
  const { verdict } = await simulate([], 1_010_107, 'deep');
  expect(verdict.faults.filter(({ state }) => state === 'idle').length).toBeGreaterThanOrEqual(3);
  expect(verdict.outcome).toBe('pass');
});

it('finds a bug in that run', async () => {
  const { verdict } = await simulate(['stale-read'], 1_010_107, 'deep');
  expect(verdict.outcome).toBe('violation');
});

it('keeps the limit on idle faults that a suite declares', async () => {
  const { entries, systems } = await subjectWithoutPlans(undefined, { bug: [] }, 'simulated');
  const declaring = entries.map((entry) => ({ ...entry, limits: { ...entry.limits, maxIdleFaults: 0.1 } }));
  const plans = declaring.map((entry) => drawPlan(entry, 1_010_107, 'deep', { keepSuite: true }, systems).plan);
  expect(plans).toMatchObject([{ limits: { maxIdleFaults: 0.1 } }]);
});

async function runsOfBudget(options: object) {
  const flags = { bug: [], env: [], reporter: [], results: 'results', budget: '10m', ...options };
  const { more } = await planCampaign([], flags, {});
  return Array.from({ length: 150 }).flatMap(() => more?.next().value ?? []);
}

it('varies nodes, settings and faults within a budget, and says how to repeat each run', async () => {
  const runs = await runsOfBudget({});
  const plans = runs.map(({ expansion }) => expansion.plan);
  expect(new Set(plans.map(({ system }) => system.nodes.length))).toEqual(new Set([3, 4, 5]));
  expect(new Set(plans.map(({ system }) => system.config['leaseReads']))).toEqual(new Set([true, false]));
  expect(plans.flatMap(possibleFaults).map(({ kind }) => kind)).toEqual(expect.arrayContaining(['duplicate', 'snapshot']));
  expect(runs[0]?.reproduce('')).toBe(`npx faultline run --explore deep --seed ${plans[0]?.seed}`);
});

it('keeps the options of the user within a budget', async () => {
  for (const { expansion } of await runsOfBudget({ nodes: 3, concurrency: 9, rate: 50 })) {
    expect(expansion.plan).toMatchObject({ system: { nodes: ['n1', 'n2', 'n3'] }, load: { concurrency: 9, ratePerSecond: 50 } });
  }
});
