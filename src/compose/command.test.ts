import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { splitCommand } from './command.ts';

describe('splitCommand', () => {
  it.each([
    [' ', []],
    ['a  "b c"\'d\' ""\n#e', ['a', 'b cd', '', '#e']],
    ['a\\ b "\\n\\"" \'\\n\'', ['a b', '\n"', '\\n']],
    ['$(a b) `c d`', ['$(a b)', '`c d`']],
    ['a && b', ['a']],
    ['a 2>&1', ['a']],
  ])('splits %j', (text, words) => {
    expect(splitCommand(text)).toEqual(words);
  });

  it.each(['"a', "'a", 'a\\', 'a (b)', '`a'])('refuses %j', (text) => {
    expect(() => splitCommand(text)).toThrow('expected');
  });

  it('restores any words from each way of quoting them', () => {
    const quotings = [(word: string) => `"${word.replace(/["\\]/g, '\\$&')}"`, (word: string) => `'${word.replaceAll("'", "'\\''")}'`];
    const property = fc.property(fc.array(fc.string({ unit: fc.constantFrom(...'an2 \n\\"\'`$();>é') })), (words) => {
      for (const quote of quotings) expect(splitCommand(words.map(quote).join(' '))).toEqual(words);
    });
    fc.assert(property, { numRuns: 300 });
  });
});
