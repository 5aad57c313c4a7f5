import { describe, expect, it } from 'vitest';
import { explore, foundIn } from '../../src/campaign/test-support/entry.ts';
import { directedEntry, expandEntry, resolvePlan } from '../../src/run/plan/expand.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { plantedBugs } from './rules.ts';

const system = 'bully';

describe('the bully algorithm', () => {
  it('has one leader at a time, in the end the highest node, whatever nodes crash', () => {
    const verdicts = explore({ system, seeds: 12 });
    expect(verdicts.filter(({ outcome }) => outcome === 'violation' || outcome === 'broken')).toEqual([]);
    expect(verdicts.filter(({ outcome }) => outcome === 'pass').length).toBeGreaterThan(9);
  });

  it('has two leaders, for moments or for long, if a node is paused or cut off', () => {
    const { plan } = expandEntry(directedEntry(system, 'split-brain', 'split-brain'), 1);
    const { verdict } = simulateRun({ expansion: resolvePlan({ ...plan, world: 'simulated' }), reproduce: () => '' });
    expect(verdict).toMatchObject({ outcome: 'inconclusive', checkers: { liveness: { verdict: 'valid' } } });
    expect(verdict.results['leader-election']?.counts).toMatchObject({ transient: 1, lasting: 1 });
  });

  it.each(plantedBugs)('is found out if $name is planted', ({ name: bug, foundBy }) => {
    const found = foundIn(explore({ system, seeds: 50, bug }).at(-1));
    expect(
      foundBy.some((expected) => found.includes(expected)),
      found.join(', '),
    ).toBe(true);
  });
});
