import { expect, it } from 'vitest';
import { type Plan, type ScenarioResult, sequenceOf } from '../../core/index.ts';
import { resolvePlan } from '../../run/index.ts';
import { aimsOf } from '../../run/test-support/aims.ts';
import { aFinding, searchFrom, smallPlan } from '../test-support/plans.ts';
import { reduceScenarios } from './scenario-reductions.ts';

const names = ['deposed-leader', 'fresh-commit', 'lagging-candidate', 'split-vote', 'late-append', 'late-votes'];
const results = names.map((scenario, i): ScenarioResult => {
  return { scenario, state: 'tested', detail: '', spans: [{ fromMs: 1000 * i, toMs: 1000 * i + 999 }] };
});
const original: Plan = { ...smallPlan, aims: aimsOf({ randomFaults: ['kill'], durationMs: 100, overtimeMs: 1000 }) };
const finding = { ...aFinding, when: { fromMs: 4500, toMs: 4500 }, scenarios: [{ name: 'late-append' }] };

function scenariosIn(plan: Plan): string[] | undefined {
  return sequenceOf(plan)?.turns.map(({ name }) => name);
}

async function reduce(needed: readonly string[], isLucky: (plan: Plan) => boolean = () => true): Promise<Plan> {
  const search = searchFrom(original, (plan) => isLucky(plan) && needed.every((name) => scenariosIn(plan)?.includes(name)));
  await reduceScenarios(search, { findings: [finding], results }, resolvePlan(smallPlan).system);
  return search.best;
}

it('keeps the scenario of the finding alone, with a seed at which it fails', async () => {
  const plan = await reduce(['late-append'], ({ seed }) => seed === 9);
  expect(plan).toMatchObject({ seed: 9, faults: [], aims: { askedBy: 'shrink', turns: [{ name: 'late-append' }] } });
});

it('keeps an earlier scenario alone if that did the damage', async () => {
  expect(scenariosIn(await reduce(['split-vote']))).toEqual(['split-vote']);
});

it('keeps two scenarios that fail only together, in their order', async () => {
  expect(scenariosIn(await reduce(['fresh-commit', 'late-append']))).toEqual(['fresh-commit', 'late-append']);
});

it('keeps the run if no fewer scenarios fail', async () => {
  expect(await reduce([], () => false)).toBe(original);
});
