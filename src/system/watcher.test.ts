import { expect, it } from 'vitest';
import { Watcher, type WatchItem } from './watcher.ts';

it('keeps a stream while watches continue it, and passes on its events and its end unchanged', async () => {
  const streams: { from: number; emit: (item: WatchItem) => void; signal: AbortSignal }[] = [];
  const watcher = new Watcher(async (from, emit, signal) => streams.push({ from, emit, signal }));
  const next = (request: { from: number; reopen?: true }, ...items: WatchItem[]) => {
    const result = watcher.next(request);
    for (const item of items) streams.at(-1)?.emit(item);
    return result;
  };
  const answer = (...events: WatchItem[]) => ({ type: 'ok', value: { events } });
  expect(await next({ from: 1 }, [2, 'a', 'x'], [1, 'a', null])).toEqual(answer([2, 'a', 'x'], [1, 'a', null]));
  expect(await next({ from: 3 }, [3, 'a', 'y'], { compacted: 9 })).toEqual(answer([3, 'a', 'y']));
  expect(await next({ from: 4 })).toEqual({ type: 'ok', value: { compacted: 9 } });
  expect(await next({ from: 9 })).toEqual(answer());
  streams[1]?.emit([9, 'a', 'of the old stream']);
  expect(await next({ from: 9, reopen: true })).toEqual(answer());
  expect(await next({ from: 5 }, new Error('broken'), [5, 'a', 'after the end'])).toMatchObject({ type: 'error', error: 'reset' });
  expect(streams.map(({ from, signal }) => [from, signal.aborted])).toEqual([1, 9, 9, 5].map((from) => [from, true]));
});

it('tries again to open a stream that could not be opened', async () => {
  const watcher = new Watcher(() => Promise.reject(new Error('refused')));
  for (const _ of [1, 2]) await expect(watcher.next({ from: 1 })).rejects.toThrow('refused');
});
