import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { longFileBytes } from 'porcupine-wasm/internal/reading';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder, runBuilt, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const operations = 2_000;

/** A history of two keys in turn: a client writes a unique value, and another reads it. `more` makes each line longer. */
function history(more: string, seenLast: number): string {
  const lines: string[] = [];
  for (let i = 0; i < operations; i += 1) {
    const [f, value] = i % 2 === 0 ? ['put', i] : ['get', i === operations - 1 ? seenLast : i - 1];
    for (const type of ['invoke', 'ok']) {
      const shown = f === 'get' && type === 'invoke' ? null : value;
      lines.push(JSON.stringify({ index: lines.length, time: i, process: i % 5, type, f, key: `k${(i >> 1) % 2}`, value: shown, more }));
    }
  }
  return `${lines.join('\n')}\n`;
}

const open = (time: number) => `{"index":4000,"time":${time},"process":9,"type":"invoke","f":"put","key":"k0","value":-1}\n`;

const staleRead = [
  { index: 4000, time: operations, process: 9, type: 'invoke', f: 'get', key: 'k0', value: null },
  { index: 4001, time: operations, process: 9, type: 'ok', f: 'get', key: 'k0', value: 0 },
]
  .map((event) => JSON.stringify(event))
  .join('\n');

const unnumbered = (text: string) => text.replaceAll(/"index":\d+,/g, '');
const nemesis = '{"index":0,"time":0,"process":"nemesis","type":"info","f":"phase","value":{"name":"é"}}\n';
const afterNemesis = (text: string) =>
  nemesis + text.replaceAll(/"index":(\d+),/g, (_, index) => `"index":${Number(index) + 10},"node":"n1",`);

/** Each history is checked as a short file and as a long one. Long files are read in a different way if possible (`checkColumns`). */
describe.each([
  ['a linearizable history', operations - 2, '', 0],
  ['a stale read', operations - 6, '', 1],
  ['a stale read among events without numbers', operations - 6, '', 1, unnumbered],
  ['a stale read after a nemesis event, with numbers that do not begin at 0', operations - 6, '', 1, afterNemesis],
  ['an operation without an answer', operations - 2, open(operations), 0],
  ['an incomplete last line', operations - 2, open(operations).trim().slice(0, -1), 0],
  ['a stale read in the last line, without a newline', operations - 2, staleRead, 1],
  ['a line that is no JSON', operations - 2, '{"process":\n', 254],
  ['time that goes back', operations - 2, open(0), 0],
] as const)('%s', (_, seenLast, end, exitCode, edit: (text: string) => string = (text) => text) => {
  it('has the same result, text and JSON document in a long file as in a short one', async () => {
    const texts = [history('', seenLast) + end, history('m'.repeat(2_500), seenLast) + end].map(edit);
    expect(texts.map((text) => text.length > longFileBytes)).toEqual([false, true]);
    const [short, long] = await Promise.all(
      texts.map(async (text, i) => {
        const own = join(folder.path, `of-${i}`);
        mkdirSync(own, { recursive: true });
        writeFileSync(join(own, 'history.jsonl'), text);
        const { code, stdout, stderr } = await runCli(
          own,
          'check',
          'history.jsonl',
          '--model',
          'kv',
          '--reporter',
          'text,json=result.json',
        );
        const document = readFileSync(join(own, 'result.json'), 'utf8');
        return [code, ...[stdout, document].map((output) => output.replace(/"ms":\s*[\d.]+|[\d.]+ ms/, 'MS')), stderr];
      }),
    );
    expect(short).toEqual([
      exitCode,
      expect.any(String),
      expect.stringMatching(new RegExp(`"exitCode":\\s*${exitCode}\\b`)),
      expect.any(String),
    ]);
    expect(long).toEqual(short);
  });
});

it('a history that does not fit into --memory is unknown', async () => {
  const call = (i: number, type: string) => `{"process":0,"type":"${type}","f":"generate","value":${type === 'ok' ? i : null}}\n`;
  const path = join(folder.path, 'ids.jsonl');
  writeFileSync(path, Array.from({ length: 600_000 }, (_, i) => call(i, 'invoke') + call(i, 'ok')).join(''));
  const result = await runBuilt(folder.path, 'check', path, '--model', 'unique-ids', '--memory', '64m');
  expect(result).toMatchObject({ code: 2, stdout: expect.stringContaining('the history needs more memory'), stderr: '' });
});

it.runIf(process.platform === 'linux')('a short history needs little address space', () => {
  const program = fileURLToPath(new URL('../../../dist/src/cli/main.js', import.meta.url));
  const input = ['invoke', 'ok'].map((type) => `{"process":0,"type":"${type}","f":"read","value":1}\n`).join('');
  const command = 'ulimit -v 3000000 && exec "$0" "$1" check - --model register';
  expect(spawnSync('sh', ['-c', command, process.execPath, program], { input, encoding: 'utf8' })).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/^invalid/),
  });
});
