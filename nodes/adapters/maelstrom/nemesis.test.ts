import { expect, it } from 'vitest';
import { drawInteger, unroll } from '../../../src/core/index.ts';
import { alternatingFaults, type NemesisRequest } from './nemesis.ts';

const nodes = ['n0', 'n1', 'n2', 'n3', 'n4', 'n5', 'n6'];
const draw = (request: Partial<NemesisRequest>) =>
  unroll(
    alternatingFaults.run({ names: ['partition'], seed: 1, nodes, intervalMs: 10_000, timeLimitMs: 60_000, warn: () => {}, ...request }),
  );

it('draws one fault at a time, and ends each named one at least once while there is load', () => {
  for (let seed = 1; seed <= 200; seed += 1) {
    const timeLimitMs = drawInteger(1000, 100_000, seed);
    const names = ['partition', 'kill', 'drop'].slice(0, 1 + (seed % 3));
    const spans = draw({ seed, timeLimitMs, names }).map(({ kind, when, forMs = 0 }) => {
      const fromMs = 'atMs' in when ? when.atMs : Number.NaN;
      return { kind, fromMs, toMs: fromMs + forMs };
    });
    expect(spans.every(({ fromMs, toMs }, i) => fromMs > (spans[i - 1]?.toMs ?? 0) && toMs > fromMs && toMs <= timeLimitMs)).toBe(true);
    expect(new Set(spans.flatMap(({ kind, toMs }) => (toMs < timeLimitMs ? [kind] : [])))).toEqual(new Set(names));
  }
});

it("draws Maelstrom's four partitions", () => {
  const shapes = draw({ intervalMs: 300 }).map((step) => ('target' in step ? step.target?.length : 'ring'));
  expect(new Set(shapes)).toEqual(new Set([1, 2, 3, 'ring']));
});

it('affects one type of messages', () => {
  expect(draw({ names: ['drop:gossip_ok'] })[0]).toMatchObject({ kind: 'drop', match: { type: 'gossip_ok' } });
  expect(() => draw({ names: ['kill:gossip'] })).toThrow('expected a type of messages only after drop');
  expect(() => draw({ names: ['partitions'] })).toThrow('--nemesis: expected partition, kill');
});

it('leaves out the partitions of a single node, with a warning', () => {
  const warnings: string[] = [];
  expect(draw({ nodes: ['n0'], warn: (warning) => warnings.push(warning) })).toEqual([]);
  expect(warnings).toEqual(['--nemesis partition needs at least 2 nodes, so it is left out']);
});

it('the first partition splits the cluster, whatever the seed', () => {
  const request = { names: ['partition'], nodes: ['n1', 'n2', 'n3', 'n4', 'n5'], intervalMs: 10_000, timeLimitMs: 20_000, warn() {} };
  for (let seed = 1; seed <= 50; seed += 1) expect(draw({ ...request, seed })[0]).toMatchObject({ shape: 'halves' });
});
