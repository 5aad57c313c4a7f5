import { expect, test } from 'vitest';
import { check } from './check.ts';
import { describe, explain, NoContextError } from './explain.ts';
import { casRegister, kv } from './models/index.ts';
import { compact } from './test-support/brute-force.ts';
import { randomHistory } from './test-support/random-history.ts';
import { randomFrom } from './test-support/random-number.ts';

const stale = compact('0 put x 1\n0 ok\n1 put x 2\n2 cas x [7,8]\n3 put x 3\n3 info\n1 ok\n4 get x\n4 ok 1');

test('an explanation has the order, the event that no order explains, and why each open operation does not help', () => {
  const [part] = explain(check(kv, stale)).partitions;
  expect(part).toMatchObject({ key: 'x', event: 8, operation: { invoke: 7, complete: 8, process: 4, text: 'get saw 1' } });
  expect(part?.order.map(({ text, state }) => [text, state])).toEqual([
    ['put 1', 1],
    ['put 2', 2],
  ]);
  expect(part?.candidates.map(({ text, next }) => [text, next])).toEqual([
    ['get saw 1', 'impossible'],
    ['cas from 7 to 8', 'impossible'],
    ['put 3', 'no-help'],
  ]);
});

test('describe returns sentences, in which the caller names the events', () => {
  const [sentences] = describe(explain(check(kv, stale)), (event) => `line ${event + 1}`);
  expect(sentences?.[0]).toBe(
    'Key "x" is not linearizable: the events before line 9 have an order, but no order explains get saw 1 by process 4 (line 8 to line 9).',
  );
  expect(sentences?.slice(1)).toEqual([
    'An order of the operations before it:',
    '  put 1 by process 0 (line 1 to line 2) leaves 1',
    '  put 2 by process 1 (line 3 to line 7) leaves 2',
    'When process 4 is answered the state can only be one of these:',
    '  2, left by put 2 by process 1 (line 3 to line 7)',
    '  3, left by put 3 by process 3 (from line 5, outcome unknown)',
    'It cannot come next, and no other open operation makes it possible:',
    '  get saw 1 by process 4 (line 8 to line 9) cannot come next: the state is 2',
    '  cas from 7 to 8 by process 2 (from line 4, outcome unknown) cannot come next: the state is 2',
    '  put 3 by process 3 (from line 5, outcome unknown) could come next and leave 3, where get saw 1 is impossible too',
    'These operations contradict each other, whatever the others did:',
    '  put 1 by process 0 (line 1 to line 2)',
    '  put 2 by process 1 (line 3 to line 7)',
    '  get saw 1 by process 4 (line 8 to line 9)',
  ]);
});

test('long values are shortened in the middle', () => {
  const text = (end: string) => `"${'abcdefghij'.repeat(20)}${end}"`;
  const [sentences] = describe(explain(check(kv, compact(`0 put x ${text('1')}\n0 ok\n0 get x\n0 ok ${text('2')}`))));
  expect(sentences?.join('\n')).toMatch(/the state can only be "abcdefghij\S+ \[\.\.\.\] \S+hij1", left by put "abcdefghij/);
  expect(Math.max(...(sentences ?? []).map(({ length }) => length))).toBeLessThan(300);
});

test('an explanation lists the failed compare-and-swaps that it relies on, and no others', () => {
  const withPreconditionFailed = (text: string) =>
    compact(text).map((event) => (event.type === 'fail' ? { ...event, error: 'precondition-failed' } : event));
  // The unknown write can only have replaced the 1 before the second cas failed.
  const needed = withPreconditionFailed(
    '0 write x 1\n0 ok\n2 cas x [7,8]\n2 fail\n1 write x 2\n1 info\n3 cas x [1,8]\n3 fail\n4 read x\n4 ok 1\n5 cas x [9,8]\n5 fail',
  );
  const result = check(casRegister, needed);
  expect(explain(result).partitions[0]?.failedCas.map(({ invoke, text }) => [invoke, text])).toEqual([
    [6, 'cas from 1 failed because it found another value'],
  ]);
  expect(describe(explain(result))[0]?.slice(-2)).toEqual([
    'This relies on a failed compare-and-swap, taken as an answer that the value was not the expected one:',
    '  cas from 1 failed because it found another value by process 3 (event 6 to event 7)',
  ]);
  const unneeded = withPreconditionFailed('0 write x 1\n0 ok\n2 cas x [7,8]\n2 fail\n4 read x\n4 ok 2');
  expect(explain(check(casRegister, unneeded)).partitions[0]?.failedCas).toEqual([]);
});

test('a valid result has no explanation, and a copied result needs the model and the history', () => {
  expect(explain(check(kv, []))).toEqual({ partitions: [] });
  const result = check(kv, stale);
  const copy = structuredClone(result);
  expect(() => explain(copy)).toThrow(NoContextError);
  expect(explain(copy, { model: kv, history: stale })).toEqual(explain(result));
});

test('if the first impossible event is unknown, the explanation has no order, no states and no candidates', () => {
  const result = check(kv, stale);
  const partitions = result.partitions.map((part) =>
    part.evidence === undefined ? part : { ...part, evidence: { ...part.evidence, order: [], states: [], statesComplete: false } },
  );
  const explanation = explain({ ...result, partitions }, { model: kv, history: stale });
  expect(explanation.partitions[0]).toMatchObject({ isFirst: false, event: 8, candidates: [], candidatesOmitted: 3 });
  expect(describe(explanation)[0]?.slice(0, 2)).toEqual([
    'Key "x" is not linearizable: no order explains all events up to event 8, the answer to get saw 1 by process 4 (event 7 to event 8).',
    'An earlier event may be the first that no order explains: the budget was too small to find out.',
  ]);
});

test('no candidate of an explanation makes the answer possible', () => {
  const random = randomFrom(5);
  let explained = 0;
  for (let i = 0; i < 2000; i += 1) {
    const history = randomHistory(random, { model: 'cas-register', operations: 8, processes: 4, unknown: 0.2, values: 3, lies: 2 });
    const result = check(casRegister, history);
    for (const { candidates, order } of explain(result).partitions) {
      explained += 1;
      const [failed, ...open] = candidates;
      expect(failed?.next).toBe('impossible');
      for (const candidate of open) {
        const ordered = order.some(({ invoke }) => invoke === candidate.invoke);
        expect(candidate.next === 'ordered', JSON.stringify(history)).toBe(ordered);
        // The order is the longest one, so a possible operation is missing only if its outcome is unknown.
        if (candidate.next === 'no-help') expect(candidate.unknown, JSON.stringify(history)).toBe(true);
      }
    }
    expect(describe(explain(result)).flat().join(' ')).not.toMatch(/undefined|NaN|\[object/);
  }
  expect(explained).toBeGreaterThan(300);
});
