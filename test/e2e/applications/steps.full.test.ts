import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { runCli } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';

const project = makeProject();
cpSync(new URL('./fixtures', import.meta.url), project.path, { recursive: true });
afterAll(() => project.remove());

const bank = `name: bank
services:
  api:
    command: node bank.mjs
    env: { PORT: '{port}', DATA: '{data}', NODE: '{node}', MODE: good }
    login:
      - { request: GET /login, capture: { csrf: cookie csrf } }
      - { request: POST /login, form: { password: 'a&b=c', csrf: '{csrf}' }, capture: { token: header X-Token } }
    headers: { Authorization: 'Bearer {token}' }
actions:
  buy:
    service: api
    steps:
      - { request: POST /orders, body: { ref: '{id}' }, capture: { order: $.id } }
      - { request: 'POST /orders/{order}', retry: 3 }
      - { request: 'GET /orders/{order}', expect: { $.paid: true, $.ref: '{id}' } }
invariants:
  charged once: { once: buy, within: 500ms, query: { service: api, request: GET /charges, select: '$.results[*].ref' } }
`;
let count = 0;

/** Replaces each first text of `changes` by the second. */
function describedWith(changes: readonly (readonly [string, string])[], text = bank, extension = 'yaml'): string {
  for (const [from] of changes) expect(text).toContain(from);
  count += 1;
  writeFileSync(
    join(project.path, `bank-${count}.${extension}`),
    changes.reduce((changed, [from, to]) => changed.replace(from, () => to), text),
  );
  return `./bank-${count}.${extension}`;
}

const calm = ['--nemesis', 'none', '--time-limit', '2s'];
const simulate = (system: string, ...options: string[]) =>
  runCli(project.path, 'run', '--system', system, '--world', 'simulated', '--seed', '1', '--rate', '30', ...options);
const latest = (file: string): string => readFileSync(join(project.path, 'results/latest', file), 'utf8');
const events = () =>
  latest('history.jsonl')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));

describe('an action with steps', () => {
  it('logs in again after each kill, and passes with the same digest each time', async () => {
    const system = describedWith([]);
    const result = await simulate(system);
    expect(result.code, result.stdout + result.stderr).toBe(0);
    const { digest, faults } = JSON.parse(latest('verdict.json'));
    expect(faults.filter(({ kind }: { kind: string }) => kind === 'kill').length).toBeGreaterThan(0);
    expect(events().findLast(({ f, type }) => f === 'buy' && type === 'ok').detail.steps[0]).toBe('POST /orders at api-1: 201');
    await simulate(system);
    expect(JSON.parse(latest('verdict.json')).digest).toBe(digest);
  });

  it.each([
    ['forbids', ''],
    ['to-login', ''],
    ['to-home', ', header Location: /thanks'],
  ])('logs in again, and acknowledges nothing, if a lost session is answered as in the mode %s', async (mode, more) => {
    const form = `    steps:\n      - { request: 'POST /form/{id}', expect: { status: 302${more} } }\ninvariants:`;
    const system = describedWith([['MODE: good', `MODE: ${mode}`]], bank.replace(/ {4}steps:.*invariants:/s, form));
    const result = await simulate(system, '--explore', 'random', '--nemesis', 'kill');
    expect(result.code, result.stdout + result.stderr).toBe(0);
    expect(events().map(({ error }) => error)).toContain(mode === 'forbids' ? 'http-403' : 'redirected');
  });

  it('retries until the service has restarted, and so finds keys that are kept only in memory', async () => {
    const system = describedWith([['MODE: good', 'MODE: forgets-keys']]);
    const { code, stdout } = await simulate(system, '--explore', 'random', '--nemesis', 'kill');
    expect(code).toBe(1);
    expect(stdout).toMatch(/Duplicate write.*more than once/);
    const { goals } = JSON.parse(latest('verdict.json'));
    expect(goals).toContainEqual(expect.objectContaining({ test: 'retries across a restart', evidence: expect.stringContaining('kill') }));
  });

  it('names `expect` if each call is redirected', async () => {
    const system = describedWith([], bank.replace(/ {4}steps:.*invariants:/s, "    request: 'POST /form/{id}'\ninvariants:"));
    const { code, stdout } = await simulate(system, '--explore', 'random', '--nemesis', 'pause', '--time-limit', '3s');
    expect(code).toBe(2);
    expect(stdout).toContain('add `expect: { status: 302 }`');
  });

  it('does not pass if hardly any call is acknowledged', async () => {
    const { code, stdout } = await simulate(
      describedWith([['MODE: good', 'MODE: overloaded']]),
      '--explore',
      'random',
      '--nemesis',
      'pause',
    );
    expect(code).toBe(2);
    expect(stdout).toMatch(/only \d+ calls succeeded, beside/);
  });

  it('completes a login that takes longer than an attempt, before the first fault', async () => {
    const result = await simulate(describedWith([['MODE: good', 'MODE: slow-login']]), '--explore', 'random', '--nemesis', 'pause');
    expect(result.code, result.stdout + result.stderr).toBe(0);
    const firstOk = events().findIndex(({ f, type }) => f === 'buy' && type === 'ok');
    expect(firstOk).toBeGreaterThan(0);
    expect(events().findIndex(({ f }) => f === 'fault-begin')).toBeGreaterThan(firstOk);
  });

  it('finds a payment that overlapping retries charge twice', async () => {
    const { code, stdout } = await simulate(describedWith([['MODE: good', 'MODE: check-then-act']]), ...calm);
    expect(code).toBe(1);
    expect(stdout).toMatch(/Duplicate write.*more than once/);
  });

  it('takes an answer that fails its `expect` for a violation', async () => {
    const { code, stdout } = await simulate(describedWith([['MODE: good', 'MODE: stale']]), ...calm);
    expect(code).toBe(1);
    expect(stdout).toContain('GET /orders/{order} answered false for $.paid, not true');
  });

  it('is refused only if no step can have had an effect', async () => {
    const more = `actions:
  early: { service: api, refused: [409], steps: [{ request: GET /echo }, { request: POST /sold-out }] }
  midway: { service: api, refused: [409], steps: [{ request: POST /echo }, { request: POST /sold-out }] }`;
    await simulate(describedWith([['actions:', more]]), ...calm);
    const outcomesOf = (action: string) =>
      new Set(events().flatMap(({ f, type, error }) => (f === action && type !== 'invoke' ? `${type} ${error}` : [])));
    expect([outcomesOf('early'), outcomesOf('midway')]).toEqual([new Set(['fail rejected']), new Set(['info rejected-midway'])]);
  });

  it('sends its own Host and Content-Type, and a text as it is', async () => {
    const more = `actions:
  echo:
    { service: api, request: POST /echo, headers: { Host: shop.test, Content-Type: text/csv }, body: 'a,{id}',
      expect: { $.host: shop.test, $.type: text/csv, $.text: 'a,{id}' } }`;
    expect(await simulate(describedWith([['actions:', more]]), ...calm)).toMatchObject({ code: 0 });
  });

  it('does not call effects lost that may only be late', async () => {
    const { code, stdout } = await simulate(describedWith([['MODE: good', 'MODE: late']]), ...calm);
    expect(code).toBe(2);
    expect(stdout).toContain('may only be late: raise `within`');
  });

  it('keeps its tokens out of the results of real processes', async () => {
    const { stdout, stderr } = await runCli(project.path, 'run', '--system', describedWith([]), ...calm, '--rate', '10');
    expect(latest('logs/api-1.log')).toContain('gave out ***');
    const files = readdirSync(join(project.path, 'results/latest/')).filter((name) => /\.(jsonl?|html)$/.test(name));
    expect([stdout, stderr, latest('logs/api-1.log'), ...files.map(latest)].join()).not.toContain('secret-token');
  });
});

