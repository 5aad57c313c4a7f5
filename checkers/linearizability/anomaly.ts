import type { Evidence } from 'porcupine-wasm';
import type { OperationView } from '../../src/core/index.ts';
import { type Anomaly, type Json, sameJson } from '../../src/core/index.ts';
import { type KeyOperations, never } from './key-operations.ts';
import {
  collectWrittenTexts,
  countOccurrences,
  isSeenAfter,
  isShownBy,
  isShownIn,
  type LostWrite,
  lastAcknowledged,
  latestEffectPosition,
  missedBy,
  TEXT_OPERATIONS_MAX,
  textWrittenBy,
  type ValueOrigins,
} from './lost-write.ts';

/** Operations are indexes in `KeyOperations`. */
interface Found {
  readonly kind: Anomaly['kind'];
  readonly missed?: number | undefined;
  readonly wrote?: number | undefined;
  readonly witness?: number | undefined;
}

/** The operations that an explanation names. */
export interface NamedOperations extends Found {
  readonly answer: number;
}

/** The kind of error in a key of a register, as far as its history proves one. `lost`: the result of `findLostWrite` for the key. `complete`: see `completeProof`. */
export function anomalyOf(
  evidence: Evidence,
  operations: KeyOperations,
  origins: ValueOrigins,
  lost: LostWrite | undefined,
  complete: (named: NamedOperations) => readonly number[] | undefined,
): Anomaly {
  const found: Found = lost === undefined ? classify(evidence, operations, origins) : { kind: 'lost-write', ...lost };
  const view = (operation: number | undefined): OperationView | null => (operation === undefined ? null : operations.view(operation));
  const other = lost === undefined || isAbout(evidence, operations, origins, lost) ? undefined : lost.answer;
  const further = found.kind === 'unexplained' ? [] : complete({ ...found, answer: other ?? operations.at(evidence.operation.invoke) });
  return {
    kind: found.kind,
    missed: view(found.missed),
    wrote: view(found.wrote),
    witness: view(found.witness),
    ...(other === undefined ? {} : { answer: operations.view(other) }),
    ...(further?.length === 0 ? {} : { further: further?.map((each) => operations.view(each)) ?? null }),
  };
}

/** Whether the answer that the evidence is about shows the loss. If the write was seen again, that answer was only a stale read. */
export function isAbout(evidence: Evidence, operations: KeyOperations, origins: ValueOrigins, lost: LostWrite): boolean {
  const answer = operations.at(evidence.operation.invoke);
  if (answer === lost.answer || answer === lost.witness) return true;
  const missesWrite = operations.sees(answer) && missedBy(operations, origins, answer)?.missed === lost.missed;
  return missesWrite && !isSeenAfter(operations, lost.missed, operations.complete(answer));
}

function classify(evidence: Evidence, operations: KeyOperations, origins: ValueOrigins): Found {
  const answer = operations.at(evidence.operation.invoke);
  if (!operations.sees(answer)) return { kind: 'unexplained' };
  const value = operations.valueOf(operations.seen[answer] as number);
  const twice = appliedTwice(evidence, operations, value);
  if (twice !== undefined) return { kind: 'applied-twice', wrote: twice };
  const wrote = lastWriter(evidence, operations, value);
  const isUnwritten = wrote === undefined && value !== null && operations.seen[answer] !== origins.initial;
  const unwritten = isUnwritten ? originOfUnwritten(operations, origins, answer) : undefined;
  if (unwritten !== undefined) return unwritten;
  const again = seenAgain(operations, answer);
  if (again !== undefined) return again;
  const missed = missedInAll(evidence, operations, value) ?? missedBy(operations, origins, answer)?.missed;
  if (missed === undefined) return { kind: 'unexplained', wrote };
  return { ...whetherStale(operations, answer, missed), missed, wrote };
}

