import { check, kv } from 'porcupine-wasm';
import { describe, expect, test } from 'vitest';
import type { CheckContext, ClientEvent, Plan } from '../../src/core/index.ts';
import { LinearizabilitySession } from './session.ts';
import { recordAsyncStore } from './test-support/async-store.ts';

const plan = { world: 'simulated', limits: { checkerBudgetMs: 10_000, checkerMemoryBytes: 2 ** 28 } } as Plan;
const context: CheckContext = { plan, model: 'kv', traced: false, found: () => {} };
const samples = Array.from({ length: 12 }, (_, seed) => ({ seed, events: recordKeys(seed, seed % 3 === 0 ? [] : [seed % 6]) }));

/** Six keys whose events alternate. Each is cut before its first wrong answer, unless `wrongKeys` has its number. */
function recordKeys(seed: number, wrongKeys: readonly number[]): ClientEvent[] {
  const keys = [0, 1, 2, 3, 4, 5].map((number) => {
    const { events } = recordAsyncStore(seed * 6 + number, { calls: ['put', 'cas', 'append'], failovers: 1, converges: true });
    let length = events.length;
    while (!wrongKeys.includes(number) && check(kv, events.slice(0, length)).verdict === 'invalid') length = Math.floor(length * 0.7);
    return events.slice(0, length).map((event) => ({ ...event, key: `k${number}`, process: event.process * 6 + number }));
  });
  const merged = keys.flat().sort((a, b) => a.time - b.time);
  return merged.map((event, index) => ({ ...event, index }));
}

function finish(events: readonly ClientEvent[], batchEvents?: number, more: Partial<CheckContext> = {}) {
  const session = new LinearizabilitySession({ ...context, ...more }, batchEvents);
  for (const event of events) session.history(event);
  return session.finish();
}

function checkEarly(events: readonly ClientEvent[], every: number, more: Partial<CheckContext> = {}) {
  const session = new LinearizabilitySession({ ...context, ...more });
  for (const event of events) {
    session.history(event);
    const finding = event.index % every === 0 ? session.checkEarly() : undefined;
    if (finding !== undefined) return { finding, seenCount: event.index + 1 };
  }
  return undefined;
}

/** One client writes a key and reads it back, so many times. The read of the round `staleAt` gets the write before. */
function writeAndRead(rounds: number, staleAt = -1): ClientEvent[] {
  const rows = Array.from({ length: rounds }, (_, round) => [
    { type: 'invoke', f: 'put', value: `v${round}` },
    { type: 'ok', f: 'put', value: `v${round}` },
    { type: 'invoke', f: 'get', value: null },
    { type: 'ok', f: 'get', value: `v${round === staleAt ? round - 1 : round}` },
  ]);
  return rows.flat().map((row, index) => ({ index, time: index * 1000, process: 0, key: 'x', node: 'n1', ...row }) as ClientEvent);
}

describe('a history that is checked in batches', () => {
  test('has the result of the whole check, if it is valid or one key is wrong', () => {
    const verdicts = samples.map(({ events }) => {
      const whole = finish(events);
      expect(finish(events, 20)).toEqual(whole);
      return whole.verdict;
    });
    expect(new Set(verdicts)).toEqual(new Set(['valid', 'invalid']));
  });

  test('counts all invalid keys, and explains the one that failed first', () => {
    const late = writeAndRead(20, 15);
    const early = writeAndRead(20, 3).map((event) => ({ ...event, key: 'y', process: 1 }));
    const events = [...late, ...early].sort((a, b) => a.time - b.time).map((event, index) => ({ ...event, index }));
    const result = finish(events, 100);
    expect(result.reason).toBe('2 of 2 keys are not linearizable; 1 is shown, the worst first, 1 more is not');
    expect(result.findings.map(({ key }) => key)).toEqual(['y']);
    // A known anomaly of one key must not hide that of another.
    expect(finish(events, 100, { plan: { ...plan, known: [] } }).findings).toHaveLength(2);
  });

  test('is unknown if a process has two open operations, also on different keys', () => {
    const events = writeAndRead(10).with(1, { index: 1, time: 1000, process: 0, type: 'invoke', f: 'get', key: 'y', value: null });
    expect(finish(events, 4)).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('at most one open operation') });
  });
});

describe('the early check', () => {
  test('finds only violations that the final check confirms, and nearly all of them', () => {
    const results = samples.map(({ seed, events }) => {
      const early = checkEarly(events, 7);
      const isInvalid = finish(events).verdict === 'invalid';
      if (early !== undefined) expect([isInvalid, early.finding.key]).toEqual([true, `k${seed % 6}`]);
      return { isInvalid, isFound: early !== undefined };
    });
    const invalid = results.filter(({ isInvalid }) => isInvalid);
    expect(invalid.length).toBeGreaterThan(5);
    expect(invalid.filter(({ isFound }) => isFound).length).toBeGreaterThan(0.9 * invalid.length);
  });

  test('finds a stale read late in a long key at the next look', () => {
    expect(checkEarly(writeAndRead(8000, 7900), 100)?.seenCount).toBe(31_701);
  });

  test('accepts a write of unknown outcome that takes effect long after the window has forgotten it', () => {
    const timeouts = Array.from({ length: 30 }, (_, i) => [
      { process: 10 + i, type: 'invoke', f: 'put', value: `late${i}` },
      { process: 10 + i, type: 'info', f: 'put', value: `late${i}` },
    ]);
    const reads = Array.from({ length: 10 }, () => [
      { process: 0, type: 'invoke', f: 'get', value: null },
      { process: 0, type: 'ok', f: 'get', value: 'late0' },
    ]);
    const rows = [...timeouts.flat(), ...writeAndRead(50), ...reads.flat()];
    const events = rows.map((row, index) => ({ ...row, key: 'x', index, time: index }) as ClientEvent);
    expect(checkEarly(events, 1)).toBeUndefined();
  });

  test("leaves a user's model to the final check", () => {
    const model = { name: 'never', init: 0, step: () => undefined };
    expect(checkEarly(writeAndRead(5), 1, { model })).toBeUndefined();
    expect(finish(writeAndRead(5), undefined, { model }).verdict).toBe('invalid');
  });
});
