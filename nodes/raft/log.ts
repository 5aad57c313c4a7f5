import { type ByteReader, ByteWriter, chainHash, firstIndex } from '../../src/runtime/index.ts';
import { type Command, readValue, writeCommand, writeValue } from '../../src/state-machine/index.ts';
import { type Members, nobody, readMembers } from './members.ts';

/** The chain hash of the empty log. */
const EMPTY_LOG_HASH = '0000000000000000';

export interface LogEntry {
  readonly term: number;
  readonly command: Command;
  /** Covers the term, the command and the hash of the entry before. */
  readonly hash: string;
  /** Number of the write that makes this entry durable. It never decreases along the log. */
  readonly writeNumber: number;
  /** Bytes of the command. */
  readonly size: number;
}

/** Used only to hash and measure a command. It is empty between calls. */
const commandWriter = new ByteWriter();

/** An entry whose command is not needed: all entries up to it are in a snapshot. */
export interface LogBase {
  readonly index: number;
  readonly term: number;
  readonly hash: string;
  /** The members after this entry. */
  readonly members: Members;
}

/** Index 0 stands for the empty log, of term 0. */
export function emptyBase(members: Members): LogBase {
  return { index: 0, term: 0, hash: EMPTY_LOG_HASH, members };
}

export function writeBase(writer: ByteWriter, { index, term, hash, members }: LogBase): void {
  writer.count(index);
  writer.count(term);
  writer.text(hash);
  const { voters, formerVoters, learners } = members;
  writer.count(members.index);
  writeValue(writer, { voters, formerVoters, learners });
}

/** Marks the reader as failed if the members are malformed. */
export function readBase(reader: ByteReader): LogBase {
  const index = reader.count();
  const term = reader.count();
  const hash = reader.text();
  const membersIndex = reader.count();
  const members = readMembers(readValue(reader), membersIndex);
  if (members === undefined) reader.failed = true;
  return { index, term, hash, members: members ?? nobody };
}

/** The replicated log in memory: the entries after its base. Indexes start at 1. */
export class RaftLog {
  #base: LogBase;
  /** Number of the write that makes the base durable. */
  #baseWrite = 0;
  readonly #entries: LogEntry[] = [];
  #bytes = 0;
  /** The members after the base, then those of each entry that changes them. */
  #members: Members[];

  constructor(base: LogBase) {
    this.#base = base;
    this.#members = [base.members];
  }

  /** The members that the newest entry about them decides. */
  get members(): Members {
    return this.#members.at(-1) ?? this.#base.members;
  }

  /** The members after the entry at this index, which is not before the base. */
  membersAt(index: number): Members {
    return this.#members.findLast((members) => members.index <= index) ?? this.#base.members;
  }

