import { describe, expect, it } from 'vitest';
import type { ConsistencyLevel } from '../../../src/core/index.ts';
import { conclude, infer, type SearchOptions } from '../check.ts';
import type { TransactionEvent } from '../history.ts';
import { drawsOf, eventsOf, flawsOf, stored } from '../test-support/histories.ts';
import type { Step, Transaction } from '../test-support/oracle.ts';
import { concatenated, hasAcyclicChoice, openChoices, runStore, type Store, staleSnapshots } from '../test-support/search-stores.ts';
import { replays } from './replay.ts';

const stores: readonly Store[] = ['serializable', 'snapshot-isolation', 'parallel-snapshot-isolation', 'cursor-stability'];

function inferred(history: readonly Transaction[], level: ConsistencyLevel, options: SearchOptions = {}) {
  const isList = history.some(({ steps }) => steps.some(([f]) => f === 'append'));
  return infer(stored(eventsOf(history), isList ? 'list-append' : 'rw-register'), level, options, { isDeterministic: true });
}
const check = (...args: Parameters<typeof inferred>) => conclude(inferred(...args));

describe('the history of a store that keeps its level', () => {
  it.each(stores)('is proven %s, also from concatenated logs', (store) => {
    for (let seed = 1; seed <= 4; seed += 1) {
      const draw = drawsOf(seed);
      const history = runStore(draw, store, { count: 600, clients: 2 + draw(20), keys: 3 + draw(40), isList: seed % 4 === 0 });
      for (const each of [history, concatenated(history)])
        expect(check(each, store), `seed ${seed}`).toMatchObject({ verdict: 'valid', isComplete: true });
    }
  });

  it('is proven in few steps from concatenated logs with stale reads of many keys', () => {
    const history = concatenated(runStore(drawsOf(1), 'cursor-stability', { count: 5000, clients: 10, keys: 500 }));
    expect(check(history, 'cursor-stability', { budgetMs: 100 }).verdict).toBe('valid');
  });

  it.each(stores.slice(1))('of %s refutes the next level, with true edges', (store) => {
    const history = runStore(drawsOf(1), store, { count: 600, clients: 10, keys: 20 });
    const { verdict, findings } = check(history, stores[stores.indexOf(store) - 1] as Store);
    expect([verdict, findings.flatMap(({ evidence }) => flawsOf(evidence, history, false))]).toEqual(['invalid', []]);
  });

  it('comes with an order of commits in which each read returns the last write', () => {
    const history = concatenated(runStore(drawsOf(2), 'serializable', { count: 500, clients: 8, keys: 6 }));
    const order = (check(history, 'serializable').commitOrder ?? []).flatMap((index) => history.filter(({ invoke }) => invoke === index));
    const values = new Map<string, Step[2]>();
    for (const { steps, outcome } of order)
      for (const [f, key, value] of steps) {
        if (f === 'w') values.set(key, value);
        else if (outcome === 'ok') expect(value).toBe(values.get(key) ?? null);
      }
    expect(new Set(order.filter(({ outcome }) => outcome === 'ok'))).toEqual(new Set(history.filter(({ outcome }) => outcome === 'ok')));
  });
});

describe('a store whose snapshots lag, with blind writes,', () => {
  const history = staleSnapshots(drawsOf(1), 4000, 50);

  it.each(['serializable', 'snapshot-isolation'] as const)('is proven %s in few steps', (level) => {
    expect(check(history, level, { budgetMs: 40 }).verdict).toBe('valid');
  });

  it('is proven in few steps although a write takes effect long after its acknowledgement', () => {
    const late = history.findIndex(({ steps }, i) => i > 2000 && steps.length > 2 && steps.every(([f]) => f === 'w'));
    const events = eventsOf(history);
    const { invoke, complete } = history[late] as Transaction;
    const moved = [events[invoke], events[complete]].map((event) => ({ ...(event as TransactionEvent), process: 99 }));
    const changed = events.filter((_, i) => i !== invoke && i !== complete).toSpliced(invoke - 600, 0, ...moved);
    expect(conclude(infer(stored(changed, 'rw-register'), 'serializable', { budgetMs: 1000 }, { isDeterministic: true })).verdict).toBe(
      'valid',
    );
  });
});

