/**
 * People write one value in several ways: `replicas: "2"`, `job: yes`, `needs: db`, or a key without a value. The schema says which type
 * is meant, so each gets its plain spelling before the form is checked. What fits no rule stays as it is, for that check to refuse.
 */
import { isJsonObject, type JsonObject } from '../core/index.ts';
import type { Path } from '../suite/index.ts';

/** The keys whose lists are the words of a command. */
const commandKeys: readonly unknown[] = ['command', 'entrypoint', 'healthCheck', 'setUp', 'exec', 'redis'];

/** `written`: the same document with each scalar as the text that the file has. */
export function respell(value: unknown, written: unknown, schema: unknown, path: Path = []): unknown {
  const forms = formsOf(schema);
  const formOf = (type: string): JsonObject | undefined => forms.find((form) => form['type'] === type);
  const child = (key: string | number): unknown =>
    typeof written === 'object' && written !== null ? Reflect.get(written, key) : undefined;
  if (Array.isArray(value)) return value.map((item, i) => respell(item, child(i), formOf('array')?.['items'], [...path, i]));
  if (isJsonObject(value)) {
    const { properties, additionalProperties } = formOf('object') ?? {};
    const entries = Object.entries(value).flatMap(([key, item]) => {
      const own = isJsonObject(properties) && Object.hasOwn(properties, key) ? properties[key] : undefined;
      // As in a Compose file, a key that begins with `x-` only holds anchors.
      if (path.length === 0 && key.startsWith('x-')) return [];
      // An empty section is none. `body: null` is a value.
      if (item === null && own !== undefined && key !== 'body') return [];
      return [[key, respell(item, child(key), own ?? additionalProperties, [...path, key])]];
    });
    return Object.fromEntries(entries);
  }
  if (value === null || forms.length === 0) return value;
  const text = typeof written === 'string' ? written : String(value);
  // A program gets the digits that the file has: 1.10 and 0755 are not 1.1 and 755.
  const isWord = typeof path.at(-1) === 'number' && commandKeys.includes(path.at(-2)) && path.at(-3) !== 'with';
  if (isWord || (path.length === 4 && path[2] === 'env' && typeof value === 'number')) return text;
  const types = forms.flatMap(({ type }) => type);
  if (types.includes(undefined) || types.includes(typeof value) || (typeof value === 'number' && types.includes('integer'))) return value;
  const meant = typeof value === 'string' ? types.map((type) => spelledAs(type, value)).find((each) => each !== undefined) : undefined;
  if (meant !== undefined) return meant;
  // `ready: true` and `command: false` are mistakes, and not texts.
  if (typeof value === 'number' && types.includes('string')) return text;
  return types.length === 1 && types[0] === 'array' ? respell([value], [written], schema, path) : value;
}

/** A setting has the type of its default. Otherwise `fsync: no` would be a text, and so true. */
export function settingsLike(defaults: JsonObject, given: JsonObject): JsonObject {
  const entries = Object.entries(given).map(([name, value]) => [
    name,
    (typeof value === 'string' ? spelledAs(typeof defaults[name], value) : undefined) ?? value,
  ]);
  return Object.fromEntries(entries);
}

/** The number or the boolean that this text spells, if `type` is that of JSON Schema or of `typeof` for one. */
function spelledAs(type: unknown, text: string): number | boolean | undefined {
  if (type === 'boolean') return /^(?:true|yes|on)$/i.test(text) ? true : /^(?:false|no|off)$/i.test(text) ? false : undefined;
  return (type === 'number' || type === 'integer') && /^[+-]?\d+(?:_\d{3})*(?:\.\d+)?$/.test(text)
    ? Number(text.replaceAll('_', ''))
    : undefined;
}

/** The alternatives of a schema. One without a `type` allows any value. */
function formsOf(schema: unknown): JsonObject[] {
  if (!isJsonObject(schema)) return [];
  return Array.isArray(schema['anyOf']) ? schema['anyOf'].flatMap(formsOf) : [schema];
}
