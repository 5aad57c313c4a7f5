/** How files are read: the verdicts of releases, the account of a reading, `strict`, and one history in every format. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { readingLines } from '../src/core/index.ts';
import { checkHistoryFile, checkRecords, fileModelNames, type HistoryFileOptions } from './index.ts';
import { type Event, sampleOf } from './test-support/examples.ts';
import { releasedInputs } from './test-support/released-inputs.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-readings-'));
afterAll(() => rmSync(folder, { recursive: true }));

function check(model: string, text: string, options?: HistoryFileOptions) {
  writeFileSync(join(folder, 'history'), text);
  return checkHistoryFile(join(folder, 'history'), model, options);
}

const jsonl = (records: readonly object[]) => records.map((record) => `${JSON.stringify(record)}\n`).join('');
const call = (f: string, value: unknown, ending: object = {}) => [
  { process: 0, type: 'invoke', f, key: 'k', value },
  { process: 0, type: 'ok', f, key: 'k', value, ...ending },
];

describe.each(Object.entries(releasedInputs))('judged rightly by %s', (_, inputs) => {
  it.each(inputs)('$name is $verdict', ({ model, text, options, verdict }) => {
    expect(check(model, text, options).verdict).toBe(verdict);
  });
});

it('a verdict says how a table was read', () => {
  const { reading } = check('register', 'Thread,op,arg,result,start,end,zone\n1,write,7,41,1,2,a\n1,read,,7,3,4,a\n', { init: 3 });
  expect(readingLines(reading)).toEqual([
    'read: "Thread" as process, "op" as f, "arg" as input, "result" as output, "start" as call, "end" as return; a return without an error is a success; in the order of times; initial value 3',
    'not read: the fields "zone"; the results of "write"',
  ]);
});

describe.each([
  ['register', 'write', null, 0],
  ['register', 'write', null, 2 ** 23],
  ['g-counter', 'add', 0, 2 ** 20],
])('a file of %s (%s, from %j) with %i further bytes', (model, change, init, bytes) => {
  const padding = { process: 'nemesis', type: 'info', f: 'start', value: 'x'.repeat(bytes) };
  const textWith = (ending: object) => jsonl([...call(change, 7, ending), ...call('read', null, { value: 7, 'final?': true }), padding]);

  it('names what was read, and what was not', () => {
    expect(check(model, textWith({ value: 41, zone: 'a' })).reading).toEqual({
      fields: { process: 'process', type: 'type', f: 'f', key: 'key', value: 'value', final: 'final?' },
      order: 'lines',
      init,
      unread: { fields: ['zone'], results: [change], operations: [] },
    });
  });

  it.each([
    ['the field "latency"', { latency: 3 }, '', 2],
    ['the field "result"', { result: 41 }, '', 2],
    ['the result of', { value: 41 }, '', 2],
    ['the operation "ping"', {}, jsonl(['invoke', 'ok'].map((type) => ({ process: 1, type, f: 'ping', key: '' }))), 6],
    ['the incomplete end', {}, '{"process":', 6],
  ])('is refused by strict for %s, with the line', (what, ending, rest, line) => {
    const text = textWith(ending) + rest;
    expect(check(model, text).verdict).toBe('valid');
    const refusal = { code: 'not-read', message: expect.stringContaining(what), place: expect.objectContaining({ line }) };
    expect(() => check(model, text, { strict: true })).toThrow(expect.objectContaining(refusal));
  });

  it('passes strict once everything is read or skipped', () => {
    expect(check(model, textWith({ value: 'OK', zone: 'a' }), { strict: true, skipFields: ['zone'] }).verdict).toBe('valid');
    expect(check(model, textWith({ value: 41 }), { strict: true, skipFields: ['value'] }).verdict).toBe('valid');
  });

  it.runIf(model === 'register')('does not pass with a late null under an initial value, until nil is declared', () => {
    const text = textWith({}) + jsonl(call('read', null));
    expect(check(model, text, { init: 3 }).reason).toContain('the read of null in line 7 follows a write');
    expect(check(model, text, { init: 3, nil: 'value' }).verdict).toBe('invalid');
    expect(check(model, text, { init: 3, nil: 'nothing' }).verdict).toBe('valid');
  });
});

it('names unread fields beside a path, around the history, and without a name', () => {
  const unreadIn = (text: string, options?: HistoryFileOptions) => check('register', text, options).reading?.unread.fields;
  const nested = jsonl([{ op: 'write', start: 1, end: 2, body: { data: 7, ttl: 5 } }]);
  expect(unreadIn(nested, { fields: { value: 'body.data' } })).toEqual(['body.ttl']);
  expect(unreadIn(JSON.stringify({ initial: 3, history: call('write', 7) }))).toEqual(['initial']);
  expect(unreadIn(',op,value,start,end\n0,write,7,1,2\n')).toEqual(['column-1']);
});

it('a null under an initial value is judged by its own register', () => {
  const txn = (...steps: unknown[]) => ['invoke', 'ok'].map((type) => ({ process: 0, type, f: 'txn', value: steps }));
  const verdictOf = (register: string) =>
    checkRecords([...txn(['w', 'a', 7]), ...txn(['r', 'a', 7]), ...txn(['r', register, null])], 'multi-register', { init: { a: 3, b: 3 } })
      .verdict;
  expect(['a', 'b'].map(verdictOf)).toEqual(['unknown', 'valid']);
});

it('a final transaction need only show what committed before it, and its minimum keeps the mark', () => {
  const append = call('txn', [['append', 'x', 7]]);
  const read = (final: boolean) => call('txn', [['r', 'x', null]], { final });
  const options = { consistency: 'serializable', minimize: true };
  expect(checkRecords([...read(true), ...append, ...read(false)], 'list-append', options).verdict).toBe('valid');
  const { minimum } = checkRecords([...read(true), ...append, ...read(true)], 'list-append', options);
  expect(checkRecords(minimum?.events ?? [], 'list-append', options).findings).toMatchObject([{ rule: 'acknowledged-write-lost' }]);
});

describe('one history in every format', () => {
  const edn = (value: unknown = null) => JSON.stringify(value).replaceAll('null', 'nil').replaceAll('":', '" ');
  const map = (event: Event) => `{${Object.entries(event).map(([name, value]) => `:${name} ${edn(value)}`)}}\n`;
  const logLine = ({ process, type, f, value, error }: Event) =>
    `${process}\t:${type}\t:${f}\t${edn(value)}${error ? `\t${edn(error)}` : ''}\n`;

  function table(events: readonly Event[], separator: string, header = (name: string) => name): string {
    const names = [...new Set(events.flatMap(Object.keys))];
    const cell = (name: string, value: unknown) =>
      value === undefined ? '' : ['value', 'seen'].includes(name) ? `"${JSON.stringify(value).replaceAll('"', '""')}"` : value;
    return [names.map(header), ...events.map((event) => names.map((name) => cell(name, event[name])))]
      .map((row) => row.join(separator))
      .join('\n');
  }

  const whole: ((events: readonly Event[]) => string)[] = [
    jsonl,
    (history) => JSON.stringify({ history }, null, 2),
    (events) => jsonl(events).replaceAll('\n', '\r\n\r\n'),
    (events) => events.map(map).join(''),
    ...[',', ';', '\t', '|'].map((separator) => (events: readonly Event[]) => table(events, separator)),
    (events) => `Nightly test\n\n${table(events, ';', (name) => name.toUpperCase()).replaceAll('\n', '\r\n;;;\r\n')}`,
  ];
  const logs = [logLine, (event: Event) => `INFO  jepsen.util - ${logLine(event)}`];

  it.each(fileModelNames)('has one verdict as %s', (model) => {
    const verdicts = new Set<string>();
    for (let seed = 1; seed <= Number(process.env['FAULTLINE_ROUNDS'] ?? 30); seed += 1) {
      const sample = sampleOf(model, seed);
      // Only a watch needs its keys. An EDN map with a key would be Porcupine's, whose values start as "".
      const records = sample.events.map((event) => ({ f: 'txn', ...event, ...(event['key'] === 'x' ? { key: undefined } : {}) }));
      const events: Event[] = JSON.parse(JSON.stringify(records));
      const { verdict } = checkRecords(events, model, sample.options);
      verdicts.add(verdict);
      for (const write of whole) expect(check(model, write(events), sample.options).verdict, write(events)).toBe(verdict);
      // A log has no place for keys and `seen`. It also lacks final marks, which may leave one of the verdicts open.
      if (events.some((event) => 'key' in event || 'seen' in event)) continue;
      for (const line of logs) {
        const both = [verdict, check(model, events.map(line).join(''), sample.options).verdict];
        expect(both.sort(), jsonl(events)).not.toEqual(['invalid', 'valid']);
      }
    }
    expect([...verdicts]).toEqual(expect.arrayContaining(['valid', 'invalid']));
  });
});

describe.each([
  ['set', 'add', 7, 'remove', 0],
  ['set-full', 'add', 7, undefined, 0],
  ['set-full', 'add', 7, undefined, 2 ** 20],
  ['broadcast', 'broadcast', 7, undefined, 0],
  ['kv', 'delete', null, 'put', 0],
  ['kv', 'delete', null, 'put', 2 ** 23],
])('the result true in a file of %s (%s %j, undone by %s, %i further bytes)', (model, f, argument, undo, bytes) => {
  const change = call(f, argument, { value: true });
  const look = model === 'kv' ? call('get', null) : call('read', null, { value: [7], 'final?': true });
  const padding = { process: 'nemesis', type: 'info', f: 'start', value: 'x'.repeat(bytes) };
  const textOf = (...calls: object[][]) => jsonl([...calls.flat(), ...look, padding]);

  it('is unread if the same change returns it twice', () => {
    expect(check(model, textOf(change, change)).reading?.unread.results).toEqual([f]);
    expect(() => check(model, textOf(change, change), { strict: true })).toThrow(expect.objectContaining({ code: 'not-read' }));
  });

  it('says no more than ok otherwise', () => {
    const calls = undo === undefined ? [change] : [change, call(undo, 7), change];
    expect(check(model, textOf(...calls), { strict: true }).reading?.unread.results).toEqual([]);
  });
});

it('a counter may answer each add with true', () => {
  const add = call('add', 1, { value: true });
  expect(check('counter', jsonl([...add, ...add, ...call('read', null, { value: 2 })]), { strict: true }).verdict).toBe('valid');
});
