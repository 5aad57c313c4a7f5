import { describe, expect, it } from 'vitest';
import type { Plan, RunVerdict } from '../../core/index.ts';
import { simulateRun } from '../../run/simulated-run.ts';
import { testEntry } from '../test-support/entry.ts';
import { drawPlan, type ExploreStrategy } from './draw-plan.ts';

/** Runs one seed after the other, from 1 to `count`. */
function* campaign(
  strategy: ExploreStrategy,
  count: number,
  variants: Record<string, string> = {},
): Generator<{ plan: Plan; verdict: RunVerdict }> {
  const entry = { ...testEntry, system: { ...testEntry.system, variants } };
  for (let seed = 1; seed <= count; seed += 1) {
    const expansion = drawPlan(entry, seed, strategy);
    yield { plan: expansion.plan, verdict: simulateRun({ expansion, reproduce: () => '' }).verdict };
  }
}

const strategies: readonly ExploreStrategy[] = ['swarm', 'pct'];

describe.each(strategies)('runs with plans of %s', (strategy) => {
  const ran = [...campaign(strategy, 40)];

  it('find no violation in the reference node, and are rarely vacuous', () => {
    for (const { plan, verdict } of ran) {
      const { vacuity: _, ...others } = verdict.checkers;
      for (const [name, result] of Object.entries(others)) expect({ seed: plan.seed, name, ...result }).toMatchObject({ verdict: 'valid' });
    }
    expect(ran.filter(({ verdict }) => verdict.outcome !== 'pass').length).toBeLessThanOrEqual(6);
  });

  // A pct plan is a swarm plan with priorities.
  if (strategy === 'pct')
    it('have the same digests when they are repeated', () => {
      const again = [...campaign(strategy, 12)];
      expect(again.map(({ verdict }) => verdict.digest)).toEqual(ran.slice(0, 12).map(({ verdict }) => verdict.digest));
    });
});

describe('pct plans of small batches', () => {
  // With these seeds, slow links and short time-outs of clients once let retries fill the log faster than it was committed.
  it.each([10_329, 11_291, 11_493])('let the reference node commit its log in time: seed %i', (seed) => {
    const expansion = drawPlan(testEntry, seed, 'pct');
    expect(expansion.plan.system.config['maxBatchEntries']).toBe(1);
    expect(simulateRun({ expansion, reproduce: () => '' }).verdict.outcome).not.toBe('violation');
  });
});

describe('a planted bug', () => {
  it('is found by swarm plans', () => {
    const variants = Object.fromEntries(testEntry.system.nodes.map((node) => [node, 'retry-applied-twice']));
    const outcomes = new Set<string>();
    for (const { verdict } of campaign('swarm', 25, variants)) if (outcomes.add(verdict.outcome).has('violation')) break;
    expect(outcomes).toContain('violation');
  });
});
