import { parseHistory, readLongFile } from 'porcupine-wasm';
import { expect, it } from 'vitest';
import type { HistoryEvent } from '../../src/core/index.ts';
import { ReadingLog } from '../recorded/index.ts';
import { checkColumns, modelNamed, objectChecker } from './check-history.ts';
import { recordAsyncStore } from './test-support/async-store.ts';

/** The result of one file as columns and as events. */
function both(events: readonly object[], model: string): [long: unknown, other: unknown] {
  const text = `${events.map((event) => JSON.stringify(event)).join('\n')}\n`;
  const long = checkColumns(modelNamed(model) ?? expect.fail(), () => readLongFile([new TextEncoder().encode(text)], 'jsonl'), {});
  const other = objectChecker(model, {}).checkRead(parseHistory(text), 'line', new ReadingLog(model, {}, {}));
  expect(long?.verdict).toBe(other.verdict);
  return [long, { ...other, warnings: [], ms: expect.any(Number) }];
}

const phase = (index: number): HistoryEvent => ({
  index,
  time: 0,
  process: 'nemesis',
  type: 'info',
  f: 'phase',
  value: { name: 'safety' },
});

/** Several keys, one after the other, after an event of the nemesis, with event numbers that do not begin at 0. */
function severalKeys(seed: number, calls: readonly string[]): HistoryEvent[] {
  const keys = [0, 1, 2].map((key) => {
    const shape = { calls, failovers: key === 1 ? 2 : 0, converges: true };
    return recordAsyncStore(seed * 3 + key, shape).events.map((event) => ({
      ...event,
      key: `k${key}`,
      process: event.process + 100 * key,
    }));
  });
  return [phase(7), ...keys.flat().map((event, i) => ({ ...event, index: 8 + i, time: i * 1000 }))];
}

it.each([
  ['reads and writes', ['put']],
  ['compare-and-swaps', ['put', 'cas']],
  ['appends and deletes', ['put', 'append', 'delete']],
] as const)('%s: a long file has the same result as any other', (_, calls) => {
  let lost = 0;
  for (let seed = 0; seed < 40; seed += 1) {
    const [long, other] = both(severalKeys(seed, calls), 'kv');
    expect(long, `seed ${seed}`).toEqual(other);
    lost += Number(JSON.stringify(long).includes('"kind":"lost-write"'));
  }
  expect(lost).toBeGreaterThan(5);
});

it.each(['register', 'cas-register'])('%s: one key with very many operations has the same result', (model) => {
  const events: object[] = [];
  const call = (process: number, f: string, value: number): void => {
    for (const type of ['invoke', 'ok'])
      events.push({ process, type, f, key: 'x', value: f === 'read' && type === 'invoke' ? null : value, node: `n${process}` });
  };
  // More than 100,000 operations.
  for (let i = 0; i < 50_100; i += 1) {
    call(0, 'write', i);
    call(1, 'read', i === 25_000 ? 17 : i);
  }
  for (const process of [0, 1]) call(process, 'read', 50_090);
  const [long, other] = both(events, model);
  expect(long).toEqual(other);
  expect(long).toMatchObject({ findings: [{ evidence: { states: [], anomaly: { kind: 'lost-write', missed: { input: 50_099 } } } }] });
});
