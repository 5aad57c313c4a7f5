import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { SpilledSequence } from './spilled-sequence.ts';

const dir = mkdtempSync(join(tmpdir(), 'faultline-spill-'));
afterAll(() => rmSync(dir, { recursive: true }));

function filled<Item>(items: readonly Item[], inMemoryMax: number, folder = dir, blockBytes?: number): SpilledSequence<Item> {
  const sequence = new SpilledSequence<Item>(folder, inMemoryMax, blockBytes);
  for (const item of items) sequence.push(item);
  return sequence;
}

test('answers like an array, whatever its items and however few fit into memory', () => {
  const text = fc.oneof(fc.string(), fc.constantFrom(',\n', '\n', '\ud800', 'é', '😀'));
  const items = fc.array(fc.record({ text, number: fc.nat(5) }, { noNullPrototype: true }), { maxLength: 30, size: 'max' });
  const blockSizes = fc.constantFrom(1, 40, 100, undefined);
  const property = fc.property(items, fc.integer({ min: 1, max: 20 }), blockSizes, fc.nat(5), (array, inMemoryMax, blockBytes, number) => {
    const sequence = filled(array, inMemoryMax, dir, blockBytes);
    const matches = (item: { number: number }) => item.number === number;
    expect(sequence.length).toBe(array.length);
    expect([...sequence]).toEqual(array);
    const indexes = Array.from({ length: 2 * array.length + 4 }, (_, i) => i - array.length - 2);
    expect(indexes.map((index) => sequence.at(index))).toEqual(indexes.map((index) => array.at(index)));
    expect(sequence.find(matches)).toEqual(array.find(matches));
    expect(sequence.findLast(matches)).toEqual(array.findLast(matches));
    expect(sequence.filter(matches)).toEqual(array.filter(matches));
    expect(sequence.inMemory()).toEqual(array.length > inMemoryMax ? undefined : array);
    sequence.close();
  });
  fc.assert(property, { seed: 1, numRuns: 200 });
});

test('keeps fewer items in memory while they are long', () => {
  const listsOf = (length: number) => Array.from({ length: 100 }, () => Array.from({ length }, () => 0));
  // An item from the file is a copy.
  const countKept = (lists: number[][]): number => {
    const sequence = filled(lists, 40, dir, 1000);
    const kept = lists.filter((list, index) => sequence.at(index) === list);
    sequence.close();
    return kept.length;
  };
  expect(countKept(listsOf(1))).toBeGreaterThan(30);
  expect(countKept(listsOf(1000))).toBeLessThanOrEqual(4);
  expect(countKept([...listsOf(1000), ...listsOf(1)])).toBeGreaterThan(30);
});

test('has no file that a kill could leave behind', () => {
  const sequence = filled([1, 2, 3, 4, 5, 6], 2);
  expect(sequence.inMemory()).toBeUndefined();
  expect(readdirSync(dir)).toEqual([]);
  sequence.close();
  expect(() => sequence.at(0)).toThrow('closed');
});

test('keeps its items in memory if the folder cannot be written', () => {
  expect(filled([1, 2, 3, 4, 5, 6], 2, join(dir, 'missing')).inMemory()).toEqual([1, 2, 3, 4, 5, 6]);
});
