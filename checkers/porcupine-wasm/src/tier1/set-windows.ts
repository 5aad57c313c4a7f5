/**
 * The possible moments of adds, removes and reads of a set in which each element is added at most once and removed at most once. A moment
 * has the number of the event right before it. Each operation has a window of moments, initially from its call to its return.
 *
 * A read that contains an element came after its add and before its remove. A read without it came before the add, or after a remove that
 * came after the add. If the windows allow only one of these, it is certain. If an operation comes before another, both windows become
 * narrower, which may decide more. This repeats until nothing changes. Each step follows from the ones before: so if a window is empty, or
 * a read can be on neither side, no order exists. Operations whose windows are disjoint need no more narrowing, so for each element only
 * the reads near its add and its remove are checked again. Finally, let every side be known, and let "comes before" have no cycle. Then an
 * order that explains the history is: each operation at the start of its window, and those of one moment in an order that "comes before"
 * allows. It respects time, because the windows of two operations that follow each other in time are disjoint.
 */

import { identity } from '../canonical.ts';
import type { Candidate, Partition } from '../history.ts';
import { neverReturns } from './zones.ts';

/** The position of a read relative to an element. */
export const unknownSide = 0;
export const beforeAdd = 1;
export const showsIt = 2;
export const afterRemove = 3;

/** The effect of a remove: it removes the element, it came before the add and had no effect (or never happened), or there is no remove. */
export const undecided = 0;
export const takesOut = 1;
const idle = 2;
const noRemove = 3;

/** Operations are numbered: reads first, then the adds of all elements, then their removes. */
export class SetWindows {
  readonly readCount: number;
  readonly elementCount: number;
  readonly from: Int32Array;
  /** The end of each window, exclusive. */
  readonly to: Int32Array;
  /** The side of each pair of an element and a read. */
  readonly sides: Uint8Array;
  readonly removes: Uint8Array;
  /** Whether each element was certainly added, and whether its remove certainly happened. */
  readonly isAdded: Uint8Array;
  readonly isRemoved: Uint8Array;
  /** The candidate of each operation. */
  readonly candidates: Int32Array;
  /** For each element, the reads of unknown side, and those whose windows are not disjoint from the window of its add or remove. */
  readonly near: (readonly number[])[];
  private hasChanged = false;

  /** Uses only the first `end` events. */
  constructor(history: SetHistory, end: number) {
    const reads = history.reads.filter((read) => read.return < end);
    const { adds, removes } = history;
    this.readCount = reads.length;
    this.elementCount = adds.length;
    const positions = reads.length + 2 * adds.length;
    this.from = new Int32Array(positions).fill(neverReturns);
    this.to = new Int32Array(positions).fill(end + 1);
    this.candidates = new Int32Array(positions).fill(-1);
    this.sides = new Uint8Array(adds.length * reads.length);
    this.removes = new Uint8Array(adds.length).fill(noRemove);
    this.isAdded = new Uint8Array(adds.length);
    this.isRemoved = new Uint8Array(adds.length);
    const calls = [...reads, ...adds, ...Array.from(adds, (_, element) => removes[element])];
    calls.forEach((call, position) => {
      if (call === undefined || call.invoke >= end) return;
      this.from[position] = call.invoke;
      if (call.return < end) this.to[position] = call.return;
      this.candidates[position] = call.candidate;
    });
    reads.forEach(({ elements }, read) => {
      for (const element of elements) {
        this.sides[element * reads.length + read] = showsIt;
        this.isAdded[element] = 1;
      }
    });
    for (let element = 0; element < adds.length; element += 1) {
      if ((adds[element]?.return ?? neverReturns) < end) this.isAdded[element] = 1;
      const remove = removes[element];
      if (remove === undefined || remove.invoke >= end) continue;
      this.removes[element] = undecided;
      if (remove.return < end) this.isRemoved[element] = 1;
    }
    const all = Array.from({ length: reads.length }, (_, read) => read);
    this.near = adds.map(() => all);
  }

  addOf(element: number): number {
    return this.readCount + element;
  }

  removeOf(element: number): number {
    return this.readCount + this.elementCount + element;
  }

  side(element: number, read: number): number {
    return this.sides[element * this.readCount + read] as number;
  }

  /** Decides everything that follows from what is known, in at most `rounds` rounds. */
  narrow(rounds: number): 'impossible' | 'done' | 'unfinished' {
    for (let round = 0; round < rounds; round += 1) {
      this.hasChanged = false;
      for (let element = 0; element < this.elementCount; element += 1) {
        if (this.isAdded[element] === 1 && !this.narrowElement(element)) return 'impossible';
      }
      if (!this.hasChanged) return 'done';
    }
    return 'unfinished';
  }

