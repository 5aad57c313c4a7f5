import { ByteReader, ByteWriter, chainHash, isJsonObject, type Json, type MemberHash, SetHash } from '../runtime/index.ts';
import { type ClientCommand, type Command, isSequence, MAX_VALUE_DEPTH, readValue, writeValue } from './command.ts';
import { MAX_VALUE_LENGTH } from './json-map.ts';
import { SnapshotMap } from './snapshot-map.ts';

/**
 * The state that a protocol replicates. Every node has its own machine, and all machines apply the same commands in the same order. They
 * stay equal because `apply` depends only on the state and the command: no clock, no random number, no I/O.
 */
export interface StateMachine {
  apply(command: ClientCommand): WriteResult;
  /** Returns the value of this key, or null if there is none. Changes nothing. */
  read(key: string): Json;
  /** Equal states have equal hashes. */
  readonly hash: string;
  /** Number of items in the machine, for the node's status. */
  readonly size: number;
  /**
   * For snapshots: the items as they are now, even if commands are applied while they are read. An item may come twice. Without this and
   * `load`, a log is never compacted.
   */
  items?(): Iterable<readonly [key: string, value: Json]>;
  /** Puts an item of a snapshot into this machine, which was empty before the first item. */
  load?(key: string, value: Json): void;
}

/** The result of a write for its client. `error` is a code that the client knows, `seen` the value that a compare-and-swap found. */
export type WriteResult =
  | { readonly ok: true; readonly value: Json }
  | { readonly ok: false; readonly error: string; readonly seen?: Json };

/** Maximum number of client sessions remembered for exactly-once writes. Further sessions get `too-many-sessions`. */
export const MAX_SESSIONS = 100_000;
/** A result has values inside: at most those that a transaction has read, in a list. */
const MAX_RESULT_DEPTH: number = MAX_VALUE_DEPTH + 2;

/** A repeated write gets this instead of a result that no snapshot has room for. */
const answerTooLong: WriteResult = { ok: false, error: 'answer-too-long' };

function fitsInSnapshot(result: WriteResult): boolean {
  const value = (result.ok ? result.value : result.seen) ?? null;
  return value === null || JSON.stringify(value).length <= MAX_VALUE_LENGTH;
}

interface Session {
  readonly sequence: number;
  readonly result: WriteResult;
  readonly hash: MemberHash;
}

/**
 * The state to which a node applies its log: the machine, and the last write of each session with its result. A repeated write gets the
 * stored result and is not applied again. The state depends only on the applied log.
 */
export class ReplicatedMachine {
  readonly #machine: StateMachine;
  readonly #isDuplicate: (lastSequence: number, sequence: number) => boolean;
  readonly #sessions = new SnapshotMap<Session>();
  readonly #sessionsHash = new SetHash();

  /** `isDuplicate` returns whether a session whose last write had `lastSequence` has already sent the write with `sequence`. */
  constructor(
    machine: StateMachine,
    isDuplicate: (lastSequence: number, sequence: number) => boolean = (lastSequence, sequence) => sequence <= lastSequence,
  ) {
    this.#machine = machine;
    this.#isDuplicate = isDuplicate;
  }

  /** The machine without the sessions. */
  get inner(): StateMachine {
    return this.#machine;
  }

  get size(): number {
    return this.#machine.size;
  }

  /** Equal machines with equal sessions have equal hashes: 16 hex digits. */
  get hash(): string {
    return chainHash(this.#machine.hash, this.#sessionsHash.hex);
  }

  read(key: string): Json {
    return this.#machine.read(key);
  }

  /** The last write of a session, with its result. */
  lastOf(session: string): { readonly sequence: number; readonly result: WriteResult } | undefined {
    return this.#sessions.get(session);
  }

  /**
   * `effect` is false if the command was not applied: a command of the protocol, a repeated or outdated write, or a write of one session too
   * many.
   */
  apply(command: Command): { result: WriteResult; effect: boolean } {
    if (command.kind === 'noop' || command.kind === 'protocol') return { result: { ok: true, value: null }, effect: false };
    const { by } = command;
    if (by === null) return { result: this.#machine.apply(command), effect: true };
    const session = this.#sessions.get(by.session);
    if (session !== undefined && this.#isDuplicate(session.sequence, by.sequence)) {
      const result = by.sequence === session.sequence ? session.result : ({ ok: false, error: 'stale-sequence' } as const);
      return { result, effect: false };
    }
    if (session === undefined && this.#sessions.size >= MAX_SESSIONS)
      return { result: { ok: false, error: 'too-many-sessions' }, effect: false };
    const result = this.#machine.apply(command);
    this.#remember(by.session, by.sequence, fitsInSnapshot(result) ? result : answerTooLong);
    return { result, effect: true };
  }

  /**
   * The state as it is now, in parts of about `partBytes`, while commands are applied between the parts. Undefined if the machine supports
   * no snapshots. There is at least one part.
   */
  snapshot(partBytes: number): Iterator<Uint8Array> | undefined {
    const items = this.#machine.items?.();
    return items === undefined || this.#machine.load === undefined ? undefined : encodeParts(items, this.#sessions.snapshot(), partBytes);
  }

  /** Writes that these sessions have sent already will be applied again if they are repeated. */
  forgetSessions(): void {
    for (const session of [...this.#sessions.keys()]) {
      const known = this.#sessions.get(session);
      if (known !== undefined) this.#sessionsHash.remove(known.hash);
      this.#sessions.delete(session);
    }
  }

  /** Adds a part of a snapshot to this machine, which was empty before the first part. Returns false if the part is malformed. */
  load(part: Uint8Array): boolean {
    const reader = new ByteReader(part);
    for (;;) {
      const kind = reader.byte();
      if (kind === itemKinds.end) return reader.done;
      const name = reader.text();
      if (kind === itemKinds.session) {
        const sequence = reader.count();
        const result = readValue(reader, MAX_RESULT_DEPTH);
        if (!isSequence(sequence) || !isResult(result)) return false;
        this.#remember(name, sequence, result);
      } else {
        const value = readValue(reader);
        if (kind !== itemKinds.value || value === undefined || reader.failed) return false;
        this.#machine.load?.(name, value);
      }
    }
  }

  #remember(session: string, sequence: number, result: WriteResult): void {
    const known = this.#sessions.get(session);
    if (known !== undefined) this.#sessionsHash.remove(known.hash);
    this.#sessions.set(session, { sequence, result, hash: this.#sessionsHash.add('session', session, sequence) });
  }
}

/** The byte that an item of a snapshot begins with. The last one ends the part. */
const itemKinds = { value: 1, session: 2, end: 3 } as const;

function* encodeParts(
  items: Iterable<readonly [string, Json]>,
  sessions: Iterable<readonly [string, Session]>,
  partBytes: number,
): Generator<Uint8Array> {
  const writer = new ByteWriter();
  const end = (): Uint8Array => {
    writer.byte(itemKinds.end);
    return writer.take();
  };
  for (const [key, value] of items) {
    writer.byte(itemKinds.value);
    writer.text(key);
    writeValue(writer, value);
    if (writer.length >= partBytes) yield end();
  }
  for (const [session, { sequence, result }] of sessions) {
    writer.byte(itemKinds.session);
    writer.text(session);
    writer.count(sequence);
    writeValue(writer, result as Json);
    if (writer.length >= partBytes) yield end();
  }
  yield end();
}

function isResult(value: Json | undefined): value is Json & WriteResult {
  return (
    isJsonObject(value) &&
    (value['ok'] === true ? value['value'] !== undefined : value['ok'] === false && typeof value['error'] === 'string')
  );
}
