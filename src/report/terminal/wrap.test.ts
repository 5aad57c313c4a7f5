import fc from 'fast-check';
import { expect, it } from 'vitest';
import { countRows, cutLine, wrapText } from './wrap.ts';

const sentences = fc.array(fc.stringMatching(/^[a-z,.]{1,12}$/), { minLength: 1, maxLength: 80 }).map((words) => words.join(' '));

it('breaks between words, and loses none', () => {
  fc.assert(
    fc.property(sentences, fc.integer({ min: 40, max: 120 }), (text, width) => {
      const rows = wrapText(`    ${text}`, width).split('\n');
      expect(Math.max(...rows.map(({ length }) => length))).toBeLessThanOrEqual(width);
      expect(rows.map((row) => row.trim()).join(' ')).toBe(text);
      expect(countRows(`    ${text}`, width)).toBe(rows.length);
    }),
  );
});

it('continues below the text of a label or a step, and keeps a time with its unit', () => {
  expect(wrapText('  note        the node came back only after 3.5 s', 48)).toBe(
    '  note        the node came back only after\n              3.5 s',
  );
  expect(wrapText('    2. Client 1 read the key, and saw nothing', 40)).toBe('    2. Client 1 read the key, and saw\n       nothing');
});

it('leaves a command whole, and counts the rows that the terminal gives it', () => {
  const line = `  again       \u001b[1mnpx faultline run ${'--bug a '.repeat(10)}--seed 1\u001b[22m`;
  expect(wrapText(line, 50)).toBe(line);
  expect(countRows(line, 50)).toBe(3);
  expect(countRows(line, 120)).toBe(1);
});

it('gives a wide character two columns', () => {
  expect(countRows('値'.repeat(50), 100)).toBe(1);
  expect(countRows('値'.repeat(51), 100)).toBe(2);
});

it.each([
  ['a letter with a combining accent', 'e\u0301', 1],
  ['a half-width katakana', 'ｱ', 1],
  ['an emoji of several code points', '👩‍👩‍👧', 2],
])('counts the columns of %s', (_, character, columns) => {
  expect(countRows(character.repeat(20 / columns), 20)).toBe(1);
  expect(countRows(`${character.repeat(20 / columns)}x`, 20)).toBe(2);
});

it('continues at a given column, and breaks no word', () => {
  expect(wrapText('one two three', 8, 3)).toBe('one two\n   three');
  expect(wrapText('longer-than-that and', 6, 0)).toBe('longer-than-that\nand');
});

it('cuts a line after a word, and ends its colour', () => {
  expect(cutLine('one two three four five six seven eight nine ten', 1, 40)).toBe('one two three four five six seven eight…');
  expect(cutLine(`\u001b[31m${'x'.repeat(90)}\u001b[39m`, 1, 40)).toMatch(/x{30}….\[0m$/);
});
