import { expect, test } from 'vitest';
import { check } from '../check.ts';
import type { HistoryEvent } from '../history.ts';
import type { Model } from '../model.ts';
import { casRegister, kv, register } from '../models/index.ts';
import { pick, randomFrom } from '../test-support/random-number.ts';
import { severalKeys, uniqueHistory } from '../test-support/unique-history.ts';
import { buildPlainColumns } from './index.ts';

/** Enough operations for the events to be converted to columns. */
const operations = 1_200;

test.each([
  ['register', register, ['read', 'write']],
  ['cas-register', casRegister, ['read', 'write']],
  ['kv', kv, ['get', 'put']],
] as const)('%s: a long history has the same result and evidence with and without columns', (_, model, mix) => {
  const random = randomFrom(5);
  const seen = { valid: 0, invalid: 0, unknown: 0 };
  const byEvents = withoutNames(model);
  for (let i = 0; i < 60; i += 1) {
    const keys = 1 + (i % 30);
    const lies = i % 2 === 0 ? 0 : 1;
    const history = severalKeys(random, keys, (key) => ({
      operations: Math.ceil(operations / keys),
      processes: 3,
      mix,
      unknown: pick(random, [0, 0.02]),
      repeated: key === 0 && i % 3 === 0 ? 0.01 : 0,
      lies: key === 0 ? lies : 0,
    })).map(i % 4 === 0 ? asText : same);
    expect(buildPlainColumns(model, history)).toBeDefined();
    for (const initial of [model, { ...model, init: 3 } as Model]) {
      const expected = check({ ...byEvents, init: initial.init }, history);
      seen[expected.verdict] += 1;
      expect(check(initial, history)).toEqual(expected);
    }
  }
  expect(Math.min(seen.valid, seen.invalid)).toBeGreaterThan(15);
});

test('events that columns cannot represent are not converted', () => {
  const history = uniqueHistory(randomFrom(1), { operations, processes: 4, mix: ['read', 'write'], unknown: 0, repeated: 0, lies: 0 });
  expect(buildPlainColumns(register, history)).toBeDefined();
  expect(buildPlainColumns(register, history.slice(0, 100))).toBeUndefined();
  expect(buildPlainColumns({ ...register, partition: () => '' }, history)).toBeUndefined();
  expect(buildPlainColumns(casRegister, [...history, { process: 0, type: 'invoke', f: 'cas', value: [1, 2] }])).toBeUndefined();
  // A negative number is a client's like any other here, and none in columns.
  expect(buildPlainColumns(register, [...history, { process: -1, type: 'invoke', f: 'read' }])).toBeUndefined();
  expect(buildPlainColumns(register, [...history, { process: 0.5, type: 'invoke', f: 'read' }])).toBeUndefined();
  expect(buildPlainColumns(register, [...history, { process: 1e9, type: 'invoke', f: 'read' }])).toBeUndefined();
});

test('objects that cannot be converted to numbers are valid values', () => {
  const value: unknown = JSON.parse('{"toString":"x","valueOf":1}');
  const history = Array.from({ length: operations }, (): HistoryEvent[] => [
    { process: 0, type: 'invoke', f: 'read' },
    { process: 0, type: 'ok', f: 'read', value },
  ]).flat();
  expect(check(register, history).verdict).toBe('invalid');
  expect(check({ ...register, init: value } as Model, history).verdict).toBe('valid');
});

test('the reason names the spent budget as it was given', () => {
  const history = Array.from({ length: operations }, (): HistoryEvent[] => [
    { process: 0, type: 'invoke', f: 'write', value: 1 },
    { process: 0, type: 'ok', f: 'write', value: 1 },
  ]).flat();
  expect(buildPlainColumns(register, history)).toBeDefined();
  expect(check(register, history, { timeMs: 0.001 }).reason).toMatch(/time budget of 0\.001 ms/);
});

test('a completion belongs to the key of its call, even if it has another key', () => {
  const history = uniqueHistory(randomFrom(2), { operations, processes: 4, mix: ['read', 'write'], unknown: 0, repeated: 0, lies: 0 });
  const keyed = history.map((event): HistoryEvent => (event.type === 'invoke' ? { ...event, key: 'x' } : event));
  expect(check(register, keyed)).toEqual(check(withoutNames(register), keyed));
  expect(check(register, keyed).partitions).toHaveLength(1);
});

test('a malformed history throws the same error', () => {
  const history = uniqueHistory(randomFrom(3), { operations, processes: 4, mix: ['read', 'write'], unknown: 0, repeated: 0, lies: 0 });
  for (const more of [
    [{ process: 9, type: 'ok', f: 'read' }],
    [
      { process: 9, type: 'invoke', f: 'read' },
      { process: 9, type: 'invoke', f: 'read' },
    ],
    [{ process: 9, type: 'invoke', f: 'peek' }],
  ] as const) {
    expect(() => check(register, [...history, ...more])).toThrow(messageOf(() => check(withoutNames(register), [...history, ...more])));
  }
});

/** The same model without `plain`, so that its events are not converted to columns. */
function withoutNames({ plain: _, ...rest }: Model): Model {
  return rest;
}

function same(event: HistoryEvent): HistoryEvent {
  return event;
}

function asText(event: HistoryEvent): HistoryEvent {
  return typeof event.value === 'number' ? { ...event, value: `v${event.value}` } : event;
}

function messageOf(run: () => unknown): string {
  try {
    run();
  } catch (error) {
    return (error as Error).message;
  }
  return 'nothing was thrown';
}
