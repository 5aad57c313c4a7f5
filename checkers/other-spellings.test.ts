/** Histories that are not spelled as ours are. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { checkHistoryFile, checkRecords, type HistoryFileOptions } from './index.ts';

type Call = readonly [f: string, argument: unknown, answer?: unknown, fields?: object, ending?: object];

const eventsOf = (calls: readonly Call[]): object[] =>
  calls.flatMap(([f, value, answer = value, fields, ending], process) => [
    { process, type: 'invoke', f, value, ...fields },
    { process, type: 'ok', f, value: answer, ...fields, ...ending },
  ]);
const check = (model: string, calls: readonly Call[], options?: HistoryFileOptions) => checkRecords(eventsOf(calls), model, options);
const rulesOf = (...args: Parameters<typeof check>) => check(...args).findings.map(({ rule }) => rule);

const folder = mkdtempSync(join(tmpdir(), 'faultline-vocabulary-'));
afterAll(() => rmSync(folder, { recursive: true }));

function checkText(model: string, text: string, options?: HistoryFileOptions) {
  writeFileSync(join(folder, 'history'), text);
  return checkHistoryFile(join(folder, 'history'), model, options);
}

const final = { final: true };
const transfer: Call = ['transfer', { from: 0, to: 1, amount: 5 }];
const balances: Call = ['read', null, { 0: 45, 1: 55 }];

it('a set that ends under load shows a loss only in a read that is marked as final', () => {
  const withRead = (seen: number[], mark: object = {}) =>
    check('set-full', [
      ['add', 7],
      ['read', null, seen, mark],
      ['add', 8],
    ]);
  expect(withRead([7]).verdict).toBe('valid');
  expect(withRead([])).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('is not marked as final') });
  expect(withRead([], final).verdict).toBe('invalid');
});

it('cells that may be one number hide no violation that does not depend on them', () => {
  const endingWith = (seen: string) => checkText('register', `op,value,start,end\nwrite,2.0,1,2\nwrite,2,3,4\nread,${seen},5,6\n`);
  expect(endingWith('2').verdict).toBe('valid');
  expect(endingWith('2.0')).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('write each number in one way') });
  expect(endingWith('3').verdict).toBe('invalid');
});

describe('an unknown operation', () => {
  const audit: Call[] = [transfer, balances, ['audit', null, { 0: 45, 1: 5 }]];

  it('is refused if it carries data, until it is mapped or skipped', () => {
    expect(() => check('bank', audit, { init: 100 })).toThrow(/transfer, read, got "audit"; --operation audit=NAME/);
    expect(rulesOf('bank', audit, { init: 100, operations: { audit: 'read' } })).toEqual(['wrong-total']);
    expect(check('bank', audit, { init: 100, operations: { audit: '' } })).toMatchObject({ verdict: 'valid', warnings: [] });
  });

  it('is skipped with a warning otherwise, unless it may explain a violation', () => {
    const cleared = (answer: number[]): Call[] => [
      ['add', 1],
      ['clear', null],
      ['read', null, answer],
    ];
    for (const model of ['set', 'set-full']) {
      expect(check(model, cleared([1]))).toMatchObject({ verdict: 'valid', warnings: [expect.stringContaining('"clear"')] });
      expect(() => check(model, cleared([]))).toThrow('the history is invalid without it');
    }
    expect(rulesOf('bank', [['setup', null], transfer, balances], { init: 99 })).toEqual(['wrong-total']);
  });

  it('carries data in the fields that only it has', () => {
    const calls = (fields: object): Call[] => [['deposit', null, null, { amount: 5 }], ['transfer', transfer[1], true, fields], balances];
    expect(() => check('bank', calls({}), { init: 100 })).toThrow('has no operation "deposit"');
    expect(check('bank', calls({}), { init: 100, skipFields: ['amount'] }).verdict).toBe('valid');
    expect(check('bank', calls({ amount: 5 }), { init: 100 }).verdict).toBe('valid');
  });
});

describe('an unknown field', () => {
  it('is refused if it contradicts the result, until it has a role or is skipped', () => {
    const calls: Call[] = [
      ['put', 7, 7, { key: 'a' }, { revision: 2 }],
      ['watch', { from: 1 }, { events: [[2, 'a', 7]] }, final],
    ];
    expect(() => check('watch', calls)).toThrow('2 in the field "revision"');
    expect(check('watch', calls, { fields: { output: 'revision' } }).verdict).toBe('valid');
    expect(check('watch', calls, { skipFields: ['revision'] }).verdict).toBe('invalid');
  });

  it.each<[string, Call]>([
    ['progress', ['watch', { from: 1 }, { events: [], progress: 4 }]],
    ['pattern', ['watch', { from: 1 }, { events: [] }, { pattern: 'a*' }]],
    ['prefix', ['delete', null, 3, { key: 'a', prefix: true }]],
  ])('such as %s is named, and refused by strict', (name, call) => {
    expect(check('watch', [call]).warnings).toEqual([expect.stringContaining(`the fields "${name}" are ignored`)]);
    expect(() => check('watch', [call], { strict: true })).toThrow(`"${name}"`);
  });
});

describe.each([
  ['counter', 0],
  ['counter', 2 ** 23],
  ['g-counter', 2 ** 20],
])('in a file of %s with %i further bytes', (model, bytes) => {
  const checkWith = (ending: object, options?: HistoryFileOptions, read: object = {}) => {
    const events = eventsOf([
      ['add', 1, 1, { key: 'k' }, ending],
      ['read', null, 1, { key: 'k' }],
      ['read', null, 1, { key: 'k', ...final }, read],
    ]);
    const nemesis = { process: 'nemesis', type: 'info', f: 'start', value: 'x'.repeat(bytes) };
    return checkText(model, [...events, nemesis].map((event) => `${JSON.stringify(event)}\n`).join(''), options);
  };

  it.each(Object.entries({ error: 'timeout', exception: 'Refused', success: false, committed: false, aborted: true }))(
    'an ok with %s: %j is refused, until the field is skipped',
    (name, value) => {
      expect(() => checkWith({ [name]: value })).toThrow(`--skip-field ${name} if it did succeed`);
      expect(checkWith({ [name]: value }, { skipFields: [name] })).toMatchObject({ verdict: 'valid', warnings: [] });
    },
  );

  it('an ok may say that it has no error', () => {
    expect(checkWith({ error: '', exception: null, success: true })).toMatchObject({ verdict: 'valid', warnings: [] });
  });

  it('the result of an add gets a warning', () => {
    expect(checkWith({ value: 7 }).warnings).toEqual([expect.stringContaining('results of "add" are ignored, such as 7 in line 2')]);
    expect(checkWith({ value: true }).warnings).toEqual([]);
  });

  it.runIf(model === 'counter')('a read that failed because it found nothing gets a warning', () => {
    expect(checkWith({}, {}, { type: 'fail', error: 'key not found' }).warnings).toEqual([expect.stringContaining('"key not found"')]);
  });
});

it.each(['set', 'set-full'])('an add with the result "rejected" proves no loss in %s', (model) => {
  const calls = (...elements: number[]): Call[] => [
    ['add', 1],
    ['add', 2, 'rejected'],
    ['read', null, elements],
  ];
  expect([check(model, calls(1, 2)).verdict, check(model, calls(2)).verdict]).toEqual(['valid', 'invalid']);
  expect(() => check(model, calls(1))).toThrow('event 3: the ok of add has the result "rejected"');
});

describe('a queue', () => {
  const failed = (ending: object, fields: object = {}): Call => ['dequeue', null, null, fields, { type: 'fail', ...ending }];
  const endingWith = (last: Call, options?: HistoryFileOptions) => check('total-queue', [['enqueue', 1], last], options);

  it('is not empty if a dequeue has its error in another field', () => {
    for (const name of ['exception', 'error_message', 'cause']) {
      expect(endingWith(failed({ [name]: 'refused' }))).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('"refused"') });
      expect(endingWith(failed({ [name]: 'refused' }), { skipFields: [name] }).verdict).toBe('invalid');
    }
    expect(endingWith(failed({ reason: 'empty' }))).toMatchObject({ verdict: 'invalid', warnings: [] });
    expect(endingWith(failed({ latency: 3 }, { zone: 'a' })).verdict).toBe('invalid');
  });

  it('that is checked for linearizability warns of a failure that says empty', () => {
    const warningsWith = (error: string) => check('queue', [['enqueue', 1], failed({ error }), ['dequeue', null, 1]]).warnings;
    expect(warningsWith('empty')).toEqual([expect.stringContaining('record it as an ok with the value null')]);
    expect(warningsWith('refused')).toEqual([]);
  });

  it('says what to record, and calls no element lost that may be left', () => {
    const left = endingWith(failed({ type: 'info', error: 'empty' }));
    expect(left.reason).toContain('give it the type fail');
    expect(left.data?.['summary']).toEqual([expect.stringContaining('0 lost, 1 not dequeued')]);
    expect(endingWith(['dequeue', null, [2]]).findings[0]?.message).toContain('No enqueued element has this form');
  });

  it('lists the elements and dequeues that a loss counts', () => {
    const calls: Call[] = [['enqueue', 1], ['enqueue', 2], failed({ type: 'info' }), ['dequeue', null]];
    expect(check('total-queue', calls).findings[0]?.evidence).toMatchObject({ operations: [0, 2, 4, 6].map((invoke) => ({ invoke })) });
  });
});

it('a log names partitions beside its keys, and refuses the offset -1', () => {
  const send = (offset: number, fields: object = {}): Call => ['send', [['send', 't', offset]], [['send', 't', [offset, offset]]], fields];
  expect(check('kafka', [send(0, { partition: 0 }), send(1, { partition: 1 })]).reading?.unread.fields).toEqual(['partition']);
  expect(check('kafka', [send(0, { topic: 't' }), send(1, { topic: 't' })]).warnings).toEqual([expect.stringContaining('"topic"')]);
  expect(() => check('kafka', [send(-1)])).toThrow('or null if it is not known');
});

it('a queue is empty only by a documented error, or by one that the user names', () => {
  const verdictWith = (error: string, options?: HistoryFileOptions) =>
    check(
      'total-queue',
      [
        ['enqueue', 1],
        ['dequeue', null, null, {}, { type: 'fail', error }],
      ],
      options,
    ).verdict;
  expect(['exhausted', 'QUEUE_EMPTY', 'pool exhausted', 'empty reply'].map((error) => verdictWith(error))).toEqual([
    'invalid',
    'invalid',
    'unknown',
    'unknown',
  ]);
  expect(verdictWith('no jobs', { emptyErrors: ['no jobs'] })).toBe('invalid');
});

describe('a bank', () => {
  it('has every account in a read that follows a transfer', () => {
    const empty: Call = ['read', null, {}];
    expect(check('bank', [empty, transfer, balances], { init: 100 }).verdict).toBe('valid');
    expect(rulesOf('bank', [transfer, empty, balances], { init: 100 })).toEqual(['wrong-accounts']);
    expect(rulesOf('bank', [transfer, ['read', null, { 0: 100 }]], { init: 100 })).toEqual(['wrong-accounts']);
    expect(rulesOf('bank', [transfer, balances], { init: { 0: 50, 1: 50, 2: 0 } })).toEqual(['wrong-accounts']);
    expect(check('bank', [transfer, ['read', null, { a0: 45, a1: 55 }]], { init: 100 }).verdict).toBe('valid');
  });

  it.each([[{ 0: 50, 1: 50 }], [[50, 50]]])('without a read after a transfer is unknown, with the reads %j', (init) => {
    const read: Call = ['read', null, init];
    expect(check('bank', [read, read], { init }).reason).toContain('no transfer succeeded');
    expect(check('bank', [read, read, transfer], { init }).reason).toContain('before a transfer began');
  });

  it('says if the balances changed although every transfer failed', () => {
    const failed: Call = ['transfer', transfer[1], transfer[1], {}, { type: 'fail' }];
    expect(check('bank', [['read', null, { 0: 50, 1: 50 }], failed, balances]).reason).toContain('yet the balances changed');
  });

  it('refuses a read that asks for some accounts', () => {
    expect(() => check('bank', [['read', 0, { 0: 50 }], transfer, balances])).toThrow('a read of all accounts');
    expect(check('bank', [transfer, ['read', 'all', balances[2]], balances]).verdict).toBe('valid');
  });

  it.each([[{ 0: 50, 1: 50 }], [[50, 50]]])('in which every transfer failed is unknown, with the reads %j', (init) => {
    const failed: Call = ['transfer', transfer[1], transfer[1], {}, { type: 'fail' }];
    expect(check('bank', [failed, ['read', null, init]], { init })).toMatchObject({
      verdict: 'unknown',
      reason: expect.stringContaining('no transfer'),
    });
  });
});

describe('a watch', () => {
  const all = [
    [2, 'a/1', 'x'],
    [3, 'b', 'y'],
    [4, 'a/2', 'z'],
  ] as const;
  const puts = all.map(([revision, key, value]): Call => ['put', value, revision, { key }]);

  it.each([
    [{ prefix: 'a/' }, {}],
    [{}, { prefix: 'a/' }],
    [{ prefix: true }, { key: 'a/' }],
  ])('may be for a prefix: %j, beside it %j', (inside, beside) => {
    const watch = (...events: unknown[]): Call[] => [...puts, ['watch', { from: 1, ...inside }, { events }, { ...beside, ...final }]];
    expect(check('watch', watch(all[0], all[2]))).toMatchObject({ verdict: 'valid', warnings: [] });
    expect(rulesOf('watch', watch(all[2]))).toEqual(['missed-event']);
    expect(rulesOf('watch', watch(...all))).toEqual(['unexpected-event']);
  });

  it('says what its argument and its final mark are', () => {
    expect(() => check('watch', [['watch', 1, { events: [] }]])).toThrow('{"from": revision}');
    expect(check('watch', [...puts, ['watch', { from: 1 }, { events: all }]]).reason).toContain('no watch is marked as final');
  });

  it('lists the delete that denies an event', () => {
    const calls: Call[] = [
      ['delete', null, null, { key: 'a' }],
      ['watch', { from: 1 }, { events: [[2, 'a', null]] }],
    ];
    expect(check('watch', calls).findings[0]?.message).toContain('delete a = null, so it changed nothing');
  });

  it('may have keys that are numbers', () => {
    const calls: Call[] = [
      ['put', 'x', 2, { key: 1 }],
      ['watch', { from: 1, key: 1 }, { events: [[2, 1, 'x']] }, final],
    ];
    expect(check('watch', calls).verdict).toBe('valid');
  });
});

it('a listed offset of a log lies at most just behind the commits', () => {
  const listing = (offset: number): Call[] => [
    ['send', [['send', 'k', 'a']], [['send', 'k', [0, 'a']]]],
    ['poll', [['poll', { k: 0 }]], [['poll', { k: [[0, 'a']] }]]],
    ['commit-offsets', { k: 0 }],
    ['list-committed-offsets', ['k'], { k: offset }],
  ];
  expect([0, 1, 2].map((offset) => check('kafka', listing(offset)).verdict)).toEqual(['valid', 'valid', 'invalid']);
  const unseen: Call = ['send', [['send', 'k', 'b']], null, {}, { type: 'info' }];
  expect(check('kafka', [unseen, ...listing(2)]).verdict).toBe('unknown');
});

it.each(['9223372036854775807', '18446744073709551615', '9007199254740991', '"Infinity"'])('a return at %s is a timeout', (never) => {
  const text = `{"op":"write","value":1,"call":1,"return":2}\n{"op":"read","value":5,"call":3,"return":${never}}\n{"op":"read","value":1,"call":4,"return":5}\n`;
  expect(checkText('register', text).verdict).toBe('valid');
});

it('times have decimal commas in a table with semicolons', () => {
  const verdictAt = (start: string) => checkText('register', `op;value;start;end\nwrite;1;1;2,5\nread;;${start};3\n`).verdict;
  expect(['2,25', '2,75'].map(verdictAt)).toEqual(['valid', 'invalid']);
});

it('repeated indexes without times are not to be ordered by time', () => {
  expect(() =>
    checkText('register', '{"process":0,"type":"invoke","f":"read","index":1}\n{"process":0,"type":"ok","f":"read","value":1,"index":1}\n'),
  ).toThrow(/no times, so use --order lines/);
});

/** Whole operations, of which the last misses the second. */
const missedWrite = (fields: object): object[] =>
  [
    { op: 'write', value: 1 },
    { op: 'write', value: 2, ...fields },
    { op: 'read', value: 1 },
  ].map((record, i) => ({ start: 2 * i, end: 2 * i + 1, ...record }));

