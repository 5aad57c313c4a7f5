import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const written = [
  '{"index":0,"time":1,"process":0,"type":"invoke","f":"put","key":"x","value":1}',
  '{"index":1,"time":2,"process":0,"type":"ok","f":"put","key":"x","value":1}',
  '{"index":2,"time":3,"process":1,"type":"invoke","f":"get","key":"x","value":null}',
];
const saw = (value: number | null) => `{"index":3,"time":4,"process":1,"type":"ok","f":"get","key":"x","value":${value}}`;
/** The same event with a later index and time. */
const later = (line: string) => line.replace(/"index":(\d)/, (_, index) => `"index":${Number(index) + 2}`).replace(/"time":\d/, '"time":9');
const files: Readonly<Record<string, string>> = {
  'valid.jsonl': `${written.join('\n')}\n${saw(1)}\n`,
  'stale.jsonl': `${written.join('\n')}\n${saw(null)}\n`,
  'noisy.jsonl': `${written.join('\n')}\n${saw(1)}\n${[written[2] ?? '', saw(null)].map(later).join('\n')}\n`,
  'unanswered.jsonl': `${written[0]}\n${written[1]?.replace('"ok"', '"info"')}\n`,
  'began.edn': '{:type :invoke, :f :get, :value nil, :process 1}\n{:type :ok, :f :get, :value nil, :process 1}\n',
  'list.edn': '({:type :invoke, :f :get, :value nil, :process 1, :time 5}\n {:type :ok, :f :get, :value 2, :process 1, :time 4})\n',
  'array.json': `[${written.join(',')},${saw(null)}]`,
  'history.txt': '1\t:invoke\t:get\tnil\n1\t:ok\t:get\t2\n',
  'failed.edn': `{:type :invoke, :f :cas, :value [0 1], :process 0}\n{:type :fail, :f :cas, :value [0 1], :process 0, :error :down}\n`,
  'torn.jsonl': `${written.join('\n')}\n${saw(null)}`.slice(0, -5),
  'unended.jsonl': `${written.join('\n')}\n${saw(null)}`,
  'empty.jsonl': '{"index":0,"time":1,"process":"nemesis","type":"info","f":"kill","value":null}\n',
  'nothing.jsonl': '',
  'malformed.jsonl': `${written.slice(0, 2).join('\n')}\n{"index":2,"time":3,"process":1,\n${saw(1)}\n`,
  'unasked.jsonl': `${written.slice(0, 2).join('\n')}\n${saw(1)}\n`,
};
for (const [name, text] of Object.entries(files)) writeFileSync(join(folder.path, name), text);
writeFileSync(join(folder.path, 'cut.jsonl.gz'), gzipSync(files['valid.jsonl'] ?? '').subarray(0, -9));
mkdirSync(join(folder.path, 'empty'));
mkdirSync(join(folder.path, 'run'));
writeFileSync(join(folder.path, 'run/plan.json'), '{}');

const check = (...args: string[]) => runCli(folder.path, 'check', ...args, '--model', 'kv', '--reporter', 'json');

