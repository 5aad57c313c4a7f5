import { describe, expect, it } from 'vitest';
import { explore, foundIn } from '../../src/campaign/test-support/entry.ts';
import { detectors } from './detector.ts';
import { plantedBugs } from './rules.ts';

const system = 'failure-detector';

describe('a failure detector', () => {
  it.each(detectors)('notices crashes and forgives live nodes, with %s', (detector) => {
    const verdicts = explore({ system, seeds: 6, config: { detector } });
    expect(verdicts.filter(({ outcome }) => outcome === 'violation' || outcome === 'broken')).toEqual([]);
    expect(verdicts.filter(({ outcome }) => outcome === 'pass').length).toBeGreaterThan(4);
  });

  it.each(plantedBugs)('is found out if $name is planted', ({ name: bug, foundBy }) => {
    const found = foundIn(explore({ system, seeds: 50, bug }).at(-1));
    expect(
      foundBy.some((expected) => found.includes(expected)),
      found.join(', '),
    ).toBe(true);
  });
});
