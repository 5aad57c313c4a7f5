/** Short histories at the edges of the rules. */
import { describe, expect, it } from 'vitest';
import { checkOperations } from './test-support/records.ts';

type Call = readonly [f: string, argument: unknown, answer?: unknown, more?: { type?: string; [field: string]: unknown }];

/** One call after the other. */
function check(model: string, ...calls: Call[]) {
  const events = calls.flatMap(([f, value, answer = value, { type = 'ok', ...more } = {}]) => [
    { process: 0, f, ...more, type: 'invoke', value },
    { process: 0, f, ...more, type, value: answer },
  ]);
  return checkOperations(events, model, {});
}

function outcome(model: string, ...calls: Call[]): string {
  const { verdict, findings } = check(model, ...calls);
  return verdict === 'invalid' ? findings.map(({ rule }) => rule).join() : verdict;
}

const final = (node: string, answer: unknown, more = {}): Call => ['read', null, answer, { 'final?': true, node, ...more }];
const unknown = { type: 'info' };

it.each(['set-full', 'broadcast', 'g-counter', 'pn-counter', 'unique-ids', 'total-queue', 'kafka'])(
  '%s is unknown without operations',
  (model) => {
    expect(outcome(model)).toBe('unknown');
  },
);

describe('set-full', () => {
  it('needs the element in the final read of every node, and not only in the last one', () => {
    expect(outcome('set-full', ['add', 1], final('n1', []), final('n2', [1]))).toBe('missing-element');
    expect(outcome('set-full', ['add', 1], final('n1', []), final('n2', [1]), final('n1', [1]))).toBe('valid');
  });

  it('calls an element lost only if no final read has it, whichever came last', () => {
    const { findings, data } = check('set-full', ['add', 1], final('n1', [1]), final('n2', []));
    expect(findings.map(({ rule }) => rule)).toEqual(['missing-element']);
    expect(JSON.stringify(data)).toContain('1 missing on a node), 0 lost');
    expect(outcome('set-full', ['add', 1], final('n1', []), final('n2', []))).toBe('lost-element');
  });

  it('is unknown if a node has no successful final read, unless it refers readers to the leader', () => {
    expect(check('set-full', ['add', 1], final('n1', [1]), final('n2', null, { type: 'fail' })).reason).toBe(
      'no final read succeeded at n2',
    );
    expect(outcome('set-full', ['add', 1], final('n1', [1]), final('n2', null, { type: 'fail', error: 'not-leader' }))).toBe('valid');
  });

  it('is unknown if another node has answered the final read of a node', () => {
    const pair = (f: string, asked: string, node: string, value: unknown) => [
      { process: 0, f, type: 'invoke', value: f === 'add' ? value : null, node: asked, 'final?': f === 'read' },
      { process: 0, f, type: 'ok', value, node },
    ];
    const events = [...pair('add', 'n1', 'n1', 1), ...pair('read', 'n1', 'n1', [1]), ...pair('read', 'n2', 'n1', [1])];
    expect(checkOperations(events, 'set-full')).toMatchObject({ verdict: 'unknown', reason: 'no final read succeeded at n2' });
  });

  it('takes the last read for the final one only if none is marked', () => {
    expect(outcome('set-full', ['add', 1], ['read', null, []])).toBe('lost-element');
    expect(outcome('set-full', ['add', 1], ['read', null, []], final('n1', null, { type: 'fail' }))).toBe('unknown');
  });

  it('is unknown if the last read of a named node lacks an element, and is not marked as final', () => {
    expect(outcome('set-full', ['add', 1], ['read', null, [], { node: 'n1' }], ['read', null, [1], { node: 'n2' }])).toBe('unknown');
    expect(outcome('set-full', ['add', 1], ['read', null, [], { node: 'n1' }], ['read', null, [1], { node: 'n1' }])).toBe('valid');
  });

  it('takes each process for a node, also if no read is marked as final', () => {
    const full: Call = ['read', null, [1]];
    const failed: Call = ['read', null, null, { process: 1, type: 'fail' }];
    expect(check('set-full', ['add', 1], ['read', null, [], { process: 1 }], full).reason).toContain('at process 1 lacks 1');
    expect(check('set-full', ['add', 1], full, failed).reason).toBe('the last read at process 1 did not succeed');
    expect(outcome('set-full', ['add', 1], failed, full)).toBe('valid');
  });

  it('needs an add of unknown outcome only once it was read', () => {
    expect(outcome('set-full', ['add', 0], ['add', 1, 1, unknown], final('n1', [0]))).toBe('valid');
    expect(outcome('set-full', ['add', 1, 1, unknown], ['read', null, [1]], final('n1', []))).toBe('lost-element');
  });

  it('finds one wrong element in a long, unordered read', () => {
    const adds = Array.from({ length: 10_001 }, (_, i): Call => ['add', i - 5]);
    const read = adds.map((_, i) => ((i * 7919) % 10_001) - 5).map((element) => (element === 77 ? 78 : element));
    expect(check('set-full', ...adds, final('n1', read)).data).toMatchObject({ stableCount: 10_000, lost: [77], duplicated: [78] });
  });

  it('compares elements as JSON values', () => {
    expect(outcome('set-full', ['add', { a: 1, b: 2 }], final('n1', [{ b: 2, a: 1 }]))).toBe('valid');
    expect(outcome('set-full', ['add', 1], ['add', 2], final('n1', ['1', 2]))).toBe('lost-element,unexpected-element');
  });
});

