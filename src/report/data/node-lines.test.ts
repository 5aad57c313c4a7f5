import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { LINES_AROUND_MAX, LineSampler, SAMPLED_LINES_MAX } from './node-lines.ts';

const NODE_COUNT = 10;
const aroundCount = LINES_AROUND_MAX / NODE_COUNT;

/** Line `i` is written at `i` ms. */
function sample(count: number, kindOf: (line: number) => string, momentsMs: readonly number[] = []) {
  const sampler = new LineSampler(momentsMs, NODE_COUNT);
  for (let line = 1; line <= count; line += 1) sampler.add(line, kindOf(line), `line ${line}`);
  return sampler.finish();
}

describe('the lines that a page keeps of a node', () => {
  it('are all of a short log', () => {
    expect(sample(300, () => 'request')).toHaveLength(300);
  });

  it('have every line of a rare kind', () => {
    const kept = sample(20_000, (line) => (line % 1000 === 7 ? 'election' : 'request'));
    expect(kept.filter(({ number }) => number % 1000 === 7)).toHaveLength(20);
  });

  it('are bounded, in order, and complete around each moment', () => {
    const moments = fc.array(fc.integer({ min: 0, max: 3000 }), { maxLength: 5 });
    fc.assert(
      fc.property(fc.integer({ min: 0, max: 3000 }), fc.integer({ min: 1, max: 500 }), moments, (count, kindCount, momentsMs) => {
        const kept = sample(count, (line) => `kind ${line % kindCount}`, momentsMs);
        const numbers = kept.map(({ number }) => number);
        expect(numbers.length).toBeLessThanOrEqual(SAMPLED_LINES_MAX / NODE_COUNT + (2 * momentsMs.length + 1) * aroundCount);
        expect(numbers).toEqual([...new Set(numbers)].sort((a, b) => a - b));
        expect(kept.filter(({ number, atMs, text }) => atMs !== number || text !== `line ${number}`)).toEqual([]);
        const near = momentsMs.flatMap((atMs) => Array.from({ length: 2 * aroundCount }, (_, i) => atMs - aroundCount + 1 + i));
        expect(near.filter((line) => line >= 1 && line <= count && !numbers.includes(line))).toEqual([]);
      }),
      { numRuns: 50 },
    );
  });

  it('are cut', () => {
    const sampler = new LineSampler([], 1);
    sampler.add(0, '', 'x'.repeat(100_000));
    expect(sampler.finish()[0]?.text).toMatch(/^x{240}… \(100000 characters\)$/);
  });
});
