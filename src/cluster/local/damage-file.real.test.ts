import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import { damageFile } from './damage-file.ts';

const parent = mkdtempSync(join(tmpdir(), 'faultline-damage-'));
afterAll(() => rmSync(parent, { recursive: true }));

it.each(['rot', 'truncate'] as const)('%s hits written bytes, wherever the preallocated space is', (how) => {
  const folder = join(parent, how);
  mkdirSync(join(folder, 'wal'), { recursive: true });
  writeFileSync(join(folder, 'wal', 'spare'), Buffer.alloc(100_000));
  const extents = fc.array(fc.tuple(fc.nat(20_000), fc.integer({ min: 2, max: 5000 })), { minLength: 1, maxLength: 3 });
  const property = fc.property(extents, fc.nat(), (sizes, seed) => {
    const parts = sizes.flatMap(([padding, written]) => [Buffer.alloc(padding), Buffer.alloc(written, 0xff)]);
    const before = Buffer.concat([...parts, Buffer.alloc(100_000)]);
    writeFileSync(join(folder, 'wal', 'log'), before);
    const { file, offset } = damageFile(folder, how, seed, 'n1') ?? expect.fail('nothing was damaged');
    expect([file, before[offset]]).toEqual(['wal/log', 0xff]);
    const after = readFileSync(join(folder, file));
    expect(before.findIndex((byte, i) => byte !== after[i])).toBe(offset);
    expect(after.length).toBe(how === 'rot' ? before.length : offset);
  });
  fc.assert(property, { numRuns: 40 });
});

it('damages neither padding nor what a symbolic link points to', () => {
  const folder = join(parent, 'links');
  mkdirSync(folder);
  writeFileSync(join(parent, 'config'), 'not data of the node');
  writeFileSync(join(folder, 'spare'), Buffer.alloc(5000));
  for (const [name, target] of Object.entries({ file: '../config', folder: '..', dangling: 'none' }))
    symlinkSync(target, join(folder, name));
  expect(damageFile(folder, 'rot', 1, 'n1')).toBeUndefined();
});
