import { expect, it } from 'vitest';
import { readHash, writeHash } from './shared-state.ts';

it('the state in the address can be read back', () => {
  const shared = { view: { fromMs: 12.5, toMs: 900.125 }, pinned: 41, filter: 's:fail k:"a b" &=#', momentMs: 77.25, finding: '2.3' };
  expect(readHash(writeHash(shared), 1000)).toEqual(shared);
  expect(writeHash({})).toBe('');
});

it('invalid parts of the address are ignored', () => {
  for (const hash of [
    '',
    '#',
    '#t=5',
    '#t=9,3',
    '#t=-5,3',
    '#t=a,b',
    '#t=0,1e9',
    '#op=-1',
    '#op=1e99',
    '#finding=0',
    '#finding=1.0',
    '#at=',
    '#at=-1',
    '#at=x',
    '#at=1e9',
    '#filter=',
    '#%',
  ])
    expect(readHash(hash, 1000), hash).toEqual({});
});
