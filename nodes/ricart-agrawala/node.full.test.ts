import { describe, expect, it } from 'vitest';
import { explore, foundIn } from '../../src/campaign/test-support/entry.ts';
import { isClientEvent } from '../../src/core/index.ts';
import { directedEntry, expandEntry, resolvePlan } from '../../src/run/plan/expand.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { plantedBugs } from './rules.ts';

const system = 'ricart-agrawala';

describe('Ricart and Agrawala', () => {
  it('let one client at a time hold a lock, under every fault that they tolerate', () => {
    const verdicts = explore({ system, seeds: 12 });
    expect(new Set(verdicts.map(({ outcome }) => outcome))).toEqual(new Set(['pass']));
  });

  it('send 2(n-1) messages for each entry', () => {
    for (const { results } of explore({ system, seeds: 4, nodeCount: 5 })) {
      const { entries = 0, messages } = results['mutual-exclusion']?.counts ?? {};
      expect(entries).toBeGreaterThan(0);
      expect(messages).toBe(2 * (5 - 1) * entries);
    }
  });

  it('give no lock to anybody while a node is dead', () => {
    const { plan } = expandEntry(directedEntry(system, 'dead-node', 'dead-node'), 1);
    const { history, verdict } = simulateRun({ expansion: resolvePlan({ ...plan, world: 'simulated' }), reproduce: () => '' });
    const [{ beganAtMs = 0, endedAtMs = 0 } = {}] = verdict.faults;
    const given = history.filter((event) => isClientEvent(event) && event.f === 'acquire' && event.type === 'ok');
    const during = given.filter(({ time }) => time / 1e6 > beganAtMs + 100 && time / 1e6 < endedAtMs);
    expect([given.length > 0, during]).toEqual([true, []]);
  });

  it('promise nothing when a node is killed: what goes wrong then is inconclusive', () => {
    const verdicts = explore({ system, seeds: 12, randomFaults: ['kill'] });
    const wrong = verdicts.filter(({ checkers }) => checkers['linearizability']?.verdict === 'invalid');
    expect(wrong.length).toBeGreaterThan(0);
    expect(new Set(wrong.map(({ outcome }) => outcome))).toEqual(new Set(['inconclusive']));
    expect(wrong[0]?.note).toContain('ricart-agrawala does not promise to survive f1 (kill)');
  });

  it.each(plantedBugs)('are found out if $name is planted', ({ name: bug, foundBy }) => {
    const found = foundIn(explore({ system, seeds: 20, bug }).at(-1));
    expect(
      foundBy.some((expected) => found.includes(expected)),
      found.join(', '),
    ).toBe(true);
  });
});
