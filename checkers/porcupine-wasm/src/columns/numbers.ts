import { Numbering } from '../canonical.ts';
import { loaded } from '../kernel.ts';
import type { Model } from '../model.ts';
import { fromAbsent, fromNothing, fromRead, neverReturns, type ZoneOperations } from '../tier1/zones.ts';
import { type Columns, eventTypes, isNothing, lengthsDiffer, nothing, typeFail, typeInvoke, typeOk } from './columns.ts';

/** Counts for each key, made before the layout. */
export interface Survey {
  /** Keys in the order of their first operations. */
  readonly order: readonly number[];
  readonly operations: Int32Array;
  readonly events: Int32Array;
  /** 0 for a key with operations that do more than read or write. */
  readonly isPlain: Uint8Array;
  /** For each index into `functions`: `codeRead`, `codeWrite`, or 0 for another operation. */
  readonly codes: Uint8Array;
  /** Processes, renumbered below `processCount`. */
  readonly process: Int32Array;
  readonly processCount: number;
}

const codeRead = 1;
const codeWrite = 2;
/** For an index beyond `functions`. */
const codeNone = 255;

/** Process numbers are used unchanged while they are below this many for each event. */
const processSpread = 4;
const idle = -1;

/** Undefined if a number is invalid, events do not pair up, or an operation ends under another key. */
export function survey<State>(model: Model<State>, columns: Columns): Survey | undefined {
  const { type, f, functions, key, keys } = columns;
  if (lengthsDiffer(columns)) return undefined;
  const codes = codesOf(model, functions);
  const { process, processCount } = denseProcesses(columns.process);
  const keyCount = key === undefined ? 1 : (keys?.length ?? 0);
  const operations = new Int32Array(keyCount);
  const events = new Int32Array(keyCount);
  const isPlain = new Uint8Array(keyCount).fill(1);
  const open = new Int32Array(processCount).fill(idle);
  const order: number[] = [];
  for (let event = 0; event < process.length; event += 1) {
    const who = process[event] as number;
    if (who < 0) continue;
    const position = key === undefined ? 0 : (key[event] as number);
    if (position < 0 || position >= keyCount) return undefined;
    const code = codes[f[event] as number] as number;
    if (type[event] === typeInvoke) {
      if (open[who] !== idle) return undefined;
      open[who] = position;
      if (operations[position] === 0) order.push(position);
      operations[position] = (operations[position] as number) + 1;
      if (code === 0) isPlain[position] = 0;
    } else {
      if (open[who] !== position || (type[event] as number) >= eventTypes.length) return undefined;
      open[who] = idle;
    }
    if (code === codeNone) return undefined;
    events[position] = (events[position] as number) + 1;
  }
  return { order, operations, events, isPlain, codes, process, processCount };
}

/** For each possible index in a column of bytes, the code of that operation. */
function codesOf<State>(model: Model<State>, functions: readonly string[]): Uint8Array {
  const codes = new Uint8Array(256).fill(codeNone);
  functions.forEach((name, position) => {
    codes[position] = plainOperationCode(model, name);
  });
  return codes;
}

function plainOperationCode<State>({ plain }: Model<State>, name: string): number {
  const kind = plain !== undefined && Object.hasOwn(plain, name) ? plain[name] : undefined;
  return kind === undefined ? 0 : kind === 'read' ? codeRead : codeWrite;
}

function highestProcess(process: Int32Array): number {
  let most = -1;
  for (let event = 0; event < process.length; event += 1) if ((process[event] as number) > most) most = process[event] as number;
  return most;
}

export function processesLimit(events: number): number {
  return processSpread * events + 1024;
}

function denseProcesses(process: Int32Array): { process: Int32Array; processCount: number } {
  const most = highestProcess(process);
  if (most < processesLimit(process.length)) return { process, processCount: most + 1 };
  const numbers = new Map<number, number>();
  const dense = process.map((who) => {
    if (who < 0) return who;
    const known = numbers.get(who) ?? numbers.size;
    numbers.set(who, known);
    return known;
  });
  return { process: dense, processCount: numbers.size };
}

