/** Seeded tests: the readers for long files give the result of the general reader, in every format, also for damaged files. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ParseError, parseHistory } from 'porcupine-wasm';
import { readLongHistory, streamEvents } from 'porcupine-wasm/files';
import { longFileBytes } from 'porcupine-wasm/internal/reading';
import { afterAll, describe, expect, it } from 'vitest';
import { drawUnit, FaultlineError } from '../src/core/index.ts';
import { checkHistoryFile } from './index.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-long-'));
afterAll(() => rmSync(folder, { recursive: true }));
const path = join(folder, 'history');

type Call = readonly [f: string, argument: string, answer?: string, more?: string];

/** Each history is invalid, and has a nemesis, an error that is no string, and in Jepsen's form a time that goes back a little. */
function edn(...calls: Call[]): string {
  const maps = calls.flatMap(([f, argument, answer = argument, more = ''], process) => [
    `:type :invoke, :process ${process}, :f :${f}, :value ${argument}${more}`,
    `:type :ok, :process ${process}, :f :${f}, :value ${answer}${more}`,
  ]);
  const [first = ''] = maps;
  maps.unshift(first, `${first.replace(':invoke', ':fail')}, :error [:timeout "n1"]`);
  maps.push(':type :info, :process :nemesis, :f :start, :value [:isolated {"n1" #{"n3" "n2"}}]');
  return maps.map((fields, i) => `{:time ${i === 4 && !first.includes(':key') ? 25 : 10 * i}, ${fields}}\n`).join('');
}

const final = ', :final? true';
const histories: readonly (readonly [model: string, text: string])[] = [
  ['cas-register', edn(['write', '1'], ['cas', '[1 2]'], ['read', 'nil', '1'])],
  ['cas-register', edn(['write', '[5 1]'], ['cas', '[5 [1 2]]'], ['write', '[6 1]'], ['read', '[5 nil]', '[5 1]'])],
  ['kv', edn(['put', '"a"', '"a"', ', :key "x"'], ['get', 'nil', '""', ', :key "y"'], ['get', 'nil', '""', ', :key "x"'])],
  ['set-full', edn(['add', '[:k 2]'], ['add', '[:k 1]'], ['add', '[:k 3]'], ['read', '[:k nil]', '[:k #{3 1}]', final])],
  ['g-counter', edn(['add', '2', '2', ', :shard 1'], ['add', '3', '3', ', :shard 1'], ['read', 'nil', '3', `, :shard 1${final}`])],
  ['total-queue', edn(['enqueue', '#{2 1}'], ['enqueue', '3'], ['dequeue', 'nil', '#{1 2}'], ['drain', 'nil', '[]'])],
  ['kafka', edn(['send', '[[:send 1 7]]', '[[:send 1 [0 7]]]'], ['poll', '[[:poll]]', '[[:poll {1 [[0 8]]}]]'])],
  ['bank', edn(['transfer', '{:from 0, :to 1, :amount 1}'], ['read', 'nil', '{0 1.5, 1 2}'], ['read', 'nil', '{0 1, 1 2}'])],
  ['list-append', edn(['txn', '[[:r :y nil]]'], ['txn', '[[:append :x 1]]'], ['txn', '[[:r :x nil]]', '[[:r :x []]]'])],
];

/** Undefined if the text is no EDN. */
function asJsonLines(text: string): string | undefined {
  try {
    const { events } = parseHistory(text, { independent: false });
    return events.map((event) => `${JSON.stringify(event)}\n`).join('');
  } catch (error) {
    if (error instanceof ParseError) return undefined;
    throw error;
  }
}

/** Blank lines make a file long without changing the line of an event. */
function resultOf(model: string, text: string, paddingBytes: number): unknown {
  writeFileSync(path, text + `${' '.repeat(2 ** 12 - 1)}\n`.repeat(paddingBytes / 2 ** 12));
  try {
    return { ...checkHistoryFile(path, model), ms: 0 };
  } catch (error) {
    if (error instanceof FaultlineError) return { code: error.code, message: error.message, place: error.place };
    throw error;
  }
}

const damage = [
  ':ok',
  ':info',
  ':READ',
  'nil',
  'false',
  '1',
  '"1"',
  '[1 nil]',
  '1e30',
  '9007199254740993',
  ':Final',
  ':key',
  ':object',
  ']',
  '',
];

describe.each(histories)('a long file of %s', (model, text) => {
  const hasColumns = model === 'cas-register' || model === 'kv';
  const paddingBytes = hasColumns ? longFileBytes : 2 ** 20;
  const compare = (changed: string) => expect(resultOf(model, changed, paddingBytes), changed).toEqual(resultOf(model, changed, 0));

  it('in EDN takes the fast path, and has the result of a short one', () => {
    expect(resultOf(model, text, paddingBytes)).toMatchObject({ verdict: 'invalid' });
    expect(hasColumns ? readLongHistory(path) : streamEvents(path, { isBuiltIn: true }, () => {})).toBeDefined();
    for (const form of [text, `[${text.trim()}]\n`, `[${text.replaceAll('\n', ' ')}]\n`, text.replaceAll(', ', ',\n ')]) compare(form);
  });

  it('has the result of a short one after a word was replaced', () => {
    const words = text.split(/([\s,{}[\]]+)/).slice(0, -1);
    for (let round = 0; round < Number(process.env['FAULTLINE_ROUNDS'] ?? (hasColumns ? 6 : 20)); round += 1) {
      const draw = (name: string, bound: number) => Math.floor(drawUnit(round, name, text.length) * bound);
      const changed = words.with(2 * draw('place', words.length / 2), damage[draw('word', damage.length)] ?? '').join('');
      compare(changed);
      const json = hasColumns ? undefined : asJsonLines(changed);
      if (json !== undefined) compare(json);
    }
  }, 600_000);
});