/** The newest write that was acknowledged before the answer's operation began, and that every possible value shows, but not the answer. */
function missedInAll(
  { states, statesComplete, statesOmitted, operation }: Evidence,
  operations: KeyOperations,
  value: Json,
): number | undefined {
  if (!statesComplete || statesOmitted > 0) return undefined;
  const isMissed = (write: number): boolean =>
    operations.isOk(write) && operations.complete(write) < operation.invoke && isLeftOut(operations, write, value);
  const last = states.flatMap(({ state, lastChange: change }) => {
    if (change === null || sameJson(state as Json, value)) return [];
    const write = operations.at(change.invoke);
    return isMissed(write) ? [write] : [];
  });
  if (last.length > 0) return last.sort((a, b) => operations.complete(b) - operations.complete(a))[0];
  if (typeof value !== 'string' || !operations.hasAppends || operations.count > TEXT_OPERATIONS_MAX) return undefined;
  // A text may also lack an append between others. It was not replaced if all possible texts begin with the same written text.
  const starts = collectWrittenTexts(operations, false);
  const isAppendedTo = ({ state }: { readonly state: unknown }): boolean =>
    typeof state === 'string' && starts.every((start) => state.startsWith(start) === value.startsWith(start));
  if (!states.every(isAppendedTo)) return undefined;
  for (let each = operations.count - 1; each >= 0; each -= 1) {
    if (operations.effect(each) !== 'append' || !isMissed(each)) continue;
    if (states.every(({ state }) => isShownIn(operations, each, state as Json))) return each;
  }
  return undefined;
}

/** Whether the value neither is what the write left nor begins with it. */
function isLeftOut(operations: KeyOperations, write: number, value: Json): boolean {
  const isDelete = operations.valueOf(operations.written[write] as number) === null;
  if (!isDelete || typeof value !== 'string') return !isShownIn(operations, write, value);
  // After a delete, a text consists of appended texts alone.
  return collectWrittenTexts(operations, false).some((text) => value.startsWith(text));
}

/** The last operation before the answer that wrote the value, by the order that was found, otherwise by its argument alone. */
function lastWriter({ order, operation }: Evidence, operations: KeyOperations, value: Json): number | undefined {
  const inOrder = order.findLast(
    ({ state }, i) => sameJson(state as Json, value) && !sameJson((order[i - 1]?.state ?? null) as Json, value),
  );
  if (inOrder !== undefined) return operations.at(inOrder.invoke);
  const number = operations.numberOf(value);
  const end = operation.complete ?? never;
  for (let each = operations.count - 1; each >= 0; each -= 1) {
    if (operations.invoke(each) < end && !operations.isFailed(each) && operations.leaves(each, number)) return each;
  }
  return undefined;
}

/** The kind of error if no write that may have taken effect by then explains the value; undefined if the key's writes can produce it. */
function originOfUnwritten(operations: KeyOperations, origins: ValueOrigins, answer: number): Found | undefined {
  const text = operations.valueOf(operations.seen[answer] as number);
  if (operations.hasAppends && typeof text === 'string') return originOfText(operations, origins, answer, text);
  const end = operations.complete(answer);
  let isWritten = false;
  for (let each = 0; each < operations.count; each += 1) {
    if (!operations.leaves(each, operations.seen[answer] as number)) continue;
    if (operations.invoke(each) < end) return operations.isFailed(each) ? { kind: 'failed-write-seen', wrote: each } : undefined;
    isWritten ||= !operations.isFailed(each);
  }
  return { kind: isWritten ? 'from-the-future' : 'out-of-nowhere' };
}

/** Whether the answer has a text that only a failed compare-and-swap explains. */
export function showsFailedSwap(operations: KeyOperations, origins: ValueOrigins, answer: number): boolean {
  const text = operations.sees(answer) ? operations.valueOf(operations.seen[answer] as number) : null;
  if (!operations.hasAppends || !operations.hasSwaps || typeof text !== 'string') return false;
  const wrote = originOfText(operations, origins, answer, text)?.wrote;
  return wrote !== undefined && operations.effect(wrote) === 'swap';
}

