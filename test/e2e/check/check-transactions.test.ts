import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { check } from '../../../src/api/index.ts';
import { checkHistoryFile, checkRecords } from '../../../src/registry/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const skew = [
  '{"process":0,"type":"invoke","f":"txn","value":[["r","x",null],["append","y",1]]}',
  '{"process":1,"type":"invoke","f":"txn","value":[["r","y",null],["append","x",1]]}',
  '{"process":0,"type":"ok","f":"txn","value":[["r","x",[]],["append","y",1]]}',
  '{"process":1,"type":"ok","f":"txn","value":[["r","y",[]],["append","x",1]]}',
];

function saved(name: string, lines: readonly string[], end = '\n'): string {
  writeFileSync(join(folder.path, name), lines.join('\n') + end);
  return join(folder.path, name);
}

describe('faultline check FILE --model list-append', () => {
  saved('history.jsonl', skew);
  const checkSkew = (...more: string[]) => runCli(folder.path, 'check', 'history.jsonl', '--model', 'list-append', ...more);

  it('prints what the manual shows', async () => {
    const { code, stdout } = await checkSkew('--consistency', 'serializable');
    expect(code).toBe(1);
    expect(readFileSync(new URL('../../../docs/guides/transactions.md', import.meta.url), 'utf8')).toContain(
      stdout.replace(/[\d.]+ ms/, '3.1 ms'),
    );
  });

  it('passes at a level that allows the anomaly, and names it in JSON', async () => {
    const { code, stdout } = await checkSkew('--consistency', 'snapshot-isolation', '--reporter', 'json');
    expect(code).toBe(0);
    expect(JSON.parse(stdout).histories).toMatchObject([
      { verdict: 'valid', allowed: ['G2-item'], notRefuted: ['strong-snapshot-isolation'] },
    ]);
  });

  it('writes a page with the cycle, and prints a minimal history', async () => {
    const { code, stdout } = await checkSkew('--minimize', '--reporter', 'html=page.html');
    expect([code, stdout]).toEqual([1, expect.stringContaining('A minimal history with G2-item has 2 of the 2 transactions')]);
    const data = /H4sI[\w+/=]+/.exec(readFileSync(join(folder.path, 'page.html'), 'utf8'))?.[0] ?? '';
    expect(gunzipSync(Buffer.from(data, 'base64')).toString()).toContain('"commonName":"write skew"');
  });

  it('refuses a value that is written twice, with both lines', async () => {
    saved('twice.edn', [
      '; a retry',
      ...['invoke', 'info', 'invoke'].map((type) => `{:process 0, :type :${type}, :value [[:append :x 1]]}`),
    ]);
    const { code, stderr } = await runCli(folder.path, 'check', 'twice.edn', '--model', 'list-append');
    expect([code, stderr]).toEqual([254, expect.stringMatching(/twice\.edn:4: .* again, after line 2/)]);
  });
});

describe('faultline check FILE --model rw-register', () => {
  const steps = ['[["r","b",null],["w","a",1],["w","c",1]]', '[["r","a",null],["w","b",2],["w","c",2]]'];
  const lines = (all: readonly string[]) =>
    ['invoke', 'ok'].flatMap((type) => all.map((value, process) => `{"process":${process},"type":"${type}","value":${value}}`));
  const checkFile = (name: string, ...more: string[]) =>
    runCli(folder.path, 'check', name, '--model', 'rw-register', '--consistency', 'snapshot-isolation', ...more);

  it('prints a case for each order of two writes, and calls nothing allowed', async () => {
    const { code, stdout } = await checkFile(saved('conflict.jsonl', lines(steps)));
    expect([code, stdout.includes('allowed')]).toEqual([1, false]);
    const finding = stdout
      .split('\n')
      .slice(2, 12)
      .map((line) => line.slice(9));
    expect(finding).toEqual([
      'Write conflict (G-single-item): a transaction overwrote one whose writes it had missed',
      '  T0 (process 0, line 3): read b = nil; write a = 1; write c = 1',
      '  T1 (process 1, line 4): read a = nil; write b = 2; write c = 2',
      '  Case 1: Suppose that T0 wrote c before T1 did. Then this is a cycle:',
      "  1. T0 -ww-> T1: T0 wrote c = 1, and T1's write of 2 is newer in this case.",
      "  2. T1 -rw-> T0: T1 read a = nil, and so missed T0's write of 1.",
      '  Case 2: Otherwise, T1 wrote c before T0 did. Then this is a cycle:',
      "  3. T0 -rw-> T1: T0 read b = nil, and so missed T1's write of 2.",
      "  4. T1 -ww-> T0: T1 wrote c = 2, and T0's write of 1 is newer in this case.",
      '  Every order of these writes gives a cycle that the level forbids.',
    ]);
  });

  it('is inconclusive at its memory limit, unless that is accepted', async () => {
    const file = saved('skew.jsonl', lines(steps.map((each) => each.replace(/,\["w","c",\d\]/, ''))));
    expect(await checkFile(file)).toMatchObject({ code: 0, stdout: expect.stringContaining('allowed at this level: G2-item') });
    expect(await checkFile(file, '--memory', '100')).toMatchObject({ code: 2, stdout: expect.stringContaining('raise --memory') });
    expect(await checkFile(file, '--memory', '100', '--accept-undecided')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Not proven'),
    });
  });
});

it('faultline check RUN refuses a level for a run without transactions', async () => {
  await runCli(folder.path, 'run', '--explore', 'swarm', '--world', 'simulated', '--time-limit', '1s', '--seed', '1');
  const { code, stderr } = await runCli(folder.path, 'check', 'results/latest', '--consistency', 'serializable');
  expect([code, stderr]).toEqual([254, expect.stringContaining('expected a run whose transactions are checked against a level')]);
});

