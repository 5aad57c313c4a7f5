/**
 * The state of a data group. Every step of a move is an entry in the log of one of its two groups, so any new leader can continue it:
 *
 * 1. `enter`: each group enters the configuration. The source stops serving the ranges that it loses, so their keys no longer change.
 * 2. `chunk`: the target stores these keys and the source's sessions, chunk by chunk. With the last chunk it begins to serve the ranges.
 * 3. `delete`: the source deletes its copy, after the target has committed the last chunk.
 *
 * A group enters the next configuration only when all its moves of the current one are complete.
 */
import { chainHash, isJsonObject, type Json } from '../../src/runtime/index.ts';
import { type ClientCommand, JsonMap, KeyValueStore, type StateMachine, type WriteResult } from '../../src/state-machine/index.ts';
import type { Chunk, Item, Move } from './messages.ts';
import { proposedIn, type Report } from './replica.ts';
import { type Configuration, emptyConfiguration, RingChange, ringPosition } from './ring.ts';
import type { Rules } from './rules.ts';

export type ShardCommand =
  | { readonly type: 'write'; readonly command: ClientCommand }
  | { readonly type: 'enter'; readonly after: number; readonly configuration: Configuration }
  | Chunk
  | (Move & { readonly type: 'delete' });

type Progress = {
  readonly configuration: Configuration;
  /** The sources of incomplete moves, each with the name of the last item that is stored. */
  readonly incoming: Readonly<Record<string, string>>;
  /** The targets of moves whose keys are not deleted yet. */
  readonly outgoing: readonly string[];
};

type Session = { readonly sequence: number; readonly result: WriteResult };

/** Maximum length of a value or a result as JSON. A chunk with such an item still fits into one message. */
export const MAX_ITEM_LENGTH: number = 256 * 1024;
/** A group with so many sessions refuses new ones. Those of a move are always taken. */
const MAX_SESSIONS = 100_000;

/** The letters in front of the names of items, in chunks and snapshots. */
const KEY = 'k';
const SESSION = 's';
const PROGRESS = 'p';

export class Shard implements StateMachine {
  readonly #group: string;
  readonly #rules: Rules;
  readonly #report: Report;
  readonly #values = new JsonMap();
  /** Each `Session` as text, because its result may be nested more deeply than a snapshot allows. */
  readonly #sessions = new JsonMap();
  #progress: Progress = { configuration: emptyConfiguration, incoming: {}, outgoing: [] };
  #progressHash = '';
  #change = new RingChange(emptyConfiguration);

  constructor(group: string, rules: Rules, report: Report) {
    this.#group = group;
    this.#rules = rules;
    this.#report = report;
    this.#setProgress(this.#progress);
  }

  get size(): number {
    return this.#values.size;
  }

