import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const line = (node: string, seq: number, event: string, fields: object, boot = 1) =>
  `${JSON.stringify({ node, boot, seq, at: seq, event, ...fields })}\n`;
const entries = (digest: string) => [1, 2].map((index) => ({ index, term: 1, digest }));
const stored = (node: string, digest = 'x') =>
  line(node, 1, 'store-open', { term: 1, entries: [], snapshot: null }) + line(node, 2, 'store-entries', { entries: entries(digest) });
const restarted = line('a', 1, 'store-open', { term: 2, entries: [], snapshot: null }, 2);
const declared = '{"contains":["storage"]}\n';

function check(files: Readonly<Record<string, string | Buffer>>, ...flags: string[]) {
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder.path, name), content);
  return runCli(folder.path, 'check', ...Object.keys(files), '--checkers', 'raft-safety', ...flags);
}

it('checks trace files as one cluster, and says which rules were evaluated', async () => {
  const { code, stdout } = await check({ 'a.jsonl': stored('a'), 'b.jsonl': stored('b') });
  expect(code).toBe(0);
  expect(stdout).toMatch(/^PASS {2}4 events of 2 nodes in 2 files\n/);
  expect(stdout).toContain('1 of 16 rules evaluated: log-matching');
  expect(stdout).toMatch(/recovery +not evaluated, needs `store-open` after a restart/);
});

it('names the lines that contradict each other', async () => {
  const { code, stdout } = await check({ 'both.jsonl': `${stored('a')}\n${stored('b', 'y')}` }, '--reporter', 'json');
  expect(code).toBe(1);
  expect(JSON.parse(stdout).results['raft-safety'].findings[0]).toMatchObject({
    rule: 'log-matching',
    lines: ['both.jsonl:2', 'both.jsonl:5'],
  });
});

it('takes the declaration from the first line or from --contains, and the files of boots in any order', async () => {
  const files = { 'second.jsonl': restarted, 'first.jsonl': stored('a') + stored('b') };
  expect(await check(files)).toMatchObject({ code: 0 });
  expect(await check(files, '--contains', 'storage')).toMatchObject({ code: 1 });
  expect(await check({ 'one.jsonl': declared + stored('a') + restarted })).toMatchObject({ code: 1 });
});

it('reads a folder, compressed files, Windows text and lines that a kill has torn', async () => {
  mkdirSync(join(folder.path, 'traces'));
  writeFileSync(join(folder.path, 'traces/a.jsonl.gz'), gzipSync(`${stored('a')}{"node":"a","bo\n${restarted}{"no`));
  writeFileSync(join(folder.path, 'traces/b.jsonl'), Buffer.from(`\ufeff${stored('b').replaceAll('\n', '\r\n')}`, 'utf16le'));
  const { code, stdout } = await runCli(folder.path, 'check', 'traces', '--checkers', 'raft-safety');
  expect({ code, stdout }).toMatchObject({ code: 0, stdout: expect.stringContaining('5 events of 2 nodes') });
});

it('is inconclusive if there is nothing to compare, or if events are missing', async () => {
  expect(await check({ 'empty.jsonl': '' })).toMatchObject({ code: 2 });
  expect(await check({ 'gap.jsonl': stored('a') + stored('b') + line('a', 4, 'store-term', { term: 1 }) })).toMatchObject({ code: 2 });
});

it.each([
  [line('a', 3, 'store-term', { term: '2' }), 'bad.jsonl:3', 'field "term" of "store-term": expected a whole number from 0, got "2"'],
  [line('a', 3, 'lead', { term: 2, votes: [1] }), 'bad.jsonl:3', 'field "votes[0]" of "lead"'],
  ['{"node":"a","boot":1,"at":0,"event":"store-term"}\n', 'bad.jsonl:3', 'field "seq"'],
  [stored('a'), 'bad.jsonl:3', 'one cluster'],
  ['{"node":"a",}\n', 'bad.jsonl:3', 'one JSON object on each line'],
  [`{"node":"a\n${line('a', 4, 'store-term', { term: 1 })}`, 'bad.jsonl:3', 'one JSON object on each line'],
])('refuses %s', async (text, place, message) => {
  const { code, stderr } = await check({ 'bad.jsonl': stored('a') + text });
  expect(code).toBe(254);
  expect(stderr).toContain(place);
  expect(stderr).toContain(message);
});

it('refuses declarations that are unknown or differ between files', async () => {
  expect(await check({ 'a.jsonl': stored('a') }, '--contains', 'stores')).toMatchObject({
    code: 254,
    stderr: expect.stringContaining('got "stores"'),
  });
  expect(await check({ 'a.jsonl': declared + stored('a'), 'b.jsonl': stored('b') })).toMatchObject({
    code: 254,
    stderr: expect.stringContaining('b.jsonl:1'),
  });
});
