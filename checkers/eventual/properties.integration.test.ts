/** Seeded tests: correct stores pass, wrong ones are caught, and the fast algorithms agree with naive ones. */
import { describe, expect, it } from 'vitest';
import type { CheckContext, HistoryEvent, OperationsEvidence, QueuePromises } from '../../src/core/index.ts';
import { eventualCheckers } from './checkers.ts';
import { COUNTED_MAX } from './model.ts';
import { includesSum, subsetSums } from './subset-sums.ts';
import { checkOperations } from './test-support/records.ts';
import { drawOf, simulatedHistory } from './test-support/stores.ts';

const seeds = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

function checkRun(name: string, history: readonly HistoryEvent[], queue: QueuePromises = {}) {
  const session =
    eventualCheckers.find((checker) => checker.name === name)?.open({ plan: { workload: { queue }, phases: {} } } as CheckContext) ??
    expect.fail();
  for (const event of history) session.history(event);
  return session.finish();
}

const ofSets = {
  drops: 'lost-element',
  repeats: 'duplicate-element',
  invents: 'unexpected-element',
  'applies failures': 'failed-element',
  'misses a node': 'missing-element|lost-element',
};
const ofCounters = {
  drops: 'wrong-final-count',
  repeats: 'wrong-final-count',
  invents: 'impossible-count',
  'misses a node': 'wrong-final-count',
};
const mistakes: Record<string, Record<string, string>> = {
  'set-full': ofSets,
  broadcast: ofSets,
  'g-counter': { ...ofCounters, 'applies failures': 'wrong-final-count' },
  'pn-counter': ofCounters,
  'unique-ids': { repeats: 'repeated-id' },
  'total-queue': {
    drops: 'lost-enqueue',
    repeats: 'duplicate-dequeue',
    invents: 'unexpected-dequeue',
    'applies failures': 'unexpected-dequeue',
  },
  kafka: {
    drops: 'lost-send',
    repeats: 'duplicate-send',
    invents: 'unexpected-poll',
    'applies failures': 'unexpected-poll',
    'reuses offsets': 'conflicting-offset',
    skips: 'poll-skip',
    rewinds: 'nonmonotonic-poll',
    'misses a node': 'missing-send',
    'lists the end': 'committed-offset-ahead',
    'forgets commits': 'committed-offset-lost',
  },
  watch: {
    drops: 'missed-event',
    skips: 'missed-event',
    'compacts deletes': 'missed-event',
    'hides compactions': 'missed-event',
    rewinds: 'nonmonotonic-watch',
    reorders: 'nonmonotonic-watch',
    'repeats events': 'nonmonotonic-watch',
    repeats: 'duplicate-event',
    invents: 'unexpected-event',
    'invents deletes': 'unexpected-event',
    'applies failures': 'unexpected-event',
    differs: 'conflicting-revision',
    'reuses revisions': 'conflicting-revision',
    'lowers revisions': 'revision-decreased',
    'lists old values': 'wrong-snapshot',
    'forgets history': 'lost-history',
  },
};

describe.each(Object.entries(mistakes))('%s', (name, rules) => {
  it('passes a correct store with stale reads, failures and unknown outcomes, and evaluates every rule', () => {
    for (const seed of seeds(20)) {
      const { verdict, reason, counts = {} } = checkRun(name, simulatedHistory(name, seed, 'redelivers'));
      expect({ seed, verdict, reason }).toEqual({ seed, verdict: 'valid', reason: undefined });
      for (const rule of Object.keys(eventualCheckers.find((checker) => checker.name === name)?.rules ?? {}))
        expect(counts[rule], rule).toBeGreaterThan(0);
    }
  });

  it('never blames a correct store whose history ends early', () => {
    for (const seed of seeds(10)) {
      const history = simulatedHistory(name, seed);
      const cuts = [drawOf(seed).integer(1, history.length), history.length - seed];
      for (const cut of cuts) expect(checkRun(name, history.slice(0, cut)).findings, `seed ${seed}, ${cut} events`).toEqual([]);
    }
  });

  it.each(Object.entries(rules))('catches a store that %s, with few operations', (mistake, rule) => {
    for (const seed of seeds(3)) {
      const history = simulatedHistory(name, seed, mistake, 0);
      const { findings } = checkRun(name, history);
      expect(findings.map((finding) => finding.rule).join(), `seed ${seed}`).toMatch(new RegExp(rule));
      for (const { evidence } of findings) {
        const { operations } = evidence as OperationsEvidence;
        expect(operations.length).toBeLessThanOrEqual(name.endsWith('counter') ? COUNTED_MAX + 2 : 4);
        expect(operations.filter(({ isWrong }) => isWrong)).toHaveLength(1);
        for (const { invoke, process, f } of operations) expect(history[invoke]).toMatchObject({ type: 'invoke', process, f });
      }
    }
  });
});

