import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { inputWithoutPaths, recordWithoutPaths } from './local-paths.ts';

it('shortens the paths of files in a log, but not those of requests', () => {
  const shorten = recordWithoutPaths(['/ci/my runs/7']);
  expect(shorten(`at ${pathToFileURL('src/a.mjs')}:3, /ci/my runs/7/work/n1, /home/someone/lib/b.so`)).toBe(
    'at ./src/a.mjs:3, ./work/n1, .../b.so',
  );
  expect(shorten('POST /payments/7 http://api/tmp/7')).toBe('POST /payments/7 http://api/tmp/7');
});

it("moves a description's private paths into the bundle, and keeps those of the system", () => {
  const moved: string[] = [];
  const text = inputWithoutPaths(`/usr/bin/env /home/someone/db ${process.cwd()}/db.conf`, '..', (path) => moved.push(path));
  expect(text).toBe('/usr/bin/env ../external/db ../db.conf');
  expect(moved).toEqual(['external/db']);
});