  setSide(element: number, read: number, side: number): void {
    this.sides[element * this.readCount + read] = side;
    this.hasChanged = true;
  }

  setRemove(element: number, what: number): void {
    this.removes[element] = what;
    this.hasChanged = true;
  }

  private narrowElement(element: number): boolean {
    const add = this.addOf(element);
    // The element was certainly still there at some moment from `shownFrom` on, and was certainly added before `shownTo`.
    let shownFrom = this.from[add] as number;
    let shownTo = this.to[add] as number;
    for (const read of this.near[element] ?? []) {
      if (this.side(element, read) !== showsIt) continue;
      shownFrom = Math.max(shownFrom, this.from[read] as number);
      shownTo = Math.min(shownTo, this.to[read] as number);
    }
    if (!this.decideRemove(element, shownFrom, shownTo) || !this.decideSides(element, shownFrom, shownTo)) return false;
    if (!this.spread(element)) return false;
    this.near[element] = (this.near[element] ?? []).filter((read) => !this.isApart(element, read));
    return true;
  }

  /** Windows only become narrower, so disjoint ones stay disjoint. Such a read adds nothing to what the add and the remove already show. */
  private isApart(element: number, read: number): boolean {
    const isBefore = (first: number, second: number): boolean => (this.to[first] as number) <= (this.from[second] as number);
    const add = this.addOf(element);
    const remove = this.removeOf(element);
    const side = this.side(element, read);
    if (side === beforeAdd) return isBefore(read, add);
    if (side === afterRemove) return isBefore(remove, read);
    const what = this.removes[element];
    return side === showsIt && isBefore(add, read) && (what === noRemove || what === idle || isBefore(read, remove));
  }

  private decideRemove(element: number, shownFrom: number, shownTo: number): boolean {
    if (this.removes[element] !== undecided) return true;
    const remove = this.removeOf(element);
    const canTakeOut = shownFrom < (this.to[remove] as number);
    // A remove that is not certain to have happened may never have happened.
    const canBeIdle = this.isRemoved[element] === 0 || (this.from[remove] as number) < shownTo;
    if (!canTakeOut) this.setRemove(element, idle);
    else if (!canBeIdle) this.setRemove(element, takesOut);
    return canTakeOut || canBeIdle;
  }

  private decideSides(element: number, shownFrom: number, shownTo: number): boolean {
    const removedFrom = Math.max(shownFrom, this.from[this.removeOf(element)] as number);
    for (const read of this.near[element] ?? []) {
      const side = this.side(element, read);
      if (side === showsIt) continue;
      const what = this.removes[element] as number;
      const canBeAfter = (what === undecided || what === takesOut) && removedFrom < (this.to[read] as number);
      const canBeBefore = (this.from[read] as number) < shownTo;
      if (side === unknownSide && canBeAfter && canBeBefore) continue;
      if ((side !== afterRemove && !canBeBefore && !canBeAfter) || (side === beforeAdd && !canBeBefore)) return false;
      if (side === afterRemove && !canBeAfter) return false;
      if (side !== unknownSide) continue;
      this.setSide(element, read, canBeBefore ? beforeAdd : afterRemove);
      if (!canBeBefore && what === undecided) this.setRemove(element, takesOut);
      // A read after the remove proves that the remove happened.
      if (!canBeBefore) this.isRemoved[element] = 1;
    }
    return true;
  }

  /** Narrows the windows of each pair of operations on the element of which one comes before the other. */
  private spread(element: number): boolean {
    const add = this.addOf(element);
    const remove = this.removeOf(element);
    const isIdle = this.removes[element] === idle && this.isRemoved[element] === 1;
    const isTakenOut = this.removes[element] === takesOut && this.isRemoved[element] === 1;
    let possible = !isIdle || this.comesBefore(remove, add);
    if (isTakenOut) possible = this.comesBefore(add, remove) && possible;
    for (const read of this.near[element] ?? []) {
      if (!possible) break;
      const side = this.side(element, read);
      if (side === beforeAdd) possible = this.comesBefore(read, add);
      else if (side === showsIt) possible = this.comesBefore(add, read) && (!isTakenOut || this.comesBefore(read, remove));
      else if (side === afterRemove) possible = this.comesBefore(remove, read);
    }
    return possible;
  }

