import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  closeSync,
  fsyncSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { packageUrl } from '../../core/index.ts';
import { canMountImages, openDiskImage } from './disk-image.ts';
import { removeInside } from './guard.ts';
import { mountsBelow } from './procfs.ts';

/** If this tool kept too little, a correct database would be blamed for the loss. */
describe.skipIf(canMountImages() !== true)('a disk of its own', () => {
  const parent = mkdtempSync(join(tmpdir(), 'faultline disk '));
  const folder = join(parent, 'work', 'data');
  afterAll(() => rmSync(parent, { recursive: true, force: true }));

  /** A disk that is not closed goes on committing the journal of this folder, which keeps the next test's disk from being unmounted. */
  async function openDisk() {
    const disk = await openDiskImage(folder, join(parent, 'work', 'disk'));
    onTestFinished(async () => {
      await disk.close();
      removeInside(parent, join(parent, 'work'));
    });
    return disk;
  }

  it('loses the data of a file that was renamed without an fsync', async () => {
    const disk = await openDisk();
    const file = join(folder, 'state');
    const next = join(folder, 'next');
    for (const isSynced of [true, false, true, false]) {
      writeFileSync(next, 'data');
      if (isSynced) execFileSync('sync', [next]);
      renameSync(next, file);
      execFileSync('sync', [folder]);
      await disk.freeze();
      await disk.restore();
      expect(readFileSync(file, 'utf8')).toBe(isSynced ? 'data' : '');
    }
  });

  it('stays empty and owned by another user after a power cut, and holds 128 MiB of that user', async () => {
    const nobody = { uid: 65_534, gid: 65_534 };
    const disk = await openDisk();
    chownSync(folder, nobody.uid, nobody.gid);
    chmodSync(folder, 0o700);
    await disk.freeze();
    await disk.restore();
    expect(statSync(folder)).toMatchObject({ ...nobody, mode: 0o40700 });
    expect(readdirSync(folder)).toEqual([]);
    execFileSync('dd', ['if=/dev/urandom', 'of=table', 'bs=1M', 'count=128', 'conv=fsync', 'status=none'], { ...nobody, cwd: folder });
    await disk.freeze();
    await disk.restore();
    expect(statSync(join(folder, 'table'))).toMatchObject({ ...nobody, size: 128 * 1024 ** 2 });
  });

  it('is refused with a reason to root without CAP_SYS_ADMIN', () => {
    const script = `import('${packageUrl('dist/src/cluster/local/disk-image.js')}').then((disks) => console.log(disks.canMountImages()))`;
    const dropped = ['--bounding-set=-sys_admin', '--inh-caps=-sys_admin', process.execPath, '-e', script];
    expect(execFileSync('setpriv', dropped, { encoding: 'utf8' })).toMatch(/could not mount a disk image.*CAP_SYS_ADMIN/);
  });

  it('keeps what was synced when the power fails, loses the rest, and can be full', async () => {
    const disk = await openDisk();
    for (let round = 1; round <= 3; round += 1) {
      const synced = join(folder, `synced-${round}`);
      writeFileSync(synced, 'a'.repeat(10_000));
      for (const path of [synced, folder]) {
        const fd = openSync(path, 'r');
        fsyncSync(fd);
        closeSync(fd);
      }
      appendFileSync(synced, 'not synced');
      writeFileSync(join(folder, 'never synced'), 'b'.repeat(10_000));
      await disk.freeze();
      expect(await disk.restore()).toBe(10_010);
      expect(readFileSync(synced, 'utf8')).toBe('a'.repeat(10_000));
      expect(() => readFileSync(join(folder, 'never synced'))).toThrow('ENOENT');
    }
    await disk.fill();
    expect(() => writeFileSync(join(folder, 'more'), 'c'.repeat(10_000))).toThrow('ENOSPC');
    disk.empty();
    writeFileSync(join(folder, 'more'), 'c'.repeat(10_000));
    await disk.close();
    expect(mountsBelow(parent)).toEqual([folder]);
    expect(removeInside(parent, join(parent, 'work'))).toBe(true);
    expect(mountsBelow(parent)).toEqual([]);
  });
});
