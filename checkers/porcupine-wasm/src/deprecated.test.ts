import { expect, test } from 'vitest';
import { check, describe, explain, minimize, queue, readJsonlColumns, readNamedLines } from './index.ts';
import { compact } from './test-support/brute-force.ts';

const history = compact('0 enqueue x 1\n0 ok\n0 enqueue x 2\n0 ok\n0 dequeue x\n0 ok 1\n0 dequeue x\n0 ok 7');
const bytes = (events: readonly object[]) => new TextEncoder().encode(events.map((event) => JSON.stringify(event)).join('\r\n'));

test('readNamedLines reads the given lines from pieces, and notices a missing line', () => {
  const pieces = Array.from(bytes(history), (byte) => Uint8Array.of(byte));
  const found: unknown[] = [];
  expect(readNamedLines(pieces, [3, 8], (place, { value }) => found.push(place, value))).toBe(true);
  expect(found).toEqual([0, 2, 1, 7]);
  expect(readNamedLines(pieces, [9], () => {})).toBe(false);
});

test('isIndexed says whether every event has an index', () => {
  expect(readJsonlColumns([bytes(history)]).isIndexed).toBe(false);
  expect(readJsonlColumns([bytes(history.map((event, index) => ({ ...event, index })))]).isIndexed).toBe(true);
});

test('forgetting is another name for reduction', () => {
  const { reduction, ...bare } = queue;
  if (reduction === undefined) throw new Error('expected the queue to have a reduction');
  expect(queue.forgetting).toBe(reduction);
  expect(minimize(bare, history)?.forgotten).toEqual([]);
  expect(minimize({ ...bare, forgetting: reduction }, history)?.forgotten).toContain('element 1');
});

test('describe accepts an explanation without failedCas', () => {
  const explanation = explain(check(queue, history));
  expect(describe({ partitions: explanation.partitions.map(({ failedCas: _, ...old }) => old) })).toEqual(describe(explanation));
});
