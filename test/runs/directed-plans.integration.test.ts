import { describe, expect, it } from 'vitest';
import type { RunVerdict } from '../../src/core/index.ts';
import { directedEntry, expandEntry, overrideEntry, resolvePlan } from '../../src/run/plan/expand.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';

/** Runs a directed plan in the simulation, with or without its bug. */
function simulate(name: string, bugs: readonly string[], seed: number): RunVerdict {
  const { plan } = expandEntry(overrideEntry(directedEntry('raft', name, name), { bugs, nodeArgs: [] }), seed);
  return simulateRun({ expansion: resolvePlan({ ...plan, world: 'simulated' }), reproduce: () => '' }).verdict;
}

describe('the directed plan of vote-not-persisted', () => {
  it('leads to two leaders of one term with the bug, and to no violation without it', () => {
    let withTwo = 0;
    let seed = 0;
    while (withTwo < 2 && seed < 8) {
      seed += 1;
      const { findings = [] } = simulate('vote-not-persisted', ['vote-not-persisted'], seed).results['raft-safety'] ?? {};
      if (findings.some(({ evidence }) => Array.isArray(evidence?.['leaders']))) withTwo += 1;
      expect(simulate('vote-not-persisted', [], seed).outcome).toBe('pass');
    }
    expect(withTwo).toBe(2);
  });
});
