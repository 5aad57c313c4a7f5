/**
 * Stacks whose elements are all different. The stay of an element lasts from the moment of its push to the moment of its pop. An order of
 * pushes and pops is possible for a stack if and only if no two stays cross: any two are disjoint, or one contains the other. So the task
 * is to find moments within the calls so that no stays cross, and for each pop that found the stack empty a moment outside all stays.
 *
 * If all elements fit, they still fit after one is removed with its push and its pop. So an element may be removed whenever the converse
 * holds: if the rest fits, all fit. There are three such rules:
 * 1. An element that may have been there for no time at all: if the rest fits, it can be pushed and popped at once, whatever the stack
 *    holds.
 * 2. Consider the intervals in which the remaining elements are certainly there. If a moment is free of them, the operations before it can
 *    be ordered separately from those after it. An element that was certainly pushed by then has a pop that was called by then, so moments
 *    that fit the part before, but are later than the free moment, can be moved back to it in their order; likewise for the part after. So
 *    each block of moments without a free one is independent, a pop that found the stack empty fits if its call contains a free moment,
 *    and all free moments can be empty at once.
 * 3. Within a block, one stay contains all others. Stays do not cross, so the outermost are disjoint, and between two there would be a
 *    free moment. This element was pushed before the block begins, and is popped after it ends. If an element allows that (its push was
 *    called before the block begins, its pop returned after it ends), it is removed: moments that fit the others, moved into the block,
 *    are within its stay.
 * If a block has no such element, its elements cannot be ordered, so the history is invalid. Otherwise the block without it splits into
 * smaller ones, until nothing is left. An element that meets a condition for a block meets it for every block within it. So each half of
 * the condition is determined only once for each element, and the total time is O(n log n).
 *
 * A push of unknown outcome counts if its element was popped. An open pop may take effect at any later moment or never. For pops of
 * unknown outcome see `LostTakes`. Decrease and conquer is the idea of Lee and Mathur (OOPSLA 2025); the decomposition into blocks is like
 * that of Abdulla et al. (PLDI 2025).
 */
import {
  buildContainerConflict,
  type ContainerConflict,
  CountTree,
  conflictOfElement,
  coverOf,
  type Elements,
  firstFree,
  granted,
  greatest,
  heldAt,
  LeastTree,
  type LostTakes,
  putAndTakeInvokes,
  type Stays,
  staysUntil,
  unexplainedEmpty,
} from './elements.ts';

export function stackConflict(elements: Elements, end: number, lost: LostTakes): ContainerConflict | undefined {
  const alone = conflictOfElement(elements, end);
  if (alone !== undefined) return alone;
  const stays = granted(elements, staysUntil(elements, end, lost), lost, deadlines);
  if (stays === undefined) return buildContainerConflict(elements, 'no-order', []);
  const held = heldAt(stays, () => true);
  const empty = unexplainedEmpty(
    elements,
    stays,
    firstFree(end, (moment) => held[moment] === 0),
  );
  if (empty !== undefined) {
    const cover = coverOf(stays, empty.invoke, empty.return, () => true);
    if (cover === undefined) return buildContainerConflict(elements, 'no-order', []);
    return buildContainerConflict(elements, 'never-empty', [empty.invoke, ...putAndTakeInvokes(elements, stays, cover)]);
  }
  const block = peel(stays, held, () => {});
  return block === undefined ? undefined : crossing(elements, stays, block);
}

