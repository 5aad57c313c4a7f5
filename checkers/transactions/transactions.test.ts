import { describe, expect, it } from 'vitest';
import { type Checker, consistencyLevels, type HistoryEvent, type Plan, parseConsistency } from '../../src/core/index.ts';
import { conclude, infer } from './check.ts';
import { bank, listAppend, rwRegister } from './index.ts';
import { checkTransactions, implies, type TransactionEvent, type TransactionOptions } from './library.ts';
import { drawsOf, eventsOf, randomHistory, stored } from './test-support/histories.ts';

/** Transactions like `x+1 y=2 z?1,2`: append, write, read. Each runs alone, in a client of its own unless it begins with `0:`. */
function serial(model: string, ...transactions: string[]): TransactionEvent[] {
  return transactions.flatMap((text, i) => {
    const [, process = i + 100, type = 'ok', rest = ''] = /^(?:(\d+): )?(?:(fail|info) )?(.*)$/.exec(text) ?? [];
    const steps = rest.split(' ').map((step) => {
      const [, key, sign, value = ''] = /^(\w+)([+=?])(.*)$/.exec(step) ?? [];
      const values = value === '' ? [] : value.split(',').map(Number);
      if (sign !== '?') return [sign === '+' ? 'append' : 'w', key, values[0]];
      return ['r', key, model === 'list-append' ? values : (values[0] ?? null)];
    });
    const invoked = steps.map(([f, key, value]) => [f, key, f === 'r' ? null : value]);
    return [
      { process: Number(process), type: 'invoke', f: 'txn', value: invoked },
      { process: Number(process), type, f: 'txn', value: steps },
    ] as TransactionEvent[];
  });
}

const lists = (consistency: string, ...transactions: string[]) =>
  checkTransactions(serial('list-append', ...transactions), { model: 'list-append', consistency });
const registers = (consistency: string, ...transactions: string[]) =>
  checkTransactions(serial('rw-register', ...transactions), { model: 'rw-register', consistency });

describe('each anomaly is named at the weakest level that forbids it', () => {
  it.each([
    ['unwritten-value', 'read-uncommitted', undefined, ['x+1', 'x?1,7']],
    ['duplicate-elements', 'read-uncommitted', undefined, ['x+1', 'x?1,1']],
    ['cyclic-versions', 'read-uncommitted', undefined, ['x+1 x+2', 'x?2,1']],
    ['G0', 'read-uncommitted', undefined, ['x+1 y+1', 'x+2 y+2', 'x?1,2 y?2,1']],
    ['G0', 'read-committed', 'strong-read-uncommitted', ['info x+1 y+1', 'x+2 y+2', 'x?1,2 y?2,1']],
    ['G0-process', 'strong-session-read-uncommitted', 'serializable', ['0: x+1', '0: x+2', 'x?2,1']],
    ['G0-realtime', 'strong-read-uncommitted', 'strong-session-serializable', ['x+1', 'x+2', 'x?2,1']],
    ['G1a', 'read-committed', 'read-uncommitted', ['fail x+1', 'y+1 x?1']],
    ['dirty-update', 'read-committed', 'read-uncommitted', ['fail x+1', 'info x+2', 'x+3', 'x?1,2,3']],
    ['G1b', 'read-committed', 'read-uncommitted', ['x+1 x+2', 'x?1']],
    ['G1c', 'read-committed', 'read-uncommitted', ['x+1 y?1', 'y+1 x?1']],
    ['future-read', 'read-committed', 'read-uncommitted', ['x?1,2 x+1', 'x+2']],
    ['incompatible-order', 'read-committed', 'read-uncommitted', ['x+1', 'x+2', 'x?1', 'x?2']],
    ['internal', 'read-committed', 'read-uncommitted', ['x+1 x?']],
    ['internal', 'read-atomic', 'monotonic-atomic-view', ['x+1', 'x? x?1']],
    ['non-monotonic-read', 'monotonic-atomic-view', 'read-committed', ['x+1 y+1', 'x?1 y?']],
    ['fractured-read', 'read-atomic', 'monotonic-atomic-view', ['x+1 y+1', 'y? x?1']],
    ['fractured-read-process', 'biswas-enea-read-atomic', 'serializable', ['0: x+1', '0: x?']],
    ['causality-violation', 'causal-cerone', 'read-atomic', ['x+1', 'x?1 y+1', 'y?1 x?']],
    ['causality-violation-process', 'causal', 'biswas-enea-read-atomic', ['0: x+1', '0: y+1', 'y?1 x?']],
    ['lost-update', 'cursor-stability', 'causal', ['x? x+1', 'x? x+2']],
    ['G-single-item', 'consistent-view', 'causal', ['x+1 y+1', 'y? x+2', 'x?1,2']],
    ['G-single-item-realtime', 'strong-snapshot-isolation', 'strong-session-serializable', ['x+1', 'x?']],
    ['G-nonadjacent-item', 'snapshot-isolation', 'parallel-snapshot-isolation', ['x+1', 'y+1', 'x?1 y?', 'x? y?1']],
    ['G2-item', 'repeatable-read', 'snapshot-isolation', ['x? y+1', 'y? x+1']],
  ])('%s at %s', (name, forbidding, allowing, transactions) => {
    expect(lists(forbidding, ...transactions)).toMatchObject({ verdict: 'invalid', anomalies: expect.arrayContaining([name]) });
    if (allowing !== undefined) expect(lists(allowing, ...transactions).verdict).toBe('valid');
  });
});

