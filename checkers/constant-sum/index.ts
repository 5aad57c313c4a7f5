import { type About, type Checker, type ClientEvent, isClientEvent, type Json } from '../../src/core/index.ts';

const about: About = {
  property: 'Transfers only move money, so the sum of all accounts is the same in every read of a key.',
  broken: 'Two reads with different sums: one saw a transfer in part, or a transfer was applied in part.',
  cannotSee:
    'Errors that leave the sum as it is: a transfer that is lost as a whole, or an outdated read. `linearizability` finds these. Reads that all return the same wrong sum.',
  from: "Jepsen's bank workload, with which it found partly visible transactions in several databases.",
};

interface Sum {
  readonly total: number;
  /** How far rounding can have moved the total. Decimals like 0.1 have no exact binary form. */
  readonly errorMax: number;
}

/** The sum of the balances that a read returned: a list of numbers. Undefined for anything else. */
function sumBalances(value: Json): Sum | undefined {
  const isList = Array.isArray(value) && value.length > 0 && value.every((balance) => typeof balance === 'number');
  if (!isList) return undefined;
  const total = value.reduce((sum, balance) => sum + balance, 0);
  if (value.every(Number.isInteger)) return { total, errorMax: 0 };
  const magnitude = value.reduce((sum, balance) => sum + Math.abs(balance), 0);
  return { total, errorMax: value.length * Number.EPSILON * magnitude };
}

function differ(a: Sum, b: Sum): boolean {
  return Math.abs(a.total - b.total) > a.errorMax + b.errorMax;
}

export const constantSum: Checker = {
  name: 'constant-sum',
  description: 'The sum of all accounts never changes.',
  about,
  rules: {
    'sum-changed': {
      holds: 'Every read of a key returns the same sum.',
      title: 'money appeared or disappeared',
      why: 'Money that leaves one account must arrive in another one, in the same transaction.',
      rank: 1,
    },
  },
  open() {
    /** The first read of each key. */
    const first = new Map<string, { readonly sum: Sum; readonly event: ClientEvent }>();
    /** The first read with another sum, for each key that has one. */
    const changed = new Map<string, { readonly sum: Sum; readonly event: ClientEvent }>();
    let readCount = 0;
    return {
      history(event) {
        if (!isClientEvent(event) || event.type !== 'ok' || event.f !== 'read') return;
        const sum = sumBalances(event.value);
        if (sum === undefined) return;
        readCount += 1;
        const { key = '' } = event;
        const earlier = first.get(key);
        if (earlier === undefined) first.set(key, { sum, event });
        else if (differ(earlier.sum, sum) && !changed.has(key)) changed.set(key, { sum, event });
      },
      finish() {
        const counts = { 'sum-changed': readCount };
        if (readCount === 0) return { verdict: 'unknown', reason: 'no read returned the balances of accounts', findings: [], counts };
        const findings = [...changed].flatMap(([key, { sum, event }]) => {
          const before = first.get(key);
          if (before === undefined) return [];
          const message = `The accounts of ${key} had a sum of ${before.sum.total} in one read, and of ${sum.total} in a later one: ${JSON.stringify(event.value)}.`;
          return [{ rule: 'sum-changed', message, key, events: [before.event.index, event.index] }];
        });
        if (findings.length === 0) return { verdict: 'valid', findings, counts };
        return { verdict: 'invalid', reason: 'the sum of all accounts changed', findings, counts };
      },
    };
  },
};
