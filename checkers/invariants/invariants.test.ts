import fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { defined, type HistoryEvent, type InvariantPlan, type Json, type Plan } from '../../src/core/index.ts';
import { SpilledSequence } from '../../src/store/index.ts';
import { makeFolder } from '../../test/support/resources.ts';
import { invariants } from './index.ts';

const once: InvariantPlan = { name: 'paid once', f: 'q', kind: 'once', action: 'pay', withinMs: 1000 };
const always: InvariantPlan = { name: 'no orphan', f: 'q', kind: 'always', withinMs: 0 };
const eventually: InvariantPlan = { ...always, kind: 'eventually', withinMs: 1000 };
const services = [
  { name: 'db', nodes: ['db-1'], needs: [] },
  { name: 'api', nodes: ['api-1', 'api-2'], needs: ['db'] },
];

type Step = Partial<HistoryEvent>[];
const pay = (id: number, type: 'ok' | 'fail' | 'info' = 'ok', ...meanwhile: Step): Step => {
  const event = { process: id, f: 'pay', value: { id }, node: 'api-1' };
  return [{ ...event, type: 'invoke' }, ...meanwhile, { ...event, type, ...(type !== 'ok' && { error: 'reset' }) }];
};
const query = (rows: Json[] | undefined, value: Json = { waitedMs: 1000 }): Step => [
  { process: 0, f: 'q', type: 'invoke', value, node: 'db-1' },
  rows === undefined
    ? { process: 0, f: 'q', type: 'fail', value, error: 'query-failed', seen: 'no such table' }
    : { process: 0, f: 'q', type: 'ok', value: { count: rows.length, rows }, node: 'db-1' },
];
const fault = (id: string, ...target: string[]): Step => [
  { process: 'nemesis', type: 'info', f: 'fault-begin', value: { id, kind: 'reset', target } },
  { process: 'nemesis', type: 'info', f: 'fault-end', value: { id } },
];

function check(invariant: InvariantPlan | InvariantPlan[], ...steps: Step[]) {
  return checkWith({}, invariant, steps);
}

function checkWith(fields: object, invariant: InvariantPlan | InvariantPlan[], steps: Step[], recorded?: SpilledSequence<HistoryEvent>) {
  const plan = { workload: { invariants: [invariant].flat() }, system: { services }, faults: [], ...fields } as unknown as Plan;
  const session = invariants.open({ plan, model: undefined, traced: false, found: () => {}, ...defined({ recorded }) });
  for (const [index, partial] of steps.flat().entries()) {
    const event = { index, time: index, ...partial } as HistoryEvent;
    recorded?.push(event);
    session.history(event);
  }
  return session.finish();
}

describe('without an invariant', () => {
  it('says that only the answers were checked', () => {
    expect(check([], pay(1))).toMatchObject({ verdict: 'valid', data: { summary: [expect.stringContaining('only the answers')] } });
  });

  it('decides nothing unless each action was acknowledged', () => {
    expect(check([], pay(1, 'info'))).toMatchObject({ verdict: 'unknown', reason: 'pay was never acknowledged (reset)' });
    expect(check([])).toMatchObject({ verdict: 'unknown', reason: 'no action was sent' });
  });
});

