import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { CheckContext, CheckerResult, Json } from '../../src/core/index.ts';
import { constantSum } from './index.ts';

function check(reads: readonly (readonly [key: string, value: Json])[]): CheckerResult {
  const session = constantSum.open({} as CheckContext);
  for (const [index, [key, value]] of reads.entries())
    session.history({ index, time: 0, process: 0, type: 'ok', f: 'read', key, value, node: 'n1' });
  return session.finish();
}

it('compares the sums of the reads of each key', () => {
  const reads = [
    ['k1', [100, 100]],
    ['k2', [10, 20, 30]],
    ['k1', [130, 70]],
  ] as const;
  expect(check(reads)).toMatchObject({ verdict: 'valid', counts: { 'sum-changed': 3 } });
  const { verdict, findings } = check([...reads, ['k1', [130, 100]], ['k1', [0, 0]]]);
  expect(verdict).toBe('invalid');
  expect(findings).toMatchObject([{ rule: 'sum-changed', key: 'k1', events: [0, 3] }]);
  expect(findings[0]?.message).toBe('The accounts of k1 had a sum of 200 in one read, and of 230 in a later one: [130,100].');
});

it('is unknown if no read returned balances', () => {
  expect(check([['k1', 'text']])).toMatchObject({ verdict: 'unknown', reason: 'no read returned the balances of accounts' });
});

it('is not misled by the rounding of decimal balances, and still finds a missing cent', () => {
  const cents = fc.integer({ min: -1e9, max: 1e9 });
  const verdictOf = (...reads: number[][]) => check(reads.map((read) => ['k1', read.map((balance) => balance / 100)])).verdict;
  fc.assert(
    fc.property(cents, cents, cents, fc.array(cents), (from, to, amount, others) => {
      const before = [from, to, ...others];
      expect(verdictOf(before, [from - amount, to + amount, ...others])).toBe('valid');
      expect(verdictOf(before, [from - amount, to + amount - 1, ...others])).toBe('invalid');
    }),
  );
});

it('compares large whole balances exactly', () => {
  const reads = [
    ['k1', [2 ** 52, 1]],
    ['k1', [2 ** 52, 0]],
  ] as const;
  expect(check(reads).verdict).toBe('invalid');
});
