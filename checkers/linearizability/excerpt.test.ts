import { expect, test } from 'vitest';
import type { ClientEvent, HistoryExcerpt } from '../../src/core/index.ts';
import { LEADING_OPERATIONS_MAX } from './excerpt.ts';
import { checkHistory } from './index.ts';

test('the excerpt of a long history has its first operations, and those of a late finding', () => {
  const events: ClientEvent[] = [];
  const call = (f: string, key: string, value: number | null): void => {
    for (const type of ['invoke', 'ok'] as const) events.push({ index: events.length, time: 0, process: 0, type, f, key, value });
  };
  for (let i = 0; i < LEADING_OPERATIONS_MAX + 50; i += 1) call('write', 'early', i);
  call('write', 'late', 1);
  call('read', 'late', null);
  const excerpts: HistoryExcerpt[] = [];
  checkHistory(events, 'register', { onExcerpt: (excerpt) => excerpts.push(excerpt) });
  expect(excerpts[0]?.leadingCount).toBe(LEADING_OPERATIONS_MAX);
  expect(excerpts[0]?.events.slice(2 * LEADING_OPERATIONS_MAX)).toEqual(events.slice(-4));
  expect(excerpts[0]?.places.at(-1)).toBe(events.length - 1);
});
