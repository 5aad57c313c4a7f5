/** Reads etcd's write-ahead log: frames of a length and a protobuf record, each with the CRC-32C of all data so far. */

import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeLog } from '../../../src/core/index.ts';

const recordTypes = { entry: 2, state: 3, crc: 4, snapshot: 5 };

/** The Raft log in the folder `member/wal`, up to the first record that is torn. Undefined if there is no such folder. */
export function readWal(folder: string): NodeLog | undefined {
  if (!existsSync(folder)) return undefined;
  const files = readdirSync(folder).filter((name) => name.endsWith('.wal'));
  const entries: NodeLog['entries'][number][] = [];
  let committed = 0;
  for (const { type, data } of recordsIn(files.sort().map((name) => join(folder, name)))) {
    const fields = decodeProtobufFields(data) ?? new Map();
    if (type === recordTypes.state) committed = numberIn(fields, 3);
    if (type === recordTypes.snapshot) {
      // A leader's snapshot replaces a log that lacks its last entry.
      const index = numberIn(fields, 1);
      const term = numberIn(fields, 2);
      if (!entries.some((entry) => entry.index === index && entry.term === term)) entries.length = 0;
    }
    if (type !== recordTypes.entry) continue;
    const index = numberIn(fields, 3);
    while ((entries.at(-1)?.index ?? 0) >= Math.max(index, 1)) entries.pop();
    const digest = createHash('sha256').update(bytesIn(fields, 4)).digest('hex').slice(0, 16);
    entries.push({ index, term: numberIn(fields, 2), digest });
  }
  return { entries, committed };
}

function* recordsIn(files: readonly string[]): Generator<{ type: number; data: Uint8Array }> {
  let crc = 0;
  for (const file of files) {
    const bytes = readFileSync(file);
    for (let at = 0; at + 8 <= bytes.length; ) {
      const length = bytes.readUInt32LE(at);
      // The rest of the file is allocated but not written.
      if (length === 0) break;
      const fields = decodeProtobufFields(bytes.subarray(at + 8, at + 8 + length));
      if (fields === undefined) return;
      const type = numberIn(fields, 1);
      const data = bytesIn(fields, 3);
      crc = type === recordTypes.crc ? numberIn(fields, 2) : crc32c(data, crc);
      if (crc !== numberIn(fields, 2)) return;
      yield { type, data };
      at += 8 + Math.ceil(length / 8) * 8;
    }
  }
}

type Fields = ReadonlyMap<number, number | Uint8Array>;

/** The varints and byte strings of a protobuf message, by their numbers. Undefined if it has anything else, or ends early. */
function decodeProtobufFields(bytes: Uint8Array): Fields | undefined {
  const fields = new Map<number, number | Uint8Array>();
  let at = 0;
  const varint = (): number => {
    let value = 0;
    for (let weight = 1, byte = 0x80; byte >= 0x80; weight *= 0x80) {
      byte = bytes[at] ?? 0;
      at += 1;
      value += (byte & 0x7f) * weight;
    }
    return value;
  };
  while (at < bytes.length) {
    const key = varint();
    const value = varint();
    const isBytes = key % 8 === 2;
    if (!isBytes && key % 8 !== 0) return undefined;
    fields.set(key >> 3, isBytes ? bytes.subarray(at, at + value) : value);
    if (isBytes) at += value;
  }
  return at === bytes.length ? fields : undefined;
}

function numberIn(fields: Fields, number: number): number {
  const value = fields.get(number);
  return typeof value === 'number' ? value : 0;
}

function bytesIn(fields: Fields, number: number): Uint8Array {
  const value = fields.get(number);
  return value instanceof Uint8Array ? value : new Uint8Array();
}

/** Node has only the IEEE polynomial. */
function crc32c(bytes: Uint8Array, previous: number): number {
  let crc = ~previous;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}
