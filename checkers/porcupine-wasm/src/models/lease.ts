import { canonical } from '../canonical.ts';
import { distinct, isBefore, type Model, type Operation, type Reduction } from '../model.ts';
import { asEffect, asWholeNumber, unknownOperation } from './operation.ts';

interface LeaseState {
  /** The newest token that was granted. Null: none was, and the first may be any number. */
  readonly token: number | null;
  /** False after an acquire of unknown outcome: `token` is then the least token that it may have been granted. */
  readonly isExact: boolean;
  readonly isHeld: boolean;
}

/**
 * A lease with fencing tokens: `acquire` returns a token, a whole number greater than every one granted before; `release` ends the lease of
 * the given token, or the current one if none is given. A lease may expire unnoticed, so an acquire may be granted while another client
 * holds it: the token ensures exclusion. A successful release proves that its lease was the newest and not released before, so no other was
 * granted in between. Initially no token was granted; an initial number is the newest token. Violations: a token that is not greater than
 * an earlier one, or is granted twice; a release of a lease that was superseded. An acquire of unknown outcome may have been granted some
 * greater token at any later time, or never. Tokens as in Kleppmann, "How to do distributed locking" (2016).
 */
export const lease: Model<LeaseState> = {
  name: 'lease',
  init: { token: null, isExact: true, isHeld: false },
  initFrom: (value) => ({ token: value === null ? null : asWholeNumber(value, 'the initial token'), isExact: true, isHeld: false }),
  step(state, { f, value, outcome }) {
    const token = value as number | null;
    if (f === 'release') return release(state, token);
    // The least possible token excludes the fewest later operations.
    if (outcome === 'unknown') return { token: state.token === null ? null : state.token + 1, isExact: false, isHeld: true };
    return state.token === null || (token ?? 0) > state.token ? { token, isExact: true, isHeld: true } : undefined;
  },
  interpret(operation: Operation): Operation | undefined {
    const { f, input, value, outcome } = operation;
    if (f === 'release') {
      if (input !== null) asWholeNumber(input, 'the value of a release');
      return asEffect(operation);
    }
    if (f !== 'acquire') throw unknownOperation('lease', f);
    if (outcome === 'fail') return undefined;
    const token = outcome === 'ok' ? asWholeNumber(value, 'the token of an acquire') : null;
    return { f, input: null, value: token, outcome };
  },
  unknownSaysLess: true,
  reduction: reduction(),
  describe({ f, value, outcome }: Operation): string {
    if (f === 'release') return value === null ? 'release' : `release of ${canonical(value)}`;
    return outcome === 'ok' ? `acquire got ${canonical(value)}` : 'acquire of a token nobody saw';
  },
};

function release(state: LeaseState, token: number | null): LeaseState | undefined {
  if (!state.isHeld) return undefined;
  if (token === null) return { ...state, isHeld: false };
  const isOwnToken = state.isExact ? token === state.token : state.token === null || token >= state.token;
  return isOwnToken ? { token, isExact: true, isHeld: false } : undefined;
}

/**
 * Removes a fencing token of a lease: the acquires that got it, its releases, and every answered release without a token that may have been
 * for it.
 *
 * Let L be an order that explains the history, and remove these operations from it. Also remove a release of unknown outcome that released
 * this token: it may never have happened. Until the next acquire, the states then have the token before, which is smaller. The remaining
 * operations stay possible: an acquire needs a token greater than the newest, so a smaller one allows all that the greater one did; no
 * remaining release was of this token; and a release of an older token was impossible. A removed release leaves a lease held, which allows
 * all that a released lease did. The initial token is never removed, so the initial state stays the same.
 */
function reduction(): Reduction {
  return {
    subjects(calls, init) {
      const { token } = init as { readonly token: number | null };
      const tokens = calls.flatMap(({ operation: { f, value, outcome } }) => (f === 'acquire' && outcome === 'ok' ? [value] : []));
      return distinct(tokens.filter((one) => one !== token)).map((id) => ({ what: `fencing token ${canonical(id)}`, id }));
    },
    forget(calls, id) {
      const acquires = calls.filter(({ operation: { f, value, outcome } }) => f === 'acquire' && outcome === 'ok' && value === id);
      return calls.map((call) => {
        const { f, input, outcome } = call.operation;
        if (f === 'acquire') return acquires.includes(call) ? undefined : call;
        if (input === id) return undefined;
        const mayBeOfToken = (input ?? null) === null && outcome === 'ok' && !acquires.every((acquire) => isBefore(call, acquire));
        return mayBeOfToken ? undefined : call;
      });
    },
  };
}