/** `originOfUnwritten` for a key with appends, whose values consist of the texts of several writes. */
function originOfText(operations: KeyOperations, { initial }: ValueOrigins, answer: number, text: string): Found | undefined {
  if (operations.count > TEXT_OPERATIONS_MAX) return undefined;
  const start = operations.valueOf(initial);
  const isMade = (isPart: (write: number) => boolean): boolean =>
    isComposedOfWrites(text, typeof start === 'string' ? start : '', operations, isPart);
  const isCalled = (write: number): boolean => operations.invoke(write) < operations.complete(answer);
  if (isMade((write) => isCalled(write) && !operations.isFailed(write))) return undefined;
  if (!isMade(isCalled)) return { kind: isMade(() => true) ? 'from-the-future' : 'out-of-nowhere' };
  for (let each = 0; each < operations.count; each += 1) {
    if (!operations.isFailed(each) || !text.includes(textWrittenBy(operations, each) || text)) continue;
    if (!isMade((write) => isCalled(write) && write !== each)) return { kind: 'failed-write-seen', wrote: each };
  }
  return { kind: 'failed-write-seen' };
}

/** Whether the text is the one at the start or one that was written, with appended texts behind it, in any order and number. */
function isComposedOfWrites(text: string, start: string, operations: KeyOperations, isPart: (write: number) => boolean): boolean {
  const appended = new Set<string>();
  /** Whether the text up to this position can be produced. */
  const reached = new Uint8Array(text.length + 1);
  // An append to a deleted key begins a new text.
  reached[0] = 1;
  if (text.startsWith(start)) reached[start.length] = 1;
  for (let each = 0; each < operations.count; each += 1) {
    const part = textWrittenBy(operations, each);
    if (part === '' || !text.includes(part) || !isPart(each)) continue;
    if (operations.effect(each) === 'append') appended.add(part);
    else if (text.startsWith(part)) reached[part.length] = 1;
  }
  for (let from = 0; from < text.length; from += 1) {
    if (reached[from] === 0) continue;
    for (const part of appended) if (text.startsWith(part, from)) reached[from + part.length] = 1;
  }
  return reached[text.length] === 1;
}

/**
 * An older write that the answer shows again, although it had been seen before a newer write was called. There are two cases:
 *
 * - An append is in the answer behind the newer write.
 * - The newer write was acknowledged and is missing in the answer. The client of the older one had no answer yet, so it may have sent its
 *   write again.
 *
 * Either the older write took effect twice, or one of the two answers is wrong. The history does not show which.
 */
function seenAgain(operations: KeyOperations, answer: number): Found | undefined {
  const parts = uniqueWritesIn(operations, answer);
  const last = parts.length === 0 ? undefined : lastAcknowledged(operations, operations.invoke(answer));
  for (const [i, wrote] of parts.entries()) {
    const witness = firstShowing(operations, wrote);
    if (witness === undefined) continue;
    const isNewer = (write: number): boolean => operations.invoke(write) > operations.complete(witness);
    if (operations.effect(wrote) === 'append') {
      if (parts.slice(0, i).some(isNewer)) return { kind: 'value-returned', wrote, witness };
    } else if (
      last !== undefined &&
      isNewer(last) &&
      isLeftOut(operations, last, operations.valueOf(operations.seen[answer] as number)) &&
      parts.every((write) => latestEffectPosition(operations, write) > operations.invoke(last))
    )
      return { kind: 'value-returned', missed: last, wrote, witness };
  }
  return undefined;
}