describe('an anomaly that needs the order of blind writes', () => {
  it.each([
    ['G2-item', 'serializable', 'snapshot-isolation', ['a=1 b=1', 'a?1 b=2', 'b?1 a=2']],
    ['G-single-item', 'update-atomic', 'cursor-stability', ['a? b=1 c=1', 'b? a=1 c=2']],
    ['G-single-item', 'consistent-view', 'update-atomic', ['a=1 c=1', 'b=1 c=2', 'a?1 b?', 'b?1 a?']],
    [
      'G-nonadjacent-item',
      'snapshot-isolation',
      'parallel-snapshot-isolation',
      ['a=1 b=1 c=1', 'c?1 a=2', 'c?1 b=2', 'a?2 b?1', 'a?1 b?2'],
    ],
    ['lost-update', 'cursor-stability', 'monotonic-atomic-view', ['a=1 b=1', 'b?1 a=2 c=1', 'a?1 c?1 a=3']],
  ])('is %s at %s', (name, forbidding, allowing, transactions) => {
    expect(registers(forbidding, ...transactions)).toMatchObject({ verdict: 'invalid', anomalies: expect.arrayContaining([name]) });
    expect(registers(allowing, ...transactions)).toMatchObject({ verdict: 'valid', isComplete: true });
  });

  it('is found in lists whose last appends nobody read, and a blind append can be lost to a cursor', () => {
    expect(lists('snapshot-isolation', 'a? b+1 c+1', 'b? a+1 c+2')).toMatchObject({ anomalies: ['G-single-item'], allowed: [] });
    expect(lists('snapshot-isolation', 'a? b+1 c+1', 'b? a+1 d+2')).toMatchObject({
      verdict: 'valid',
      allowed: ['G2-item', 'G-single-item-realtime'],
    });
    expect(lists('cursor-stability', 'a+1', 'a? a+2', 'a?1,2').anomalies).toEqual(['lost-update']);
  });

  it('is explained by cases, on the transactions that it needs', () => {
    const [finding] = registers('snapshot-isolation', 'z=1', 'a? b=1 c=1 z?1', 'z?1 z=2', 'b? a=1 c=2').findings;
    expect(finding?.evidence).toMatchObject({
      transactions: [{ name: 'T2' }, { name: 'T6' }],
      edges: [],
      cases: [
        { label: '1', assumption: 'Suppose that T2 wrote c before T6 did.', edges: [{ kind: 'ww' }, { kind: 'rw' }] },
        { label: '2', assumption: 'Otherwise, T6 wrote c before T2 did.', edges: [{ kind: 'rw' }, { kind: 'ww' }] },
      ],
    });
  });

  it('says which other levels were left open', () => {
    const events = serial('rw-register', 'x=1', 'x?1');
    expect(checkTransactions(events, { model: 'rw-register', consistency: 'read-committed', budgetMs: 0 })).toMatchObject({
      verdict: 'valid',
      notes: [expect.stringContaining('The check of strict-serializable ended early')],
    });
  });
});

