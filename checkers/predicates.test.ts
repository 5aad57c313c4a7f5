/** Predicates, as `faultline check` decides them. predicates/oracle.random.test.ts compares many more histories. */
import { describe, expect, it } from 'vitest';
import { checkRecords } from './recorded-histories.ts';
import type { TransactionEvent } from './transactions/history.ts';
import { RowHistory } from './transactions/predicates/history.ts';
import { Sightings } from './transactions/predicates/sightings.ts';

type Step = readonly [f: string, subject: unknown, value?: unknown];
const model = 'closed-predicate';

/** The transactions all overlap, so that only their data orders them. */
function history(initial: object, ...transactions: (readonly Step[] | { type: string; steps: readonly Step[] })[]): object[] {
  const all = transactions.map((each) => ('steps' in each ? each : { type: 'ok', steps: each }));
  const invoked = (steps: readonly Step[]) => steps.map((step) => (step[0] === 'r' || step[0] === 'rp' ? [step[0], step[1], null] : step));
  return [
    ...['invoke', 'ok'].map((type) => ({ process: 99, type, f: 'init', value: initial })),
    ...all.map(({ steps }, process) => ({ process, type: 'invoke', f: 'txn', value: invoked(steps) })),
    ...all.map(({ type, steps }, process) => ({ process, type, f: 'txn', value: type === 'ok' ? steps : invoked(steps) })),
  ];
}

/** One transaction after the other, all by one process. The last one is a final read. */
function serial(...transactions: (readonly Step[])[]): object[] {
  return transactions.flatMap((value, i) =>
    ['invoke', 'ok'].map((type) => ({ process: 0, type, f: 'txn', value, ...(i === transactions.length - 1 && { final: true }) })),
  );
}

const levels = ['read-committed', 'repeatable-read', 'consistent-view', 'snapshot-isolation', 'serializable'];
const worstAtLevels = (events: object[]): string[] =>
  levels.map((consistency) => {
    const { verdict, anomalies = [] } = checkRecords(events, model, { consistency });
    return anomalies[0] ?? verdict;
  });

const even = ['mod', 2, 0];
const ok = 'valid';

describe('at read committed, repeatable read, consistent view, snapshot isolation and serializable', () => {
  it.each([
    [
      'two bookings that each found none',
      history(
        {},
        [
          ['rp', ['=', 7], {}],
          ['insert', 'x', 7],
        ],
        [
          ['rp', ['=', 7], {}],
          ['insert', 'y', 7],
        ],
      ),
      [ok, ok, ok, ok, 'G2'],
    ],
    [
      'a row that appears between two reads',
      history(
        { a: 1 },
        [
          ['rp', ['=', 4], {}],
          ['rp', even, { x: 4 }],
        ],
        [['insert', 'x', 4]],
      ),
      [ok, ok, 'G-single', 'G-single', 'G-single'],
    ],
    [
      'a read that sees half of a move',
      history(
        { x: 2 },
        [
          ['delete', 'x'],
          ['insert', 'y', 2],
        ],
        [['rp', even, { x: 2, y: 2 }]],
      ),
      [ok, ok, 'G-single', 'G-single', 'G-single'],
    ],
    [
      'a reader that closes a cycle of two anti-dependencies',
      history(
        { x: 1, y: 1 },
        [
          ['rp', true, { x: 1, y: 1 }],
          ['w', 'x', 2],
        ],
        [['w', 'y', 2]],
        [['rp', true, { x: 1, y: 2 }]],
      ),
      [ok, ok, ok, ok, 'G2'],
    ],
    [
      'write skew on items',
      history(
        { x: 1, y: 1 },
        [
          ['r', 'y', 1],
          ['w', 'x', 2],
        ],
        [
          ['r', 'x', 1],
          ['w', 'y', 2],
        ],
      ),
      [ok, 'G2-item', ok, ok, 'G2-item'],
    ],
    [
      'two readers that each see one insert',
      history({}, [['insert', 'x', 2]], [['insert', 'y', 2]], [['rp', even, { x: 2 }]], [['rp', even, { y: 2 }]]),
      [ok, ok, ok, 'G-nonadjacent', 'G-nonadjacent'],
    ],
    [
      'an absence that only a failed delete explains',
      history({ x: 2 }, { type: 'fail', steps: [['delete', 'x']] }, [['rp', even, {}]]),
      levels.map(() => 'G1a'),
    ],
    [
      'an absence that a delete of unknown outcome explains',
      history({ x: 2 }, { type: 'info', steps: [['delete', 'x']] }, [['rp', even, {}]]),
      levels.map(() => ok),
    ],
    [
      "two deletes that each see the other's",
      history(
        { x: 2, y: 2 },
        [
          ['delete', 'x'],
          ['rp', even, {}],
        ],
        [
          ['delete', 'y'],
          ['rp', even, {}],
        ],
      ),
      levels.map(() => 'G1c'),
    ],
    [
      'an initial row that is missing',
      history({ x: 2 }, [['rp', even, {}]]),
      [ok, ok, 'predicate-read-miss', 'predicate-read-miss', 'predicate-read-miss'],
    ],
    ['a row that does not match', history({ x: 1 }, [['rp', even, { x: 1 }]]), levels.map(() => 'predicate-mismatch')],
    [
      'an insert that is lost',
      serial(
        [
          ['insert', 'x', 2],
          ['insert', 'y', 2],
        ],
        [['rp', even, {}]],
      ),
      levels.map(() => 'lost-write'),
    ],
    ['a delete that is lost', serial([['insert', 'x', 2]], [['delete', 'x']], [['rp', even, { x: 2 }]]), levels.map(() => 'lost-write')],
  ] as [string, object[], string[]][])('judges %s', (_, events, expected) => {
    expect(worstAtLevels(events)).toEqual(expected);
  });
});

