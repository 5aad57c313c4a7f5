/**
 * The blocks of a history that the zone check found valid, in TypeScript: the values in each, and the interval of its zone.
 * assembly/zones.ts defines blocks and zones. The second implementation of the check, in the tests, also uses this file.
 */
import { firstIndex } from '../first-index.ts';
import { loaded } from '../kernel.ts';

/** Exports of the zone check; assembly/zones.ts describes each. */
interface ZoneKernel {
  readonly memory: WebAssembly.Memory;
  reserve(operations: number, values: number, events: number): number;
  operationsPointer(): number;
  witness(which: number): number;
  check(first: number, count: number, values: number, events: number): number;
}

/** Special values of `origins`: the operation is a read, or it writes whatever the value before. */
export const fromRead = -1;
export const fromNothing = -2;
/** Special value of `origins`: there is no operation at this position. Such a position has no return. */
export const fromAbsent = -5;
/** Special value of `returns`: the outcome of the operation is unknown. */
export const neverReturns = 0x7fffffff;

/** Operations over one value, in the form that the check expects. Events are numbered from 0 in their order; value 0 is the initial one. */
export interface ZoneOperations {
  readonly invokes: Int32Array;
  readonly returns: Int32Array;
  /** The value that the operation read or wrote. No value is written twice. */
  readonly values: Int32Array;
  /** `fromRead`, `fromNothing`, or the value that the operation replaced. */
  readonly origins: Int32Array;
}

/** Why no order exists; `events` are the calls and returns that prove it. */
export type ZoneConflict =
  /** [call of the operation that saw the value] */
  | { readonly kind: 'never-written'; readonly events: readonly [number] }
  /** [call, call]: two operations that replaced the same value. */
  | { readonly kind: 'two-successors'; readonly events: readonly [number, number] }
  /** [call, return]: the second must follow the first, and returned before it was called. */
  | { readonly kind: 'out-of-order'; readonly events: readonly [number, number] }
  /** [from, to, from, to]: two values, each of which was held throughout its stretch. -1 is the start of the history. */
  | { readonly kind: 'overlap'; readonly events: readonly [number, number, number, number] }
  /** [from, to, from, to]: a value was held throughout the first stretch, another at some time within the second. */
  | { readonly kind: 'inside'; readonly events: readonly [number, number, number, number] }
  /** [call]: the values form a cycle, each made from another. */
  | { readonly kind: 'no-root'; readonly events: readonly [number] };

/** `repeated`: some value is written twice, so the check does not apply. */
type ZoneVerdict = { readonly verdict: 'valid' | 'repeated' } | { readonly verdict: 'invalid'; readonly conflict: ZoneConflict };

// Names of the statuses, by their numbers in assembly/zones.ts.
const kinds = ['valid', 'never-written', 'two-successors', 'out-of-order', 'overlap', 'inside', 'no-root', 'repeated'] as const;

/** An instance with more memory than this is freed rather than kept for the next check. */
const keptBytes = 1 << 26;

let idle: ZoneKernel | undefined;

/** Memory for a check, with the layout of assembly/zones.ts; memory is allocated in whole pages. */
export function zoneBytes(operations: number, values: number, events: number): number {
  return pageBytes + 16 * operations + 20 * values + 4 * events;
}

const pageBytes = 1 << 16;

/** Memory for several checks, so that the operations of many keys are written once and each key is checked in turn. */
export interface ZoneMemory {
  readonly operations: ZoneOperations;
  /** Checks `count` operations, starting at `first`; their values are below `values`, their events below `events`. */
  check(first: number, count: number, values: number, events: number): ZoneVerdict;
}

/** Calls `use` with memory for this many operations, values and events; undefined if 4 GiB are too small. */
export function withZones<T>(operations: number, values: number, events: number, use: (zones: ZoneMemory) => T): T | undefined {
  const kernel = idle ?? (new WebAssembly.Instance(loaded('zones'), {}).exports as unknown as ZoneKernel);
  idle = undefined;
  if (!kernel.reserve(operations, values, events)) return undefined;
  const pointer = kernel.operationsPointer() >>> 0;
  const column = (position: number): Int32Array => new Int32Array(kernel.memory.buffer, pointer + position * operations * 4, operations);
  const columns = { invokes: column(0), returns: column(1), values: column(2), origins: column(3) };
  const result = use({
    operations: columns,
    check: (first, count, valueCount, eventCount) => decodeZoneVerdict(kernel, kernel.check(first, count, valueCount, eventCount)),
  });
  if (kernel.memory.buffer.byteLength <= keptBytes) idle = kernel;
  return result;
}

