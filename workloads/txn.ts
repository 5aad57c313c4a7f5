import type { Json, OperationContext, Workload } from '../src/core/index.ts';
import { renameInSteps } from './rename-keys.ts';

export const txn: Workload = {
  name: 'txn',
  description: 'Transactions read and write three keys at one moment, many only if a key still has the expected value.',
  about: {
    property:
      'There is one order of all transactions and reads, consistent with real time, in which each sees everything that those before it wrote, and nothing else.',
    broken:
      'A transaction that was seen in part; two that each saw the state before the other; one that was applied although a key no longer had the expected value, or refused because of a value that the key did not have; one that was lost or applied again.',
    cannotSee:
      'Anomalies that no read shows. The keys `k1`, `k1b` and `k1c` are checked together, so a transaction never spans `k1` and `k2`.',
    from: 'Papadimitriou, "The serializability of concurrent database updates" (1979); Jepsen\'s rw-register workload; the transactions of etcd.',
  },
  model: 'multi-register',
  checkers: ['linearizability', 'statistics', 'performance'],
  operations: {
    txn: { weight: 70, answers: true, value: transaction, leaves: (_, answer) => answer, keys: accessedKeys, renameKeys: renameInSteps },
    read: { weight: 30, readOnly: true },
  },
  operationsPerRotation: 30,
};

/** Reads the key, which must often have the value that the client last saw there, then reads or writes the other two, and may write the key. */
function transaction({ key, unique, lastSeen, draw }: OperationContext): Json {
  const expected = draw.unit() < 0.7 ? valueIn(key, lastSeen) : null;
  const others = [`${key}b`, `${key}c`].map((other): Json => (draw.unit() < 0.5 ? ['w', other, unique] : ['r', other, null]));
  return [['r', key, expected], ...others, ...(draw.unit() < 0.6 ? [['w', key, unique]] : [])];
}

function accessedKeys(accesses: Json): string[] {
  return Array.isArray(accesses) ? accesses.map(([, key]) => key) : [];
}

/** The value of the key, from a read or from the last access of a transaction. */
function valueIn(key: string, seen: Json | undefined): Json {
  if (!Array.isArray(seen)) return seen ?? null;
  const [, , value] = seen.findLast(([, register]) => register === key) ?? [];
  return value ?? null;
}
