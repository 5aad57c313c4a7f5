/**
 * Finds an acknowledged write that a key of a register lost. It needs the whole history, because the first answer that no order explains
 * may be a stale read, long before a write is lost. An answer without a write does not prove a loss, since the nodes may only have been
 * behind. Two things do:
 *
 * - _The end._ After some moment every node answers with the same older value, and nothing was written since. The value is certainly older:
 *   every operation that may have written it ended before the lost write began.
 * - _An operation based on the older value._ A compare-and-swap succeeded on the older value, or an append followed it, although that
 *   operation began after the other write was acknowledged; or two compare-and-swaps succeeded on one value. One of the two writes is lost:
 *   the one that was never seen again. If both were seen again, for example while two halves of a cluster work separately, neither is lost
 *   until all nodes agree on one.
 *
 * If a write was lost and then overwritten, with only reads in between, this cannot be distinguished from a write that some nodes had not
 * received yet.
 */
import type { Json } from '../../src/core/index.ts';
import { type KeyOperations, NumberMap, never } from './key-operations.ts';

/** Operations are indexes in `KeyOperations`. */
export interface LostWrite {
  readonly missed: number;
  /** The operation that wrote the older value; undefined for the initial value. */
  readonly wrote: number | undefined;
  /** The first answer without the write after the last answer with it. */
  readonly answer: number;
  /** The operation that proves that the write was lost, and not only late. */
  readonly witness: number;
}

/** Appends can produce a text in many ways, so each answer is compared with each write. Longer keys are not examined in this way. */
export const TEXT_OPERATIONS_MAX = 2_000;
/**
 * Limits for broken histories, in which nearly every answer may lack a write: how many of the last acknowledged writes are compared with a
 * text, and how many answers of a key are examined.
 */
const COMPARED_WRITES_MAX = 8;
const CANDIDATES_MAX = 100;
/** How many values are looked up by a search through all operations, before a map of all values is built. */
const LOOKUPS_WITHOUT_MAP_MAX = 4;

/** `nodes`: all nodes that ever answered a client, for any key. */
export function findLostWrite(operations: KeyOperations, values: ValueOrigins, nodes: ReadonlySet<string>): LostWrite | undefined {
  if (operations.hasAppends && operations.count > TEXT_OPERATIONS_MAX) return undefined;
  const canConflict = operations.hasAppends || operations.hasSwaps;
  return (canConflict ? findConflictingWrites(operations, values, nodes) : undefined) ?? findLostAtEnd(operations, values, nodes);
}

/** Finds the operations that may have written a value of a key. */
export class ValueOrigins {
  private readonly operations: KeyOperations;
  /** The number of the initial value. */
  readonly initial: number;
  /** For each value, the operation that may have left it and ended last. Not used if the key has appends. */
  private writers: NumberMap | undefined;
  private lookupCount = 0;
  /** Values that more than one operation may have left. */
  private readonly repeated = new Set<number>();

  constructor(operations: KeyOperations, initial: Json) {
    this.operations = operations;
    this.initial = operations.numberOf(initial);
    if (operations.hasSwaps) this.prepare();
  }

  private prepare(): void {
    if (!this.operations.hasAppends) this.writers ??= this.lastWriters();
  }

  private lastWriters(): NumberMap {
    const { operations } = this;
    const writers = new NumberMap(operations.count, (each) => operations.written[each] as number);
    for (let each = 0; each < operations.count; each += 1) {
      if (!operations.writes(each) || isWithoutEffect(operations, each)) continue;
      const value = operations.written[each] as number;
      const known = writers.get(value);
      if (known !== undefined || value === this.initial) this.repeated.add(value);
      if (known === undefined || latestEffectPosition(operations, each) >= latestEffectPosition(operations, known))
        writers.set(value, each);
    }
    return writers;
  }

  /** The operation that may have left the value and ended last; undefined for the initial value, null if no operation can have left it. */
  lastWriter(value: number): number | undefined | null {
    const { operations } = this;
    this.lookupCount += 1;
    if (this.lookupCount > LOOKUPS_WITHOUT_MAP_MAX) this.prepare();
    let last = this.writers?.get(value);
    for (let each = 0; this.writers === undefined && each < operations.count; each += 1) {
      if (!operations.writes(each) || isWithoutEffect(operations, each) || !this.mayLeave(each, value)) continue;
      if (last === undefined || latestEffectPosition(operations, each) >= latestEffectPosition(operations, last)) last = each;
    }
    return last ?? (value === this.initial ? undefined : null);
  }