/** Values as small numbers: 0 for the initial value, 1 for null if that is not the initial value. */
export interface NumberedValues {
  /** The number of the value of the event at this position in the columns. */
  numberOf(event: number): number;
  readonly count: number;
}

/** Values are used as numbers directly if their range is at most this many for each event; otherwise they are counted. */
const spreadLimit = 4;
/** The numbers of the initial value and of null. */
const reserved = 2;

/** Undefined if two numbers stand for one value (the table has duplicates or null), or a number stands for no value. */
export function numberValues(columns: Columns, init: unknown): NumberedValues | undefined {
  const initial = initialNumber(columns, init);
  if (initial === undefined) return undefined;
  const { value, values } = columns;
  const nullNumber = (init ?? null) === null ? 0 : 1;
  const { least, most, areIntegers } = value instanceof Int32Array ? rangeOfIntegers(value) : measureValueRange(value);
  if (values !== undefined && least <= most && (!areIntegers || least < 0 || most >= values.length)) return undefined;
  if (least > most) return { count: reserved, numberOf: () => nullNumber };
  if (areIntegers && most - least <= spreadLimit * value.length) {
    // `raw - least` is computed first: it is exact for all numbers, but `reserved - least` may not be.
    const numberOf = (event: number): number => {
      const raw = value[event] as number;
      return isNothing(raw) ? nullNumber : raw === initial ? 0 : raw - least + reserved;
    };
    return { count: most - least + 1 + reserved, numberOf };
  }
  return countOut(value, initial, nullNumber);
}

interface Range {
  readonly least: number;
  readonly most: number;
  readonly areIntegers: boolean;
}

/** The range of all but `nothing`; empty (`least` above `most`) if there is nothing else. */
function rangeOfIntegers(value: Int32Array): Range {
  let least = 0x7fffffff;
  let most = nothing;
  for (let event = 0; event < value.length; event += 1) {
    const raw = value[event] as number;
    if (raw > most) most = raw;
    if (raw < least && raw !== nothing) least = raw;
  }
  return { least, most, areIntegers: true };
}

function measureValueRange(value: Float64Array): Range {
  let least = Number.POSITIVE_INFINITY;
  let most = Number.NEGATIVE_INFINITY;
  let areIntegers = true;
  for (let event = 0; event < value.length; event += 1) {
    const raw = value[event] as number;
    if (isNothing(raw)) continue;
    if (raw < least) least = raw;
    if (raw > most) most = raw;
    if (raw !== Math.floor(raw)) areIntegers = false;
  }
  return { least, most, areIntegers };
}

function countOut(value: Columns['value'], initial: number, nullNumber: number): NumberedValues {
  const numbers = new Int32Array(value.length);
  const known = new Map<number, number>([[initial, 0]]);
  let count = reserved;
  for (let event = 0; event < value.length; event += 1) {
    const raw = value[event] as number;
    let number = isNothing(raw) ? nullNumber : known.get(raw);
    if (number === undefined) {
      number = count;
      count += 1;
      known.set(raw, number);
    }
    numbers[event] = number;
  }
  return { count, numberOf: (event) => numbers[event] as number };
}

/**
 * The initial value as a number in the columns. NaN, which equals nothing, if it is not there; undefined if the table has null or
 * duplicates.
 */
function initialNumber({ values }: Columns, init: unknown): number | undefined {
  if (values === undefined) return typeof init === 'number' ? init : Number.NaN;
  const positions = new Numbering();
  for (const value of values) {
    if (value === null || value === undefined) return undefined;
    positions.of(value);
  }
  if (positions.size < values.length) return undefined;
  return positions.has(init) ? positions.of(init) : Number.NaN;
}

/**
 * Writes the operations of plain keys for the zone check, key after key; `starts` holds where each key begins. Events are numbered within
 * their key. The call reserves a position; it stays empty if the operation carries no information (a failure, a read without an answer).
 */
