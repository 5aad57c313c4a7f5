/** Seeded property tests of the readers, through the command. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { readLongFile } from '../columns/index.ts';
import { parseHistory } from '../formats/index.ts';
import { sortByTime } from '../formats/times.ts';
import { type HistoryEvent, pair } from '../history.ts';
import type { Model } from '../model.ts';
import { models } from '../models/index.ts';
import { checkRecorded } from '../recorded.ts';
import { type RandomNumber, randomFrom, randomHistory } from '../test-support/random-history.ts';
import { runCommand } from '../test-support/run-command.ts';

const folder = mkdtempSync(join(tmpdir(), 'porcupine-forms-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const rounds = 60 * Number(process.env['FUZZ_ROUNDS'] ?? 1);

type History = readonly HistoryEvent[];
const jsonl = (records: readonly object[]) => records.map((record) => `${JSON.stringify(record)}\n`).join('');
const edn = (value: unknown) => JSON.stringify(value).replaceAll('null', 'nil').replaceAll('":', '" ');
const maps = (history: History) =>
  history.map(({ process, type, f, key, value }) => `{:process ${process} :type :${type} :f :${f} :value ${edn([key, value])}}\n`).join('');
const operations = (history: History) =>
  pair(history)
    .map(({ invoke, invocation: { process, f, key, value }, complete = null, completion }) => ({
      client: process,
      op: f,
      key,
      input: value,
      output: completion?.value ?? null,
      start: invoke,
      end: complete,
      status: completion?.type ?? 'unknown',
    }))
    .reverse();

function table(records: readonly object[], separator: string): string {
  const cell = ([name, value]: [string, unknown]) => (/value|put/.test(name) ? `"${JSON.stringify(value).replaceAll('"', '""')}"` : value);
  return [Object.keys(records[0] ?? {}), ...records.map((record) => Object.entries(record).map(cell))]
    .map((row) => row.join(separator))
    .join('\n');
}

const joined = (history: History, time: (i: number) => string) =>
  jsonl(history.map((event, i) => ({ ...event, time: time(i) })).sort((a, b) => Number(a.process) - Number(b.process)));

const forms: readonly { name: string; write: (history: History) => string; flags?: readonly string[] }[] = [
  { name: 'JSON lines', write: jsonl },
  { name: 'an array', write: (history) => JSON.stringify(history) },
  { name: 'a wrapped array', write: (events) => JSON.stringify({ seed: 1, events }, null, 1) },
  {
    name: 'other spellings',
    write: (history) =>
      jsonl(
        history.map(({ process, type, f, value }) => ({
          client_id: `w-${process}`,
          Event: type.toUpperCase(),
          Op: f.toUpperCase(),
          k: 7,
          node: 1,
          [type === 'ok' ? 'result' : 'arg']: value,
        })),
      ),
  },
  {
    name: 'mapped fields',
    write: (history) => jsonl(history.map(({ process, value, ...rest }) => ({ ...rest, who: process, body: { data: value } }))),
    flags: ['--field', 'process=who,value=body.data'],
  },
  {
    name: 'joined logs with ISO times',
    write: (history) => joined(history, (i) => new Date(i * 7).toISOString()),
    flags: ['--order', 'time'],
  },
  {
    name: 'joined logs with 64-bit times',
    write: (history) => joined(history, (i) => String(2n ** 61n + BigInt(i))).replace(/"(\d{19})"/g, '$1'),
    flags: ['--order', 'time'],
  },
  { name: 'operation records', write: (history) => jsonl(operations(history)) },
  { name: 'EDN', write: maps },
  { name: 'wrapped EDN', write: (history) => `{:history [${maps(history)}]}` },
  {
    name: 'history.txt',
    write: (history) =>
      history.map(({ process, type, f, key, value }) => `${process}\t:${type}\t:${f}\t${edn([key, value])}`).join('\n') + '\n'.repeat(2),
  },
  ...[',', ';', '\t', '|'].map((separator) => ({
    name: `a table with ${JSON.stringify(separator)}`,
    write: (history: History) => table(history, separator),
  })),
  { name: 'a table of operations', write: (history) => `Nightly run\n${table(operations(history), ',')}` },
];

const encodings: readonly ((text: string) => Buffer)[] = [
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n\r\n')}`),
  (text) => Buffer.from(text.replaceAll('\n', '\r')),
  (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  (text) => gzipSync(text),
];

function pick<Item>(random: RandomNumber, items: readonly Item[]): Item {
  return items[Math.floor(random() * items.length)] as Item;
}

function draw(random: RandomNumber): { model: string; history: History } {
  const model = pick(random, ['register', 'cas-register', 'kv', 'queue', 'set', 'counter', 'mutex'] as const);
  const events = randomHistory(random, { model, operations: 8, processes: 3, unknown: 0.1, values: 4, lies: pick(random, [0, 2]) });
  return { model, history: events.map(({ process, type, f, value = null }) => ({ process, type, f, key: 'x', value })) };
}

function run(bytes: Buffer, model: string, flags: readonly string[] = []) {
  writeFileSync(join(folder, 'history'), bytes);
  return runCommand(folder, 'history', '--model', model, ...flags);
}

test.each(forms)('a history keeps its verdict as $name', ({ write, flags }) => {
  const random = randomFrom(1);
  const verdicts: string[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const { model, history } = draw(random);
    const { verdict } = checkRecorded(models[model] as Model, history, {}).result;
    const { code, stderr } = run(pick(random, encodings)(write(history)), model, flags);
    expect(code, stderr + write(history)).toBe(['valid', 'invalid', 'unknown'].indexOf(verdict));
    verdicts.push(verdict);
  }
  expect(verdicts).toEqual(expect.arrayContaining(['valid', 'invalid']));
});

test.each(forms)('damage to $name never ends with 255', ({ write, flags }) => {
  const random = randomFrom(2);
  const words = [
    'null',
    '{}',
    '[]',
    '-1',
    '1e999',
    'false',
    '""',
    '"__proto__"',
    '{"toString":1}',
    '9'.repeat(20),
    '"drain"',
    '"',
    '\n',
    '',
  ];
  for (let round = 0; round < rounds; round += 1) {
    const { model, history } = draw(random);
    const text = write(history).replace(/"\w+"|\w+/g, (word) => (random() < 0.01 ? pick(random, words) : word));
    const bytes = pick(random, encodings)(text);
    const at = Math.floor(random() * bytes.length);
    if (round % 3 === 1) bytes[at] = Math.floor(random() * 256);
    const { code, stderr } = run(round % 3 === 2 ? bytes.subarray(0, at) : bytes, model, flags);
    expect([0, 1, 2, 254], stderr + text).toContain(code);
  }
});

test('coarse times never make a valid history invalid', () => {
  const random = randomFrom(3);
  for (let round = 0; round < 5 * rounds; round += 1) {
    const events = randomHistory(random, { model: 'kv', operations: 12, processes: 3, unknown: 0.1, values: 9, lies: 0 });
    const sorted = sortByTime(
      { events, lines: [] },
      events.map((_, i) => Math.floor(i / (2 + (round % 6)))),
    );
    expect(checkRecorded(models['kv'] as Model, sorted.events, {}).result.verdict).not.toBe('invalid');
  }
});

test('the fast path reads only what the other reader reads alike and without doubts', () => {
  const random = randomFrom(4);
  const changes = [
    {},
    { value: undefined },
    { value: undefined, val: 1 },
    { key: 'y' },
    { key: undefined },
    { value: false },
    { time: 0 },
    { result: 3 },
    { host: 'a' },
    { value: null, reply: 2 },
    { value: null, seen: 2 },
    { error: 'mismatch' },
    { status: 'failed' },
    { time: undefined, logged_at: 0 },
  ];
  let fast = 0;
  for (let round = 0; round < 10 * rounds; round += 1) {
    const { model, history } = draw(random);
    const changed = pick(random, history);
    const records = history.map((event, time) => ({ ...event, time, ...(event === changed ? pick(random, changes) : {}) }));
    if (readLongFile([Buffer.from(jsonl(records))], 'jsonl') === undefined) continue;
    const { events, doubts } = parseHistory(jsonl(records), { model: models[model] as Model });
    expect([events, doubts]).toEqual([records.map((record) => ({ ...record, value: record.value ?? null })), undefined]);
    fast += 1;
  }
  expect(fast).toBeGreaterThan(rounds);
});
