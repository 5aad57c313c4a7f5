/** JSON without rounding. `JSON.parse` rounds integers beyond 2^53, and Node 20 does not show a reviver their digits. */
import { isUnsafeInteger, parseExactJson, parseQuotingNumbers } from 'porcupine-wasm/internal/json';
import { isJsonObject, type Json } from '../../../src/core/index.ts';

/** Begins a string that stands for a number. */
const NUMBER_MARK = '\u0000number ';
const markedNumber = /"\\u0000number (-?[\d.eE+-]+)"/g;
const integer = /^-?\d+$/;

/** An integer beyond 2^53 becomes a string as in histories: `"4611686018427387905n"`. Throws `SyntaxError`. */
export function parseExact(text: string): Json {
  const value = JSON.parse(text);
  if (!/\d{16}/.test(text)) return value;
  return parseExactJson(text) as Json;
}

/** Reads valid JSON so that `stringifyKept` writes the same numbers again: large integers keep their digits, and `1.0` stays a float. */
export function parseKept(text: string): Json {
  const isChanged = (number: string): boolean =>
    integer.test(number) ? isUnsafeInteger(number) : Number.isInteger(Number(number)) || !Number.isFinite(Number(number));
  return parseQuotingNumbers(text, (number) => (isChanged(number) ? NUMBER_MARK + number : undefined)) as Json;
}

export function stringifyKept(value: Json): string {
  return JSON.stringify(value).replace(markedNumber, '$1');
}

/** A text that is the same for equal values, whatever the order of their fields. */
export function canonical(value: Json): string {
  return JSON.stringify(value, (_name, part: Json) =>
    isJsonObject(part) ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part,
  );
}
