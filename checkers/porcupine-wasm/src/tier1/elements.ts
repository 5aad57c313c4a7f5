import { identity } from '../canonical.ts';
import type { Candidate, Partition } from '../history.ts';
import { neverReturns } from './zones.ts';

/**
 * A history of a container by its elements, if every element that an answered take names was put in at most once. Other elements may
 * repeat, because no operation can distinguish them. The events of the initial elements are numbered first, two for each; an event of the
 * partition has its position there plus `shift`. A missing event is `neverReturns`.
 */
export interface Elements {
  readonly shift: number;
  /** The value of each element; the columns below also have one entry for each. */
  readonly values: readonly unknown[];
  readonly putInvokes: Int32Array;
  readonly putReturns: Int32Array;
  /** -1 for an initial element, and for one that was never put in. */
  readonly putCandidates: Int32Array;
  /** The first to return of the answered takes that name the element. */
  readonly takeInvokes: Int32Array;
  readonly takeReturns: Int32Array;
  readonly takeCandidates: Int32Array;
  /** The second to return of these takes; a valid history has none. */
  readonly secondInvokes: Int32Array;
  readonly secondReturns: Int32Array;
  /** The first to be called of these takes. */
  readonly earliestInvokes: Int32Array;
  readonly earliestCandidates: Int32Array;
  /** Takes that found the container empty. */
  readonly empties: readonly Call[];
  /** Takes of unknown outcome, in order of their calls. Each may have removed the next element at any later time, or nothing. */
  readonly lostTakes: readonly Call[];
}

export interface Call {
  readonly candidate: number;
  readonly invoke: number;
  readonly return: number;
}

/**
 * Undefined if a taken element was put in twice, or if there are other operations. `initial`: in the order in which the elements went in.
 */
export function readElements(initial: readonly unknown[], put: string, take: string, partition: Partition): Elements | undefined {
  const calls = callsOfPartition(partition, 2 * initial.length);
  const operationOf = (call: Call): Candidate['operation'] => (partition.candidates[call.candidate] as Candidate).operation;
  if (calls.some((call) => operationOf(call).outcome === 'fail' || ![put, take].includes(operationOf(call).f))) return undefined;
  const puts = [
    ...initial.map((value, i) => ({ value, call: { candidate: -1, invoke: 2 * i, return: 2 * i + 1 } })),
    ...calls.filter((call) => operationOf(call).f === put).map((call) => ({ value: operationOf(call).value, call })),
  ];
  const ids = new Map<unknown, number>();
  const repeated = new Set<number>();
  puts.forEach(({ value }, id) => {
    const known = ids.get(identity(value));
    if (known === undefined) ids.set(identity(value), id);
    else repeated.add(known);
  });
  const values = puts.map(({ value }) => value);
  const named: { readonly id: number; readonly call: Call }[] = [];
  const empties: Call[] = [];
  const lostTakes: Call[] = [];
  for (const call of calls) {
    const { f, value } = operationOf(call);
    if (f !== take) continue;
    if (partition.candidates[call.candidate]?.unknown === true) lostTakes.push(call);
    else if ((value ?? null) === null) empties.push(call);
    else {
      const id = ids.get(identity(value)) ?? values.push(value) - 1;
      if (repeated.has(id)) return undefined;
      ids.set(identity(value), id);
      named.push({ id, call });
    }
  }
  return { shift: 2 * initial.length, values, empties, lostTakes, ...buildElementColumns(values.length, puts, named) };
}

function callsOfPartition({ candidates, events }: Partition, shift: number): Call[] {
  const invokes = new Int32Array(candidates.length);
  const returns = new Int32Array(candidates.length).fill(neverReturns);
  for (let event = 0; event < events.length; event += 1) {
    const { candidate, isReturn } = events[event] as Partition['events'][number];
    (isReturn ? returns : invokes)[candidate] = event + shift;
  }
  return candidates.map((_, i) => ({ candidate: i, invoke: invokes[i] as number, return: returns[i] as number }));
}

