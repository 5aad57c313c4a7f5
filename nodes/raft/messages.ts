import { ByteReader, ByteWriter, type JsonObject, type MessageCodec } from '../../src/runtime/index.ts';
import { type Command, readCommand, writeCommand } from '../../src/state-machine/index.ts';
import { type LogBase, readBase, writeBase } from './log.ts';
import { readMembers } from './members.ts';

/**
 * The messages between nodes. `term` is the sender's, except that a pre-vote carries the term in which the sender wants to be a candidate.
 */
export type Message =
  | { type: 'pre-vote'; term: number; lastIndex: number; lastTerm: number }
  /** `transfer`: the leader itself asked for this election, so nobody protects it. */
  | { type: 'vote'; term: number; lastIndex: number; lastTerm: number; transfer: boolean }
  /** The leader asks a follower, which has its whole log, to replace it at once. */
  | { type: 'timeout-now'; term: number }
  /** A refusal carries the sender's term, a granted pre-vote the requested term. */
  | { type: 'pre-vote-reply' | 'vote-reply'; term: number; granted: boolean }
  | AppendMessage
  | AppendReply
  /** A follower asks the leader for a read index; `id` is new for each request. */
  | { type: 'read-index'; term: number; id: string }
  | { type: 'read-index-reply'; term: number; id: string; readIndex: number | null }
  | SnapshotMessage
  | SnapshotReply;

export interface AppendMessage {
  type: 'append';
  term: number;
  previousIndex: number;
  previousTerm: number;
  entries: readonly WireEntry[];
  commitIndex: number;
  /** Number of the leader's round of messages in this term. Replies repeat it, which proves that the node led when the round began. */
  round: number;
}

export interface AppendReply {
  type: 'append-reply';
  term: number;
  success: boolean;
  /** Success: the follower has the leader's log durably up to this index. Refusal: 0. */
  matchIndex: number;
  /** The append's `previousIndex`, so that the leader recognizes a late refusal. */
  previousIndex: number;
  /** Refusal: the term at previousIndex (null: the log is shorter) and the first index of that term, or one past the end. */
  conflictTerm: number | null;
  conflictIndex: number;
  round: number;
}

/** One part of the leader's snapshot, for a follower that lacks entries which the leader no longer has. */
export interface SnapshotMessage {
  type: 'snapshot';
  term: number;
  /** The newest entry in the snapshot. */
  last: LogBase;
  stateHash: string;
  /** Counts from 1. */
  part: number;
  partCount: number;
  bytes: Uint8Array;
}

export interface SnapshotReply {
  type: 'snapshot-reply';
  term: number;
  /** Index of the snapshot that this answers. */
  index: number;
  /** The part that the follower needs next. */
  nextPart: number;
  /** The follower has the leader's log durably up to this index; 0 until the snapshot is complete. */
  matchIndex: number;
}

export interface WireEntry {
  readonly term: number;
  readonly command: Command;
}

/** The byte that a message begins with. */
const types = {
  'pre-vote': 1,
  vote: 2,
  'pre-vote-reply': 3,
  'vote-reply': 4,
  append: 5,
  'append-reply': 6,
  'read-index': 7,
  'read-index-reply': 8,
  snapshot: 9,
  'snapshot-reply': 10,
  'timeout-now': 11,
} as const;

export const messageTypes: readonly string[] = Object.keys(types);

/** Maximum length of a read's id, like `n2:1:17`. */
const MAX_READ_ID_LENGTH = 256;

/**
 * Encodes messages as compact bytes: the type, then numbers, flags and texts in a fixed order. JSON took a third of a simulated run.
 * `decode` returns undefined for bytes that no correct node sends.
 */
export const messageCodec: MessageCodec<Message> = { encode, decode, describe };

const writer = new ByteWriter();

function encode(message: Message): Uint8Array {
  try {
    write(message);
    return writer.take();
  } finally {
    // Discard a partly written message, so that it does not precede the next one.
    writer.drop();
  }
}

function write(message: Message): void {
  writer.byte(types[message.type]);
  writer.count(message.term);
  switch (message.type) {
    case 'pre-vote':
      writer.count(message.lastIndex);
      return writer.count(message.lastTerm);
    case 'vote':
      writer.count(message.lastIndex);
      writer.count(message.lastTerm);
      return writeFlag(message.transfer);
    case 'timeout-now':
      return;
    case 'pre-vote-reply':
    case 'vote-reply':
      return writeFlag(message.granted);
    case 'append':
      writer.count(message.previousIndex);
      writer.count(message.previousTerm);
      writer.count(message.commitIndex);
      writer.count(message.round);
      return writeEntries(writer, message.entries);
    case 'append-reply':
      writeFlag(message.success);
      writer.count(message.matchIndex);
      writer.count(message.previousIndex);
      writeOrNull(message.conflictTerm);
      writer.count(message.conflictIndex);
      return writer.count(message.round);
    case 'read-index':
      return writer.text(message.id);
    case 'read-index-reply':
      writer.text(message.id);
      return writeOrNull(message.readIndex);
    case 'snapshot':
      writeBase(writer, message.last);
      writer.text(message.stateHash);
      writer.count(message.part);
      writer.count(message.partCount);
      return writer.bytes(message.bytes);
    case 'snapshot-reply':
      writer.count(message.index);
      writer.count(message.nextPart);
      return writer.count(message.matchIndex);
  }
}