  private comesBefore(first: number, second: number): boolean {
    if ((this.from[second] as number) < (this.from[first] as number)) {
      this.from[second] = this.from[first] as number;
      this.hasChanged = true;
    }
    if ((this.to[first] as number) > (this.to[second] as number)) {
      this.to[first] = this.to[second] as number;
      this.hasChanged = true;
    }
    return (this.from[first] as number) < (this.to[first] as number) && (this.from[second] as number) < (this.to[second] as number);
  }
}

/** Operations in an order that fits the windows and every known "comes before"; undefined if that relation has a cycle. */
export function orderOfSet(windows: SetWindows): number[] | undefined {
  const { from } = windows;
  const positions = positionsOf(windows).sort((a, b) => (from[a] as number) - (from[b] as number));
  const order: number[] = [];
  const visits = new Uint8Array(from.length);
  const elements = elementsNear(windows);
  // An operation that comes before another starts no later. So all operations ordered together with it have the same start, or are ordered
  // already.
  const path: { readonly position: number; readonly before: number[] }[] = [];
  const enter = (position: number): void => {
    visits[position] = entered;
    path.push({ position, before: comingBefore(windows, elements, position) });
  };
  for (const start of positions) {
    if (visits[start] === 0) enter(start);
    for (let step = path.at(-1); step !== undefined; step = path.at(-1)) {
      const next = step.before.pop();
      if (next === undefined) {
        visits[step.position] = left;
        order.push(step.position);
        path.pop();
      } else if (visits[next] === entered) return undefined;
      else if (visits[next] !== left) enter(next);
    }
  }
  return order;
}

const entered = 1;
const left = 2;

/** All operations that certainly happened. */
function positionsOf(windows: SetWindows): number[] {
  const positions = Array.from({ length: windows.readCount }, (_, read) => read);
  for (let element = 0; element < windows.elementCount; element += 1) {
    if (windows.isAdded[element] === 1) positions.push(windows.addOf(element));
    if (windows.isRemoved[element] === 1) positions.push(windows.removeOf(element));
  }
  return positions;
}

/** For each read, the elements that it is near to. */
function elementsNear({ readCount, elementCount, isAdded, near }: SetWindows): readonly (readonly number[])[] {
  const elements: number[][] = Array.from({ length: readCount }, () => []);
  for (let element = 0; element < elementCount; element += 1) {
    if (isAdded[element] === 1) for (const read of near[element] ?? []) elements[read]?.push(element);
  }
  return elements;
}

/** Known predecessors of an operation. Operations with disjoint windows are omitted: their starts already define the order. */
function comingBefore(windows: SetWindows, elements: readonly (readonly number[])[], position: number): number[] {
  const { readCount, elementCount, isAdded, isRemoved, removes, near } = windows;
  const before: number[] = [];
  if (position < readCount) {
    for (const element of elements[position] ?? []) {
      const side = windows.side(element, position);
      if (side === showsIt) before.push(windows.addOf(element));
      else if (side === afterRemove) before.push(windows.removeOf(element));
    }
    return before;
  }
  const isAdd = position < readCount + elementCount;
  const element = isAdd ? position - readCount : position - readCount - elementCount;
  if (isAdded[element] === 0) return before;
  for (const read of near[element] ?? []) {
    const side = windows.side(element, read);
    if (side === beforeAdd ? isAdd : side === showsIt && !isAdd && removes[element] === takesOut) before.push(read);
  }
  if (isAdd && removes[element] === idle && isRemoved[element] === 1) before.push(windows.removeOf(element));
  if (!isAdd && removes[element] === takesOut) before.push(windows.addOf(element));
  return before;
}

export interface SetCall {
  /** The candidate; -1 for an initial element. */
  readonly candidate: number;
  readonly invoke: number;
  readonly return: number;
}

export interface SetRead extends SetCall {
  readonly elements: readonly number[];
}

/** A set to which each element was added at most once, and from which it was removed at most once. */
export interface SetHistory {
  /** The add of each element; undefined if it was never added. */
  readonly adds: readonly (SetCall | undefined)[];
  readonly removes: readonly (SetCall | undefined)[];
  readonly hasRemoves: boolean;
  /** Sorted by size, smallest first. */
  readonly reads: readonly SetRead[];
}

