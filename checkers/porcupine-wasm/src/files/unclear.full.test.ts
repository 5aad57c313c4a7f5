/** Histories that can be misread, and the limits of files. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { runCommand } from '../test-support/run-command.ts';

const folder = mkdtempSync(join(tmpdir(), 'porcupine-unclear-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function run(content: string | Buffer, flags: string): [number, string] {
  writeFileSync(join(folder, 'history'), content);
  const { code, stdout, stderr } = runCommand(folder, 'history', '--model', ...flags.split(' '));
  return [code, stdout + stderr];
}

/** Both events of an operation as JSON lines. */
const op = (f: string, call: object, answer: object = {}) =>
  `${JSON.stringify({ process: 0, type: 'invoke', f, ...call })}\n${JSON.stringify({ process: 0, type: 'ok', f, ...call, ...answer })}\n`;
const write = (value: unknown, more = {}) => op('write', { value, ...more });
const read = (value: unknown, more = {}) => op('read', more, { value });
const logged = (f: string, argument: string, result = argument) => `0 :invoke :${f} ${argument}\n0 :ok :${f} ${result}\n`;
const go = (Op: unknown, Value: string, seen: string, Call: number) =>
  `${JSON.stringify({ ClientId: 0, Input: { Op, Key: 'k', Value }, Call, Output: { Value: seen }, Return: Call + 1 })}\n`;

const joined = write(3, { time: 10 }) + read(3, { time: 30 }) + write(4, { time: 20, process: 1 });
const timed = (notation: string) => joined.replace(/(?<="time":)(\d+)/g, notation);
const copiedCall = (reply: number) => write(3) + op('read', { value: null }, { reply });
const answeredCas = (answer: object) => write(3) + op('cas', { value: [3, 4] }, answer) + read(4);
const array = (lines: string) => `[${lines.trim().replaceAll('\n', ',')}]`;
const twoKeys = write(3, { row: 'a' }) + write(4, { row: 'b' }) + read(3, { row: 'a' });
const queued = logged('enqueue', '3') + logged('enqueue', '4');
const racingDrain = (result: string) => `${queued}1 :invoke :drain nil\n${logged('enqueue', '5')}1 :ok :drain ${result}\n`;
const transfer = op('transfer', { value: { from: 0, to: 1, amount: 5 } });
const jitter =
  op('write', { value: 3, time: 100, index: 0 }, { time: 300, index: 1 }) +
  op('read', { process: 1, time: 290, index: 2 }, { value: null, time: 400, index: 3 });

