import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { longFileBytes } from '../columns/index.ts';
import { randomFrom } from '../test-support/random-number.ts';
import { runCommand } from '../test-support/run-command.ts';
import { uniqueHistory } from '../test-support/unique-history.ts';

const folder = mkdtempSync(join(tmpdir(), 'porcupine-wasm-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
execFileSync('mkfifo', [join(folder, 'pipe')]);

/** A field of every line, so that few lines make a long file. */
const padding = 'p'.repeat(4_400);

function lines(mix: readonly string[], lies: number): string[] {
  const history = uniqueHistory(randomFrom(7), { operations: 1_000, processes: 5, mix, unknown: 0.01, repeated: 0, lies });
  return history.map((event, index) => JSON.stringify({ index, time: index, ...event, padding }));
}

const plain = lines(['read', 'write'], 0);
const stale = lines(['read', 'write'], 3);
const swaps = lines(['read', 'write', 'cas'], 0);
const validText = `${plain.join('\n')}\n`;
const last = { process: 900, type: 'invoke', f: 'write', key: 'y', value: 1 };
const texts: Readonly<Record<string, string | Buffer>> = {
  'a valid history': validText,
  'an invalid history': `${stale.join('\n')}\n`,
  'operations other than reads and writes': `${swaps.join('\n')}\n`,
  'carriage returns and a byte order mark': `\ufeff${plain.join('\r\n')}\r\n`,
  'an incomplete last line': validText.slice(0, -9),
  'a complete last line without a newline': validText.trimEnd(),
  'a stale read in a complete last line without a newline': stale.join('\n'),
  'a last line that is not JSON': `${validText}{"process":1,\n`,
  'a process with two open operations': `${validText}${`${JSON.stringify(last)}\n`.repeat(2)}`,
  'a key in another script': `${validText}${JSON.stringify({ ...last, key: 'ключ' })}\n`,
  'bytes that are not UTF-8': Buffer.concat([Buffer.from(validText), Buffer.from([0xff, 0x0a])]),
  'an operation that the model does not have': `${validText}${JSON.stringify({ ...last, f: 'enqueue' })}\n`,
  'a decreasing time': `${validText}${JSON.stringify({ ...last, time: 1 })}\n`,
  'the maps of another format':
    `${['invoke', 'ok'].map((type) => `{:process 0, :type :${type}, :f :write, :value 1, :padding "${padding}"}\n`).join('')}`.repeat(
      1_000,
    ),
};

/** Compares with the same bytes from a pipe. A pipe can be read only once, so the reader of all formats reads it. */
test.each(Object.entries(texts))('a long file with %s has the same output as with the other reader', async (_, text) => {
  const file = join(folder, 'history');
  writeFileSync(file, text);
  expect(Buffer.byteLength(text)).toBeGreaterThan(longFileBytes);
  for (const more of [[], ['--reporter', 'json']]) {
    const args = ['--model', 'cas-register', ...more];
    // The command opens a file twice. This open descriptor keeps the pipe and its bytes in between.
    const held = openSync(join(folder, 'pipe'), constants.O_RDONLY | constants.O_NONBLOCK);
    const writer = spawn('sh', ['-c', 'exec cat history > pipe'], { cwd: folder, stdio: 'ignore' });
    const ended = once(writer, 'exit');
    const [long, other] = [runCommand(folder, 'history', ...args), runCommand(folder, 'pipe', ...args)].map(({ code, stdout, stderr }) => {
      const comparable = (text: string) =>
        text
          .replaceAll(/\b(history|pipe)\b/g, 'FILE')
          .replace(/[\d.]+ ms\n/, 'MS\n')
          .replace(/"ms":[\d.]+/, 'MS');
      return [code, comparable(stdout), comparable(stderr)];
    });
    closeSync(held);
    writer.kill();
    await ended;
    expect(long).toEqual(other);
    expect(long?.[0]).not.toBe(255);
  }
});