it('a broadcast without final marks shows a loss only if it ends with a read by every client', () => {
  const stale: Call = ['read', null, [], { process: 1 }];
  expect(check('broadcast', ['broadcast', 1], stale).reason).toContain('is not marked as final');
  expect(outcome('broadcast', ['broadcast', 1], ['read', null, [1]], stale)).toBe('lost-element');
});

describe('counters', () => {
  it('allow only sums of subsets, and not everything between the bounds', () => {
    const adds: Call[] = [
      ['add', 1],
      ['add', 5, 5, unknown],
      ['add', -2, -2, unknown],
    ];
    const allowed = [-2, -1, 0, 1, 2, 3, 4, 5, 6, 7].filter((count) => outcome('pn-counter', ...adds, final('n1', count)) === 'valid');
    expect(allowed).toEqual([-1, 1, 4, 6]);
  });

  it('list only the sums that are acceptable', () => {
    expect(check('g-counter', ['add', 3], ['add', 4, 4, unknown], final('n1', 7)).data['acceptable']).toEqual([
      [3, 3],
      [7, 7],
    ]);
  });

  it('are unknown without a successful final read', () => {
    expect(check('g-counter', ['add', 1], ['read', null, 1]).reason).toContain(':final? true');
    expect(outcome('g-counter', ['add', 1], final('n1', null, { type: 'fail' }))).toBe('unknown');
  });

  it('add exactly beyond 2^53', () => {
    const adds: Call[] = [
      ['add', 2 ** 53 - 1],
      ['add', 2n ** 62n],
      ['add', 2],
    ];
    expect(outcome('g-counter', ...adds, final('n1', 2n ** 62n + 2n ** 53n + 1n))).toBe('valid');
    expect(outcome('g-counter', ...adds, final('n1', 2n ** 62n + 2n ** 53n))).toBe('wrong-final-count');
  });

  it('are unknown if there are too many sums to try, but still know the bounds', () => {
    const adds = Array.from({ length: 30 }, (_, i): Call => ['add', 3 ** i, null, unknown]);
    expect(check('g-counter', ['add', 1], ...adds, final('n1', 3)).reason).toContain('too many different sums');
    expect(outcome('g-counter', ['add', 1], ...adds, final('n1', 0))).toBe('wrong-final-count');
  });

  it('refuse what is no counter', () => {
    expect(() => check('g-counter', ['add', -1])).toThrow('pn-counter');
    expect(() => check('pn-counter', ['add', 0.5])).toThrow('event 0: expected an integer as the argument of add, got 0.5');
    expect(() => check('pn-counter', ['write', 1])).toThrow('expected an operation out of add, read');
  });
});

