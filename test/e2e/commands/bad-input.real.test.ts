import { readdirSync, readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { latestRun, makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const tiny = ['--nodes', '1', '--nemesis', 'none', '--time-limit', '500ms', '--seed', '1'];
const runs = join(folder.path, 'results', 'smoke');
let earlier: ReturnType<typeof filesBelow>;

// An earlier run in the same results folder, which must stay unchanged.
beforeAll(async () => {
  const suite = file('earlier.yaml', 'name: smoke\nsystem: raft\nworkload: kv\nnodes: 1\nlimits: { minOk: 50 }\n');
  expect((await runCli(folder.path, 'run', suite, ...tiny)).code).toBe(0);
  earlier = filesBelow(runs);
  expect(earlier.size).toBeGreaterThan(5);
});

function filesBelow(top: string): Map<string, string> {
  const files = readdirSync(top, { recursive: true, encoding: 'utf8' }).filter((name) => statSync(join(top, name)).isFile());
  return new Map(files.map((name) => [name, readFileSync(join(top, name), 'utf8')]));
}

function file(name: string, text: string): string {
  writeFileSync(join(folder.path, name), text);
  return name;
}

const good = 'name: x\nsystem: raft\nnodes: 3\nworkload: kv\n';

describe('bad input', () => {
  it.each([
    ['a wrong key', `${good}concurency: 5\n`, 5, 'concurrency'],
    ['a wrong type', `${good}concurrency: many\n`, 5, 'concurrency'],
    ['an unknown fault', `${good}nemesis:\n  faults: [kil]\n`, 6, 'kill'],
    ['a limit without its unit', `${good}gate: { p99: 500 }\n`, 5, 'like 500ms'],
    ['broken YAML', `${good}nemesis: [\n`, undefined, ''],
  ])('a suite with %s exits 254 with the position of the error', async (_, text, line, word) => {
    const suite = file('suite.yaml', text);
    const { code, stdout, stderr } = await runCli(folder.path, 'run', suite, '--reporter', 'json');
    expect(code).toBe(254);
    const document = JSON.parse(stdout) as { error: { at: string; message: string } };
    expect(document).toMatchObject({ outcome: 'broken', exitCode: 254, runs: [] });
    expect(document.error.at).toMatch(line === undefined ? /suite\.yaml:\d+:\d+$/ : new RegExp(`suite\\.yaml:${line}:\\d+$`));
    expect(document.error.message + stderr).toContain(word);
  });

  it.concurrent.each([
    [['run', '--no-such-option']],
    [['frobnicate']],
    [['run', '--nodes', 'three']],
    [['run', '--bug', 'no-such-bug']],
    [['run', '--plan', 'no-such-plan']],
    [['run', 'no-such-suite.yaml']],
    [['run', '--seed', '-1']],
    [['run', '--reporter', 'xml']],
    [['run', '--nemesis', 'earthquake']],
    [['check', 'no-such-folder']],
    [['clean', '--keep', 'some']],
  ])('%j exits 254', async (args) => {
    const { code, stderr } = await runCli(folder.path, ...args);
    expect(code).toBe(254);
    expect(stderr).not.toMatch(/\n\s+at /);
  });

  it('a plan of an unknown format is refused with the position of the error', async () => {
    const { code, stdout } = await runCli(folder.path, 'run', file('plan.json', '{\n  "format": 99\n}\n'), '--reporter', 'json');
    expect(code).toBe(254);
    expect(JSON.parse(stdout)).toMatchObject({ exitCode: 254, runs: [], error: { code: 'plan-unknown-format', at: 'plan.json:2:13' } });
  });

  it('in an option is also reported in the JSON document', async () => {
    const { code, stdout } = await runCli(folder.path, 'run', '--no-such-option', '--reporter', 'json');
    expect(code).toBe(254);
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'broken', exitCode: 254, runs: [], error: { code: 'bad-usage' } });
  });

  it('does not change earlier runs or the results folder', () => {
    expect(filesBelow(runs)).toEqual(earlier);
    expect(readdirSync(join(folder.path, 'results')).sort()).toEqual(['latest', 'smoke']);
  });
});

describe('a broken harness', () => {
  it.each([
    ['results folder', ['--results', 'taken'], 'taken'],
    ["folder of the plan's runs", [join(folder.path, 'blocked.yaml')], join('results', 'blocked')],
  ])('a %s that is a file exits 255 with its path', async (_, args, path) => {
    file('taken', '');
    file(join('results', 'blocked'), '');
    file('blocked.yaml', good.replace('name: x', 'name: blocked'));
    const { code, stdout, stderr } = await runCli(folder.path, 'run', ...args, ...tiny, '--reporter', 'json');
    expect([code, stderr]).toEqual([255, expect.stringContaining(join(folder.path, path))]);
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'broken', exitCode: 255, runs: [], error: { code: 'results-unwritable' } });
  });

  it('a node that cannot start exits 255 with the path of its log', async () => {
    const { code, stdout, stderr } = await runCli(folder.path, 'run', ...tiny, '--node-arg=--no-such-flag', '--reporter', 'json');
    expect(code).toBe(255);
    const log = join(latestRun(folder.path), 'logs', 'n1.log');
    expect(readFileSync(log, 'utf8')).toContain('--no-such-flag');
    expect(JSON.parse(stdout)).toMatchObject({
      outcome: 'broken',
      exitCode: 255,
      runs: [{ outcome: 'broken' }],
      error: { code: 'node-not-ready', message: expect.stringContaining(`Its log is ${realpathSync(log)}.`) },
    });
    // The last output of the node is printed on separate lines.
    expect(stderr).toMatch(/^\s+Unknown option '--no-such-flag'$/m);
    const again = await runCli(folder.path, 'check', latestRun(folder.path), '--reporter', 'json');
    expect([again.code, JSON.parse(again.stdout)]).toMatchObject([255, { outcome: 'broken', error: { code: 'node-not-ready' } }]);
  });

  it('does not change the earlier run', () => {
    const now = filesBelow(runs);
    expect(new Map([...now].filter(([name]) => earlier.has(name)))).toEqual(earlier);
  });
});