/** Undefined if an element is added or removed twice, or if there are other operations than adds, removes and reads. */
export function readSet(init: unknown, partition: Partition): SetHistory | undefined {
  const initial = init ?? [];
  if (!Array.isArray(initial)) return undefined;
  const ids = new Map<unknown, number>();
  const adds: (SetCall | undefined)[] = [];
  const removes: (SetCall | undefined)[] = [];
  const reads: SetRead[] = [];
  const idOf = (element: unknown): number => {
    const id = ids.get(identity(element)) ?? adds.push(undefined) - 1;
    ids.set(identity(element), id);
    return id;
  };
  const note = (calls: (SetCall | undefined)[], element: unknown, call: SetCall): boolean => {
    const id = idOf(element);
    if (calls[id] !== undefined) return false;
    calls[id] = call;
    return true;
  };
  for (const element of initial) if (!note(adds, element, { candidate: -1, invoke: -2, return: -1 })) return undefined;
  for (const call of listSetCalls(partition)) {
    const { operation } = partition.candidates[call.candidate] as Candidate;
    if (operation.outcome === 'fail') return undefined;
    if (operation.f === 'add' || operation.f === 'remove') {
      if (!note(operation.f === 'add' ? adds : removes, operation.value, call)) return undefined;
    } else if (operation.f === 'read' && Array.isArray(operation.value)) {
      const elements = operation.value.map(idOf);
      if (new Set(elements).size < elements.length) return undefined;
      reads.push({ ...call, elements });
    } else {
      return undefined;
    }
  }
  const hasRemoves = removes.length > 0;
  return { adds, removes, hasRemoves, reads: reads.sort((a, b) => a.elements.length - b.elements.length) };
}

function listSetCalls({ candidates, events }: Partition): SetCall[] {
  const invokes = new Int32Array(candidates.length);
  const returns = new Int32Array(candidates.length).fill(neverReturns);
  events.forEach(({ candidate, isReturn }, event) => {
    (isReturn ? returns : invokes)[candidate] = event;
  });
  return candidates.map((_, i) => ({ candidate: i, invoke: invokes[i] as number, return: returns[i] as number }));
}

/** Why no order of the operations on one element of a set and of reads exists. `events` are their calls, unless stated otherwise. */
export interface SetConflict {
  readonly kind: /** [read]: it contains an element whose add was not called yet. */
    | 'never-written'
    /**
     * [call, return, a read]: the second must follow the first, and returned before it was called. Of two adds, a read shows the first and
     * not the second; otherwise there is none.
     */
    | 'out-of-order'
    /** [add, remove, read], one after the other: the read contains the element after its removal. */
    | 'reappeared'
    /** [an add, or a read that shows it; a read that does not; a remove, or a read that shows it, if any], one after the other. */
    | 'missing'
    /** No short proof is known: []. */
    | 'no-order';
  readonly events: readonly number[];
}

/** A conflict that two or three operations prove by themselves, in the events before `end`. */
export function conflictOfElement({ adds, removes, reads }: SetHistory, end: number): SetConflict | undefined {
  const answered = reads.filter((read) => read.return < end);
  const shows = answered.map(({ elements }) => new Set(elements));
  for (let element = 0; element < adds.length; element += 1) {
    const add = adds[element];
    const remove = (removes[element]?.invoke ?? neverReturns) < end ? removes[element] : undefined;
    const showing = answered.filter((_, i) => shows[i]?.has(element));
    for (const read of showing) {
      if ((add?.invoke ?? neverReturns) >= end) return { kind: 'never-written', events: [read.invoke] };
      if (add !== undefined && read.return < add.invoke) return { kind: 'out-of-order', events: [add.invoke, read.return] };
      if (add !== undefined && remove !== undefined && add.return < remove.invoke && remove.return < read.invoke) {
        return { kind: 'reappeared', events: [add.invoke, remove.invoke, read.invoke] };
      }
    }
    const missing = missingFrom(
      answered.filter((_, i) => !shows[i]?.has(element)),
      add === undefined ? showing : [add, ...showing],
      showing,
      remove,
    );
    if (missing !== undefined) return missing;
  }
  return undefined;
}

/** `witnesses` prove that the element was added, `showing` that it was not removed yet. */
function missingFrom(
  lacking: readonly SetCall[],
  witnesses: readonly SetCall[],
  showing: readonly SetCall[],
  remove: SetCall | undefined,
): SetConflict | undefined {
  if (lacking.length === 0 || witnesses.length === 0) return undefined;
  const first = witnesses.reduce((a, b) => (b.return < a.return ? b : a));
  const last = [...showing, ...(remove === undefined ? [] : [remove])].reduce<SetCall | undefined>(
    (a, b) => (a === undefined || b.invoke > a.invoke ? b : a),
    undefined,
  );
  const read = lacking.find((call) => first.return < call.invoke && (remove === undefined || (last?.invoke ?? -1) > call.return));
  if (read === undefined) return undefined;
  return { kind: 'missing', events: [first.invoke, read.invoke, ...(remove === undefined || last === undefined ? [] : [last.invoke])] };
}