function decodeZoneVerdict(kernel: ZoneKernel, status: number): ZoneVerdict {
  const a = kernel.witness(0);
  const b = kernel.witness(1);
  const c = kernel.witness(2);
  const d = kernel.witness(3);
  const kind = kinds[status];
  switch (kind) {
    case 'valid':
    case 'repeated':
      return { verdict: kind };
    case 'never-written':
    case 'no-root':
      return { verdict: 'invalid', conflict: { kind, events: [a] } };
    case 'two-successors':
    case 'out-of-order':
      return { verdict: 'invalid', conflict: { kind, events: [a, b] } };
    case 'overlap':
    case 'inside':
      return { verdict: 'invalid', conflict: { kind, events: [a, b, c, d] } };
    default:
      throw new Error(`porcupine-wasm: the zone check has no status ${status}`);
  }
}

export interface Block {
  /** Values, each made from the one before; the first was written by a plain write, or is the initial one. */
  readonly chain: readonly number[];
  /** The last call of the block; -2 for an initial value that nobody read. */
  readonly lastInvoke: number;
  /** Its first return; -1 if it holds the initial value. */
  readonly firstReturn: number;
}

interface Blocks {
  /** In order of their first values. */
  readonly blocks: readonly Block[];
  /** For each value, the operation that wrote it, or -1. */
  readonly writers: Int32Array;
  readonly needed: Uint8Array;
}

/** Undefined if a value that was held has no writer or two successors. */
export function findBlocks(operations: ZoneOperations, count: number, valueCount: number): Blocks | undefined {
  const writers = new Int32Array(valueCount).fill(-1);
  const lastInvokes = new Int32Array(valueCount).fill(-2);
  const firstReturns = new Int32Array(valueCount).fill(neverReturns);
  firstReturns[0] = -1;
  const { invokes, returns, values, origins } = operations;
  for (let i = 0; i < count; i += 1) {
    if ((origins[i] as number) !== fromRead) writers[values[i] as number] = i;
  }
  const needed = findNeeded(operations, count, writers);
  const successors = new Int32Array(valueCount).fill(-1);
  for (let i = 0; i < count; i += 1) {
    const value = values[i] as number;
    if (needed[value] === 0) continue;
    lastInvokes[value] = Math.max(lastInvokes[value] as number, invokes[i] as number);
    firstReturns[value] = Math.min(firstReturns[value] as number, returns[i] as number);
    const origin = origins[i] as number;
    if (origin < 0) continue;
    if (successors[origin] !== -1) return undefined;
    successors[origin] = value;
  }
  const blocks: Block[] = [];
  let held = 0;
  for (let value = 0; value < valueCount; value += 1) {
    if (value > 0 && (needed[value] === 0 || origins[writers[value] as number] !== fromNothing)) continue;
    const chain: number[] = [];
    let lastInvoke = -2;
    let firstReturn = neverReturns;
    for (let at = value; at !== -1; at = successors[at] as number) {
      chain.push(at);
      lastInvoke = Math.max(lastInvoke, lastInvokes[at] as number);
      firstReturn = Math.min(firstReturn, firstReturns[at] as number);
    }
    held += chain.length;
    blocks.push({ chain, lastInvoke, firstReturn });
  }
  needed[0] = 1;
  return held === needed.reduce((sum, flag) => sum + flag, 0) ? { blocks, writers, needed } : undefined;
}

function findNeeded({ returns, values, origins }: ZoneOperations, count: number, writers: Int32Array): Uint8Array {
  const needed = new Uint8Array(writers.length);
  for (let i = 0; i < count; i += 1) {
    if (returns[i] === neverReturns) continue;
    for (let value = values[i] as number; needed[value] === 0; ) {
      needed[value] = 1;
      const writer = writers[value] as number;
      const origin = writer < 0 ? fromNothing : (origins[writer] as number);
      if (origin >= 0) value = origin;
    }
  }
  return needed;
}

/**
 * An order that explains operations which the zone check found valid; it omits those of unknown outcome that no other operation needs. A
 * forward zone is placed where it begins. A backward one is placed right after its begin too, or after the forward zone that covers this
 * point.
 */
export function linearizeZones(operations: ZoneOperations, count: number, valueCount: number): number[] {
  const found = findBlocks(operations, count, valueCount);
  if (found === undefined) throw new Error('porcupine-wasm: a history that the zone check accepted has no blocks');
  const { blocks, writers, needed } = found;
  const forward = blocks.filter(isForward).sort((a, b) => a.firstReturn - b.firstReturn);
  const placed = blocks
    .map((block) => ({ block, at: block.chain[0] === 0 ? -2 : isForward(block) ? block.firstReturn : after(forward, block.lastInvoke) }))
    .sort((a, b) => a.at - b.at);
  const readers = readersOf(operations, count, needed);
  return placed.flatMap(({ block }) =>
    block.chain.flatMap((value) => {
      const writer = writers[value] as number;
      return writer === -1 ? (readers.get(value) ?? []) : [writer, ...(readers.get(value) ?? [])];
    }),
  );
}

