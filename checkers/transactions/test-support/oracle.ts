/**
 * The levels by their definitions, without graphs: tries every set of committed transactions and every commit order. A level holds if some
 * order explains all reads in the way that the level demands (Cerone, Bernardi and Gotsman 2015; Biswas and Enea 2019).
 */
import type { ConsistencyLevel } from '../../../src/core/index.ts';

export type Step = [f: 'r' | 'append' | 'w', key: string, value: number | number[] | null];

export interface Transaction {
  process: number;
  outcome: 'ok' | 'fail' | 'info';
  /** Indexes of its events. */
  invoke: number;
  complete: number;
  steps: Step[];
}

const writesOf = ({ steps }: Transaction, key: string) =>
  steps.filter(([f, k]) => f !== 'r' && k === key).map(([, , value]) => value as number);
const readsOf = ({ steps, outcome }: Transaction) => (outcome === 'ok' ? steps.filter(([f]) => f === 'r') : []);
const same = (a: unknown, b: unknown) => String(a ?? '') === String(b ?? '');
export const valuesIn = (value: Step[2]): number[] => (value === null ? [] : [value].flat());
export const inRealTime = (a: Transaction, b: Transaction): boolean => a.outcome === 'ok' && a.complete < b.invoke;
export const inSession = (a: Transaction, b: Transaction): boolean => a.process === b.process && inRealTime(a, b);

export function levelsThatHold(history: readonly Transaction[], isList: boolean): Set<ConsistencyLevel> {
  const holding = new Set<ConsistencyLevel>(uncommittedLevels(history, isList));
  const ok = history.filter(({ outcome }) => outcome === 'ok');
  const unknown = history.filter(({ outcome }) => outcome === 'info');
  const extend = (
    order: Transaction[],
    rest: Transaction[],
    sources: Map<Transaction, Transaction[]>,
    possible: ConsistencyLevel[],
  ): void => {
    if (possible.every((level) => holding.has(level))) return;
    if (rest.length === 0) for (const level of possible) holding.add(level);
    for (const next of rest) {
      const reads = explainReads(next, order, isList);
      if (reads === undefined) continue;
      const others = rest.filter((each) => each !== next);
      const read = reads.flatMap(({ source }) => order[source] ?? []);
      const all = new Map(sources).set(next, read);
      const allowed = allowedLevels(next, reads, order, others, all);
      const still = possible.filter((level) => allowed[level]);
      extend([...order, next], others, all, still);
    }
  };
  const levels = Object.keys(allowedLevels(history[0] as Transaction, [], [], [], new Map())) as ConsistencyLevel[];
  for (let subset = 0; subset < 2 ** unknown.length; subset += 1)
    extend([], [...ok, ...unknown.filter((_, i) => subset & (1 << i))], new Map(), levels);
  return holding;
}

/** `source`: the position in the order of the last writer of the state that was read; -1 for the empty state. */
interface Read {
  key: string;
  source: number;
}

/** Each read must return a state that committed transactions left, with the transaction's own writes on top. */
function explainReads(transaction: Transaction, order: readonly Transaction[], isList: boolean): Read[] | undefined {
  const reads: Read[] = [];
  for (const [i, [f, key, value]] of transaction.steps.entries()) {
    if (f !== 'r' || transaction.outcome !== 'ok') continue;
    const own = writesOf({ ...transaction, steps: transaction.steps.slice(0, i) }, key);
    if (!isList && own.length > 0) {
      if (value !== own.at(-1)) return undefined;
      continue;
    }
    const states = [{ source: -1, values: [] as number[] }];
    for (const [source, writer] of order.entries()) {
      const writes = writesOf(writer, key);
      if (writes.length > 0) states.push({ source, values: isList ? [...(states.at(-1)?.values ?? []), ...writes] : writes.slice(-1) });
    }
    // An append goes to the end of the latest list.
    const state = (own.length > 0 ? states.slice(-1) : states).find(({ values }) => same([...values, ...own], value));
    if (state === undefined) return undefined;
    reads.push({ key, source: state.source });
  }
  return reads;
}

