/**
 * The values and types that each public entry exports, as its built declarations have them. Users rely on a released name,
 * so add one to the snapshot (`vitest -u`) only if it is for users.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { repository } from '../support/own-project.ts';

type Entries = Readonly<Record<string, string | { readonly types: string; readonly default: string }>>;

const entries: Entries = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')).exports;
const modules = Object.entries(entries).flatMap(([path, files]) =>
  typeof files === 'string' ? [] : [{ name: join('faultline', path), files }],
);

it.each(modules)('$name exports only the names in the snapshot', async ({ files }) => {
  const declared = exportsOf(join(repository, files.types)).sort();
  expect(declared).toMatchSnapshot();
  const values = Object.keys(await import(pathToFileURL(join(repository, files.default)).href));
  expect(declared).toEqual(expect.arrayContaining(values));
});

function exportsOf(file: string): string[] {
  const code = readFileSync(file, 'utf8').replace(/\/\*[\s\S]*?\*\/\s*/g, '');
  const captures = (pattern: RegExp): string[] => [...code.matchAll(pattern)].map(([, capture = '']) => capture);
  const listed = captures(/export (?:type )?\{([^}]*)\}/g).flatMap((list) => list.split(','));
  const defined = captures(/^(export (?:declare |abstract )*\w+ \w+)/gm);
  const own = [...listed, ...defined].flatMap((item) => /\w+$/.exec(item.trim())?.[0] ?? []);
  const forwarded = captures(/export (?:type )?\* from '(.+)'/g).flatMap((specifier) => exportsOf(declarationsOf(specifier, file)));
  return [...own, ...forwarded];
}

function declarationsOf(specifier: string, importer: string): string {
  return join(dirname(importer), specifier.replace(/\.ts$/, '.d.ts'));
}
