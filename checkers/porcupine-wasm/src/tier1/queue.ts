/**
 * Queues whose elements are all different. A history is linearizable if and only if it has none of these faults (Henzinger, Sezgin and
 * Vafeiadis, CONCUR 2013): an element that is taken twice, was never put in, or was taken before it was put in; two elements of which one
 * certainly went in before the other, and certainly came out after it or never; a take that found the queue empty although at each of its
 * moments some element was certainly there. The paper does not cover unknown outcomes; the proof for them follows.
 *
 * A put that is open or has an unknown outcome counts if its element was taken; otherwise it may not have happened. An open take whose
 * answer comes later in the history may take effect at any moment after its call, or not at all. If it does, its element blocks no other
 * from the call on, so it is sound to let it take effect wherever it can. It cannot if another element certainly went in before its own and
 * stays forever; then its own element stays too. This is harmless: every operation that needs this element gone needs the other gone as
 * well.
 *
 * A take of unknown outcome may remove an element that no answered take names: the element then has a take at any moment after the call.
 * The question is which elements need such a take, and by when. An element must be gone before another that certainly went in after it is
 * taken, so by the return of that take; and before the moment at which the queue was found empty, if it was certainly put in by then. The
 * elements that must be gone by some time are those put in before some moment, so these sets are nested. An assignment exists if at each
 * such time no more elements must be gone than takes were called (Hall). If one moment of an empty queue is possible, it is possible
 * whatever the others are. This ignores that such a take may remove an element that an open take gets later: see `LostTakes`.
 */
import { firstIndex } from '../first-index.ts';
import {
  buildContainerConflict,
  type Call,
  type ContainerConflict,
  conflictOfElement,
  coverOf,
  type Elements,
  firstFree,
  heldAt,
  isUntaken,
  type LostTakes,
  putAndTakeInvokes,
  type Stays,
  staysUntil,
  unexplainedEmpty,
} from './elements.ts';

export function queueConflict(elements: Elements, end: number, lost: LostTakes): ContainerConflict | undefined {
  const alone = conflictOfElement(elements, end);
  if (alone !== undefined) return alone;
  const stays = staysUntil(elements, end, lost === 'of-none' ? lost : 'of-named');
  return overtaken(elements, stays) ?? neverEmpty(elements, stays);
}

/** An element that came out before another that certainly went in earlier, or before one that no operation can have removed by then. */
function overtaken(elements: Elements, stays: Stays): ContainerConflict | undefined {
  const { end, takeFrom, takeTo } = stays;
  const lostBefore = countLost(elements.lostTakes, end);
  const { returned, called } = byEvent(stays);
  let latest = -1;
  let untaken = -1;
  let untakenCount = 0;
  for (let event = 0; event < end; event += 1) {
    const put = returned[event] as number;
    if (put !== -1 && isUntaken(stays, put)) {
      if (untaken === -1) untaken = put;
      untakenCount += 1;
    } else if (put !== -1 && (latest === -1 || (takeFrom[put] as number) > (takeFrom[latest] as number))) latest = put;
    const after = called[event] as number;
    if (after === -1 || (takeTo[after] as number) > end) continue;
    const taken = takeTo[after] as number;
    const available = lostBefore[taken] as number;
    const late = latest !== -1 && (takeFrom[latest] as number) >= taken ? latest : untakenCount > available ? untaken : -1;
    if (late === -1) continue;
    if (late === untaken && available > 0) return buildContainerConflict(elements, 'no-order', []);
    return buildContainerConflict(elements, 'overtaken', putAndTakeInvokes(elements, stays, [late, after]));
  }
  return undefined;
}

function neverEmpty(elements: Elements, stays: Stays): ContainerConflict | undefined {
  const empty = unexplainedEmpty(elements, stays, emptyMoments(elements, stays));
  if (empty === undefined) return undefined;
  const noneIsLost = (countLost(elements.lostTakes, stays.end)[empty.return] as number) === 0;
  const cover = coverOf(stays, empty.invoke, empty.return, (i) => noneIsLost || !isUntaken(stays, i));
  if (cover === undefined) return buildContainerConflict(elements, 'no-order', []);
  return buildContainerConflict(elements, 'never-empty', [empty.invoke, ...putAndTakeInvokes(elements, stays, cover)]);
}

