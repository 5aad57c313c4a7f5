import { expect, it } from 'vitest';
import { describeFaults, faultKinds } from './faults/kinds.ts';

it("every kind of fault declares what it must affect, also a system's own", () => {
  const own = describeFaults({ compact: { description: 'compacts the log', begin: { method: 'POST', path: '/compact' } } });
  const kinds = [...Object.entries(faultKinds), ...own];
  expect(kinds.length).toBeGreaterThan(20);
  const without = kinds.filter(([, { goals }]) => !goals.some(({ of }) => of === 'service' || of === 'disk' || of === 'link'));
  // A pause of the load breaks nothing. The outages during it have the goals.
  expect(without.map(([kind]) => kind)).toEqual(['pause-load']);
});
