import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../../../test/support/resources.ts';
import { WrittenData } from './written-data.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

it.each([
  ['a file of its start, like a pid file', -60_000, false],
  ['a file that it has written under load', 60_000, true],
])('decides whether a node has data if its disk has %s', async (_, offsetMs, hasData) => {
  const owner = { node: 'n1', dataFolder: join(folder.path, String(offsetMs)) };
  const file = join(owner.dataFolder, 'state', 'file');
  mkdirSync(join(file, '..'), { recursive: true });
  writeFileSync(file, '1');
  const writtenAt = new Date(Date.now() + offsetMs);
  utimesSync(file, writtenAt, writtenAt);

  const written = new WrittenData({ now: () => 0 } as never, { used: () => [] });
  written.started(owner as never);
  written.noteLoad(() => true);
  expect(await written.inspect(owner as never)).toBe(hasData);
});
