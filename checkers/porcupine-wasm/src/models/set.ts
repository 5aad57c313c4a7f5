import { canonical, identity } from '../canonical.ts';
import { firstIndex } from '../first-index.ts';
import { changed, distinct, type Model, type Operation, type RecordedCall, type Reduction } from '../model.ts';
import { asArray, asEffect, asObservation, unknownOperation } from './operation.ts';

/**
 * A set: `add` and `remove` an element, whether it was there or not; `read` returns all elements as an array, in any order, each once.
 * Initially empty. Violations: an added element is missing, a removed one is back, two reads saw adds in different orders. An add or remove
 * of unknown outcome may take effect at any later time or never; a failed one had no effect; a read without an answer carries no
 * information. The set of Jepsen's `set` workload and of Lowe's "Testing for linearizability".
 */
export const set: Model<readonly unknown[]> = {
  name: 'set',
  init: [],
  initFrom: (value) => inOrder(asArray(value ?? [], 'the initial set')).filter((item, i, all) => i === 0 || !same(item, all[i - 1])),
  step(state, { f, value }) {
    if (f === 'read') return sameItems(state, value as readonly unknown[]) ? state : undefined;
    const text = canonical(value);
    const at = position(state, text);
    const holds = at < state.length && canonical(state[at]) === text;
    if (f === 'add') return holds ? state : [...state.slice(0, at), value, ...state.slice(at)];
    return holds ? [...state.slice(0, at), ...state.slice(at + 1)] : state;
  },
  interpret(operation: Operation): Operation | undefined {
    if (operation.f === 'add' || operation.f === 'remove') return asEffect(operation);
    if (operation.f !== 'read') throw unknownOperation('set', operation.f);
    const read = asObservation(operation);
    // The answer of a read is sorted once, like the states, so that a step compares position by position.
    return read === undefined ? undefined : { ...read, value: inOrder(asArray(read.value ?? [], 'the value of a read')) };
  },
  observes: ({ f }) => f === 'read',
  blind: ({ f }) => f !== 'read',
  classes,
  collection: 'set',
  unknownSaysLess: true,
  reduction: reduction(),
  describe: ({ f, value }) => (f === 'read' ? `read saw ${canonical(value)}` : `${f} ${canonical(value)}`),
};

const unreadable: unique symbol = Symbol('a set that no read can ever match');

/**
 * Elements that no operation removes stay forever. If no read contains all such elements of a state, no later read can match: adds and
 * removes always succeed, so all such states behave alike, and no operation leaves them.
 */
function classes(operations: readonly Operation[]): (state: readonly unknown[]) => unknown {
  const removable = new Set(operations.filter(({ f }) => f === 'remove').map(({ value }) => canonical(value)));
  const reads = operations.filter(({ f }) => f === 'read');
  const readsShowing = new Map<string, bigint>();
  reads.forEach(({ value }, i) => {
    for (const item of value as readonly unknown[]) {
      const text = canonical(item);
      readsShowing.set(text, (readsShowing.get(text) ?? 0n) | (1n << BigInt(i)));
    }
  });
  const all = (1n << BigInt(reads.length)) - 1n;
  return (state) => {
    let possible = all;
    for (const item of state) {
      const text = canonical(item);
      if (!removable.has(text)) possible &= readsShowing.get(text) ?? 0n;
      if (possible === 0n) break;
    }
    return possible === 0n ? unreadable : state;
  };
}

/** The index of the element, or the index at which it would be inserted. */
function position(state: readonly unknown[], text: string): number {
  return firstIndex(state.length, (i) => canonical(state[i]) >= text);
}

function inOrder(items: readonly unknown[]): unknown[] {
  return items
    .map((item) => ({ item, text: canonical(item) }))
    .sort((a, b) => (a.text < b.text ? -1 : a.text > b.text ? 1 : 0))
    .map(({ item }) => item);
}

function sameItems(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((item, i) => same(item, b[i]));
}

function same(a: unknown, b: unknown): boolean {
  return a === b || canonical(a) === canonical(b);
}

/**
 * Removes an element of a set: its adds and removes are dropped, and reads lose it.
 *
 * Remove the element from every state of an order that explains the history. Whether another element is in a state depends only on the adds
 * and removes of that other one, and a read that saw all of a state sees all of the rest. The element is not in the initial state, so that
 * stays the same.
 */
function reduction(): Reduction {
  return {
    subjects(calls, init) {
      const there = new Set((init as readonly unknown[]).map(identity));
      const values = calls.flatMap(({ operation: { f, input, value } }) => (f === 'read' ? (Array.isArray(value) ? value : []) : [input]));
      return distinct(values.filter((value) => !there.has(identity(value)))).map((id) => ({ what: `element ${canonical(id)}`, id }));
    },
    forget: (calls, id) => without(calls, [id]),
    forgetAll: without,
  };
}

function without(calls: readonly RecordedCall[], ids: readonly unknown[]): (RecordedCall | undefined)[] {
  const gone = new Set(ids.map(identity));
  return calls.map((call) => {
    const { f, input, value } = call.operation;
    if (f !== 'read') return gone.has(identity(input)) ? undefined : call;
    if (!Array.isArray(value)) return call;
    const left = value.filter((item) => !gone.has(identity(item)));
    return left.length === value.length ? call : changed(call, { value: left });
  });
}