  /** Whether the key can have had the value only once. False for texts that appends produce. */
  isUnique(value: number): boolean {
    return this.writers !== undefined && !this.repeated.has(value);
  }

  private mayLeave(operation: number, value: number): boolean {
    const { operations } = this;
    const written = operations.written[operation] as number;
    if (operations.effect(operation) !== 'append') return written === value;
    const text = operations.valueOf(value);
    const end = operations.valueOf(written);
    return typeof text === 'string' && typeof end === 'string' && text.endsWith(end);
  }
}

/** A failed compare-and-swap certainly changed nothing. Other failed operations may have had an effect, which may be the bug. */
function isWithoutEffect(operations: KeyOperations, operation: number): boolean {
  return operations.isFailed(operation) && operations.effect(operation) === 'swap';
}

/** An operation with an unknown outcome may take effect at any later time. */
export function latestEffectPosition(operations: KeyOperations, operation: number): number {
  return operations.isOk(operation) ? operations.complete(operation) : never;
}

/** Whether the operation was acknowledged and changed something. */
function isAcknowledged(operations: KeyOperations, operation: number): boolean {
  if (!operations.writes(operation) || !operations.isOk(operation)) return false;
  if (operations.effect(operation) === 'swap') return operations.seen[operation] !== operations.written[operation];
  return operations.effect(operation) !== 'append' || operations.valueOf(operations.written[operation] as number) !== '';
}

/** Of the writes that were acknowledged before this event, the one that began last. */
export function lastAcknowledged(operations: KeyOperations, before: number): number | undefined {
  for (let each = operations.at(before) - 1; each >= 0; each -= 1) {
    if (operations.complete(each) < before && isAcknowledged(operations, each)) return each;
  }
  return undefined;
}

/** Finds the last acknowledged write, if every node finally answered with an older value. */
function findLostAtEnd(operations: KeyOperations, values: ValueOrigins, nodes: ReadonlySet<string>): LostWrite | undefined {
  const agreed = finalAgreement(operations, nodes);
  if (agreed === undefined) return undefined;
  const { value, first, last } = agreed;
  const since = operations.invoke(first);
  const missed = lastAcknowledged(operations, since);
  const wrote = values.lastWriter(value);
  if (missed === undefined || wrote === null) return undefined;
  const called = operations.invoke(missed);
  if (wrote !== undefined && latestEffectPosition(operations, wrote) > called) return undefined;
  // Finds the last answer with another value. Gives up if a write was acknowledged so late that not every node was read after it.
  let seenLast = operations.complete(missed);
  for (let each = 0; each < operations.count; each += 1) {
    const complete = operations.complete(each);
    if (isAcknowledged(operations, each) && complete > since) return undefined;
    if (!operations.sees(each) || operations.seen[each] === value || complete < seenLast) continue;
    if (complete > since) return undefined;
    seenLast = complete;
  }
  const answer = firstSeeing(operations, value, seenLast);
  return answer === undefined || answer === last ? undefined : { missed, wrote, answer, witness: last };
}

interface Agreement {
  readonly value: number;
  readonly first: number;
  readonly last: number;
}

/**
 * The last reads of the key, back to the point at which every node was read: `first` is the earliest of them. Undefined if they differ or
 * a node was not read.
 */
function finalAgreement(operations: KeyOperations, nodes: ReadonlySet<string>): Agreement | undefined {
  const readNodes = new Set<string>();
  let last: number | undefined;
  for (let each = operations.count - 1; each >= 0; each -= 1) {
    if (operations.effect(each) !== 'read') continue;
    // A node that answers `not-leader` counts as read, because it leaves the answer to the leader.
    if (operations.isFailed(each) && operations.error(each) === 'not-leader') readNodes.add(operations.nodes(each)[0] ?? '');
    if (!operations.sees(each)) continue;
    last ??= each;
    const value = operations.seen[last] as number;
    if (operations.seen[each] !== value) return undefined;
    for (const node of operations.nodes(each)) readNodes.add(node);
    if (nodes.size > 0 && [...nodes].every((node) => readNodes.has(node))) return { value, first: each, last };
  }
  return undefined;
}

/** The first read that saw the value and began after this event. */
function firstSeeing(operations: KeyOperations, value: number, after: number): number | undefined {
  for (let each = operations.at(after); each < operations.count; each += 1) {
    if (operations.effect(each) === 'read' && operations.sees(each) && operations.seen[each] === value) return each;
  }
  return undefined;
}

