import { describe, expect, it } from 'vitest';
import { decodeRecords, encodeRecord } from '../../src/runtime/write-ahead-log.ts';
import { WAL_FILE, type WalRecord, walCodec } from './storage.ts';

const members = { index: 0, voters: ['n1', 'n2'], formerVoters: null, learners: [] };

const records: readonly WalRecord[] = [
  { kind: 'format', version: 3, base: { index: 400, term: 6, hash: 'c'.repeat(16), members } },
  { kind: 'vote', term: 1, votedFor: 'n1' },
  {
    kind: 'entries',
    firstIndex: 1,
    entries: [
      { term: 1, command: { kind: 'noop' } },
      { term: 1, command: { kind: 'put', key: 'schlüssel', value: { a: [1, null, 'x'] }, by: { session: 's', sequence: 1 } } },
    ],
  },
  { kind: 'truncate', fromIndex: 2 },
  {
    kind: 'snapshot',
    snapshot: { index: 900, term: 7, hash: 'a'.repeat(16), members, stateHash: 'b'.repeat(16), slot: 1, partCount: 3 },
  },
];

describe('the write-ahead log', () => {
  const whole = written(records);

  it('reads what was written', () => {
    expect(decode(whole)).toEqual({ records, validBytes: whole.length });
  });

  it('removes a record that is torn at any byte', () => {
    const ends = records.map((_, i) => written(records.slice(0, i + 1)).length);
    for (let length = 0; length < whole.length; length += 1) {
      const count = ends.filter((end) => end <= length).length;
      expect(decode(whole.slice(0, length))).toEqual({ records: records.slice(0, count), validBytes: ends[count - 1] ?? 0 });
    }
  });

  it('refuses a misdirected record that replaced an older one of the same length', () => {
    const votes = [1, 2, 3, 4].map((term): WalRecord => ({ kind: 'vote', term, votedFor: 'n1' }));
    const file = written([records[0] as WalRecord, ...votes]);
    const length = (file.length - written(records.slice(0, 1)).length) / votes.length;
    const newest = file.length - length;
    const first = file.length - 4 * length;
    const damaged = file.slice();
    damaged.set(file.subarray(newest), first);
    damaged.fill(0, newest);
    expect(decode(damaged)).toMatchObject({ error: expect.stringContaining(`corrupt record in wal at byte ${first}`) });
  });

  it('treats zeros after the last record as a torn tail', () => {
    expect(decode(join([whole, new Uint8Array(64)]))).toEqual({ records, validBytes: whole.length });
  });

  it('refuses a damaged byte in the middle, and names the offset of the record', () => {
    const first = written(records.slice(0, 1)).length;
    const second = written(records.slice(0, 2)).length - first;
    for (let at = first; at < first + second; at += 1) {
      const damaged = whole.slice();
      damaged[at] = (damaged[at] ?? 0) ^ 0x40;
      expect(decode(damaged)).toMatchObject({ error: expect.stringContaining(`corrupt record in wal at byte ${first}`) });
    }
  });
});

function decode(bytes: Uint8Array): unknown {
  return decodeRecords(WAL_FILE, walCodec, bytes);
}

/** A file that these records were appended to, one after the other. */
function written(list: readonly WalRecord[]): Uint8Array {
  let file: Uint8Array = new Uint8Array();
  for (const record of list) file = join([file, encodeRecord(walCodec, record, file.length)]);
  return file;
}

function join(parts: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(parts.flatMap((part) => [...part]));
}
