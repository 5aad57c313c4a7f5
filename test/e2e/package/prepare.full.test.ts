import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../support/cli.ts';
import { repository } from '../support/own-project.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

it('npm builds a fresh clone once, and again only after a change or a failed build', () => {
  // A small package with our `prepare` script. Its compiler is a local folder, so nothing is downloaded.
  const at = (path: string) => join(folder.path, path);
  const { prepare } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')).scripts;
  const build = 'printf x >> builds && touch checkers/porcupine-wasm/dist/kernel-bytes.js && node src/main.js && touch dist/code-hash.txt';
  for (const path of ['src', 'compiler', 'dist', 'checkers/porcupine-wasm/dist']) mkdirSync(at(path), { recursive: true });
  cpSync(join(repository, 'scripts/prepare.mjs'), at('scripts/prepare.mjs'));
  writeFileSync(at('src/main.js'), '');
  writeFileSync(at('compiler/package.json'), '{ "name": "typescript", "version": "1.0.0" }');
  const devDependencies = { typescript: 'file:compiler' };
  writeFileSync(at('package.json'), JSON.stringify({ name: 'clone', version: '1.0.0', scripts: { prepare, build }, devDependencies }));
  writeFileSync(at('builds'), '');
  const npm = (...args: string[]) => {
    const { status } = spawnSync('npm', [...args, '--offline', '--no-audit'], { cwd: folder.path });
    return { status, builds: readFileSync(at('builds')).length };
  };
  npm('install', '--package-lock-only', '--ignore-scripts');
  expect(npm('pack', '--dry-run')).toEqual({ status: 0, builds: 1 });
  expect(npm('ci')).toEqual({ status: 0, builds: 1 });
  rmSync(at('src/main.js'));
  expect(npm('pack')).toEqual({ status: 1, builds: 2 });
  expect(npm('pack')).toEqual({ status: 1, builds: 3 });
  // An unpacked package has no sources.
  rmSync(at('src'), { recursive: true });
  expect(npm('pack')).toEqual({ status: 0, builds: 3 });
});
