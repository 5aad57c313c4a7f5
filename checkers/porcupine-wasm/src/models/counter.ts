import { canonical } from '../canonical.ts';
import { changed, isBefore, type Model, type Operation, type Reduction } from '../model.ts';
import { asEffect, asObservation, asWholeNumber, unknownOperation } from './operation.ts';

/**
 * A counter: `add` a whole number, which may be negative; `read` returns the sum. Initially 0, and null is read as 0. Violations: an add
 * that was lost or counted twice, a sum that decreases without a negative add. An add of unknown outcome may take effect at any later time
 * or never; a failed one had no effect; a read without an answer carries no information. The counter of Jepsen's `counter` workload, but
 * exact, while Jepsen's checker compares bounds.
 */
export const counter: Model<number> = {
  name: 'counter',
  init: 0,
  initFrom: (value) => asWholeNumber(value ?? 0, 'the initial value of a counter'),
  step(state, { f, value }) {
    if (f === 'read') return value === state ? state : undefined;
    const sum = state + (value as number);
    if (!Number.isSafeInteger(sum)) throw new RangeError(`the sum of a counter left the whole numbers that are exact: ${state} + ${value}`);
    return sum === 0 ? 0 : sum;
  },
  interpret(operation: Operation): Operation | undefined {
    if (operation.f === 'add') {
      asWholeNumber(operation.input, 'the value of an add');
      return asEffect(operation);
    }
    if (operation.f !== 'read') throw unknownOperation('counter', operation.f);
    const read = asObservation(operation);
    return read === undefined ? undefined : { ...read, value: asWholeNumber(read.value ?? 0, 'the value of a read') + 0 };
  },
  observes: ({ f }) => f === 'read',
  blind: ({ f }) => f === 'add',
  classes,
  unknownSaysLess: true,
  reduction: reduction(),
  describe: ({ f, value }) => (f === 'read' ? `read saw ${canonical(value)}` : `add ${canonical(value)}`),
};

const outOfSight: unique symbol = Symbol('a sum that no read can match any more');

/** If all adds have the same sign, a sum beyond all values that were read is never seen again. */
function classes(operations: readonly Operation[]): (state: number) => unknown {
  let greatest = Number.NEGATIVE_INFINITY;
  let least = Number.POSITIVE_INFINITY;
  let rises = false;
  let falls = false;
  for (const { f, value } of operations) {
    const number = value as number;
    if (f === 'read') {
      greatest = Math.max(greatest, number);
      least = Math.min(least, number);
    } else {
      rises ||= number > 0;
      falls ||= number < 0;
    }
  }
  return (state) => ((!falls && state > greatest) || (!rises && state < least) ? outOfSight : state);
}

/**
 * Removes an add to a counter: the sum of each later read becomes smaller by its summand, and reads that were concurrent with it are
 * dropped.
 *
 * Let L be an order that explains the history. The add is in L, as its outcome is known. The remaining reads have a fixed position in L:
 * those called after it returned include its summand, those that returned before it was called do not. So L without the add explains the
 * rest.
 */
function reduction(): Reduction {
  return {
    subjects(calls) {
      return calls
        .filter(({ operation: { f, outcome } }) => f === 'add' && outcome === 'ok')
        .map(({ operation, from }) => ({ what: `add ${operation.input} of event ${from}`, id: from }));
    },
    forget(calls, id) {
      const add = calls.find(({ from }) => from === id);
      if (add === undefined) return undefined;
      const summand = add.operation.input as number;
      return calls.map((call) => {
        if (call === add) return undefined;
        if (call.operation.f !== 'read' || isBefore(call, add) || summand === 0) return call;
        if (!isBefore(add, call)) return undefined;
        const less = Number(call.operation.value ?? 0) - summand;
        return Number.isSafeInteger(less) ? changed(call, { value: less }) : undefined;
      });
    },
  };
}
