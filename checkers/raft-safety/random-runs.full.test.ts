import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { TraceItem } from '../../src/core/index.ts';
import type { RuleName } from './rule-names.ts';
import { modelTrace } from './test-support/model-cluster.ts';
import { correctRules, type ModelRules } from './test-support/model-rules.ts';
import { checkTrace } from './test-support/scenario-cluster.ts';

const STEPS = 400;
const CORRECT_RUNS = 2000;
const LONG_CORRECT_RUNS = 10;
/** Number of seeds within which a broken rule must be found. */
const SEEDS_PER_BUG = 200;
/** The seed and size of runs in which nothing happens that a rule could compare. */
const IDLE_RUNS = [
  [608582009, 5],
  [878980526, 1],
];

const seeds = fc.integer({ min: 0, max: 2 ** 31 });
const sizes = fc.constantFrom(1, 3, 5);

describe('random runs of a correct Raft', () => {
  it('have no findings', () => {
    fc.assert(
      fc.property(seeds, sizes, (seed, nodeCount) => {
        const items = modelTrace({ seed, nodeCount, steps: STEPS, rules: correctRules });
        const { findings, verdict } = checkTrace(items);
        expect(findings).toEqual([]);
        expect(verdict).toBe(isIdle(items) ? 'unknown' : 'valid');
      }),
      { numRuns: CORRECT_RUNS + IDLE_RUNS.length, examples: IDLE_RUNS },
    );
  });

  it('have no findings if they are long, and evaluate every rule', () => {
    const evaluated = new Set<string>();
    fc.assert(
      fc.property(seeds, (seed) => {
        const { findings, counts } = checkTrace(modelTrace({ seed, nodeCount: 5, steps: 10 * STEPS, rules: correctRules }));
        expect(findings).toEqual([]);
        for (const [rule, count] of Object.entries(counts ?? {})) if (count > 0) evaluated.add(rule);
      }),
      { numRuns: LONG_CORRECT_RUNS },
    );
    expect(evaluated.size).toBe(14);
  });

  it('have no findings if events are missing', () => {
    fc.assert(
      fc.property(seeds, fc.array(fc.nat(), { minLength: 1, maxLength: 4 }), (seed, lost) => {
        const items = modelTrace({ seed, nodeCount: 3, steps: STEPS, rules: correctRules });
        // The last event of a boot is never lost alone: its line is written before any effect of its step leaves the node.
        const hasSuccessor = (at: number) => items.slice(at + 1).some((later) => isSameBoot(items[at], later));
        const holes = new Set(lost.map((at) => at % items.length).filter(hasSuccessor));
        expect(checkTrace(items.filter((_, at) => !holes.has(at))).findings).toEqual([]);
      }),
      { numRuns: CORRECT_RUNS / 4 },
    );
  });
});

describe('random runs of a broken Raft', () => {
  const bugs: readonly (readonly [keyof ModelRules, RuleName])[] = [
    ['voteDurable', 'vote-durability'],
    ['entriesDurable', 'append-durability'],
    ['countsOwnTermOnly', 'commit-legality'],
    ['removesConflictsOnly', 'truncation'],
    ['comparesLogs', 'leader-completeness'],
    ['knowsDuplicates', 'exactly-once'],
    ['bindsCommitToLog', 'commit-legality'],
    ['countsVotersOnce', 'election-safety'],
    ['snapshotsHaveSessions', 'exactly-once'],
    ['snapshotsAreApplied', 'apply-after-commit'],
    ['installsOnlyNewer', 'monotonic'],
  ];

  it.each(bugs)('without %s violate %s', (bug, rule) => {
    const rules = { ...correctRules, [bug]: false };
    const broken = new Set<string>();
    for (let seed = 0; seed < SEEDS_PER_BUG && !broken.has(rule); seed += 1)
      for (const finding of checkTrace(modelTrace({ seed, nodeCount: seed % 2 === 0 ? 3 : 5, steps: 2 * STEPS, rules })).findings)
        broken.add(finding.rule);
    expect([...broken]).toContain(rule);
  });

  it('have the same verdict in every order of events between nodes', () => {
    const bug = fc.constantFrom(undefined, ...bugs.map(([name]) => name));
    fc.assert(
      fc.property(seeds, bug, fc.infiniteStream(fc.nat()), (seed, broken, draws) => {
        const rules = broken === undefined ? correctRules : { ...correctRules, [broken]: false };
        const items = modelTrace({ seed, nodeCount: 3, steps: STEPS, rules });
        const result = checkTrace(items);
        const shuffledResult = checkTrace(shuffled(items, draws));
        expect(shuffledResult.verdict).toBe(result.verdict);
        if (broken === undefined) expect(shuffledResult.findings).toEqual([]);
      }),
      { numRuns: CORRECT_RUNS / 4 },
    );
  });
});

/** A run without a leader, without a message and with at most one read gives too little evidence for a pass. */
function isIdle(items: readonly TraceItem[]): boolean {
  const count = (name: string) => items.filter((item) => item.kind === 'event' && item.event.event === name).length;
  return count('lead') === 0 && count('send') === 0 && count('read') < 2;
}

/** Keeps the order of each node's events, and draws the order between nodes. */
function shuffled(items: readonly TraceItem[], draws: Iterator<number>): TraceItem[] {
  const nodeOf = (item: TraceItem) => (item.kind === 'event' ? item.event.node : item.node);
  const queues = [...new Set(items.map(nodeOf))].map((node) => items.filter((item) => nodeOf(item) === node));
  const order: TraceItem[] = [];
  while (queues.length > 0) {
    const at = Number(draws.next().value) % queues.length;
    const burst = 1 + (Number(draws.next().value) % 20);
    order.push(...(queues[at]?.splice(0, burst) ?? []));
    if (queues[at]?.length === 0) queues.splice(at, 1);
  }
  return order;
}

function isSameBoot(a: TraceItem | undefined, b: TraceItem): boolean {
  return a?.kind === 'event' && b.kind === 'event' && a.event.node === b.event.node && a.event.boot === b.event.boot;
}