test.each([
  ['an unknown name for the result', write(3) + op('read', {}, { body: 3 }), 'register', 254, /"body".*--field output=/],
  ['a result beside a null value', copiedCall(3), 'register', 254, /--field output=reply/],
  ['the same, mapped', copiedCall(3), 'register --field output=reply', 0, /^valid/],
  ['the same, meant as null', copiedCall(3), 'register --field output=', 1, /^invalid/],
  ['a field that is no result either', copiedCall(8), 'register', 1, /^invalid/],
  ['a result called seen', write(3) + op('read', {}, { seen: 3 }), 'register', 254, /"seen".*--field output=/],
  ['a key that is an array', twoKeys.replace(/"[ab]"/g, '["t",$&]'), 'register', 254, /--field key=row/],
  ['only nil after a cas', write(3) + op('cas', { value: [3, 4] }) + read(null), 'cas-register --init 0', 2, /--nil value/],
  ['a cas with an error', answeredCas({ error: 'mismatch' }), 'cas-register', 254, /"mismatch".*type fail/],
  ['a cas with an empty error', answeredCas({ error: '' }), 'cas-register', 0, /^valid/],
  ['a cas with a failed status', answeredCas({ status: 'FAILED' }), 'cas-register', 254, /"FAILED".*type fail/],
  ['a cas with a failed result', answeredCas({ result: 'rejected' }), 'cas-register', 254, /"rejected".*type fail/],
  ['a cas with a numeric flag', answeredCas({ applied: 0 }), 'cas-register', 1, /as a fail/],
  ['a cas that returned false and the value', answeredCas({ value: [false, 3] }), 'cas-register', 254, /type fail/],
  ['an append that returned false', op('append', { value: 'a' }, { value: false }), 'kv', 254, /type fail/],
  ['a drain that returned a set', logged('enqueue', '5') + queued + logged('drain', 'nil', '#{5 3 4}'), 'queue', 254, /no order/],
  ['a mapped result', write(3) + op('read', {}, { body: 3 }), 'register --field output=body', 0, /^valid/],
  ['a mapping without a field', twoKeys, 'register --field key=rwo', 254, /no record has the field "rwo"/],
  ['two spellings', op('write', { v: 1, val: 2 }), 'register', 254, /"v", "val"/],
  ['a read without a value', write(3) + read(undefined), 'register', 2, /--nil value/],
  ['the same, meant as null', write(3) + read(undefined), 'register --nil value', 1, /read as null/],
  ['an unknown name for the key', twoKeys, 'register', 254, /--field key=row/],
  ['a mapped key', twoKeys, 'register --field key=row', 0, /^valid/],
  ['a key that is none', twoKeys, 'register --field key=', 1, /^invalid/],
  ['a forgotten key', write(3, { key: 'a' }) + read(null), 'register', 254, /expected a key/],
  ['the result of another key', op('read', { key: 1 }, { key: 2, value: null }), 'register', 254, /key of its call/],
  ['joined logs', joined, 'register', 2, /--order time/],
  ['joined logs by time', joined, 'register --order time', 1, /line 3 to line 4/],
  ['joined logs by lines', joined, 'register --order lines', 0, /time decreases/],
  ['joined logs with a negative clock', joined.replace(/"time":(\d)0/g, (_, tens) => `"time":${tens - 9}`), 'register', 2, /--order time/],
  ['joined logs with basic ISO times', timed('"20260105T0900$1Z"'), 'register', 2, /--order time/],
  ['joined logs with times in minutes', timed('"2026-01-05T09:$1+01:00[Europe/Oslo]"'), 'register --order time', 1, /^invalid/],
  ["joined logs with Go's times", timed('"2026-01-05 09:00:$1.5 +0000 UTC m=+3.25"'), 'register --order time', 1, /^invalid/],
  ['joined logs with local dates', timed('"5.1.2026 9:00:$1"'), 'register', 254, /ISO 8601.*--order lines/],
  ['joined logs with pairs as times', timed('[$1,0]'), 'register', 254, /ISO 8601/],
  ['local dates that never go back', write(3, { time: '5 Jan 9:59' }) + read(3, { time: '5 Jan 10:00' }), 'register', 0, /are ignored/],
  ['joined logs with an unknown name for the time', joined.replaceAll('time', 'logged_at'), 'register', 2, /--field time=logged_at/],
  ['the same, ordered by lines', joined.replaceAll('time', 'logged_at'), 'register --order lines', 0, /^valid/],
  [
    'a duration named like a time',
    write(3, { rpc_time: 9 }) + read(3, { rpc_time: 2 }),
    'register',
    0,
    /^valid.*\n.*"rpc_time" are ignored.*\n$/,
  ],
  ['a small step back', jitter, 'register', 1, /only the order of events/],
  ['only writes', write(3) + op('read', {}, { type: 'fail', error: { code: 20 } }), 'register', 2, /nothing was observed/],
  ['only nil after a write', read(0) + write(3) + read(null), 'register --init 0', 2, /after an acknowledged write/],
  ['a cas that returned false', write(3) + op('cas', { value: [9, 4] }, { value: false }) + read(3), 'cas-register', 0, /as a fail/],
  ['a cas with a flag', write(3) + op('cas', { value: [3, 4] }, { swapped: false }) + read(4), 'cas-register', 1, /as a fail/],
  ['a cas that returned a word', op('cas', { value: [null, 4] }, { value: 'conflict' }), 'cas-register', 254, /type fail/],
  ['a flat cas', logged('cas', '[:a nil 4]') + logged('read', '[:a nil]', '[:a 4]'), 'cas-register', 0, /pairs/],
  ['a complete last line', (logged('write', '3') + logged('write', '4') + logged('read', 'nil', '3')).trim(), 'register', 1, /^invalid/],
  [
    'a last line that may be cut',
    (logged('write', '3') + logged('write', '34') + logged('read', 'nil', '3')).trim(),
    'register',
    2,
    /newline/,
  ],
  ['64-bit integers', (write(3) + read(4)).replace(/[34]/g, '922337203685477580$&'), 'register', 1, /9223372036854775804/],
  ['hexadecimal numbers', logged('write', '0x7fffffffffffffff') + logged('read', 'nil', '9223372036854775807N'), 'register', 0, /^valid/],
  ["Porcupine's records", go('get', '', '', 0) + go('put', 'a', '', 1) + go('get', '', 'a', 2), 'kv', 0, /^valid/],
  ['a client that calls when it returns', go('put', 'a', '', 1) + go('get', '', '', 2), 'kv', 1, /^invalid/],
  ['a numbered operation', go(1, 'a', '', 1), 'kv', 254, /replace each number by a name/],
  ['an unknown name for the return time', 'op,value,start,t1\nwrite,3,1,2\n', 'register', 254, /"t1".*--field return=/],
  ['unknown names for both times', 'client,op,value,t0,t1\n0,write,3,1,2\n', 'register', 254, /--field call=NAME,return=NAME/],
  ['a table without a header', '0,invoke,read,\n0,ok,read,3\n', 'register', 254, /expected a header row/],
  ['a document that names its command', `{"command":"soak","events":${array(read(3))}}`, 'register', 1, /^invalid/],
  ['a document without events', '{"events":[]}', 'register', 2, /no operations/],
  ['an array two levels down', `{"run":{"events":${array(read(3))}}}`, 'register', 254, /inside "run"/],
  ['an array for each client', `[${array(read(3))}]`, 'register', 254, /expected a JSON object/],
  ['single quotes', read(3).replaceAll('"', "'"), 'register', 254, /JSON/],
  ['joined files with byte order marks', `\ufeff${write(3)}\ufeff${read(4)}`, 'register', 1, /^invalid/],
  ['an outcome called result', 'op,value,start,end,result\nwrite,3,1,2,timeout\n', 'register', 254, /--field type=/],
  ['an empty output beside the value', 'op,value,output,start,end\nwrite,3,,1,2\nread,3,,3,4\n', 'register', 0, /^valid/],
  ['a drain', queued + logged('drain', 'nil', '[3 4]'), 'queue', 0, /3 operations/],
  ['a drain that lost an element', queued + logged('drain', 'nil', '[3]'), 'queue', 1, /^invalid/],
  ['a drain in the wrong order', queued + logged('drain', 'nil', '[4 3]'), 'queue', 1, /^invalid/],
  ['a drain before an enqueue', racingDrain('[3 4]'), 'queue', 0, /^valid/],
  ['a concurrent drain that lost an element', racingDrain('[3 5]'), 'queue', 1, /^invalid/],
  ['a drain of unknown outcome', `${queued}1 :invoke :drain nil\n${logged('dequeue', 'nil')}`, 'queue', 2, /when a drain/],
  ['the wrong model', queued, 'stack', 254, /--model queue/],
  ['a bank', transfer + read([95, 105, 100, 100]), 'bank', 0, /^valid/],
  ['half a transfer', transfer + read([95, 100, 100, 100]), 'bank', 1, /^invalid/],
  ['a bank whose reads fail', transfer + op('read', {}, { type: 'fail' }), 'bank', 2, /nothing was observed/],
  ['a counter that overflows', op('add', { value: 2 ** 52 }).repeat(3) + read(0), 'counter', 254, /exact/],
])('%s', (_, content, flags, code, message) => {
  expect(run(content, flags)).toEqual([code, expect.stringMatching(message)]);
});

