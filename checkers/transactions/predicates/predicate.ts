/** Elle's predicates on the value of a row: `true`, `["=", value]` and `["mod", divisor, remainder]`. */
import { equal } from 'porcupine-wasm';
import type { Json } from '../../../src/core/index.ts';
import { plain } from '../words.ts';

export type Predicate = { readonly written: Json } & (
  | { readonly kind: 'true' }
  | { readonly kind: '='; readonly value: Json }
  | { readonly kind: 'mod'; readonly divisor: number; readonly remainder: number }
);

/** Undefined if it is none. */
export function parsePredicate(written: unknown): Predicate | undefined {
  if (written === true || written === 'true') return { kind: 'true', written };
  if (!Array.isArray(written)) return undefined;
  const [kind, first, second] = written;
  if (kind === '=' && written.length === 2) return { kind, value: first, written };
  const isRemainder = kind === 'mod' && written.length === 3 && Number.isSafeInteger(first) && first > 0 && Number.isSafeInteger(second);
  return isRemainder ? { kind: 'mod', divisor: first, remainder: second, written } : undefined;
}

/** `value` is null for a row that does not exist, which no predicate matches. */
export function matches(predicate: Predicate, value: Json): boolean {
  if (value === null) return false;
  if (predicate.kind === 'true') return true;
  if (predicate.kind === '=') return equal(value, predicate.value);
  const { divisor, remainder } = predicate;
  return typeof value === 'number' && ((value % divisor) + divisor) % divisor === remainder;
}

export function isSamePredicate(a: Predicate, b: Predicate): boolean {
  return a.kind === '=' && b.kind === '=' ? equal(a.value, b.value) : a.kind === b.kind && String(a.written) === String(b.written);
}

/** `the rows where value = 2`. */
export function describePredicate(predicate: Predicate): string {
  if (predicate.kind === 'true') return 'all rows';
  const condition = predicate.kind === '=' ? `= ${plain(predicate.value)}` : `% ${predicate.divisor} = ${predicate.remainder}`;
  return `the rows where value ${condition}`;
}
