import { canonical, equal, identity } from '../canonical.ts';
import { changed, distinct, isBefore, type Model, type Operation, type RecordedCall, type Reduction } from '../model.ts';
import { asArray, asEffect, asWholeNumber, unknownOperation } from './operation.ts';

/**
 * A log: `append` adds an entry at the end; its completion may contain the position, as `[offset, entry]` (offsets count from 0). `read`
 * returns an array of all entries, or of all from the offset given as its value. Initially empty. Violations: an entry that is lost,
 * duplicated, or at two offsets; two reads of which neither begins with the other. An append of unknown outcome may take effect once at any
 * later time, or never; a failed one had no effect; a read without an answer carries no information. As in Jepsen's list-append and Kafka
 * workloads, for one log.
 */
export const log: Model<readonly unknown[]> = {
  name: 'log',
  init: [],
  initFrom: (value) => asArray(value ?? [], 'the initial log'),
  step(state, { f, input, value }) {
    if (f === 'append') return value === null || value === state.length ? [...state, input] : undefined;
    const entries = value as readonly unknown[];
    const from = input as number;
    if (Math.max(0, state.length - from) !== entries.length) return undefined;
    return entries.every((entry, i) => equal(entry, state[from + i])) ? state : undefined;
  },
  interpret(operation: Operation): Operation | undefined {
    const { f, input, value, outcome } = operation;
    if (f === 'append') {
      const effect = asEffect(operation);
      // From here on, the value of an append is its offset.
      return effect === undefined ? undefined : { ...effect, value: outcome === 'ok' ? parseAppendOffset(input, value) : null };
    }
    if (f !== 'read') throw unknownOperation('log', f);
    const from = asWholeNumber(input ?? 0, 'the value of a read, an offset,');
    if (from < 0) throw new TypeError(`expected the value of a read, an offset, to be at least 0, got ${from}`);
    return outcome === 'ok' ? { f, input: from, value: asArray(value ?? [], 'the value of a read'), outcome } : undefined;
  },
  observes: ({ f }) => f === 'read',
  blind: ({ f, value }) => f === 'append' && value === null,
  classes,
  unknownSaysLess: true,
  reduction: reduction(),
  describe({ f, input, value }: Operation): string {
    if (f === 'append') return value === null ? `append ${canonical(input)}` : `append ${canonical(input)} at ${value}`;
    return input === 0 ? `read saw ${canonical(value)}` : `read from ${input} saw ${canonical(value)}`;
  },
};

/** Null if the completion repeats the argument or is null: it then does not contain the offset. */
function parseAppendOffset(input: unknown, value: unknown): number | null {
  if (value === null || equal(value, input)) return null;
  if (Array.isArray(value) && value.length === 2 && equal(value[1], input)) return asWholeNumber(value[0], 'the offset of an append');
  throw new TypeError(`expected the completion of an append to be [offset, entry] or the entry, got ${canonical(value)}`);
}

/**
 * A log only grows. Once it is longer than each read, or differs from it where they overlap, no read can match any more. Of such a log,
 * appends can only observe the length, and only up to the greatest offset that a completion contains.
 */
function classes(operations: readonly Operation[]): (state: readonly unknown[]) => unknown {
  const reads = operations
    .filter(({ f }) => f === 'read')
    .map(({ input, value }) => ({ from: input as number, entries: value as readonly unknown[] }));
  const offsets = operations.filter(({ f, value }) => f === 'append' && value !== null).map(({ value }) => value as number);
  const lengthLimit = offsets.reduce((most, offset) => Math.max(most, offset), -1) + 1;
  return (state) => {
    const isReadable = reads.some(({ from, entries }) => {
      if (state.length - from > entries.length) return false;
      for (let i = state.length - 1; i >= from; i -= 1) if (!equal(state[i], entries[i - from])) return false;
      return true;
    });
    return isReadable ? state : Math.min(state.length, lengthLimit);
  };
}

/**
 * Removes an entry of a log: its appends are dropped, reads lose the entry, and later offsets become one less.
 *
 * Let L be an order that explains the history, and remove the entry from its states. If every read is of the whole log and no append
 * returned an offset, each read sees the rest of its state, however often the entry was appended. Otherwise the entry must be appended at
 * most once. If an answer shows the position of the entry (the offset of its append, or a read), it is there in every state that is long
 * enough. So for each offset that an answer proves to be within the log, it is the same in every L whether the entry is before it. If the
 * position is unknown, this is certain only for operations that returned before the entry was appended. Of the others, a read is dropped
 * and an append loses its offset, so they contain less information. A read that contains the entry loses it and keeps its own offset. A
 * read that saw nothing proves that the log was not longer than the read's offset, which is also true of a shorter log.
 *
 * An append that returned its offset can be removed alone, even if its entry was appended several times: it is in L, its entry is at that
 * offset, and without it every later offset is one less. Another append that returned the same offset loses it.
 *
 * All offsets of appends, and all reads of a part, can be removed at once: the rest contains less information. After that, entries that
 * were appended several times can be removed.
 */
