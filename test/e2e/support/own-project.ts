/** User projects for tests: folders in which only this package is installed. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { makeFolder } from './cli.ts';

export const repository: string = fileURLToPath(new URL('../../../', import.meta.url));

/** A project whose package is a link to this checkout: fast, and sufficient unless a test depends on the packed files. */
export function makeProject(): ReturnType<typeof makeFolder> {
  const folder = makeFolder();
  mkdirSync(join(folder.path, 'node_modules'));
  symlinkSync(repository, join(folder.path, 'node_modules', 'faultline'));
  return folder;
}

/** The files that `npm pack` put into the package, and the name of the archive. */
export interface Packed {
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}

/**
 * A project as it is after `npm i ./faultline-<version>.tgz`: the files of the package, the declared
 * dependencies beside it, and the program's link in `.bin`. Nothing is downloaded: the dependencies are those of this checkout.
 */
export function makeInstalledProject(): ReturnType<typeof makeFolder> & { readonly packed: Packed } {
  const folder = makeFolder();
  const modules = join(folder.path, 'node_modules');
  const installed = join(modules, 'faultline');
  mkdirSync(installed, { recursive: true });
  const packed = pack(folder.path);
  execFileSync('tar', ['-xzf', join(folder.path, packed.filename), '-C', installed, '--strip-components=1']);
  const { bin, dependencies } = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8')) as {
    readonly bin: Readonly<Record<string, string>>;
    readonly dependencies: Readonly<Record<string, string>>;
  };
  for (const name of Object.keys(dependencies)) link(join(repository, 'node_modules', name), join(modules, name));
  for (const [name, file] of Object.entries(bin)) link(join(installed, file), join(modules, '.bin', name));
  return { ...folder, packed };
}

/** Makes the suite of `init --own` faster: each entry runs once, for three seconds. */
export function shortenOwnSuite(file: string): void {
  const text = readFileSync(file, 'utf8');
  expect(text).toContain('seeds: 1..3\n');
  expect(text).toContain('timeLimit: 6s\n');
  writeFileSync(file, text.replace('seeds: 1..3\n', 'seeds: 1\n    timeLimit: 3s\n').replace('timeLimit: 6s\n', 'timeLimit: 3s\n'));
}

function link(target: string, path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  symlinkSync(target, path);
}

export function pack(destination: string): Packed {
  const text = execFileSync('npm', ['pack', '--json', '--ignore-scripts', '--pack-destination', destination], {
    cwd: repository,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  // A list in npm 11 and earlier, an object by the package's name in later ones.
  const [packed] = Object.values(JSON.parse(text) as Record<string, Packed>);
  if (packed === undefined) throw new Error(`npm pack named no package: ${text}`);
  return packed;
}
