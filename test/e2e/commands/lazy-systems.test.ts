/** The built program loads a built-in system only when a command uses it. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { builtInSystems } from '../../../src/run/index.ts';
import { main, makeFolder } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** The systems that a command loads. V8's coverage lists every script that has run. */
function systemsLoadedBy(...args: string[]): string[] {
  const coverage = join(folder.path, args.join(' '));
  execFileSync(process.execPath, [main, ...args], { cwd: folder.path, env: { ...process.env, NODE_V8_COVERAGE: coverage }, stdio: 'pipe' });
  const scripts = readdirSync(coverage).map((file) => readFileSync(join(coverage, file), 'utf8'));
  return [...builtInSystems.keys()].filter((name) =>
    scripts.some((text) => new RegExp(`/dist/nodes/(adapters/)?${name}/system.js`).test(text)),
  );
}

it('loads only the systems that a command uses', () => {
  expect(systemsLoadedBy('--version')).toEqual([]);
  expect(systemsLoadedBy('run', '--help')).toEqual([]);
  expect(systemsLoadedBy('run', '--world', 'simulated', '--seed', '1', '--nemesis', 'none', '--time-limit', '2s')).toEqual(['raft']);
});

it.each([[[]], [['--no-experimental-require-module']]])('finds every system, with the options %j of Node', (options) => {
  const listed = execFileSync(process.execPath, [...options, main, 'list', 'systems', '--json'], { encoding: 'utf8' });
  expect(JSON.parse(listed)).toEqual({ systems: [...builtInSystems.values()].map(({ name, description }) => ({ name, description })) });
});
