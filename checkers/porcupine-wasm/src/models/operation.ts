import { canonical, equal } from '../canonical.ts';
import type { Effect, Model, Operation } from '../model.ts';

/**
 * Compare-and-swap `[expected, new]`, the same in every model that has it. A failed one had no effect. It proves that the value differed
 * only if the history records this: by the error `precondition-failed`, or by the value that the operation found (`seen`). Many tools
 * record only `fail`, for an answer and for a refused connection alike, so such a failure observes nothing.
 */
export function interpretCas(operation: Operation): Operation | undefined {
  const { input } = operation;
  if (!Array.isArray(input) || input.length !== 2) {
    throw new TypeError(`expected the value of a cas to be [expected, new], got ${canonical(input)}`);
  }
  if (operation.outcome !== 'fail') return { f: 'cas', input, value: input, outcome: 'ok' };
  const { error, seen } = operation;
  // Some writers add every field, with null if there is no value, so a `seen` of null counts only together with the error.
  if (error !== preconditionFailed && (seen === undefined || seen === null)) return undefined;
  // The new value of a failed cas does not matter; without it, equal observations become one.
  const observed: Operation = { f: 'cas', input: null, value: [input[0], null], outcome: 'fail' };
  return seen === undefined ? observed : { ...observed, seen };
}

/** The error of a compare-and-swap that found another value than the expected one. */
const preconditionFailed = 'precondition-failed';

/** The value afterwards; undefined if the operation is impossible for this value. */
export function stepCas(value: unknown, operation: Operation): unknown {
  const [expected, next] = operation.value as readonly [unknown, unknown];
  if (operation.outcome === 'ok') return equal(value, expected) ? next : undefined;
  if (equal(value, expected)) return undefined;
  return operation.seen === undefined || equal(value, operation.seen) ? value : undefined;
}

/** The effect on the value, for `Model.effect`. */
export function effectOfCas(operation: Operation): Effect | undefined {
  const [expected, value] = operation.value as readonly [unknown, unknown];
  if (operation.outcome === 'ok') return { kind: 'swap', expected, value };
  if (operation.seen === undefined) return { kind: 'differs', value: expected };
  return equal(operation.seen, expected) ? undefined : { kind: 'read', value: operation.seen };
}

/** The values that a compare-and-swap can distinguish from others. */
export function valuesOfCas(operation: Operation): unknown[] {
  const [expected] = operation.value as readonly [unknown, unknown];
  return operation.seen === undefined ? [expected] : [expected, operation.seen];
}

export function describeCas(operation: Operation): string {
  const [expected, next] = operation.value as readonly [unknown, unknown];
  if (operation.outcome === 'ok') return `cas from ${canonical(expected)} to ${canonical(next)}`;
  return `cas from ${canonical(expected)} failed because it found ${operation.seen === undefined ? 'another value' : canonical(operation.seen)}`;
}

/** A change in the form that `step` expects: undefined if it failed; with an unknown outcome, as if it had happened. */
export function asEffect({ f, input, outcome }: Operation): Operation | undefined {
  return outcome === 'fail' ? undefined : { f, input, value: input, outcome: 'ok' };
}

/** An observation in the form that `step` expects: undefined if it has no answer. */
export function asObservation({ f, value, outcome }: Operation): Operation | undefined {
  return outcome === 'ok' ? { f, input: null, value, outcome } : undefined;
}

/** The operations of each built-in model. */
export const operationsOf: Readonly<Record<string, readonly string[]>> = {
  register: ['read', 'write'],
  'cas-register': ['read', 'write', 'cas'],
  'versioned-register': ['read', 'write', 'cas'],
  kv: ['get', 'put', 'append', 'delete', 'cas'],
  set: ['add', 'remove', 'read'],
  counter: ['add', 'read'],
  queue: ['enqueue', 'dequeue'],
  stack: ['push', 'pop'],
  'priority-queue': ['enqueue', 'dequeue'],
  mutex: ['acquire', 'release'],
  lease: ['acquire', 'release'],
  'multi-register': ['txn', 'read', 'write'],
  log: ['append', 'read'],
  bank: ['transfer', 'read'],
};

export function unknownOperation(model: string, f: string): TypeError {
  const name = JSON.stringify(String(f).slice(0, 60)).slice(1, -1);
  return new TypeError(`the ${model} model has no operation '${name}'; its operations are ${operationsOf[model]?.join(', ')}`);
}

export function asArray(value: unknown, what: string): readonly unknown[] {
  if (!Array.isArray(value)) throw new TypeError(`expected ${what} to be an array, got ${canonical(value)}`);
  return value;
}

/** Whole numbers only: sums of fractions depend on their order, which no specification intends. */
export function asWholeNumber(value: unknown, what: string): number {
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value;
  const limit = typeof value === 'string' && /^-?\d+n$/.test(value) ? ' below 2^53' : '';
  throw new TypeError(`expected ${what} to be a whole number${limit}, got ${canonical(value)}`);
}

/** The model with another initial state, given as JSON: a value for registers, an array for containers, an object for several registers. */
export function withInit<State>(model: Model<State>, value: unknown): Model<State> {
  return { ...model, init: model.initFrom === undefined ? (value as State) : model.initFrom(value) };
}

/**
 * What a failed compare-and-swap proves. `by-error`: that the value differed, if the history records this (error `precondition-failed`, or
 * the value that was found), otherwise only that it had no effect. `observe`: that the value differed, whatever the error. `ignore`: only
 * that it had no effect.
 */
export type FailedCas = 'by-error' | 'observe' | 'ignore';

/** The model with another interpretation of failed compare-and-swaps, for histories of other tools. The default of models is `by-error`. */
export function withFailedCas<State>(model: Model<State>, meaning: FailedCas): Model<State> {
  if (meaning === 'by-error') return model;
  return {
    ...model,
    interpret(operation) {
      const interpret = (as: typeof operation): typeof operation | undefined =>
        model.interpret === undefined ? (as.outcome === 'fail' ? undefined : as) : model.interpret(as);
      if (operation.f !== 'cas' || operation.outcome !== 'fail') return interpret(operation);
      const { seen, ...withoutSeen } = operation;
      const hasSeen = seen !== undefined && (seen !== null || operation.error === preconditionFailed);
      // Called in any case, because the model rejects a malformed compare-and-swap.
      const observed = interpret({ ...withoutSeen, error: preconditionFailed, ...(hasSeen ? { seen } : {}) });
      return meaning === 'observe' ? observed : undefined;
    },
  };
}
