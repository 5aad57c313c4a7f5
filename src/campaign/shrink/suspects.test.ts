import { expect, it } from 'vitest';
import type { FaultReport, FaultStep, ScenarioResult } from '../../core/index.ts';
import { scenariosBehind, suspectsOf, turnsUntil } from './suspects.ts';
import { aFinding, smallPlan } from './test-plans.ts';

function ran(scenario: string, startsMs: readonly number[], place?: string): ScenarioResult {
  const spans = startsMs.map((fromMs) => ({ fromMs, toMs: fromMs + 1000 }));
  return { scenario, state: 'tested', detail: '', spans, ...(place !== undefined && { place: `${place} (stalls)`, placeName: place }) };
}

const results = [
  ran('a', [0, 1000, 4000]),
  ran('b', [2000]),
  ran('c', [3000], 'cache'),
  ran('c', [3000], 'db'),
  ran('d', [5000]),
  ran('e', []),
];
const finding = { ...aFinding, when: { fromMs: 2900, toMs: 3500 }, scenarios: [{ name: 'c', place: 'db (stalls)' }] };

it('suspects the named scenario at its place, then the nearest ones, and none that came later', () => {
  expect(suspectsOf(finding, results)).toEqual([{ name: 'c', place: 'db' }, { name: 'c', place: 'cache' }, { name: 'b' }, { name: 'a' }]);
});

it('suspects the last scenarios if the finding has no date', () => {
  expect(suspectsOf(aFinding, results).slice(0, 2)).toEqual([{ name: 'd' }, { name: 'a' }]);
  expect(suspectsOf(aFinding, undefined)).toEqual([]);
});

it('lists the scenarios until the suspect in their order', () => {
  expect(turnsUntil(finding, results)).toEqual([{ name: 'a' }, { name: 'b' }, { name: 'c', place: 'db' }]);
});

it('names only the scenarios whose faults are left', () => {
  const report = (id: string, scenario: string, beganAtMs: number): FaultReport => {
    return { id, kind: 'kill', target: ['n1'], state: 'in-force', effect: {}, scenario, beganAtMs };
  };
  const step: FaultStep = { id: 'f2', kind: 'kill', target: ['n1'], when: { atMs: 0 } };
  const verdict = { faults: [report('f1', 'a', 10), report('f2', 'b', 2010)], scenarios: results };
  expect(scenariosBehind({ ...smallPlan, faults: [step] }, verdict)).toEqual([results[1]]);
  expect(scenariosBehind({ ...smallPlan, faults: [] }, verdict)).toEqual([]);
});
