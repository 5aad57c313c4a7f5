/**
 * What the manual of the last release shows works with this build: its names, types, suites and quick examples. The other examples are in
 * releases.manual.real.full.test.ts.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { addSystemCommands } from '../../../src/cli/commands/system/command.ts';
import { knownNames } from '../../../src/cli/options/subject.ts';
import { createProgram } from '../../../src/cli/program.ts';
import { loadSuite, readAttachFile } from '../../../src/suite/index.ts';
import { repository } from '../support/own-project.ts';
import { type Surface, surfaceOf } from '../support/surface.ts';
import { followPage } from './support/follow-page.ts';
import { at, built, cli, fixtures, lastRelease, pathsOf, readFixture, useRelease } from './support/releases.ts';

/** removed.yaml: the intended differences from the release. */
interface Removed {
  readonly names: Surface;
  /** The reason for each export whose type is gone or has changed, by its name in types.mts. */
  readonly types: Readonly<Record<string, string>>;
}

const removed: Removed = parse(readFixture(lastRelease, 'removed.yaml'));

/** The names under which types.mts imports the public modules. */
const namespaces: Readonly<Record<string, string>> = {
  faultline: 'Api',
  'faultline/system': 'System',
  'faultline/transactions': 'Transactions',
  'porcupine-wasm': 'Porcupine',
};

it('has lost no export, flag, name or suite key but those in removed.yaml', async () => {
  const program = await createProgram((await createProgram([])).commands.map((command) => command.name()));
  await addSystemCommands(program, '');
  const now = namesIn(surfaceOf(repository, program));
  const released = namesIn(JSON.parse(readFixture(lastRelease, 'surface.json')));
  expect(released.filter((name) => !now.includes(name))).toEqual(namesIn(removed.names));
});

it('histories.md keeps its outcomes', () => followPage('histories.md', { released: readFixture(lastRelease, 'pages/histories.md') }));

it.each(pathsOf(lastRelease, /^suites\/|^init\/plain\//))('accepts the suite %s', (file) => {
  expect(loadSuite(join(fixtures, lastRelease, file), knownNames()).entries).not.toEqual([]);
});

it.each(pathsOf(lastRelease, /^attach\//))('accepts the attach file %s', (file) => {
  expect(readAttachFile(join(fixtures, lastRelease, file))).toHaveProperty('name');
});

describe('in a project', () => {
  useRelease(lastRelease);

  it('has types, typed code and modules that compile, but for the types in removed.yaml', () => {
    const expected = [...Object.keys(removed.types), ...removedExports()];
    const found = new Set(typeErrors().map(subjectOf));
    expect([...found].sort()).toEqual(expected.sort());
  });

  it('accepts the documented systems', async () => {
    const systems = pathsOf(lastRelease, /^examples\/(application\/(booking|patroni|pooled)\.yaml|.*\/system\.mjs)$/);
    expect(systems).toHaveLength(6);
    for (const system of systems) {
      expect.soft(await cli('list', 'systems', '--system', `./${system}`), system).toMatchObject({ code: 0, stderr: '' });
    }
  });

  it('finds the bug of the documented application', async () => {
    expect(await built('run', 'application/stored.yaml', '--world', 'simulated')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('each payment is stored once'),
    });
  });
});

function namesIn(surface: Surface): string[] {
  return Object.entries(surface)
    .flatMap(([where, names]) => names.map((name) => `${where}: ${name}`))
    .sort();
}

/** The removed values, by their names in types.mts. */
function removedExports(): string[] {
  return Object.entries(namespaces).flatMap(([module, namespace]) =>
    (removed.names[`import ${module}`] ?? []).map((name) => `${namespace}.${name}`),
  );
}

/** The first line of each error of the compiler. */
function typeErrors(): string[] {
  symlinkSync(join(repository, 'checkers/porcupine-wasm'), at('node_modules/porcupine-wasm'));
  for (const name of ['ioredis', 'vitest']) symlinkSync(join(repository, 'node_modules', name), at('node_modules', name));
  const compilerOptions = {
    module: 'nodenext',
    strict: true,
    noUncheckedIndexedAccess: true,
    noEmit: true,
    // The compiler must then be able to name the type of everything that a user exports, like the result of `defineSystem`.
    declaration: true,
    allowJs: true,
    types: ['node'],
    typeRoots: [join(repository, 'node_modules/@types')],
  };
  const include = ['*.mts', 'blocks', 'examples/**/system.mjs', 'init/http/**/system.mjs', 'init/http/**/*.spec.mjs', 'init/library'];
  writeFileSync(at('tsconfig.json'), JSON.stringify({ compilerOptions, include }));
  const compiler = join(repository, 'node_modules/.bin/tsc');
  const { stdout, stderr } = spawnSync(compiler, ['--pretty', 'false'], { cwd: at(), encoding: 'utf8' });
  expect(stderr).toBe('');
  return stdout.match(/^\S.*/gm) ?? [];
}

/** The export or declaration that an error concerns, like `System.NodeLaunch`. An error in a user's code is returned whole, so no list can excuse it. */
function subjectOf(error: string): string {
  const [, file, lineNumber] = /^(types\.mts|declarations\.mts)\((\d+),/.exec(error) ?? [];
  if (file === undefined) return error;
  const lines = readFileSync(at(file), 'utf8').split('\n').slice(0, Number(lineNumber));
  const line = lines.at(-1) ?? '';
  if (file === 'types.mts') return /\b(Api|System|Transactions|Porcupine)\.\w+/.exec(line)?.[0] ?? error;
  const [, name, module = ''] = /^import type \{ (\w+) .* from '(.+)';$/.exec(line) ?? [];
  if (name !== undefined) return `${namespaces[module]}.${name}`;
  const declaration = lines.findLast((each) => /^\w/.test(each)) ?? '';
  return /(?:type|interface|function|const|class) (\w+)/.exec(declaration)?.[1]?.replace('_', '.') ?? error;
}
