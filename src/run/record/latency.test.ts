import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { percentilesOf, unsettledSpans } from './latency.ts';

describe('the recovery from a fault', () => {
  const stretches = [
    { fromMs: 1000, toMs: 2000 },
    { fromMs: 9000, toMs: 9500 },
  ];
  /** One write began during the fault, and one slipped through before the election. */
  const writes = { fromMs: [1900, 2010, 2100, 2710, 3000], toMs: [2005, 2020, 2720, 2730, 3010] };
  const endOf = (settling: object) =>
    unsettledSpans({ stretches, writes, endMs: 10_000 }, { scenarios: [], electedAtMs: [], withinMs: 5000, ...settling })[0]?.toMs;

  it('ends with the first write that began after the fault', () => {
    expect(endOf({ electedAtMs: [500, 1500] })).toBe(2020);
  });

  it('includes an election that follows, but not one long after', () => {
    expect(endOf({ electedAtMs: [2700] })).toBe(2730);
    expect(endOf({ electedAtMs: [2700], withinMs: 500 })).toBe(2020);
  });

  it('lasts until the runner has checked it, or else until the next fault', () => {
    expect(endOf({ scenarios: [{ fromMs: 900, toMs: 4000 }] })).toBe(4000);
    expect(endOf({ scenarios: [{ fromMs: 900, toMs: Number.POSITIVE_INFINITY }] })).toBe(9000);
    expect(endOf({ scenarios: [{ fromMs: 8000, toMs: 9900 }] })).toBe(2020);
  });
});

describe('percentiles', () => {
  const upTo = (count: number) => [Array.from({ length: count }, (_, i) => i + 1)];

  it('need enough operations', () => {
    expect(percentilesOf(upTo(9))).toMatchObject({ p50Ms: null, p99Ms: null });
    expect(percentilesOf(upTo(99))).toEqual({ count: 99, p50Ms: 50, p99Ms: null, p99AtLeastMs: 98 });
    expect(percentilesOf(upTo(100))).toEqual({ count: 100, p50Ms: 50, p99Ms: 99 });
  });

  it('of too few have a lower bound that holds whatever the missing operations take', () => {
    const latencies = fc.array(fc.integer({ min: 0, max: 1000 }), { minLength: 100, maxLength: 100 });
    fc.assert(
      fc.property(latencies, fc.integer({ min: 0, max: 99 }), (all, count) => {
        expect(percentilesOf([all.slice(0, count)]).p99AtLeastMs).toBeLessThanOrEqual(percentilesOf([all]).p99Ms ?? -1);
      }),
    );
  });
});