describe('many open choices', () => {
  it.each(['serializable', 'snapshot-isolation'] as const)('are decided at %s as by trying all of them', (level) => {
    const counts = { valid: 0, invalid: 0, unknown: 0, nested: 0 };
    for (let seed = 1; seed <= Number(process.env['FAULTLINE_ORACLE_HISTORIES'] ?? 40); seed += 1) {
      const draw = drawsOf(seed);
      const history = openChoices(draw, 4 + draw(7), 4 + draw(4));
      const { verdict, findings } = check(history, level);
      expect(verdict, `seed ${seed}`).toBe(hasAcyclicChoice(history) ? 'valid' : 'invalid');
      counts[verdict] += 1;
      for (const { evidence } of findings.filter((each) => !each.evidence.conclusion.includes('not shown'))) {
        expect(flawsOf(evidence, history, false), `seed ${seed}`).toEqual([]);
        if (evidence.cases?.some(({ label }) => label.length > 3)) counts.nested += 1;
      }
    }
    expect(Math.min(counts.valid, counts.invalid, counts.nested)).toBeGreaterThan(3);
  });

  it('that violate the level are found within a long history, and explained without it', () => {
    const draws = Array.from({ length: 50 }, (_, seed) => openChoices(drawsOf(seed), 3, 5));
    const planted = draws.find((each) => !hasAcyclicChoice(each)) ?? [];
    const history = concatenated([
      ...runStore(drawsOf(3), 'serializable', { count: 3000, clients: 10, keys: 10 }).map(renamed),
      ...planted,
    ]);
    const { anomalies, findings } = check(history, 'serializable');
    expect(anomalies).toEqual(['G-nonadjacent-item']);
    expect(findings[0]?.evidence.transactions.length).toBeLessThanOrEqual(planted.length);
    const own = history.filter(({ steps }) => planted.some((each) => each.steps === steps));
    expect(findings.flatMap(({ evidence }) => flawsOf(evidence, own, false))).toEqual([]);
  });

  const renamed = (each: Transaction): Transaction => ({ ...each, steps: each.steps.map(([f, key, value]) => [f, `other-${key}`, value]) });
});

describe('a search that reaches a limit', () => {
  const history = runStore(drawsOf(1), 'snapshot-isolation', { count: 2000, clients: 10, keys: 20 });

  it.each([
    [{ budgetMs: 1 }, '--budget'],
    [{ memoryBytes: 100_000 }, '--memory'],
  ])('of %j is no pass, unless that is accepted, and calls no anomaly allowed', (limits, flag) => {
    const undecided = { isComplete: false, allowed: [], notes: [expect.stringMatching(/^Not proven/)] };
    expect(check(history, 'snapshot-isolation', limits)).toMatchObject({
      verdict: 'unknown',
      reason: expect.stringContaining(flag),
      ...undecided,
    });
    expect(check(history, 'snapshot-isolation', { ...limits, acceptUndecided: true })).toMatchObject({ verdict: 'valid', ...undecided });
    expect(check(history, 'snapshot-isolation')).toMatchObject({ verdict: 'valid', allowed: expect.arrayContaining(['G2-item']) });
  });

  it('still reports what needs no search', () => {
    expect(check(history, 'serializable', { budgetMs: 0, acceptUndecided: true })).toMatchObject({ verdict: 'invalid', isComplete: true });
    expect(check(history, 'read-atomic', { budgetMs: 0 })).toMatchObject({ verdict: 'valid', isComplete: true });
  });

  it('of time is no pass either', () => {
    expect(conclude(infer(stored(eventsOf(history), 'rw-register'), 'snapshot-isolation', { budgetMs: 0 })).verdict).toBe('unknown');
  });
});

it('the replay refuses an order that does not explain the history', () => {
  const steps: Step[][] = [[['w', 'x', 1]], [['w', 'x', 2]], [['r', 'x', 1]]];
  const history = steps.map(
    (each, i): Transaction => ({ process: i >> 1, outcome: 'ok', invoke: 2 * i, complete: 2 * i + 1, steps: each }),
  );
  const observed = inferred(history, 'serializable');
  const serially = (...order: number[]) => order.flatMap((each) => [~each, each]);
  const accepts = (visibility: 'serial' | 'snapshot', order: 'data' | 'process' | 'realtime', ...schedules: number[][]) =>
    schedules.map((schedule) => replays(observed, { visibility, order }, schedule));
  expect(accepts('serial', 'data', serially(1, 0, 2), serially(0, 1, 2), serially(0, 2), serially(0, 2, 2))).toEqual([
    true,
    false,
    false,
    false,
  ]);
  expect(accepts('serial', 'process', serially(0, 2, 1), serially(1, 0, 2))).toEqual([true, false]);
  expect(accepts('serial', 'realtime', serially(0, 2, 1))).toEqual([false]);
  expect(accepts('snapshot', 'data', [~0, 0, ~2, ~1, 1, 2], [~0, ~1, 1, 0, ~2, 2])).toEqual([true, false]);
});