describe('a result', () => {
  it('has the cycle from step to step, and the levels on both sides', () => {
    const result = lists('serializable', 'x? y+1', 'y? x+1');
    expect(result).toMatchObject({
      reason: 'not serializable: G2-item',
      notRefuted: expect.arrayContaining(['strong-session-snapshot-isolation']),
    });
    expect(result.refuted).toContain('repeatable-read');
    expect(result.findings[0]?.evidence).toMatchObject({
      kind: 'G2-item',
      commonName: 'write skew',
      isCycle: true,
      edges: [
        {
          kind: 'rw',
          from: { transaction: 0, step: 0 },
          to: { transaction: 1, step: 1 },
          sentence: "T0 read x = [], and so missed T2's append of 1.",
        },
        { kind: 'rw', from: { transaction: 1, step: 0 }, to: { transaction: 0, step: 1 } },
      ],
    });
  });

  it('is unknown if nothing was read, or nothing was written', () => {
    expect(lists('serializable', 'x+1', 'info x?').verdict).toBe('unknown');
    expect(lists('serializable', 'fail x+1', 'x?').verdict).toBe('unknown');
  });

  it('lets a transaction of unknown outcome commit late or never', () => {
    expect(lists('strict-serializable', '0: info x+1 y?7', '0: x?', '0: x?1', 'info x+2', 'x?1').verdict).toBe('valid');
    expect(lists('serializable', 'info x+1 y+1', 'x?1 y?').anomalies).toEqual(['G-single-item']);
  });

  it('orders the values of a register only as far as the level promises', () => {
    expect(registers('serializable', '0: x=1', '0: x=2', '0: x?1').verdict).toBe('valid');
    expect(registers('strong-session-serializable', '0: x=1', '0: x=2', '0: x?1').anomalies).toContain('cyclic-versions');
    expect(registers('strong-session-serializable', 'x=1', 'x=2', 'x?1').verdict).toBe('valid');
    expect(registers('strict-serializable', 'x=1', 'x=2', 'x?1').anomalies).toContain('G-single-item-realtime');
  });
});

describe('large histories', () => {
  const range = (count: number) => Array.from({ length: count }, (_, i) => i);
  const inferred = (level: 'serializable' | 'snapshot-isolation' | 'consistent-view', transactions: string[]) =>
    infer(stored(serial('list-append', ...transactions), 'list-append'), level);

  it('finds a cycle of 20,000 transactions, and shows its beginning', () => {
    const count = 20_000;
    const ring = range(count).map((i) => `k${i}? k${(i + 1) % count}+1`);
    const { anomalies, findings, notRefuted } = conclude(inferred('serializable', ring));
    expect(anomalies).toEqual(['G2-item']);
    expect(notRefuted).toContain('strong-session-snapshot-isolation');
    expect(findings[0]?.evidence).toMatchObject({ isCycle: false, conclusion: expect.stringMatching(/^19900 more dependencies/) });
  });

  it('connects many readers with many unread appends by few edges, and no transaction with itself', () => {
    const readers = range(1000).map(() => 'x?');
    const writers = range(1000).map((i) => `x+${i}`);
    const inference = inferred('serializable', [...readers, ...writers.slice(0, 500), 'x? x+5000', ...writers.slice(500)]);
    expect(inference.graph.target.length).toBeLessThan(15_000);
    expect(conclude(inference).verdict).toBe('valid');
    for (const writer of [0, 999]) {
      const skewed = writers.with(writer, `y? x+${writer}`);
      const history = [...readers, ...skewed.slice(0, 500), 'x? x+5000 y+1', ...skewed.slice(500)];
      expect(conclude(inferred('serializable', history)).anomalies).toEqual(['G-single-item', 'G2-item']);
    }
  });

  it('finds the only read skew behind more long forks than the search for witnesses looks at', () => {
    const writers = range(100).map((i) => `k${i}+1`);
    const readers = range(100).map((i) =>
      range(100)
        .map((key) => `k${key}?${key === i ? 1 : ''}`)
        .join(' '),
    );
    expect(conclude(inferred('consistent-view', [...writers, ...readers])).verdict).toBe('valid');
    expect(conclude(inferred('consistent-view', [...writers, ...readers, 'x+1 y+1', 'y? x+2', 'x?1,2'])).anomalies).toEqual([
      'G-single-item',
    ]);
  });
});