it('a whole operation without an error succeeded, however that is spelled', () => {
  for (const err of ['<nil>', 'None', 'OK', []]) expect(checkRecords(missedWrite({ err }), 'register').verdict).toBe('invalid');
  expect(checkRecords(missedWrite({ err: 'timeout' }), 'register').verdict).toBe('valid');
});

it('call and return times in different units are refused', () => {
  expect(() => checkRecords([{ op: 'write', value: 1, startMs: 1, endNs: 2e6 }], 'register')).toThrow('in one unit');
});

it('times that never change give no pass', () => {
  const writes = Array.from({ length: 21 }, (_, client) => ({ client, op: 'write', value: client, start: 0, end: 0 }));
  expect(checkRecords([...writes, { ...writes[0], client: 21, op: 'read' }], 'register').reason).toContain('all are 0');
});

it('the outcome error is refused with the two that it may mean', () => {
  expect(() => checkRecords([{ op: 'write', value: 1, start: 1, end: 2, status: 'error' }], 'register')).toThrow('or else "info"');
});

it.each(Object.entries({ code: 503, acked: false, nx: true }))(
  'a violation names the unread field %s, which strict refuses',
  (name, value) => {
    const records = missedWrite({ [name]: value });
    expect(checkRecords(records, 'register')).toMatchObject({ verdict: 'invalid', reading: { unread: { fields: [name] } } });
    expect(() => checkRecords(records, 'register', { strict: true })).toThrow(
      `event 1: --strict: the register model does not read the field "${name}"`,
    );
  },
);