export function layOutKeys(columns: Columns, surveyed: Survey, values: NumberedValues, starts: Int32Array, into: ZoneOperations): void {
  const { type, f, key } = columns;
  const { process, processCount, isPlain, codes } = surveyed;
  const { invokes, returns, values: numbers, origins } = into;
  const next = starts.slice();
  const nextEvent = new Int32Array(starts.length);
  const openPosition = new Int32Array(processCount);
  const openEvent = new Int32Array(processCount);
  const openOrigin = new Int32Array(processCount);
  const originOf = Int32Array.from(codes, (code) => (code === codeRead ? fromRead : fromNothing));
  for (let event = 0; event < process.length; event += 1) {
    const who = process[event] as number;
    if (who < 0) continue;
    const keyIndex = key === undefined ? 0 : (key[event] as number);
    if (isPlain[keyIndex] === 0) continue;
    const number = nextEvent[keyIndex] as number;
    nextEvent[keyIndex] = number + 1;
    if (type[event] === typeInvoke) {
      const position = next[keyIndex] as number;
      next[keyIndex] = position + 1;
      const origin = originOf[f[event] as number] as number;
      openPosition[who] = position;
      openEvent[who] = event;
      openOrigin[who] = origin;
      invokes[position] = number;
      returns[position] = neverReturns;
      numbers[position] = values.numberOf(event);
      origins[position] = asOpen(origin);
      continue;
    }
    const position = openPosition[who] as number;
    if (type[event] === typeOk) {
      const origin = openOrigin[who] as number;
      const called = openEvent[who] as number;
      returns[position] = number;
      // A read has the value of its completion, a write that of its call. Computed without a branch: mixed reads and writes would be
      // mispredicted.
      numbers[position] = values.numberOf(called + (origin - fromNothing) * (event - called));
      origins[position] = origin;
    } else if (type[event] === typeFail) {
      origins[position] = fromAbsent;
    }
  }
}

/** Without its return a read is absent (-1 becomes -5), a write has an unknown outcome (-2 stays). */
function asOpen(origin: number): number {
  return origin + (origin - fromNothing) * (fromAbsent - fromRead);
}

/** Numbers the values of each key from 1 on, in the order of their first mention; 0 stays the initial one. */
export class KeyValues {
  private readonly seenBy: Int32Array;
  private readonly numbers: Int32Array;

  constructor(count: number) {
    this.seenBy = new Int32Array(count).fill(-1);
    this.numbers = new Int32Array(count);
  }

  /** Returns how many values the key has. */
  renumber({ values, origins }: ZoneOperations, keyIndex: number, first: number, end: number): number {
    const { seenBy, numbers } = this;
    let count = 1;
    for (let position = first; position < end; position += 1) {
      const value = values[position] as number;
      if (value === 0 || origins[position] === fromAbsent) continue;
      if (seenBy[value] !== keyIndex) {
        seenBy[value] = keyIndex;
        numbers[value] = count;
        count += 1;
      }
      values[position] = numbers[value] as number;
    }
    return count;
  }
}

/** An invalid key with at most this many events is explained as a whole. */
export const wholeKeyEvents = 200_000;

/**
 * The calls (events, numbered within the key) of the operations that explain an invalid key: undefined for all of them, or in a long key
 * those on the values in conflict. Removing all operations on another value keeps a valid history valid, since no other operation ever saw
 * that value; so if the rest of an invalid history is still invalid, it proves the violation. `conflict` are events of at most two values.
 */
export function witnesses(
  { invokes, returns, values, origins }: ZoneOperations,
  first: number,
  count: number,
  eventCount: number,
  conflict: readonly number[],
): ReadonlySet<number> | undefined {
  if (eventCount <= wholeKeyEvents) return undefined;
  const named = new Set(conflict);
  const involved = new Set<number>();
  for (let position = first; position < first + count; position += 1) {
    if (origins[position] === fromAbsent) continue;
    if (named.has(invokes[position] as number) || named.has(returns[position] as number)) involved.add(values[position] as number);
  }
  // A value in conflict with the initial one is in conflict with the reads of the initial one.
  if (conflict.some((event) => event < 0)) involved.add(0);
  const calls = new Set<number>();
  for (let position = first; position < first + count; position += 1) {
    if (origins[position] === fromAbsent || !involved.has(values[position] as number)) continue;
    calls.add(invokes[position] as number);
  }
  return calls;
}