/** Orders all operations by their moments. At the same moment pops come first, then elements pushed and popped at once, then pushes. */
export function stackOrder(elements: Elements, end: number): number[] {
  const stays = granted(elements, staysUntil(elements, end, 'of-none'), 'of-none', deadlines);
  if (stays === undefined) throw new Error('porcupine-wasm: a stack that has no fault has no order');
  const { ids, putFrom, putTo, takeFrom, takers } = stays;
  const held = heldAt(stays, () => true);
  const steps: { readonly moment: number; readonly rank: number; readonly candidates: readonly number[] }[] = [];
  const pushOf = (i: number): number => elements.putCandidates[ids[i] as number] as number;
  let peeled = 0;
  peel(stays, held, (i, from, to) => {
    peeled += 1;
    steps.push({ moment: from - 1, rank: peeled, candidates: [pushOf(i)] });
    if (to < end) steps.push({ moment: to, rank: -peeled, candidates: [takers[i] as number] });
  });
  for (let i = 0; i < stays.count; i += 1) {
    if ((putTo[i] as number) < (takeFrom[i] as number)) continue;
    steps.push({ moment: Math.max(putFrom[i] as number, takeFrom[i] as number), rank: 0, candidates: [pushOf(i), takers[i] as number] });
  }
  const first = firstFree(end, (moment) => held[moment] === 0);
  for (const empty of elements.empties) {
    if (empty.return < end) steps.push({ moment: first[empty.invoke] as number, rank: 0, candidates: [empty.candidate] });
  }
  return steps
    .sort((a, b) => a.moment - b.moment || a.rank - b.rank)
    .flatMap(({ candidates }) => candidates)
    .filter((candidate) => candidate !== -1);
}

/** The deadline of each element that no pop names: it must be gone before an element that was certainly below it is popped. */
function deadlines({ end, count, putFrom, putTo, takeFrom, takeTo }: Stays, of: readonly number[]): Int32Array {
  const under = Array.from({ length: count }, (_, i) => i).filter((i) => (takeTo[i] as number) < end);
  under.sort((a, b) => (putTo[a] as number) - (putTo[b] as number));
  // For each call of a pop, its return; only for elements whose push had returned.
  const returns = new LeastTree(new Int32Array(end + 1).fill(greatest));
  const by = new Int32Array(count).fill(end);
  let next = 0;
  for (const i of [...of].sort((a, b) => (putFrom[a] as number) - (putFrom[b] as number))) {
    for (; next < under.length && (putTo[under[next] as number] as number) < (putFrom[i] as number); next += 1) {
      const below = under[next] as number;
      returns.set(takeFrom[below] as number, takeTo[below] as number);
    }
    by[i] = Math.min(end, returns.leastFrom(putTo[i] as number));
  }
  return by;
}

/** Moments from `from` to before `to`, at each of which some element is certainly there. */
interface Block {
  readonly from: number;
  readonly to: number;
}

/**
 * Removes elements, outermost first, and passes each to `take` with the block that its stay contains. Returns a block without such an
 * element.
 */
function peel(stays: Stays, held: Int32Array, take: (i: number, from: number, to: number) => void): Block | undefined {
  const { end, putFrom, putTo, takeFrom, takeTo } = stays;
  const { members, below } = byPutTo(stays);
  const counts = new CountTree(held.subarray(0, end));
  const column = (of: (i: number) => number): Int32Array => Int32Array.from(members, (i) => of(i));
  // Elements not yet known to be pushed before their block, elements not yet known to be popped after it, and elements known to be both.
  const pushes = new LeastTree(column((i) => putFrom[i] as number));
  const pops = new LeastTree(column((i) => -(takeTo[i] as number)));
  const both = new LeastTree(new Int32Array(members.length).fill(greatest));
  const known = new Uint8Array(members.length);
  const find = (tree: LeastTree, bound: number, from: number, to: number): void => {
    for (let at = tree.firstBelow(bound, from, to); at !== -1; at = tree.firstBelow(bound, from, to)) {
      tree.set(at, greatest);
      known[at] = (known[at] as number) + 1;
      if (known[at] === 2) both.set(at, 0);
    }
  };
  const blocks: Block[] = [];
  split(held, blocks);
  for (let block = blocks.pop(); block !== undefined; block = blocks.pop()) {
    const { from, to } = block;
    const first = below[from] as number;
    const last = below[to] as number;
    find(pushes, from, first, last);
    find(pops, -to, first, last);
    const at = both.firstBelow(greatest, first, last);
    if (at === -1) return block;
    both.set(at, greatest);
    const i = members[at] as number;
    take(i, from, to);
    counts.add(-1, putTo[i] as number, takeFrom[i] as number);
    let start = from;
    for (let zero = counts.firstZero(from, to); zero !== -1; zero = counts.firstZero(start, to)) {
      // This moment is free now. The count is raised so that it is not found again.
      counts.add(1, zero, zero + 1);
      if (start < zero) blocks.push({ from: start, to: zero });
      start = zero + 1;
    }
    if (start < to) blocks.push({ from: start, to });
  }
  return undefined;
}