function buildElementColumns(
  count: number,
  puts: readonly { readonly call: Call }[],
  takes: readonly { readonly id: number; readonly call: Call }[],
): Omit<Elements, 'shift' | 'values' | 'empties' | 'lostTakes'> {
  const column = (fill: number): Int32Array => new Int32Array(count).fill(fill);
  const columns = {
    putInvokes: column(neverReturns),
    putReturns: column(neverReturns),
    putCandidates: column(-1),
    takeInvokes: column(neverReturns),
    takeReturns: column(neverReturns),
    takeCandidates: column(-1),
    secondInvokes: column(neverReturns),
    secondReturns: column(neverReturns),
    earliestInvokes: column(neverReturns),
    earliestCandidates: column(-1),
  };
  puts.forEach(({ call }, id) => {
    columns.putInvokes[id] = call.invoke;
    columns.putReturns[id] = call.return;
    columns.putCandidates[id] = call.candidate;
  });
  for (const { id, call } of takes) {
    if (call.invoke < (columns.earliestInvokes[id] as number)) {
      columns.earliestInvokes[id] = call.invoke;
      columns.earliestCandidates[id] = call.candidate;
    }
    if (call.return < (columns.takeReturns[id] as number)) {
      columns.secondInvokes[id] = columns.takeInvokes[id] as number;
      columns.secondReturns[id] = columns.takeReturns[id] as number;
      columns.takeInvokes[id] = call.invoke;
      columns.takeReturns[id] = call.return;
      columns.takeCandidates[id] = call.candidate;
    } else if (call.return < (columns.secondReturns[id] as number)) {
      columns.secondInvokes[id] = call.invoke;
      columns.secondReturns[id] = call.return;
    }
  }
  return columns;
}

/**
 * When each element can have gone in and come out, as far as the first `end` events show it. A moment has the number of the event right
 * before it. An element is put in at a moment from `putFrom` to before `putTo`, and taken later, at a moment from `takeFrom` to before
 * `takeTo`. It is certainly there at the moments from `putTo` to before `takeFrom`; if there are none, it may have been there for no time
 * at all, whenever both calls were open. An element taken at moment `end` is still there.
 *
 * Only elements whose put or take returned are included. The others may never have existed: an order that explains the history still
 * explains it without their puts and takes, in each container, because an element that has come out leaves the others unchanged.
 *
 * A put ends at the latest when the take of its element does: `putTo` is the earlier of the two returns. No take comes before the put:
 * `takeFrom` is the later of the two calls. A take that has not returned may take effect at any later moment or not at all.
 */
export interface Stays {
  readonly end: number;
  readonly count: number;
  /** Indexes into the columns of `Elements`. */
  readonly ids: Int32Array;
  readonly putFrom: Int32Array;
  readonly putTo: Int32Array;
  readonly takeFrom: Int32Array;
  readonly takeTo: Int32Array;
  /** The candidate that takes the element; -1 if none does. */
  readonly takers: Int32Array;
}

/**
 * A take of unknown outcome may have removed any element that no answered take got. This option selects for which elements that is assumed,
 * however many such takes there are: for none, for those that a still open call takes later, or for all. With `of-none`, an order that is
 * found is valid; with the others, a history without an order is certainly invalid.
 */
export type LostTakes = 'of-none' | 'of-named' | 'of-all';

export function staysUntil(elements: Elements, end: number, lost: LostTakes): Stays {
  const size = elements.values.length;
  const column = (): Int32Array => new Int32Array(size);
  const stays = { ids: column(), putFrom: column(), putTo: column(), takeFrom: column(), takeTo: column(), takers: column() };
  const firstLost = lost === 'of-none' ? end : Math.min(end, elements.lostTakes[0]?.invoke ?? end);
  let count = 0;
  for (let i = 0; i < size; i += 1) {
    const taken = elements.takeReturns[i] as number;
    const isTaken = taken < end;
    const put = elements.putReturns[i] as number;
    if (put >= end && !isTaken) continue;
    const putFrom = elements.putInvokes[i] as number;
    const called = isTaken ? (elements.takeInvokes[i] as number) : Math.min(elements.earliestInvokes[i] as number, end);
    const isLoose = !isTaken && (lost === 'of-all' || called < end);
    stays.ids[count] = i;
    stays.putFrom[count] = putFrom;
    stays.putTo[count] = Math.min(put, taken);
    stays.takeFrom[count] = Math.max(putFrom, isLoose ? Math.min(called, firstLost) : called);
    stays.takeTo[count] = isTaken ? taken : end + 1;
    stays.takers[count] = called === end ? -1 : ((isTaken ? elements.takeCandidates : elements.earliestCandidates)[i] as number);
    count += 1;
  }
  return { end, count, ...stays };
}

