/** The operations of the workloads `list-append`, `rw-register`, `bank`, `closed-predicate`, `unique-ids` and `kafka`, for the clients of all systems. */
import { isJsonObject, type Json, type JsonObject } from './json.ts';
import type { Operation } from './operation.ts';

/** `r` reads a key, `w` overwrites it, `append` adds an element to its list, and `add` adds to its number. A key begins as null. */
export type TransactionStep = readonly [f: 'r' | 'w' | 'append' | 'add', key: string, value: Json];

export interface Transaction {
  /** They take effect together, and each sees those before it. */
  readonly steps: readonly TransactionStep[];
  /** The answer of the operation. `results` has an item for each step; only those of reads matter. */
  answer(results: readonly Json[]): Json;
}

/** The transaction that carries out an operation of these workloads; undefined for an operation of another one. */
export function transactionOf({ f, key, value }: Operation): Transaction | undefined {
  if (key !== undefined) return undefined;
  if (f === 'txn' && Array.isArray(value)) {
    const steps = value as readonly TransactionStep[];
    // A read with a value is a condition, as in the workload `txn`.
    if (steps.some((step) => step[0] === 'r' && step[2] !== null)) return undefined;
    return { steps, answer: (results) => steps.map((step, i) => (step[0] === 'r' ? ['r', step[1], results[i] ?? null] : step)) };
  }
  if (f === 'read' && Array.isArray(value))
    return {
      steps: value.map((account) => ['r', account, null]),
      answer: (results) => Object.fromEntries(value.map((account, i) => [account, results[i] ?? 0])),
    };
  if (f === 'transfer' && isJsonObject(value)) {
    const { from, to, amount } = value;
    const steps: TransactionStep[] = [
      ['add', String(from), -Number(amount)],
      ['add', String(to), Number(amount)],
    ];
    return { steps, answer: () => value };
  }
  if (f === 'generate') return { steps: generateSteps, answer: ([, id = null]) => id };
  return logTransaction(f, value);
}

/** A step of the workload `closed-predicate`. The key of a row is `GROUP/ID`, and its value is its group. A read answers `{ row: value }`. */
export type RowStep =
  | readonly [f: 'rp', predicate: readonly ['=', group: string], rows: JsonObject | null]
  | readonly [f: 'insert', row: string, group: string]
  | readonly [f: 'delete', row: string];

/** Undefined for an operation of another workload. A transaction whose delete finds no row must fail. */
export function rowStepsOf({ f, value }: Operation): readonly RowStep[] | undefined {
  return f === 'predicate-txn' && Array.isArray(value) ? (value as unknown as readonly RowStep[]) : undefined;
}

export function groupOfStep(step: RowStep): string {
  return step[0] === 'rp' ? step[1][1] : step[1].slice(0, step[1].lastIndexOf('/'));
}

const generateSteps: readonly TransactionStep[] = [
  ['add', 'ids', 1],
  ['r', 'ids', null],
];

/** A log is a list, whose positions are the offsets. Its committed offset has a key of its own. */
function logTransaction(f: string, value: Json): Transaction | undefined {
  const [, first = null, message = null] = Array.isArray(value) && Array.isArray(value[0]) ? value[0] : [];
  const listOf = (log: Json | undefined): readonly Json[] => (Array.isArray(log) ? log : []);
  if (f === 'send' && typeof first === 'string') {
    const steps: TransactionStep[] = [
      ['append', `log-${first}`, message],
      ['r', `log-${first}`, null],
    ];
    return { steps, answer: ([, log]) => [['send', first, [listOf(log).length - 1, message]]] };
  }
  if (f === 'poll' && isJsonObject(first)) {
    const keys = Object.keys(first);
    const messagesOf = (key: string, log: Json | undefined): Json[] =>
      [...listOf(log).entries()].filter(([offset]) => offset >= Number(first[key]));
    const polled = (logs: readonly Json[]): JsonObject => Object.fromEntries(keys.map((key, i) => [key, messagesOf(key, logs[i])]));
    return { steps: keys.map((key) => ['r', `log-${key}`, null]), answer: (logs) => [['poll', polled(logs)]] };
  }
  if (f === 'commit-offsets' && isJsonObject(value))
    return { steps: Object.entries(value).map(([key, offset]) => ['w', `committed-${key}`, offset]), answer: () => value };
  if (f === 'list-committed-offsets' && Array.isArray(value))
    return {
      steps: value.map((key) => ['r', `committed-${key}`, null]),
      answer: (offsets) => Object.fromEntries(value.map((key, i) => [key, offsets[i] ?? null]).filter(([, offset]) => offset !== null)),
    };
  return undefined;
}

/**
 * Carries out a transaction on the present values of its keys, for programs that offer reads and conditional writes of several keys.
 * Returns its answer, and the new value of each key that it changes.
 */
export function applyTransaction(
  { steps, answer }: Transaction,
  present: (key: string) => Json,
): { readonly answer: Json; readonly writes: ReadonlyMap<string, Json> } {
  const writes = new Map<string, Json>();
  const results = steps.map(([f, key, value]) => {
    const before = writes.has(key) ? (writes.get(key) ?? null) : present(key);
    if (f === 'w') writes.set(key, value);
    if (f === 'append') writes.set(key, [...(Array.isArray(before) ? before : []), value]);
    if (f === 'add') writes.set(key, Number(before) + Number(value));
    return before;
  });
  return { answer: answer(results), writes };
}
