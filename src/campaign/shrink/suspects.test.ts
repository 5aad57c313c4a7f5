import { expect, it } from 'vitest';
import type { FaultReport, FaultStep, ScenarioResult } from '../../core/index.ts';
import { aFinding, smallPlan } from '../test-support/plans.ts';
import { classesOfRun } from './failure-class.ts';
import { evidenceIn, rankSuspects, scenariosBehind, sequenceUntilSuspect } from './suspects.ts';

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
  expect(rankSuspects({ findings: [finding], results })).toEqual([
    { name: 'c', place: 'db' },
    { name: 'c', place: 'cache' },
    { name: 'b' },
    { name: 'a' },
  ]);
});

it('also suspects the scenario of a later finding of the same kind', () => {
  const at = (atMs: number, name: string, rule = aFinding.rule) => ({
    ...aFinding,
    rule,
    when: { fromMs: atMs, toMs: atMs },
    scenarios: [{ name }],
  });
  const findings = [at(5500, 'd'), at(3500, 'c', 'another-rule'), at(2500, 'b')];
  const verdict = { results: { own: { verdict: 'invalid' as const, findings } }, scenarios: results };
  expect(rankSuspects(evidenceIn(verdict, classesOfRun(verdict)))).toEqual([{ name: 'b' }, { name: 'd' }, { name: 'a' }]);
});

it('suspects the last scenarios if the finding has no date', () => {
  expect(rankSuspects({ findings: [aFinding], results }).slice(0, 2)).toEqual([{ name: 'd' }, { name: 'a' }]);
  expect(rankSuspects({ findings: [aFinding], results: [] })).toEqual([]);
});

it('lists the scenarios until the suspect in their order', () => {
  expect(sequenceUntilSuspect({ findings: [finding], results })).toEqual([{ name: 'a' }, { name: 'b' }, { name: 'c', place: 'db' }]);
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
