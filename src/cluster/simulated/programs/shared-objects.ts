/**
 * Node's classes and settings exist once, and all simulated processes share them. What a process changes in them, like a method that a
 * tracing library wraps, applies only during its own steps. Whatever remains is undone after the run.
 */
import buffer from 'node:buffer';
import { EventEmitter } from 'node:events';
import { createRequire } from 'node:module';
import net from 'node:net';
import { getDefaultHighWaterMark, setDefaultHighWaterMark } from 'node:stream';
import { inspect } from 'node:util';
import { lazily } from './refusals.ts';

/** The own members of an object. */
interface Members {
  readonly keys: readonly (string | symbol)[];
  readonly descriptors: readonly PropertyDescriptor[];
}

interface Change {
  readonly owner: object;
  readonly key: string | symbol;
  readonly shared: PropertyDescriptor | undefined;
  own: PropertyDescriptor | undefined;
}

type Setting = readonly [get: () => unknown, set: (value: never) => unknown];

const requireReal = createRequire(import.meta.url);
const originals = new Map<object, Members>();
/** The members that all processes of the current run share, where they are not the original ones. */
const ofThisRun = new Map<object, Members>();

const property = (owner: object, key: string): Setting => [() => Reflect.get(owner, key), (value) => Reflect.set(owner, key, value)];

/** What Node keeps in variables of its modules. */
const settings: readonly Setting[] = [
  [() => EventEmitter.defaultMaxListeners, (value) => Reflect.set(EventEmitter, 'defaultMaxListeners', value)],
  property(buffer, 'INSPECT_MAX_BYTES'),
  [() => getDefaultHighWaterMark(false), (value) => setDefaultHighWaterMark(false, value)],
  [() => getDefaultHighWaterMark(true), (value) => setDefaultHighWaterMark(true, value)],
  [net.getDefaultAutoSelectFamily, net.setDefaultAutoSelectFamily],
  [net.getDefaultAutoSelectFamilyAttemptTimeout, net.setDefaultAutoSelectFamilyAttemptTimeout],
];
let sharedSettings: readonly unknown[] = settings.map(([get]) => get());

for (const object of [inspect.defaultOptions, inspect.styles, inspect.colors]) remembered(object);

/** A built-in module of the real Node. */
export function realModule(name: string): object {
  return requireReal(`node:${name}`);
}

export function sharedGlobal(name: string): unknown {
  return remembered(Reflect.get(globalThis, name));
}

/** A real module for one process. Unless it is a function, it is a copy, whose members the program may replace. */
export function sharedModule(name: string, own: object = {}): object {
  const real = realModule(name);
  if (typeof real === 'function') return remembered(real);
  const copy = {};
  for (const [key, { value, get, enumerable }] of Object.entries(Object.getOwnPropertyDescriptors(real))) {
    if (get === undefined) Reflect.set(copy, key, remembered(value));
    else lazily(copy, key, () => remembered(Reflect.get(real, key)), enumerable);
  }
  return Object.defineProperties(copy, Object.getOwnPropertyDescriptors(own));
}

/** Notes the members of a table, or those of a class, its prototype, its base and the classes that it holds. */
export function remembered<T>(value: T): T {
  const isTable = typeof value === 'object' && value !== null && [Object.prototype, Array.prototype].includes(Object.getPrototypeOf(value));
  const isClass = typeof value === 'function' && value.prototype !== undefined;
  if (!(isTable || isClass) || originals.has(value as object) || Object.isFrozen(value)) return value;
  const members = snapshotMembers(value as object);
  originals.set(value as object, members);
  if (typeof value !== 'function') return value;
  // The prototype of a plain function is of no use to anybody.
  const { name, prototype } = Object(value);
  if (!/^[a-z]/.test(name)) originals.set(prototype, snapshotMembers(prototype));
  for (const { value: member } of members.descriptors) if (typeof member === 'function') remembered(member);
  if (!(Object.getPrototypeOf(value).name in globalThis)) remembered(Object.getPrototypeOf(value));
  return value;
}

