import { expect, it } from 'vitest';
import { failedNodeLines, withoutHeadline } from './readable.ts';

it('removes a whole sentence that the headline has, although it quotes a full stop', () => {
  expect(withoutHeadline('n1 said "Full. Try later". It then hung.', 'Seed 4: n1 said "Full. Try later"')).toBe('It then hung.');
});

it('shows the error of a node in an excerpt of few lines', () => {
  const failedNodes = [
    { node: 'n1', what: 'exited with code 1', why: 'KeyError: 4', lastLines: ['Traceback', '  a', '  b', 'KeyError: 4'] },
  ];
  expect(failedNodeLines({ failedNodes }, 2).slice(1)).toEqual(['    b', '  KeyError: 4']);
});
