import { expect, it } from 'vitest';
import { drawUnit } from '../../core/index.ts';
import { KeyPool } from './key-pool.ts';

/** Random reads and writes on a store that loses the write with this number. */
function use(seed: number, readShare: number, lostAt = -1) {
  const pool = new KeyPool();
  const store = new Map<string, number>();
  const unread = new Set<string>();
  const written: string[] = [];
  let replacedUnread = 0;
  for (let i = 0; i < 2000; i += 1) {
    const readOnly = drawUnit(seed, i) < readShare;
    const key = pool.take({ readOnly });
    if (readOnly) {
      unread.delete(key);
    } else {
      if (unread.has(key)) replacedUnread += 1;
      if (written.length !== lostAt) store.set(key, i);
      unread.add(key);
      written.push(key);
    }
    const value = readOnly ? (store.get(key) ?? null) : i;
    pool.completed({ f: 'any', key, value, readOnly }, { type: 'ok', value }, value);
  }
  return { written, replacedUnread };
}

it.each([1, 2, 3, 4, 5])('reads each write before it is replaced, and keeps the key of a lost one (seed %i)', (seed) => {
  const { written, replacedUnread } = use(seed, 0.55, 100);
  expect(replacedUnread).toBe(0);
  expect(written.lastIndexOf(written[100] ?? '')).toBe(100);
  expect(new Set(written).size).toBeLessThan(100);
});

it('uses a bounded number of keys even without reads', () => {
  expect(new Set(use(1, 0).written).size).toBe(101);
});