/** Finds the initial blocks. */
function split(held: Int32Array, into: Block[]): void {
  let start = 0;
  for (let moment = 0; moment < held.length; moment += 1) {
    if (held[moment] !== 0) continue;
    if (start < moment) into.push({ from: start, to: moment });
    start = moment + 1;
  }
}

/** Elements that are certainly there for some time, in the order in which their pushes end; and how many of these end before each event. */
function byPutTo({ end, count, putTo, takeFrom }: Stays): { members: Int32Array; below: Int32Array } {
  const ending = new Int32Array(end).fill(-1);
  for (let i = 0; i < count; i += 1) if ((putTo[i] as number) < (takeFrom[i] as number)) ending[putTo[i] as number] = i;
  const below = new Int32Array(end + 1);
  const members = new Int32Array(count);
  for (let event = 0; event < end; event += 1) {
    const i = ending[event] as number;
    below[event + 1] = (below[event] as number) + (i === -1 ? 0 : 1);
    if (i !== -1) members[below[event] as number] = i;
  }
  return { members: members.subarray(0, below[end] as number), below };
}

/** Maximum number of elements that are compared in pairs. */
const pairedLimit = 512;

/** Two elements whose stays cross for every choice of their moments; `no-order` if no such pair is found. */
function crossing(elements: Elements, stays: Stays, { from, to }: Block): ContainerConflict {
  const { putFrom, putTo, takeFrom, takeTo } = stays;
  const inside: number[] = [];
  for (let i = 0; i < stays.count; i += 1) {
    if ((putTo[i] as number) >= from && (putTo[i] as number) < to && (putTo[i] as number) < (takeFrom[i] as number)) inside.push(i);
  }
  for (const below of inside.length > pairedLimit ? [] : inside) {
    for (const above of inside) {
      if ((putTo[below] as number) < (putFrom[above] as number) && (takeTo[below] as number) < (takeFrom[above] as number)) {
        if ((putTo[above] as number) >= (takeFrom[below] as number)) continue;
        return buildContainerConflict(elements, 'overtaken', putAndTakeInvokes(elements, stays, [below, above]));
      }
    }
  }
  return buildContainerConflict(elements, 'no-order', []);
}

/**
 * Priority queues whose elements are all different. The stay of an element lasts from the moment of its put to the moment of its take, and
 * it is taken at a moment at which no lesser one is there. A shorter stay is better for the greater elements, and does not affect the
 * lesser ones. So, starting with the least element, each is put in as late and taken as early as possible: at the first moment in its take
 * at which no lesser one is there. If there is none, no order exists: by induction the stays of the lesser ones are no longer than in any
 * other order. A take that found the queue empty needs a moment at which no element is there. At the same moment the lesser elements are
 * taken first, then the queue is found empty, then elements are put in; so a moment is free of an element from the moment of its take on.
 * Elements that are never taken stay from the end of their put.
 *
 * A put of unknown outcome counts if its element was taken. An open take may take effect at any later moment, and the earliest is best; if
 * there is none, it may not take effect. For takes of unknown outcome see `LostTakes`. Lee and Mathur (OOPSLA 2025) also decide these
 * histories in O(n log n).
 */
export function priorityQueueConflict(elements: Elements, end: number, lost: LostTakes): ContainerConflict | undefined {
  const alone = conflictOfElement(elements, end);
  if (alone !== undefined) return alone;
  const stays = granted(elements, staysUntil(elements, end, lost), lost, (all, of) => deadlinesByPriority(elements, all, of));
  if (stays === undefined) return buildContainerConflict(elements, 'no-order', []);
  const free = new FreeMoments(end);
  const positions = leastFirst(elements, stays);
  for (let rank = 0; rank < positions.length; rank += 1) {
    const i = positions[rank] as number;
    const taken = takeAt(stays, free, i);
    if (taken < (stays.takeTo[i] as number)) continue;
    const lesser = new Set(positions.slice(0, rank));
    const cover = coverOf(stays, stays.takeFrom[i] as number, stays.takeTo[i] as number, (j) => lesser.has(j));
    if (cover === undefined) return buildContainerConflict(elements, 'no-order', []);
    return buildContainerConflict(elements, 'overtaken', putAndTakeInvokes(elements, stays, [i, ...cover]));
  }
  const first = firstFree(end, (moment) => free.from(moment) === moment);
  const empty = unexplainedEmpty(elements, stays, first);
  if (empty === undefined) return undefined;
  const cover = coverOf(stays, empty.invoke, empty.return, () => true);
  if (cover === undefined) return buildContainerConflict(elements, 'no-order', []);
  return buildContainerConflict(elements, 'never-empty', [empty.invoke, ...putAndTakeInvokes(elements, stays, cover)]);
}