describe('minimize', () => {
  it.each(['list-append', 'rw-register'] as const)('leaves a smaller history of %s with the same anomaly', (model) => {
    let minimized = 0;
    for (let seed = 1; seed <= 300; seed += 1) {
      const events = eventsOf(randomHistory(drawsOf(seed), model === 'list-append', true));
      const { verdict, anomalies = [], minimum } = checkTransactions(events, { model, minimize: true });
      expect(minimum !== undefined).toBe(verdict === 'invalid');
      if (minimum === undefined) continue;
      expect(checkTransactions(minimum.events, { model }).anomalies, `seed ${seed}`).toContain(anomalies[0]);
      if (minimum.events.length < events.length) minimized += 1;
    }
    expect(minimized).toBeGreaterThan(50);
  });

  it('removes other transactions, steps and values', () => {
    const events = serial('list-append', 'x+1 z+1', 'z?1 x?1 y+1', 'y? x+2 z?1', 'x?1,2 y?1');
    const { minimum } = checkTransactions(events, { model: 'list-append', consistency: 'serializable', minimize: true });
    expect(minimum?.text.slice(1)).toEqual([
      '  T2 (process 101, ok, event 3): read x = [], append 1 to y',
      '  T4 (process 102, ok, event 5): read y = [], append 2 to x',
    ]);
  });
});