  get hash(): string {
    return chainHash(this.#values.hash, this.#sessions.hash, this.#progressHash);
  }

  get progress(): Progress {
    return this.#progress;
  }

  get isMoving(): boolean {
    return this.#progress.outgoing.length > 0 || Object.keys(this.#progress.incoming).length > 0;
  }

  /** Why this group does not serve the key now; undefined if it does. */
  refusalOf(key: string): 'wrong-group' | 'range-moving' | undefined {
    const position = ringPosition(key);
    const source = this.#change.before.ownerAt(position) ?? '';
    const owner = this.#change.after.ownerAt(position) ?? '';
    if (owner === this.#group) return Object.hasOwn(this.#progress.incoming, source) ? 'range-moving' : undefined;
    const hasCopy = source === this.#group && this.#progress.outgoing.includes(owner);
    return hasCopy && this.#rules.servesUntilDeleted ? undefined : 'wrong-group';
  }

  /** Returns `{ value }` or `{ error }`. */
  read(key: string): Json {
    const error = this.refusalOf(key);
    if (error !== undefined) return { error };
    this.#report('range-read', { config: this.#progress.configuration.number, key, position: ringPosition(key) });
    return { value: this.#values.get(key) };
  }

  apply(entry: ClientCommand): WriteResult {
    const command = proposedIn<ShardCommand>(entry);
    switch (command.type) {
      case 'write':
        return this.#write(command.command);
      case 'enter':
        return this.#enter(command);
      case 'chunk':
        return this.#store(command);
      case 'delete':
        return this.#delete(command);
    }
  }

  /**
   * The names of the items that go to this target, in order. All sessions go along: an old write to a moving key may be repeated even after
   * its client has written other keys.
   */
  namesFor(target: string): string[] {
    const sessions = this.#rules.movesSessions ? [...this.#sessions.keys()] : [];
    return [...this.#keysFor(target).map((key) => KEY + key), ...sessions.map((session) => SESSION + session)].sort();
  }

  item(name: string): Item {
    return [name, (name.startsWith(KEY) ? this.#values : this.#sessions).get(name.slice(1))];
  }

  items(): Iterable<Item> {
    return prefixed([KEY, this.#values.snapshot()], [SESSION, this.#sessions.snapshot()], [PROGRESS, [['', this.#progress]]]);
  }

  /** Of two records of a session, that of the later write stays. */
  load(name: string, value: Json): void {
    const rest = name.slice(1);
    if (name === PROGRESS) this.#setProgress(value as Progress);
    else if (name.startsWith(KEY)) this.#values.set(rest, value);
    else if (JSON.parse(String(value)).sequence > (this.#session(rest)?.sequence ?? 0)) this.#sessions.set(rest, value);
  }

  /** A refusal because of the ring is not remembered in the session: the client repeats the write at the owner. */
  #write(command: ClientCommand): WriteResult {
    const { by } = command;
    const keys = touchedKeys(command);
    const refusals = this.#rules.checksOwnerAtApply ? keys.map((key) => this.refusalOf(key)) : [];
    if (refusals[0] !== undefined) return { ok: false, error: refusals[0] };
    // Before the other keys count: a repeated transaction may have been applied while all its keys were in one group.
    const last = by === null ? undefined : this.#session(by.session);
    if (by !== null && last !== undefined && by.sequence <= last.sequence)
      return by.sequence === last.sequence ? last.result : { ok: false, error: 'stale-sequence' };
    if (refusals.includes('wrong-group')) return { ok: false, error: 'several-groups' };
    if (refusals.includes('range-moving')) return { ok: false, error: 'range-moving' };
    if (by !== null && last === undefined && this.#sessions.size >= MAX_SESSIONS) return { ok: false, error: 'too-many-sessions' };
    const result = this.#carryOut(command, keys);
    if (by !== null) this.#sessions.set(by.session, JSON.stringify({ sequence: by.sequence, result }));
    const config = this.#progress.configuration.number;
    for (const key of keys) this.#report('range-write', { config, key, position: ringPosition(key), ...by });
    return result;
  }

  /** The store of the Raft node applies the command to a copy of its keys. The copy is kept if no value has grown too long. */
  #carryOut(command: ClientCommand, keys: readonly string[]): WriteResult {
    const copy = new KeyValueStore();
    for (const key of keys) copy.load(key, this.#values.get(key));
    const result = copy.apply(command);
    const items = [result, ...keys.map((key) => copy.read(key))];
    if (items.some((item) => JSON.stringify(item).length > MAX_ITEM_LENGTH)) return { ok: false, error: 'too-large' };
    for (const key of keys) this.#values.set(key, copy.read(key));
    return result;
  }

  #enter({ after, configuration }: Extract<ShardCommand, { type: 'enter' }>): WriteResult {
    if (after !== this.#progress.configuration.number || this.isMoving) return done;
    this.#setProgress({ ...this.#progress, configuration });
    const { sources, targets } = this.#change.movesOf(this.#group);
    this.#setProgress({ configuration, incoming: Object.fromEntries(sources.map((source) => [source, ''])), outgoing: targets });
    this.#report('range-enter', { config: configuration.number });
    return done;
  }

  /** Only the chunk that follows the stored items counts. The result is `upTo` for the reply. */
  #store({ config, source, after, items, isLast }: Chunk): WriteResult {
    const { configuration, incoming } = this.#progress;
    if (config > configuration.number) return { ok: true, value: '' };
    const { [source]: stored, ...others } = incoming;
    const isComplete = config < configuration.number || stored === undefined;
    if (isComplete ? !this.#rules.storesLateChunks : after !== stored) return { ok: true, value: isComplete ? null : stored };
    for (const [name, value] of items) this.load(name, value);
    const keys = items.flatMap(([name]) => (name.startsWith(KEY) ? [name.slice(1)] : []));
    this.#report('range-chunk', { config, source, keys, isLast });
    if (isComplete) return done;
    const upTo = items.at(-1)?.[0] ?? after;
    this.#setProgress({ ...this.#progress, incoming: isLast ? others : { ...incoming, [source]: upTo } });
    return { ok: true, value: isLast ? null : upTo };
  }

  #delete({ config, target }: Move): WriteResult {
    const { configuration, outgoing } = this.#progress;
    if (config !== configuration.number || !outgoing.includes(target)) return done;
    for (const key of this.#keysFor(target)) this.#values.set(key, null);
    this.#setProgress({ ...this.#progress, outgoing: outgoing.filter((other) => other !== target) });
    this.#report('range-delete', { config, target });
    return done;
  }

  #keysFor(target: string): string[] {
    return [...this.#values.keys()].filter((key) => this.#change.after.ownerAt(ringPosition(key)) === target);
  }

  #session(name: string): Session | undefined {
    const text = this.#sessions.get(name);
    return text === null ? undefined : JSON.parse(String(text));
  }

  #setProgress(progress: Progress): void {
    if (progress.configuration !== this.#progress.configuration) this.#change = new RingChange(progress.configuration);
    this.#progress = progress;
    this.#progressHash = chainHash('', JSON.stringify(progress));
  }
}

const done: WriteResult = { ok: true, value: null };

/** The keys that a command touches; the first one decides its group. Locks have none, because their tokens and leases cannot move. */
export function touchedKeys(command: ClientCommand): string[] {
  switch (command.kind) {
    case 'txn':
      return [...new Set([...command.txn.if, ...command.txn.do].map(({ key }) => key))];
    case 'custom': {
      const key = isJsonObject(command.value) ? command.value['key'] : undefined;
      return typeof key === 'string' && key !== '' ? [key] : [];
    }
    case 'acquire':
    case 'renew':
    case 'release':
      return [];
    default:
      return [command.key];
  }
}

function* prefixed(...parts: readonly (readonly [letter: string, items: Iterable<Item>])[]): Generator<Item> {
  for (const [letter, items] of parts) for (const [name, value] of items) yield [letter + name, value];
}