const mebibytes = (count: number) => 'x'.repeat(count * 2 ** 20);
const ednRead = (note: string) => `{:process 0 :type :invoke :f :read :note "${note}"}\n{:process 0 :type :ok :f :read :value nil}\n`;

test.each([
  ['a long EDN string', () => ednRead(mebibytes(9)), 0, /^valid/],
  ['too long an EDN string', () => ednRead(mebibytes(65)), 254, /64 MiB/],
  ['too long a line', () => op('read', {}, { value: mebibytes(65) }), 254, /history:2:.*64 MiB/],
  ['a gzip bomb', () => Buffer.concat(Array(2000).fill(gzipSync(mebibytes(1)))), 254, /256 MiB/],
])('%s', (_, content, code, message) => {
  expect(run(content(), 'register')).toEqual([code, expect.stringMatching(message)]);
});

test.each(['"?"', ':?', '#? 1', '#object[?]'])(
  'a long %s is read by a process whose regular expressions V8 no longer optimizes',
  (form) => {
    const main = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));
    const input = ednRead('').replace('""', form.replace('?', mebibytes(9)));
    const { status, stderr } = spawnSync(process.execPath, ['--no-regexp-optimization', main, '-', '--model', 'register'], { input });
    expect([status, String(stderr)]).toEqual([0, '']);
  },
);

test.each(['process', 'type', 'f', 'key', 'value', 'index', 'node', 'error', 'seen', 'call', 'return'])(
  'a deeply nested %s is refused',
  (field) => {
    const record =
      field === 'call' || field === 'return'
        ? { f: 'write', value: 1, call: 1, return: 2 }
        : { process: 0, type: 'invoke', f: 'write', value: 1 };
    const text = JSON.stringify({ ...record, [field]: '?' }).replace('"?"', '['.repeat(50_000) + ']'.repeat(50_000));
    for (const content of [text, `[${text}]`]) expect(run(content, 'register')).toEqual([254, expect.stringContaining('nested')]);
  },
);

test('the built command reads a gzipped table from standard input', () => {
  const main = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));
  const input = gzipSync('process;type;f;value\n0;invoke;read;\n0;ok;read;3\n');
  const { status, stdout } = spawnSync(process.execPath, [main, '-', '--model', 'register'], { input, encoding: 'utf8' });
  expect([status, stdout]).toEqual([1, expect.stringContaining('--init 3')]);
});

test.each([
  ['garbage does not count', 'ballast = undefined', /^100000$/],
  ['live data counts', '', /half of Node's heap/],
])('towards the limit of the heap, %s', (_, release, printed) => {
  writeFileSync(join(folder, 'long'), write(1).repeat(50_000));
  const program = `
    import { readHistoryFile } from ${JSON.stringify(new URL('../../dist/files/index.js', import.meta.url).href)};
    globalThis.ballast = Array.from({ length: 75 }, () => Array(1e6).fill(0.5));
    ${release};
    try { console.log(readHistoryFile('long').events.length); } catch (error) { console.log(error.message); }`;
  const flags = ['--initial-old-space-size=1000', '--max-old-space-size=1000', '--input-type=module', '--eval', program];
  expect(spawnSync(process.execPath, flags, { cwd: folder, encoding: 'utf8' }).stdout.trim()).toMatch(printed);
});