/** Finds two acknowledged writes that exclude each other, as neither can follow the other: the one that is never seen again is lost. */
function findConflictingWrites(operations: KeyOperations, values: ValueOrigins, nodes: ReadonlySet<string>): LostWrite | undefined {
  const agreed = finalAgreement(operations, nodes);
  const swaps = new Map<number, number>();
  let candidates = 0;
  for (let each = 0; each < operations.count && candidates < CANDIDATES_MAX; each += 1) {
    if (!operations.isOk(each) || !operations.sees(each)) continue;
    if (operations.effect(each) === 'swap') {
      const found = missedBy(operations, values, each) ?? missedByRival(operations, values, each, swaps);
      if (found === undefined) continue;
      candidates += 1;
      // If two swaps succeeded on one value, the later answer is the impossible one.
      const [missed, other] = operations.complete(found.missed) < operations.complete(each) ? [found.missed, each] : [each, found.missed];
      if (isOneLost(operations, missed, other, agreed)) return { ...found, missed, answer: other, witness: other };
      continue;
    }
    const found = missedByText(operations, values, each);
    if (found === undefined || isSeenAfter(operations, found.missed, operations.complete(each))) continue;
    const answer = firstSeeing(operations, found.older, lastSeen(operations, found.missed));
    return { ...found, answer: answer === undefined || answer > each ? each : answer, witness: each };
  }
  return undefined;
}

/** Whether one of two writes that exclude each other is lost: never seen after both ended, or all nodes finally agreed on the other. */
function isOneLost(operations: KeyOperations, one: number, other: number, agreed: Agreement | undefined): boolean {
  const both = Math.max(operations.complete(one), operations.complete(other));
  if (!isSeenAfter(operations, one, both) || !isSeenAfter(operations, other, both)) return true;
  if (agreed === undefined) return false;
  const since = operations.invoke(agreed.first);
  return (
    (agreed.value === operations.written[one] && lastSeen(operations, other) < since) ||
    (agreed.value === operations.written[other] && lastSeen(operations, one) < since)
  );
}

/**
 * Another compare-and-swap that succeeded on the same value, although the key can have had that value only once: its write was answered
 * before, so its client has not sent it again.
 */
function missedByRival(operations: KeyOperations, values: ValueOrigins, swap: number, swaps: Map<number, number>): MissedWrite | undefined {
  const older = operations.seen[swap] as number;
  if (!isAcknowledged(operations, swap)) return undefined;
  const missed = swaps.get(older);
  if (missed === undefined) swaps.set(older, swap);
  if (missed === undefined || !values.isUnique(older)) return undefined;
  const wrote = values.lastWriter(older) ?? undefined;
  return wrote === undefined || latestEffectPosition(operations, wrote) < operations.invoke(missed) ? { missed, wrote, older } : undefined;
}

export interface MissedWrite {
  readonly missed: number;
  readonly wrote: number | undefined;
  /** The value that the answer has instead. */
  readonly older: number;
}

/**
 * The acknowledged write that is certainly missing in an answer: it ended before the answer's operation began, and every operation that may
 * have left the returned value ended before the write began.
 */
export function missedBy(operations: KeyOperations, values: ValueOrigins, answer: number): MissedWrite | undefined {
  const older = operations.seen[answer] as number;
  const missed = lastAcknowledged(operations, operations.invoke(answer));
  const wrote = missed === undefined ? null : values.lastWriter(older);
  if (missed === undefined || wrote === null) return undefined;
  return wrote === undefined || latestEffectPosition(operations, wrote) < operations.invoke(missed) ? { missed, wrote, older } : undefined;
}

/** The acknowledged write that is missing in a text, although the text ends with something that was appended later. */
function missedByText(operations: KeyOperations, values: ValueOrigins, read: number): MissedWrite | undefined {
  const text = operations.valueOf(operations.seen[read] as number);
  if (!operations.hasAppends || typeof text !== 'string') return undefined;
  const appended = lastAppended(operations, text);
  if (appended === undefined) return undefined;
  let compared = 0;
  for (let each = operations.at(operations.invoke(appended)) - 1; each >= 0 && compared < COMPARED_WRITES_MAX; each -= 1) {
    if (operations.complete(each) > operations.invoke(appended) || !isAcknowledged(operations, each)) continue;
    compared += 1;
    if (isShownIn(operations, each, text) || isReplacedIn(operations, each, text, operations.complete(read))) continue;
    const older = operations.numberOf(withoutLater(operations, text, operations.complete(each)));
    return { missed: each, wrote: values.lastWriter(older) ?? undefined, older };
  }
  return undefined;
}