/** The writes that left the value of the answer, or a part of it that no other operation writes, in the order of these parts. */
function uniqueWritesIn(operations: KeyOperations, answer: number): number[] {
  const seen = operations.seen[answer] as number;
  const text = operations.valueOf(seen);
  const writes: number[] = [];
  if (!operations.hasAppends || typeof text !== 'string') {
    for (let each = 0; each < operations.count; each += 1)
      if (!operations.isFailed(each) && operations.leaves(each, seen)) writes.push(each);
    return writes.length === 1 ? writes : [];
  }
  if (operations.count > TEXT_OPERATIONS_MAX) return [];
  const texts = Array.from({ length: operations.count }, (_, each) => textWrittenBy(operations, each));
  return texts
    .flatMap((part, each) => (countOccurrences(text, part) > 0 && texts.filter((other) => other.includes(part)).length === 1 ? [each] : []))
    .sort((a, b) => text.indexOf(texts[a] ?? '') - text.indexOf(texts[b] ?? ''));
}

/** The operation that first saw what the write left. */
function firstShowing(operations: KeyOperations, write: number): number | undefined {
  const part = operations.hasAppends ? textWrittenBy(operations, write) : '';
  let first: number | undefined;
  for (let each = 0; each < operations.count; each += 1) {
    if (!operations.sees(each) || operations.complete(each) < operations.invoke(write)) continue;
    const seen = operations.seen[each] as number;
    if (part === '' ? seen !== operations.written[write] : countOccurrences(String(operations.valueOf(seen)), part) === 0) continue;
    if (first === undefined || operations.complete(each) < operations.complete(first)) first = each;
  }
  return first;
}

/**
 * An answer without a write was only out of date if the write is seen later. This proves nothing if another operation wrote the same value,
 * possibly after the missing write.
 */
function whetherStale(operations: KeyOperations, answer: number, missed: number): Found {
  const after = operations.complete(answer);
  const isAmbiguous = (value: number): boolean => {
    for (let each = 0; each < operations.count; each += 1) {
      if (each === missed || operations.isFailed(each) || !operations.writes(each) || operations.written[each] !== value) continue;
      if (!operations.isOk(each) || operations.complete(each) > operations.invoke(missed)) return true;
    }
    return false;
  };
  if (isAmbiguous(operations.seen[answer] as number) || isAmbiguous(operations.written[missed] as number)) return { kind: 'missed-write' };
  // A successful compare-and-swap has also changed the value, so it is more than a stale read.
  if (operations.effect(answer) === 'swap' && operations.isOk(answer)) return { kind: 'missed-write' };
  // A text with a newer append is not out of date, it only lacks the write.
  if (uniqueWritesIn(operations, answer).some((write) => operations.invoke(write) > operations.complete(missed)))
    return { kind: 'missed-write' };
  // A text may have been appended after a delete or before it, so only an absent key proves the delete.
  const isDelete = operations.valueOf(operations.written[missed] as number) === null;
  for (let each = operations.at(after); each < operations.count; each += 1) {
    if (isDelete && operations.seen[each] !== operations.written[missed]) continue;
    if (operations.sees(each) && isShownBy(operations, missed, each)) return { kind: 'stale-read', witness: each };
  }
  return { kind: 'missed-write' };
}

/** An append whose text occurs more often in the answer than it was appended. */
function appliedTwice({ states }: Evidence, operations: KeyOperations, value: Json): number | undefined {
  if (typeof value !== 'string' || !operations.hasAppends || operations.count > TEXT_OPERATIONS_MAX) return undefined;
  const appended = collectWrittenTexts(operations, true);
  const written = collectWrittenTexts(operations, false);
  for (let each = 0; each < operations.count; each += 1) {
    const text = operations.effect(each) === 'append' ? operations.valueOf(operations.written[each] as number) : undefined;
    // A write of a whole text may contain the appended text any number of times.
    if (typeof text !== 'string' || text === '' || written.some((other) => other.includes(text))) continue;
    const appendCount = appended.filter((other) => other === text).length;
    const most = Math.max(appendCount, ...states.map(({ state }) => (typeof state === 'string' ? countOccurrences(state, text) : 0)));
    if (countOccurrences(value, text) > most) return each;
  }
  return undefined;
}