  /** Whether `members` and `membersAt` agree with the base and the entries. This reads the whole log. */
  hasMembersOfEntries(): boolean {
    const { index: baseIndex, members: first } = this.#base;
    const indexes = [first.index];
    for (const [i, { command }] of this.#entries.entries())
      if (command.kind === 'protocol' && readMembers(command.value, 0) !== undefined) indexes.push(baseIndex + 1 + i);
    return (
      first.index <= baseIndex && indexes.length === this.#members.length && this.#members.every(({ index }, i) => index === indexes[i])
    );
  }

  /** The newest entry that was removed because a snapshot contains it. */
  get base(): LogBase {
    return this.#base;
  }

  get lastIndex(): number {
    return this.#base.index + this.#entries.length;
  }

  get lastTerm(): number {
    return this.termAt(this.lastIndex);
  }

  get lastHash(): string {
    return this.hashAt(this.lastIndex);
  }

  /** Bytes of all commands. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The last entries, for the node's status: without values, which may be large. */
  latest(count: number): { index: number; term: number; command: string }[] {
    const first = Math.max(this.#base.index, this.lastIndex - count) + 1;
    return this.batch(first, count, Number.POSITIVE_INFINITY).map(({ term, command }, i) => ({
      index: first + i,
      term,
      command: 'key' in command ? `${command.kind} ${command.key}` : command.kind,
    }));
  }

  entryAt(index: number): LogEntry {
    const entry = this.#entries[index - this.#base.index - 1];
    if (entry === undefined) throw new RangeError(`the log has entries ${this.#base.index + 1} to ${this.lastIndex}, not ${index}`);
    return entry;
  }

  /** Whether the term and the hash at this index are known. */
  has(index: number): boolean {
    return index >= this.#base.index && index <= this.lastIndex;
  }

  termAt(index: number): number {
    return index === this.#base.index ? this.#base.term : this.entryAt(index).term;
  }

  hashAt(index: number): string {
    return index === this.#base.index ? this.#base.hash : this.entryAt(index).hash;
  }

  /** Number of the write that makes the log durable up to this index; 0 if it already is. */
  writeOf(index: number): number {
    return index <= this.#base.index ? this.#baseWrite : this.entryAt(index).writeNumber;
  }

  /** Puts one entry at the end. */
  push(term: number, command: Command, writeNumber: number): LogEntry {
    writeCommand(commandWriter, command);
    const size = commandWriter.length;
    const hash = chainHash(this.lastHash, term, commandWriter.written());
    commandWriter.drop();
    const entry = { term, command, hash, writeNumber, size };
    this.#entries.push(entry);
    this.#bytes += size;
    const members = command.kind === 'protocol' ? readMembers(command.value, this.lastIndex) : undefined;
    if (members !== undefined) this.#members.push(members);
    return entry;
  }

  /** Removes the entries from this index on, and returns them. */
  removeFrom(index: number): readonly LogEntry[] {
    const removed = this.#entries.splice(index - this.#base.index - 1);
    for (const entry of removed) this.#bytes -= entry.size;
    if (this.members.index >= index) this.#members = this.#members.filter((members) => members.index < index);
    return removed;
  }

  /** Removes the entries up to this index, which a snapshot contains. This write replaces them on disk. */
  compactTo(index: number, writeNumber: number): void {
    const base = { index, term: this.termAt(index), hash: this.hashAt(index), members: this.membersAt(index) };
    for (const entry of this.#entries.splice(0, index - this.#base.index)) this.#bytes -= entry.size;
    this.#members = [base.members, ...this.#members.filter((members) => members.index > index)];
    this.#base = base;
    this.#baseWrite = writeNumber;
  }

  /** Removes all entries: the log continues after those of a snapshot. */
  replaceBy(base: LogBase, writeNumber: number): void {
    this.#entries.length = 0;
    this.#bytes = 0;
    this.#members = [base.members];
    this.#base = base;
    this.#baseWrite = writeNumber;
  }

  /** At most `maxCount` entries from `fromIndex` on, and no more than `maxBytes` of commands unless the first alone is larger. */
  batch(fromIndex: number, maxCount: number, maxBytes: number): LogEntry[] {
    const batch: LogEntry[] = [];
    let bytes = 0;
    for (let index = fromIndex; index <= this.lastIndex && batch.length < maxCount; index += 1) {
      const entry = this.entryAt(index);
      bytes += entry.size;
      if (bytes > maxBytes && batch.length > 0) break;
      batch.push(entry);
    }
    return batch;
  }

  /** The last index whose entry is of this term or an earlier one; that of the base if none is. */
  lastIndexOfTermAtMost(term: number): number {
    const base = this.#base.index;
    return base + firstIndex(this.lastIndex - base, (i) => this.termAt(base + i + 1) > term);
  }

  /** The first index whose entry is of the same term as the one at `index`. */
  firstIndexOfTermAt(index: number): number {
    return this.lastIndexOfTermAtMost(this.termAt(index) - 1) + 1;
  }

  /** The last index, from `from` on, whose write number is at most this. */
  lastIndexWrittenBy(writeNumber: number, from: number): number {
    let index = Math.max(from, this.#base.index);
    while (index < this.lastIndex && this.entryAt(index + 1).writeNumber <= writeNumber) index += 1;
    return index;
  }
}
