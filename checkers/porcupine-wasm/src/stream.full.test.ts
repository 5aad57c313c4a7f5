import { expect, test } from 'vitest';
import { check } from './check.ts';
import type { HistoryEvent } from './history.ts';
import { casRegister, kv, models } from './models/index.ts';
import { Checker } from './stream.ts';
import type { ModelName } from './test-support/brute-force.ts';
import { compact } from './test-support/brute-force.ts';
import { randomHistory } from './test-support/random-history.ts';
import { type RandomNumber, randomFrom } from './test-support/random-number.ts';
import { specifications } from './test-support/specifications.ts';

/** The event at which the stream reports its first failure. */
function failsAt(model: keyof typeof models, history: readonly HistoryEvent[]): number | undefined {
  const checker = new Checker(models[model] ?? kv);
  let failure: number | undefined;
  history.forEach((event, position) => {
    const failed = checker.add(event);
    if (failed === undefined) return;
    if (failure === undefined && (failed.certainAt !== position || failed.event > position))
      expect.fail(`reported ${JSON.stringify(failed)} at ${position}`);
    failure ??= failed.certainAt;
  });
  expect(checker.notFollowed).toEqual([]);
  expect(checker.finish()).toEqual(check(models[model] ?? kv, history));
  return failure;
}

/** The first event up to which, with open operations of unknown outcome, the history is invalid. */
/** Compares a stream with checks of all prefixes. Returns the event at which both fail. */
function expectSameEvent(model: keyof typeof models, history: readonly HistoryEvent[]): number | undefined {
  const at = failsAt(model, history);
  const expected = firstInvalid(model, history);
  if (at !== expected) expect(at, JSON.stringify(history)).toBe(expected);
  return at;
}

function firstInvalid(model: keyof typeof models, history: readonly HistoryEvent[]): number | undefined {
  const at = history.findIndex((_, i) => check(models[model] ?? kv, history.slice(0, i + 1)).verdict === 'invalid');
  return at === -1 ? undefined : at;
}

test('add returns the failure at the event that makes it certain', () => {
  expect(failsAt('kv', compact('0 put x 1\n0 ok\n1 put x 2\n2 get x\n2 ok 2\n3 get x\n3 ok 1\n1 ok'))).toBe(6);
});

test('an open operation may still have any outcome', () => {
  expect(failsAt('kv', compact('0 put x 1\n0 ok\n1 cas x [1,2]\n2 get x\n2 ok 2\n1 ok'))).toBe(undefined);
  expect(failsAt('kv', compact('0 put x 1\n0 ok\n1 cas x [1,2]\n2 get x\n2 ok 2\n1 info'))).toBe(undefined);
});

test('a failed operation no longer explains an earlier answer', () => {
  const checker = new Checker(kv);
  const history = compact('0 put x 1\n0 ok\n1 put x 2\n2 get x\n2 ok 2\n1 fail');
  const failures = history.map((event) => checker.add(event));
  expect(failures.findIndex((failure) => failure !== undefined)).toBe(5);
  expect(failures[5]).toEqual({ key: 'x', event: 4, invoke: 3, certainAt: 5 });
});

test.each(['kv', 'cas-register'] as const)('%s: a stream fails at the same event as a check of its prefixes', (model) => {
  const random = randomFrom(11);
  for (let i = 0; i < 500; i += 1) {
    const history = refused(random, randomHistory(random, drawShape(random, model, 8)));
    expectSameEvent(model, history);
  }
});

test.each(['kv', 'cas-register'] as const)('%s: long streams fail at the same event as a check of their prefixes', (model) => {
  const random = randomFrom(12);
  for (let i = 0; i < 40; i += 1) {
    const history = randomHistory(random, { ...drawShape(random, model, 150), unknown: 0.03 });
    expectSameEvent(model, history);
  }
});

const others = (Object.keys(specifications) as ModelName[]).filter((name) => name !== 'kv' && name !== 'cas-register');

test.each(others)('%s: a stream of any model fails at the same event as a check of its prefixes', (model) => {
  const random = randomFrom(13);
  let failed = 0;
  for (let i = 0; i < 250; i += 1) {
    const keyed = model === 'multi-register' ? { key: 'x' } : {};
    const history = refused(random, randomHistory(random, { ...drawShape(random, model, 8), ...keyed }));
    const at = expectSameEvent(model, history);
    if (at !== undefined) failed += 1;
  }
  expect(failed).toBeGreaterThan(10);
});

test('invalid events throw an error, and the stream continues without them', () => {
  const checker = new Checker(casRegister);
  expect(() => checker.add({ process: 0, type: 'ok', f: 'read' })).toThrow(/no open operation/);
  expect(() => checker.add({ process: 0, type: 'invoke', f: 'enqueue', value: 1 })).toThrow(/no operation 'enqueue'/);
  expect(checker.add({ process: 0, type: 'invoke', f: 'read' })).toBe(undefined);
  expect(() => checker.add({ process: 0, type: 'invoke', f: 'read' })).toThrow(/at most one open operation/);
  expect(checker.add({ process: 0, type: 'ok', f: 'read', value: 4 })).toEqual({ key: '', event: 1, invoke: 0, certainAt: 1 });
  expect(checker.finish().verdict).toBe('invalid');
});

test('a partition that costs too much is listed in notFollowed, and checked by finish', () => {
  const sum = {
    name: 'sum',
    init: 0,
    step: (state: number, { f, value }: { f: string; value: unknown }): number | undefined =>
      f === 'add' ? state + Number(value) : value === state ? state : undefined,
  };
  const checker = new Checker(sum, { configurations: 10 });
  const lines = Array.from({ length: 24 }, (_, i) => `${i} add x ${2 ** i}`);
  for (const event of compact([...lines, '90 read x', '90 ok -1'].join('\n'))) expect(checker.add(event)).toBe(undefined);
  expect(checker.notFollowed).toEqual(['x']);
  expect(checker.finish().verdict).toBe('unknown');
});

/** Turns a few successful writes into refused ones. */
function refused(random: RandomNumber, history: readonly HistoryEvent[]): HistoryEvent[] {
  const may = ({ type, f }: HistoryEvent): boolean => type === 'ok' && f !== 'get' && f !== 'read';
  return history.map((event) => (may(event) && random() < 0.05 ? { ...event, type: 'fail', error: 'refused' } : event));
}

function drawShape(random: RandomNumber, model: ModelName, operations: number): Parameters<typeof randomHistory>[1] {
  return {
    model,
    operations: 3 + Math.floor(random() * operations),
    processes: 2 + Math.floor(random() * 3),
    unknown: random() < 0.5 ? 0.1 : 0.3,
    values: 2 + Math.floor(random() * 4),
    lies: random() < 0.2 ? 0 : 1 + Math.floor(random() * 3),
  };
}
