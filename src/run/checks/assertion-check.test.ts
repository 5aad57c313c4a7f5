import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import type { JsonObject } from '../../core/index.ts';
import { AssertionCheck } from './assertion-check.ts';

function readLog(text: string | Uint8Array, declared: string[] = []) {
  const dir = mkdtempSync(join(tmpdir(), 'faultline-assertions-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  mkdirSync(join(dir, 'logs'));
  writeFileSync(join(dir, 'logs/n1.log'), text);
  const check = new AssertionCheck(declared, () => {});
  check.logs(dir, ['n1', 'n2']);
  return check;
}

function readEvent(event: string, fields: JsonObject) {
  const check = new AssertionCheck([], () => {});
  check.trace({ kind: 'event', event: { ...fields, node: 'n2', boot: 3, seq: 4, at: 5, event } });
  return check.result();
}

it.each([
  'FAULTLINE_ALWAYS a: b: false x=1\n',
  'FAULTLINE_ALWAYS a: b: False x=1\r\n',
  '12:00 \u001b[31mWARN\u001b[0m FAULTLINE_ALWAYS a: b: 0 x=1',
  '{"level":"warn","msg":"FAULTLINE_ALWAYS a: b: false x=1"}\n',
])('finds the failure in %j', (line) => {
  const result = readLog(`${'other\n'.repeat(100_000)}${line}`).result();
  expect(result?.verdict).toBe('invalid');
  expect(result?.findings).toMatchObject([{ title: 'the assertion "a: b" failed on n1', node: 'n1' }]);
  expect(result?.findings[0]?.message).toContain('(line 100001 of logs/n1.log): x=1');
});

it.each(['FAULTLINE_ALWAYS: a:1 b:false.', 'FAULTLINE_ALWAYS\ta:1 b:  FALSE', '\ufeffFAULTLINE_ALWAYS  a:1 b: false\u001b[0m'])(
  'accepts other punctuation: %j',
  (line) => {
    expect(readLog(`${line}\n`).result()?.findings).toMatchObject([{ title: 'the assertion "a:1 b" failed on n1' }]);
  },
);

it('has a result only if an always was written, and reports a repeated failure once', () => {
  expect(readLog('FAULTLINE_SOMETIMES a: true\n').result()).toBeUndefined();
  expect(readLog('FAULTLINE_ALWAYS a: true but b: false\n').result()?.verdict).toBe('valid');
  expect(readLog('FAULTLINE_ALWAYS a: false\n'.repeat(3)).result()).toMatchObject({ findings: [{}], counts: { failed: 3 } });
});

it('does not pass over a malformed assertion, unless a kill tore it', () => {
  expect(readLog('\nFAULTLINE_ALWAYS a false\n').result()).toMatchObject({
    verdict: 'unknown',
    reason: expect.stringMatching(/^line 2 of logs\/n1.log/),
  });
  expect(readLog('--- FAULTLINE_ALWAYS a false ---\n').result()?.verdict).toBe('unknown');
  expect(readLog('FAULTLINE_ALWAYS a: --- n1, start 2 ---\nFAULTLINE_ALWAYS a: fa').result()).toBeUndefined();
  expect(readEvent('always', { name: 'a', condition: 'false' })?.reason).toContain(
    'event 4 of boot 3 in the trace of n2: expected true or',
  );
  expect(readEvent('sometimes', { condition: true })?.reason).toContain('expected a name');
});

it('finds a failure in a line that a kill may have torn, and beside a malformed one', () => {
  expect(readLog('FAULTLINE_ALWAYS a: false').result()?.verdict).toBe('invalid');
  const result = readLog('FAULTLINE_ALWAYS a false ---\nFAULTLINE_ALWAYS b: false\n').result();
  expect(result).toMatchObject({ verdict: 'invalid', undecided: expect.stringMatching(/^line 1 of/) });
});

it('refuses names that contain values, but still finds a failure', () => {
  const many = Array.from({ length: 1001 }, (_, i) => `FAULTLINE_ALWAYS index ${i}: true\n`).join('');
  expect(readLog(many).result()?.reason).toContain('at most 1000 names');
  expect(readLog(`${many}FAULTLINE_ALWAYS last: false\n`).result()?.verdict).toBe('invalid');
});

it('says of every declared or written name whether it was ever true', () => {
  const name = fc.constantFrom('a', 'b c', '__proto__', 'é: x');
  fc.assert(
    fc.property(fc.array(name), fc.array(fc.tuple(name, fc.boolean())), (declared, written) => {
      const log = written.map(([each, condition]) => `FAULTLINE_SOMETIMES ${each}: ${condition}\n`).join('');
      const known = [...declared, ...written.map(([each]) => each)];
      const expected = new Map(known.map((each) => [each, written.some(([other, condition]) => other === each && condition)]));
      expect(new Map(Object.entries(readLog(log, declared).sometimes() ?? {}))).toEqual(expected);
    }),
    { numRuns: 50 },
  );
});

const record = (type: string, mustHit: boolean, hit: boolean, condition: boolean) =>
  JSON.stringify({ antithesis_assert: { id: 'x', message: 'x', assert_type: type, must_hit: mustHit, hit, condition, details: { n: 1 } } });

it.each([
  ['a true always', record('always', true, true, true), 'valid', { 'x (reached)': true }],
  ['a false always', record('always', true, true, false), 'invalid', { 'x (reached)': true }],
  ['a declared always', record('always', true, false, false), undefined, { 'x (reached)': false }],
  ['a false alwaysOrUnreachable', record('always', false, true, false), 'invalid', undefined],
  ['a declared alwaysOrUnreachable', record('always', false, false, false), undefined, undefined],
  ['a true sometimes', record('sometimes', true, true, true), undefined, { x: true }],
  ['a false sometimes', record('sometimes', true, true, false), undefined, { x: false }],
  ['a declared sometimes', record('sometimes', true, false, true), undefined, { x: false }],
  ['a reachable', record('reachability', true, true, true), undefined, { x: true }],
  ['a declared reachable', record('reachability', true, false, true), undefined, { x: false }],
  ['an unreachable', record('reachability', false, true, false), 'invalid', undefined],
  ['a declared unreachable', record('reachability', false, false, false), undefined, undefined],
  ['a last line without an end', `${record('always', false, true, false)}--- n1, assertions in start-2.jsonl ---`, 'invalid', undefined],
  ['a torn line', `${record('always', false, true, false).slice(0, 50)}--- n1, assertions in start-2.jsonl ---`, undefined, undefined],
  ['a line as Windows saves it', `\uFEFF ${record('always', false, true, false)}\r`, 'invalid', undefined],
  ['a record without a condition', record('always', true, true, true).replace('"condition":true,', ''), 'unknown', undefined],
  ['a line that is no JSON', record('always', true, true, true).slice(0, 50), 'unknown', undefined],
  ['lines that end in CR', `${record('always', false, true, true)}\r${record('always', false, true, false)}`, 'invalid', undefined],
  ['a list of records', `[${record('always', false, true, false)}]`, 'unknown', undefined],
  ['an indented record', JSON.stringify(JSON.parse(record('always', false, true, false)), null, 2), 'unknown', undefined],
  ['another event', '{"my_event":{"about":"antithesis_assert"}}', undefined, undefined],
])("reads %s of Antithesis's SDKs", (_, line, verdict, sometimes) => {
  const check = readLog(`${line}\n`);
  expect([check.result()?.verdict, check.sometimes()]).toEqual([verdict, sometimes]);
});