describe('input', () => {
  const invoke = (value: unknown) => ({ process: 0, type: 'invoke', value });
  const ok = (value: unknown) => ({ process: 0, type: 'ok', value });

  it.each<[object[], RegExp, Partial<TransactionOptions>?]>([
    [serial('list-append', 'fail x+1', 'x+1'), /^event 2: .* got 1 for key "x" again, after event 0/],
    [[invoke([['w', 'x', 1]])], /^event 0: .* a step of the model rw-register/],
    [[invoke([['append', 'x', null]])], /differ from the initial one/],
    [[invoke([['w', 'x', 0]])], /differ from the initial one/, { model: 'rw-register', init: 0 }],
    [[invoke([['r', null, null]])], /expected a key/],
    [[invoke(5)], /list of steps/],
    [[invoke([['r', 'x', null]]), ok([['r', 'x', 3]])], /^event 1: .* a list or null/],
    [[invoke([['r', 'x', null]]), ok([['r', 'y', []]])], /steps that were invoked in event 0/],
    [[invoke([['r', 'x', null]]), ok(null)], /steps that were invoked/],
    [[invoke([['append', 'x', 1]]), ok([['append', 'x', 2]])], /steps that were invoked/],
    [[invoke([]), ok([]), ok([])], /^event 2: .*no open operation/],
    [[], /expected one of read-uncommitted/, { consistency: 'eventual' }],
    [[], /lists start empty/, { init: [1] }],
  ])('is refused, case %#', (events, message, options) => {
    expect(() => checkTransactions(events, { model: 'list-append', ...options })).toThrow(message);
  });

  it('may leave out the value of a read of nil, as Elle does', () => {
    const steps = [
      ['r', 'x'],
      ['append', 'x', 1],
    ];
    const events = [invoke(steps), ok(steps), invoke([['r', 'x']]), ok([['r', 'x']])];
    expect(checkTransactions(events, { model: 'list-append', consistency: 'serializable' }).verdict).toBe('valid');
    expect(checkTransactions(events, { model: 'list-append' }).anomalies).toEqual(['G-single-item-process']);
  });

  it('may have any JSON as keys and values', () => {
    const written = [{ a: 1, b: 2 }, '1', 1, -1, 1.5, 2n ** 60n, 2n ** 60n + 1n];
    const events = (read: unknown[]) => [
      ...[invoke, ok].map((event) => event(written.map((value) => ['append', ['t', 1], value]))),
      invoke([['r', ['t', 1]]]),
      ok([['r', ['t', 1], read]]),
    ];
    expect(checkTransactions(events(written.with(0, { b: 2, a: 1 })), { model: 'list-append' }).verdict).toBe('valid');
    expect(checkTransactions(events(written.with(3, '-1')), { model: 'list-append' }).anomalies).toContain('unwritten-value');
  });

  it('may have an initial value, independent keys, or the reads of a long fork alone', () => {
    const zero = serial('rw-register', 'x?0 x=1', 'x?1');
    expect([null, 0].map((init) => checkTransactions(zero, { model: 'rw-register', init }).verdict)).toEqual(['invalid', 'valid']);
    const pairs = ['a', 'b'].flatMap((key) => serial('rw-register', 'x? x=1').map((event) => ({ ...event, value: [key, event.value] })));
    expect(checkTransactions(pairs, { model: 'rw-register', independent: true }).verdict).toBe('valid');
    const reads = (...transactions: string[]) => serial('rw-register', ...transactions).map(({ type, value }) => ({ type, value }));
    expect(checkTransactions(reads('x?1 y?', 'x? y?1'), { model: 'long-fork' }).anomalies).toEqual(['G-nonadjacent-item']);
    expect(checkTransactions(reads('x?1 y?1', 'x? y?1'), { model: 'long-fork' }).verdict).toBe('valid');
  });

  it('is inconclusive if its lines and its times give different verdicts', () => {
    const events = serial('list-append', 'x+1', 'x?').map((event, i) => ({ ...event, time: [30e9, 40e9, 10e9, 20e9][i] }));
    const verdicts = [undefined, 'lines', 'time'].map(
      (order) => checkTransactions(events, { model: 'list-append', order } as TransactionOptions).verdict,
    );
    expect(verdicts).toEqual(['unknown', 'invalid', 'valid']);
  });
});