interface Zone {
  readonly lastInvoke: number;
  readonly firstReturn: number;
}

function isForward({ lastInvoke, firstReturn }: Zone): boolean {
  return lastInvoke > firstReturn;
}

/** The moment right after this event, or after the forward zone that covers it. */
function after(forward: readonly Zone[], event: number): number {
  const from = firstIndex(forward.length, (i) => (forward[i] as Zone).firstReturn >= event);
  return Math.max(event, forward[from - 1]?.lastInvoke ?? event) + 0.5;
}

/** The reads of each value, in order of their calls. */
function readersOf({ values, origins }: ZoneOperations, count: number, needed: Uint8Array): Map<number, number[]> {
  const readers = new Map<number, number[]>();
  for (let i = 0; i < count; i += 1) {
    const value = values[i] as number;
    if (origins[i] !== fromRead || needed[value] === 0) continue;
    const known = readers.get(value);
    if (known === undefined) readers.set(value, [i]);
    else known.push(i);
  }
  return readers;
}

/** Operations over one value that is never written twice, as numbers: the input of the zone check for the whole history. */
export interface Cell {
  /** For each candidate, the positions of its call and return in the partition's events. */
  readonly invokes: Int32Array;
  readonly returns: Int32Array;
  /** The value that the operation read or wrote; 0 is the initial value. */
  readonly values: Int32Array;
  /** The value that the operation replaced, or `fromRead`, `fromNothing`, `fromText`, `noInformation`. */
  readonly origins: Int32Array;
  readonly valueCount: number;
  /** If there are appends: the pieces of each text that was read. */
  readonly texts?: Texts;
}

/** An append: only the reads show the value before it. */
export const fromText = -3;
/** The operation restricts nothing. */
export const noInformation = -4;

/** The pieces of each text that was read: its first value, then the appended ones, in order. */
interface Texts {
  /** For each candidate that is a read, the index of its text in `parts`; -1 for the others. */
  readonly textOf: Int32Array;
  readonly parts: readonly (readonly number[])[];
}

/**
 * Two texts that were read contain the same append at different positions; `events` are the calls of these reads in the partition's events.
 */
export interface TextConflict {
  readonly kind: 'orders-differ';
  readonly events: readonly [number, number];
}

/**
 * Writes only the operations of the first events, as if the history ended there: operations that are open then have an unknown outcome, and
 * an open read carries no information. Returns their number, or why no order can exist. `owners` receives the candidate of each.
 */
export function assemble(cell: Cell, until: number, into: ZoneOperations, owners?: Int32Array): number | TextConflict {
  const before = cell.texts === undefined ? undefined : piecesBefore(cell, until);
  if (before !== undefined && 'kind' in before) return before;
  const { invokes, returns, values, origins } = cell;
  let count = 0;
  // Candidates are in the order of their calls.
  for (let i = 0; i < invokes.length && (invokes[i] as number) < until; i += 1) {
    const origin = origins[i] as number;
    const returned = returns[i] as number;
    if (origin === noInformation || (origin === fromRead && returned >= until)) continue;
    const value = values[i] as number;
    into.invokes[count] = invokes[i] as number;
    into.returns[count] = returned < until ? returned : neverReturns;
    into.values[count] = value;
    // An append that no read shows counts as a plain write: its result is not seen before a write replaces it.
    into.origins[count] = origin === fromText ? (before?.[value] ?? fromNothing) : origin;
    if (owners !== undefined) owners[count] = i;
    count += 1;
  }
  return count;
}

/** The piece before each piece in the texts that were read; `fromNothing` if no text contains it. */
function piecesBefore(cell: Cell, until: number): Int32Array | TextConflict {
  const before = new Int32Array(cell.valueCount).fill(fromNothing);
  const shownBy = new Int32Array(cell.valueCount);
  const { textOf, parts } = cell.texts ?? { textOf: new Int32Array(), parts: [] };
  const done = new Uint8Array(parts.length);
  for (let i = 0; i < textOf.length; i += 1) {
    const text = textOf[i] as number;
    if (text < 0 || (cell.returns[i] as number) >= until || done[text] === 1) continue;
    done[text] = 1;
    const pieces = parts[text] as readonly number[];
    // The first piece of a text is never an append, so no piece before it is needed.
    for (let k = 1; k < pieces.length; k += 1) {
      const piece = pieces[k] as number;
      if (before[piece] === fromNothing) {
        before[piece] = pieces[k - 1] as number;
        shownBy[piece] = cell.invokes[i] as number;
      } else if (before[piece] !== pieces[k - 1]) {
        return { kind: 'orders-differ', events: [shownBy[piece] as number, cell.invokes[i] as number] };
      }
    }
  }
  return before;
}
