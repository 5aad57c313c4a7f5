/** Which edition a run gets, and the line about a newer one. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { run } from '../../../src/api/index.ts';
import type { RunFlags } from '../../../src/cli/options/options.ts';
import { plansOf } from '../../../src/cli/test-support/planning.ts';
import { editionOf } from '../../../src/core/index.ts';
import { shippedSuite } from '../../../src/suite/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const cli = (...args: string[]) => runCli(folder.path, ...args);
const read = (name: string) => readFileSync(join(folder.path, name), 'utf8');

function write(name: string, text: string): string {
  writeFileSync(join(folder.path, name), text);
  return join(folder.path, name);
}

const short = 'system: raft, workload: kv, nodes: 3, seeds: 1, timeLimit: 3s, rate: 30, core: 0, limits: { minOkDuringFaults: 1 }';
const defaults = (more = '') => `defaults: { ${short}, nemesis: { faults: [kill], interval: 1s, duration: 300ms }, ${more} }`;
const suite = (...lines: string[]) => write('s.yaml', ['name: s', ...lines].join('\n'));
const simulated = ['--world', 'simulated', '--explore', 'random'];
const editionsOf = async (flags: Partial<RunFlags>, ...paths: string[]) => (await plansOf(flags, ...paths)).map(editionOf);

describe('the edition of a plan', () => {
  it('is the newest without a suite, and for a shipped one by name or path', async () => {
    for (const paths of [[], ['smoke'], [shippedSuite('smoke')]]) {
      expect(await editionsOf({ seed: '1' }, ...paths)).toEqual([2]);
      expect(await editionsOf({ seed: '1', edition: 1 }, ...paths)).toEqual([1]);
    }
    expect(await editionsOf({ seed: '1' }, write('smoke.yaml', readFileSync(shippedSuite('smoke'), 'utf8')))).toEqual([1]);
  });

  it.each([
    ['1 1', [defaults(), 'entries: [{}, {}]']],
    ['2', ['edition: 2', defaults()]],
    ['2 1', ['edition: 2', defaults(), 'entries: [{}, { edition: 1 }]']],
    ['2 1', [defaults('edition: 2'), 'entries: [{}, { edition: 1 }]']],
    ['1 2', [defaults(), 'entries: [{}, { edition: 2 }]']],
    ['1 2', ['edition: 2', defaults('edition: 1'), 'entries: [{}, { edition: 2 }]']],
  ])('is %s for %j, unless --edition is given', async (expected, lines) => {
    const file = suite(...lines);
    expect((await editionsOf({}, file)).join(' ')).toBe(expected);
    for (const edition of [1, 2] as const) expect(new Set(await editionsOf({ edition }, file))).toEqual(new Set([edition]));
  });

  it.each([1, 2] as const)('stays %i in a stored plan', async (edition) => {
    const [plan] = await plansOf({ edition }, suite(defaults()));
    expect(plan?.edition).toBe(edition === 1 ? undefined : edition);
    const stored = write('stored.json', JSON.stringify(plan));
    expect(await editionsOf({}, stored)).toEqual([edition]);
    expect(await editionsOf({}, suite(`edition: ${3 - edition}`, 'plans: stored.json'))).toEqual([edition]);
    await expect(editionsOf({ edition }, stored)).rejects.toMatchObject({ code: 'plan-is-whole' });
  });

  it.each(['0', '3', 'two'])('cannot be %s', async (value) => {
    expect(await cli('run', '--edition', value)).toMatchObject({ code: 254, stderr: expect.stringContaining('Expected 1 or 2') });
    const refusal = expect.stringMatching(/s\.yaml:2:10: edition: expected 1 or 2, got /);
    expect(await cli('run', suite(`edition: ${value}`, defaults()))).toMatchObject({ code: 254, stderr: refusal });
  });

  it('follows the option of the API', async () => {
    const { runs } = await run({ suite: suite(defaults()), world: 'simulated', edition: 2, results: join(folder.path, 'api') });
    expect(runs).toHaveLength(1);
    expect(JSON.parse(read('api/latest/plan.json'))).toMatchObject({ edition: 2 });
  });
});

describe('the line about a newer edition', () => {
  const hintsIn = (text: string) => text.split('\n').filter((line) => line.includes('tests more'));
  const hint = 'edition 2 tests more: add "edition: 2" to the suite';

  it.each([
    ['run', '--world', 'simulated', '--seed', '1'],
    ['run', '--world', 'simulated', '--seed', '1..2'],
    ['sim', '--jobs', '1', '--seeds', '1..2'],
  ])('comes once in each text of a pass of %s %s %s %s %s', async (command, ...options) => {
    const reporters = ['--reporter', 'text,text=log.txt,markdown=summary.md'];
    const { code, stdout } = await cli(command, suite(defaults()), '--explore', 'random', ...options, ...reporters);
    expect(code).toBe(0);
    for (const text of [stdout, read('log.txt'), read('summary.md')]) expect(hintsIn(text)).toEqual([expect.stringContaining(hint)]);
    expect(stdout).not.toContain('baseline');
  });

  it('asks to renew a baseline', async () => {
    const { stdout } = await cli('run', suite(defaults('gate: { baseline: b.json }')), ...simulated, '--update-baseline');
    expect(hintsIn(stdout)).toEqual([expect.stringContaining(`${hint}, then run with --update-baseline`)]);
  });

  it.each([
    ['a suite of edition 1', 0, ['edition: 1', defaults()], []],
    ['a suite of edition 2', 0, [defaults('edition: 2')], []],
    ['--edition', 0, [defaults()], ['--edition', '1']],
    ['a suite without faults', 0, [defaults(), 'nemesis: none'], []],
    ['written faults', 0, [defaults(), 'nemesis: { schedule: [{ kind: kill, target: n1, at: 1s, for: 500ms }] }'], []],
    ['a missed limit', 1, [defaults('gate: { minOk: 100000 }')], []],
  ])('is left out for %s', async (_, expectedCode, lines, options) => {
    const { code, stdout, stderr } = await cli('run', suite(...lines), ...simulated, ...options);
    expect([code, hintsIn(stdout + stderr)], stdout + stderr).toEqual([expectedCode, []]);
  });

  it('is left out for a shipped suite', async () => {
    const { code, stdout } = await cli('run', shippedSuite('smoke'), ...simulated, '--seed', '1', '--nodes', '3', '--time-limit', '5s');
    expect([code, hintsIn(stdout)]).toEqual([0, []]);
  });
});
