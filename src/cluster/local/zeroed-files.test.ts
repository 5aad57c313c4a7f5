import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { makeFolder } from '../../../test/support/resources.ts';
import type { NodeLoss } from '../capabilities.ts';
import type { DiskOwner } from './node-disks.ts';
import { ZeroedFiles } from './zeroed-files.ts';

it.each([
  ['wal-12:30:00.log', 'wal-12_30_00.log'],
  ['a"<>|*?\r\n\\b', 'a_________b'],
  ['x'.repeat(255), 'x'.repeat(150)],
])('keeps %j under a name that a CI artifact can have', (file, kept) => {
  const folder = makeFolder();
  onTestFinished(() => folder.remove());
  writeFileSync(join(folder.path, file), '\0\0');
  const owner = { node: 'n1', dataFolder: folder.path } as DiskOwner;
  const { files } = new ZeroedFiles(folder.path).keep(owner, { files: [{ file, hasZeros: true }] } as unknown as NodeLoss);
  expect(files).toMatchObject([{ file, copy: `zeroed/1-n1-${kept}` }]);
  expect(readFileSync(join(folder.path, `zeroed/1-n1-${kept}`), 'utf8')).toBe('\0\0');
});
