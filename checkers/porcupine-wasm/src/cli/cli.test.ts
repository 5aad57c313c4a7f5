import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { type Ended, runCommand } from '../test-support/run-command.ts';

const folder = mkdtempSync(join(tmpdir(), 'porcupine-wasm-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const written = '{"process":0,"type":"invoke","f":"put","key":"x","value":1}\n{"process":0,"type":"ok","f":"put","key":"x","value":1}\n';
const read = (seen: string) =>
  `{"process":1,"type":"invoke","f":"get","key":"x"}\n{"process":1,"type":"ok","f":"get","key":"x","value":${seen}}\n`;
const failed = (more: string) =>
  `{:type :invoke, :f :cas, :value [0 1], :process 0}\n{:type :fail, :f :cas, :value [0 1], :process 0${more}}\n`;
const answered = '{:type :invoke, :f :read, :value nil, :process 1}\n{:type :ok, :f :read, :value 0, :process 1}\n';
const sawNil = answered.replace(':value 0', ':value nil');
const wrote = (value: string, type: string) =>
  `{:type :invoke, :f :write, :value ${value}, :process 2}\n{:type :${type}, :f :write, :value ${value}, :process 2}\n`;
const files: Readonly<Record<string, string | Uint8Array>> = {
  'valid.jsonl': written + read('1'),
  'stale.jsonl': written + read('1') + read('null'),
  'torn.jsonl': (written + read('1') + read('null')).slice(0, -3),
  'malformed.jsonl': `${written}{"process":1,\n`,
  'unasked.jsonl': read('1').split('\n').slice(1).join('\n'),
  'bad-operation.jsonl': '\n{"process":1,"type":"invoke","f":"enqueue","key":"x","value":1}\n',
  'fraction.jsonl': read('1').replaceAll('"process":1', '"process":1.5'),
  'nemesis-only.jsonl': '{"process":"nemesis","type":"info","f":"kill"}\n',
  'latin1.jsonl': new Uint8Array([...new TextEncoder().encode('{"process":0,"type":"invoke","f":"put","key":"'), 0xe9, 0x22, 0x7d, 0x0a]),
  'cut.edn.gz': gzipSync(answered).subarray(0, -9),
  'cas-failed.edn': answered + failed(''),
  'cas-failed-otherwise.edn': answered + failed(', :error :node-down'),
  'cas-failed-precondition.edn': answered + failed(', :error :precondition-failed'),
  'cas-failed-met.edn': answered + failed(', :seen 5'),
  'saw-nil.edn': answered + sawNil,
  'saw-nil-written.edn': answered + wrote('nil', 'ok') + wrote('1', 'ok') + sawNil,
  'saw-nil-not-written.edn': answered + wrote('nil', 'fail') + sawNil,
  'unanswered.edn': wrote('1', 'info') + wrote('2', 'fail').replaceAll(':process 2', ':process 3'),
  'porcupine.txt': '{:process 0, :type :invoke, :f :get, :key "0", :value nil}\n{:process 0, :type :ok, :f :get, :key "0", :value ""}\n',
};
for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);

const run = (...args: string[]): Ended => runCommand(folder, ...args);

function json(...args: string[]): unknown {
  return JSON.parse(run(...args, '--reporter', 'json').stdout);
}

test('the built program has the same output, and ends without an error if its reader closes the pipe', () => {
  const main = join(import.meta.dirname, '../../dist/cli/main.js');
  const args = ['stale.jsonl', '--model', 'kv'];
  const { status, stdout, stderr } = spawnSync(process.execPath, [main, ...args], { cwd: folder, encoding: 'utf8' });
  const withoutTime = (text: string) => text.replace(/[\d.]+ ms\n/, 'MS\n');
  const here = run(...args);
  expect([status, withoutTime(stdout), stderr]).toEqual([here.code, withoutTime(here.stdout), here.stderr]);
  const firstLine = 'exec "$0" "$1" $(yes stale.jsonl | head -n 500) --model kv | head -n 1';
  const piped = spawnSync('sh', ['-c', firstLine, process.execPath, main], { cwd: folder, encoding: 'utf8' });
  expect(piped.stderr).toBe('');
});

test('several files have one JSON document, and the worst verdict decides the exit code', () => {
  const { code, stdout } = run('valid.jsonl', 'stale.jsonl', '--model', 'kv', '--reporter', 'json');
  expect(code).toBe(1);
  const common = { model: 'kv', ms: expect.any(Number) };
  expect(JSON.parse(stdout)).toEqual({
    outcome: 'violation',
    exitCode: 1,
    histories: [
      { ...common, file: 'valid.jsonl', verdict: 'valid', operations: 2, partitions: [{ key: 'x', verdict: 'valid' }] },
      {
        ...common,
        file: 'stale.jsonl',
        verdict: 'invalid',
        operations: 3,
        partitions: [{ key: 'x', verdict: 'invalid' }],
        explanations: [
          expect.objectContaining({
            key: 'x',
            event: 5,
            line: 6,
            operation: expect.objectContaining({ invoke: 4, complete: 5, text: 'get saw null' }),
            order: [expect.objectContaining({ text: 'put 1', state: 1 }), expect.objectContaining({ text: 'get saw 1', state: 1 })],
            text: expect.arrayContaining([
              'When process 1 is answered the state can only be 1, left by put 1 by process 0 (line 1 to line 2).',
            ]),
          }),
        ],
        explanationsOmitted: 0,
      },
    ],
  });
});

test('the text reporter refers to lines of the file', () => {
  const { code, stdout } = run('stale.jsonl', '--model', 'kv');
  expect(code).toBe(1);
  expect(stdout).toMatch(
    /^invalid {2}stale\.jsonl {2}3 operations, [\d.]+ ms\n {9}Key "x" is not linearizable: the events before line 6 have an order/,
  );
});

test('--minimize prints the smallest proof', () => {
  expect(json('stale.jsonl', '--model', 'kv', '--minimize')).toMatchObject({
    histories: [{ minimum: { key: 'x', complete: true, originalOperations: 3, operations: [{ invoke: 0 }, { invoke: 4 }] } }],
  });
  expect(run('stale.jsonl', '--model', 'kv', '--minimize').stdout).toContain(
    [
      'operations are enough to prove it, for key "x" (no smaller proof was found):',
      '  put 1 by process 0 (line 1 to line 2)',
      '  get saw null by process 1 (line 5 to line 6)',
      'With these operations, the state can only be 1 when process 1 is answered.',
    ].join('\n         '),
  );
  expect(json('valid.jsonl', '--model', 'kv', '--minimize')).toMatchObject({ histories: [{ verdict: 'valid' }] });
});

test('an incomplete last line is ignored with a warning', () => {
  const { code, stderr } = run('torn.jsonl', '--model', 'kv');
  expect([code, stderr]).toEqual([0, expect.stringContaining('porcupine-wasm: torn.jsonl: line 6 has no newline at its end')]);
});

test('a history without a successful operation is unknown', () => {
  expect(json('unanswered.edn', '--model', 'register')).toMatchObject({
    outcome: 'inconclusive',
    exitCode: 2,
    histories: [{ verdict: 'unknown', reason: expect.stringContaining('no operation succeeded'), operations: 2 }],
  });
  expect(run('unanswered.edn', '--model', 'register').stdout).toMatch(/^unknown .*\n {9}no operation succeeded/);
});

test('a file without an operation causes a warning', () => {
  const { code, stderr } = run('nemesis-only.jsonl', '--model', 'kv');
  expect([code, stderr]).toEqual([
    2,
    'porcupine-wasm: nemesis-only.jsonl: no client invokes an operation in it, so there was nothing to check\n',
  ]);
});

test('unreadable files and unknown options cause readable messages', () => {
  expect(run('none.jsonl', '--model', 'kv').stderr).toMatch(/: there is no such file\n$/);
  expect(run('.', '--model', 'kv').stderr).toMatch(/: this is a folder without any of history\.edn, .*\n$/);
  expect(run('valid.jsonl', '--modle', 'kv').stderr).toBe("porcupine-wasm: Unknown option '--modle'; --help shows the options\n");
});

test('a spent budget is inconclusive, also with --minimize', () => {
  expect(json('stale.jsonl', '--model', 'kv', '--budget', '0', '--minimize')).toMatchObject({
    outcome: 'inconclusive',
    exitCode: 2,
    histories: [{ verdict: 'unknown', partitions: [{ reason: expect.stringContaining('time budget of 0 ms') }] }],
  });
  expect(json('valid.jsonl', '--model', 'kv', '--memory', '1k')).toMatchObject({ exitCode: 2 });
});

test.each([
  ['cas-failed.edn', '0', [], 'valid'],
  ['cas-failed.edn', '0', ['--failed-cas', 'observe'], 'invalid'],
  ['cas-failed-precondition.edn', '0', [], 'invalid'],
  ['cas-failed-precondition.edn', '0', ['--failed-cas', 'ignore'], 'valid'],
  ['cas-failed-met.edn', '0', [], 'invalid'],
  ['saw-nil.edn', '0', [], 'valid'],
  ['saw-nil.edn', '0', ['--nil', 'value'], 'invalid'],
  ['saw-nil.edn', 'null', [], 'invalid'],
  ['saw-nil-written.edn', '0', [], 'invalid'],
  ['saw-nil-written.edn', '0', ['--nil', 'nothing'], 'invalid'],
  ['saw-nil-not-written.edn', '0', [], 'valid'],
  ['cas-failed.edn', '0', ['--failed-cas', 'ignore'], 'valid'],
  ['cas-failed-otherwise.edn', '0', [], 'valid'],
  ['cas-failed-otherwise.edn', '0', ['--failed-cas', 'observe'], 'invalid'],
])('%s with the register at %s and %j is %s', (file, init, more, verdict) => {
  expect(json(file, '--model', 'cas-register', '--init', init, ...more)).toMatchObject({ histories: [{ verdict }] });
});

test('the output mentions ignored reads of nil, and failed compare-and-swaps that a proof relies on', () => {
  expect(run('saw-nil.edn', '--model', 'cas-register', '--init', '0').stderr).toMatch(/the read of nil in line 4 is ignored.*--nil value/);
  const { stdout } = run('cas-failed.edn', '--model', 'cas-register', '--init', '0', '--failed-cas', 'observe');
  expect(stdout).toContain('This relies on a failed compare-and-swap');
});

test('the initial value of a format is used unless --init is given', () => {
  expect(json('porcupine.txt', '--model', 'kv')).toMatchObject({ outcome: 'pass' });
  expect(json('porcupine.txt', '--model', 'kv', '--init', 'null')).toMatchObject({ outcome: 'violation' });
  expect(json('porcupine.txt', '--model', 'kv', '--format', 'jepsen-edn')).toMatchObject({ outcome: 'violation' });
});

test.each([
  ['a line that is not JSON', ['malformed.jsonl'], 'malformed-json', /^malformed\.jsonl:3:\d+$/],
  ['a completion without an invoke', ['unasked.jsonl'], 'completion-without-invoke', /^unasked\.jsonl:1:2$/],
  ['an operation that the model does not have', ['bad-operation.jsonl'], 'bad-operation', /^bad-operation\.jsonl:2$/],
  ['a process number that is a fraction', ['fraction.jsonl'], 'bad-field', /^fraction\.jsonl:1:2$/],
  ['text that is not UTF-8', ['latin1.jsonl'], 'unreadable', /^latin1\.jsonl$/],
  ['a truncated archive', ['cut.edn.gz'], 'compressed', /^cut\.edn\.gz$/],
  ['a file that is not there', ['none.jsonl'], 'unreadable', /^none\.jsonl$/],
  ['a folder', ['.'], 'unreadable', /^\.$/],
  ['no file', [], 'file-missing', undefined],
  ['an unknown value of --nil', ['valid.jsonl', '--nil', 'maybe'], 'bad-option', undefined],
  ['an unknown format', ['valid.jsonl', '--format', 'xml'], 'bad-option', undefined],
  ['an invalid budget', ['valid.jsonl', '--budget', 'soon'], 'bad-duration', undefined],
  ['an invalid memory size', ['valid.jsonl', '--memory', '5g'], 'bad-size', undefined],
  ['an initial state that is not JSON', ['valid.jsonl', '--init', '{'], 'bad-init', undefined],
  ['an unknown option', ['valid.jsonl', '--frobnicate'], 'bad-usage', undefined],
])('%s ends with 254', (_, args, code, at) => {
  const { code: exitCode, stdout, stderr } = run(...args, '--model', 'kv', '--reporter', 'json');
  const error = { code, message: expect.any(String), ...(at === undefined ? {} : { at: expect.stringMatching(at) }) };
  expect([exitCode, JSON.parse(stdout)]).toEqual([254, { outcome: 'broken', exitCode: 254, histories: [], error }]);
  expect(stderr).toMatch(/^porcupine-wasm: .+\n$/);
});

test('an initial state that the model does not accept ends with 254, and so does a missing model', () => {
  expect(json('valid.jsonl', '--model', 'set', '--init', '5')).toMatchObject({ exitCode: 254, error: { code: 'bad-init' } });
  expect(json('valid.jsonl')).toMatchObject({ exitCode: 254, error: { code: 'model-missing' } });
  expect(json('valid.jsonl', '--model', 'toString')).toMatchObject({ exitCode: 254, error: { code: 'unknown-model' } });
});

test('--help names every option', () => {
  const { code, stdout } = run('--help');
  expect(code).toBe(0);
  for (const option of ['--model', '--init', '--format', '--failed-cas', '--nil', '--budget', '--memory', '--minimize', '--reporter']) {
    expect(stdout).toContain(option);
  }
});
