import { type Model, nothing } from 'porcupine-wasm';
import { firstIndex, type Json, type OperationView } from '../../src/core/index.ts';
import type { EventSource } from './event-source.ts';
import { viewOperation } from './operation-view.ts';

/** Stands for the completion of an operation that never completed. */
export const never = 0x7fffffff;

const typeInvoke = 0;
const typeOk = 1;
const typeFail = 2;

/** The effect of an operation on a register: `replace` sets the value in any case, `swap` only if the register has the expected one. */
type Effect = 'read' | 'replace' | 'swap' | 'append';

const effects: ReadonlyMap<string, Effect> = new Map([
  ['get', 'read'],
  ['read', 'read'],
  ['put', 'replace'],
  ['write', 'replace'],
  ['delete', 'replace'],
  ['cas', 'swap'],
  ['append', 'append'],
]);

const effectNames: readonly Effect[] = ['read', 'replace', 'swap', 'append'];

/** Whether keys of the model hold one value that is read and written. For other models, the effect of an operation is unknown here. */
export function isRegister({ name, effect }: Pick<Model, 'name' | 'effect'>): boolean {
  return effect !== undefined || name === 'versioned-register';
}

/**
 * The operations of one key of a register, in the order in which they began. They are stored as numbers, because a key may have a million.
 * An operation is its index here, an event its index in the history, and a value its number in `values`.
 */
export class KeyOperations {
  readonly count: number;
  /** The events of each operation; `never` if it did not complete. */
  readonly invokes: Int32Array;
  readonly completes: Int32Array;
  /** The event types of the completions; an open operation counts as `info`. */
  readonly outcomes: Uint8Array;
  readonly effects: Uint8Array;
  /** The value that the operation leaves (or appends), and the value that it saw. Valid only if `writes` or `sees` returns true. */
  readonly written: Int32Array;
  readonly seen: Int32Array;
  private readonly isSeen: Uint8Array;
  readonly hasAppends: boolean;
  readonly hasSwaps: boolean;
  private readonly source: EventSource;

  constructor(source: EventSource, positions: Int32Array, { name }: Pick<Model, 'name'>) {
    this.source = source;
    const invocations = positions.reduce((count, position) => count + Number(source.type(position) === typeInvoke), 0);
    this.count = invocations;
    this.invokes = new Int32Array(invocations);
    this.completes = new Int32Array(invocations).fill(never);
    this.outcomes = new Uint8Array(invocations).fill(3);
    this.effects = new Uint8Array(invocations);
    this.written = new Int32Array(invocations).fill(nothing);
    this.seen = new Int32Array(invocations).fill(nothing);
    this.isSeen = new Uint8Array(invocations);
    this.fill(positions, name === 'versioned-register');
    this.hasAppends = this.effects.includes(effectNames.indexOf('append'));
    this.hasSwaps = this.effects.includes(effectNames.indexOf('swap'));
  }

  private fill(positions: Int32Array, isVersioned: boolean): void {
    const { source } = this;
    const open = new NumberMap(positions.length, (i) => source.process(positions[i] as number));
    const codes = new Map([...effects].map(([f, effect]) => [f, effectNames.indexOf(effect)]));
    let next = 0;
    for (const position of positions) {
      const process = source.process(position);
      const type = source.type(position);
      if (type === typeInvoke) {
        const f = source.f(position);
        this.invokes[next] = position;
        this.effects[next] = codes.get(f) ?? 0;
        if (f !== 'delete') this.written[next] = source.value(position);
        open.set(process, next);
        next += 1;
        continue;
      }
      const operation = open.get(process);
      if (operation === undefined) continue;
      open.delete(process);
      this.completes[operation] = position;
      this.outcomes[operation] = type;
      const effect = effectNames[this.effects[operation] ?? 0];
      if (effect === 'read' && type === typeOk) {
        this.see(operation, isVersioned ? source.values.of(unversioned(source.event(position).value)) : source.value(position));
      } else if (effect === 'swap' && type === typeFail) {
        const { seen } = source.event(position);
        if (seen !== undefined) this.see(operation, source.values.of(isVersioned ? unversioned(seen) : seen));
      }
    }
    const swap = effectNames.indexOf('swap');
    for (let operation = 0; operation < next; operation += 1) if (this.effects[operation] === swap) this.splitSwap(operation);
  }

  /** The argument of a swap is the expected value, which a successful swap also saw, and the new value. */
  private splitSwap(operation: number): void {
    const { values } = this.source;
    const argument = values.at(this.written[operation] ?? nothing);
    const [expected, next] = Array.isArray(argument) ? (argument as readonly Json[]) : [];
    this.written[operation] = values.of(next ?? null);
    if (this.outcomes[operation] === typeOk) this.see(operation, values.of(expected ?? null));
  }

  private see(operation: number, value: number): void {
    this.seen[operation] = value;
    this.isSeen[operation] = 1;
  }

