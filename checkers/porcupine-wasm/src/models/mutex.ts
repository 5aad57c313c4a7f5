import { canonical, equal } from '../canonical.ts';
import { distinct, type Model, type Operation, type RecordedCall, type Reduction } from '../model.ts';
import { asEffect, unknownOperation } from './operation.ts';

/** Null if the lock is free. */
type MutexState = { readonly holder: unknown } | null;

/**
 * A mutual exclusion lock: `acquire` takes it if it is free, `release` frees it if it is held. The value of both may name the holder; a
 * release with a name only frees the lock of that holder, or of an acquire without a name. Initially free; an initial value other than null
 * is the name of the holder. Violations: two holders at once, a release of a lock that is not held. An acquire or release of unknown
 * outcome may take effect at any later time (when the lock allows it) or never. A failed one had no effect and carries no information,
 * because a lock that a client did not get in time may have been free all along. The mutex of Knossos, with holders.
 */
export const mutex: Model<MutexState> = {
  name: 'mutex',
  init: null,
  initFrom: (value) => (value === null ? null : { holder: value }),
  step(state, { f, value }) {
    if (f === 'acquire') return state === null ? { holder: value } : undefined;
    if (state === null) return undefined;
    return value === null || state.holder === null || equal(value, state.holder) ? null : undefined;
  },
  interpret(operation: Operation): Operation | undefined {
    if (operation.f !== 'acquire' && operation.f !== 'release') throw unknownOperation('mutex', operation.f);
    return asEffect(operation);
  },
  classes,
  unknownSaysLess: true,
  reduction: reduction(),
  describe: ({ f, value }) => (value === null ? f : `${f} by ${canonical(value)}`),
};

/** Holders that no release names are equivalent: only releases without a name free them. An acquire without a name is a separate case. */
function classes(operations: readonly Operation[]): (state: MutexState) => unknown {
  const named = new Set(operations.filter(({ f }) => f === 'release').map(({ value }) => canonical(value)));
  return (state) => {
    if (state === null || state.holder === null) return state;
    return named.has(canonical(state.holder)) ? state : 'held by one whom no release names';
  };
}

/**
 * Removes a named holder of a lock: its acquires and its releases. This requires that every acquire and every answered release has a name:
 * one without a name could concern this holder too.
 *
 * In an order that explains the history, replace every state in which this holder has the lock by a free lock. Remove its operations, and
 * releases of unknown outcome without a name that freed the lock from this holder: these may never have happened. Every other acquire found
 * the lock free and still does; every other release with a name was of its own holder, not of this one. The initial holder is never
 * removed.
 */
function reduction(): Reduction {
  return {
    subjects(calls, init) {
      if (calls.some(isOfAnybody)) return [];
      const initial = (init as { readonly holder: unknown } | null)?.holder ?? null;
      const names = distinct(calls.map(holderOf)).filter((name) => name !== null && canonical(name) !== canonical(initial));
      return names.map((id) => ({ what: `holder ${canonical(id)}`, id }));
    },
    forget(calls, id) {
      if (calls.some(isOfAnybody)) return undefined;
      const name = canonical(id);
      return calls.map((call) => (canonical(holderOf(call)) === name ? undefined : call));
    },
  };
}

function isOfAnybody(call: RecordedCall): boolean {
  const { f, outcome } = call.operation;
  return holderOf(call) === null && (f === 'acquire' || outcome === 'ok');
}

function holderOf({ operation: { input } }: RecordedCall): unknown {
  return input ?? null;
}
