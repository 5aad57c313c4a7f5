/**
 * Many APIs report an error with the status of a success, and only a value tells the two apart. Values may be secrets, so the history gets
 * numbers in their place: 0 for the first value that a field had in the run, 1 for the next different one, and so on.
 */
import { getOrInsert, isJsonObject, type Json, VARIANTS_MAX } from '../core/index.ts';
import type { CallValues } from '../system/index.ts';

const FIELDS_MAX = 32;
const DEPTH_MAX = 3;

/** Any other name may be an id or a token, and is not stored. */
export const storableName: RegExp = /^[a-z_]+$/i;

export type Field = readonly [name: string, value: Json];

/** The answers of one step during one run. */
export class Variants {
  readonly #known = new Map<string, Json[]>();
  #isFirst = true;

  /** The number of each field's value, unless it is 0. A field that is absent counts as null. */
  numbersOf(fields: readonly Field[]): [name: string, variant: number][] {
    const values = new Map(fields);
    for (const name of values.keys()) {
      if (this.#known.size < FIELDS_MAX) getOrInsert(this.#known, name, () => (this.#isFirst ? [] : [null]));
    }
    this.#isFirst = false;
    return [...this.#known].flatMap(([name, known]) => {
      const value = values.get(name) ?? null;
      if (!known.includes(value) && known.length < VARIANTS_MAX) known.push(value);
      const variant = known.includes(value) ? known.indexOf(value) : VARIANTS_MAX;
      return variant === 0 ? [] : [[name, variant]];
    });
  }
}

/** The values of a body by their paths, the outer ones first. What only repeats the values of the call is left out. */
export function flattenFields(json: Json, sent: CallValues, path = '$', depth = 0): Field[] {
  if (typeof json === 'string') return [[path, Object.values(sent).includes(json) ? null : json.replaceAll(String(sent['id']), '')]];
  if (typeof json !== 'object' || json === null) return [[path, json === sent['id'] ? null : json]];
  if (depth === DEPTH_MAX) return [[path, true]];
  if (!isJsonObject(json)) return flattenFields(json[0] ?? null, sent, `${path}[0]`, depth + 1);
  return Object.entries(json)
    .filter(([name, value]) => storableName.test(name) && value !== sent[name])
    .sort(([, a], [, b]) => Number(typeof a === 'object') - Number(typeof b === 'object'))
    .flatMap(([name, value]) => flattenFields(value, sent, `${path}.${name}`, depth + 1));
}

/** The segments of a redirect's path, and its query. */
export function fieldsOfLocation({ pathname, search }: URL, sent: CallValues): Field[] {
  const segments = pathname.split('/').flatMap((segment, i) => flattenFields(segment, sent, `segment ${i} of Location`));
  return [...segments, ...flattenFields(search, sent, 'the query of Location')];
}