describe('once', () => {
  it('agrees with the definition for any outcomes and effects', () => {
    const call = fc.record({ type: fc.constantFrom('ok', 'fail', 'info'), effects: fc.nat(2) });
    fc.assert(
      fc.property(fc.array(call, { maxLength: 5 }), (drawn) => {
        const calls = [{ type: 'ok', effects: 1 } as const, ...drawn];
        const allowed = { ok: [1], info: [0, 1], fail: [0] };
        const rows = calls.flatMap(({ effects }, i) => Array.from({ length: effects }, () => `${i + 1}`));
        const { verdict } = check(once, ...calls.map(({ type }, i) => pay(i + 1, type)), query(rows));
        expect(verdict).toBe(calls.every(({ type, effects }) => allowed[type].includes(effects)) ? 'valid' : 'invalid');
      }),
      { numRuns: 500 },
    );
  });

  it('names the action, and only the faults on its connection at that time', () => {
    const during = [...fault('r2', 'db-1 -> api-1'), ...fault('r3', 'db-1 -> api-2')];
    const [finding] = check(once, fault('r1', 'db-1 -> api-1'), pay(1), pay(2, 'ok', ...during), query(['1'])).findings;
    expect(finding).toMatchObject({ rule: 'effect-missing', title: expect.stringContaining('"paid once" does not hold: 1 call of pay') });
    expect(finding?.message).toContain('pay (id 2) was acknowledged, during a reset between api-1 and db-1 (r2). The query');
    const faults = { during: [{ id: 'r2', text: 'a reset between api-1 and db-1' }], later: [] };
    expect(finding?.evidence?.['operations']).toMatchObject([{ faults }]);
  });

  it('calls no write lost while work is pending', () => {
    const pending = query([2]).map((event) => ({ ...event, f: 'left' })) as Step;
    const { findings } = check([once, { ...eventually, f: 'left' }], pay(1), pay(2), pending, query(['1']));
    expect(findings.map(({ rule }) => rule)).toEqual(['rows-left']);
  });

  it('waits for an effect that comes late', () => {
    expect(check(once, pay(1), pay(2), query(['1'], { waitedMs: 0 }), query(['1', '2'], { waitedMs: 500 })).verdict).toBe('valid');
  });

  it.each<[string, Step[], string]>([
    ['the time was over first', [pay(1), pay(2), query(['1'], { waitedMs: 500 })], 'was not decided for 1 ids'],
    ['an id was never asked for', [pay(1), pay(2), query(['1'], { waitedMs: 0, ids: [1] })], 'was not decided for 1 ids'],
    ['the query shows other values', [pay(1), query(['7'])], 'shows no id of pay'],
    ['the query fails', [pay(1), query(undefined)], 'was not evaluated after the faults: no such table'],
    ['no action is acknowledged', [pay(1, 'info'), query(['1'])], 'pay was never acknowledged'],
  ])('is unknown if %s', (_, steps, reason) => {
    expect(check(once, ...steps)).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining(reason) });
  });
});

describe('always and eventually', () => {
  it('always is broken by a row during the load, and shows the action that made it', () => {
    const { findings } = check(always, pay(1), pay(2), query([{ id: 2 }], null), query([]));
    expect(findings).toMatchObject([{ rule: 'rows-found', evidence: { rows: [{ id: 2 }], operations: [{ invoke: 2 }] } }]);
  });

  it.each<[InvariantPlan, Step[], string]>([
    [always, [query([], null), query([])], 'valid'],
    [always, [query([], null)], 'unknown'],
    [eventually, [query([1], { waitedMs: 0 }), query([], { waitedMs: 500 })], 'valid'],
    [eventually, [query([1], { waitedMs: 500 })], 'unknown'],
    [eventually, [query([1], { waitedMs: 500 }), query([1])], 'invalid'],
  ])('%#: the queries after the faults decide', (invariant, steps, verdict) => {
    expect(check(invariant, pay(1), ...steps).verdict).toBe(verdict);
  });
});

