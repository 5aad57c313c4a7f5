import { expect, it } from 'vitest';
import { isStranded } from './failover.ts';

it.each([
  ['000000000000001A', 0x1a0_0000],
  ['0000000100000002', 0x1_0020_0000],
])('rebuilds only a standby that is behind the segment %s, so that any other must catch up by itself', (segment, start) => {
  expect(isStranded(start - 1, segment)).toBe(true);
  expect(isStranded(start, segment)).toBe(false);
});
