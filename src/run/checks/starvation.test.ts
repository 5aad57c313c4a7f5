import { expect, it } from 'vitest';
import type { CheckerResult, Finding, HistoryEvent, RunVerdict, Span } from '../../core/index.ts';
import { buildVerdict } from '../record/verdict.ts';
import { raftSmokePlan } from '../test-support/plan.ts';
import { type RunTimes, starvationOf } from './starvation.ts';

const seconds = (from: number, to: number): Span => ({ fromMs: from * 1000, toMs: to * 1000 });
const invalid = (...findings: Finding[]): CheckerResult => ({ verdict: 'invalid', findings });
const wrong: Finding = { rule: 'wrong', message: '' };
const lateInLoad: Finding = { rule: 'in-load', message: '', about: { isLiveness: true } };
const lateAtEnd: Finding = { ...lateInLoad, rule: 'at-end', events: [0] };
const hang = { liveness: invalid({ rule: 'no-answer', message: '' }) };
const finalRead: HistoryEvent = { index: 0, time: 39e9, process: 0, type: 'ok', f: 'read', value: null };

/** A load of 10 s with an open goal, and then a wait of 30 s. */
function judge(results: RunVerdict['results'], times: Partial<RunTimes>, scenarios?: RunVerdict['scenarios']): RunVerdict {
  return buildVerdict({
    scenarios,
    plan: raftSmokePlan,
    startedAt: new Date(0),
    durationMs: 40_000,
    history: [finalRead],
    faults: [],
    reproduce: '',
    remarks: [],
    goals: [{ what: 'writes succeed', test: 'load', required: true, advice: 'Raise the rate' }],
    results,
    starvation: starvationOf({ load: seconds(0, 10), endMs: 40_000, stalls: [], cpuWaits: [], ...times }),
  });
}

it.each([
  ['a stall of any length', { stalls: [seconds(11, 39)] }, 'violation'],
  ['a starved load', { cpuWaits: [seconds(0, 10)] }, 'violation'],
  ['some starved seconds', { cpuWaits: [seconds(10, 20)] }, 'violation'],
  ['a starved wait', { cpuWaits: [seconds(10, 30)] }, 'inconclusive'],
  ['a wait that was stalled or starved', { stalls: [seconds(10, 30)], cpuWaits: [seconds(30, 40)] }, 'inconclusive'],
])('judges a hang after %s', (_, times, outcome) => {
  expect(judge(hang, times).outcome).toBe(outcome);
});

it('excuses only the liveness findings of the starved part', () => {
  const results = { own: invalid(lateInLoad, lateAtEnd, wrong), crashes: invalid(wrong), bare: invalid() };
  const rulesOf = (verdict: RunVerdict) => verdict.results['own']?.findings.map(({ rule }) => rule);
  expect(rulesOf(judge(results, { cpuWaits: [seconds(0, 10)] }))).toEqual(['at-end', 'wrong']);
  expect(rulesOf(judge(results, { cpuWaits: [seconds(10, 40)] }))).toEqual(['in-load', 'wrong']);
  const { checkers } = judge(results, { cpuWaits: [seconds(0, 40)] });
  expect(Object.values(checkers).map(({ verdict }) => verdict)).toEqual(['invalid', 'invalid', 'invalid']);
});

it('keeps the remedy of a scenario that the system cannot have', () => {
  const scenario = { scenario: 'own', state: 'unavailable', detail: '', advice: 'Raise the rate', spans: [] } as const;
  expect(judge({}, { stalls: [seconds(1, 9)] }, [scenario]).goals?.[0]?.advice).toBe('Raise the rate');
});

it('blames the machine for the open goals of a starved load', () => {
  const vacuity: CheckerResult = { verdict: 'unknown', findings: [] };
  const starved = judge({ vacuity }, { stalls: [seconds(1, 9)] });
  expect(starved.goals?.[0]?.advice).toContain('quieter machine');
  expect(starved.note).toMatch(/^the run was starved: .* 8.0 s of 10.0 s$/);
  expect(judge({ vacuity }, { stalls: [seconds(1, 2)] }).goals?.[0]?.advice).toBe('Raise the rate');
});