/** For each moment, the first one from there on at which the queue may have been empty. */
function emptyMoments(elements: Elements, stays: Stays): Int32Array {
  const { end, count, putTo } = stays;
  const held = heldAt(stays, (i) => !isUntaken(stays, i));
  const lostBefore = countLost(elements.lostTakes, end);
  const untaken = new Int32Array(end + 1);
  for (let i = 0; i < count; i += 1) if (isUntaken(stays, i)) untaken[putTo[i] as number] = 1;
  for (let moment = 1; moment < end; moment += 1) untaken[moment] = (untaken[moment] as number) + (untaken[moment - 1] as number);
  return firstFree(end, (moment) => held[moment] === 0 && (untaken[moment] as number) <= (lostBefore[moment + 1] as number));
}

/** For each event, the number of takes of unknown outcome called before it. */
function countLost(lostTakes: readonly Call[], end: number): Int32Array {
  const before = new Int32Array(end + 1);
  for (const { invoke } of lostTakes) if (invoke < end) before[invoke + 1] = 1;
  for (let event = 1; event <= end; event += 1) before[event] = (before[event] as number) + (before[event - 1] as number);
  return before;
}

/** For each event, the element whose put ends there, and the element whose put is called there. */
function byEvent({ end, count, putFrom, putTo }: Stays): { returned: Int32Array; called: Int32Array } {
  const returned = new Int32Array(end).fill(-1);
  const called = new Int32Array(end).fill(-1);
  for (let i = 0; i < count; i += 1) {
    returned[putTo[i] as number] = i;
    called[putFrom[i] as number] = i;
  }
  return { returned, called };
}

/**
 * An order of candidates for the first events of a queue without a fault. An element goes in before another if it must have gone in, come
 * out, or been gone from an empty queue before. This relation has no cycle, because there is no fault. So there is always an element that
 * none must precede.
 */
export function queueOrder(elements: Elements, end: number): number[] {
  const stays = withLostTakes(elements, staysUntil(elements, end, 'of-none'));
  const empties = chooseMoments(elements, stays);
  const moments = [...new Set(empties.map(({ moment }) => moment))].sort((a, b) => a - b);
  const all = Array.from({ length: stays.count }, (_, i) => i);
  const before = all.filter((i) => isUntaken(stays, i)).reduce((least, i) => Math.min(least, stays.putTo[i] as number), end);
  // An element that certainly went in after one that stays cannot come out. If it only may come out, it stays.
  const leaves = all.filter(
    (i) => (stays.takeFrom[i] as number) < end && ((stays.takeTo[i] as number) < end || (stays.putFrom[i] as number) < before),
  );
  const leaving = new Set(leaves);
  const stages: number[][] = Array.from({ length: moments.length + 1 }, () => []);
  const countBelow = (bound: number): number => firstIndex(moments.length, (i) => (moments[i] as number) >= bound);
  for (const i of leaves) stages[countBelow(stays.putTo[i] as number)]?.push(i);
  const stay = all.filter((i) => !leaving.has(i)).sort((a, b) => (stays.putFrom[a] as number) - (stays.putFrom[b] as number));
  const steps: { readonly moment: number; readonly candidate: number }[] = [];
  const takes: { readonly moment: number; readonly candidate: number }[] = [];
  let put = -1;
  let take = -1;
  stages.forEach((stage, s) => {
    // Right after the previous moment of an empty queue.
    put = Math.max(put, s === 0 ? -1 : (moments[s - 1] as number) + 0.5);
    for (const i of inOrder(stays, stage)) {
      put = Math.max(put, stays.putFrom[i] as number);
      take = Math.max(take, put, stays.takeFrom[i] as number);
      const id = stays.ids[i] as number;
      steps.push({ moment: put, candidate: elements.putCandidates[id] as number });
      takes.push({ moment: take, candidate: stays.takers[i] as number });
    }
  });
  for (const i of stay) {
    put = Math.max(put, stays.putFrom[i] as number);
    steps.push({ moment: put, candidate: elements.putCandidates[stays.ids[i] as number] as number });
  }
  const found = empties.map(({ moment, candidate }) => ({ moment: moment + 0.25, candidate }));
  // The sort is stable: at the same moment, puts come before takes.
  return [...steps, ...takes, ...found]
    .sort((a, b) => a.moment - b.moment)
    .map(({ candidate }) => candidate)
    .filter((candidate) => candidate !== -1);
}