/** Exports of assembly/columns.ts, which describes each. */
interface ColumnsKernel {
  readonly memory: WebAssembly.Memory;
  readonly chunkEvents: WebAssembly.Global;
  neededBytes(processes: number, values: number, events: number): number;
  begin(processes: number, values: number, events: number, least: number, initial: number, nullNumber: number): number;
  codesPointer(): number;
  chunkPointer(): number;
  callCount(): number;
  feed(count: number): number;
  end(): number;
}

const holds = 1;
/** The ends of zones are stored doubled, in 32 bits. */
const eventsLimit = 2 ** 30;
/** An instance with more memory than this is freed rather than kept for the next check. */
const keptBytes = 1 << 26;

let idleKernel: ColumnsKernel | undefined;

/**
 * The number of operations, if the columns hold one key that is only read and written, each value is written once, and the history is
 * valid. Undefined proves nothing: there may be more keys, other operations, or an error.
 */
export function operationsThatHold<State>(model: Model<State>, columns: Columns, memoryBytes: number): number | undefined {
  const { process, value, keys } = columns;
  if (!(value instanceof Int32Array) || lengthsDiffer(columns) || process.length > eventsLimit) return undefined;
  if (columns.key !== undefined && (keys?.length !== 1 || columns.key.some((position) => position !== 0))) return undefined;
  const initial = initialNumber(columns, model.init);
  const { least, most } = rangeOfIntegers(value);
  if (columns.values !== undefined && least <= most && (least < 0 || most >= columns.values.length)) return undefined;
  const processCount = highestProcess(process) + 1;
  // The number that means null cannot also mean the initial value.
  if (
    initial === undefined ||
    initial === nothing ||
    most - least > spreadLimit * value.length ||
    processCount > processesLimit(process.length)
  )
    return undefined;
  const kernel = idleKernel ?? (new WebAssembly.Instance(loaded('columns'), {}).exports as unknown as ColumnsKernel);
  idleKernel = undefined;
  const valueCount = Math.max(0, most - least + 1) + reserved;
  const nullNumber = (model.init ?? null) === null ? 0 : 1;
  if (kernel.neededBytes(processCount, valueCount, process.length) > memoryBytes) return undefined;
  // A number of more than 32 bits is never in the column, but its lowest 32 bits could be.
  const initialInColumn = initial === (initial | 0) ? initial : nothing;
  if (kernel.begin(processCount, valueCount, process.length, least, initialInColumn, nullNumber) === 0) return undefined;
  new Uint8Array(kernel.memory.buffer, kernel.codesPointer() >>> 0).set(codesOf(model, columns.functions));
  const result = feedAll(kernel, columns) && kernel.end() === holds ? kernel.callCount() : undefined;
  if (kernel.memory.buffer.byteLength <= keptBytes) idleKernel = kernel;
  return result;
}

function feedAll(kernel: ColumnsKernel, { process, value, type, f }: Columns): boolean {
  const chunk: number = kernel.chunkEvents.value;
  const pointer = kernel.chunkPointer() >>> 0;
  const { buffer } = kernel.memory;
  const processes = new Int32Array(buffer, pointer, chunk);
  const values = new Int32Array(buffer, pointer + chunk * 4, chunk);
  const types = new Uint8Array(buffer, pointer + chunk * 8, chunk);
  const functions = new Uint8Array(buffer, pointer + chunk * 9, chunk);
  for (let from = 0; from < process.length; from += chunk) {
    const to = Math.min(from + chunk, process.length);
    processes.set(process.subarray(from, to));
    values.set((value as Int32Array).subarray(from, to));
    types.set(type.subarray(from, to));
    functions.set(f.subarray(from, to));
    if (kernel.feed(to - from) === 0) return false;
  }
  return true;
}
