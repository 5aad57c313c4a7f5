import { canonical, equal, identity } from '../canonical.ts';
import type { HistoryEvent } from '../history.ts';
import { changed, distinct, type Model, type Operation, type RecordedCall, type Reduction } from '../model.ts';
import { asArray, unknownOperation } from './operation.ts';

/** The registers that are not null. */
type Registers = Readonly<Record<string, unknown>>;

type Access = readonly [kind: 'r' | 'w', register: string, value: unknown];

/**
 * Several registers that one transaction reads and writes at once: `txn` with an array of `['r', register, null]` and `['w', register,
 * value]` (or 'read' and 'write'), whose completion repeats it with the values of the reads. `read` and `write` of a `key` are transactions
 * of one access. A transaction sees its own writes. Initially all registers are null, or have the values of an initial object; the names 1
 * and "1" are the same. Violations: a transaction that was seen in part, two that each saw the state before the other, one that read what
 * was overwritten before it began: this is strict serializability. A transaction of unknown outcome may take effect as a whole at any later
 * time, or never, and its reads carry no information. A failed one had no effect; its `seen` may be a list of reads, because of which it was refused.
 * All keys are one partition. The multi-register of Knossos.
 */
export const multiRegister: Model<Registers> = {
  name: 'multi-register',
  init: {},
  initFrom(value) {
    if (typeof value !== 'object' || Array.isArray(value))
      throw new TypeError(`expected the initial registers to be an object, got ${canonical(value)}`);
    return Object.fromEntries(Object.entries(value ?? {}).filter(([, item]) => item !== null));
  },
  step(state, { value }) {
    let next: Record<string, unknown> | undefined;
    for (const [kind, register, item] of value as readonly Access[]) {
      const from = next ?? state;
      const current = Object.hasOwn(from, register) ? from[register] : null;
      if (kind === 'r') {
        if (!equal(current, item)) return undefined;
        continue;
      }
      next ??= { ...state };
      if (item === null) delete next[register];
      else Object.defineProperty(next, register, { value: item, enumerable: true, configurable: true, writable: true });
    }
    return next ?? state;
  },
  partition: () => '',
  interpret,
  observes: ({ value }) => (value as readonly Access[]).every(([kind]) => kind === 'r'),
  blind: ({ value }) => (value as readonly Access[]).every(([kind]) => kind === 'w'),
  classes,
  unknownSaysLess: true,
  reduction: reduction(),
  describe: ({ value }) => (value as readonly Access[]).map(describeAccess).join(', '),
};

/**
 * The model for this history, with a partition for each group of registers that transactions connect: two groups cannot affect each other,
 * and many small searches are faster than a large one. Only this history, or a part of it, may be checked with the result.
 */
export function withSeparateRegisters<State>(model: Model<State>, history: readonly HistoryEvent[]): Model<State> {
  const parents = new Map<string, string>();
  const groupOf = (register: string): string => {
    let group = register;
    for (let parent = parents.get(group); parent !== undefined; parent = parents.get(group)) group = parent;
    if (group !== register) parents.set(register, group);
    return group;
  };
  const registersOf = ({ f, key = '', value }: HistoryEvent): string[] => named({ f, key, input: value, value, outcome: 'ok' });
  for (const [first = '', ...others] of history.filter(({ type }) => type === 'invoke').map(registersOf)) {
    for (const other of others) if (groupOf(other) !== groupOf(first)) parents.set(groupOf(other), groupOf(first));
  }
  return { ...model, partition: (operation) => groupOf(named(operation)[0] ?? '') };
}

