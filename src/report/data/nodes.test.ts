import { expect, it } from 'vitest';
import type { Plan } from '../../core/index.ts';
import { NodeCollector } from './nodes.ts';

it('a node without a trace is down from each death until a later boot tells its status', () => {
  const collector = new NodeCollector('n1');
  for (const [atMs, boot] of [
    [100, 1],
    // The answer of the boot that died came late.
    [520, 1],
    [700, 2],
    [750, 2],
  ] as const)
    collector.observe({ node: 'n1', atMs, role: 'follower', polled: { askedAtMs: atMs - 30, boot } });
  const deaths = [500, 800].map((atMs) => ({ node: 'n1', atMs, how: 'exit code 1' }));
  expect(collector.finish({ faults: [] } as unknown as Plan, [], deaths, 1000).states).toEqual([
    { state: 'down', fromMs: 500, toMs: 700 },
    { state: 'down', fromMs: 800, toMs: 1000 },
  ]);
});

it('the progress of a long run is detailed near findings', () => {
  const collector = new NodeCollector('n1', [{ fromMs: 500_000, toMs: 510_000 }]);
  for (let atMs = 0; atMs < 1_000_000; atMs += 10) collector.observe({ node: 'n1', atMs, progress: { committed: atMs } });
  const { atMs, value } = collector.finish({ faults: [] } as unknown as Plan, [], [], 1_000_000).committed;
  expect(value).toEqual(atMs.toSorted((a, b) => a - b));
  expect(atMs.filter((each) => each >= 500_000 && each <= 510_000).length).toBeGreaterThan(500);
  expect(atMs.length).toBeLessThan(2600);
});