describe('an answer with two readings', () => {
  const withSteps = (...steps: string[]) => bank.replace(/ {4}steps:.*invariants:/s, () => `    steps: [${steps.join()}]\ninvariants:`);
  const form = withSteps("{ request: 'POST /form/{id}', expect: { status: 302 } }");
  const rpc = withSteps("{ request: 'POST /rpc/{id}' }");
  const receipts = withSteps("{ request: 'POST /rpc/{id}', capture: { receipt: $.receipt } }");
  const filtered = (filter: string) =>
    `${bank}  rule: { always: { service: api, request: GET /charges, select: '$.results[?${filter}]' } }`;
  const replicas = rpc
    .replace('    login:', '    replicas: 2\n    login:')
    .replace('once: buy, within: 500ms, query', 'always')
    .replace('[*].ref', '[?@.ref < 0]');
  const tickets = withSteps(
    "{ request: 'POST /tickets/{id}', capture: { link: header Location, serial: $.serial } }",
    "{ request: 'GET {link}', expect: { $.serial: '{serial}' } }",
  );
  const kills = ['--explore', 'random', '--nemesis', 'kill', '--time-limit', '4s'];

  it.each([
    ['a 400 that comes only after a fault', 'dead-with-400', bank, kills, 2, /\(http-400\).*list it under `refused`/],
    ['a redirect to another place', 'back-to-form', form, calm, 2, /redirected to \/form\/\*, unlike.*header Location/],
    ['the usual redirect for a lost write', 'drops', form, calm, 1, /Lost write/],
    ['a write that its read does not find', 'drops', tickets, calm, 2, /acknowledged, but then not found.*: 404/],
    ['a form that is shown again instead of its redirect', 'declines', form, calm, 0, /PASS/],
    ['an error that comes with a 200', 'declines', rpc, calm, 2, /200 with \{error, ok=false\}.*`capture`/],
    ['such an error, once a success is described', 'declines', receipts, calm, 0, /PASS/],
    ['the usual body for a lost write', 'drops', rpc, calm, 1, /Lost write/],
    ['a filter that compares a misspelt field', 'good', filtered('@.reff < 0'), calm, 2, /compares `reff`, which no row had/],
    ['a filter that could match', 'good', filtered('@.ref < 0 || @.error'), calm, 0, /PASS/],
    ['a query that one replica never answers', 'one-unreadable', replicas, calm, 2, /not evaluated on api-2/],
    ['a list with a next page', 'next-field', bank, calm, 2, /one page of 10 rows.*`next`/],
    ['a list with a link to more', 'next-link', bank, calm, 2, /one page of 10 rows.*header Link/],
    ['a query that both replicas answer', 'good', replicas, calm, 0, /PASS/],
    ['a captured link, and an integer beyond 2^53', 'good', tickets, calm, 0, /PASS/],
  ])('is not guessed: %s', async (_, mode, text, options, code, message) => {
    const result = await simulate(describedWith([['MODE: good', `MODE: ${mode}`]], text), ...options);
    expect(result.stdout + result.stderr).toMatch(message);
    expect(result.code).toBe(code);
  });

  it.each([
    ["request: 'GET /tickets/{id}'", true],
    ["request: 'GET /charges/{id}', select: $.count", false],
  ])('says whether duplicates were tested with %s', async (query, isUntested) => {
    const { code, stdout } = await simulate(describedWith([["request: GET /charges, select: '$.results[*].ref'", query]]), ...calm);
    expect({ code, isUntested: /not tested .*duplicates/.test(stdout) }).toEqual({ code: 0, isUntested });
  });
});

