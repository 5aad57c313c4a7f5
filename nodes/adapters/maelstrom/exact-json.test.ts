import { expect, it } from 'vitest';
import { drawInteger, drawItem } from '../../../src/core/index.ts';
import { canonical, parseExact, parseKept, stringifyKept } from './exact-json.ts';

const atoms = ['0', '-7', '1.0', '2.5', '1e400', '9007199254740991', '9007199254740993', '-18446744073709551615', 'null', 'true'];
const strings = ['""', '"9007199254740993"', '"9007199254740993n"', '"a\\"9007199254740993"', '"\\\\"', '"é\\u0000"'];

function drawJson(seed: number, path: string): string {
  const kind = drawInteger(0, path.length < 4 ? 3 : 1, seed, path, 'kind');
  if (kind < 2) return drawItem(kind === 0 ? atoms : strings, seed, path);
  const items = Array.from({ length: drawInteger(0, 3, seed, path, 'length') }, (_, i) => drawJson(seed, `${path}${i}`));
  return kind === 2 ? `[${items.join(',')}]` : `{${items.map((item, i) => `"k${i}":${item}`).join(',')}}`;
}

it('writes again what it has read, digit by digit', () => {
  for (let seed = 1; seed <= 500; seed += 1) {
    const text = drawJson(seed, '');
    expect(stringifyKept(parseKept(text))).toBe(text);
  }
});

it('reads large integers as histories spell them, and leaves strings alone', () => {
  const text = '["\\\\",9007199254740993,9007199254740991,"\\"9007199254740993",0.12345678901234567]';
  expect(parseExact(text)).toEqual(['\\', '9007199254740993n', 9007199254740991, '"9007199254740993', 0.12345678901234566]);
  expect(() => parseExact('{9007199254740993:1}')).toThrow(SyntaxError);
});

it('compares values without the order of their fields, but with all digits', () => {
  const of = (text: string): string => canonical(parseKept(text));
  expect(of('{"a":1,"b":{"c":2,"d":3}}')).toBe(of('{"b":{"d":3,"c":2},"a":1}'));
  expect(of('9007199254740993')).not.toBe(of('9007199254740992'));
});
