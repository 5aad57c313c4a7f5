import { describe, expect, it, test } from 'vitest';
import { parseHistory } from '../formats/index.ts';
import { randomHistory } from '../test-support/random-history.ts';
import { type RandomNumber, randomFrom } from '../test-support/random-number.ts';
import { uniqueHistory } from '../test-support/unique-history.ts';
import { eventAt } from './columns.ts';
import { readJsonlColumns } from './read-jsonl.ts';

const first = '{"process":0,"type":"invoke","f":"write","key":"x","value":1}\n';

test('the columns have the same events as the other reader returns, for pieces of any size', () => {
  const random = randomFrom(5);
  for (let i = 0; i < 1_500; i += 1) {
    const history =
      i % 2 === 0
        ? randomHistory(random, { model: 'kv', operations: 6, processes: 3, unknown: 0.2, values: 5, lies: 0 })
        : uniqueHistory(random, { operations: 6, processes: 3, mix: ['get', 'put', 'cas'], unknown: 0.2, repeated: 0, lies: 0 });
    const lines = history.map((event, index) => {
      const more = [{}, { index, time: index * 1000 }, { node: 'n1', key: 'ключ' }, { other: { a: [1, '}'] }, key: 'a"b' }][i % 4];
      const text = JSON.stringify({ ...event, ...more, ...(i % 7 === 0 ? { value: event.value ?? 'ü' } : {}) });
      return random() < 0.1 ? text.replace(/:/, ' :\t').replace(/,/, ' , ') : text;
    });
    const text = lines.join(i % 3 === 0 ? '\r\n' : '\n') + (i % 5 === 0 ? '' : '\n');
    expectSame(text, random);
    // A killed writer leaves an incomplete last line.
    expectSame(text.slice(0, text.length - Math.floor(random() * 150)), random);
  }
});

test.each([
  ['a value that is no number after many that are', `${first}{"process":1,"type":"invoke","f":"write","key":"x","value":"1"}\n`],
  ['numbers of every kind', [0, -1, 2147483647, -2147483648, 2147483648, 1e300, 0.5].map((value, i) => write(i, value)).join('')],
  ['blank lines and the nemesis', `\n${first}  \n{"process":"nemesis","type":"info","f":"kill","value":{"a":1}}\n`],
  ['a process with a high number', write(2_000_000_000, 1) + write(1_000_000, 2)],
  ['fields twice, and names that escape', '{"process":7,"process":0,"type":"info","type":"invoke","f":"w","v\\u0061lue":3,"value":4}\n'],
  ['a byte order mark inside a string', write(0, 'a').replace('"a"', '"\ufeffa"') + write(1, 'a')],
  ['a byte order mark before all', `\ufeff${write(0, 1)}${write(1, 2)}`],
  ['nothing at all', ''],
  ['a complete last line without a newline', write(0, 1) + write(1, 2).trim()],
  ['a single line after a byte order mark', `\ufeff${write(0, 1).trim()}`],
  ['a last line that ends with a carriage return only', write(0, 1) + write(1, 2).replace('\n', '\r')],
  ['a decreasing time', ['9', '8'].map((time, i) => first.replace('"process":0', `"process":${i},"time":${time}`)).join('')],
  ['a time that is no number', first.replace('"process":0', '"process":0,"time":"noon"')],
  ['a write of null and its answer', (first + first.replace('invoke', 'ok')).replaceAll('1}', 'null}')],
  ['a last line of blanks alone', `${write(0, 1)}  `],
  ['a complete last line that needs the JSON parser', `${write(0, 1)}{"process":1,"type":"invoke","f":"cas","value":[1,2]}`],
])('reads %s', (_, text) => {
  expectSame(text, randomFrom(3));
});

