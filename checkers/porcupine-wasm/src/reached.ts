import type { Partition } from './history.ts';
import { type Kernel, type Layout, observes, optional, replaces, unknown } from './kernel.ts';

/** What the search reached before the event that it could not explain. Orders are lists of candidates. */
export interface Reached {
  /** The order with the most operations; of several, the one with the fewest operations of unknown outcome. */
  readonly longest: readonly number[];
  /** For each reached state, an order that leads to it with the fewest operations of unknown outcome; at most `statesLimit`. */
  readonly states: readonly (readonly number[])[];
  readonly stateCount: number;
  /** Whether all reached configurations were inspected and all states are listed. */
  readonly complete: boolean;
}

/** Used if nothing can be shown. */
export const nothingReached: Reached = { longest: [], states: [], stateCount: 0, complete: false };

/** Maximum number of states in the evidence. */
const statesLimit = 16;
/** Maximum number of configurations inspected for the evidence; the first ones have the fewest operations. */
const inspectedLimit = 1 << 18;
const headerWords = 4;

export function readReached(kernel: Kernel, partition: Partition, layout: Layout, at: number): Reached {
  kernel.showClosure();
  const words = new Uint32Array(kernel.memory.buffer);
  const recordWords = headerWords + 2 * (layout.softWords + layout.hardWords);
  const base = (kernel.closurePointer() >>> 0) / 4;
  const masks = openMasks(partition, layout, at);
  const bestOfState = new Map<number, Scored>();
  let longest: Scored | undefined;
  for (let i = 0; i < Math.min(kernel.closureCount(), inspectedLimit); i += 1) {
    const record = base + i * recordWords;
    const scored = score(words, record, layout, masks);
    if (longest === undefined || longer(scored, longest)) longest = scored;
    const state = words[record] ?? 0;
    const best = bestOfState.get(state);
    if (best === undefined || scored.unknown < best.unknown) bestOfState.set(state, scored);
  }
  const steps = (kernel.stepsPointer() >>> 0) / 4;
  const states = [...bestOfState.values()].sort((a, b) => a.unknown - b.unknown).slice(0, statesLimit);
  const orderOf = ({ record, step }: Scored): number[] =>
    placed(
      partition,
      layout,
      at,
      orderTo(words, steps, step),
      (slot) => ((words[record + headerWords + (slot >>> 5)] ?? 0) >>> (slot & 31)) % 2 === 1,
    );
  return {
    longest: longest === undefined ? [] : orderOf(longest),
    states: states.map(orderOf),
    stateCount: bestOfState.size,
    complete: kernel.isClosureComplete() !== 0 && kernel.closureCount() <= inspectedLimit && bestOfState.size <= statesLimit,
  };
}

interface Scored {
  readonly record: number;
  readonly step: number;
  /** Number of open operations of known outcome that are ordered. */
  readonly known: number;
  readonly unknown: number;
}

function longer(a: Scored, b: Scored): boolean {
  return a.known > b.known || (a.known === b.known && a.unknown < b.unknown);
}

/** Bits of open operations: still to be ordered (`duties`), ordered (`used`), and used although the outcome is unknown (`unknown`). */
interface Masks {
  readonly duties: Uint32Array;
  readonly used: Uint32Array;
  readonly unknown: Uint32Array;
}

function openMasks({ events }: Partition, layout: Layout, at: number): Masks {
  const bits = (): Uint32Array => new Uint32Array((layout.softWords + layout.hardWords) * 2);
  const masks = { duties: bits(), used: bits(), unknown: bits() };
  for (const { candidate } of events.slice(0, at)) {
    const flags = layout.flags[candidate] ?? 0;
    const hasDuty = (flags & (observes | optional)) !== 0;
    const mask = hasDuty ? masks.duties : (flags & unknown) !== 0 ? masks.unknown : masks.used;
    // Toggled at the call and again at the return.
    toggle(mask, (hasDuty ? layout.duties[candidate] : layout.used[candidate]) ?? 0);
  }
  return masks;
}

function toggle(mask: Uint32Array, slot: number): void {
  mask[slot >>> 5] = (mask[slot >>> 5] ?? 0) ^ (1 << (slot & 31));
}

function score(words: Uint32Array, record: number, layout: Layout, masks: Masks): Scored {
  let known = 0;
  let unknown = 0;
  for (let i = 0; i < (layout.softWords + layout.hardWords) * 2; i += 1) {
    const word = words[record + headerWords + i] ?? 0;
    known += ones(~word & (masks.duties[i] ?? 0)) + ones(word & (masks.used[i] ?? 0));
    unknown += ones(word & (masks.unknown[i] ?? 0));
  }
  return { record, step: words[record + 1] ?? 0, known, unknown };
}

function ones(word: number): number {
  let count = 0;
  for (let rest = word; rest !== 0; rest &= rest - 1) count += 1;
  return count;
}

function orderTo(words: Uint32Array, steps: number, step: number): number[] {
  const order: number[] = [];
  for (let at = step; at !== 0; at = words[steps + at * 2] ?? 0) order.push(words[steps + at * 2 + 1] ?? 0);
  return order.reverse();
}

/**
 * The order that the steps of a configuration stand for. The steps differ from it in two ways. An operation that was taken where it changed
 * nothing, and was used later as well, appears twice: the later position counts. An operation that was left behind, because it may have
 * taken place just before another replaced the state, does not appear: it is placed before the first operation that replaces the state and
 * is not followed by an operation that returned before the missing one was called. One exists: the operation for which it was left behind.
 */
function placed(
  { candidates, events }: Partition,
  layout: Layout,
  at: number,
  steps: readonly number[],
  isSet: (slot: number) => boolean,
): number[] {
  const order = [...new Set(steps.toReversed())].reverse();
  const missing = leftBehind(events.slice(0, at), layout, new Set(order), isSet);
  if (missing.length === 0) return order;
  // For each position, the earliest return from there to the end.
  const earliest: number[] = new Array(order.length + 1).fill(Number.POSITIVE_INFINITY);
  for (let i = order.length - 1; i >= 0; i -= 1) {
    const candidate = candidates[order[i] ?? 0];
    const end = candidate?.unknown === true ? Number.POSITIVE_INFINITY : (candidate?.complete ?? Number.POSITIVE_INFINITY);
    earliest[i] = Math.min(end, earliest[i + 1] ?? end);
  }
  const before = new Map<number, number[]>();
  // The missing operations are in order of calls, so each position is at or after the previous one.
  let position = 0;
  for (const index of missing) {
    const called = candidates[index]?.invoke ?? 0;
    while (position < order.length && !((earliest[position] ?? 0) > called && ((layout.flags[order[position] ?? 0] ?? 0) & replaces) !== 0))
      position += 1;
    before.set(position, [...(before.get(position) ?? []), index]);
  }
  return [...order, -1].flatMap((index, i) => [...(before.get(i) ?? []), ...(index === -1 ? [] : [index])]);
}

/** Optional operations that need not be ordered any more and have no step, in order of their calls. */
function leftBehind(events: Partition['events'], layout: Layout, ordered: ReadonlySet<number>, isSet: (slot: number) => boolean): number[] {
  const returned = new Set(events.filter(({ isReturn }) => isReturn).map(({ candidate }) => candidate));
  return events
    .filter(({ candidate, isReturn }) => !isReturn && ((layout.flags[candidate] ?? 0) & optional) !== 0 && !ordered.has(candidate))
    .filter(({ candidate }) => returned.has(candidate) || !isSet(layout.duties[candidate] ?? 0))
    .map(({ candidate }) => candidate);
}