/** The number of selected elements that are certainly there at each moment. */
export function heldAt({ end, count, putTo, takeFrom }: Stays, may: (i: number) => boolean): Int32Array {
  const held = new Int32Array(end + 1);
  for (let i = 0; i < count; i += 1) {
    const from = putTo[i] as number;
    const to = takeFrom[i] as number;
    if (from >= to || !may(i)) continue;
    held[from] = (held[from] as number) + 1;
    held[to] = (held[to] as number) - 1;
  }
  for (let moment = 1; moment <= end; moment += 1) held[moment] = (held[moment] as number) + (held[moment - 1] as number);
  return held;
}

/** Whether no answered take that was called by then names the element. */
export function isUntaken({ end, takeFrom }: Stays, i: number): boolean {
  return (takeFrom[i] as number) === end;
}

/** For each moment, the first free one from there on; `end` if there is none. */
export function firstFree(end: number, isFree: (moment: number) => boolean): Int32Array {
  const first = new Int32Array(end + 1).fill(end);
  for (let moment = end - 1; moment >= 0; moment -= 1) first[moment] = isFree(moment) ? moment : (first[moment + 1] as number);
  return first;
}

/** A take that found the container empty, although that is impossible at each of its moments. */
export function unexplainedEmpty(elements: Elements, { end }: Stays, first: Int32Array): Call | undefined {
  return elements.empties.find((empty) => empty.return < end && (first[empty.invoke] as number) >= empty.return);
}

/** Calls of the puts and takes of these elements, if they happened before `end`. */
export function putAndTakeInvokes(elements: Elements, { end, ids, takeTo }: Stays, positions: readonly number[]): number[] {
  return positions.flatMap((position) => {
    const id = ids[position] as number;
    const taken = ((takeTo[position] as number) < end ? elements.takeInvokes : elements.earliestInvokes)[id] as number;
    return [elements.putInvokes[id] as number, ...(taken < end ? [taken] : [])];
  });
}

/** A few elements of which one is certainly there at every moment from `from` to before `to`; undefined if there are none or too many. */
export function coverOf({ count, putTo, takeFrom }: Stays, from: number, to: number, may: (i: number) => boolean): number[] | undefined {
  const cover: number[] = [];
  for (let moment = from; moment < to; ) {
    let best = -1;
    for (let i = 0; i < count; i += 1) {
      if ((putTo[i] as number) > moment || (takeFrom[i] as number) <= moment || !may(i)) continue;
      if (best === -1 || (takeFrom[i] as number) > (takeFrom[best] as number)) best = i;
    }
    if (best === -1 || cover.length === coverLimit) return undefined;
    cover.push(best);
    moment = takeFrom[best] as number;
  }
  return cover;
}

const coverLimit = 5;

/** Why no order of a container's operations exists; `events` are positions in the partition, below 0 for initial elements. */
export interface ContainerConflict {
  readonly kind: /** [call of the take]: the put of its element was not called yet. */
    | 'never-written'
    /** [call of the put, return of the take]: the element came out before it went in. */
    | 'out-of-order'
    /** [call, call]: two takes of one element. */
    | 'taken-twice'
    /**
     * Calls of the puts and takes of one element, and of others that had to come out before, but certainly did not. In a stack: of two
     * elements, each of which certainly lay on the other when that came out.
     */
    | 'overtaken'
    /**
     * [call of the take that found the container empty, calls of the puts and takes of elements, one of which was there at every moment].
     */
    | 'never-empty'
    /** No short proof is known: []. */
    | 'no-order';
  readonly events: readonly number[];
}