it('faultline check RUN says that it ignores --model', async () => {
  const run = await runCli(folder.path, 'run', '--explore', 'swarm', '--world', 'simulated', '--time-limit', '1s', '--seed', '1');
  const { code, stderr } = await runCli(folder.path, 'check', 'results/latest', '--model', 'list-append');
  expect([code, stderr]).toEqual([run.code, expect.stringContaining('--model is ignored')]);
});

describe('check()', () => {
  const events = skew.map((line) => JSON.parse(line));

  it('takes a level, and explains the cycle', async () => {
    expect(await check(events, { model: 'list-append', consistency: 'snapshot-isolation' })).toMatchObject({ outcome: 'pass' });
    expect((await check(events, { model: 'list-append' })).problem).toContain("T1 read y = [], and so missed T0's append of 1.");
  });

  it('refuses a level for a model that has none', async () => {
    await expect(check(events, { model: 'kv', consistency: 'serializable' })).rejects.toThrow(/kv is checked for linearizability/);
  });

  it("tells Jepsen's bank from the linearizable one by its reads", async () => {
    const read = (value: unknown) => ['invoke', 'ok'].map((type) => ({ process: 0, type, f: 'read', value: type === 'ok' ? value : null }));
    expect(await check([...read([100, 100, 100, 100]), ...read([100, 100, 99, 101])], { model: 'bank' })).toMatchObject({
      findings: [{ rule: 'not-linearizable' }],
      warnings: [expect.stringContaining('checked for linearizability, from the balances [100,100,100,100]')],
    });
    await expect(check(read([60, 40]), { model: 'bank' })).rejects.toThrow('give the initial balances');
    expect(await check([...read([50, 50]), ...read([60, 40])], { model: 'bank', init: 100 })).toMatchObject({ outcome: 'pass' });
    expect(await check(read({ a: 101, b: -1 }), { model: 'bank' })).toMatchObject({ findings: [{ rule: 'negative-balance' }] });
  });
});

describe('a file that is long enough to be streamed', () => {
  const filler = Array.from({ length: 1100 }, (_, key) =>
    ['invoke', 'ok'].map((type) => JSON.stringify({ process: 2, type, f: 'txn', value: [['append', key, 1]], note: '.'.repeat(500) })),
  ).flat();
  const checked = (lines: readonly string[], end?: string) =>
    checkHistoryFile(saved('long.jsonl', [...filler, ...lines], end), 'list-append');
  const append = (value: string) => ['invoke', 'ok'].map((type) => `{"process":0,"type":"${type}","value":[["append","z",${value}]]}`);

  it('gets the result of its records', () => {
    const { findings, anomalies, notRefuted, operations } = checkRecords(
      [...filler, ...skew].map((line) => JSON.parse(line)),
      'list-append',
    );
    const streamed = checked(skew);
    expect(streamed).toMatchObject({ findings, anomalies, notRefuted, operations });
    expect(streamed.findings[0]?.evidence).toMatchObject({ transactions: [{ line: 2203 }, { line: 2204 }] });
  });

  it.each<[string, (text: string) => string | Buffer]>([
    ['CRLF', (text) => text.replaceAll('\n', '\r\n')],
    ['CR', (text) => text.replaceAll('\n', '\r')],
    ['a byte order mark', (text) => `\ufeff${text}`],
    ['UTF-16', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['gzip', (text) => gzipSync(text, { level: 0 })],
    ['blanks and empty lines', (text) => `${text.replaceAll(',', ', ')}\n \n`],
    ['keys that are escaped in some lines', (text) => text.replaceAll('"x",1', '"\\u00e4",1').replaceAll('"x"', '"ä"')],
  ])('may be saved with %s', (_, change) => {
    const file = join(folder.path, 'changed.jsonl');
    writeFileSync(file, change(`${[...filler, ...skew].join('\n')}\n`));
    const { findings, warnings } = checkHistoryFile(file, 'list-append');
    expect([findings, warnings]).toMatchObject([[{ rule: 'g2-item', evidence: { transactions: [{ line: 2203 }, { line: 2204 }] } }], []]);
  });

  it('may end without a newline, or with a torn line', () => {
    expect(checked(skew, '')).toMatchObject({ verdict: 'invalid', warnings: [] });
    const read = ['invoke', 'ok'].map((type) => JSON.stringify({ process: 2, type, value: [['r', 0, [1]]] }));
    expect(checked([...read, ...skew.slice(0, 3), '{"process":1,"ty'], '')).toMatchObject({
      verdict: 'valid',
      warnings: [expect.stringContaining('line 2206')],
    });
  });

  it('keeps large integers apart, and names the line of an error', () => {
    expect(checked([...append('9007199254740992'), ...append('9007199254740993'), ...skew]).anomalies).toEqual(['G2-item']);
    for (const last of [append('1')[0] ?? '', '{"process":'])
      expect(() => checked([...append('1'), last])).toThrow(expect.objectContaining({ place: expect.objectContaining({ line: 2203 }) }));
  });

  it('is checked in both orders if its times contradict its lines', () => {
    const read = ['invoke', 'ok'].map((type) => `{"process":1,"type":"${type}","value":[["r","z",null]]}`);
    const times = [...filler.keys(), 30e9, 40e9, 10e9, 20e9];
    const timed = [...filler, ...append('1'), ...read].map((line, i) => line.replace('{', `{"time":${times[i]},`));
    expect(checkHistoryFile(saved('timed.jsonl', timed), 'list-append').verdict).toBe('unknown');
  });
});