function interpret(operation: Operation): Operation | undefined {
  const { outcome, seen } = operation;
  const invoked = parseAccesses(operation, operation.input);
  if (outcome === 'fail') {
    // Other tools may record something else here.
    const isObservation = operation.f === 'txn' && Array.isArray(seen) && seen.every(isRead);
    return isObservation ? { f: 'txn', input: null, value: seen.map(asAccess), outcome: 'ok' } : undefined;
  }
  const writes = invoked.filter(([kind]) => kind === 'w');
  if (outcome === 'unknown') return { f: 'txn', input: null, value: writes, outcome: 'ok' };
  const completed = operation.f === 'write' ? invoked : parseAccesses(operation, operation.value);
  const repeats = completed.length === invoked.length && completed.every((access, i) => isAnswer(access, invoked[i]));
  if (!repeats) throw new TypeError(`expected the completion to repeat ${canonical(operation.input)}, got ${canonical(operation.value)}`);
  return { f: 'txn', input: null, value: completed, outcome };
}

function parseAccesses({ f, key }: Operation, value: unknown): Access[] {
  if (f === 'txn') return asArray(value, 'the value of a txn').map(asAccess);
  if (f !== 'read' && f !== 'write') throw unknownOperation('multi-register', f);
  return [[f === 'read' ? 'r' : 'w', key ?? '', value]];
}

function asAccess(access: unknown): Access {
  const [kind, register, value] = Array.isArray(access) ? access : [];
  const named = typeof register === 'string' || typeof register === 'number';
  if (named && (kind === 'r' || kind === 'read')) return ['r', String(register), value ?? null];
  if (named && (kind === 'w' || kind === 'write')) return ['w', String(register), value ?? null];
  throw new TypeError(`expected a part of a txn to be ['r' or 'w', register, value], got ${canonical(access)}`);
}

function isRead(access: unknown): boolean {
  return Array.isArray(access) && (access[0] === 'r' || access[0] === 'read') && ['string', 'number'].includes(typeof access[1]);
}

function isAnswer([kind, register, value]: Access, requested: Access | undefined): boolean {
  if (requested === undefined || kind !== requested[0] || register !== requested[1]) return false;
  return kind === 'r' || equal(value, requested[2]);
}

/** For each register that any operation reads: its value if a read saw that value, or that it has another one. */
function classes(operations: readonly Operation[]): (state: Registers) => unknown {
  const read = new Map<string, Set<unknown>>();
  for (const { value } of operations) {
    for (const [kind, register, item] of value as readonly Access[]) {
      if (kind === 'r') read.set(register, (read.get(register) ?? new Set()).add(identity(item)));
    }
  }
  return (state) =>
    [...read].map(([register, values]) => {
      const value = Object.hasOwn(state, register) ? state[register] : null;
      return values.has(identity(value)) ? [value] : [];
    });
}

function describeAccess([kind, register, value]: Access): string {
  return kind === 'r' ? `read ${register} saw ${canonical(value)}` : `write ${canonical(value)} to ${register}`;
}

/**
 * Removes one of several registers that transactions read and write: every access to it.
 *
 * No access depends on another, so a transaction without its accesses to this register has the same effect on the others, and its other
 * reads see the same values. So an order that explains the history also explains the rest, in states where this register keeps its initial
 * value.
 */
function reduction(): Reduction {
  return {
    subjects(calls) {
      return distinct(calls.flatMap(({ operation }) => named(operation))).map((id) => ({ what: `register ${canonical(id)}`, id }));
    },
    forget(calls, id) {
      return calls.map((call) => without(call, id as string));
    },
  };
}

function named({ f, key, input }: Operation): string[] {
  return f === 'txn' ? accesses(input).map(registerOf) : [key ?? ''];
}

function without(call: RecordedCall, register: string): RecordedCall | undefined {
  const { f, key, input, value, seen } = call.operation;
  if (f !== 'txn') return (key ?? '') === register ? undefined : call;
  const others = (all: unknown): unknown[] => accesses(all).filter((access) => registerOf(access) !== register);
  const left = others(input);
  if (left.length === accesses(input).length) return call;
  if (left.length === 0) return undefined;
  return changed(call, { input: left, value: others(value), ...(Array.isArray(seen) ? { seen: others(seen) } : {}) });
}

function accesses(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** The names 1 and "1" are the same. */
function registerOf(access: unknown): string {
  return String(Array.isArray(access) ? access[1] : '');
}
