import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { JsonObject, Plan, TraceItem } from '../../src/core/index.ts';
import { simulatedPlan } from '../../src/run/test-support/simulated.ts';
import { rangeOwnership } from './index.ts';

type Line = readonly [at: number, group: string, event: string, fields: JsonObject];

const HALF = 2 ** 31;
const key = { key: 'k', position: HALF + 5 };
const write = (at: number, group: string, config: number, sequence: number): Line => [
  at,
  group,
  'range-write',
  { config, ...key, session: 'c', sequence },
];
const chunk = (at: number): Line => [at, 'g2', 'range-chunk', { config: 2, source: 'g1', keys: ['k'], isLast: true }];
const owners = (at: number, config: number, second: string): Line => [
  at,
  'controller',
  'range-owners',
  {
    config,
    ranges: [
      [0, 'g1'],
      [HALF, second],
    ],
  },
];

/** The second half of the ring moves from g1 to g2. */
const correct: readonly Line[] = [
  owners(1, 1, 'g1'),
  [2, 'g1', 'range-enter', { config: 1 }],
  [3, 'g2', 'range-enter', { config: 1 }],
  write(10, 'g1', 1, 1),
  owners(20, 2, 'g2'),
  [30, 'g1', 'range-enter', { config: 2 }],
  [31, 'g2', 'range-enter', { config: 2 }],
  chunk(50),
  write(60, 'g2', 2, 2),
  [70, 'g1', 'range-delete', { config: 2, target: 'g2' }],
  [80, 'g2', 'range-read', { config: 2, ...key }],
];
const without = (...times: number[]) => correct.filter(([at]) => !times.includes(at));

function check(lines: readonly Line[], { world = 'simulated' as Plan['world'], more = [] as TraceItem[] } = {}) {
  const session = rangeOwnership.open({ plan: { ...simulatedPlan, world }, model: undefined, traced: true, found: () => {} });
  for (const [at, group, event, fields] of lines)
    session.trace?.({ kind: 'event', event: { node: 'n1', boot: 1, seq: at, at, event, group, index: at, ...fields } });
  for (const item of more) session.trace?.(item);
  return session.finish();
}

const titles = (...args: Parameters<typeof check>) => check(...args).findings.map(({ rule, title }) => `${rule}: ${title}`);
const move = 'the move from g1 to g2 in configuration 2';

describe('range-ownership', () => {
  it.each<[readonly Line[], string]>([
    [[...correct, write(40, 'g1', 2, 9)], `single-owner: g1 applied a write to key k despite ${move}`],
    [[...correct, [40, 'g2', 'range-read', { config: 2, ...key }]], `handover: g2 served a read of key k before ${move} was complete`],
    [[...without(30, 70), [65, 'g1', 'range-enter', { config: 2 }]], `handover: g2 applied a write to key k before ${move} was complete`],
    [[...correct, chunk(75)], `no-late-chunk: g2 overwrote key k with a late chunk of ${move}`],
    [[...correct, write(55, 'g2', 2, 1)], `applied-once: a write to key k was applied on both sides of ${move}`],
    [without(50, 60, 80), `delete-after-copy: g1 deleted the range of key k before ${move} was durable`],
    [
      [...without(31, 50, 60, 70, 80), owners(90, 3, 'g2'), [95, 'g2', 'range-enter', { config: 3 }]],
      `every-configuration: g2 skipped ${move}, with the range of key k`,
    ],
  ])('finds violation %#', (lines, title) => {
    expect(titles(lines)).toEqual([title]);
  });

  it('accepts a correct move, counts it, and gives its lanes', () => {
    const { verdict, counts, data } = check([...correct, [40, 'g2', 'lead', {}]]);
    expect([verdict, counts]).toMatchObject(['valid', { moves: 1, interruptedMoves: 1, longestMoveMs: 20 }]);
    const spans = [
      { fromMs: 2, toMs: 30, label: 'g1' },
      { fromMs: 50, toMs: 80, label: 'g2' },
    ];
    expect(data).toMatchObject({ lanes: [{ name: '50.0 %' }, { name: '50.0 % k', spans }] });
    expect(check([...correct, [40, 'g3', 'lead', {}]]).counts).toMatchObject({ interruptedMoves: 0 });
  });

  it('gives the same result for any order of the events, and if other replicas repeat them later', () => {
    const repeated = correct.map(([at, group, event, fields]): Line => [at + 0.5, group, event, { index: at, ...fields }]);
    const all = [...correct, ...repeated.slice(0, -1)];
    const property = fc.property(fc.shuffledSubarray(all, { minLength: all.length }), (lines) => {
      expect(check(lines)).toEqual(check(correct));
    });
    fc.assert(property);
  });

  it('compares the times of groups only if they have one clock', () => {
    const early: Line[] = [...without(70), [45, 'g1', 'range-delete', { config: 2, target: 'g2' }]];
    expect([check(early).verdict, check(early, { world: 'local' }).verdict]).toEqual(['invalid', 'valid']);
  });

  it('is unknown if events are missing or malformed, unless the others prove a violation', () => {
    const more: TraceItem[] = [{ kind: 'gap', node: 'n1', boot: 1, afterSeq: 3, reason: 'torn' }];
    expect(check(without(50), { more }).verdict).toBe('unknown');
    expect(check([...correct, write(40, 'g1', 2, 9)], { more }).verdict).toBe('invalid');
    expect(check([...without(50), [50, 'g2', 'range-chunk', { config: 2 }]]).verdict).toBe('unknown');
    expect(check([...without(20), [20, 'controller', 'range-owners', { config: 2, ranges: [null] }]]).verdict).toBe('unknown');
    expect([check(without(1)).verdict, check([]).verdict]).toEqual(['unknown', 'unknown']);
  });
});