describe('with controls', () => {
  const controlled = { hasControls: true, hasGoals: true, aims: {}, load: { concurrency: 1000 } };
  const upTo = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

  /** A reset comes after `resetAfter` calls, and three calls follow the control. `show` gives the list for the ids so far. */
  function verdictOf(count: number, resetAfter: number, show: (ids: number[]) => number[]) {
    const steps = upTo(count + 3).map((id) => pay(id));
    steps.splice(count, 0, query(show(upTo(count)).map(String), { waitedMs: 0, control: 'after-faults' }));
    steps.splice(Math.min(count, resetAfter), 0, fault('r1', 'db-1 -> api-1'));
    return checkWith(controlled, once, [...steps, query(show(upTo(count + 3)).map(String))]).verdict;
  }

  it('takes no full page for a loss, whatever its size and order', () => {
    const orders = fc.oneof(fc.constantFrom(upTo(33), upTo(33).reverse()), fc.shuffledSubarray(upTo(33), { minLength: 33 }));
    const property = fc.property(fc.integer({ min: 1, max: 29 }), fc.nat(30), orders, (size, resetAfter, order) => {
      expect(verdictOf(30, resetAfter, (ids) => order.filter((id) => ids.includes(id)).slice(0, size))).toBe('unknown');
    });
    fc.assert(property, { seed: 81, numRuns: 300 });
  });

  it('takes no loss for a page, whichever calls it concerns', () => {
    const property = fc.property(fc.subarray(upTo(30), { minLength: 1 }), fc.nat(30), (lost, resetAfter) => {
      expect(verdictOf(30, resetAfter, (ids) => ids.filter((id) => !lost.includes(id)))).toBe('invalid');
    });
    fc.assert(property, { seed: 81, numRuns: 300 });
  });

  it.each([
    ['effect-repeated', ['1', '1']],
    ['effect-refused', ['1', '2']],
  ])('finds %s in an answer before the last fault', (rule, rows) => {
    const steps = [pay(1), pay(2, 'fail'), query(rows), fault('r1', 'db-1 -> api-1'), query(['1'])];
    expect(checkWith(controlled, once, steps).findings).toMatchObject([{ rule }]);
  });
});

describe('long lists in a spilled history give the result of those in memory', () => {
  const controlled = { hasControls: true, hasGoals: true, aims: {}, load: { concurrency: 1000 } };
  const ids = Array.from({ length: 303 }, (_, i) => i + 1);
  const folder = makeFolder();
  afterAll(() => folder.remove());

  /** Three calls follow the control. `answerFor` gives the answer for the ids so far. */
  function checkBothWays(invariant: InvariantPlan, answerFor: (ids: string[]) => Json) {
    const ask = (count: number, value: Json): Step => [
      { process: 0, f: 'q', type: 'invoke', value, node: 'db-1' },
      { process: 0, f: 'q', type: 'ok', value: answerFor(ids.slice(0, count).map(String)), node: 'db-1' },
    ];
    const steps = [
      ...ids.slice(0, 120).map((id) => pay(id)),
      ask(120, null),
      fault('r1', 'db-1 -> api-1'),
      ...ids.slice(120, 300).map((id) => pay(id)),
      ask(300, { waitedMs: 0, control: 'after-faults' }),
      ...ids.slice(300).map((id) => pay(id)),
      ask(303, { waitedMs: 1000 }),
    ];
    const recorded = new SpilledSequence<HistoryEvent>(folder.path, 4);
    const result = checkWith(controlled, invariant, steps, recorded);
    expect(recorded.inMemory()).toBeUndefined();
    recorded.close();
    expect(result).toEqual(checkWith(controlled, invariant, steps));
    return result;
  }

  it.each<[string, (ids: string[]) => string[], string]>([
    ['all effects', (all) => all, 'valid'],
    ['a lost effect', (all) => all.filter((id) => id !== '200'), 'invalid'],
    ['a repeated effect that is repaired later', (all) => (all.length === 120 ? [...all, '7'] : all), 'invalid'],
    ['a page', (all) => all.slice(0, 150), 'unknown'],
  ])('once, with %s', (_, show, verdict) => {
    expect(checkBothWays(once, (all) => ({ count: show(all).length, rows: show(all) })).verdict).toBe(verdict);
  });

  it.each([
    ['all rows', 303, 'valid'],
    ['a page', 150, 'unknown'],
  ])('always, with a filter over %s', (_, size, verdict) => {
    const answerFor = (all: string[]): Json => ({
      count: 0,
      rows: [],
      unfiltered: { count: Math.min(size, all.length), ids: all.slice(0, size) },
    });
    expect(checkBothWays(always, answerFor).verdict).toBe(verdict);
  });
});
