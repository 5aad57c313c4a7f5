import { identity } from './canonical.ts';

/** One call, combined from its two events. */
export interface Operation {
  readonly f: string;
  readonly key?: string;
  /** The argument of the call. */
  readonly input: unknown;
  /** The value of an `ok` completion; for other outcomes, the argument again. */
  readonly value: unknown;
  /** `fail`: it certainly had no effect. `unknown`: it may have taken effect at any time after its call, or never. */
  readonly outcome: 'ok' | 'fail' | 'unknown';
  readonly error?: string;
  readonly seen?: unknown;
}

/**
 * The sequential specification: what one client alone would see. States are plain data (or primitives) and are never changed in
 * place; two states that are equal as JSON are the same state. No state may be `undefined`.
 */
export interface Model<State = unknown> {
  readonly name: string;
  readonly init: State;
  /** An initial state from the JSON value that stands for it (`withInit`). Without it the value is the state. Throws TypeError. */
  initFrom?(value: unknown): State;
  /** The state after the operation; undefined if what the operation saw cannot be seen in this state. */
  step(state: State, operation: Operation): State | undefined;
  /** Operations of different partitions do not affect each other. Default: `key`. */
  partition?(operation: Operation): string;
  /**
   * The operation in the form that `step` expects; undefined if it carries no information. An operation of unknown outcome is returned
   * as if it had taken effect. Without `interpret`, failed operations carry no information. Throws TypeError for invalid operations.
   */
  interpret?(operation: Operation): Operation | undefined;
  /** Whether the operation never changes any state: the search then orders it as soon as it is legal. */
  observes?(operation: Operation): boolean;
  /** Whether the result of the operation says nothing about the state, as for a write. A file of such operations alone is inconclusive. */
  blind?(operation: Operation): boolean;
  /**
   * Given all operations of a partition, returns a function that maps each state to a class. None of these operations may distinguish two
   * states of one class, now or after any others; the search treats them as one state. Usual case: states that differ in a value nobody
   * reads.
   */
  classes?(operations: readonly Operation[]): (state: State) => unknown;
  /** Whether the operation is possible in every state and always leaves the same state, whatever the state before. */
  replaces?(operation: Operation): boolean;
  /** Given all operations of a partition, returns whether an operation is possible in every state that they can reach from `init`. */
  always?(operations: readonly Operation[], init: State): (operation: Operation) => boolean;
  /**
   * What the operation (as returned by `interpret`) does to the state, for a model whose state is one value that is read, written,
   * swapped or appended to; undefined for any other operation. `step` must do exactly the same. Histories in which no value is
   * written twice are then decided without a search.
   */
  effect?(operation: Operation): Effect | undefined;
  /**
   * Names of operations that only read or only write the value, as their `effect` describes: an `ok` read saw the value of its
   * completion, a write sets its argument, a failed operation carries no information. Columns of such operations are checked directly.
   */
  readonly plain?: Readonly<Record<string, 'read' | 'write'>>;
  /**
   * For a model that is a set of JSON values (`add`, `remove`, `read` returns an array), a first-in-first-out queue (`enqueue`, `dequeue`,
   * null if empty), a stack (`push`, `pop`) or a queue of numbers that returns the least (operations of a queue). The state is an array or
   * null. A take of unknown outcome removed the next element, or nothing. If no element is put in twice, a search is seldom or never
   * needed.
   */
  readonly collection?: 'set' | 'queue' | 'stack' | 'priority-queue';
  /**
   * For `minimize`: promises that an unknown outcome never excludes an order. In every valid order, the answered operation can be replaced
   * by what `interpret` returns for the call without its answer, and all later operations stay valid; an observation is dropped then.
   */
  readonly unknownSaysLess?: true;
  /** For `minimize`: the things that can be removed from a history of this model without a trace. */
  readonly reduction?: Reduction;
  /** The operation in a few words: `put 4`, `read saw 3`. */
  describe?(operation: Operation): string;
}

/** What an operation does to a single value. If a model returns this, histories with unique written values need no search. */
export type Effect =
  /** It saw the value. */
  | { readonly kind: 'read'; readonly value: unknown }
  /** It saw that the value was a different one. */
  | { readonly kind: 'differs'; readonly value: unknown }
  /** It set the value, whatever it was. */
  | { readonly kind: 'write'; readonly value: unknown }
  /** It saw `expected` and set `value`. */
  | { readonly kind: 'swap'; readonly expected: unknown; readonly value: unknown }
  /** It added a text to the end of a text; null counts as the empty one. */
  | { readonly kind: 'append'; readonly value: string };

/** An operation as recorded, with its interval as positions in the history; `to` is infinite if the outcome is unknown. */
export interface RecordedCall {
  readonly operation: Operation;
  readonly from: number;
  readonly to: number;
}

/** A thing that can be removed from a history: an element of a queue, a register, an add to a counter. */
export interface Subject {
  /** A short name for people: `element 4`. */
  readonly what: string;
  /** Identifies the subject for `forget`. */
  readonly id: unknown;
}

/**
 * Makes a model's histories smaller by removing what a violation does not depend on: `forget` takes one thing out of the state, out of
 * every operation, and out of what was seen. Each implementation needs a proof that a valid history stays valid.
 */
export interface Reduction {
  subjects(calls: readonly RecordedCall[], init: unknown): readonly Subject[];
  /**
   * The calls without the subject, in the same order: the same object if nothing changes, another operation if something does, and
   * undefined for a call of which nothing is left. Returns `undefined` if the subject cannot be removed from this history.
   */
  forget(calls: readonly RecordedCall[], id: unknown, init: unknown): readonly (RecordedCall | undefined)[] | undefined;
  /** The same for several subjects at once, if that is faster than one after the other. */
  forgetAll?(calls: readonly RecordedCall[], ids: readonly unknown[], init: unknown): readonly (RecordedCall | undefined)[] | undefined;
}

/** The call with another argument or answer. */
export function changed(call: RecordedCall, change: Partial<Pick<Operation, 'input' | 'value' | 'seen'>>): RecordedCall {
  return { ...call, operation: { ...call.operation, ...change } };
}

/** Whether `a` ended before `b` began: every order then has `a` before `b`. */
export function isBefore(a: RecordedCall, b: RecordedCall): boolean {
  return a.to < b.from;
}

/** Each JSON value once, in the order of its first appearance. */
export function distinct(values: readonly unknown[]): unknown[] {
  return [...new Map(values.map((value) => [identity(value), value])).values()];
}
