/** Seeded tests: with the translator, EDN gives the records, places and errors that it gives without. */
import { expect, it } from 'vitest';
import { EdnForms } from './edn.ts';
import { EdnRecords } from './edn-records.ts';
import { ParseError, type Splitter, type Unit } from './event.ts';
import { parseEdnRecord } from './jepsen-log.ts';

let state = 1;
function draw(bound: number): number {
  state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
  return Math.floor((state / 2 ** 32) * bound);
}
const pick = (items: readonly string[]): string => items[draw(items.length)] ?? '';

const usual = [
  'nil',
  'true',
  'false',
  '0',
  '7',
  '-12',
  '-1',
  '1.50',
  '-0.25M',
  '3N',
  '9007199254740993',
  ':a',
  ':b/c?',
  '"a"',
  '"7"',
  '""',
];
const texts = ['"é€😀"', '"\\"\\n\\\\"', '"} ;"', '"\\u0061"', '"two\nlines"'];
const rare = ['-0', '007', '+1', '1e3', '1/2', '0x1F', '##Inf', 'sym', 'nile', '\\a', '::a', '#inst "1"', '#_ 1 2', '#object[A 1]', '#<a>'];
const keys = [':a', ':b', '"a"', '"é"', '1', '"1"', '-2', ':index', ':value', ':__proto__', 'nil'];
const damage = [...'{}[]()#"\\;:,^-.N0 \n\r\t\u00a0', '#{', '#_', ''];

function value(depth: number): string {
  const some = (item: () => string) => Array.from({ length: draw(4) }, item).join(pick([' ', ' ', ', ', '\n']));
  const kind = draw(depth === 0 ? 13 : 22);
  if (kind < 13) return pick(kind > 0 ? usual : draw(2) === 0 ? texts : rare);
  if (kind < 18) return `[${some(() => value(depth - 1))}]`;
  if (kind === 18) return `(${some(() => value(depth - 1))})`;
  return kind === 19 ? `{${some(() => `${pick(keys)} ${value(depth - 1)}`)}}` : `#{${some(() => value(draw(8) === 0 ? 1 : 0))}}`;
}

function history(): string {
  const tag = pick(['', '', '#jepsen.history.Op']);
  const maps = Array.from({ length: 1 + draw(4) }, () => {
    const fields = [`:index ${pick(['-1', '4'])}`, ':type :ok', `:value ${value(3)}`, `:error ${value(1)}`];
    return `${tag}{${fields.slice(draw(2), 3 + draw(2)).join(', ')}}`;
  });
  const text = maps.join(pick(['\n', '\n', '\r\n', ' ', '\n\n ']));
  return pick([`${text}\n`, `${text}\n`, text, `[${text}]\n`, `(${text})`]);
}

/** Everything that the reader of histories sees. */
function outcome(splitter: Splitter, parse: (unit: Unit) => unknown, pieces: readonly string[]): unknown[] {
  const seen: unknown[] = [];
  const take = (unit: Unit) => seen.push(unit, Object.entries(parse(unit) ?? {}));
  try {
    for (const piece of pieces) for (const unit of splitter.push(piece)) take(unit);
    const { last, warning } = splitter.end();
    if (last !== undefined) take(last);
    return [...seen, warning, last === undefined];
  } catch (error) {
    if (error instanceof ParseError) return [...seen, error.code, error.message, error.line, error.column];
    throw error;
  }
}

/** Returns how many maps were translated. */
function compare(text: string): number {
  const cut = draw(2) * draw(text.length);
  const pieces = [text.slice(0, cut), text.slice(cut)];
  const records = new EdnRecords();
  let translated = 0;
  const parse = (unit: Unit) => {
    translated += Number(records.translates(unit));
    return records.parse(unit);
  };
  expect(outcome(records.splitter, parse, pieces), text.slice(0, 500)).toEqual(outcome(new EdnForms(), parseEdnRecord, pieces));
  return translated;
}

it.each([0, 1, 3])(
  'reads histories with %i damaged places as the parser does',
  (changes) => {
    const rounds = Number(process.env['FAULTLINE_ROUNDS'] ?? 4000);
    let translated = 0;
    for (let round = 0; round < rounds; round += 1) {
      let text = history();
      for (let change = 0; change < changes; change += 1) {
        const at = draw(text.length);
        text = text.slice(0, at) + pick(damage) + text.slice(at + draw(2));
      }
      translated += compare(text);
    }
    expect(translated).toBeGreaterThan(rounds / 4);
  },
  600_000,
);

it('translates maps that are larger than its buffer, and finds a repeated key among many', () => {
  const entries = Array.from({ length: 30_000 }, (_, i) => `${i} "é${i}"`).join(' ');
  expect(compare(`{:type :ok}\n{:value {${entries}}, :${'w'.repeat(2 ** 21)} 1}\n`)).toBe(2);
  expect(compare(`{:value {${entries} 17 nil}}\n`)).toBe(0);
});
