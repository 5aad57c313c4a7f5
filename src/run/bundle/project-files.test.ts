import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { filesNamedBy } from './project-files.ts';

it('follows imports and images that do not spell out the name of their file', () => {
  const folder = mkdtempSync(join(tmpdir(), 'faultline-files-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'lib'));
  const files = {
    'api.js': "require('./lib')",
    'lib/index.js': "require('../db')",
    'db.ts': Buffer.from("import './pool.js' // in Latin-1: ü", 'latin1'),
    'pool.ts': '',
    'other.js': '',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const named = filesNamedBy({ path: join(folder, 'shop.yaml'), text: 'command: node api.js other' });
  expect(named.map(({ path }) => relative(folder, path))).toEqual(['api.js', 'lib', 'lib/index.js', 'db.ts', 'pool.ts']);
  expect(filesNamedBy({ path: join(folder, 'compose.yaml'), text: 'image: oci:lib:app' })).toMatchObject([{ path: join(folder, 'lib') }]);
});