/** Encodes entries for messages and for the disk. */
export function writeEntries(into: ByteWriter, entries: readonly WireEntry[]): void {
  into.count(entries.length);
  for (const { term, command } of entries) {
    into.count(term);
    writeCommand(into, command);
  }
}

function writeFlag(flag: boolean): void {
  writer.byte(flag ? 1 : 0);
}

/** Writes the number plus one, or 0 for null. */
function writeOrNull(value: number | null): void {
  writer.count(value === null ? 0 : value + 1);
}

function decode(bytes: Uint8Array): Message | undefined {
  const reader = new ByteReader(bytes);
  const message = read(reader);
  return reader.done ? message : undefined;
}

function read(reader: ByteReader): Message | undefined {
  const type = reader.byte();
  const term = reader.count();
  switch (type) {
    case types['pre-vote']:
      return { type: 'pre-vote', term, lastIndex: reader.count(), lastTerm: reader.count() };
    case types.vote:
      return { type: 'vote', term, lastIndex: reader.count(), lastTerm: reader.count(), transfer: readFlag(reader) };
    case types['timeout-now']:
      return { type: 'timeout-now', term };
    case types['pre-vote-reply']:
      return { type: 'pre-vote-reply', term, granted: readFlag(reader) };
    case types['vote-reply']:
      return { type: 'vote-reply', term, granted: readFlag(reader) };
    case types.append:
      return readAppend(reader, term);
    case types['append-reply']:
      return readAppendReply(reader, term);
    case types['read-index']:
      return { type: 'read-index', term, id: readId(reader) };
    case types['read-index-reply']:
      return { type: 'read-index-reply', term, id: readId(reader), readIndex: readOrNull(reader) };
    case types.snapshot: {
      const last = readBase(reader);
      const stateHash = reader.text();
      const part = reader.count();
      const partCount = reader.count();
      const bytes = reader.bytes();
      // No entry is newer than its leader, and parts count from 1.
      if (last.term > term || part < 1 || part > partCount) return undefined;
      return { type: 'snapshot', term, last, stateHash, part, partCount, bytes };
    }
    case types['snapshot-reply']:
      return { type: 'snapshot-reply', term, index: reader.count(), nextPart: reader.count(), matchIndex: reader.count() };
    default:
      return undefined;
  }
}

function readAppend(reader: ByteReader, term: number): AppendMessage | undefined {
  const previousIndex = reader.count();
  const previousTerm = reader.count();
  const commitIndex = reader.count();
  const round = reader.count();
  const entries = readEntries(reader);
  if (entries === undefined) return undefined;
  let lowest = previousTerm;
  for (const entry of entries) {
    // Terms never decrease along a log and never exceed the sender's term. No correct node sends a message that breaks this.
    if (entry.term < lowest || entry.term > term) return undefined;
    lowest = entry.term;
  }
  return { type: 'append', term, previousIndex, previousTerm, entries, commitIndex, round };
}

export function readEntries(reader: ByteReader): WireEntry[] | undefined {
  const entries: WireEntry[] = [];
  // If the count is too high for the bytes, the loop ends with the bytes.
  for (let left = reader.count(); left > 0 && !reader.failed; left -= 1) {
    const term = reader.count();
    const command = readCommand(reader);
    if (command === undefined || (command.kind === 'protocol' && readMembers(command.value, 1) === undefined)) return undefined;
    entries.push({ term, command });
  }
  return entries;
}

function readAppendReply(reader: ByteReader, term: number): AppendReply {
  const success = readFlag(reader);
  const matchIndex = reader.count();
  const previousIndex = reader.count();
  const conflictTerm = readOrNull(reader);
  const conflictIndex = reader.count();
  const round = reader.count();
  return { type: 'append-reply', term, success, matchIndex, previousIndex, conflictTerm, conflictIndex, round };
}

function readFlag(reader: ByteReader): boolean {
  const flag = reader.byte();
  if (flag > 1) reader.failed = true;
  return flag === 1;
}

function readOrNull(reader: ByteReader): number | null {
  const value = reader.count();
  return value === 0 ? null : value - 1;
}

function readId(reader: ByteReader): string {
  const id = reader.text();
  if (id.length === 0 || id.length > MAX_READ_ID_LENGTH) reader.failed = true;
  return id;
}

function describe(message: Message): { type: string; fields: JsonObject } {
  const { type, term } = message;
  switch (message.type) {
    case 'pre-vote':
    case 'vote':
      return { type, fields: { term, lastIndex: message.lastIndex, lastTerm: message.lastTerm } };
    case 'timeout-now':
      return { type, fields: { term } };
    case 'pre-vote-reply':
    case 'vote-reply':
      return { type, fields: { term, granted: message.granted } };
    case 'append': {
      const { previousIndex, previousTerm, entries, commitIndex, round } = message;
      return { type, fields: { term, previousIndex, previousTerm, count: entries.length, commitIndex, round } };
    }
    case 'append-reply':
      return { type, fields: { term, success: message.success, matchIndex: message.matchIndex, round: message.round } };
    case 'read-index':
      return { type, fields: { term, id: message.id } };
    case 'read-index-reply':
      return { type, fields: { term, id: message.id, readIndex: message.readIndex } };
    case 'snapshot':
      return { type, fields: { term, index: message.last.index, part: message.part, partCount: message.partCount } };
    case 'snapshot-reply': {
      const { index, nextPart, matchIndex } = message;
      return { type, fields: { term, success: matchIndex > 0, index, nextPart, matchIndex } };
    }
  }
}
