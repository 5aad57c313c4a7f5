/** JSON without rounding. `JSON.parse` rounds integers beyond 2^53, and Node 20 does not show a reviver their digits. */
import { isJsonObject, type Json } from '../../../src/core/index.ts';

/** Begins a string that stands for a number. */
const NUMBER_MARK = '\u0000number ';
const markedNumber = /"\\u0000number (-?[\d.eE+-]+)"/g;
const integer = /^-?\d+$/;

/** An integer beyond 2^53 becomes a string as in histories: `"4611686018427387905n"`. Throws `SyntaxError`. */
export function parseExact(text: string): Json {
  const value = JSON.parse(text);
  if (!/\d{16}/.test(text)) return value;
  return JSON.parse(withNumbersQuoted(text, (number) => (isRounded(number) ? `${number}n` : undefined)));
}

/** Reads valid JSON so that `stringifyKept` writes the same numbers again: large integers keep their digits, and `1.0` stays a float. */
export function parseKept(text: string): Json {
  const isChanged = (number: string): boolean =>
    integer.test(number) ? isRounded(number) : Number.isInteger(Number(number)) || !Number.isFinite(Number(number));
  return JSON.parse(withNumbersQuoted(text, (number) => (isChanged(number) ? NUMBER_MARK + number : undefined)));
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

function isRounded(number: string): boolean {
  return integer.test(number) && !Number.isSafeInteger(Number(number));
}

/** Replaces each number for which `replace` returns a string by that string. */
function withNumbersQuoted(json: string, replace: (number: string) => string | undefined): string {
  let isInString = false;
  return json.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') isInString = !isInString;
    const replaced = isInString || token === '"' ? undefined : replace(token);
    return replaced === undefined ? token : JSON.stringify(replaced);
  });
}
