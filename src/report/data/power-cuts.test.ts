import { expect, it } from 'vitest';
import { splitRemoved } from './power-cuts.ts';

it('says which bytes and names each node lost', () => {
  const files = [
    { file: 'wal/1', lostBytes: 1204, offset: 8192, torn: true },
    { file: 'pid', lostBytes: 1, offset: 0, torn: false, isBack: true },
    { file: 'spare', lostBytes: 0, offset: 4096, torn: false },
  ];
  const undone = ['create a', 'create b', 'rename a to b', 'remove b'];
  const loss = { n1: { lostBytes: 1205, torn: true, files }, n2: { lostBytes: 0, torn: false, undone, undoneOmitted: 5 } };
  const bytes =
    'n1 lost 1,204 bytes of wal/1 (torn at offset 8,192), 1 byte of the earlier pid (from offset 0), a change of the length of spare.';
  expect(splitRemoved({ loss, boots: { n1: 2 } })).toEqual({
    effect: { boots: { n1: 2 } },
    removed: {
      all: [bytes, 'Undone on n2: create a, create b, rename a to b, remove b, and 5 more.'],
      briefly: [bytes, 'Undone on n2: create a, create b, rename a to b, and 6 more.'],
    },
  });
});

it('does not say that all bytes after a reordered page were lost', () => {
  const files = [{ file: 'db', lostBytes: 100, offset: 4096, torn: false, isReordered: true }];
  expect(splitRemoved({ loss: { n1: { lostBytes: 100, torn: false, files } } }).removed?.all).toEqual([
    'n1 lost 100 bytes of db (the page at offset 4,096, although a later write survived).',
  ]);
});

it('leaves the effect of a power cut on another disk alone', () => {
  expect(splitRemoved({ loss: { n1: { lostBytes: 7, torn: false } } })).toEqual({});
});