/** Whether each level lets `next` commit after `order` and before `rest`. */
function allowedLevels(
  next: Transaction,
  reads: readonly Read[],
  order: readonly Transaction[],
  rest: readonly Transaction[],
  sources: ReadonlyMap<Transaction, Transaction[]>,
): Partial<Record<ConsistencyLevel, boolean>> {
  const writes = (writer: Transaction, key: string) => writesOf(writer, key).length > 0;
  const conflict = (a: Transaction, b: Transaction) => a.steps.some(([f, key]) => f !== 'r' && writes(b, key));
  const sees = (visible: readonly Transaction[], some = reads) =>
    some.every(({ key, source }) => visible.every((writer) => !writes(writer, key) || order.indexOf(writer) <= source));
  const past = (precedes: (a: Transaction, b: Transaction) => boolean) => {
    const found = [next];
    for (const earlier of [...order].reverse()) if (found.some((later) => precedes(earlier, later))) found.push(earlier);
    return found.slice(1);
  };
  const wasRead = (a: Transaction, b: Transaction) => sources.get(b)?.includes(a) === true;
  const hasSnapshot = (mustSee: (a: Transaction, b: Transaction) => boolean) =>
    Array.from({ length: order.length + 1 }, (_, length) => length).some(
      (length) =>
        reads.every(({ source }) => source < length) &&
        sees(order.slice(0, length)) &&
        order.slice(length).every((concurrent) => !conflict(concurrent, next) && !mustSee(concurrent, next)),
    );
  const session = !rest.some((later) => inSession(later, next));
  const realTime = !rest.some((later) => inRealTime(later, next));
  const monotonic = reads.every((read, i) =>
    sees(
      reads.slice(0, i).flatMap(({ source }) => order[source] ?? []),
      [read],
    ),
  );
  const parallel = sees(past((a, b) => wasRead(a, b) || conflict(a, b)));
  const serial = sees(order);
  return {
    'read-committed': true,
    'strong-session-read-committed': session,
    'strong-read-committed': realTime,
    'monotonic-atomic-view': monotonic,
    'biswas-enea-read-committed': monotonic && session,
    'cursor-stability': sees(
      order,
      reads.filter(({ key }) => writes(next, key)),
    ),
    'update-atomic': sees(order.filter((each) => wasRead(each, next) || conflict(each, next))),
    'read-atomic': sees(order.filter((each) => wasRead(each, next))),
    'biswas-enea-read-atomic': session && sees(order.filter((each) => wasRead(each, next) || inSession(each, next))),
    'causal-cerone': sees(past(wasRead)),
    causal: session && sees(past((a, b) => wasRead(a, b) || inSession(a, b))),
    'consistent-view': parallel,
    'parallel-snapshot-isolation': parallel,
    'snapshot-isolation': hasSnapshot(() => false),
    'strong-session-snapshot-isolation': session && hasSnapshot(inSession),
    'strong-snapshot-isolation': realTime && hasSnapshot(inRealTime),
    // Without predicates, repeatable read is serializability.
    'repeatable-read': serial,
    serializable: serial,
    'strong-session-serializable': serial && session,
    'strict-serializable': serial && realTime,
  };
}

/** Reads may show anything that was written, but the appends of transactions that ended `ok` must be in one order of those transactions. */
function uncommittedLevels(history: readonly Transaction[], isList: boolean): ConsistencyLevel[] {
  const reads = history.flatMap(readsOf);
  const wrote = (writers: readonly Transaction[], key: string, value: number) =>
    writers.some((each) => writesOf(each, key).includes(value));
  for (const [, key, value] of reads) {
    const values = valuesIn(value);
    if (new Set(values).size < values.length || !values.every((each) => wrote(history, key, each))) return [];
  }
  const ok = history.filter(({ outcome }) => outcome === 'ok');
  const shown = isList ? reads.map(([, key, value]) => ({ key, values: valuesIn(value).filter((each) => wrote(ok, key, each)) })) : [];
  const hasOrder = (order: Transaction[], precedes: (a: Transaction, b: Transaction) => boolean): boolean => {
    const agrees = shown.every(({ key, values }) =>
      order.flatMap((each) => writesOf(each, key)).every((value, i) => i >= values.length || values[i] === value),
    );
    const rest = ok.filter((each) => !order.includes(each));
    if (!agrees || rest.length === 0) return agrees;
    return rest.some((next) => !rest.some((later) => precedes(later, next)) && hasOrder([...order, next], precedes));
  };
  if (!hasOrder([], () => false)) return [];
  if (!hasOrder([], inSession)) return ['read-uncommitted'];
  return [
    'read-uncommitted',
    'strong-session-read-uncommitted',
    ...(hasOrder([], inRealTime) ? (['strong-read-uncommitted'] as const) : []),
  ];
}