test.each([
  ['what is no JSON', `${first}{"process":0,"type":"ok","f":"write",}\n`],
  ['a complete last line with an error', first + first.trim().replace('"f"', '"g"')],
  ['a last line that is no object', `${first}12`],
  ['what ends early', `${first}{"process":0,"type":"ok"\n`],
  ['more than one object', `${first.trim()} {}\n`],
  ['a number with a zero before it', first.replace('1}', '01}')],
  ['a minus without a number', first.replace('1}', '-}')],
  ['a control character in a string', first.replace('"x"', '"\u0001"')],
  ['an unknown type', first.replace('invoke', 'invok')],
  ['a missing f', first.replace('"f"', '"g"')],
  ['a process with two open operations', first + first],
  ['a completion of another', first + first.replace('invoke', 'ok').replace('"write"', '"read"')],
  ['a completion without its invoke', first.replace('invoke', 'ok')],
  [
    'an index that does not increase',
    ['8', '8'].map((index, i) => first.replace('"process":0', `"process":${i},"index":${index}`)).join(''),
  ],
])('rejects %s with the same message', (_, text) => {
  const refusal = (read: () => unknown): unknown => {
    try {
      return read();
    } catch (error) {
      return error;
    }
  };
  const expected = refusal(() => parseHistory(text, { format: 'jsonl' }));
  expect(expected).toBeInstanceOf(Error);
  expect(refusal(() => readJsonlColumns([new TextEncoder().encode(text)]))).toEqual(expected);
});

test.each([
  ['a write that only its answer has', first.replace('1}', 'null}') + first.replace('invoke', 'ok'), 'value-after-call', 2],
  ['an integer that JavaScript cannot hold', first.replace('1}', '9007199254740993}'), 'bad-field', 1],
  ['a node that is no string', first.replace('{', '{"node":1,'), 'bad-field', 1],
  ['a key that is no string', first.replace('"x"', '1'), 'bad-field', 1],
  ['pairs of an independent test', '{"process":0,"type":"invoke","f":"read","value":[1,null]}\n', 'independent-pairs', 1],
])('throws an error for %s, which needs the other reader', (_, text, code, line) => {
  expect(() => readJsonlColumns([new TextEncoder().encode(text)])).toThrow(expect.objectContaining({ code, line }));
});

describe('bytes that are not UTF-8', () => {
  const bad = Uint8Array.of(...new TextEncoder().encode(`${first}{"process":1,"type":"invoke","f":"write","value":"`), 0xff);
  const end = new TextEncoder().encode('"}\n');

  it.each([
    ['in one piece', [Uint8Array.of(...bad, ...end)]],
    ['in pieces', [bad.slice(0, 70), bad.slice(70), end]],
    ['at the end of what was torn', [bad]],
    [
      'cut within a character',
      [new TextEncoder().encode(first), bad.slice(new TextEncoder().encode(first).length, -1), Uint8Array.of(0xe2)],
    ],
    ['in an ignored field', [Uint8Array.from([...new TextEncoder().encode(`${first}{"x":"`), 0xc3, ...end])]],
  ])('throw an error with their line, %s', (_, pieces) => {
    expect(() => readJsonlColumns(pieces)).toThrow(expect.objectContaining({ code: 'not-utf8', line: 2, column: 1 }));
  });

  it('do not include a character that is split between two pieces', () => {
    const text = new TextEncoder().encode(first.replace('"x"', '"\u20ac"'));
    const cut = text.indexOf(0xe2) + 1;
    const { columns } = readJsonlColumns([text.subarray(0, cut), text.subarray(cut)]);
    expect(eventAt(columns, 0).key).toBe('\u20ac');
  });
});

function write(process: number, value: unknown): string {
  return `${JSON.stringify({ process, type: 'invoke', f: 'write', value })}\n`;
}

function expectSame(text: string, random: RandomNumber): void {
  const expected = parseHistory(text, { format: 'jsonl' });
  const { columns, lines, warnings } = readJsonlColumns(inPieces(new TextEncoder().encode(text), random));
  expect([...lines]).toEqual(expected.lines);
  expect(warnings).toEqual(expected.warnings);
  const everyTime = expected.events.every(({ time }) => time !== undefined);
  const read = expected.events.map((_, event) => {
    const { process, ...rest } = eventAt(columns, event);
    return typeof process === 'number' ? { process, ...rest } : undefined;
  });
  const expectedEvents = expected.events.map(({ process, type, f, key, value, time, error, seen }) => {
    if (typeof process !== 'number') return undefined;
    const extras = { ...(error === undefined ? {} : { error }), ...(seen === undefined ? {} : { seen }) };
    return { process, type, f, key: key ?? '', value, ...(everyTime ? { time } : {}), ...(type === 'fail' ? extras : {}) };
  });
  expect(read, text).toEqual(expectedEvents);
}

function* inPieces(bytes: Uint8Array, random: RandomNumber): Generator<Uint8Array> {
  for (let from = 0; from < bytes.length; ) {
    const length = 1 + Math.floor(random() * 200);
    yield bytes.subarray(from, from + length);
    from += length;
  }
}