function checkPadded(model: string, calls: readonly Call[], bytes: number, options?: HistoryFileOptions) {
  const nemesis = { process: 'nemesis', type: 'info', f: 'start', value: 'x'.repeat(bytes) };
  return checkText(model, [...eventsOf(calls), nemesis].map((event) => `${JSON.stringify(event)}\n`).join(''), options);
}

it.each([0, 2 ** 23])('a read that failed for a missing key gets a hint, with %i further bytes', (bytes) => {
  const stored: Call[] = [
    ['write', 1],
    ['read', null, 1],
  ];
  const missing: Call = ['read', null, null, {}, { type: 'fail', error: 'ErrNoKey' }];
  expect(checkPadded('register', [...stored, missing], bytes)).toMatchObject({
    verdict: 'valid',
    warnings: [expect.stringContaining('ErrNoKey')],
  });
  expect(checkPadded('register', [...stored, missing], bytes, { nil: 'nothing' }).warnings).toEqual([]);
});

describe('a history in which no write was tested is unknown', () => {
  const repeated = (round: (i: number) => Call[]): Call[] => Array.from({ length: 15 }, (_, i) => round(i + 1)).flat();

  it.each([0, 2 ** 23])('for a register, with %i further bytes', (bytes) => {
    const verdictOf = (calls: Call[]) => checkPadded('register', calls, bytes).verdict;
    const a = { key: 'a' };
    const b = { key: 'b' };
    const rounds = (type: string, read: object) =>
      repeated((i) => [
        ['write', i, i, a, { type }],
        ['read', null, null, read],
      ]);
    expect([rounds('fail', a), rounds('info', a), rounds('ok', b)].map(verdictOf)).toEqual(['unknown', 'unknown', 'unknown']);
    expect(verdictOf([...rounds('info', a), ['read', null, 3, a]])).toBe('valid');
  });

  it('for transactions', () => {
    const verdictOf = (calls: Call[]) => check('list-append', calls, { consistency: 'serializable' }).verdict;
    const blank = repeated((i) => [
      ['txn', [['append', 'x', i]]],
      ['txn', [['r', 'x', null]]],
    ]);
    expect(verdictOf(blank)).toBe('unknown');
    expect(verdictOf([...blank, ['txn', [['r', 'x', [1]]]]])).toBe('valid');
  });

  it('for a set whose last read failed', () => {
    const calls: Call[] = [['add', 0], ['read', null, [0]], ...repeated((i) => [['add', i]]), ['read', null, null, {}, { type: 'fail' }]];
    expect(check('set-full', calls)).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('never read') });
  });
});

