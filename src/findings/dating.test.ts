import { expect, it } from 'vitest';
import type { FaultReport, ScenarioResult } from '../core/index.ts';
import { scenariosOf } from './dating.ts';

it.each([
  ['core-restless', {}, 'majority-serves'],
  ['core-stuck', {}, 'majority-serves'],
  ['core-stuck', { didNotRecover: true }, 'slow-catch-up'],
  ['no-convergence', {}, 'slow-catch-up'],
] as const)('%s from the start of the majority phase, after a scenario with %j, is in %s', (rule, more, name) => {
  const results: ScenarioResult[] = [
    { scenario: 'slow-catch-up', state: 'tested', detail: '', spans: [{ fromMs: 1000, toMs: 2001 }], ...more },
    { scenario: 'majority-serves', state: 'not-triggered', detail: '', spans: [{ fromMs: 2000, toMs: 2001 }] },
  ];
  const faults = [{ id: 'f1', scenario: 'slow-catch-up', beganAtMs: 1000, endedAtMs: 1500 }] as FaultReport[];
  const found = { checker: 'liveness', finding: { rule, message: '' } };
  expect(scenariosOf(found, { fromMs: 2000.3, toMs: 9000 }, results, faults)).toEqual([{ name }]);
});

it.each(['no-convergence', 'core-stuck'])('%s of a stuck node is in the scenario in which its progress stopped', (rule) => {
  const results: ScenarioResult[] = [
    { scenario: 'first', state: 'tested', detail: '', spans: [{ fromMs: 1000, toMs: 2000 }] },
    { scenario: 'second', state: 'tested', detail: '', spans: [{ fromMs: 2000, toMs: 5000 }], didNotRecover: true },
    { scenario: 'majority-serves', state: 'not-triggered', detail: '', spans: [{ fromMs: 5000, toMs: 5001 }] },
  ];
  const faults = [
    { id: 'f1', scenario: 'first', beganAtMs: 1000, endedAtMs: 1500 },
    { id: 'f2', scenario: 'second', beganAtMs: 2000, endedAtMs: 2500 },
  ] as FaultReport[];
  const found = { checker: 'liveness', finding: { rule, message: '', evidence: { stuckNode: 'n2' } } };
  expect(scenariosOf(found, { fromMs: 990, toMs: 1490 }, results, faults)).toEqual([{ name: 'first' }]);
});

it('a finding with a proven cause is only in the scenario of that fault', () => {
  const results: ScenarioResult[] = [
    { scenario: 'first', state: 'tested', detail: '', spans: [{ fromMs: 1000, toMs: 2000 }] },
    { scenario: 'second', state: 'tested', detail: '', spans: [{ fromMs: 2000, toMs: 5000 }] },
  ];
  const faults = [
    { id: 'f1', scenario: 'first', beganAtMs: 1100, endedAtMs: 1500 },
    { id: 'f2', scenario: 'second', beganAtMs: 2100, endedAtMs: 2500 },
  ] as FaultReport[];
  const namesOf = (more: object) =>
    scenariosOf({ checker: 'c', finding: { rule: 'r', message: '', ...more } }, { fromMs: 1000, toMs: 3000 }, results, faults);
  expect(namesOf({})).toEqual([{ name: 'first' }, { name: 'second' }]);
  expect(namesOf({ cause: { clause: 'before all nodes lost power', faults: ['f1'] } })).toEqual([{ name: 'first' }]);
});
