import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { RunVerdict } from '../../../src/core/index.ts';
import { runCli } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';

const { path, remove } = makeProject();
afterAll(remove);
cpSync(new URL('./fixtures/greeter.mjs', import.meta.url), join(path, 'greeter.mjs'));

const NOT_TESTED = /not tested .*lost or duplicate effects \(no invariant checks the stored data\)/;
const actions = { greet: { service: 'greeter', request: 'POST /{id}', expect: { '$.greeting': 'hello' } } };

const cli = (...words: string[]) => runCli(path, ...words);
const latest = (file: string): string => readFileSync(join(path, 'results/latest', file), 'utf8');

function write(name: string, text: string): string {
  writeFileSync(join(path, name), text);
  return `./${name}`;
}

function description(quirk: string, fields: object = {}): string {
  const greeter = { command: 'node greeter.mjs', env: { PORT: '{port}', DATA: '{data}', QUIRK: quirk } };
  return JSON.stringify({ name: 'greeter', services: { greeter }, actions, ...fields });
}

function suiteFor(system: string): string {
  const schedule = [{ kind: 'kill', target: 'greeter', at: '500ms', for: '200ms' }];
  const keys = { name: 'greetings', system, seeds: 1, rate: 10, timeLimit: '2s', nemesis: { schedule }, limits: { minOkDuringFaults: 0 } };
  return write(`${system.slice('./'.length)}.suite.yaml`, JSON.stringify(keys));
}

it.each([
  ['missing.yaml', description('none')],
  ['empty.yaml', description('none', { invariants: {} })],
  ['blank.yaml', description('none', { invariants: null })],
  ['missing.mjs', `export default ${description('none')};`],
  ['empty.mjs', `export default ${description('none', { invariants: {} })};`],
])('passes %s, and says that nothing has checked the stored data', async (name, text) => {
  const { code, stdout, stderr } = await cli('run', suiteFor(write(name, text)), '--world', 'simulated');
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toContain('PASS  No checker found anything wrong under 1 fault');
  expect(stdout).toContain('only the answers to its actions were checked');
  expect(stdout).toMatch(NOT_TESTED);
});

it('says the same when a pass is checked again, and in a campaign of sim', async () => {
  const suite = suiteFor(write('again.yaml', description('none')));
  expect(await cli('run', suite, '--world', 'simulated')).toMatchObject({ code: 0 });
  expect(await cli('check', 'results/latest')).toMatchObject({ code: 0, stdout: expect.stringMatching(NOT_TESTED) });
  expect(await cli('sim', suite, '--seed', '1..2', '--jobs', '1')).toMatchObject({ code: 0, stdout: expect.stringMatching(NOT_TESTED) });
});

it.each([
  ['is-rude', 'invariants', 'wrong-answer'],
  ['crashes', 'crashes', 'node-died'],
  ['hangs', 'liveness', 'no-recovery'],
])('fails a service that %s after a restart, and replays and shrinks that run', async (quirk, checker, rule) => {
  const firstFinding = () => (JSON.parse(latest('verdict.json')) as RunVerdict).findings?.[0];
  const { code, stdout, stderr } = await cli('run', suiteFor(write(`${quirk}.yaml`, description(quirk))), '--world', 'simulated');
  expect(code, stdout + stderr).toBe(1);
  expect(firstFinding()).toMatchObject({ checker, rule });

  expect(await cli('replay', 'results/latest')).toMatchObject({ code: 0 });
  expect(await cli('shrink', 'results/latest')).toMatchObject({ code: 0 });
  expect(JSON.parse(latest('plan.json'))).toMatchObject({ isShrunk: true, workload: { invariants: [] } });
  expect(firstFinding()).toMatchObject({ checker, rule });
});

it('still refuses a description in which nothing takes clients', async () => {
  const { code, stderr } = await cli('run', '--system', write('idle.yaml', description('none', { actions: undefined })));
  expect(stderr).toContain('expected `actions`');
  expect(code).toBe(254);
});