describe('a mistake in the description', () => {
  const perId = ["request: GET /charges, select: '$.results[*].ref'", "request: 'GET /charges/{id}'"] as const;

  it.each<[string, readonly [string, string], RegExp]>([
    ['a name that nothing captures', ['{ order: $.id }', '{ ordre: $.id }'], /:15:\d+: .*got \{order\}/],
    ['a text that is no path', ['$.id', 'id'], /:14:\d+: .*expected a JSONPath/],
    ['a capture that never matches', ['$.id', '$.uuid'], /:14:\d+: .*\$\.uuid of some answer/],
    ['an expectation that never matches', ['$.paid', '$.payed'], /:16:\d+: .*to have \$\.payed/],
    ['a status that never comes', ['capture: { order', 'expect: { status: 200 }, capture: { order'], /:14:\d+: .*status 200, got 201/],
    ['a login that fails', ['a&b=c', 'guess'], /:8:\d+: .*a login that succeeds.*403/],
    ['a query that answers every id', perId, /:18:\d+: .*never sent, got \{"count":0\}.*`select: \$\.count`/],
    [
      'a value in a script',
      ['actions:', "actions:\n  run: { service: api, with: { a: [x;y] }, command: [timeout, 5, sh, -c, 'echo {a}'] }"],
      /:11:\d+: .*as an argument/,
    ],
  ])('is refused with its line: %s', async (_, change, message) => {
    const { code, stdout, stderr } = await simulate(describedWith([change]), ...calm);
    expect(stdout + stderr).toMatch(message);
    expect(code).toBe(254);
  });

  it('has its path and values in doctor if it is a wrong expectation', async () => {
    const { stdout } = await runCli(project.path, 'doctor', '--system', describedWith([['$.paid: true', '$.paid: paid']]));
    expect(stdout).toContain('answered true for $.paid, not "paid"');
  });

  it('is named by doctor', async () => {
    const { code, stdout } = await runCli(project.path, 'doctor', '--system', describedWith([perId]));
    expect(stdout).toContain('`select: $.count`');
    expect(code).not.toBe(0);
  });
});

describe('a function as an action', () => {
  const module = `import assert from 'node:assert';
    let calls = 0;
    export default {
      name: 'bank',
      services: { api: { command: 'node till.mjs', env: { PORT: '{port}', DATA: '{data}', NODE: '{node}' } } },
      actions: {
        sell: {
          service: 'api',
          async call({ id }, { url, violation }) {
            const sold = await fetch(url + '/sell/' + id, { method: 'POST' }).then(({ ok }) => ok, () => false);
            calls += 1;
            CHECK;
            if (!sold) throw new Error('not sold');
          },
        },
      },
      invariants: { stored: { once: 'sell', query: { service: 'api', request: 'GET /sales' } } },
    };`;
  const run = (check: string, ...options: string[]) => simulate(describedWith([['CHECK', check]], module, 'mjs'), ...options);
  const kills = ['--nemesis', 'kill,pause', '--time-limit', '4s'];

  it('is a violation if its assertion fails without a fault', async () => {
    const { code, stdout } = await run("assert.notEqual(calls, 3, 'the third call')", ...calm);
    expect(code).toBe(1);
    expect(stdout).toContain('An assertion failed before any fault had begun: the third call');
  });

  it('only counts the assertions that a fault can explain', async () => {
    const { code, stdout } = await run("assert.ok(sold, 'it is sold')", ...kills);
    expect(code).toBe(0);
    expect(stdout).toMatch(/\d+ assertions failed only during the faults or the recovery.*it is sold/);
  });

  it('can report a violation during faults', async () => {
    const { code, stdout } = await run("if (!sold) violation('it must always sell')", ...kills);
    expect(code).toBe(1);
    expect(stdout).toContain('it must always sell');
  });
});
