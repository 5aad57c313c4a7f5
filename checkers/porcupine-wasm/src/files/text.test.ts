import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { textOf } from './bytes.ts';
import { decodeText } from './text.ts';

const folder = mkdtempSync(join(tmpdir(), 'porcupine-wasm-'));
afterAll(() => rmSync(folder, { recursive: true }));

const text = '{"value":"grüße 😀"}\n';

test.each([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${text}`)],
  ['UTF-16LE', Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
])('%s gives the same text, wherever a chunk ends', (_, bytes) => {
  for (let end = 2; end <= bytes.length; end += 1) {
    const pieces = decodeText([bytes.subarray(0, end), bytes.subarray(end)]);
    expect([...pieces].join('')).toBe(text);
  }
});

test('invalid bytes are refused, unless the caller asks for replacements', () => {
  const bytes = Buffer.from('grün', 'latin1');
  expect(() => [...decodeText([bytes])]).toThrow('not valid UTF-8; save it as UTF-8');
  expect([...decodeText([bytes], { fatal: false })].join('')).toBe('gr\ufffdn');
});

test('a file that ends within a character is refused', () => {
  expect(() => [...decodeText([Buffer.from('ü').subarray(0, 1)])]).toThrow('not valid UTF-8');
});

test.each([
  ['UTF-16LE', Buffer.from(text, 'utf16le')],
  ['UTF-16BE', Buffer.from(text, 'utf16le').swap16()],
])('a history in %s without a byte order mark is refused, and the message says so', (name, bytes) => {
  const file = join(folder, name);
  writeFileSync(file, bytes);
  expect(() => [...textOf(file)]).toThrow('UTF-16 without a byte order mark; save it as UTF-8');
});
