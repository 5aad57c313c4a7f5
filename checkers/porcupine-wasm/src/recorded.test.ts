import { expect, test } from 'vitest';
import { check } from './check.ts';
import type { Columns } from './columns/index.ts';
import { buildPlainColumns } from './columns/index.ts';
import type { HistoryEvent } from './history.ts';
import type { Model } from './model.ts';
import { models } from './models/index.ts';
import { withInit } from './models/operation.ts';
import { nilReadsOf, whyNothingProven, withoutNilReads } from './recorded.ts';
import { compact } from './test-support/brute-force.ts';

const modelOf = (name: string, init: unknown): Model => withInit(models[name] as Model, init);

test.each([
  ['register', 0, '0 read x\n0 ok', [1]],
  ['register', 0, '0 read x\n0 info', []],
  ['register', 0, '0 write x null\n0 ok\n0 read x\n0 ok', []],
  ['register', 0, '0 write x null\n1 read x\n1 ok', []],
  ['register', 0, '0 write x null\n0 fail\n1 read x\n1 ok', [3]],
  ['cas-register', 0, '0 cas x [0,null]\n0 ok\n1 read x\n1 ok', []],
  ['kv', 0, '0 delete x\n0 ok\n1 get x\n1 ok', []],
  ['kv', 0, '0 put x 1\n0 ok\n1 get x\n1 ok\n1 get y\n1 ok', [3, 5]],
  ['versioned-register', 0, '0 read x\n0 ok [1,null]', [1]],
  ['multi-register', { x: 0 }, '0 txn x [["r","x",null],["r","y",null]]\n0 ok [["r","x",null],["r","y",null]]', [1]],
  ['multi-register', { x: 0 }, '0 txn x [["w","x",null]]\n0 ok\n1 read x\n1 ok', []],
  ['queue', [0], '0 dequeue x\n0 ok', []],
])('%s with the initial value %j: in %j the ignored answers are %j', (name, init, text, ignored) => {
  const model = modelOf(name, init);
  const history = compact(text);
  const checked = withoutNilReads(model, history);
  expect(checked.ignored).toEqual(ignored);
  if (ignored.length > 0) {
    expect(check(model, history).verdict).toBe('invalid');
    expect(check(model, checked.history).verdict).toBe('valid');
  }
});

test('only the read of nil is removed from a transaction', () => {
  const model = modelOf('multi-register', { x: 0, y: 0 });
  const text = '0 txn x [["r","x",null],["r","y",null]]\n0 ok [["r","x",null],["r","y",5]]';
  expect(check(model, withoutNilReads(model, compact(text)).history).verdict).toBe('invalid');
});

test('columns have the same ignored reads as events, or are rejected', () => {
  const model = modelOf('register', 0);
  const reads = compact('0 read x\n0 ok\n1 read x\n1 ok 0\n'.repeat(600).trim());
  const written = [...reads, ...compact('0 write x null\n0 fail')];
  const nemesis: HistoryEvent = { process: 'nemesis', type: 'info', f: 'kill', value: null };
  for (const history of [reads, [nemesis, ...reads]]) {
    const checked = withoutNilReads(model, buildPlainColumns(model, history) as Columns);
    expect(checked?.ignored).toEqual(withoutNilReads(model, history).ignored);
    expect(check(model, checked?.history ?? []).verdict).toBe('valid');
  }
  expect(withoutNilReads(model, buildPlainColumns(model, written) as Columns)).toBeUndefined();
});

test('nil is a value, unless an initial value or an option is given', () => {
  const read = [undefined, null, {}, 0, '', { x: 1 }].map((init) => nilReadsOf(init, undefined));
  expect(read).toEqual(['value', 'value', 'value', 'nothing', 'nothing', 'nothing']);
  expect([nilReadsOf(0, 'value'), nilReadsOf(undefined, 'nothing')]).toEqual(['value', 'nothing']);
});

test('a history without a successful operation proves nothing', () => {
  const failed = compact('0 write x 1\n0 info\n1 read x\n1 fail');
  expect(whyNothingProven(failed)).toMatch(/^no operation succeeded/);
  expect(whyNothingProven([])).toMatch(/^no operations/);
  expect(whyNothingProven([...failed, ...compact('2 read x\n2 ok 1')])).toBeUndefined();
  const nemesis: HistoryEvent = { process: 'nemesis', type: 'ok', f: 'kill', value: null };
  expect(whyNothingProven([nemesis, ...failed])).toMatch(/^no operation succeeded/);
  const many = compact('0 write x 1\n0 info\n'.repeat(1_100).trim());
  const columns = buildPlainColumns(models['register'] as Model, many) as Columns;
  expect(whyNothingProven(columns)).toMatch(/^no operation succeeded/);
});
