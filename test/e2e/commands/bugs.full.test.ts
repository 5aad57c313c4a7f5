import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { BugTable } from '../../../src/core/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

it('`bugs` lists bugs by system, and shows the details of those that are named', async () => {
  const { stdout } = await runCli(folder.path, 'bugs', '--json', '--grep', 'stale|gap');
  const lists = JSON.parse(stdout) as Record<string, { name: string }[]>;
  expect(Object.entries(lists).map(([system, bugs]) => [system, bugs.map(({ name }) => name)])).toEqual([
    ['raft', ['stale-read']],
    ['primary-backup', ['gap-ignored']],
  ]);
  const details = await runCli(folder.path, 'bugs', 'stale-read');
  expect(details.stdout).toContain('npx faultline run --bug stale-read');
  expect(await runCli(folder.path, 'list', 'bugs')).toMatchObject({ code: 0, stdout: expect.stringMatching(/^bugs\n[\s\S]* stale-read /) });
});

describe('`bugs run`', () => {
  it('measures how long each bug takes, and fails if that was much shorter before', async () => {
    const run = ['bugs', 'run', 'stale-read', 'longer-log-wins', '--seeds', '1..3', '--jobs', '1'];
    const { code, stdout } = await runCli(folder.path, ...run);
    expect(code).toBe(0);
    expect(stdout).toMatch(/^ {2}stale-read +1 +\S+ s +raft-safety\/read-unconfirmed +yes$/m);
    expect(stdout).toMatch(/^ {2}longer-log-wins +not found$/m);
    expect(stdout).toContain('1 of 2 bugs found within 3 seeds');
    const file = join(folder.path, 'results/bugs/bugs.json');
    const table = JSON.parse(readFileSync(file, 'utf8')) as BugTable;
    expect(table.searches).toEqual([{ world: 'simulated', strategy: 'swarm', controlSeeds: 3 }]);
    expect(table.bugs[0]?.results).toMatchObject([{ trials: 1, found: 1, seeds: 1, first: { unnoticed: true } }]);
    const [, ...again] = table.bugs[0]?.results[0]?.first?.reproduce.split(' ').slice(1) ?? [];
    expect(await runCli(folder.path, ...again)).toMatchObject({ code: 1 });

    const bugs = table.bugs.map((bug) => ({ ...bug, results: [{ trials: 1, found: 1, broken: 0, seeds: 2, seconds: 1 }] }));
    writeFileSync(join(folder.path, 'before.json'), JSON.stringify({ ...table, bugs }));
    const worse = await runCli(folder.path, ...run, '--baseline', 'before.json');
    expect(worse.code).toBe(1);
    expect(worse.stderr).toContain('longer-log-wins (swarm) is no longer found within 3 seeds; it took 2 seeds before');
    expect(worse.stderr).not.toContain('stale-read');
  });

  it.each([
    [['no-such-bug'], 'stale-read'],
    [['--grep', 'no-such-bug'], 'no-such-bug'],
    [['--explore', 'luck'], 'swarm'],
    [['--seeds', '2..5'], 'a range from 1'],
    [['--seeds', '1..0'], 'whole number'],
    [['--baseline', 'no-such-file'], 'no-such-file'],
  ])('%j exits 254 with a clear message', async (args, word) => {
    expect(await runCli(folder.path, 'bugs', 'run', ...args)).toMatchObject({ code: 254, stderr: expect.stringContaining(word) });
  });
});
