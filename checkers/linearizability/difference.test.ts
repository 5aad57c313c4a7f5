import { expect, test } from 'vitest';
import type { ClientEvent, Json } from '../../src/core/index.ts';
import { checkHistory } from './index.ts';

/** `[process, f, argument, answer?, type?]`: each ends before the next begins. Without an answer, the answer is the argument. */
type Row = readonly [process: number, f: string, argument: Json, answer?: Json, type?: ClientEvent['type']];

function messageOf(model: string, rows: readonly Row[], key = 'x'): string {
  const events = rows.flatMap(([process, f, value, answer = value, type = 'ok'], i): ClientEvent[] => [
    { index: 2 * i, time: 0, process, f, key, type: 'invoke', value },
    { index: 2 * i + 1, time: 0, process, f, key, type, value: answer },
  ]);
  const { verdict, findings } = checkHistory(events, model);
  expect(verdict).toBe('invalid');
  return findings[0]?.message ?? '';
}

const cases: readonly (readonly [model: string, what: string, rows: readonly Row[], expected: string])[] = [
  [
    'set',
    'an element that is missing',
    [
      [0, 'add', 1],
      [0, 'add', 2],
      [1, 'read', null, [1]],
    ],
    "When it was answered the set can only have been [1,2], left by process 0's add of 2 (events 2 and 3). 2 is missing, though it was added by process 0's add of 2 (events 2 and 3).",
  ],
  [
    'set',
    'an element that was never added',
    [
      [0, 'add', 1],
      [1, 'read', null, [1, 7]],
    ],
    '7 was never added.',
  ],
  [
    'set',
    'an element that a failed call added',
    [
      [0, 'add', 7, 7, 'fail'],
      [1, 'read', null, [7]],
    ],
    "7 was only added by process 0's add of 7 (events 0 and 1), which was told that it failed.",
  ],
  [
    'set',
    'an element that is added later',
    [
      [1, 'read', null, [7]],
      [0, 'add', 7],
    ],
    "7 was added only later, by process 0's add of 7",
  ],
  [
    'set',
    'an element that was removed',
    [
      [0, 'add', 1],
      [0, 'remove', 1],
      [1, 'read', null, [1]],
    ],
    "1 is there, though it was removed by process 0's remove of 1",
  ],
  [
    'set',
    'many missing elements',
    [...[1, 2, 3, 4, 5].map((item): Row => [0, 'add', item]), [1, 'read', null, []]],
    'The same is true of 2 more elements.',
  ],
  [
    'log',
    'an entry that is missing',
    [
      [0, 'append', 'a'],
      [0, 'append', 'b'],
      [1, 'read', null, ['b']],
    ],
    '"a" is missing, though it was appended by',
  ],
  [
    'log',
    'an entry that was never appended',
    [
      [0, 'append', 'a'],
      [1, 'read', null, ['a', 'z']],
    ],
    '"z" was never appended.',
  ],
  [
    'log',
    'a duplicate entry',
    [
      [0, 'append', 'a'],
      [1, 'read', null, ['a', 'a']],
    ],
    '"a" is there 2 times, though it was appended once.',
  ],
  [
    'log',
    'entries in the wrong order',
    [
      [0, 'append', 'a'],
      [0, 'append', 'b'],
      [1, 'read', null, ['b', 'a']],
    ],
    '"b" is before "a", though it was appended later: first process 0\'s append of "a"',
  ],
  [
    'log',
    'an offset that another entry has',
    [
      [0, 'append', 'a', [0, 'a']],
      [1, 'append', 'b', [0, 'b']],
    ],
    'appended "b" (events 2 and 3) and was told that it is at offset 0.',
  ],
  [
    'queue',
    'an element that was never added',
    [
      [0, 'enqueue', 1],
      [1, 'dequeue', null, 7],
    ],
    'Process 1 called dequeue (events 2 and 3) and got 7.',
  ],
  [
    'queue',
    'an element that was never added',
    [
      [0, 'enqueue', 1],
      [1, 'dequeue', null, 7],
    ],
    '7 was never enqueued.',
  ],
  [
    'queue',
    'an element that was taken twice',
    [
      [0, 'enqueue', 1],
      [1, 'dequeue', null, 1],
      [2, 'dequeue', null, 1],
    ],
    "1 was taken by process 1's dequeue (events 2 and 3) as well.",
  ],
  [
    'queue',
    'an element in a queue that is reported empty',
    [
      [0, 'enqueue', 1],
      [1, 'dequeue', null, null],
    ],
    "1 was still there, put in by process 0's enqueue of 1",
  ],
  [
    'queue',
    'an element taken before an older one',
    [
      [0, 'enqueue', 1],
      [0, 'enqueue', 2],
      [1, 'dequeue', null, 2],
    ],
    'the queue can only have been [1,2]',
  ],
  [
    'stack',
    'an element that was never added',
    [
      [0, 'push', 1],
      [1, 'pop', null, 7],
    ],
    '7 was never pushed.',
  ],
  [
    'priority-queue',
    'an element in a queue that is reported empty',
    [
      [0, 'enqueue', 5],
      [1, 'dequeue', null, null],
    ],
    '5 was still there',
  ],
  [
    'counter',
    'an add that is missing',
    [
      [0, 'add', 2],
      [0, 'add', 3],
      [1, 'read', null, 2],
    ],
    'the sum can only have been 5',
  ],
  [
    'counter',
    'an add that is missing',
    [
      [0, 'add', 2],
      [0, 'add', 3],
      [1, 'read', null, 2],
    ],
    'The sum of all acknowledged adds was 5.',
  ],
  [
    'counter',
    'a sum that no adds explain',
    [
      [0, 'add', 2],
      [3, 'add', 4, 4, 'info'],
      [1, 'read', null, 9],
    ],
    'The sum of all acknowledged adds was 2, and between 2 and 6 with the adds that may have taken effect.',
  ],
  [
    'multi-register',
    'a value that was never written to that register',
    [
      [
        0,
        'txn',
        [
          ['w', 'a', 1],
          ['w', 'b', 2],
        ],
      ],
      [
        1,
        'txn',
        [
          ['r', 'a', null],
          ['r', 'b', null],
        ],
        [
          ['r', 'a', 1],
          ['r', 'b', 1],
        ],
      ],
    ],
    '1 was never written to b.',
  ],
  [
    'multi-register',
    'a value of a single read that was never written',
    [
      [0, 'write', 1],
      [1, 'read', null, 7],
    ],
    '7 was never written to x.',
  ],
  [
    'mutex',
    'two holders',
    [
      [0, 'acquire', 'a'],
      [1, 'acquire', 'b'],
    ],
    'the lock can only have been held by "a", left by process 0\'s acquire of "a"',
  ],
  [
    'lease',
    'a token that decreases',
    [
      [0, 'acquire', null, 5],
      [1, 'acquire', null, 3],
    ],
    'with token 3. When it was answered the lease can only have been held, with token 5 granted last',
  ],
  [
    'versioned-register',
    'an older version',
    [
      [0, 'write', 'a', [1, 'a']],
      [0, 'write', 'b', [2, 'b']],
      [1, 'read', null, [1, 'a']],
    ],
    'the value can only have been "b" at version 2, left by process 0\'s write of "b" (events 2 and 3). "a" was written by process 0\'s write of "a"',
  ],
  [
    'versioned-register',
    'a value that was never written',
    [
      [0, 'write', 'a'],
      [1, 'read', null, [1, 'z']],
    ],
    'Nobody ever wrote "z" to this key.',
  ],
  [
    'kv',
    'a text that lacks an append',
    [
      [0, 'put', 'a'],
      [0, 'append', ' b'],
      [1, 'get', null, 'a'],
    ],
    '"a" was written by process 0\'s put of "a"',
  ],
];

test.each(cases)('%s: the message explains %s', (model, _, rows, expected) => {
  const message = messageOf(model, rows);
  expect(message).toContain(expected);
  // An answer with several parts was never written in one piece, so the message must not say that nobody wrote it.
  expect(message).not.toMatch(/wrote \[/);
});

test('the message does not say that nobody wrote a text that appends produced', () => {
  const message = messageOf('kv', [
    [0, 'put', 'a'],
    [0, 'append', ' b'],
    [0, 'append', ' c'],
    [1, 'get', null, 'a c b'],
  ]);
  expect(message).not.toContain('Nobody');
});

test('a list in a register that no operation wrote is reported as never written', () => {
  expect(
    messageOf('register', [
      [0, 'write', [1]],
      [1, 'read', null, [1, 2]],
    ]),
  ).toContain('Nobody ever wrote [1,2] to this key.');
});
