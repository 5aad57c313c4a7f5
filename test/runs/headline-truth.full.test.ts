import { describe, expect, it } from 'vitest';
import { type FaultStep, isClientEvent, type NodeId, type Plan } from '../../src/core/index.ts';
import { describeFinding, outlineViolation } from '../../src/findings/index.ts';
import { summarize } from '../../src/run/record/verdict.ts';
import { runPlan, simulatedPlan } from '../../src/run/test-support/simulated.ts';

/** More seeds: `HEADLINE_SEEDS=100 npx vitest run test/runs/headline-truth.full.test.ts`. */
const seedCount = Number(process.env['HEADLINE_SEEDS'] ?? 5);
const seeds = Array.from({ length: seedCount }, (_, i) => i + 1);
const nodes = ['n1', 'n2', 'n3', 'n4', 'n5'];

/** One of five nodes answers reads without asking the leader. So every stale read comes from that node. */
function planOf(seed: number, faults: readonly FaultStep[], buggy: NodeId = 'n5'): Plan {
  return {
    ...simulatedPlan,
    seed,
    system: { ...simulatedPlan.system, nodes, variants: { [buggy]: 'stale-read' } },
    load: { ...simulatedPlan.load, concurrency: 10, ratePerSecond: 400 },
    faults,
  };
}

interface Headline {
  readonly headline: string;
  readonly answeredBy: NodeId | undefined;
  /** Faults that the headline names. */
  readonly faults: readonly string[];
  /** Nodes that the first fault affected. */
  readonly affected: readonly string[];
}

/**
 * The headline of the wrong answer, and the node that gave it according to the history. The run's own headline must tell the mistake
 * before that answer, which needs no fault.
 */
function headlineOf(plan: Plan): Headline {
  const { verdict, history } = runPlan(plan);
  const [buggy] = Object.keys(plan.system.variants);
  expect(summarize(verdict).headline).toMatch(
    new RegExp(`(^|: )${buggy} answered a read without asking (the leader|whether it still led)$`),
  );
  const outline = outlineViolation(verdict.results);
  const finding = (outline?.harm ?? outline?.first)?.finding;
  const operation = finding?.evidence?.['operation'] as { readonly complete: number } | undefined;
  const event = history[operation?.complete ?? -1];
  return {
    headline: finding === undefined ? '' : describeFinding(finding),
    answeredBy: event !== undefined && isClientEvent(event) ? event.node : undefined,
    faults: finding?.cause?.faults ?? [],
    affected: verdict.faults[0]?.target ?? [],
  };
}

const isolated = (target: NodeId): FaultStep => ({
  id: 'f1',
  kind: 'partition',
  shape: 'isolate',
  target: [target],
  when: { atMs: 200 },
  forMs: 2500,
});
const killed: FaultStep = { id: 'f1', kind: 'kill', target: 'leader', when: { atMs: 200 }, forMs: 2500 };
/**
 * If n5 itself leads, its answers are not stale, and only its trace shows the bug. No node is named if another answer may be the wrong one, as
 * with two reads during two concurrent writes.
 */
const wrong =
  /^(Stale read: n5 answered a read of k\d+ with an old value|Stale read: a read of k\d+ saw an old value|Stale read or lost write: a read of k\d+( from n5)? missed an acknowledged write|Not linearizable: a read of k\d+ saw .*, which contradicts other answers|n5 answered a read without asking whether it still led)$/;
const headlines: string[] = [];

describe.each(seeds)('a node that answers stale reads, seed %i', (seed) => {
  it.each([
    ['no fault at all', []],
    ['another node cut off', [isolated('n1')]],
    ['another node paused', [{ id: 'f1', kind: 'pause', target: ['n2'], when: { atMs: 200 }, forMs: 2500 }]],
  ] satisfies [string, FaultStep[]][])('is named without a fault: %s', (_, faults) => {
    const { headline, answeredBy } = headlineOf(planOf(seed, faults));
    expect(headline).toMatch(wrong);
    if (/old value$|from/.test(headline) && headline.includes('n5')) expect(answeredBy).toBe('n5');
    headlines.push(headline);
  });

  it('is named without the kill of the leader, because the same happens without it', () => {
    const { headline, affected } = headlineOf(planOf(seed, [killed]));
    // If n5 itself was the leader, the kill is a cause: n5 missed the writes until its restart.
    if (!affected.includes('n5')) expect(headline).toMatch(wrong);
  });

  it('is named with the partition if it is a leader that answers stale reads only while it is cut off', () => {
    // The partition lasts until the end. Otherwise the node would become a follower with stale reads that need no fault.
    const cut: FaultStep = { id: 'f1', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 200 } };
    const correct = planOf(seed, [cut], 'none');
    // Only the begin of the partition counts here.
    const short = { ...correct, phases: { ...correct.phases, safetyMs: 300, coreMs: 0 } };
    const [leader = ''] = runPlan(short).verdict.faults[0]?.target ?? [];
    const { headline, answeredBy, faults } = headlineOf(planOf(seed, [cut], leader));
    expect(headline).toMatch(
      new RegExp(
        `(^Stale read: ${leader} answered .* with an old value|from ${leader} missed an acknowledged write), while ${leader} was cut off from all others$`,
      ),
    );
    expect(answeredBy).toBe(leader);
    expect(faults).toEqual(['f1']);
  });
});

it('nearly every headline names a node', () => {
  expect(headlines.length).toBe(3 * seedCount);
  expect(headlines.filter((headline) => headline.includes('n5')).length / headlines.length).toBeGreaterThan(0.8);
});
