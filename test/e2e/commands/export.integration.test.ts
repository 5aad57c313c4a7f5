import { existsSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { latestRun, makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

let first = '';
beforeAll(async () => {
  // With a bug, so that the verdict is a violation.
  await runCli(folder.path, 'run', '--explore', 'swarm', '--world', 'simulated', '--workload', 'kv', '--bug', 'stale-read', '--seed', '1');
  first = readFileSync(join(latestRun(folder.path), 'verdict.json'), 'utf8');
  await runCli(folder.path, 'run', '--explore', 'swarm', '--world', 'simulated', '--workload', 'kv', '--seed', '4');
});

const report = (...args: string[]) => runCli(folder.path, 'report', ...args);
/** The folder of the only run of this plan. The record of the campaign is a file beside it. */
const run = (name: string) => {
  const entries = readdirSync(join(folder.path, 'results', name), { withFileTypes: true });
  return join(folder.path, 'results', name, entries.find((entry) => entry.isDirectory())?.name ?? '');
};

describe('report --export', () => {
  it('exports a history that `check` gives the same verdict', async () => {
    expect(first).toContain('"outcome":"violation"');
    for (const plan of ['bug-stale-read', 'smoke']) {
      const { code, stdout } = await report(plan, '--export', 'jepsen-edn');
      expect([code, stdout]).toEqual([0, `${join(run(plan), 'history.edn')}\n`]);
      const check = async (file: string) => {
        const result = await runCli(folder.path, 'check', join(run(plan), file), '--model', 'kv', '--reporter', 'json');
        const [history] = (JSON.parse(result.stdout) as { histories: { verdict: string; operations: number; partitions: object }[] })
          .histories;
        return [result.code, history?.verdict, history?.operations, history?.partitions];
      };
      const [edn, jsonl] = await Promise.all([check('history.edn'), check('history.jsonl')]);
      expect(edn).toEqual(jsonl);
    }
  });

  it('writes each format to the given file, or to standard output', async () => {
    for (const [format, begins] of [
      ['chrome-trace', '{"displayTimeUnit":"ms"'],
      ['shiviz', '(?<atMs>'],
      ['csv', 'invoke_index,'],
      ['jepsen-edn', '; smoke/'],
    ] as const) {
      const [{ code, stdout }, { stdout: piped }] = await Promise.all([
        report('smoke', '--export', format, '--output', `out.${format}`),
        report('smoke', '--export', format, '--output', '-'),
      ]);
      expect([code, stdout]).toEqual([0, `${join(folder.path, `out.${format}`)}\n`]);
      expect(readFileSync(join(folder.path, `out.${format}`), 'utf8')).toMatch(new RegExp(`^${begins.replace(/[(?{]/g, '\\$&')}`));
      expect(piped).toBe(readFileSync(join(folder.path, `out.${format}`), 'utf8'));
    }
  });

  it('writes several runs to a folder, with one file for each', async () => {
    const { code, stdout } = await report('smoke', 'bug-stale-read', '--export', 'csv', '--output', 'all');
    expect(code).toBe(0);
    const files = readdirSync(join(folder.path, 'all'));
    expect(files.length).toBe(2);
    expect(
      stdout
        .trim()
        .split('\n')
        .map((line) => line.slice(join(folder.path, 'all/').length))
        .sort(),
    ).toEqual(files.sort());
  });

  it('exports only the time range of --from and --to', async () => {
    const count = async (...args: string[]) =>
      (await report('smoke', '--export', 'shiviz', '--output', '-', ...args)).stdout.split('\n').length;
    expect(await count('--from', '1s', '--to', '1.2s')).toBeLessThan(await count('--from', '1s'));
    expect(await count('--from', '100s')).toBe(3);
  });

  it.each([
    ['a time range of a history', ['smoke', '--export', 'jepsen-edn', '--from', '1s'], 'a history with holes'],
    ['an empty time range', ['smoke', '--export', 'csv', '--from', '2s', '--to', '1s'], '--from before --to'],
    ['an unknown format', ['smoke', '--export', 'pdf'], 'Allowed choices are'],
    ['several runs on standard output', ['smoke', 'bug-stale-read', '--export', 'csv', '--output', '-'], 'takes one run'],
    ['several runs in one file', ['smoke', 'bug-stale-read', '--export', 'csv', '--output', 'taken.txt'], 'which is a file'],
    ['the same run twice', ['smoke', 'smoke', '--export', 'csv', '--output', 'twice'], 'the same one twice'],
    ['--output without --export', ['smoke', '--output', 'x.html'], 'belongs to --export'],
    ['--open with --export', ['smoke', '--export', 'csv', '--open'], '--open opens reports'],
  ])('refuses %s', async (_, args, message) => {
    writeFileSync(join(folder.path, 'taken.txt'), 'mine');
    const { code, stderr } = await report(...args);
    expect([code, stderr]).toEqual([254, expect.stringContaining(message)]);
    expect(readFileSync(join(folder.path, 'taken.txt'), 'utf8')).toBe('mine');
    expect(existsSync(join(folder.path, 'twice'))).toBe(false);
  });

  it('leaves no incomplete file if it cannot write', async () => {
    const { code, stderr } = await report('smoke', '--export', 'csv', '--output', join(folder.path, 'no', 'such', 'folder', 'x.csv'));
    expect([code, stderr]).toEqual([255, expect.stringContaining('cannot write')]);
    expect(readdirSync(folder.path).filter((name) => name.startsWith('.'))).toEqual([]);
  });
});

describe('report --open', () => {
  it('passes the report to the browser as one argument, even if its path contains blanks', async () => {
    const bin = makeFolder();
    const log = join(bin.path, 'arguments');
    writeFileSync(join(bin.path, 'xdg-open'), `#!/bin/sh\nprintf '%s|' "$#" "$1" >> '${log}'\n`, { mode: 0o755 });
    const { PATH } = process.env;
    process.env['PATH'] = `${bin.path}:${PATH}`;
    const { code } = await report('smoke', '--open').finally(() => {
      process.env['PATH'] = PATH;
    });
    expect([code, readFileSync(log, 'utf8')]).toEqual([0, `1|${join(run('smoke'), 'report.html')}|`]);
    bin.remove();
  });

  it('prints the path of the report if no browser can be opened, with exit code 0', async () => {
    const { PATH } = process.env;
    const bin = makeFolder();
    symlinkSync('/bin/false', join(bin.path, 'xdg-open'));
    for (const [path, why] of [
      [bin.path, 'xdg-open ended with 1'],
      [join(bin.path, 'none'), 'there is no xdg-open'],
    ] as const) {
      process.env['PATH'] = path;
      const { code, stderr } = await report('smoke', '--open').finally(() => {
        process.env['PATH'] = PATH;
      });
      expect([code, stderr]).toEqual([
        0,
        expect.stringContaining(`no browser could be opened (${why}); open ${join(run('smoke'), 'report.html')} yourself`),
      ]);
    }
    bin.remove();
  });
});
