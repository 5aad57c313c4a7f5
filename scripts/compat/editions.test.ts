import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { newestEdition } from '../../src/core/index.ts';
import { makeFolder } from '../../test/support/resources.ts';
import { placeholder, programs, type RecordedCommand } from './command.ts';
import { compareCommands } from './compare.ts';
import { newestEditionOf, takesNewestEdition } from './editions.ts';
import { type Build, repository } from './release.ts';

const folder = makeFolder();
afterAll(folder.remove);

function write(path: string, text: string): void {
  mkdirSync(dirname(join(folder.path, path)), { recursive: true });
  writeFileSync(join(folder.path, path), text);
}

const today: Build = { checkout: repository, tree: repository };

it("reads the newest edition from today's source", () => {
  expect(newestEditionOf(today)).toBe(newestEdition);
});

describe('the commands that have the newest edition', () => {
  for (const name of ['mine.yaml', 'own', 'plan.json', 'plans/a.json']) write(`project/${name}`, '');
  symlinkSync(repository, join(folder.path, 'project/package'));

  it.each([
    ['run', true],
    ['sim --system ./mine.yaml --seeds 1..3 --bail', true],
    ['run --shard auto --results plans', true],
    ['run --bail 2 smoke', true],
    ['run package/workloads/suites/smoke.yaml', true],
    ['run --seed 1 mine.yaml', false],
    ['run own', false],
    ['run plan.json', false],
    ['run plans', false],
    ['run smoke plan.json', false],
    ['run missing.json', false],
    ['run --edition 1', false],
    ['run --help', false],
    ['run --seed', false],
    ['crash --system raft', false],
  ])('%s: %s', (line, expected) => {
    expect(takesNewestEdition(line.split(' '), join(folder.path, 'project'), today)).toBe(expected);
  });
});

describe('a comparison', () => {
  /** `exitCode` is an expression of the `edition` that the command has. A build without editions refuses the option. */
  function makeBuild(name: string, newest: number | undefined, exitCode: string): Build {
    const main = `
      const at = process.argv.indexOf('--edition');
      const edition = at < 0 ? ${newest} : Number(process.argv[at + 1]);
      process.exitCode = at >= 0 && ${newest === undefined} ? 254 : ${exitCode};`;
    write(join(name, programs.faultline), main);
    if (newest !== undefined) write(join(name, 'src/core/editions.ts'), `export const newestEdition: Edition = ${newest};`);
    return { checkout: join(folder.path, name), tree: join(folder.path, name) };
  }

  async function differencesOf(line: string, exitCode: number, next: Build, edition = 1) {
    const command = {
      source: 'a test',
      program: 'faultline',
      args: line.split(' '),
      cwd: placeholder('tmp'),
      env: {},
      inputs: [],
    } as const;
    const recorded: RecordedCommand = { command, result: { exitCode, fields: [] }, durationMs: 0 };
    const recording = { edition, commands: [recorded], contentOf: () => Buffer.alloc(0) };
    const { differences, unsteady } = await compareCommands(recording, { next, isListed: () => false });
    expect(unsteady).toEqual([]);
    return differences;
  }

  it('gives no option to a build without editions', async () => {
    expect(await differencesOf('run', 0, makeBuild('without', undefined, '0'))).toEqual([]);
  });

  it('uses the edition of the release', async () => {
    const next = makeBuild('third', 3, 'edition');
    expect(await differencesOf('run', 1, next)).toEqual([]);
    expect(await differencesOf('sim', 2, next, 2)).toEqual([]);
    expect(await differencesOf('run', 3, next)).toEqual([expect.objectContaining({ from: 3, to: 1 })]);
  });

  it('demands a pass in the newest edition too, unless a bug is planted', async () => {
    const next = makeBuild('stricter', 2, 'edition - 1');
    expect(await differencesOf('run', 0, next)).toMatchObject([{ from: 0, to: 1, inNewestEdition: true }]);
    expect(await differencesOf('run --bug no-fsync', 0, next)).toEqual([]);
    expect(await differencesOf('run', 0, makeBuild('passing', 2, '0'))).toEqual([]);
  });
});
