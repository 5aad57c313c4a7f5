import { canonical, identity, Numbering } from '../canonical.ts';
import { distinct, type Model, type Operation, type RecordedCall, type Reduction } from '../model.ts';
import { asArray, unknownOperation } from './operation.ts';

/**
 * A first-in-first-out queue: `enqueue` adds an element at the end, `dequeue` removes the first and returns it, or null if the queue was
 * empty. Initially empty; an initial array has its first element first. Violations: an element that came out twice, never went in, or
 * overtook one that went in before it; null while the queue was not empty. An enqueue of unknown outcome may take effect at any later time
 * or never, a dequeue of unknown outcome may have removed the first element at any later moment. The queue of Herlihy and Wing (1990).
 */
export const queue: Model<readonly unknown[]> = {
  ...container({
    name: 'queue',
    put: 'enqueue',
    take: 'dequeue',
    insert: (state, value) => [...state, value],
    next: 'first',
    unseenAreAlike: true,
  }),
  collection: 'queue',
};

/**
 * A last-in-first-out stack: `push` adds an element on top, `pop` removes the top and returns it, or null if the stack was empty. Initially
 * empty; an initial array has its last element on top. Violations: an element that came out twice, never went in, or came out while a later
 * one was on top of it; null while the stack was not empty. A push of unknown outcome may take effect at any later time or never, a pop of
 * unknown outcome may have removed the top at any later moment. The stack of Treiber (1986).
 */
export const stack: Model<readonly unknown[]> = {
  ...container({
    name: 'stack',
    put: 'push',
    take: 'pop',
    insert: (state, value) => [...state, value],
    next: 'last',
    unseenAreAlike: true,
  }),
  collection: 'stack',
};

/**
 * A priority queue of numbers: `enqueue` adds one, `dequeue` removes the least and returns it, or null if the queue was empty. Initially
 * empty. Violations: a number that came out twice, never went in, or came out while a smaller one was there; null while the queue was not
 * empty. An enqueue of unknown outcome may take effect at any later time or never, a dequeue of unknown outcome may have removed the least
 * number at any later moment. The min-queue of Lee and Mathur (2025), with repeated values.
 */
export const priorityQueue: Model<readonly unknown[]> = {
  ...container({
    name: 'priority-queue',
    put: 'enqueue',
    take: 'dequeue',
    accept(value) {
      if (typeof value === 'number' && Number.isFinite(value)) return;
      throw new TypeError(`expected the value of an enqueue in a priority queue to be a number, got ${canonical(value)}`);
    },
    insert(state, value) {
      const at = state.findIndex((item) => (item as number) > (value as number));
      return at === -1 ? [...state, value] : [...state.slice(0, at), value, ...state.slice(at)];
    },
    next: 'first',
    unseenAreAlike: false,
  }),
  collection: 'priority-queue',
};

/** The differences between queue, stack and priority queue. The state holds the elements; `next` is the end from which they are taken. */
interface Discipline {
  readonly name: string;
  readonly put: string;
  readonly take: string;
  /** Throws TypeError for an invalid element. */
  readonly accept?: (value: unknown) => void;
  readonly insert: (state: readonly unknown[], value: unknown) => readonly unknown[];
  readonly next: 'first' | 'last';
  /** Whether all elements that no take returned are equivalent. False if the value of an element determines its position. */
  readonly unseenAreAlike: boolean;
}

/**
 * A container whose elements are added and removed one by one. A take from an empty container returns null, so null is not an element. A
 * put of unknown outcome may take effect at any later time or never; a take of unknown outcome may have removed whatever was next.
 */
