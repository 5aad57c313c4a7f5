/** The front end: fields and options mean the same for every model. */
import { describe, expect, it } from 'vitest';
import { checkRecords, type HistoryFileOptions } from './index.ts';

type Call = readonly [f: string, argument: unknown, answer?: unknown, more?: object];

function eventsOf(calls: readonly Call[]): object[] {
  return calls.flatMap(([f, value, answer = value, more = {}]) => [
    { process: 0, f, ...more, type: 'invoke', value },
    { process: 0, f, type: 'ok', ...more, value: answer },
  ]);
}

const verdictOf = (model: string, calls: readonly Call[], options: HistoryFileOptions = {}) =>
  checkRecords(eventsOf(calls), model, options).verdict;
const final = { final: true };

/** For each model, a valid history that depends on the number, and that ends with a read. */
const objects: Record<string, (n: number) => Call[]> = {
  counter: (n) => [
    ['add', n],
    ['read', null, n],
  ],
  'g-counter': (n) => [
    ['add', n],
    ['read', null, n, final],
  ],
  'set-full': (n) => [
    ['add', n],
    ['read', null, [n], final],
  ],
  bank: (n) => [
    ['read', null, { a: n }],
    ['transfer', { from: 'a', to: 'a', amount: 1 }],
    ['read', null, { a: n }],
    ['read', null, { a: n }],
  ],
  'list-append': (n) => [
    ['txn', [['append', 'x', n]]],
    ['txn', [['r', 'x', null]], [['r', 'x', [n]]]],
  ],
};

describe.each(Object.entries(objects))('%s', (model, callsOf) => {
  const two = (field: string) =>
    [1, 2].flatMap((n) => callsOf(n).map(([f, value, answer, more]): Call => [f, value, answer, { ...more, [field]: n }]));

  it('checks each key alone', () => {
    expect(verdictOf(model, two('Key'))).toBe('valid');
    expect(verdictOf(model, two('tenant'), { fields: { key: 'tenant' } })).toBe('valid');
  });

  it('reports no violation that a key under another name explains', () => {
    expect(() => verdictOf(model, two('tenant'))).toThrow('--field key=tenant');
    expect(verdictOf(model, two('tenant'), { fields: { key: '' } })).toBe('invalid');
  });

  it('ignores a read of nil if told so', () => {
    const calls: Call[] = [...callsOf(1), model === 'list-append' ? ['txn', [['r', 'x', null]]] : ['read', null, null]];
    expect(verdictOf(model, calls, { nil: 'nothing' })).toBe('valid');
    if (model === 'bank' || model === 'list-append') expect(verdictOf(model, calls, { nil: 'value' })).toBe('invalid');
  });
});

it.each<[string, HistoryFileOptions, string]>([
  ['list-append', { failedCas: 'ignore' }, 'failed-cas'],
  ['queue', { failedCas: 'observe' }, 'failed-cas'],
  ['kafka', { nil: 'nothing' }, 'nil'],
  ['mutex', { nil: 'value' }, 'nil'],
  ['bank', { acceptUndecided: true }, 'accept-undecided'],
  ['rw-register', { allowNegativeBalances: true }, 'allow-negative-balances'],
  ['queue', { unansweredDequeue: 'removes-nothing' }, 'unanswered-dequeue'],
  ['set-full', { consistency: 'serializable' }, 'consistency'],
])('%s refuses %j', (model, options, flag) => {
  expect(() => verdictOf(model, [], options)).toThrow(`the model ${model} has no use for the option ${flag}`);
});

it.each<[string, Call[]]>([
  ['set-full', objects['set-full']?.(1) ?? []],
  ['g-counter', objects['g-counter']?.(1) ?? []],
  [
    'unique-ids',
    [
      ['generate', null, 1],
      ['generate', null, 2],
    ],
  ],
  [
    'total-queue',
    [
      ['enqueue', 1],
      ['drain', null, [1]],
    ],
  ],
  [
    'kafka',
    [
      ['send', [['send', 0, 7]], [['send', 0, [0, 7]]]],
      ['poll', [['poll']], [['poll', { 0: [[0, 7]] }]]],
    ],
  ],
])('%s is inconclusive without time or memory', (model, calls) => {
  expect([{}, { budgetMs: 0 }, { memoryBytes: 1 }].map((limits) => verdictOf(model, calls, limits))).toEqual([
    'valid',
    'unknown',
    'unknown',
  ]);
});

