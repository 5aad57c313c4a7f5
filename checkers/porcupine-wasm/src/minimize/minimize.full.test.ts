import { expect, test } from 'vitest';
import { check } from '../check.ts';
import type { HistoryEvent } from '../history.ts';
import { casRegister, kv, models, register } from '../models/index.ts';
import { compact, isLinearizable, type ModelName } from '../test-support/brute-force.ts';
import { minimumRound, withoutOtherAnswers } from '../test-support/minimum-round.ts';
import { type Weakening, weakenRound } from '../test-support/weaken-round.ts';
import { type Minimum, minimize } from './index.ts';

const rounds = Number(process.env['FUZZ_ROUNDS'] ?? 1);
const historiesPerModel = 350 * rounds;
const seed = Number(process.env['FUZZ_SEED'] ?? 1);
const names = Object.keys(models) as ModelName[];
const subjects = names.flatMap((name) => [[name, true] as const, [name, false] as const]);

test.each(subjects)('%s (hints: %s): every invalid history has a minimum that proves the violation', (name, withHints) => {
  const counts = { valid: 0, proof: 0, 'no-proof': 0, 'no-minimum': 0 };
  for (let i = 0; i < historiesPerModel; i += 1) {
    const { verdict, error } = minimumRound(name, seed * 104_729 + i, withHints);
    counts[verdict] += 1;
    if (error !== undefined) throw error;
  }
  expect(counts.proof).toBeGreaterThan(historiesPerModel / 10);
});

test.each(subjects)('%s (hints: %s): weakenings keep valid histories valid', (name, withHints) => {
  const applied = new Map<Weakening, number>();
  // No part of a lease's history can be cut out, because tokens only increase.
  const everywhere: Weakening[] = ['ended', 'widened', 'dropped', 'unanswered', ...(name === 'lease' ? [] : ['cut out' as const])];
  const expected = models[name]?.reduction === undefined ? everywhere : [...everywhere, 'forgotten' as const];
  // Few histories of a mutex have a part that can be cut out, so some seeds need more of them.
  const historyCount = () => historiesPerModel * (expected.every((weakening) => applied.has(weakening)) ? 1 : 20);
  for (let i = 0; i < historyCount(); i += 1) {
    for (const weakening of weakenRound(name, seed * 7919 + i, withHints)) applied.set(weakening, (applied.get(weakening) ?? 0) + 1);
  }
  expect([...applied.keys()]).toEqual(expect.arrayContaining(expected));
});

/**
 * The write of 5 may come before or after those of 7, and only the read of 5 decides this. One write of 7 can replace both, which once made
 * `minimize` remove the read although it was needed.
 */
const twoOrders = `0 write x 7
1 write x 7
0 ok
2 write x 5
1 ok
3 read x
3 ok 5
2 ok
0 read x
0 ok 7`;

test('the minimum contains a read that excludes another order of the writes', () => {
  const history = compact(twoOrders);
  const minimum = minimize(register, history) as Minimum;
  expect(minimum.operations.map(({ text }) => text)).toEqual(['write 7', 'write 5', 'read saw 5', 'read saw 7']);
  const isProof = (operations: Minimum['operations']): boolean =>
    !isLinearizable('register', withoutOtherAnswers('register', history, { ...minimum, operations }));
  expect(isProof(minimum.operations)).toBe(true);
  // The comparison of the tests above detects a minimum without this read.
  expect(isProof(minimum.operations.filter(({ text }) => text !== 'read saw 5'))).toBe(false);
});

const staleRead = '0 write x 1\n0 ok\n0 write x 2\n0 ok\n1 read x\n1 ok 1';

test('the minimum of a stale read has the write that it saw and one that replaced it', () => {
  const noise = Array.from({ length: 40 }, (_, i) => `3 write x ${i % 5}\n4 read x\n3 ok\n4 ok ${i % 5}`).join('\n');
  const minimum = minimize(casRegister, compact(`${noise}\n${staleRead}\n3 write x 7\n3 ok`));
  expect(minimum).toMatchObject({ key: 'x', originalOperations: 84, complete: true });
  const events = minimum?.events.map(({ type, f, value }) => `${type} ${f} ${value}`);
  expect(events).toEqual([
    'invoke write 1',
    'ok write 1',
    expect.stringMatching(/^invoke write/),
    expect.stringMatching(/^ok write/),
    'invoke read null',
    'ok read 1',
  ]);
  expect(minimum?.result.verdict).toBe('invalid');
});

test('operations refer to their events in the original history', () => {
  const minimum = minimize(casRegister, compact(`9 write y 1\n9 ok\n${staleRead}`));
  expect(minimum?.operations).toEqual([
    { invoke: 2, complete: 3, weakened: 'none', retold: false, process: 0, text: 'write 1' },
    { invoke: 4, complete: 5, weakened: 'none', retold: false, process: 0, text: 'write 2' },
    { invoke: 6, complete: 7, weakened: 'none', retold: false, process: 1, text: 'read saw 1' },
  ]);
});

test('a write that a read saw is kept even if the history stays invalid without it; irrelevant texts are removed', () => {
  const minimum = minimize(
    kv,
    compact('0 append x "c"\n0 ok\n0 append x "a"\n0 ok\n1 append x "b"\n1 ok\n1 get x\n1 ok "cba"\n1 put x "d"'),
  );
  expect(minimum?.events.map(({ f, value }) => `${f} ${value}`)).toEqual([
    'append a',
    'append a',
    'append b',
    'append b',
    'get null',
    'get ba',
  ]);
  expect(minimum?.forgotten).toEqual(['appended text "c"']);
  expect(minimum?.operations.map(({ invoke, retold }) => [invoke, retold])).toEqual([
    [2, false],
    [4, false],
    [6, true],
  ]);
});

test('of many unknown writes of one value, the minimum has at most one for each read', () => {
  const writes = Array.from({ length: 12 }, (_, i) => `${i} write x 3\n${i} info`).join('\n');
  const minimum = minimize(casRegister, compact(`${writes}\n50 read x\n50 ok 3\n50 write x 1\n50 ok\n50 read x\n50 ok 2`));
  expect(minimum?.operations.length).toBeLessThanOrEqual(2);
  const twice = minimize(
    casRegister,
    compact(`0 write x 3\n0 info\n1 write x 1\n1 ok\n1 read x\n1 ok 3\n1 write x 1\n1 ok\n1 read x\n1 ok 3`),
  );
  expect(twice?.operations).toHaveLength(4);
});

test('a valid history has no minimum; without time there is none, or an incomplete one', () => {
  expect(minimize(casRegister, compact('0 write x 1\n0 ok'))).toBeUndefined();
  expect(minimize(casRegister, compact(staleRead), { timeMs: 0 })?.complete ?? false).toBe(false);
});

test('if there are more invalid keys than time, the first one gives the minimum', () => {
  const history = Array.from({ length: 20_000 }, (_, i): HistoryEvent[] => [
    { process: 0, type: 'invoke', f: 'read', key: `k${i}` },
    { process: 0, type: 'ok', f: 'read', key: `k${i}`, value: 1 },
  ]).flat();
  const minimum = minimize(casRegister, history, { timeMs: 0, result: check(casRegister, history) });
  expect(minimum).toMatchObject({ key: 'k0', complete: false, originalOperations: 1 });
});

test('an empty history of every model has no minimum', () => {
  for (const model of Object.values(models)) expect(minimize(model, [])).toBeUndefined();
});
