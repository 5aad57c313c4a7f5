/**
 * The `renameKeys` of our workloads, by the form of their data. Each function also gets answers, which may have any form. It leaves what
 * it does not know, so that the checker can report it.
 */
import { isJsonObject, type Json, type RenameKey } from '../src/core/index.ts';

/** A list of keys, or an object with a field for each key. */
export function renameNames(data: Json, rename: RenameKey): Json {
  if (typeof data === 'string') return rename(data);
  if (Array.isArray(data)) return data.map((key) => (typeof key === 'string' ? rename(key) : key));
  if (!isJsonObject(data)) return data;
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [rename(key), value]));
}

/** A list of steps, whose second item is a key or names several: `['r', key, null]`, `['poll', { key: offset }]`, `[revision, key, value]`. */
export function renameInSteps(data: Json, rename: RenameKey): Json {
  if (!Array.isArray(data)) return data;
  return data.map((step) => (Array.isArray(step) && step.length > 1 ? step.with(1, renameNames(step[1], rename)) : step));
}

/** An object of which only these fields have keys, each in the form that `renameIn` knows. */
export function renameInFields(fields: readonly string[], renameIn: typeof renameNames): typeof renameNames {
  return (data, rename) => {
    if (!isJsonObject(data)) return data;
    const entries = Object.entries(data).map(([field, value = null]) => [field, fields.includes(field) ? renameIn(value, rename) : value]);
    return Object.fromEntries(entries);
  };
}