it.each([0, 2 ** 23])('a deleted key may read like one that was never written, with %i further bytes', (bytes) => {
  const verdictOf = (seen: unknown) =>
    checkPadded(
      'kv',
      [
        ['put', 'a'],
        ['delete', null],
        ['get', null, seen],
      ],
      bytes,
      { init: '' },
    ).verdict;
  expect([null, '', 'a'].map(verdictOf)).toEqual(['valid', 'unknown', 'invalid']);
});

it('a broadcast that changes the form of its messages is invalid', () => {
  expect(
    check('broadcast', [
      ['broadcast', 4],
      ['read', null, ['4']],
    ]).verdict,
  ).toBe('invalid');
});

describe.each([0, 2 ** 23])('an unclear answer, with %i further bytes', (bytes) => {
  it('of a read with an error proves no loss', () => {
    const timedOut: Call = ['read', null, null, {}, { error: 'timeout' }];
    expect(() => checkPadded('register', [['write', 1], timedOut], bytes)).toThrow('expected an ok to report no failure');
    expect(checkPadded('register', [['write', 1], timedOut, ['read', null]], bytes).verdict).toBe('invalid');
  });

  it.each(['timeout', { Err: 'ErrWrongLeader' }])('of a write, %j, proves no loss', (result) => {
    const calls = (seen: number): Call[] => [
      ['write', 1],
      ['write', 2, result],
      ['read', null, seen],
    ];
    expect(() => checkPadded('register', calls(1), bytes)).toThrow('the ok of write has the result');
    expect([2, 3].map((seen) => checkPadded('register', calls(seen), bytes).verdict)).toEqual(['valid', 'invalid']);
  });
});

it('a named client whose first transaction has an unknown outcome is no nemesis', () => {
  const append = { process: 'alice', type: 'info', value: [['append', 'x', 1]] };
  expect(checkRecords([append, { process: 'bob', type: 'ok', value: [['r', 'x', [1]]] }], 'list-append').verdict).toBe('valid');
});