  effect(operation: number): Effect {
    return effectNames[this.effects[operation] ?? 0] ?? 'read';
  }

  invoke(operation: number): number {
    return this.invokes[operation] ?? never;
  }

  complete(operation: number): number {
    return this.completes[operation] ?? never;
  }

  isOk(operation: number): boolean {
    return this.outcomes[operation] === typeOk;
  }

  isFailed(operation: number): boolean {
    return this.outcomes[operation] === typeFail;
  }

  /** Whether the operation is meant to change the value, whatever its outcome. */
  writes(operation: number): boolean {
    return this.effects[operation] !== 0;
  }

  /** Whether the operation sets exactly this value; never true for an append. */
  leaves(operation: number, value: number): boolean {
    return this.writes(operation) && this.effect(operation) !== 'append' && this.written[operation] === value;
  }

  /** Whether the operation reports which value it saw. */
  sees(operation: number): boolean {
    return this.isSeen[operation] === 1;
  }

  valueOf(number: number): Json {
    return this.source.values.at(number);
  }

  numberOf(value: Json): number {
    return this.source.values.of(value);
  }

  /** The operation that began with this event; for any other event, the first operation that began after it. */
  at(invoke: number): number {
    return firstIndex(this.count, (operation) => this.invoke(operation) >= invoke);
  }

  /** The names of the nodes that received the operation and that answered it. */
  nodes(operation: number): string[] {
    const complete = this.complete(operation);
    const receiving = this.source.event(this.invoke(operation)).node;
    const answering = complete === never ? undefined : this.source.event(complete).node;
    return [receiving, answering].filter((node) => node !== undefined);
  }

  /** The error of a failed operation. */
  error(operation: number): string | undefined {
    return this.source.event(this.complete(operation)).error;
  }

  view(operation: number): OperationView {
    const complete = this.complete(operation);
    return viewOperation(this.source.event(this.invoke(operation)), complete === never ? undefined : this.source.event(complete));
  }
}

/** A versioned register answers with a pair of version and value; returns the value. */
function unversioned(value: Json): Json {
  return Array.isArray(value) && value.length === 2 ? (value[1] as Json) : value;
}

/** A map from integers to indexes. It uses an array if the integers are close together, because a long key has a million of them. */
export class NumberMap {
  private readonly least: number;
  private readonly positions: Int32Array | undefined;
  private readonly far = new Map<number, number>();

  /** `numberAt` returns the expected integers, `count` of them. Others are possible, but need more memory. */
  constructor(count: number, numberAt: (i: number) => number) {
    let least = Number.POSITIVE_INFINITY;
    let most = Number.NEGATIVE_INFINITY;
    for (let i = 0; i < count; i += 1) {
      const number = numberAt(i);
      if (number === nothing) continue;
      if (number < least) least = number;
      if (number > most) most = number;
    }
    this.least = least;
    if (least <= most && most - least < spreadMax * count) this.positions = new Int32Array(most - least + 1).fill(-1);
  }

  get(number: number): number | undefined {
    const position = this.positions?.[number - this.least] ?? this.far.get(number);
    return position === -1 ? undefined : position;
  }

  set(number: number, position: number): void {
    const at = number - this.least;
    if (this.positions !== undefined && at >= 0 && at < this.positions.length) this.positions[at] = position;
    else this.far.set(number, position);
  }

  delete(number: number): void {
    if (this.get(number) !== undefined) this.set(number, -1);
  }
}

/** Maximum size of the array, in slots for each integer. */
const spreadMax = 4;

/** For each key, the indexes of its events, in order. A completion belongs to the key of its invocation, even if it names another key. */
export function positionsOfKeys(source: EventSource, keys: readonly string[]): Map<string, Int32Array> {
  const keyIndexes = new Map(keys.map((key, i) => [source.keyNumber(key), i]));
  const counts = new Int32Array(keys.length);
  const owners = new Int32Array(source.length).fill(-1);
  const open = new NumberMap(source.length, source.process);
  for (let position = 0; position < source.length; position += 1) {
    const process = source.process(position);
    if (process < 0) continue;
    const isCall = source.type(position) === typeInvoke;
    const owner = isCall ? keyIndexes.get(source.key(position)) : open.get(process);
    if (owner === undefined) continue;
    if (isCall) open.set(process, owner);
    else open.delete(process);
    owners[position] = owner;
    counts[owner] = (counts[owner] as number) + 1;
  }
  const positions = keys.map((_, i) => new Int32Array(counts[i] ?? 0));
  const next = new Int32Array(keys.length);
  for (let position = 0; position < source.length; position += 1) {
    const owner = owners[position] as number;
    const own = positions[owner];
    if (own === undefined) continue;
    own[next[owner] as number] = position;
    next[owner] = (next[owner] as number) + 1;
  }
  return new Map(keys.map((key, i) => [key, positions[i] ?? new Int32Array(0)]));
}
