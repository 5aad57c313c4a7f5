import {
  chmodSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { RecordedCall, VolumeCall } from '../cluster/fuse/index.ts';
import { drawUnit, matchesOperation, patternOfFile } from '../core/index.ts';
import { folderToVolumeCalls } from './disk-state.ts';
import { PagedBytes } from './paged-bytes.ts';
import { CrashRecord } from './record.ts';
import type { Model } from './replay.ts';

const root = mkdtempSync(join(tmpdir(), 'faultline-record-'));
afterAll(() => rmSync(root, { recursive: true }));

it('stores bytes like an array, and gives equal contents one digest', () => {
  for (let seed = 1; seed <= 100; seed += 1) {
    const paged = new PagedBytes();
    let plain = Buffer.alloc(0);
    for (let step = 0; step < 20; step += 1) {
      const draw = (what: string, count: number) => Math.floor(drawUnit(seed, step, what) * count);
      const [offset = 0, size = 0] = ['offset', 'size'].map((what) =>
        draw(`${what} aligned`, 2) ? 4096 * draw(what, 4) : draw(what, 12_000),
      );
      if (draw('call', 4) === 0 || size === 0) {
        paged.setLength(offset);
        plain = Buffer.concat([plain], offset);
      } else {
        const bytes = Buffer.alloc(size, draw('byte', 3));
        paged.write(offset, bytes);
        plain = Buffer.concat([plain], Math.max(plain.length, offset + size));
        plain.set(bytes, offset);
      }
      expect(plain.subarray(size, size + offset).equals(paged.read(size, size + offset)), `seed ${seed}`).toBe(true);
    }
    const fresh = new PagedBytes();
    fresh.write(0, plain);
    expect(paged.digest()).toBe(fresh.digest());
    fresh.write(plain.length >> 1, Buffer.from([7]));
    expect(paged.digest()).not.toBe(fresh.digest());
  }
});

it('rebuilds a folder with its links, permissions, times and names that are no UTF-8', () => {
  const from = join(root, 'from');
  const to = join(root, 'to');
  const odd = (folder: string) => Buffer.concat([Buffer.from(`${folder}/`), Buffer.from([0xff])]);
  mkdirSync(join(from, 'sub'), { recursive: true });
  writeFileSync(join(from, 'sub/a'), Buffer.concat([Buffer.alloc(9000), Buffer.from('end')]), { mode: 0o640 });
  linkSync(join(from, 'sub/a'), join(from, 'b'));
  symlinkSync('sub/a', join(from, 'link'));
  writeFileSync(odd(from), 'odd');
  chmodSync(from, 0o700);
  new CrashRecord(new Map([['.', folderToVolumeCalls(from)]]), [], Buffer.alloc(0), []).stateAt(0).writeTo(to);
  const look = (folder: string) => ({
    stats: ['.', 'sub', 'b']
      .map((name) => statSync(join(folder, name)))
      .map(({ mode, nlink, mtimeMs }) => [mode, nlink, Math.round(mtimeMs / 1000)]),
    contents: [readFileSync(join(folder, 'link')), readlinkSync(join(folder, 'link')), readFileSync(odd(folder))],
  });
  expect(look(to)).toEqual(look(from));
});

it('gives a state the complete lines that were printed before the next operation', () => {
  const calls = [0, 3, 6].map(
    (printed, i): RecordedCall => ({
      disk: '.',
      printed,
      atMs: Date.now(),
      operation: { call: 'create', file: `${i}` },
      call: { type: 'create', at: { directory: 1, name: `${i}` }, mode: 0o100644, owner: { uid: 0, gid: 0 } },
    }),
  );
  const record = new CrashRecord(new Map([['.', []]]), calls, Buffer.from('a\nb c\nd\n'), []);
  expect([0, 1, 2, 3].map((point) => `${record.stateAt(point).lines}`)).toEqual(['', 'a\n', 'a\nb c\n', 'a\nb c\nd\n']);
  expect(record.stateAt(3, [{ index: 1 }], undefined, record.linesAt(1)).key).toBe(record.stateAt(1).key);
  expect(record.stateAt(3, [{ index: 2 }], undefined, record.linesAt(1)).key).not.toBe(record.stateAt(1).key);
});

it.each([{ modifiedNs: 1000n }, { uid: 7 }, { gid: 7 }])('tells the states before and after setting %o apart', (attributes) => {
  const when = { disk: '.', printed: 0, atMs: 0 };
  const sync: RecordedCall = { ...when, operation: { call: 'fsync', file: '.' }, call: { type: 'fsync', inode: 1 } };
  const change: RecordedCall = { ...when, call: { type: 'attributes', inode: 1, attributes } };
  const record = new CrashRecord(new Map([['.', []]]), [sync, change, sync], Buffer.alloc(0), []);
  expect(record.stateAt(0).key).not.toBe(record.stateAt(1).key);
  expect(record.stateAt(1).key).toBe(record.stateAt(2).key);
});

describe('a power cut that keeps the last of many unsynced changes', () => {
  const earlier = [...'abcdefgh'];
  const names = [...earlier, 'last'];
  const when = { disk: '.', printed: 0, atMs: 0 };
  const create = (name: string): VolumeCall => ({ type: 'create', at: { directory: 1, name }, mode: 0o100644, owner: userInfo() });
  const write = (position: number, text: string): VolumeCall => ({
    type: 'write',
    inode: position + 2,
    offset: 0,
    bytes: Buffer.from(text),
  });

  /** The files whose change is lost by a power cut at the end that keeps the change of `last`. */
  function lostFiles(content: VolumeCall[], calls: RecordedCall[], model: Model, isKept: (path: string) => boolean): string[] {
    const record = new CrashRecord(new Map([['.', content]]), calls, Buffer.alloc(0), []);
    const folders = record.cutsAt(record.end, model).map((losses) => {
      const folder = mkdtempSync(join(root, 'cut-'));
      record.stateAt(record.end, losses, model).writeTo(folder);
      return folder;
    });
    return earlier.filter((name) => folders.some((folder) => isKept(join(folder, 'last')) && !isKept(join(folder, name))));
  }

  it.each([undefined, 'ext4', 'posix'] as const)('can lose each earlier write on the file system %s', (model) => {
    const content = names.flatMap((name, i) => [create(name), write(i, 'old')]);
    const calls = names.map(
      (file, i): RecordedCall => ({ ...when, operation: { call: 'write', file, offset: 0, size: 3 }, call: write(i, 'new') }),
    );
    expect(lostFiles(content, calls, model, (path) => readFileSync(path, 'utf8') === 'new')).toEqual(earlier);
  });

  const large = 40 * 2 ** 20;
  it.each<[string, VolumeCall[]]>([
    ['a large truncation', [{ type: 'truncate', inode: 2, length: 0 }]],
    ['a large overwrite', [write(0, 'n'.repeat(large)), write(0, 'new')]],
    ['many names', Array.from({ length: 300 }, (_, i) => create(`${i}`))],
  ])('can also lose all of %s', (_, changes) => {
    const calls = changes.map((call): RecordedCall => ({ ...when, operation: { call: 'write', file: 'a' }, call }));
    const record = new CrashRecord(new Map([['.', [create('a'), write(0, 'o'.repeat(large))]]]), calls, Buffer.alloc(0), []);
    expect(record.stateAt(record.end, [{ index: 0 }]).key).toBe(record.stateAt(0).key);
  });

  it('can lose each earlier name on the file system posix', () => {
    const calls = names.map((file): RecordedCall => ({ ...when, operation: { call: 'create', file }, call: create(file) }));
    expect(lostFiles([], calls, 'posix', existsSync)).toEqual(earlier);
  });
});

it.each([
  ['wal/0000000000000003-00000000000000af.wal', 'wal/*-*.wal'],
  ['n2/data/log12', 'n*/data/log*'],
  ['store/d1a5ac9a015fac2e', 'store/*'],
  ['data.gdbm.xKqzPa', 'data.gdbm.*'],
  ['version/currentEpoch', 'version/currentEpoch'],
  ['CURRENT', 'CURRENT'],
])('takes %s for one of %s', (file, pattern) => {
  expect(patternOfFile(file)).toBe(pattern);
  expect(matchesOperation({ file: pattern }, { call: 'write', file })).toBe(true);
  expect(matchesOperation({ file: pattern }, { call: 'write', file: `x${file}` })).toBe(false);
});
