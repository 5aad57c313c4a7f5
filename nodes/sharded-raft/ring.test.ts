import fc from 'fast-check';
import { expect, it } from 'vitest';
import { RING_SIZE, Ring, RingChange, ringPosition } from './ring.ts';
import { defaultSettings, groupNames, placeGroups, readSettings } from './settings.ts';

it('moves few keys when a group joins, only to that group, and spreads them evenly', () => {
  const positions = Array.from({ length: 100_000 }, (_, i) => ringPosition(`key-${i}`));
  const ownersWith = (count: number) => {
    const ring = new Ring(groupNames(count), defaultSettings.virtualNodes);
    return positions.map((position) => ring.ownerAt(position));
  };
  for (let n = 2, before = ownersWith(2); n <= 8; n += 1) {
    const after = ownersWith(n + 1);
    const moved = after.filter((owner, i) => owner !== before[i]);
    const limit = (1.25 * positions.length) / (n + 1);
    expect(new Set(moved)).toEqual(new Set([`g${n + 1}`]));
    expect(moved.length).toBeLessThanOrEqual(limit);
    for (const group of groupNames(n + 1)) expect(after.filter((owner) => owner === group).length).toBeLessThanOrEqual(limit);
    before = after;
  }
});

it('knows both ends of the move of any position', () => {
  const groups = fc.subarray(groupNames(5), { minLength: 1 });
  const property = fc.property(groups, groups, fc.integer({ min: 1, max: 4 }), fc.nat(RING_SIZE - 1), (formerGroups, next, count, at) => {
    const change = new RingChange({ number: 2, groups: next, formerGroups, virtualNodes: count, layout: '' });
    const source = change.before.ownerAt(at) ?? '';
    const target = change.after.ownerAt(at) ?? '';
    expect(change.movesOf(source).targets.includes(target)).toBe(source !== target);
    expect(change.movesOf(target).sources.includes(source)).toBe(source !== target);
    expect(next.reduce((sum, group) => sum + change.after.shareOf(group), 0)).toBeCloseTo(1);
  });
  fc.assert(property);
});

it('hashes only the part of a key in braces', () => {
  expect(ringPosition('{a}1')).toBe(ringPosition('x{a}2'));
  expect(ringPosition('{}1')).not.toBe(ringPosition('{}2'));
});

it('spreads the groups over the nodes, and refuses impossible settings', () => {
  const placed = placeGroups({ ...defaultSettings, groupCount: 2 }, ['n5', 'n1', 'n2', 'n3', 'n4']);
  expect([...placed.values()].map(String)).toEqual(['n1,n2,n3,n4,n5', 'n1,n2,n3', 'n1,n4,n5']);
  expect(placeGroups(defaultSettings, ['n1', 'n2']).get('g2')).toEqual(['n1', 'n2']);
  expect(readSettings({ virtualNodes: '8' })).toBe('virtualNodes: expected a whole number from 1 to 1024, got "8"');
  expect(readSettings({ groupCount: 2 })).toBe('firstGroupCount: expected at most groupCount (2), got 3');
});
