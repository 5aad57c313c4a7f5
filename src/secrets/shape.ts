/** A shape says which parts of a stored value are ours, and which may come from a system or a module. A list has the shape of its items. */
import { isJsonObject, type Json, type JsonObject } from '../core/index.ts';

/**
 * - `own`: a tag, name or number that only the harness writes. It is never masked.
 * - `word`: a name that the code of a checker or a node has chosen. Secrets are masked in it, but not an everyday word like `debug`.
 * - `data`: free text, or anything from a system or a module, with its keys.
 */
type Leaf = 'own' | 'word' | 'data';

/** An object without a fixed type. Its keys are words. */
export class Named {
  readonly others: Shape;
  readonly fields: Fields;

  constructor(others: Shape, fields: Fields = {}) {
    this.others = others;
    this.fields = fields;
  }
}

/** The keys are ours. A field that is not listed is data, with its key, so an omission cannot leak. */
type Fields = { readonly [key: string]: Shape };
type Choice = (value: Json) => Shape;

export type Shape = Leaf | Named | Fields | Choice;

/** The shapes that list every field of `T`, so the compiler asks for each new one. */
export type ShapeOf<T> = [T] extends [readonly (infer Item)[]] ? ShapeOf<Item> : [T] extends [object] ? ShapeOfObject<T> : Leaf | Choice;
type ShapeOfObject<T> = string extends keyof T ? Leaf | Named | Choice : FieldsOf<T>;
export type FieldsOf<T> = { readonly [Key in keyof T]-?: ShapeOf<NonNullable<T[Key]>> };

/** `field`: the name of the field that contains the value, directly or in a list. It is empty for a key. */
export interface Masker {
  text(text: string, leaf: 'word' | 'data', field: string): string;
  number(value: number, leaf: 'word' | 'data', field: string): Json;
  /** The name under which a part of data is judged, if not its own key. */
  nameOf?(key: string, object: JsonObject, field: string): string;
}

export function maskByShape(value: Json, shape: Shape, masker: Masker, field = ''): Json {
  if (Array.isArray(value)) return value.map((item: Json, i) => maskByShape(item, shape, masker, optionName(value[i - 1]) ?? field));
  if (typeof shape === 'function') return maskByShape(value, shape(value), masker, field);
  if (isJsonObject(value)) return maskObject(value, shape, masker, field);
  if (shape === 'own') return value;
  const leaf = shape === 'word' ? 'word' : 'data';
  if (typeof value === 'string') return masker.text(value, leaf, field);
  return typeof value === 'number' ? masker.number(value, leaf, field) : value;
}

/** In a list of arguments, an option names the item after it. */
export function optionName(item: unknown): string | undefined {
  return typeof item === 'string' && item.startsWith('-') && /^--?[\w.-]+$/.test(item) ? item : undefined;
}

function maskObject(value: JsonObject, shape: Exclude<Shape, Choice>, masker: Masker, field: string): JsonObject {
  const fields = shape instanceof Named ? shape.fields : shape;
  const leaf = shape === 'word' || shape instanceof Named ? 'word' : 'data';
  const others = shape instanceof Named ? shape.others : leaf;
  const entries = Object.entries(value).map(([key, item]): [string, Json] => {
    const listed = typeof fields === 'object' && Object.hasOwn(fields, key) ? fields[key] : undefined;
    if (listed !== undefined) return [key, maskByShape(item, listed, masker, key)];
    return [masker.text(key, leaf, ''), maskByShape(item, others, masker, masker.nameOf?.(key, value, field) ?? key)];
  });
  return Object.fromEntries(entries);
}
