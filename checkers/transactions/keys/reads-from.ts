/**
 * Finds the write that each operation has read from. With unique values there is only one. Otherwise a choice or a guess names it, or the
 * read stays open. A write of unknown outcome has happened if it is read from. It has then found what it expected, which is a further read.
 */
import { firstIndex, getOrInsert } from '../../../src/core/index.ts';
import type { Condition } from './conditions.ts';
import type { KeyHistory, KeyOperation, Observation, Source } from './history.ts';

export type Choices = ReadonlyMap<Observation, Source>;

export interface Read {
  readonly observation: Observation;
  /** The read that shows that this one took place. Undefined if the operation's own answer shows it. */
  readonly shownBy: Read | undefined;
  source: Source | undefined;
}

export interface Happened {
  /** For an unknown outcome: the read that has seen it. */
  readonly shownBy: Read | undefined;
  readonly reads: Read[];
}

export class ReadsFrom {
  readonly history: KeyHistory;
  readonly happened: Map<KeyOperation, Happened> = new Map();
  /** The choices and guesses that were used. */
  readonly choices: Map<Observation, Source> = new Map();
  /** Reads with several sources, and no choice. */
  open: Read[] = [];
  /** A read without any source. */
  unexplained: Read | undefined;
  readonly #given: Choices;
  readonly #part: ReadonlySet<KeyOperation> | undefined;
  readonly #pending: Read[] = [];

  /** `part`: only these operations, without the reads from others. Whatever a part violates, the whole history violates too. */
  constructor(history: KeyHistory, choices: Choices, part?: readonly KeyOperation[]) {
    this.history = history;
    this.#given = choices;
    this.#part = part === undefined ? undefined : new Set(part);
    for (const operation of part ?? history.operations) {
      if (!operation.isUnknown) this.#include(operation, undefined);
      this.#resolvePending();
    }
  }

  /** Gives each open read the source that demands least: the write that its session has seen last, or else the first one after that. */
  guess(): void {
    const open = new Set(this.open.splice(0));
    const lastSeen = new Map<string, KeyOperation>();
    for (const operation of this.history.operations) {
      const { process, key, change } = operation;
      const session = `${process} ${key.name}`;
      const reads = this.happened.get(operation)?.reads ?? [];
      for (const read of reads) {
        const known = reads.find(({ source }) => source !== undefined)?.source;
        if (open.has(read)) this.#guessFor(read, known === undefined ? lastSeen.get(session) : known.write);
        if (read.source?.write !== undefined) lastSeen.set(session, read.source.write);
      }
      if (change !== undefined && !operation.isUnknown) lastSeen.set(session, operation);
    }
    for (let read = this.open.pop(); read !== undefined; read = this.open.pop()) this.#guessFor(read, undefined);
  }

  /** The operations with the readers that show their reads and outcomes. */
  withWitnesses(operations: readonly KeyOperation[]): KeyOperation[] {
    const all = new Set(operations);
    const addReaders = (first: Read | undefined): void => {
      for (let read = first; read !== undefined; read = read.shownBy) all.add(read.observation.reader);
    };
    for (const operation of operations) {
      const { shownBy, reads = [] } = this.happened.get(operation) ?? {};
      for (const read of [shownBy, ...reads]) addReaders(read);
    }
    return [...all].sort((a, b) => a.id - b.id);
  }

  #guessFor(read: Read, lastSeen: KeyOperation | undefined): void {
    const { history } = this;
    const { reader, condition } = read.observation;
    const { writes } = reader.key;
    let source = history.asSource(lastSeen, condition);
    const isPlain = (): boolean => source !== undefined && source.needs === undefined && source.write !== reader;
    const later = firstIndex(writes.length, (at) => (writes[at]?.id ?? 0) > (lastSeen?.id ?? -1));
    for (let at = later; !isPlain() && at < writes.length; at += 1)
      source = writes[at]?.isUnknown === false ? history.asSource(writes[at], condition) : undefined;
    if (!isPlain()) source = history.sourcesOf(read.observation).findLast(({ write }) => (write?.id ?? -1) < reader.id);
    source ??= history.sourcesOf(read.observation)[0];
    if (source === undefined) this.unexplained ??= read;
    else this.#settle(read, source, true);
    this.#resolvePending();
  }

  #resolvePending(): void {
    for (let read = this.#pending.pop(); read !== undefined; read = this.#pending.pop()) {
      const { sources } = read.observation;
      const chosen = this.#given.get(read.observation);
      const source = chosen ?? (sources?.length === 1 ? sources[0] : undefined);
      if (source !== undefined) this.#settle(read, source, chosen !== undefined);
      else if (sources?.length === 0) this.unexplained ??= read;
      else if (this.#part === undefined) this.open.push(read);
      else if (this.history.sourcesOf(read.observation).length === 0) this.unexplained ??= read;
    }
  }

  #settle(read: Read, source: Source, isChoice: boolean): void {
    const { write, needs } = source;
    if (write !== undefined && this.#part?.has(write) === false) return;
    read.source = source;
    if (isChoice) this.choices.set(read.observation, source);
    if (write === undefined) return;
    this.#include(write, write.isUnknown ? read : undefined);
    if (needs !== undefined) this.#observe(write, needs, read);
  }

  #include(operation: KeyOperation, shownBy: Read | undefined): void {
    if (this.happened.has(operation)) return;
    this.happened.set(operation, { shownBy, reads: [] });
    for (const condition of operation.conditions) this.#observe(operation, condition, shownBy);
  }

  #observe(reader: KeyOperation, condition: Condition, shownBy: Read | undefined): void {
    const observation = this.history.observationOf(reader, condition);
    const { reads } = getOrInsert(this.happened, reader, () => ({ shownBy, reads: [] }));
    if (reads.some((each) => each.observation === observation)) return;
    const read = { observation, shownBy, source: undefined };
    reads.push(read);
    this.#pending.push(read);
  }
}
