import { constants, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import type { Inode } from './inode.ts';
import { UNDO_BYTES_MAX, Volume } from './volume.ts';

const parent = mkdtempSync(join(tmpdir(), 'faultline-volume-'));
afterAll(() => rmSync(parent, { recursive: true }));

const owner = { uid: 0, gid: 0 };

function open(seed: number, fileSystem?: 'ext4' | 'posix') {
  const storage = mkdtempSync(join(parent, 'disk-'));
  const clock = { nowMs: 0 };
  const volume = new Volume({ seed, fileSystem, node: 'n1', storage, mode: 0o755, now: () => clock.nowMs, ...owner });
  const at = (name: string) => ({ directory: volume.root, name });
  return {
    volume,
    storage,
    at,
    clock,
    file: (name: string) => volume.find(at(name)) ?? volume.create(at(name), constants.S_IFREG, owner),
    sync: (inode: Inode) => volume.sync(inode, volume.mark(inode)),
    text: (inode: Inode) => Buffer.from(volume.read(inode, 0, inode.size)).toString('latin1'),
  };
}

it('has, after a power cut, names, lengths and bytes that it had at or after their last sync', () => {
  const name = fc.constantFrom('a', 'b', 'c');
  const kind = fc.constantFrom('write', 'write', 'write', 'resize', 'sync', 'sync-directory', 'rename', 'remove', 'cut');
  const step = fc.record({ kind, name, other: name, offset: fc.nat(2000), size: fc.integer({ min: 1, max: 2000 }) });
  let lossCount = 0;
  const property = fc.property(fc.nat(), fc.array(step, { minLength: 20, maxLength: 40 }), (seed, steps) => {
    const { volume, storage, at, file, sync, text } = open(seed, 'ext4');
    const listing = () =>
      [...volume.root.entries]
        .map(([each, { number }]) => `${each}=${number}`)
        .sort()
        .join();
    let listings = [listing()];
    /** What each file may contain, the current content last. */
    const contents = new Map<Inode, string[]>();
    for (const [i, { kind, name, other, offset, size }] of steps.entries()) {
      const inode = file(name);
      listings.push(listing());
      const allowed = contents.get(inode) ?? [''];
      contents.set(inode, allowed);
      const before = allowed.at(-1) ?? '';
      const letter = String.fromCharCode(65 + i);
      if (kind === 'write') {
        volume.write(inode, offset, Buffer.alloc(size, letter));
        const ends = [512, 1024, 1536, 2048, 2560, 3072, 3584].filter((end) => end > offset && end < offset + size);
        for (const end of [...ends, offset + size])
          allowed.push(before.slice(0, offset).padEnd(offset, '\0').padEnd(end, letter) + before.slice(end));
      } else if (kind === 'resize') {
        volume.resize(inode, offset);
        allowed.push(before.slice(0, offset).padEnd(offset, '\0'));
      } else if (kind === 'sync') {
        sync(inode);
        contents.set(inode, [before]);
      } else if (kind === 'sync-directory') {
        sync(volume.root);
        listings = [];
      } else if (kind === 'rename' && other !== name) volume.rename(at(name), at(other));
      else if (kind === 'remove') volume.remove(at(name));
      else if (kind === 'cut') {
        if (volume.cutPower().lostBytes > 0) lossCount += 1;
        expect(listings).toContain(listing());
        listings = [];
        for (const each of volume.root.entries.values()) {
          const versions = contents.get(each) ?? [];
          const kept = text(each);
          expect(versions.map(({ length }) => length)).toContain(kept.length);
          expect([...kept].findIndex((byte, at) => versions.every((version) => (version[at] ?? '\0') !== byte))).toBe(-1);
          contents.set(each, [text(each)]);
        }
        expect([volume.undoBytes, volume.inodeCount]).toEqual([0, volume.root.entries.size + 1]);
        expect(readdirSync(storage).length).toBeLessThan(volume.inodeCount);
      }
      listings.push(listing());
    }
  });
  fc.assert(property, { numRuns: 150 });
  expect(lossCount).toBeGreaterThan(50);
});

it('names the bytes and the renames that a power cut has removed', () => {
  const outcomes = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map((seed) => {
    const { volume, at, file, sync } = open(seed);
    volume.write(file('new'), 0, Buffer.from('synced'));
    sync(file('new'));
    volume.write(file('new'), 6, Buffer.from('lost'));
    volume.rename(at('new'), at('log'));
    return { loss: volume.cutPower(), left: [...volume.root.entries].map(([name, { size }]) => `${name} ${size}`) };
  });
  const files = [{ file: 'log', lostBytes: 4, offset: 6, torn: false }];
  expect(outcomes).toContainEqual({ loss: { lostBytes: 4, torn: false, files, undone: ['rename new to log'] }, left: ['new 6'] });
});

it.each([
  ['ext4', { log: ['kept'], state: ['3'] }],
  [undefined, { log: ['kept'], state: ['0', '1', '2', '3'] }],
  ['posix', { log: ['gone', 'kept'], state: ['0', '1', '2', '3'] }],
] as const)('without a directory sync, the file system %s leaves %j', (fileSystem, expected) => {
  const seen = { log: new Set<string>(), state: new Set<string>() };
  for (let seed = 1; seed <= 60; seed += 1) {
    const { volume, at, file, sync, text } = open(seed, fileSystem);
    const save = (name: string, content: string): void => {
      volume.write(file(name), 0, Buffer.from(content));
      sync(file(name));
    };
    for (const version of '0123') {
      save('new', version);
      volume.rename(at('new'), at('state'));
      if (version === '0') sync(volume.root);
    }
    save('log', 'kept');
    volume.cutPower();
    seen.log.add(text(file('log')) || 'gone');
    seen.state.add(text(file('state')));
  }
  expect([...seen.log].sort()).toEqual(expected.log);
  expect([...seen.state].sort()).toEqual(expected.state);
});

it.each([undefined, 'ext4', 'posix'] as const)('keeps a name that was synced as the file system %s asks', (fileSystem) => {
  const name = fc.constantFrom('a', 'b', 'c', 'd');
  const step = fc.tuple(fc.constantFrom('create', 'rename', 'rename', 'remove', 'sync', 'sync', 'sync-directory', 'cut'), name, name);
  const property = fc.property(fc.nat(), fc.array(step, { minLength: 30, maxLength: 60 }), (seed, steps) => {
    const { volume, at, file, sync } = open(seed, fileSystem);
    const promised = new Map<string, Inode | undefined>();
    for (const [kind, name, other] of steps) {
      if (kind === 'cut') {
        volume.cutPower();
        for (const [each, inode] of promised) expect(volume.find(at(each))?.number).toBe(inode?.number);
        expect(volume.inodeCount).toBe(new Set(volume.root.entries.values()).size + 1);
      } else if (kind === 'sync-directory') {
        sync(volume.root);
        for (const each of 'abcd') promised.set(each, volume.find(at(each)));
      } else {
        const inode = file(name);
        promised.delete(name);
        if (kind === 'remove') volume.remove(at(name));
        else if (kind === 'rename' && volume.find(at(other)) !== inode) {
          volume.rename(at(name), at(other));
          promised.delete(other);
        } else if (kind === 'sync') {
          sync(inode);
          if (fileSystem !== 'posix') promised.set(name, inode);
        }
      }
    }
  });
  fc.assert(property, { numRuns: 100 });
});

/** The states that a power cut leaves after these steps, if the file `old` was durable before. */
function afterPowerCut(fileSystem: 'ext4' | 'posix' | undefined, steps: (disk: ReturnType<typeof open>) => void): string[] {
  const states = new Set<string>();
  for (let seed = 1; seed <= 600; seed += 1) {
    const disk = open(seed, fileSystem);
    const { volume, file, text } = disk;
    volume.write(file('old'), 0, Buffer.from('1'));
    volume.syncAll();
    // The first power cut never keeps everything.
    volume.cutPower();
    steps(disk);
    volume.cutPower();
    const files = [...volume.root.entries].map(([name, inode]) => `${name}=${text(inode).replaceAll('\0', '0')}`);
    states.add(files.sort().join(' '));
  }
  return [...states].sort();
}

it.each([
  [undefined, 4999, ['new= old=1', 'new=0 old=1', 'new=2 old=1', 'old=1']],
  [undefined, 5000, ['new= old=1', 'new=0 old=1', 'new=2 old=1']],
  ['posix', 29_999, ['new= old=1', 'new=0 old=1', 'new=2 old=1', 'old=1']],
  ['posix', 30_000, ['new=2 old=1']],
] as const)('on the file system %s, a new file of the age %d ms leaves %j', (fileSystem, ageMs, expected) => {
  const states = afterPowerCut(fileSystem, ({ volume, file, clock }) => {
    volume.write(file('new'), 0, Buffer.from('2'));
    clock.nowMs += ageMs;
  });
  expect(states).toEqual(expected);
});

it('on ext4, keeps a truncation or an append only with the earlier changes of names', () => {
  const states = (change: (volume: Volume, old: Inode) => void) =>
    afterPowerCut('ext4', ({ volume, file }) => {
      file('new');
      change(volume, file('old'));
    });
  expect(states((volume, old) => volume.resize(old, 0))).toEqual(['new= old=', 'new= old=1', 'old=1']);
  expect(states((volume, old) => volume.write(old, 1, Buffer.from('2')))).toEqual(['new= old=1', 'new= old=10', 'new= old=12', 'old=1']);
  expect(states((volume, old) => volume.write(old, 0, Buffer.from('2')))).toEqual(['new= old=1', 'new= old=2', 'old=1', 'old=2']);
});

it('on ext4, commits the journal for the fsync of an overwritten file, but not for its fdatasync', () => {
  const states = (isDataOnly: boolean) =>
    afterPowerCut('ext4', ({ volume, file, sync }) => {
      sync(file('old'));
      file('new');
      volume.write(file('old'), 0, Buffer.from('2'));
      volume.sync(file('old'), volume.mark(file('old'), isDataOnly));
    });
  expect([states(false), states(true)]).toEqual([['new= old=2'], ['new= old=2', 'old=2']]);
});

it('only on ext4, never replaces a file by an empty one, but perhaps by zeros', () => {
  const states = (fileSystem?: 'ext4') =>
    afterPowerCut(fileSystem, ({ volume, file, at }) => {
      volume.write(file('new'), 0, Buffer.from('2'));
      volume.rename(at('new'), at('old'));
    });
  expect(states('ext4')).toEqual(['new= old=1', 'new=0 old=1', 'new=2 old=1', 'old=0', 'old=1', 'old=2']);
  expect(states()).toContain('old=');
});

it.each([
  ['new', ['moved', 'moved old']],
  ['old', ['moved']],
])('under posix, a move whose %s directory is synced leaves the names %j', (synced, expected) => {
  const states = new Set<string>();
  for (let seed = 1; seed <= 30; seed += 1) {
    const { volume, at, file, sync } = open(seed, 'posix');
    const directory = volume.create(at('sub'), constants.S_IFDIR, owner);
    file('old');
    volume.syncAll();
    // The first power cut never keeps everything.
    volume.cutPower();
    volume.rename(at('old'), { directory, name: 'moved' });
    sync(synced === 'new' ? directory : volume.root);
    volume.cutPower();
    states.add([...directory.entries.keys(), ...volume.root.entries.keys()].filter((name) => name !== 'sub').join(' '));
  }
  expect([...states].sort()).toEqual(expected);
});

it('has room on a full disk in the blocks that a file has reserved, and in those that were freed since', () => {
  const { volume, file, at } = open(1);
  volume.allocate(file('log'), 0, 5000, { clears: false, frees: false, extend: false });
  volume.write(file('ballast'), 0, Buffer.alloc(3 * 4096));
  volume.space.setFull(true);
  const room = () => file('log').file.roomAt(100, 100_000) + 100;
  expect(room()).toBe(2 * 4096);
  volume.remove(at('ballast'));
  expect(room()).toBe(5 * 4096);
});

it('bounds the memory for unsynced changes, however many files have some', () => {
  const { volume, file } = open(1);
  const block = Buffer.alloc(1024 * 1024, 1);
  let most = 0;
  for (let i = 0; i < 120; i += 1) {
    volume.write(file(`${i % 20}`), 0, block);
    most = Math.max(most, volume.undoBytes);
  }
  expect(most).toBeGreaterThan(UNDO_BYTES_MAX / 2);
  expect(most).toBeLessThanOrEqual(UNDO_BYTES_MAX);
});

it('never keeps an unsynced append in its first power cut', () => {
  const states = Array.from({ length: 500 }, (_, seed) => {
    const { volume, file, sync, text } = open(seed);
    volume.write(file('log'), 0, Buffer.from('x'));
    sync(file('log'));
    volume.write(file('log'), 1, Buffer.from('y'));
    volume.cutPower();
    return text(file('log'));
  });
  expect(new Set(states)).toEqual(new Set(['x', 'x\0']));
});

/** What 1,000 power cuts leave of four synced pages `a`, after `b` was written to four pages from `firstPage` on: a letter for each page. */
function pagesAfterCuts(fileSystem: 'ext4' | 'posix' | undefined, firstPage: number) {
  return Array.from({ length: 1000 }, (_, seed) => {
    const { volume, file, sync, text } = open(seed, fileSystem);
    const inode = file('data');
    volume.write(inode, 0, Buffer.alloc(4 * 4096, 'a'));
    sync(inode);
    sync(volume.root);
    for (let page = firstPage; page < firstPage + 4; page += 1) volume.write(inode, page * 4096, Buffer.alloc(4096, 'b'));
    const [loss] = volume.cutPower().files ?? [];
    const pages =
      text(inode)
        .replaceAll('\0', '0')
        .match(/.{1,4096}/g) ?? [];
    return { loss, pages: pages.map((page) => (page === page.charAt(0).repeat(4096) ? page.charAt(0) : '~')).join('') };
  });
}

it.each([
  [0, ['abbb', 'babb', 'bbab']],
  [4, ['aaaa0bbb', 'aaaab0bb', 'aaaabb0b']],
  [2, ['aaabbb', 'aababb', 'aabb0b']],
] as const)('of writes from page %i on, a single lost page leaves %j', (firstPage, expected) => {
  const outcomes = pagesAfterCuts('ext4', firstPage);
  const single = outcomes.filter(({ loss }) => loss?.isReordered && loss.lostBytes === 4096);
  expect([...new Set(single.map(({ pages }) => pages))].sort()).toEqual(expected);
  for (const { loss, pages } of outcomes) {
    if (loss?.isReordered) expect(loss.offset).toBe(4096 * (firstPage + pages.slice(firstPage).search(/[^b]/)));
    else expect(pages).toMatch(new RegExp(`^a{${firstPage}}b*~?a*0*$`));
    if (pages.includes('0')) expect(loss?.hasZeros).toBe(true);
  }
});

it.each(['ext4', undefined] as const)('on the file system %s, keeps an overwrite and loses an earlier append', (fileSystem) => {
  const states = afterPowerCut(fileSystem, ({ volume, file }) => {
    volume.write(file('old'), 1, Buffer.from('+'));
    volume.write(file('old'), 0, Buffer.from('2'));
  });
  expect(states).toEqual(['old=1', 'old=1+', 'old=10', 'old=2', 'old=2+']);
});

it('on ext4, an fsync need not commit the names that were changed after its file', () => {
  const states = afterPowerCut('ext4', ({ volume, file, sync }) => {
    file('before');
    volume.write(file('old'), 1, Buffer.from('2'));
    file('after');
    sync(file('old'));
  });
  expect(states).toEqual(['after= before= old=12', 'before= old=12']);
});

it.each(['ext4', undefined, 'posix'] as const)('on the file system %s, a lost page keeps its synced bytes', (fileSystem) => {
  const write = fc.record({ offset: fc.nat(20_000), size: fc.integer({ min: 1, max: 6000 }) });
  let reorderedCount = 0;
  const property = fc.property(fc.nat(), fc.integer({ min: 1, max: 20_000 }), fc.array(write, { minLength: 2 }), (seed, length, writes) => {
    const { volume, file, sync } = open(seed, fileSystem);
    const inode = file('data');
    volume.write(inode, 0, Buffer.alloc(length, 255));
    sync(inode);
    sync(volume.root);
    for (const [i, { offset, size }] of writes.entries()) volume.write(inode, offset, Buffer.alloc(size, i + 1));
    if (volume.cutPower().files?.[0]?.isReordered) reorderedCount += 1;
    const isPossible = (byte: number, at: number): boolean => {
      const { offset = 0, size = 0 } = writes[byte - 1] ?? {};
      return byte === (at < length ? 255 : 0) || (at >= offset && at < offset + size);
    };
    expect(inode.size).toBeGreaterThanOrEqual(length);
    expect(volume.read(inode, 0, inode.size).every(isPossible)).toBe(true);
  });
  fc.assert(property, { numRuns: 300 });
  expect(reorderedCount).toBeGreaterThan(5);
});