/** Assigns takes of unknown outcome to elements that no take names and that must be gone: the first take to the first element. */
function withLostTakes(elements: Elements, stays: Stays): Stays {
  const { end, count, putFrom, putTo, takeTo } = stays;
  let needed = -1;
  for (let i = 0; i < count; i += 1) if ((takeTo[i] as number) < end) needed = Math.max(needed, putFrom[i] as number);
  for (const { moment } of chooseMoments(elements, stays)) needed = Math.max(needed, moment + 1);
  const gone = Array.from({ length: count }, (_, i) => i)
    .filter((i) => isUntaken(stays, i) && (putTo[i] as number) < needed)
    .sort((a, b) => (putTo[a] as number) - (putTo[b] as number));
  const takeFrom = Int32Array.from(stays.takeFrom);
  const takers = Int32Array.from(stays.takers);
  gone.forEach((i, position) => {
    const lost = elements.lostTakes[position];
    if (lost === undefined) throw new Error('porcupine-wasm: a queue that has no fault has no order');
    takeFrom[i] = Math.max(putFrom[i] as number, lost.invoke);
    takers[i] = lost.candidate;
  });
  return { ...stays, takeFrom, takers };
}

/** A moment for each take that found the queue empty. */
function chooseMoments(elements: Elements, stays: Stays): { readonly moment: number; readonly candidate: number }[] {
  const first = emptyMoments(elements, stays);
  return elements.empties
    .filter((empty) => empty.return < stays.end)
    .map(({ invoke, candidate }) => ({ moment: first[invoke] as number, candidate }));
}

/** Sorts the elements so that none is before one that must have gone in, or come out, earlier. */
function inOrder({ putFrom, putTo, takeFrom, takeTo }: Stays, stage: readonly number[]): number[] {
  const puts = new Front(stage, putFrom, putTo);
  const takes = new Front(stage, takeFrom, takeTo);
  const order: number[] = [];
  const reached = new Set<number>();
  const ready: number[] = [];
  while (order.length < stage.length) {
    for (const i of [...puts.reach(), ...takes.reach()]) {
      if (reached.has(i)) ready.push(i);
      reached.add(i);
    }
    const next = ready.pop();
    if (next === undefined) throw new Error('porcupine-wasm: a queue that has no fault has no order');
    order.push(next);
    puts.leave(next);
    takes.leave(next);
  }
  return order;
}

/**
 * Intervals of moments from `from` to before `to`. `reach` returns the members that no remaining member must precede; `leave` removes one.
 */
class Front {
  private readonly byFrom: readonly number[];
  private readonly byTo: readonly number[];
  private readonly from: Int32Array;
  private readonly to: Int32Array;
  private readonly gone = new Set<number>();
  private reached = 0;
  private first = 0;

  constructor(members: readonly number[], from: Int32Array, to: Int32Array) {
    this.from = from;
    this.to = to;
    this.byFrom = [...members].sort((a, b) => (from[a] as number) - (from[b] as number));
    this.byTo = [...members].sort((a, b) => (to[a] as number) - (to[b] as number));
  }

  leave(member: number): void {
    this.gone.add(member);
  }

  reach(): number[] {
    while (this.gone.has(this.byTo[this.first] ?? -1)) this.first += 1;
    const bound = this.to[this.byTo[this.first] ?? -1] ?? 0;
    const start = this.reached;
    while (this.reached < this.byFrom.length && (this.from[this.byFrom[this.reached] as number] as number) < bound) this.reached += 1;
    return this.byFrom.slice(start, this.reached);
  }
}
