/** The values in operations: maps keyed by them, and their text in sentences and errors. */
import { brief, decodeInteger, type Integer, isJsonObject, type Json } from '../../src/core/index.ts';
import { HistoryError, type Operation } from './operations.ts';

const VALUE_CHARS_MAX = 60;
const ITEMS_SHOWN_MAX = 8;

/** A map in which equal JSON values are the same key. */
export class ValueMap<Item> {
  private readonly ofPrimitives = new Map<Json, Item>();
  private ofOthers: Map<string, Item> | undefined;

  get(value: Json): Item | undefined {
    return typeof value !== 'object' || value === null ? this.ofPrimitives.get(value) : this.ofOthers?.get(sortedText(value));
  }

  set(value: Json, item: Item): void {
    if (typeof value !== 'object' || value === null) this.ofPrimitives.set(value, item);
    else {
      this.ofOthers ??= new Map();
      this.ofOthers.set(sortedText(value), item);
    }
  }
}

function sortedText(value: Json): string {
  if (Array.isArray(value)) return `[${value.map(sortedText).join()}]`;
  if (!isJsonObject(value)) return JSON.stringify(value);
  const names = Object.keys(value).sort();
  return `{${names.map((name) => `${JSON.stringify(name)}:${sortedText(value[name] ?? null)}`).join()}}`;
}

/** A short text for people. An integer beyond 2^53 is shown as its digits. */
export function shown(value: Json): string {
  if (!Array.isArray(value)) return brief(String(decodeInteger(value) ?? JSON.stringify(value)), VALUE_CHARS_MAX);
  const items = value.slice(0, ITEMS_SHOWN_MAX).map(shown).join(' ');
  return value.length > ITEMS_SHOWN_MAX ? `[${items} … ${counted(value.length, 'item')} in all]` : `[${items}]`;
}

/** `1 read`, `1,200 reads`. */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

export function badValue(expected: string, got: Json, position: number): HistoryError {
  return new HistoryError('bad-value', `expected ${expected}, got ${shown(got)}`, position);
}

export function requireInteger(value: Json | undefined, what: string, position: number): Integer {
  const integer = decodeInteger(value);
  if (integer === undefined) throw badValue(`an integer as ${what}`, value ?? null, position);
  return integer;
}

/** Null is what a reader makes of a value under an unknown name, and what an empty queue answers. */
export function elementIn({ f, argument, invoke }: Operation): Json {
  if (argument === null) throw badValue(`an element as the value of ${f} (--field value=NAME names its field)`, argument, invoke);
  return argument;
}

/** The items that a successful operation returned. A store has null for a collection that was never written. */
export function returnedItems({ f, answer, complete }: Operation): readonly Json[] {
  if (answer !== null && !Array.isArray(answer)) throw badValue(`a list as the result of ${f}`, answer, complete);
  return answer ?? [];
}