function reduction(): Reduction {
  return {
    subjects(calls, init) {
      const there = new Set((init as readonly unknown[]).map(identity));
      const values = calls.flatMap(({ operation: { f, input, value } }) => (f === 'append' ? [input] : Array.isArray(value) ? value : []));
      const all = distinct(values.filter((value) => !there.has(identity(value)))).map((id) => ({ what: `entry ${canonical(id)}`, id }));
      if (calls.every(isOfAll)) return all;
      const repeated = calls.filter((call, i) => hasOffset(call) && calls.some((other, j) => i !== j && appendsSame(call, other)));
      const positions = repeated.map((call) => ({ what: `append of event ${call.from}`, id: new AppendId(call.from) }));
      return [...positions, { what: 'offsets', id: offsets }, ...all];
    },
    forget(calls, id) {
      if (id === offsets) return calls.map(withoutOffset);
      if (id instanceof AppendId) return withoutPosition(calls, id.from);
      const entry = identity(id);
      const its = calls.filter((call) => call.operation.f === 'append' && identity(call.operation.input) === entry);
      const others = calls.filter((call) => !its.includes(call));
      const isWhole = others.every(isOfAll);
      if (!isWhole && its.length > 1) return undefined;
      const [append] = its;
      const position = isWhole ? undefined : findEntryOffset(append, others, entry);
      return calls.map((call) => {
        if (its.includes(call)) return undefined;
        if (call.operation.f === 'append') return appendWithout(call, append, position);
        return readWithout(call, append, position, entry);
      });
    },
  };
}

const offsets: unique symbol = Symbol('offsets, rather than an entry');

/** Identifies one of several appends of the same entry. */
class AppendId {
  readonly from: number;

  constructor(from: number) {
    this.from = from;
  }
}

function hasOffset(call: RecordedCall): boolean {
  return call.operation.f === 'append' && returnedOffset(call) !== undefined;
}

function appendsSame(a: RecordedCall, b: RecordedCall): boolean {
  return b.operation.f === 'append' && equal(a.operation.input, b.operation.input);
}

function withoutPosition(calls: readonly RecordedCall[], from: number): (RecordedCall | undefined)[] | undefined {
  const append = calls.find((call) => call.from === from && hasOffset(call));
  const position = append === undefined ? undefined : returnedOffset(append);
  if (position === undefined) return undefined;
  return calls.map((call) => {
    if (call === append) return undefined;
    if (call.operation.f === 'append') return appendWithout(call, append, position);
    const seen = Array.isArray(call.operation.value) ? call.operation.value : [];
    const at = position - offsetOfRead(call);
    // The read saw nothing, or only entries before this position.
    if (at >= seen.length) return call;
    return at < 0 ? changed(call, { input: offsetOfRead(call) - 1 }) : changed(call, { value: seen.toSpliced(at, 1) });
  });
}

function isOfAll(call: RecordedCall): boolean {
  return call.operation.f === 'append' ? returnedOffset(call) === undefined : offsetOfRead(call) === 0;
}

function withoutOffset(call: RecordedCall): RecordedCall | undefined {
  if (isOfAll(call)) return call;
  return call.operation.f === 'append' ? changed(call, { value: null }) : undefined;
}

function returnedOffset({ operation: { input, value, outcome } }: RecordedCall): number | undefined {
  if (outcome !== 'ok' || value === null || equal(value, input)) return undefined;
  return Array.isArray(value) ? (value[0] as number) : undefined;
}

function offsetOfRead({ operation }: RecordedCall): number {
  return (operation.input ?? 0) as number;
}

function findEntryOffset(append: RecordedCall | undefined, others: readonly RecordedCall[], entry: unknown): number | undefined {
  const returned = append === undefined ? undefined : returnedOffset(append);
  if (returned !== undefined) return returned;
  for (const call of others) {
    if (call.operation.f !== 'read' || !Array.isArray(call.operation.value)) continue;
    const at = call.operation.value.findIndex((item) => identity(item) === entry);
    if (at !== -1) return offsetOfRead(call) + at;
  }
  return undefined;
}

function appendWithout(call: RecordedCall, append: RecordedCall | undefined, position: number | undefined): RecordedCall {
  const offset = returnedOffset(call);
  if (offset === undefined || append === undefined || isBefore(call, append)) return call;
  if (position === undefined || position === offset) return changed(call, { value: null });
  return offset < position ? call : changed(call, { value: [offset - 1, call.operation.input] });
}

function readWithout(
  call: RecordedCall,
  append: RecordedCall | undefined,
  position: number | undefined,
  entry: unknown,
): RecordedCall | undefined {
  const { value } = call.operation;
  const seen = Array.isArray(value) ? value : [];
  const left = seen.filter((item) => identity(item) !== entry);
  if (left.length < seen.length) return changed(call, { value: left });
  const from = offsetOfRead(call);
  if (from === 0 || seen.length === 0 || append === undefined || isBefore(call, append)) return call;
  if (position === undefined) return undefined;
  return position < from ? changed(call, { input: from - 1 }) : call;
}