/** Candidates in an order that explains the first events of a priority queue without a fault. */
export function priorityQueueOrder(elements: Elements, end: number): number[] {
  const stays = granted(elements, staysUntil(elements, end, 'of-none'), 'of-none', (all, of) => deadlinesByPriority(elements, all, of));
  if (stays === undefined) throw new Error('porcupine-wasm: a priority queue that has no fault has no order');
  const free = new FreeMoments(end);
  const steps: { readonly moment: number; readonly candidates: readonly number[] }[] = [];
  const puts: typeof steps = [];
  for (const i of leastFirst(elements, stays)) {
    const put = elements.putCandidates[stays.ids[i] as number] as number;
    const take = stays.takers[i] as number;
    const moment = takeAt(stays, free, i);
    const putBy = (stays.putTo[i] as number) - 1;
    if (putBy >= moment) steps.push({ moment, candidates: [put, take] });
    else {
      puts.push({ moment: putBy, candidates: [put] });
      if (moment < end) steps.push({ moment, candidates: [take] });
    }
  }
  const empties = elements.empties
    .filter((empty) => empty.return < end)
    .map(({ invoke, candidate }) => ({ moment: free.from(invoke), candidates: [candidate] }));
  // The sort is stable.
  return [...steps, ...empties, ...puts]
    .sort((a, b) => a.moment - b.moment)
    .flatMap(({ candidates }) => candidates)
    .filter((candidate) => candidate !== -1);
}

/** The deadline of each element that no take names: it must be gone before a greater one is taken by a take called after its put. */
function deadlinesByPriority(elements: Elements, stays: Stays, of: readonly number[]): Int32Array {
  const { end, count, putTo, takeFrom, takeTo } = stays;
  const requested = new Set(of);
  // For each call of a take of a greater element, its return.
  const returns = new LeastTree(new Int32Array(end + 1).fill(greatest));
  const by = new Int32Array(count).fill(end);
  for (const i of leastFirst(elements, stays).reverse()) {
    if (requested.has(i)) by[i] = Math.min(end, returns.leastFrom(putTo[i] as number));
    else if ((takeTo[i] as number) < end) returns.set(takeFrom[i] as number, takeTo[i] as number);
  }
  return by;
}

/** Returns the moment of the element's take, and marks the moments from the end of its put to there as not free. */
function takeAt({ putTo, takeFrom }: Stays, free: FreeMoments, i: number): number {
  const moment = free.from(takeFrom[i] as number);
  free.fill(putTo[i] as number, moment);
  return moment;
}

function leastFirst({ values }: Elements, { count, ids }: Stays): number[] {
  const numberOf = (i: number): number => values[ids[i] as number] as number;
  return Array.from({ length: count }, (_, i) => i).sort((a, b) => numberOf(a) - numberOf(b));
}

/** The free moments, initially all. Each is filled at most once, so the total time is almost linear. */
class FreeMoments {
  /** For each moment, one that is not later than the first free moment from there on. */
  private readonly next: Int32Array;

  constructor(end: number) {
    this.next = Int32Array.from({ length: end + 1 }, (_, moment) => moment);
  }

  /** The first free moment from `moment` on; `end` if there is none. */
  from(moment: number): number {
    let free = moment;
    while (this.next[free] !== free) {
      this.next[free] = this.next[this.next[free] as number] as number;
      free = this.next[free] as number;
    }
    return free;
  }

  fill(from: number, to: number): void {
    for (let moment = this.from(from); moment < to; moment = this.from(moment)) this.next[moment] = moment + 1;
  }
}