it('shows the predicate, and the row that it missed', () => {
  const events = history(
    {},
    [
      ['rp', ['=', 7], {}],
      ['insert', 'x', 7],
    ],
    [
      ['rp', ['=', 7], {}],
      ['insert', 'y', 7],
    ],
  );
  const [finding] = checkRecords(events, model, { consistency: 'serializable' }).findings;
  expect(finding?.evidence).toMatchObject({
    transactions: [{ steps: [{ f: 'rp', text: 'read the rows where value = 7: none' }, { text: 'insert x = 7' }] }, {}],
    edges: [
      { from: { step: 0 }, to: { step: 1 }, sentence: "T2 read the rows where value = 7 without y, and so missed T3's insert of y = 7." },
      {},
    ],
  });
});

it('tries both reasons for the absence of a row that was inserted and deleted', () => {
  // The reader sees y, so it follows the insert of x. It lacks z, so it comes before the delete.
  const events = serial(
    [
      ['insert', 'x', 2],
      ['insert', 'y', 2],
    ],
    [
      ['delete', 'x'],
      ['insert', 'z', 2],
    ],
    [['rp', even, { y: 2, z: 2 }]],
  );
  const reader = ['invoke', 'ok'].map((type) => ({ process: 1, type, f: 'txn', value: [['rp', even, { y: 2 }]] }));
  const { verdict, findings, minimum } = checkRecords([...events, ...reader], model, { consistency: 'serializable', minimize: true });
  expect(verdict).toBe('invalid');
  expect(findings[0]?.evidence?.['conclusion']).toContain('Several versions explain the absence of x');
  expect(checkRecords([...(minimum?.events ?? [])], model, { consistency: 'serializable' }).verdict).toBe('invalid');
  expect(minimum?.operations).toHaveLength(3);
});

it('claims no level that it has not examined', () => {
  const events = history(
    {},
    [
      ['rp', true, {}],
      ['insert', 'x', 7],
    ],
    [
      ['rp', true, {}],
      ['insert', 'y', 7],
    ],
  );
  const { notRefuted } = checkRecords(events, model, { consistency: 'repeatable-read' });
  expect(notRefuted).toContain('repeatable-read');
  expect(notRefuted).not.toContain('serializable');
});

it('does not pass a store whose reads never find a row', () => {
  const events = history({}, ...Array.from({ length: 30 }, (_, i): Step[] => (i % 2 ? [['insert', `x${i}`, 2]] : [['rp', even, {}]])));
  expect(checkRecords(events, model, { consistency: 'serializable' }).verdict).toBe('unknown');
});

it('keeps to its memory when every transaction reads and changes the same row', () => {
  const steps = (value: number): Step[] => [
    ['rp', even, value % 2 === 1 && value > 1 ? { x: value - 1 } : {}],
    ['w', 'x', value],
  ];
  const rows = new RowHistory();
  for (const event of serial(...Array.from({ length: 1000 }, (_, i) => steps(i + 1)))) rows.add(event as TransactionEvent);
  const lists = new Set(new Sightings(rows).all.map(({ candidates }) => candidates));
  expect([...lists].flat().length).toBeLessThanOrEqual(1000);
});

it('refuses quickly what needs more memory than the limit', () => {
  const events = history(
    {},
    ...Array.from({ length: 3000 }, (_, i): Step[] => [
      ['rp', true, {}],
      ['insert', `x${i}`, 2],
    ]),
  );
  expect(checkRecords(events, model, { consistency: 'serializable' }).reason).toContain('use narrower predicates');
});

it.each([
  [history({}, [['rp', ['<', 2], {}]]), /^event 2: expected a predicate true/],
  [history({}, [['rp', true, null]]), /^event 3: expected rows with their values/],
  [history({}, [['append', 'x', 1]]), /^event 2: expected a step like/],
  [history({ x: 1 }, [['w', 'x', 1]]), /^event 2: expected each value to be written to a row only once/],
  [[...serial([['insert', 'x', 1]]), ...history({ y: 1 })], /^event 2: expected each init to end before/],
])('refuses bad input with its place: %#', (events, message) => {
  expect(() => checkRecords(events, model)).toThrow(message);
});