function container(discipline: Discipline): Model<readonly unknown[]> {
  const { name, put, take, insert } = discipline;
  return {
    name,
    init: [],
    initFrom(value) {
      const items = asArray(value ?? [], `the initial ${name}`);
      for (const item of items) accept(discipline, item);
      return items.reduce<readonly unknown[]>((state, item) => insert(state, item), []);
    },
    step(state, { f, value, outcome }) {
      if (f === put) return insert(state, value);
      if (state.length === 0) return value === null ? state : undefined;
      const at = discipline.next === 'first' ? 0 : state.length - 1;
      if (outcome === 'ok' && !(value !== null && identity(state[at]) === identity(value))) return undefined;
      return at === 0 ? state.slice(1) : state.slice(0, at);
    },
    interpret({ f, input, value, outcome }: Operation): Operation | undefined {
      if (f === put) {
        accept(discipline, input);
        return outcome === 'fail' ? undefined : { f, input, value: input, outcome: 'ok' };
      }
      if (f !== take) throw unknownOperation(name, f);
      return outcome === 'fail' ? undefined : { f, input: null, value: outcome === 'ok' ? value : null, outcome };
    },
    // A take from an empty container changes nothing.
    observes: ({ f, value, outcome }) => f === take && outcome === 'ok' && value === null,
    blind: ({ f }) => f === put,
    classes: (operations) => classes(discipline, operations),
    unknownSaysLess: true,
    reduction: elements(put, take),
    describe({ f, value, outcome }: Operation): string {
      if (f === put) return `${f} ${canonical(value)}`;
      if (outcome === 'unknown') return `${f} of whatever was next`;
      return value === null ? `${f} found nothing` : `${f} got ${canonical(value)}`;
    },
  };
}

function accept({ name, put, accept: acceptItem }: Discipline, value: unknown): void {
  if (value === null || value === undefined)
    throw new TypeError(`expected the value of ${put} in a ${name} not to be null, which means empty`);
  acceptItem?.(value);
}

/**
 * An element that no answered take returned can only be removed by a take of unknown outcome. Without such takes it stays forever, and so
 * do the elements after it: no operation can detect which they are, nor find the container empty. With such takes, the value of the element
 * still does not matter, unless the order depends on it.
 */
function classes(discipline: Discipline, operations: readonly Operation[]): (state: readonly unknown[]) => string {
  const takes = operations.filter(({ f }) => f === discipline.take);
  const numbering = new Numbering();
  for (const { outcome, value } of takes) if (outcome === 'ok') numbering.of(value);
  const seenCount = numbering.size;
  const isBlocking = takes.every(({ outcome }) => outcome === 'ok');
  // A string with two code units for each element: its number, from 1, or 0 for one that no take returns and whose value does not affect
  // its position.
  return (state) => {
    let text = '';
    for (let i = 0; i < state.length; i += 1) {
      const item = state[discipline.next === 'first' ? i : state.length - 1 - i];
      const isSeen = numbering.has(item) && numbering.of(item) < seenCount;
      const number = isSeen || !discipline.unseenAreAlike ? numbering.of(item) + 1 : 0;
      text += String.fromCharCode(number >>> 16, number & 0xffff);
      if (!isSeen && isBlocking) break;
    }
    return text;
  };
}

/**
 * Removes elements of a queue, a stack or a priority queue: all operations that put them in or took them out. Proof for one element:
 *
 * Let L be an order that explains the history. Remove the element from every state of L, and its puts and takes from L. A put of another
 * element adds it at the same position among the remaining ones. A take of another element got the next one; no remaining element was
 * before it, so it is also next among the remaining ones. A take that found the container empty still does. A take of unknown outcome that
 * removed the element changed no remaining one, and is removed from L too: it may never have happened. The initial state does not contain
 * the element, so it stays the same.
 */
function elements(put: string, take: string): Reduction {
  const without = (calls: readonly RecordedCall[], ids: readonly unknown[]): (RecordedCall | undefined)[] => {
    const gone = new Set(ids.map(identity));
    return calls.map((call) => {
      const { f, input, value, outcome } = call.operation;
      const element = f === put ? input : outcome === 'ok' ? value : null;
      return element !== null && gone.has(identity(element)) ? undefined : call;
    });
  };
  return {
    subjects(calls, init) {
      const there = new Set((init as readonly unknown[]).map(identity));
      const values = calls.flatMap(({ operation: { f, input, value, outcome } }) => {
        if (f === put) return [input];
        return f === take && outcome === 'ok' && value !== null ? [value] : [];
      });
      return distinct(values.filter((value) => !there.has(identity(value)))).map((id) => ({ what: `element ${canonical(id)}`, id }));
    },
    forget: (calls, id) => without(calls, [id]),
    forgetAll: without,
  };
}