describe('in a run', () => {
  const finalReads = { process: 'nemesis', type: 'info', f: 'phase', value: { name: 'final-reads' } };
  function run(checker: Checker, consistency: string | undefined, events: readonly object[], checkerBudgetMs = 1000) {
    const plan = { workload: { consistency }, world: 'simulated', limits: { checkerBudgetMs, checkerMemoryBytes: 2 ** 30 } } as Plan;
    const session = checker.open({ plan, model: undefined, traced: false, found: () => {} });
    for (const [index, event] of events.entries()) session.history({ ...event, index, time: index } as HistoryEvent);
    return session.finish();
  }

  it('takes the level from the plan', () => {
    const stale = serial('list-append', 'x+1', 'x?');
    expect(run(listAppend, undefined, stale)).toMatchObject({
      verdict: 'invalid',
      findings: [{ rule: 'g-single-item', events: [0, 1, 2, 3] }],
    });
    expect(run(listAppend, 'serializable', stale)).toMatchObject({ verdict: 'valid', data: { allowed: ['G-single-item-realtime'] } });
  });

  it('counts its budget in steps if it is simulated, and stores no order', () => {
    const events = serial('rw-register', ...Array.from({ length: 2000 }, (_, i) => `x=${i}`), 'x?1999');
    expect(run(rwRegister, undefined, events, 1)).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('checkerBudget') });
    const { verdict, data } = run(rwRegister, undefined, events, 20);
    expect([verdict, Object.keys(data as object).includes('commitOrder')]).toEqual(['valid', false]);
  });

  it('reports a committed write that all final reads lack, at any level', () => {
    const history = (model: string, before: string[], after: string[]) => [
      ...serial(model, ...before),
      finalReads,
      ...serial(model, ...after),
    ];
    const rulesOf = (checker: Checker, before: string[], after: string[]) =>
      run(checker, 'read-uncommitted', history(checker.name, before, after)).findings.map(({ rule }) => rule);
    expect(rulesOf(listAppend, ['x+1', 'x+2', 'x?1,2'], ['x?1'])).toEqual(['acknowledged-write-lost']);
    expect(rulesOf(listAppend, ['x+1', 'x+2', 'info x+3', 'y+1'], ['x?1', 'x?1,2'])).toEqual([]);
    expect(rulesOf(rwRegister, ['x=1'], ['x?'])).toEqual(['acknowledged-write-lost']);
    expect(rulesOf(rwRegister, ['x=1', 'x=2'], ['x?2'])).toEqual([]);
  });

  it("does not blame the system for the workload's mistake", () => {
    expect(run(listAppend, undefined, serial('list-append', 'x+1', 'x+1', 'x?1,1'))).toMatchObject({
      verdict: 'unknown',
      reason: expect.stringMatching(/^event 2 breaks the rules/),
    });
  });

  it('expects a bank to hold nothing in all, if the level promises it', () => {
    expect(run(bank, undefined, balances({ a: 0, b: 0 }, { a: -4, b: 4 })).verdict).toBe('valid');
    expect(run(bank, 'snapshot-isolation', balances({ a: 0, b: 4 })).findings).toMatchObject([{ rule: 'wrong-total' }]);
    expect(run(bank, 'read-committed', balances({ a: 0, b: 4 }))).toMatchObject({ verdict: 'unknown', findings: [] });
  });
});

function balances(...reads: unknown[]): object[] {
  return reads.flatMap((value) => [
    { process: 0, type: 'invoke', f: 'read', value: null },
    { process: 0, type: 'ok', f: 'read', value },
  ]);
}

it.each<[unknown[], string[], Partial<TransactionOptions>?]>([
  [[{}, { a: 6, b: 4 }, { b: 10, a: 0 }], []],
  [
    [
      { a: 0.1, b: 0.2 },
      { a: 0.3, b: 0 },
    ],
    [],
  ],
  [
    [
      { a: 6, b: 4 },
      { a: 6, b: 5 },
    ],
    ['wrong-total'],
  ],
  [[{ a: 6, b: 4 }], ['wrong-total'], { init: 100 }],
  [[{ a: 11, b: -1 }], ['negative-balance']],
  [
    [
      { a: 10, b: 0 },
      { a: 11, b: -1 },
    ],
    [],
    { allowNegativeBalances: true, init: 10 },
  ],
  [[{ a: 10, b: 0 }, { a: 10 }], ['wrong-accounts']],
  [[{ a: 10, b: null }], ['wrong-accounts']],
])('a bank with the reads %j breaks %j', (reads, rules, options) => {
  const { verdict, findings } = checkTransactions(balances(...reads), { model: 'bank', ...options });
  expect([verdict, findings.map(({ rule }) => rule)]).toEqual([rules.length === 0 ? 'valid' : 'invalid', rules]);
});

it('levels have other spellings, and are listed from weak to strong', () => {
  expect(['REPEATABLE READ', ':strong-serializable', 'PL-2'].map((name) => parseConsistency(name, 'level'))).toEqual([
    'repeatable-read',
    'strict-serializable',
    'read-committed',
  ]);
  expect(consistencyLevels.flatMap((level, i) => consistencyLevels.slice(i + 1).filter((later) => implies(level, later)))).toEqual([]);
});
