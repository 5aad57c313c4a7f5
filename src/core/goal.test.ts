import { expect, it } from 'vitest';
import { describeFaults, faultKinds } from './faults/kinds.ts';
import { describeUntested, type Goal } from './goal.ts';

it("every kind of fault declares what it must affect, also a system's own", () => {
  const own = describeFaults({ compact: { description: 'compacts the log', begin: { method: 'POST', path: '/compact' } } });
  const kinds = [...Object.entries(faultKinds), ...own];
  expect(kinds.length).toBeGreaterThan(20);
  const without = kinds.filter(([, { goals }]) => !goals.some(({ of }) => of === 'service' || of === 'disk' || of === 'link'));
  // A pause of the load breaks nothing. The outages during it have the goals.
  expect(without.map(([kind]) => kind)).toEqual(['pause-load']);
});

it('lists what was not tested in one line', () => {
  const goal = (test: string, place?: string, evidence?: string): Goal => ({
    what: `${place} ${test}`,
    test,
    required: false,
    advice: '',
    ...(place !== undefined && { place }),
    ...(evidence !== undefined && { evidence }),
  });
  expect(describeUntested([goal('kills', 'db', 'f1')])).toBeUndefined();
  const goals = [
    ...[goal('kills', 'api', 'f1'), goal('kills', 'db'), goal('pauses', 'api'), goal('partitions', 'api')],
    ...[goal('resets', 'web > db'), goal('lost replies', 'web > db'), goal('resets', 'api > db', 'r1'), goal('lost replies', 'api > db')],
    goal('reads'),
  ];
  expect(describeUntested(goals)).toBe('kills of db; pauses, partitions of api; lost replies of api > db; the link web > db; reads');
});
