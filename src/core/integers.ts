/** Integers of any size in JSON values. One beyond 2^53 is the text of a BigInt literal, `"4611686018427387905n"`, as history files are read. */
import { isUnsafeInteger, parseQuotingNumbers } from 'porcupine-wasm/internal/json';
import { type Json, parseJson } from './json.ts';

/** A number if that is exact, otherwise a bigint. So equal integers are identical, and `<` compares any two. */
export type Integer = number | bigint;

/** Undefined if the value is no integer. */
export function decodeInteger(value: Json | undefined): Integer | undefined {
  if (typeof value === 'number') return Number.isSafeInteger(value) ? value : undefined;
  return typeof value === 'string' && /^-?[1-9]\d{15,}n$/.test(value) ? narrowed(BigInt(value.slice(0, -1))) : undefined;
}

export function integerAsJson(integer: Integer): number | string {
  const narrow = narrowed(integer);
  return typeof narrow === 'number' ? narrow : `${narrow}n`;
}

export function addIntegers(a: Integer, b: Integer): Integer {
  if (typeof a === 'number' && typeof b === 'number' && Number.isSafeInteger(a + b)) return a + b;
  return narrowed(BigInt(a) + BigInt(b));
}

/** An integer that `JSON.parse` would round becomes a string of its digits, as in database drivers. Undefined if the text is not JSON. */
export function parseJsonUnrounded(text: string): Json | undefined {
  const value = parseJson(text);
  if (value === undefined || !/\d{16}/.test(text)) return value;
  return parseQuotingNumbers(text, (number) => (isUnsafeInteger(number) ? number : undefined)) as Json;
}

function narrowed(integer: Integer): Integer {
  const number = Number(integer);
  return Number.isSafeInteger(number) ? number : integer;
}
