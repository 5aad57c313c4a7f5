import { describe, expect, it } from 'vitest';
import { explore, foundIn } from '../../src/campaign/test-support/entry.ts';
import { directedEntry, expandEntry, resolvePlan } from '../../src/run/plan/expand.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { lies } from './liar.ts';
import { plantedBugs } from './rules.ts';
import { pbft } from './system.ts';

const system = 'pbft';

/** Bugs that a few seeds find. `faultline bugs run --system pbft` searches for all of them. */
const soonFound = plantedBugs.filter(({ name }) => ['small-quorum', 'slots-skipped', 'prepared-forgotten'].includes(name));

function runPlan(name: string, bug?: string) {
  const { plan } = expandEntry(directedEntry(system, name, name), 1);
  const variants = bug === undefined ? {} : Object.fromEntries(plan.system.nodes.map((node) => [node, bug]));
  return simulateRun({ expansion: resolvePlan({ ...plan, system: { ...plan.system, variants }, world: 'simulated' }), reproduce: () => '' })
    .verdict;
}

describe('PBFT', () => {
  it('agrees and serves while one replica of four lies and others crash', () => {
    const verdicts = explore({ system, seeds: 4, nodeCount: 4 });
    expect(verdicts.filter(({ outcome }) => outcome === 'violation' || outcome === 'broken')).toEqual([]);
    expect(verdicts.filter(({ outcome }) => outcome === 'pass').length).toBeGreaterThan(2);
    // In the majority phase the others must serve although a replica goes on lying.
    const inMajorityPhase = verdicts.flatMap(({ faults }) => faults).filter(({ id }) => id.startsWith('core-'));
    expect(inMajorityPhase.some(({ kind }) => Object.hasOwn(lies, kind))).toBe(true);
  });

  it('is not misled by a primary that proposes different batches, but by two replicas that lie together', () => {
    expect(runPlan('equivocation').outcome).toBe('pass');
    const { outcome, results } = runPlan('collusion');
    expect(outcome).toBe('violation');
    expect(results['linearizability']?.verdict).toBe('invalid');
    const [first] = results['agreement']?.findings ?? [];
    expect(first).toMatchObject({ rule: 'one-per-slot', node: 'n1' });
    expect(first?.message).toMatch(/n1 contradicted itself: it sent n2 and n4 its pre-prepare for batch \w+, but n3 one for batch \w+\./);
  });

  it('keeps a committed batch through a power cut during slow syncs, unless repeated votes overtake the disk', () => {
    const name = 'repeats-not-durable';
    expect(runPlan(name).outcome).toBe('pass');
    expect(foundIn(runPlan(name, name))).toContain('agreement/committed-kept');
  });

  // A primary that lied had proposed a batch again in another slot, which one replica executed. Nobody waits for such a slot.
  it('has converged as soon as the states are equal, whatever led to them', () => {
    const converged = (...hashes: string[]): boolean =>
      pbft.converged(new Map(hashes.map((stateHash, i) => [`n${i + 1}`, { stateHash, executed: 88 + i }])));
    expect([converged('a', 'a', 'a'), converged('a', 'a', 'b')]).toEqual([true, false]);
  });

  it.each(soonFound)('is found out if $name is planted', ({ name: bug, foundBy }) => {
    const found = foundIn(explore({ system, seeds: 30, bug }).at(-1));
    expect(
      foundBy.some((expected) => found.includes(expected)),
      found.join(', '),
    ).toBe(true);
  });
});
