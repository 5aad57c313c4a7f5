/** The searches of the default run and of a budget, on the simulated reference Raft. */
import { expect, it } from 'vitest';
import { simulateRun } from '../../../src/run/index.ts';
import { planDefaultRun, simulate } from './support/default-run.ts';

it.each([
  ['leader-read-unconfirmed', 'linearizability'],
  ['answer-by-index', 'linearizability'],
  ['read-before-first-commit', 'linearizability'],
  ['pre-votes-counted', 'raft-safety'],
  ['unknown-reported-as-failed', 'linearizability'],
  ['refusal-counted-as-match', 'liveness'],
])('finds %s by %s', async (bug, checker) => {
  const { verdict } = await simulate([bug], 1);
  expect(verdict.results[checker]?.verdict).toBe('invalid');
});

// With seed 1, this bug leaves a node stuck before it loses a write, and that finding ends the faults.
it('finds log-not-compared by linearizability', async () => {
  const { verdict } = await simulate(['log-not-compared'], 2);
  expect(verdict.results['linearizability']?.verdict).toBe('invalid');
});

// These also need the right node to win an election.
it.each(['longer-log-wins', 'late-votes-counted'])('finds %s in most runs', async (bug) => {
  const runs = await Promise.all([1, 2, 3].map((seed) => simulate([bug], seed)));
  expect(runs.filter(({ verdict }) => verdict.outcome === 'violation').length).toBeGreaterThanOrEqual(2);
});

it('varies the order of the scenarios in the runs of a search, which do not outlast their time limit', async () => {
  const planned = await Promise.all([1, 2, 3].map((seed) => planDefaultRun([], seed)));
  const runs = planned.map(({ plan, ...expansion }) => {
    const aims = { ...(plan.aims ?? expect.fail()), overtimeMs: 0 };
    const shortened = { ...plan, aims, load: { ...plan.load, ratePerSecond: 30 }, phases: { ...plan.phases, safetyMs: 10_000 } };
    return simulateRun({ expansion: { ...expansion, plan: shortened }, reproduce: () => '' });
  });
  const secondScenarios = runs.map(({ verdict }) => [...new Set(verdict.faults.flatMap(({ scenario }) => scenario ?? []))][1]);
  expect(new Set(secondScenarios).size).toBeGreaterThan(1);
});
