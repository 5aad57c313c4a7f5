import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const root = fileURLToPath(new URL('../', import.meta.url));
const syntaxChecks = new Map([
  ['.pl', { program: 'perl', option: '-c' }],
  ['.sh', { program: 'sh', option: '-n' }],
  ['.bash', { program: 'bash', option: '-n' }],
]);
const scripts = ['src', 'nodes']
  .flatMap((top) => readdirSync(join(root, top), { recursive: true, encoding: 'utf8' }).map((path) => join(top, path)))
  .filter((path) => !path.includes('/test-support/'))
  .flatMap((path) => {
    const check = syntaxChecks.get(extname(path));
    return check === undefined ? [] : [{ path, ...check }];
  });

it('finds scripts in each language', () => {
  expect(new Set(scripts.map(({ program }) => program)).size).toBe(syntaxChecks.size);
});

describe.each(scripts)('the script $path', ({ path, program, option }) => {
  it('has no syntax error', () => {
    const { status, stderr, error } = spawnSync(program, [option, join(root, path)], { encoding: 'utf8' });
    expect(status, error?.message ?? stderr).toBe(0);
  });

  it('is copied by the build', () => {
    expect(existsSync(join(root, 'dist', path))).toBe(true);
  });
});