it('watchers that stall are inconclusive', () => {
  const history = simulatedHistory('watch', 1, 'stalls');
  expect(checkRun('watch', history)).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('did not reach revision') });
});

it('a queue whose unanswered dequeues remove elements is inconclusive, and invalid if it declares that they do not', () => {
  const history = simulatedHistory('total-queue', 1, undefined, 0.2);
  expect(checkRun('total-queue', history)).toMatchObject({ verdict: 'unknown', reason: expect.stringContaining('may have taken') });
  expect(checkRun('total-queue', history, { unansweredDequeue: 'removes-nothing' }).findings).toMatchObject([{ rule: 'lost-enqueue' }]);
});

it('the sums of subsets are those that trying every subset gives', () => {
  for (const seed of seeds(200)) {
    const draw = drawOf(seed);
    const factor = draw.item([1, 1, 2, 7]);
    const deltas = Array.from({ length: draw.integer(0, 9) }, () => factor * draw.item([-5, -2, 0, 1, 3, 3, 3, 11]));
    const naive = new Set(deltas.reduce((sums, delta) => sums.flatMap((sum) => [sum, sum + delta]), [0]));
    const sums = subsetSums(deltas.map(BigInt));
    const candidates = Array.from({ length: 1101 }, (_, i) => i - 400);
    expect(candidates.filter((sum) => includesSum(sums, BigInt(sum)))).toEqual(candidates.filter((sum) => naive.has(sum)));
  }
});

interface Call {
  process: number;
  f: string;
  value: number | number[] | null;
  invoke: number;
  complete: number;
}

/** Concurrent adds of 0 to 3, and reads of arbitrary elements. An event's time is its index in milliseconds. */
function arbitraryCalls(seed: number): Call[] {
  const draw = drawOf(seed);
  const free = Array.from({ length: 20 }, (_, i) => i);
  const take = () => free.splice(draw.integer(0, Math.min(5, free.length - 1)), 1)[0] ?? 0;
  const adds = [0, 1, 2, 4];
  return Array.from({ length: 10 }, (_, process) => {
    const [invoke = 0, complete = 0] = [take(), take()].sort((a, b) => a - b);
    const added = adds.indexOf(process);
    const value = added === -1 ? [0, 1, 2, 3].filter(() => draw.unit() < 0.7) : added;
    return { process, f: added === -1 ? 'read' : 'add', value, invoke, complete };
  });
}

it('set-full agrees with comparing every element with every read', () => {
  const seen = new Set<string>();
  for (const seed of seeds(300)) {
    const calls = arbitraryCalls(seed);
    const reads = calls.filter(({ f }) => f === 'read').sort((a, b) => a.invoke - b.invoke);
    const naive = { lost: [] as unknown[], stale: [] as unknown[], neverRead: [] as unknown[] };
    const latencies: number[] = [];
    for (const add of calls.filter(({ f }) => f === 'add').sort((a, b) => a.invoke - b.invoke)) {
      const shows = (read: Call) => (read.value as number[]).includes(add.value as number);
      const known = Math.min(add.complete, ...reads.filter(shows).map(({ complete }) => complete));
      const lacking = reads.findLast((read) => !shows(read));
      const latency = Math.max(0, (lacking?.invoke ?? 0) - known);
      if (lacking === reads.at(-1)) naive[latency > 0 ? 'lost' : 'neverRead'].push(add.value);
      else if (latencies.push(latency) && latency > 0) naive.stale.push(add.value);
    }
    const events = calls.flatMap(({ process, f, value, invoke, complete }) => [
      { process, f, type: 'invoke', value: f === 'read' ? null : value, time: invoke * 1e6 },
      { process, f, type: 'ok', value, time: complete * 1e6 },
    ]);
    const { data, findings } = checkOperations(
      events.sort((a, b) => a.time - b.time),
      'set-full',
      {},
    );
    const stableLatencies = { 0: Math.min(...latencies), 1: Math.max(...latencies) };
    expect(data, `seed ${seed}`).toMatchObject({
      ...naive,
      stableCount: latencies.length,
      ...(latencies.length > 0 && { stableLatencies }),
    });
    const isAfterLoad = calls.every(({ f, complete }) => f === 'read' || complete < (reads.at(-1)?.invoke ?? 0));
    expect(findings.some(({ rule }) => rule === 'lost-element')).toBe(naive.lost.length > 0 && isAfterLoad);
    if (naive.lost.length > 0) seen.add(isAfterLoad ? 'lost after the load' : 'lacking under load');
    for (const [outcome, elements] of Object.entries(naive)) if (elements.length > 0) seen.add(outcome);
  }
  expect(seen.size).toBe(5);
});