/** Before a run. */
export function noteSharedSettings(): void {
  sharedSettings = settings.map(([get]) => get());
}

/** After a run. */
export function restoreSharedObjects(): void {
  ofThisRun.clear();
  for (const [owner, members] of originals) for (const { key, shared } of changesOf(owner, members)) put(owner, key, shared);
  for (const [index, [, set]] of settings.entries()) set(sharedSettings[index] as never);
}

/**
 * What one process has changed. Comparing all members takes too long for every step, so it is done in the steps that load a module, which is
 * when libraries install their patches.
 */
export class OwnChanges {
  readonly #changes: Change[] = [];
  readonly #settings = new Map<number, unknown>();
  #isWatching = false;

  beginStep(): void {
    for (const { owner, key, own } of this.#changes) put(owner, key, own);
    if (this.#settings.size > 0) for (const [index, value] of this.#settings) settings[index]?.[1](value as never);
  }

  /** Changes from now to the end of the step are this process's. */
  watch(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    for (const { owner, key, own } of this.#newChanges()) ofThisRun.set(owner, withMember(sharedMembersOf(owner), key, own));
  }

  endStep(): void {
    if (this.#isWatching) this.#changes.push(...this.#newChanges());
    this.#isWatching = false;
    for (const change of this.#changes) {
      change.own = Reflect.getOwnPropertyDescriptor(change.owner, change.key);
      put(change.owner, change.key, change.shared);
    }
    for (let index = 0; index < settings.length; index += 1) {
      const setting = settings[index] as Setting;
      const value = setting[0]();
      if (value === sharedSettings[index] && this.#settings.size === 0) continue;
      this.#settings.set(index, value);
      setting[1](sharedSettings[index] as never);
    }
  }

  #newChanges(): Change[] {
    const found: Change[] = [];
    for (const owner of originals.keys()) found.push(...changesOf(owner, sharedMembersOf(owner)));
    return found.filter(({ owner, key }) => !this.#changes.some((known) => known.owner === owner && known.key === key));
  }
}

function sharedMembersOf(owner: object): Members {
  return ofThisRun.get(owner) ?? (originals.get(owner) as Members);
}

function snapshotMembers(owner: object): Members {
  const keys = Reflect.ownKeys(owner);
  return { keys, descriptors: keys.map((key) => Reflect.getOwnPropertyDescriptor(owner, key) as PropertyDescriptor) };
}

function withMember({ keys, descriptors }: Members, key: string | symbol, member: PropertyDescriptor | undefined): Members {
  const others = { keys: keys.filter((each) => each !== key), descriptors: descriptors.filter((_, index) => keys[index] !== key) };
  return member === undefined ? others : { keys: [...others.keys, key], descriptors: [...others.descriptors, member] };
}

function changesOf(owner: object, { keys, descriptors }: Members): Change[] {
  const changes: Change[] = [];
  let removed = 0;
  for (let index = 0; index < keys.length; index += 1) {
    const key = keys[index] as string | symbol;
    const shared = descriptors[index] as PropertyDescriptor;
    if (shared.configurable !== true && shared.writable !== true) continue;
    const own = Reflect.getOwnPropertyDescriptor(owner, key);
    if (own === undefined) removed += 1;
    if (own === undefined || !Object.is(own.value, shared.value) || own.get !== shared.get) changes.push({ owner, key, shared, own });
  }
  const present = Reflect.ownKeys(owner);
  if (present.length + removed === keys.length) return changes;
  for (const key of present)
    if (!keys.includes(key)) changes.push({ owner, key, shared: undefined, own: Reflect.getOwnPropertyDescriptor(owner, key) });
  return changes;
}

function put(owner: object, key: string | symbol, member: PropertyDescriptor | undefined): void {
  if (member === undefined) Reflect.deleteProperty(owner, key);
  else Reflect.defineProperty(owner, key, member);
}
