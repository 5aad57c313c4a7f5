import { describe, expect, it } from 'vitest';
import { explore, foundIn } from '../../src/campaign/test-support/entry.ts';
import { plantedBugs } from './rules.ts';

const system = 'logical-clocks';

describe('logical clocks', () => {
  it('show what happened before what, also after restarts', () => {
    const verdicts = explore({ system, seeds: 12 });
    expect(verdicts.filter(({ outcome }) => outcome !== 'pass')).toEqual([]);
  });

  it('are right in other systems too, if their settings ask for clocks', () => {
    for (const other of ['raft', 'two-phase-commit']) {
      const [verdict] = explore({ system: other, seeds: 1, config: { clocks: true }, checkers: ['happens-before'] });
      expect(verdict?.checkers['happens-before'], other).toEqual({ verdict: 'valid' });
    }
  });

  it.each(plantedBugs)('are found out if $name is planted', ({ name: bug, foundBy }) => {
    const found = foundIn(explore({ system, seeds: 50, bug }).at(-1));
    expect(
      foundBy.some((expected) => found.includes(expected)),
      found.join(', '),
    ).toBe(true);
  });
});
