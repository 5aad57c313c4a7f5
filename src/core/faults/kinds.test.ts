import { expect, it } from 'vitest';
import { faultKindOf, randomFaults, randomFaultsWith } from './kinds.ts';

it('a name means what the given system says, and nothing without a system', () => {
  const begin = { method: 'POST', path: '/flush' };
  const first = { flush: { description: 'empties the cache', begin, isInstant: true } } as const;
  const second = { flush: { description: 'blocks while it writes', begin, isolates: true } } as const;
  expect(faultKindOf('flush', first)).toMatchObject({ does: 'empties the cache', isInstant: true });
  expect(faultKindOf('flush', second)).toMatchObject({ does: 'blocks while it writes', isolates: true });
  expect([first, second].map((faults) => randomFaultsWith(faults).get('flush')?.weight)).toEqual(['soft', 'hard']);
  expect([faultKindOf('flush'), randomFaults.get('flush'), faultKindOf('toString', first)]).toEqual([undefined, undefined, undefined]);
});