it('unique-ids tells apart integers that round to one double', () => {
  const generated = (...ids: unknown[]) => outcome('unique-ids', ...ids.map((id): Call => ['generate', null, id]));
  expect(generated(2n ** 62n, 2n ** 62n + 1n, 1, '1', [1, 2])).toBe('valid');
  expect(generated(2n ** 62n + 1n, 2n ** 62n + 1n)).toBe('repeated-id');
  expect(generated(['n1', 2], ['n1', 2])).toBe('repeated-id');
  expect(generated(1)).toBe('unknown');
});

describe('total-queue', () => {
  const start: Call[] = [
    ['enqueue', 1],
    ['enqueue', 2],
    ['dequeue', null, 2],
  ];

  it('calls an element lost only if the queue ended empty', () => {
    expect(outcome('total-queue', ...start)).toBe('unknown');
    expect(outcome('total-queue', ...start, ['dequeue', null, null, { type: 'fail', error: 'timeout' }])).toBe('unknown');
    expect(outcome('total-queue', ...start, ['drain', null, [1]])).toBe('valid');
    for (const end of [
      ['drain', null, []],
      ['dequeue', null, null],
      ['dequeue', null, null, { type: 'fail', error: 'empty' }],
    ] as Call[])
      expect(outcome('total-queue', ...start, end)).toBe('lost-enqueue');
  });

  it('is inconclusive about one element for each dequeue of unknown outcome', () => {
    const end: Call[] = [
      ['dequeue', null, null, unknown],
      ['drain', null, []],
    ];
    expect(check('total-queue', ...start, ...end)).toMatchObject({ verdict: 'unknown', data: { lostCount: 1, excusedCount: 1 } });
    expect(outcome('total-queue', ...start, ['enqueue', 3], ...end)).toBe('lost-enqueue');
    expect(outcome('total-queue', ...start, ['drain', null, null, unknown], ['drain', null, []])).toBe('unknown');
  });

  it('counts equal elements, and allows duplicates only at least once', () => {
    expect(outcome('total-queue', ...start, ['enqueue', 2], ['drain', null, [1, 2]])).toBe('valid');
    expect(outcome('total-queue', ...start, ['drain', null, [1, 2]])).toBe('duplicate-dequeue');
    expect(check('at-least-once-queue', ...start, ['drain', null, [1, 2]])).toMatchObject({
      verdict: 'valid',
      data: { duplicatedCount: 1 },
    });
  });
});

