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

it.each([
  ['an arbiter', { role: 'arbiter', term: 1, data: null }],
  ['a delayed member', { role: 'secondary', term: 1, isDelayed: true, data: '0' }],
])('compares the others without %s', (_, other) => {
  const beside = (...sums: string[]) => converged(new Map(Object.entries([other, ...sums.map((data) => ({ data }))])));
  expect([beside('7', '7'), beside('7', '8'), beside()]).toEqual([true, false, false]);
  expect(readStatus(other)).toMatchObject({ hasReplica: false });
});
