/**
 * Sets to which elements are added, each once, and that are read as a whole. The reads of a growing set form a chain, and an element was
 * added between the last read without it and the first with it. So adds and reads form stages in a fixed order: the elements of the
 * smallest read, the reads that saw exactly these, the new elements of the next larger read, and so on; adds that no read saw come last.
 * Within a stage any order is possible. A history is valid if no operation was called after one of a later stage had returned: in a cycle
 * of "must come before", one step of time would lead to an earlier stage. Adds of unknown outcome count only if a read saw them. Histories
 * with removals are decided by `decideRemoves`.
 */
import type { Partition } from '../history.ts';
import { type Conflict, type Decision, firstConflict } from './first-conflict.ts';
import {
  afterRemove,
  beforeAdd,
  conflictOfElement,
  orderOfSet,
  readSet,
  type SetCall,
  type SetHistory,
  type SetRead,
  SetWindows,
  showsIt,
  takesOut,
  undecided,
  unknownSide,
} from './set-windows.ts';
import { neverReturns } from './zones.ts';

/** Undefined if this does not apply. */
export function decideSet(init: unknown, partition: Partition): Decision | undefined {
  const history = readSet(init, partition);
  if (history === undefined) return undefined;
  if (history.hasRemoves) return decideRemoves(history, partition.events.length);
  return firstConflict(
    partition.events.length,
    (until) => findSetConflict(history, until),
    (until) => linearizeSet(history, until),
  );
}

function findSetConflict(history: SetHistory, until: number): Conflict | undefined {
  const inChain = chainConflict(history, until);
  if (inChain !== undefined) return inChain;
  const stages = stagesOf(history, until);
  const isOfAdds = (stage: number): boolean => stage % 2 === 0;
  let latest = { invoke: -3, stage: -1 };
  for (let stage = 0; stage < stages.length; stage += 1) {
    for (const call of stages[stage] ?? []) {
      const returned = call.return < until ? call.return : neverReturns;
      if (latest.invoke < returned) continue;
      // For two adds, a read is needed as proof of their order.
      const read = isOfAdds(stage) && isOfAdds(latest.stage) ? stages[latest.stage + 1]?.[0] : undefined;
      return { kind: 'out-of-order', events: [latest.invoke, returned, ...(read === undefined ? [] : [read.invoke])] };
    }
    for (const { invoke } of stages[stage] ?? []) if (invoke > latest.invoke) latest = { invoke, stage };
  }
  return undefined;
}

/** Every read must contain the elements of the smaller ones, and only elements whose add was called. */
function chainConflict({ adds, reads }: SetHistory, until: number): Conflict | undefined {
  const heldBy = new Int32Array(adds.length);
  let smaller: SetRead | undefined;
  let mark = 0;
  for (const read of reads) {
    if (read.return >= until) continue;
    mark += 1;
    for (const element of read.elements) {
      if ((adds[element]?.invoke ?? neverReturns) >= until) return { kind: 'never-written', events: [read.invoke] };
      heldBy[element] = mark;
    }
    if (smaller?.elements.some((element) => heldBy[element] !== mark)) {
      return { kind: 'orders-differ', events: [smaller.invoke, read.invoke] };
    }
    smaller = read;
  }
  return undefined;
}

/** Adds and reads alternate, in the only possible order; the last stage has the adds that no read saw. */
function stagesOf({ adds, reads }: SetHistory, until: number): SetCall[][] {
  const stages: SetCall[][] = [];
  const seen = new Uint8Array(adds.length);
  let size = -1;
  for (const read of reads) {
    if (read.return >= until) continue;
    if (read.elements.length > size) {
      size = read.elements.length;
      const fresh = read.elements.filter((element) => seen[element] === 0);
      for (const element of fresh) seen[element] = 1;
      stages.push(
        fresh.flatMap((element) => adds[element] ?? []),
        [],
      );
    }
    stages.at(-1)?.push(read);
  }
  stages.push(adds.flatMap((call, element) => (call !== undefined && seen[element] === 0 && call.return < until ? [call] : [])));
  return stages;
}