describe('kafka', () => {
  const send = (offset: number, more = {}): Call => ['send', [['send', 'k', `m${offset}`]], [['send', 'k', [offset, `m${offset}`]]], more];
  const polled = (offsets: number[]) => [['poll', { k: offsets.map((offset) => [offset, `m${offset}`]) }]];
  /** In Jepsen's form. */
  const poll = (...offsets: number[]): Call => ['poll', [['poll']], polled(offsets)];
  const pollFrom = (from: number, ...offsets: number[]): Call => ['poll', [['poll', { k: from }]], polled(offsets)];
  const sends = [send(1), send(3), send(7)];
  const other = ([f, argument, answer]: Call): Call => [f, argument, answer, { process: 1 }];

  it("follows a consumer in Jepsen's form from poll to poll, until it gives up the key", () => {
    expect(outcome('kafka', ...sends, poll(1), poll(), poll(3, 7))).toBe('valid');
    expect(outcome('kafka', ...sends, other(poll(1, 3)), poll(1), poll(7))).toBe('poll-skip');
    expect(outcome('kafka', ...sends, poll(1, 3), poll(3))).toBe('nonmonotonic-poll');
    expect(outcome('kafka', ...sends, poll(1, 3, 7), ['assign', ['j']], ['assign', ['k']], poll(1))).toBe('valid');
    expect(outcome('kafka', ...sends, poll(1, 3, 7), ['assign', ['j', 'k']], poll(1))).toBe('nonmonotonic-poll');
    const rewind: Call = ['assign', ['k'], ['k'], { 'seek-to-beginning?': true }];
    expect(outcome('kafka', ...sends, poll(1, 3, 7), rewind, poll(1))).toBe('valid');
    expect(outcome('kafka', ...sends, poll(1, 3, 7), rewind, poll(3))).toBe('poll-skip');
    expect(outcome('kafka', ...sends, poll(3, 1))).toContain('nonmonotonic-poll');
    expect(outcome('kafka', ...sends, poll(1), ['assign', ['k']], poll(7))).toBe('lost-send');
  });

  it('does not take a poll without a result for an empty one', () => {
    const blank: Call = ['poll', [['poll']]];
    expect(outcome('kafka', ...sends, poll(1), blank, poll(7))).toBe('unknown');
    expect(check('kafka', ...sends, poll(1, 3, 7), blank).reason).toContain('at index 9 has no result');
    expect(outcome('kafka', ...sends, blank, poll(1, 3), poll(3))).toBe('nonmonotonic-poll');
  });

  it('lets a poll with an offset begin anywhere', () => {
    expect(outcome('kafka', ...sends, pollFrom(4, 7), pollFrom(0, 1, 3))).toBe('valid');
    expect(outcome('kafka', ...sends, pollFrom(2, 7))).toBe('lost-send');
  });

  it("needs increasing offsets for one client's sends to one node", () => {
    expect(outcome('kafka', send(3), send(1))).toBe('nonmonotonic-send');
    expect(outcome('kafka', send(3), other(send(1)), poll(1, 3))).toBe('valid');
  });

  it('is inconclusive about a message that no poll returned, unless a final poll ends before it', () => {
    expect(check('kafka', ...sends, poll(1, 3), poll()).reason).toMatch(
      /no successful poll returned 1 acknowledged message.*such as .* of key .*, sent at index \d/,
    );
    const last: Call = ['poll', [['poll']], [['poll', {}]], { final: true }];
    expect(outcome('kafka', ...sends, poll(1, 3), last)).toBe('lost-send');
    expect(outcome('kafka', ...sends, poll(1, 3, 7), last)).toBe('valid');
  });

  it('lets a member of a group continue anywhere after an operation, and within one only after a rebalance', () => {
    const start: Call[] = [...sends, other(poll(1, 3, 7)), ['subscribe', ['k']]];
    const twice = (more = {}): Call => ['poll', [['poll'], ['poll']], [...polled([1]), ...polled([7])], more];
    expect(outcome('kafka', ...start, poll(7), poll(1))).toBe('valid');
    expect(outcome('kafka', ...start, twice())).toBe('poll-skip');
    expect(outcome('kafka', ...start, twice({ 'rebalance-log': [{ type: 'revoked', keys: ['k'] }] }))).toBe('valid');
  });

  it('expects the polls of a failed transaction to be repeated', () => {
    const aborted: Call = ['txn', [['poll']], polled([3]), { type: 'fail' }];
    expect(outcome('kafka', ...sends, poll(1), aborted, poll(3, 7))).toBe('valid');
    expect(outcome('kafka', ...sends, poll(1), aborted, poll(7))).toBe('poll-skip');
  });

  it('trusts the offsets of an operation of unknown outcome once one of its messages was polled', () => {
    const both = (x: unknown, y: unknown) => [
      ['send', 'j', x],
      ['send', 'k', y],
    ];
    const start: Call[] = [['send', both('a', 'b'), both([0, 'a'], [1, 'b']), unknown], other(send(1)), other(poll(1))];
    expect(outcome('kafka', ...start)).toBe('valid');
    expect(outcome('kafka', ...start, ['poll', [['poll']], [['poll', { j: [[0, 'a']] }]]])).toBe('conflicting-offset');
  });

  it('allows the committed offset, the next one, and a lower one from a later commit', () => {
    const commit = (offset: number): Call => ['commit-offsets', { k: offset }];
    const end = (listed: number, ...commits: Call[]) => {
      const [f, argument, answer] = pollFrom(0, 1, 3, 7);
      return outcome(
        'kafka',
        ...sends,
        ...commits,
        [f, argument, answer, { final: true }],
        ['list-committed-offsets', ['k'], { k: listed }, { final: true }],
      );
    };
    expect([2, 3, 4, 8].map((listed) => end(listed, commit(3)))).toEqual([
      'committed-offset-lost',
      'valid',
      'valid',
      'committed-offset-ahead',
    ]);
    expect([1, 3].map((listed) => end(listed, commit(3), commit(1)))).toEqual(['valid', 'valid']);
  });
});
