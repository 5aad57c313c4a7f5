import { canonical, equal, identity } from '../canonical.ts';
import { changed, isBefore, type Model, type Operation, type RecordedCall, type Reduction } from '../model.ts';
import { interpretCas, unknownOperation } from './operation.ts';

/** Version and value. In an answer, a version of null means that the version is unknown. */
type Versioned = readonly [version: number | null, value: unknown];

/**
 * A register that counts its changes: `read` returns `[version, value]`; `write` a value and `cas` `[expected, new]` each add one to the
 * version, and their completion may contain it, as `[version, value]`. Initially `[0, null]`; an initial value that is not such a pair has
 * version 0. The version stays unknown if the completion repeats the argument or is null, or if its version is null. Violations: those of a
 * cas-register, and a version that was skipped, used twice or decreased. A write or cas of unknown outcome may take effect at any later
 * time or never, and versions show which. A failed cas observes that the value differed, and was the pair `seen`, if the history records
 * this. A read without an answer carries no information. The versioned register of Jepsen's etcd tests.
 */
export const versionedRegister: Model<Versioned> = {
  name: 'versioned-register',
  init: [0, null],
  initFrom: (value) => (isVersioned(value) && value[0] !== null ? value : [0, value]),
  step(state, operation) {
    const [version, value] = state;
    const [reported, content] = operation.value as Versioned;
    if (operation.f === 'read') return matches(state, [reported, content]) ? state : undefined;
    if (operation.outcome === 'fail') {
      const isSeen = operation.seen === undefined || matches(state, operation.seen as Versioned);
      return isSeen && !equal(value, (content as readonly unknown[])[0]) ? state : undefined;
    }
    const next = (version ?? 0) + 1;
    if (reported !== null && reported !== next) return undefined;
    if (operation.f === 'write') return [next, content];
    const [expected, newValue] = content as readonly [unknown, unknown];
    return equal(value, expected) ? [next, newValue] : undefined;
  },
  interpret(operation: Operation): Operation | undefined {
    const { f, input, value, outcome } = operation;
    switch (f) {
      case 'read':
        return outcome === 'ok' ? { f, input: null, value: pair(value, 'the value of a read'), outcome } : undefined;
      case 'write':
        if (outcome === 'fail') return undefined;
        return { f, input: null, value: [outcome === 'ok' ? versionOf(value, input, input) : null, input], outcome: 'ok' };
      case 'cas':
        return interpretVersionedCas(operation);
      default:
        throw unknownOperation('versioned-register', f);
    }
  },
  observes: (operation) => operation.f === 'read' || operation.outcome === 'fail',
  blind: ({ f, value }) => f === 'write' && (value as Versioned)[0] === null,
  classes,
  unknownSaysLess: true,
  reduction: reduction(),
  describe(operation: Operation): string {
    const [version, content] = operation.value as Versioned;
    const at = version === null ? '' : ` at version ${version}`;
    if (operation.f === 'read') return `read saw ${canonical(content)}${at}`;
    if (operation.f === 'write') return `write ${canonical(content)}${at}`;
    const [expected, newValue] = content as readonly [unknown, unknown];
    if (operation.outcome === 'ok') return `cas from ${canonical(expected)} to ${canonical(newValue)}${at}`;
    return `cas from ${canonical(expected)} failed because it found ${operation.seen === undefined ? 'another value' : canonical(operation.seen)}`;
  },
};

function interpretVersionedCas(operation: Operation): Operation | undefined {
  const cas = interpretCas(operation);
  if (cas === undefined) return undefined;
  const [, newValue] = operation.input as readonly [unknown, unknown];
  const version = operation.outcome === 'ok' ? versionOf(operation.value, operation.input, newValue) : null;
  const versioned: Operation = { f: 'cas', input: null, value: [version, cas.value], outcome: cas.outcome };
  return cas.seen === undefined ? versioned : { ...versioned, seen: pair(cas.seen, 'the value that a failed cas found') };
}

function matches([version, value]: Versioned, [reported, seen]: Versioned): boolean {
  return (reported === null || reported === version) && equal(value, seen);
}

function versionOf(completion: unknown, input: unknown, value: unknown): number | null {
  if (completion === null || equal(completion, input)) return null;
  if (isVersioned(completion) && equal(completion[1], value)) return completion[0];
  throw new TypeError(`expected the completion to be [version, ${canonical(value)}] or the argument, got ${canonical(completion)}`);
}

/** A store without a value returns null. */
function pair(value: unknown, what: string): Versioned {
  if (value === null) return [null, null];
  if (isVersioned(value)) return value;
  throw new TypeError(`expected ${what} to be [version, value], got ${canonical(value)}`);
}

