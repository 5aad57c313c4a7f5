import fc from 'fast-check';
import { expect, it } from 'vitest';
import { BLOCK_BYTES, Blocks } from './blocks.ts';

it('agrees with a plain set of blocks', () => {
  const offset = fc.oneof(
    fc.nat(12 * BLOCK_BYTES),
    fc.nat(12).map((block) => block * BLOCK_BYTES),
  );
  const steps = fc.array(fc.tuple(fc.boolean(), offset, offset, offset, fc.nat(3)), { maxLength: 30 });
  const property = fc.property(steps, (all) => {
    const blocks = new Blocks();
    const set = new Set<number>();
    for (const [adds, from, to, asked, moreCount] of all) {
      blocks[adds ? 'add' : 'remove'](from, to);
      for (let block = 0; block <= 12; block += 1) {
        const start = block * BLOCK_BYTES;
        const end = (block + 1) * BLOCK_BYTES;
        if (adds && Math.max(from, start) < Math.min(to, end)) set.add(block);
        if (!adds && from <= start && end <= to) set.delete(block);
      }
      let block = Math.floor(asked / BLOCK_BYTES);
      for (let left = moreCount; set.has(block) || left > 0; block += 1) if (!set.has(block)) left -= 1;
      expect([blocks.count, blocks.endFrom(asked, moreCount)]).toEqual([set.size, Math.max(asked, block * BLOCK_BYTES)]);
    }
  });
  fc.assert(property, { numRuns: 300 });
});