describe('checking history files', () => {
  it('passes a linearizable history', async () => {
    const { code, stdout, stderr } = await check('valid.jsonl');
    expect([code, stderr]).toEqual([0, '']);
    const partitions = [{ key: 'x', verdict: 'valid' }];
    const history = { file: 'valid.jsonl', model: 'kv', verdict: 'valid', operations: 2, ms: expect.any(Number), partitions };
    const unread = { fields: [], results: [], operations: [] };
    const reading = { fields: expect.objectContaining({ key: 'key' }), order: 'lines', init: null, unread };
    expect(JSON.parse(stdout)).toEqual({ outcome: 'pass', exitCode: 0, histories: [{ ...history, reading }] });
  });

  it('returns the worst outcome of several files, and lists each file', async () => {
    const { code, stdout } = await check('valid.jsonl', 'stale.jsonl');
    expect(code).toBe(1);
    expect(JSON.parse(stdout)).toMatchObject({
      outcome: 'violation',
      exitCode: 1,
      histories: [
        { file: 'valid.jsonl', verdict: 'valid' },
        { file: 'stale.jsonl', verdict: 'invalid', partitions: [{ key: 'x', verdict: 'invalid' }] },
      ],
    });
  });

  it('prints the key that is not linearizable', async () => {
    const { code, stdout } = await runCli(folder.path, 'check', 'stale.jsonl', '--model', 'kv');
    expect(code).toBe(1);
    expect(stdout).toMatch(/^invalid {2}stale\.jsonl {2}2 operations/);
    expect(stdout).toContain('Key "x" is not linearizable.');
  });

  it('ignores an incomplete last line, with a warning', async () => {
    const { code, stdout, stderr } = await check('torn.jsonl');
    // The line held the only read.
    expect(code).toBe(2);
    const warnings = [expect.stringMatching(/^line 4 has no newline/)];
    expect(JSON.parse(stdout)).toMatchObject({
      histories: [{ reason: expect.stringContaining('nothing was observed'), operations: 2, warnings }],
    });
    expect(stderr).toMatch(/^faultline: torn\.jsonl: line 4 has no newline at its end/);
  });

  it('checks files of single clients apart, with a hint', async () => {
    writeFileSync(join(folder.path, 'writer.jsonl'), `${written[0]}\n${written[1]}\n`);
    writeFileSync(join(folder.path, 'reader.jsonl'), `${written[2]}\n${saw(1)}\n`);
    const apart = await runCli(folder.path, 'check', 'writer.jsonl', 'reader.jsonl', '--model', 'kv');
    expect(apart).toMatchObject({ code: 1, stderr: expect.stringContaining('join them') });
  });

  it('names an unread field, which --strict refuses', async () => {
    writeFileSync(join(folder.path, 'zone.jsonl'), files['valid.jsonl']?.replace('{', '{"zone":1,') ?? '');
    expect((await runCli(folder.path, 'check', 'zone.jsonl', '--model', 'kv')).stdout).toContain('not read: the fields "zone"');
    expect(await check('zone.jsonl', '--strict')).toMatchObject({ code: 254, stderr: expect.stringMatching(/zone.jsonl:1.*"zone"/) });
  });

  it('names lines, suggests --init, and does not call a failed cas a writer', async () => {
    const lines = ['4 :invoke :get nil', '4 :ok :get 8', '5 :invoke :cas [2 8]', '5 :fail :cas [2 8]'];
    const explain = async (order: readonly string[]) => {
      writeFileSync(join(folder.path, 'cas.txt'), `\n${order.join('\n')}\n`);
      return (await runCli(folder.path, 'check', 'cas.txt', '--model', 'kv')).stdout;
    };
    expect(await explain(lines)).toMatch(/\(lines 2 and 3\) and saw 8.*Nobody ever wrote 8.*--init 8/s);
    expect(await explain([...lines.slice(2), ...lines.slice(0, 2)])).toMatch(/8 was not written by then: .* proposed it, but failed/);
  });

  it('reads a Jepsen store folder, and maps fields', async () => {
    expect(JSON.parse((await check('.')).stdout)).toMatchObject({ histories: [{ file: 'history.txt', verdict: 'invalid' }] });
    writeFileSync(join(folder.path, 'body.jsonl'), files['stale.jsonl']?.replaceAll('"value"', '"body"') ?? '');
    expect(await check('body.jsonl')).toMatchObject({ code: 254, stderr: expect.stringMatching(/"body".*--field value=NAME/) });
    expect((await check('body.jsonl', '--field', 'value=body', '--order', 'time')).code).toBe(1);
  });

  it('names the files that a store folder lacks, and checks the other histories', async () => {
    mkdirSync(join(folder.path, 'binary-only'));
    writeFileSync(join(folder.path, 'binary-only/test.jepsen'), 'JEPSEN');
    expect(await check('binary-only', 'stale.jsonl')).toMatchObject({ code: 1, stderr: expect.stringContaining('history.edn') });
  });

  it("refuses a history that a system's model cannot take", async () => {
    writeFileSync(join(folder.path, 'sum.txt'), '0 :invoke :read nil\n0 :ok :read 400\n');
    const result = await runCli(folder.path, 'check', 'sum.txt', '--system', 'two-phase-commit', '--model', 'bank');
    expect(result).toMatchObject({ code: 254, stderr: expect.stringContaining('the model bank failed') });
  });

  it('accepts a last line without a newline', async () => {
    const { code, stdout, stderr } = await check('unended.jsonl');
    expect([code, stderr]).toEqual([1, '']);
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'violation', histories: [{ verdict: 'invalid', operations: 2 }] });
  });

  it('is inconclusive for a file without operations', async () => {
    for (const file of ['empty.jsonl', 'nothing.jsonl']) {
      const { code, stdout, stderr } = await check(file);
      expect([code, stderr]).toEqual([2, `faultline: ${file}: no client invokes an operation in it, so there was nothing to check\n`]);
      const history = { file, verdict: 'unknown', operations: 0, reason: 'no operations: nothing was checked' };
      expect(JSON.parse(stdout)).toMatchObject({ outcome: 'inconclusive', exitCode: 2, histories: [history] });
    }
    expect((await check('empty.jsonl', 'stale.jsonl')).code).toBe(1);
    const { stdout } = await runCli(folder.path, 'check', 'empty.jsonl', '--model', 'kv');
    expect(stdout).toMatch(/^unknown {2}empty\.jsonl {2}0 operations.*\n +no operations: nothing was checked/);
  });

  it('finds the smallest invalid history with --minimize, and lists its events', async () => {
    const { stdout } = await check('noisy.jsonl', 'valid.jsonl', '--minimize');
    const [noisy, valid] = (JSON.parse(stdout) as { readonly histories: readonly Record<string, unknown>[] }).histories;
    expect(noisy?.['minimum']).toMatchObject({
      key: 'x',
      complete: true,
      originalOperations: 3,
      operations: [
        { invoke: 0, complete: 1 },
        { invoke: 4, complete: 5 },
      ],
    });
    expect(valid).not.toHaveProperty('minimum');
    const { stdout: text } = await runCli(folder.path, 'check', 'noisy.jsonl', '--model', 'kv', '--minimize');
    expect(text).toContain('2 of 3 operations are enough to prove it');
  });

  it('is inconclusive if no operation succeeded', async () => {
    const { code, stdout } = await check('unanswered.jsonl');
    expect(code).toBe(2);
    const reason = expect.stringContaining('no operation succeeded');
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'inconclusive', histories: [{ verdict: 'unknown', operations: 1, reason }] });
  });

  it.each(['list.edn', 'array.json', 'history.txt'])('finds the stale read in the format of %s', async (file) => {
    expect(await check(file)).toMatchObject({
      code: 1,
      stderr: file === 'list.edn' ? expect.stringContaining('time decreases in line 2') : '',
    });
  });

  it('ignores reads of nil if --init is used, with a warning, unless --nil value is used', async () => {
    expect(await check('began.edn', '--init', '0')).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/^faultline: began\.edn: the read of nil in line 2/),
    });
    expect(await check('began.edn', '--init', '0', '--nil', 'value')).toMatchObject({ code: 1, stderr: '' });
    expect(await check('began.edn')).toMatchObject({ code: 0, stderr: '' });
  });

  it('interprets a failed cas as --failed-cas says', async () => {
    const verdict = async (...more: string[]) => JSON.parse((await check('failed.edn', '--init', '0', ...more)).stdout) as unknown;
    expect(await verdict()).toMatchObject({ outcome: 'inconclusive' });
    expect(await verdict('--failed-cas', 'observe')).toMatchObject({ outcome: 'violation' });
    expect(await verdict('--failed-cas', 'ignore', '--format', 'jepsen-edn')).toMatchObject({ outcome: 'inconclusive' });
    expect(JSON.stringify(await verdict('--failed-cas', 'observe'))).toContain('This relies on a failed cas');
  });

  it('is inconclusive if the memory limit is too small', async () => {
    expect(JSON.parse((await check('valid.jsonl', '--memory', '1k')).stdout)).toMatchObject({ outcome: 'inconclusive', exitCode: 2 });
  });

  it('is inconclusive if the time limit is reached', async () => {
    const { code, stdout } = await check('valid.jsonl', '--budget', '0');
    expect(code).toBe(2);
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'inconclusive', exitCode: 2, histories: [{ verdict: 'unknown' }] });
  });

  it.each([
    ['a line that is not JSON', 'malformed.jsonl', /^malformed\.jsonl:3:\d+$/],
    ['an answer without an operation', 'unasked.jsonl', /^unasked\.jsonl:3/],
    ['a truncated archive', 'cut.jsonl.gz', /^cut\.jsonl\.gz$/],
    ['a missing file', 'none.jsonl', /^none\.jsonl$/],
  ])('refuses %s, with its position', async (_, file, location) => {
    const { code, stdout, stderr } = await check('valid.jsonl', file);
    expect(code).toBe(254);
    const document = JSON.parse(stdout) as { readonly error: { readonly message: string; readonly at: string } };
    const error = { code: expect.any(String), message: expect.any(String), at: expect.stringMatching(location) };
    const histories = [expect.objectContaining({ file: 'valid.jsonl', verdict: 'valid' })];
    expect(document).toEqual({ outcome: 'broken', exitCode: 254, runs: [], histories, error, errors: [{ file, ...error }] });
    expect((await check(file, 'stale.jsonl')).code).toBe(1);
    expect(stderr).toContain(`faultline: ${document.error.at}: ${document.error.message}\n`);
  });

  it.each([
    ['no model', ['valid.jsonl'], 'model-missing'],
    ['a folder that holds no run', ['empty'], 'not-a-run'],
    ['an unknown format', ['valid.jsonl', '--model', 'kv', '--format', 'xml'], 'unknown-format'],
    ['an unknown reading of failed cas', ['valid.jsonl', '--model', 'kv', '--failed-cas', 'maybe'], 'bad-failed-cas'],
    ['an unknown reading of nil', ['valid.jsonl', '--model', 'kv', '--nil', 'maybe'], 'bad-nil'],
    ['memory that is no size', ['valid.jsonl', '--model', 'kv', '--memory', 'much'], 'bad-size'],
    ['an initial state that the model cannot have', ['valid.jsonl', '--model', 'set', '--init', '5'], 'bad-init'],
    ['files and folders at once', ['run', 'valid.jsonl', '--model', 'kv'], 'mixed-inputs'],
    ['a folder without a history', ['empty', '--model', 'kv'], 'unreadable'],
  ])('refuses %s', async (_, args, error) => {
    const { code, stdout } = await runCli(folder.path, 'check', ...args, '--reporter', 'json');
    expect([code, JSON.parse(stdout)]).toMatchObject([254, { exitCode: 254, runs: [], error: { code: error } }]);
  });
});