/** The append whose text is at the end of `text`, if no other operation has that text in its argument. */
function lastAppended(operations: KeyOperations, text: string): number | undefined {
  let found: number | undefined;
  for (let each = 0; each < operations.count; each += 1) {
    const piece = operations.effect(each) === 'append' ? operations.valueOf(operations.written[each] as number) : undefined;
    if (typeof piece === 'string' && piece !== '' && text.endsWith(piece)) found = each;
  }
  const piece = found === undefined ? undefined : operations.valueOf(operations.written[found] as number);
  for (let each = 0; each < operations.count; each += 1) {
    const other = each === found || !operations.writes(each) ? undefined : operations.valueOf(operations.written[each] as number);
    if (typeof other === 'string' && typeof piece === 'string' && other.includes(piece)) return undefined;
  }
  return found;
}

/** Whether the value contains the write. If the key has appends, a text that begins with the written text counts too. */
export function isShownIn(operations: KeyOperations, write: number, value: Json): boolean {
  const written = operations.valueOf(operations.written[write] as number);
  if (operations.numberOf(value) === operations.written[write]) return true;
  if (!operations.hasAppends || typeof value !== 'string') return false;
  if (written === null || written === '') return true;
  const has = (text: string): boolean => (operations.effect(write) === 'append' ? value.includes(text) : value.startsWith(text));
  if (typeof written !== 'string' || !has(written)) return false;
  // `c1.12` shows the write of `c1.1` only if `2` was appended.
  return countOccurrences(value, written) > 0 || collectWrittenTexts(operations, true).some((next) => has(written + next));
}

/** Whether another write may have replaced this one before the event `before`, and the text begins with that other write. */
function isReplacedIn(operations: KeyOperations, write: number, text: string, before: number): boolean {
  for (let each = 0; each < operations.count && operations.invoke(each) < before; each += 1) {
    if (each === write || !operations.writes(each) || operations.effect(each) === 'append' || isWithoutEffect(operations, each)) continue;
    const written = operations.valueOf(operations.written[each] as number) ?? '';
    if (latestEffectPosition(operations, each) > operations.invoke(write) && typeof written === 'string' && text.startsWith(written))
      return true;
  }
  return false;
}

/** The text without the appends at its end that began after this event. */
function withoutLater(operations: KeyOperations, text: string, after: number): string {
  let left = text;
  for (let each = operations.count - 1; each >= 0 && operations.invoke(each) > after; each -= 1) {
    const piece = operations.effect(each) === 'append' ? operations.valueOf(operations.written[each] as number) : undefined;
    if (typeof piece === 'string' && piece !== '' && left.endsWith(piece)) left = left.slice(0, -piece.length);
  }
  return left;
}

/** Whether an answer that came after this event shows the write. */
export function isSeenAfter(operations: KeyOperations, write: number, after: number): boolean {
  for (let each = 0; each < operations.count; each += 1) {
    if (operations.sees(each) && operations.complete(each) > after && isShownBy(operations, write, each)) return true;
  }
  return false;
}

/** When the write was last seen; if it was never seen, when it was acknowledged. */
function lastSeen(operations: KeyOperations, write: number): number {
  let last = operations.complete(write);
  for (let each = 0; each < operations.count; each += 1) {
    if (operations.sees(each) && operations.complete(each) > last && isShownBy(operations, write, each)) last = operations.complete(each);
  }
  return last;
}

/** Whether the operation saw the write, or a text that contains it. */
export function isShownBy(operations: KeyOperations, write: number, operation: number): boolean {
  const seen = operations.seen[operation] as number;
  if (!operations.hasAppends) return seen === operations.written[write];
  return isShownIn(operations, write, operations.valueOf(seen));
}

/** The texts that were appended, or those that were written as a whole; without empty texts. */
export function collectWrittenTexts(operations: KeyOperations, isAppended: boolean): string[] {
  const texts: string[] = [];
  for (let each = 0; each < operations.count; each += 1) {
    const text = textWrittenBy(operations, each);
    if (text !== '' && (operations.effect(each) === 'append') === isAppended) texts.push(text);
  }
  return texts;
}

/** The text that the operation writes or appends; empty if it writes none. */
export function textWrittenBy(operations: KeyOperations, write: number): string {
  const text = operations.writes(write) ? operations.valueOf(operations.written[write] as number) : null;
  return typeof text === 'string' ? text : '';
}

/** Counts `part` only if no letter or digit follows it: `c1.1` does not occur in `c1.12`. */
export function countOccurrences(text: string, part: string): number {
  if (part === '') return 0;
  let count = 0;
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + part.length))
    if (!/[\p{L}\p{N}]/u.test(text.charAt(at + part.length))) count += 1;
  return count;
}
