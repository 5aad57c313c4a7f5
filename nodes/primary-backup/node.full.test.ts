import { describe, expect, it } from 'vitest';
import { explore } from '../../src/campaign/test-support/entry.ts';
import { directedEntry, expandEntry, overrideEntry, resolvePlan } from '../../src/run/plan/expand.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { plantedBugs } from './rules.ts';

const name = 'primary-backup';

describe('a primary and its backups', () => {
  it('stay linearizable and converge under every kind of fault', () => {
    const verdicts = explore({ system: name, seeds: 10 });
    expect(verdicts.filter(({ outcome }) => outcome === 'violation' || outcome === 'broken')).toEqual([]);
    expect(verdicts.filter(({ outcome }) => outcome === 'pass').length).toBeGreaterThan(7);
  });

  it('lose acknowledged writes at a failover if replication is asynchronous', () => {
    expect(
      explore({ system: name, seeds: 200, config: { replication: 'asynchronous' } }).at(-1)?.checkers['linearizability']?.verdict,
    ).toBe('invalid');
  });

  it.each(plantedBugs)('pass the directed plan of $name, in which clients see that bug', ({ name: bug }) => {
    const run = (bugs: string[], seed: number) => {
      const { plan } = expandEntry(overrideEntry(directedEntry({ name }, bug, bug), { bugs, nodeArgs: [] }), seed);
      return simulateRun({ expansion: resolvePlan({ ...plan, world: 'simulated' }), reproduce: () => '' }).verdict;
    };
    const isSeen = (seed: number) => run([bug], seed).checkers['linearizability']?.verdict === 'invalid';
    const seed = [1, 2, 3, 4].find(isSeen) ?? expect.fail('clients never saw the bug');
    expect(run([], seed).outcome).toBe('pass');
  });
});