it('reads the mark of a final read in any spelling, and refuses an unclear one', () => {
  const marked = (mark: object, options?: HistoryFileOptions) =>
    verdictOf(
      'g-counter',
      [
        ['add', 2],
        ['READ', null, 1, mark],
      ],
      options,
    );
  for (const mark of [{ 'Final?': true }, { is_final: 1 }, { FINAL: 'yes' }]) expect(marked(mark)).toBe('invalid');
  expect(marked({ last: true }, { fields: { final: 'last' } })).toBe('invalid');
  expect(marked({ final: 'no' })).toBe('unknown');
  expect(() => marked({ final: 'later' })).toThrow('expected final to be true or false');
});

describe('completions alone', () => {
  const ok = (process: number | undefined, ...value: unknown[]) => ({ process, type: 'ok', value });
  const check = (events: object[], consistency = 'strict-serializable') => checkRecords(events, 'list-append', { consistency });

  it('are named by their positions, and need no process', () => {
    const skew = [ok(undefined, ['r', 'a', []], ['append', 'b', 1]), ok(undefined, ['r', 'b', []], ['append', 'a', 1])];
    expect(check(skew, 'serializable').findings).toMatchObject([{ evidence: { transactions: [{ name: 'T0' }, { name: 'T1' }] } }]);
    expect(check(skew, 'snapshot-isolation').verdict).toBe('valid');
  });

  it('show the order of one process, but not that two did not overlap', () => {
    const stale = (reader: number) => [ok(0, ['append', 'a', 1]), ok(reader, ['r', 'a', []])];
    expect([check(stale(0)), check(stale(1)), check(stale(1).reverse())].map(({ verdict }) => verdict)).toEqual([
      'invalid',
      'unknown',
      'valid',
    ]);
  });

  it('are refused beside invocations, and for linearizability', () => {
    expect(() => check([ok(0), { process: 1, type: 'invoke', value: [] }])).toThrow('event 0: the first event of a client is a completion');
    expect(() => checkRecords([{ process: 0, type: 'ok', f: 'read', value: 1 }], 'register')).toThrow('needs an invoke');
  });
});

describe('bank', () => {
  const reads = (...values: unknown[]) => checkRecords(eventsOf(values.map((value) => ['read', null, value])), 'bank');

  it('adds exactly, and names the totals', () => {
    expect(reads({ a: 7e7 + 0.11, b: 0.2 }, { a: 7e7, b: '0.30' }).findings[0]?.message).toContain('70000000.3, but T0 read 70000000.31');
    expect(reads({ a: 2n ** 60n, b: 1 }, { a: 2n ** 60n + 1n, b: 0 }).verdict).toBe('valid');
    expect(reads({ a: 2n ** 60n, b: 1 }, { a: 2n ** 60n, b: 0 }).verdict).toBe('invalid');
  });

  it('is inconclusive about floating-point rounding, and about a single read', () => {
    expect(reads({ a: 0.1, b: 0.2 }, { a: 0.1 + 0.2, b: 0 }).reason).toContain('floating-point rounding');
    expect(reads({ a: 1 }).reason).toContain('nothing was compared');
  });

  it('refuses rows that it cannot read', () => {
    const rows = [5, 0].map((balance, id) => ({ 'accounts/id': id, 'accounts/balance': balance }));
    expect(
      reads(rows, [
        [0, 2],
        [1, 3],
      ]).verdict,
    ).toBe('valid');
    expect(() => reads([{ id: 1, cents: 5 }])).toThrow('or rows like');
  });
});