function isVersioned(value: unknown): value is Versioned {
  return Array.isArray(value) && value.length === 2 && (value[0] === null || Number.isSafeInteger(value[0]));
}

/**
 * A value matters at a version only if an operation saw it at that version, or saw it without a version. Versions only grow, so all
 * versions beyond the greatest one in any answer are equivalent.
 */
function classes(operations: readonly Operation[]): (state: Versioned) => unknown {
  const seen = new Set<unknown>();
  const seenAt = new Map<number, Set<unknown>>();
  let greatest = 0;
  const sees = ([version, value]: Versioned): void => {
    if (version === null) seen.add(identity(value));
    else seenAt.set(version, (seenAt.get(version) ?? new Set()).add(identity(value)));
  };
  for (const { f, value, seen: found } of operations) {
    const [version, content] = value as Versioned;
    greatest = Math.max(greatest, version ?? 0, (found as Versioned | undefined)?.[0] ?? 0);
    if (f === 'read') sees([version, content]);
    if (f === 'cas') seen.add(identity((content as readonly unknown[])[0]));
    if (found !== undefined) sees(found as Versioned);
  }
  return ([version, value]) => {
    const at = Math.min(version ?? 0, greatest + 1);
    const id = identity(value);
    return seen.has(id) || seenAt.get(version ?? 0)?.has(id) ? [at, value] : [at];
  };
}

/**
 * Removes a write, or a cas that succeeded, of a register that counts its changes: later versions become one less.
 *
 * Let L be an order that explains the history; the write is in L, as its outcome is known. Without it, all later versions in L are one
 * less, and until the next change the value is the one before. So operations that may have seen the written value are dropped. If a cas may
 * have succeeded on that value, the write cannot be removed. The version in an answer becomes one less if the operation came after the
 * write, or if both versions are known and its own is greater; if neither is certain, the version becomes unknown.
 */
function reduction(): Reduction {
  return {
    subjects(calls) {
      return calls.filter(isChange).map(({ operation, from }) => ({ what: `${operation.f} of event ${from}`, id: from }));
    },
    forget(calls, id) {
      const write = calls.find((call) => call.from === id && isChange(call));
      if (write === undefined) return undefined;
      const own = reportedVersion(write);
      const value = written(write);
      const left: (RecordedCall | undefined)[] = [];
      for (const call of calls) {
        if (call === write || isBefore(call, write)) {
          left.push(call === write ? undefined : call);
          continue;
        }
        const without = callWithout(call, write, own, value);
        if (without === 'needed') return undefined;
        left.push(without);
      }
      return left;
    },
  };
}

function callWithout(call: RecordedCall, write: RecordedCall, own: number | null, value: unknown): RecordedCall | undefined | 'needed' {
  const { operation } = call;
  const shifted = (version: number | null): number | null => {
    if (version === null) return null;
    if (isBefore(write, call)) return version - 1;
    if (own === null) return null;
    return version > own ? version - 1 : version < own ? version : null;
  };
  /** Whether a state of this version and value may be the one that the write left. */
  const mayBeWritten = (version: number | null, seen: unknown): boolean =>
    equal(seen, value) && (version === null || own === null || version === own);
  if (operation.f === 'read' || operation.outcome === 'fail') {
    const shown = operation.f === 'read' ? (operation.value ?? [null, null]) : operation.seen;
    if (!isVersioned(shown) || mayBeWritten(shown[0], shown[1])) return undefined;
    const now: Versioned = [shown[0] === own ? null : shifted(shown[0]), shown[1]];
    return changed(call, operation.f === 'read' ? { value: now } : { seen: now });
  }
  const version = reportedVersion(call);
  const isNext = version === null || own === null || version === own + 1;
  if (operation.f === 'cas' && isNext && equal((operation.input as readonly unknown[])[0], value)) return 'needed';
  return version === null ? call : changed(call, { value: versioned(shifted(version), written(call)) });
}

function isChange({ operation: { f, outcome } }: RecordedCall): boolean {
  return f !== 'read' && outcome === 'ok';
}

function written({ operation: { f, input } }: RecordedCall): unknown {
  return f === 'cas' ? (input as readonly unknown[])[1] : input;
}

function reportedVersion({ operation: { f, input, value, outcome } }: RecordedCall): number | null {
  if (f === 'read' || outcome !== 'ok' || value === null || equal(value, input) || !isVersioned(value)) return null;
  return value[0];
}

function versioned(version: number | null, value: unknown): Versioned | null {
  return version === null ? null : [version, value];
}
