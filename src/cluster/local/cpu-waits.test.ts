import { expect, it } from 'vitest';
import { isStarvedBetween } from './cpu-waits.ts';

it.each([
  { node: 'is blocked', threadCount: 1, ranMs: 1, waitedMs: 20, isStarved: false },
  { node: 'spins on half a core', threadCount: 1, ranMs: 500, waitedMs: 500, isStarved: false },
  { node: 'spins in ten threads', threadCount: 10, ranMs: 180, waitedMs: 820, isStarved: false },
  { node: 'gets a fifth of a core', threadCount: 1, ranMs: 200, waitedMs: 800, isStarved: true },
])('on two full cores, a node that $node is starved: $isStarved', (row) => {
  const sampleAt = (seconds: number) => {
    const times = { ranMs: seconds * row.ranMs, waitedMs: seconds * row.waitedMs };
    const threads = new Map(Array.from({ length: row.threadCount }, (_, id) => [id, times]));
    return { atMs: seconds * 1000, busyMs: seconds * 2000, threads };
  };
  expect(isStarvedBetween(sampleAt(50), sampleAt(51))).toBe(row.isStarved);
});
