import { describe, expect, it } from 'vitest';
import type { CheckContext, Checker, CheckerResult, CheckerSession, Finding, HistoryEvent } from '../../core/index.ts';
import { simulatedPlan } from '../test-support/simulated.ts';
import { openCheckers } from './open-checkers.ts';

const valid: CheckerResult = { verdict: 'valid', findings: [] };
const event: HistoryEvent = { index: 0, process: 'c1', type: 'ok', f: 'get', value: 1, time: 1 } as unknown as HistoryEvent;
const bad: Finding = { rule: 'lost', message: 'a write was lost' };

/** Passes one event to a checker that opens this session. Returns its result, and the findings that it reported before the end. */
function checkOne(open: (context: CheckContext) => unknown): { result: CheckerResult | undefined; early: Finding[] } {
  const early: Finding[] = [];
  const checker = { name: 'mine', description: '', open } as unknown as Checker;
  const checkers = openCheckers({
    plan: simulatedPlan,
    model: undefined,
    traced: false,
    checkers: [checker],
    found: (_, finding) => early.push(finding),
  });
  checkers.history(event);
  checkers.trace({ kind: 'malformed' } as unknown as Parameters<typeof checkers.trace>[0]);
  return { result: checkers.finish()['mine'], early };
}

const session = (more: Partial<Record<keyof CheckerSession, unknown>>) => () => ({ history: () => {}, finish: () => valid, ...more });
const finishes = (result: unknown) => session({ finish: () => result });
const circular: Record<string, unknown> = {};
circular['self'] = circular;

describe('a checker', () => {
  it('returns its result with its findings', () => {
    const found = { verdict: 'invalid', findings: [bad] } as const;
    expect(checkOne(finishes(found)).result).toMatchObject(found);
    expect(checkOne(session({})).result).toMatchObject(valid);
  });

  it('of a module cannot change events for other checkers', () => {
    const plan = { ...simulatedPlan, system: { ...simulatedPlan.system, from: './mine.mjs' } };
    const open = session({
      history(event: { value: unknown }) {
        event.value = null;
      },
    });
    const checkers = openCheckers({
      plan,
      model: undefined,
      traced: false,
      checkers: [{ name: 'mine', description: '', open } as unknown as Checker],
      found: () => {},
    });
    const seen = { ...event };
    checkers.history(seen);
    expect(seen).toEqual(event);
    expect(checkers.finish()['mine']?.reason).toContain("Cannot assign to read only property 'value'");
  });

  it.each<[string, (context: CheckContext) => unknown, string]>([
    ['throws as it opens', () => fail(), 'failed in open: Error: no such field'],
    ['has no session', () => undefined, 'failed in open: TypeError: expected a session { history, finish }, got nothing'],
    ['throws at an event', session({ history: fail }), 'failed in history: Error: no such field'],
    ['throws at a line of the trace', session({ trace: fail }), 'failed in trace: Error: no such field'],
    [
      'looks at events later',
      session({ history: async () => {} }),
      'failed in history: TypeError: expected an answer at once, got a promise',
    ],
    ['answers later', session({ finish: async () => valid }), 'failed in finish: TypeError: expected an answer at once, got a promise'],
    ['answers nothing', finishes(undefined), "expected { verdict: 'valid', 'invalid' or 'unknown', findings: [...] }, got nothing"],
    ['answers another word', finishes({ ...valid, verdict: 'pass' }), 'got {"verdict":"pass"'],
    ['is content with findings', finishes({ verdict: 'valid', findings: [bad] }), 'expected no findings of a result that is valid, got 1'],
    [
      'returns valid after it has reported a finding',
      ({ found }) => ({ history: () => found(bad), finish: () => valid }),
      'expected a result that is not valid',
    ],
    ['counts what is no number', finishes({ ...valid, counts: { lost: 'one' } }), 'expected numbers for counts, got {"lost":"one"}'],
    ['keeps data that JSON cannot hold', finishes({ ...valid, data: { sum: 1n } }), 'expected data that JSON can hold, got { sum: 1n }'],
    ['finds what says nothing', finishes({ verdict: 'invalid', findings: [{}] }), 'expected a finding { rule, message }, got {}'],
    [
      'points at events by their objects',
      finishes({ verdict: 'invalid', findings: [{ ...bad, events: [event] }] }),
      'the indexes of its events',
    ],
    [
      'shows what JSON cannot hold',
      finishes({ verdict: 'invalid', findings: [{ ...bad, evidence: { sum: 1n } }] }),
      'evidence that JSON can hold',
    ],
    [
      'shows what holds itself',
      finishes({ verdict: 'invalid', findings: [{ ...bad, evidence: circular }] }),
      'evidence that JSON can hold',
    ],
  ])('that %s knows nothing, and says why in a line', (_, open, words) => {
    const { result } = checkOne(open);
    expect(result).toMatchObject({ verdict: 'unknown', findings: [] });
    expect(result?.reason).toContain(`the checker failed in `);
    expect(result?.reason).toContain(words);
    expect(result?.reason).not.toContain('\n');
  });
});

function fail(): never {
  throw new Error('no such field');
}
