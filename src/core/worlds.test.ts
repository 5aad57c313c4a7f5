import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { worldNamed, worldNames } from './worlds.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const name = `['"\`](?:${worldNames.join('|')})['"\`]`;
const comparison = new RegExp(`(?:[!=]==? |case |includes\\()${name}|${name} [!=]=|${name}\\]\\.includes\\(`);

it.each(["plan.world === 'local'", "'simulated' !== world", "case 'simulated':", "['local'].includes(world)"])(
  'recognizes the comparison %s',
  (line) => expect(line).toMatch(comparison),
);

it('no code compares the name of a world', () => {
  const files = ['src', 'checkers', 'workloads']
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)))
    .filter((file) => /\.tsx?$/.test(file) && !/\.test\.|\/test-support\/|\/node_modules\//.test(file));
  expect(files.length).toBeGreaterThan(200);
  const lines = files.flatMap((file) =>
    readFileSync(join(root, file), 'utf8')
      .split('\n')
      .flatMap((line, i) => (comparison.test(line) ? [`${file}:${i + 1}: ${line.trim()}`] : [])),
  );
  expect(lines).toEqual([]);
});

it('an unknown world has the capabilities of the default one', () => {
  expect(worldNamed('simulated')).toMatchObject({ deterministic: true, realProcesses: false });
  for (const unknown of [undefined, 'cloud', 'constructor']) expect(worldNamed(unknown)).toBe(worldNamed('local'));
});
