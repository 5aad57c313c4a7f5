// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these texts are Compose's templates
import { writeFileSync } from 'node:fs';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { writeProject } from './test-support/files.ts';
import { interpolate, type Lookup, readEnvFile } from './variables.ts';

const lookup: Lookup = (name) => ({ A: 'a', E: '' })[name];
const anyText = fc.string({ unit: fc.constantFrom(...'aA0n ${}:-#=\\"\'\n\té') });

describe('interpolate', () => {
  it.each([
    ['$A ${A}b $U.', 'a ab .'],
    ['$$A $ $1 5$', '$A $ $1 5$'],
    ['${A-d} ${E-d} ${U-d}', 'a  d'],
    ['${A:-d} ${E:-d} ${U:-d}', 'a d d'],
    ['${A+d} ${E+d} ${U+d}', 'd d '],
    ['${A:+d} ${E:+d} ${U:+d}', 'd  '],
    ['${A:?} ${E?}', 'a '],
    ['${U:-${E:-${A}1}2}3', 'a123'],
    ['${A:-${U?}}', 'a'],
    ['${U:-{"a":1}} ${U:-{}}', '{"a":1} {}'],
  ])('resolves %s', (text, expected) => {
    expect(interpolate(text, lookup)).toBe(expected);
  });

  it.each(['${', '${}', '${A', '${1}', '${A:1}', '${A:-x', '${A:-\n}', '${U?}', '${E:?}'])('refuses %j', (text) => {
    expect(() => interpolate(text, lookup)).toThrow('expected');
  });

  it('restores escaped texts, and never expands a value again', () => {
    const property = fc.property(anyText, anyText, (text, value) => {
      expect(interpolate(`\${U:-\${V}}${text.replaceAll('$', '$$$$')}`, (name) => ({ V: value })[name])).toBe(value + text);
    });
    fc.assert(property, { numRuns: 500 });
  });
});

describe('readEnvFile', () => {
  const read = (file: string): Record<string, string> => {
    const variables = new Map<string, string>();
    readEnvFile(file, variables, lookup);
    return Object.fromEntries(variables);
  };

  it.each([
    ['\ufeff# c\r\nexport K = v w # c\r\n\r\nL: x#y\r\n', { K: 'v w', L: 'x#y' }],
    ['K="a\\n\\"\\$A\\\\$A\nb" # c', { K: 'a\n"$A\\a\nb' }],
    ["K='$A\\n\\'\nb'", { K: "$A\\n'\nb" }],
    ['K=1\nA=2\nL=$K$A\nK=', { K: '', A: '2', L: '1a' }],
    ['A\nU\n', { A: 'a' }],
  ])('reads %j', (text, expected) => {
    expect(read(writeProject(text))).toEqual(expected);
  });

  it.each(['K="a', 'K L=1', 'K$=1', '=1', 'K=1\rL=2', 'K=${U?}', 'A', `K=xx\n${'K=$K$K\n'.repeat(40)}`])('refuses %j', (text) => {
    expect(() => read(writeProject(text))).toThrow('expected');
  });

  it('restores any values in double quotes', () => {
    const file = writeProject('');
    const property = fc.property(fc.dictionary(fc.constantFrom('K', 'L', 'k.1'), anyText), (values) => {
      writeFileSync(
        file,
        Object.entries(values)
          .map(([name, value]) => `${name}="${value.replace(/[\\"$]/g, '\\$&')}"\n`)
          .join(''),
      );
      expect(read(file)).toEqual(values);
    });
    fc.assert(property, { numRuns: 100 });
  });
});