/** Maximum number of operations in a conflict; a conflict with more is reported as `no-order`. */
const shownLimit = 12;

/** `events` have the numbers of `Elements`; missing ones are omitted. */
export function buildContainerConflict({ shift }: Elements, kind: ContainerConflict['kind'], events: readonly number[]): ContainerConflict {
  const there = events.filter((event) => event !== neverReturns).map((event) => event - shift);
  return there.length > shownLimit ? { kind: 'no-order', events: [] } : { kind, events: there };
}

/** A fault of one element that is impossible in every container, in the events before `until`. */
export function conflictOfElement(elements: Elements, until: number): ContainerConflict | undefined {
  for (let i = 0; i < elements.values.length; i += 1) {
    const taken = elements.takeReturns[i] as number;
    if (taken >= until) continue;
    const put = elements.putInvokes[i] as number;
    if (put >= until) return buildContainerConflict(elements, 'never-written', [elements.takeInvokes[i] as number]);
    if (put > taken) return buildContainerConflict(elements, 'out-of-order', [put, taken]);
    if ((elements.secondReturns[i] as number) < until) {
      return buildContainerConflict(elements, 'taken-twice', [elements.takeInvokes[i] as number, elements.secondInvokes[i] as number]);
    }
  }
  return undefined;
}

/**
 * Assigns takes of unknown outcome to elements that no answered take names and that must be gone by some time: the first call to the
 * element with the first deadline. `deadlines` returns, for elements, the return by which each must be gone (`end`: no deadline). Each such
 * element needs its own take, called before the deadline. If there are too few, the result is undefined and no order exists. If there are
 * enough, an order that uses this assignment is valid; if it has none, another assignment may have one.
 */
export function granted(
  elements: Elements,
  stays: Stays,
  lost: LostTakes,
  deadlines: (stays: Stays, of: readonly number[]) => Int32Array,
): Stays | undefined {
  const { end, count } = stays;
  if ((elements.lostTakes[0]?.invoke ?? end) >= end) return stays;
  const nameless: number[] = [];
  for (let i = 0; i < count; i += 1) {
    const id = stays.ids[i] as number;
    if ((elements.takeReturns[id] as number) >= end && (elements.earliestInvokes[id] as number) >= end) nameless.push(i);
  }
  const by = deadlines(stays, nameless);
  const empties = firstReturns(elements, end);
  for (const i of nameless) by[i] = Math.min(by[i] as number, empties[stays.putTo[i] as number] as number);
  const gone = nameless.filter((i) => (by[i] as number) < end).sort((a, b) => (by[a] as number) - (by[b] as number));
  if (gone.some((i, position) => (elements.lostTakes[position]?.invoke ?? end) > (by[i] as number))) return undefined;
  // `stays` then already assumes that these takes removed the elements, so nothing is assigned.
  if (lost !== 'of-none') return stays;
  const takeFrom = Int32Array.from(stays.takeFrom);
  const takers = Int32Array.from(stays.takers);
  gone.forEach((i, position) => {
    const take = elements.lostTakes[position];
    if (take === undefined || !isUntaken(stays, i)) return;
    takeFrom[i] = Math.max(stays.putFrom[i] as number, take.invoke);
    takers[i] = take.candidate;
  });
  return { ...stays, takeFrom, takers };
}

/** For each event, the first return of a take that was called from there on and found the container empty; `end` if there is none. */
function firstReturns({ empties }: Elements, end: number): Int32Array {
  const first = new Int32Array(end + 1).fill(end);
  for (const empty of empties) if (empty.return < end) first[empty.invoke] = empty.return;
  for (let event = end - 1; event >= 0; event -= 1) first[event] = Math.min(first[event] as number, first[event + 1] as number);
  return first;
}

