import { HistoryError, type HistoryEvent } from '../history.ts';

/** A history as columns: each column has one entry for each event, in order of events. */
export interface Columns {
  /** The process of the event. Events of a negative process are not operations and are ignored. */
  readonly process: Int32Array;
  /** Indexes into `eventTypes`. */
  readonly type: Uint8Array;
  /** Indexes into `functions`, the names of operations. */
  readonly f: Uint8Array;
  readonly functions: readonly string[];
  /** Indexes into `keys`. If absent, there is one key. */
  readonly key?: Int32Array;
  readonly keys?: readonly string[];
  /** The values, or indexes into `values` if that is given. `nothing` and NaN both mean null. */
  readonly value: Int32Array | Float64Array;
  /** All different, and none null. */
  readonly values?: readonly unknown[];
  readonly time?: Float64Array;
  /** Fields that few events have, by the positions of the events. */
  readonly extras?: ReadonlyMap<number, Pick<HistoryEvent, 'error' | 'seen'>>;
}

/** Names of the numbers in the column `type`. */
export const eventTypes = ['invoke', 'ok', 'fail', 'info'] as const;
export const typeInvoke = 0;
export const typeOk = 1;
export const typeFail = 2;

/** Stands for null in a column of values. */
export const nothing = -0x80000000;

export function isColumns(history: readonly HistoryEvent[] | Columns): history is Columns {
  return 'process' in history;
}

export function isNothing(value: number): boolean {
  return value === nothing || Number.isNaN(value);
}

/** Throws HistoryError if a column has the wrong length or contains an invalid number. */
export function validate(columns: Columns): void {
  const { process, type, f, functions, key, keys, value, values, time } = columns;
  for (const [name, column] of Object.entries({ type, f, key, value, time })) {
    if (column === undefined || column.length === process.length) continue;
    throw wrong(0, `expected the column '${name}' to have ${process.length} entries as 'process' has, got ${column.length}`);
  }
  const keyCount = key === undefined ? 1 : (keys?.length ?? 0);
  for (let event = 0; event < process.length; event += 1) {
    if ((type[event] as number) >= eventTypes.length) throw wrong(event, `expected a type below ${eventTypes.length}, got ${type[event]}`);
    if ((f[event] as number) >= functions.length) throw wrong(event, `expected f to be an index into 'functions', got ${f[event]}`);
    const position = key === undefined ? 0 : (key[event] as number);
    if (position < 0 || position >= keyCount) throw wrong(event, `expected key to be an index into 'keys', got ${position}`);
  }
  if (values === undefined) return;
  for (let event = 0; event < value.length; event += 1) {
    const position = value[event] as number;
    if (isNothing(position) || (Number.isInteger(position) && position >= 0 && position < values.length)) continue;
    throw wrong(event, `expected value to be an index into 'values' or \`nothing\`, got ${position}`);
  }
}

export function lengthsDiffer({ process, type, f, key, value, time }: Columns): boolean {
  return [type, f, key, value, time].some((column) => column !== undefined && column.length !== process.length);
}

function wrong(event: number, message: string): HistoryError {
  return new HistoryError('bad-operation', `event ${event}: ${message}`, event);
}

/** One event of the columns as an object. */
export function eventAt(columns: Columns, event: number): HistoryEvent {
  const { process, type, f, functions, key, keys, value, values, time, extras } = columns;
  const who = process[event] as number;
  const raw = value[event] as number;
  return {
    process: who < 0 ? String(who) : who,
    type: eventTypes[type[event] as number] ?? 'info',
    f: functions[f[event] as number] ?? '',
    value: isNothing(raw) ? null : values === undefined ? raw : values[raw],
    ...(key === undefined ? {} : { key: keys?.[key[event] as number] ?? '' }),
    ...(time === undefined ? {} : { time: time[event] as number }),
    ...extras?.get(event),
  };
}

/** Strings as small numbers. Looks up their UTF-8 bytes, so that a known string is not decoded again. */
export class StringTable {
  readonly strings: string[] = [];
  private readonly byHash = new Map<number, number>();
  private readonly byText = new Map<string, number>();
  private readonly encoded: Uint8Array[] = [];
  private readonly decoder = new TextDecoder('utf-8', { ignoreBOM: true });

  /** `hash` must be equal for equal bytes. */
  ofBytes(bytes: Uint8Array, from: number, to: number, hash: number): number {
    const known = this.byHash.get(hash);
    if (known !== undefined && sameBytes(this.encoded[known], bytes, from, to)) return known;
    const id = this.of(this.decoder.decode(bytes.subarray(from, to)));
    // If several strings share a hash, only the first is found without decoding; the others are found by their text.
    if (known === undefined) {
      this.byHash.set(hash, id);
      // The `slice` of a Buffer would not copy.
      this.encoded[id] = new Uint8Array(bytes.subarray(from, to));
    }
    return id;
  }

  of(text: string): number {
    const known = this.byText.get(text);
    if (known !== undefined) return known;
    const id = this.strings.push(text) - 1;
    this.byText.set(text, id);
    return id;
  }
}

function sameBytes(known: Uint8Array | undefined, bytes: Uint8Array, from: number, to: number): boolean {
  if (known === undefined || known.length !== to - from) return false;
  for (let i = 0; i < known.length; i += 1) if (known[i] !== bytes[from + i]) return false;
  return true;
}

/**
 * Events as objects, each at its own position. The positions of other keys' events stay empty, so that positions are the same as in the
 * columns.
 */
export function columnsToEvents(
  columns: Columns,
  keys: 'all' | ReadonlySet<number>,
  eventOf: (event: number) => HistoryEvent = (event) => eventAt(columns, event),
): HistoryEvent[] {
  const { process, key } = columns;
  const events: HistoryEvent[] = new Array(process.length);
  for (let event = 0; event < process.length; event += 1) {
    if ((process[event] as number) < 0) continue;
    if (keys === 'all' || keys.has(key === undefined ? 0 : (key[event] as number))) events[event] = eventOf(event);
  }
  return events;
}

/** For each key the positions of its events, in order. The first request sorts all keys at once. */
export class PositionsOfKeys {
  private readonly columns: Columns;
  private sorted: { readonly positions: Int32Array; readonly starts: Int32Array } | undefined;

  constructor(columns: Columns) {
    this.columns = columns;
  }

  of(keyIndex: number): Int32Array {
    this.sorted ??= sortByKey(this.columns);
    const { positions, starts } = this.sorted;
    return positions.subarray(starts[keyIndex], starts[keyIndex + 1]);
  }
}

function sortByKey({ process, key, keys = [] }: Columns): { readonly positions: Int32Array; readonly starts: Int32Array } {
  const starts = new Int32Array((key === undefined ? 1 : keys.length) + 1);
  const keyOf = (event: number): number => (key === undefined ? 0 : (key[event] as number));
  for (let event = 0; event < process.length; event += 1) {
    if ((process[event] as number) >= 0) starts[keyOf(event) + 1] = (starts[keyOf(event) + 1] as number) + 1;
  }
  for (let position = 1; position < starts.length; position += 1)
    starts[position] = (starts[position] as number) + (starts[position - 1] as number);
  const positions = new Int32Array(starts.at(-1) ?? 0);
  const next = starts.slice();
  for (let event = 0; event < process.length; event += 1) {
    if ((process[event] as number) < 0) continue;
    const at = next[keyOf(event)] as number;
    positions[at] = event;
    next[keyOf(event)] = at + 1;
  }
  return { positions, starts };
}
