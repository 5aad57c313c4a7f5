import { expect, it } from 'vitest';
import { converged, readStatus } from './status.ts';

it('reads the voters of a member, and neither voters nor a term of a removed one', () => {
  const voters = ['n1', 'n2'];
  expect(readStatus({ role: 'primary', term: 2, voters, data: '7' })).toEqual({ role: 'primary', leads: true, epoch: 2, voters });
  expect(readStatus({ role: 'removed', term: null, data: null })).toEqual({ role: 'removed', leads: false });
});

it.each([
  [['7', '7'], true],
  [['7', '8'], false],
  [['7', null], false],
  [[null, null], false],
])('members with the checksums %j have converged: %s', (sums, expected) => {
  expect(converged(new Map(sums.map((data, i) => [`n${i + 1}`, { data }])))).toBe(expected);
});