/** A row of numbers. Finds the first one below a bound within a range, in time logarithmic in the length of the row. */
export class LeastTree {
  private readonly size: number;
  private readonly least: Int32Array;

  constructor(row: Int32Array) {
    this.size = powerOfTwo(row.length);
    this.least = new Int32Array(2 * this.size).fill(greatest);
    this.least.set(row, this.size);
    for (let node = this.size - 1; node > 0; node -= 1) this.update(node);
  }

  set(at: number, value: number): void {
    let node = at + this.size;
    this.least[node] = value;
    for (node >>= 1; node > 0; node >>= 1) this.update(node);
  }

  /** The first position from `from` to before `to` with a number below `bound`; -1 if there is none. */
  firstBelow(bound: number, from: number, to: number): number {
    if (from >= to) return -1;
    let node = from + this.size;
    while ((this.least[node] as number) >= bound) {
      // Goes to the next subtree on the right: after a right child, that is outside its parent.
      while (node % 2 === 1) node >>= 1;
      if (node === 0) return -1;
      node += 1;
    }
    while (node < this.size) node = 2 * node + ((this.least[2 * node] as number) < bound ? 0 : 1);
    const at = node - this.size;
    return at < to ? at : -1;
  }

  /** The least number from position `from` on. */
  leastFrom(from: number): number {
    let least = greatest;
    for (let node = from + this.size; node > 0; node >>= 1) {
      // The position itself, and the sibling on the right of each left child.
      if (node === from + this.size) least = this.least[node] as number;
      if (node % 2 === 0) least = Math.min(least, this.least[node + 1] as number);
    }
    return least;
  }

  private update(node: number): void {
    this.least[node] = Math.min(this.least[2 * node] as number, this.least[2 * node + 1] as number);
  }
}

/** A row of counts. Changes all counts of a range at once, and finds the first zero of a range, both in logarithmic time. */
export class CountTree {
  private readonly size: number;
  /** For each node, the number added to all counts below it, and the least count below it, including that number. */
  private readonly added: Int32Array;
  private readonly least: Int32Array;

  constructor(row: Int32Array) {
    this.size = powerOfTwo(row.length);
    this.added = new Int32Array(2 * this.size);
    this.least = new Int32Array(2 * this.size);
    this.least.set(row, this.size);
    for (let node = this.size - 1; node > 0; node -= 1) this.update(node);
  }

  /** Adds `change` to the counts from `from` to before `to`. */
  add(change: number, from: number, to: number): void {
    if (from >= to) return;
    let left = from + this.size;
    let right = to + this.size;
    const first = left;
    const last = right - 1;
    for (; left < right; left >>= 1, right >>= 1) {
      if (left % 2 === 1) this.addTo(left++, change);
      if (right % 2 === 1) this.addTo(--right, change);
    }
    for (const end of [first, last]) for (let node = end >> 1; node > 0; node >>= 1) this.update(node);
  }

  /** The first zero from `from` to before `to`; -1 if there is none. No count is below zero. */
  firstZero(from: number, to: number): number {
    return this.find(1, 0, this.size, from, to, 0);
  }

  private find(node: number, start: number, width: number, from: number, to: number, above: number): number {
    if (start >= to || start + width <= from || (this.least[node] as number) + above > 0) return -1;
    if (width === 1) return start;
    const half = width / 2;
    const inside = above + (this.added[node] as number);
    const left = this.find(2 * node, start, half, from, to, inside);
    return left === -1 ? this.find(2 * node + 1, start + half, half, from, to, inside) : left;
  }

  private addTo(node: number, change: number): void {
    this.added[node] = (this.added[node] as number) + change;
    this.least[node] = (this.least[node] as number) + change;
  }

  private update(node: number): void {
    const below = Math.min(this.least[2 * node] as number, this.least[2 * node + 1] as number);
    this.least[node] = below + (this.added[node] as number);
  }
}

export const greatest = 0x7fffffff;

function powerOfTwo(length: number): number {
  let size = 1;
  while (size < length) size *= 2;
  return size;
}