function linearizeSet(history: SetHistory, until: number): number[] {
  return stagesOf(history, until).flatMap((stage) =>
    stage
      .sort((a, b) => a.invoke - b.invoke)
      .map(({ candidate }) => candidate)
      .filter((candidate) => candidate >= 0),
  );
}

/** Maximum number of pairs of an element and a read; a history with more is left to the search. */
const pairsLimit = 1 << 22;
/** Maximum number of rounds of narrowing; a history that needs more is left to the search. */
const roundsLimit = 64;
/** Maximum number of guesses, each for one read; a history that needs more is left to the search. */
const guessesLimit = 256;

/**
 * Sets from which elements are removed, each added at most once and removed at most once. Narrowing windows finds what is certain, see
 * set-windows.ts; a contradiction there proves that the history is invalid. If more is left open, it is guessed: reads are taken in an
 * order that fits what is certain. An element that a read does not contain counts as removed if an earlier read contains it or proves its
 * removal, and otherwise as not added yet. A guess that fits is an order. One that does not fit proves nothing, and the search decides.
 *
 * Undefined if it cannot decide, or cannot find the first event. `length` is the number of events.
 */
function decideRemoves(history: SetHistory, length: number): Decision | undefined {
  if (history.adds.length * history.reads.length > pairsLimit) return undefined;
  const decision = firstConflict(
    length,
    (until) => (isImpossible(new SetWindows(history, until)) ? nothingShort : undefined),
    () => [],
  );
  const order = orderUntil(history, decision.verdict === 'valid' ? length : decision.at);
  if (order === undefined) return undefined;
  if (decision.verdict === 'valid') return decision;
  const { verdict, at } = decision;
  return { verdict, at, conflict: conflictOfElement(history, at + 1) ?? nothingShort, order };
}

const nothingShort: Conflict = { kind: 'no-order', events: [] };

function isImpossible(windows: SetWindows): boolean {
  return windows.narrow(roundsLimit) === 'impossible' || orderOfSet(windows) === undefined;
}

/** Candidates in an order that explains the first events; undefined if none is found. */
function orderUntil(history: SetHistory, end: number): number[] | undefined {
  const windows = new SetWindows(history, end);
  for (let guesses = 0; guesses < guessesLimit; guesses += 1) {
    const order = windows.narrow(roundsLimit) === 'done' ? orderOfSet(windows) : undefined;
    if (order === undefined) return undefined;
    if (!guess(windows, order))
      return order.map((position) => windows.candidates[position] as number).filter((candidate) => candidate !== -1);
  }
  return undefined;
}

/** Guesses all unknown sides of the first read that has any; returns false if nothing is left to guess. */
function guess(windows: SetWindows, order: readonly number[]): boolean {
  const { readCount, elementCount, isAdded, isRemoved, removes, near } = windows;
  const positions = new Int32Array(readCount);
  order.forEach((operation, position) => {
    if (operation < readCount) positions[operation] = position;
  });
  const open: { readonly element: number; readonly read: number }[] = [];
  for (let element = 0; element < elementCount; element += 1) {
    if (isAdded[element] === 0) continue;
    for (const read of near[element] ?? []) if (windows.side(element, read) === unknownSide) open.push({ element, read });
  }
  const first = open.reduce((position, { read }) => Math.min(position, positions[read] as number), order.length);
  for (const { element, read } of open) {
    if (positions[read] !== first) continue;
    const isGone = hasBeen(windows, element, positions, first);
    windows.setSide(element, read, isGone ? afterRemove : beforeAdd);
    if (!isGone) continue;
    windows.setRemove(element, takesOut);
    isRemoved[element] = 1;
  }
  if (open.length > 0) return true;
  let hasGuessed = false;
  for (let element = 0; element < elementCount; element += 1) {
    if (isAdded[element] === 0 || isRemoved[element] === 0 || removes[element] !== undecided) continue;
    hasGuessed = true;
    windows.setRemove(element, takesOut);
  }
  return hasGuessed;
}

/** Whether a read before this position contains the element, or proves its removal. */
function hasBeen(windows: SetWindows, element: number, positions: Int32Array, before: number): boolean {
  for (let read = 0; read < windows.readCount; read += 1) {
    const side = windows.side(element, read);
    if ((side === showsIt || side === afterRemove) && (positions[read] as number) < before) return true;
  }
  return false;
}
