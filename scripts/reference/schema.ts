import { knownNames } from '../../src/cli/options/subject.ts';
import { durationPattern, suiteJsonSchema } from '../../src/suite/index.ts';
import { code, table } from './markdown.ts';

/** The part of JSON Schema that our schemas use. */
export interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly pattern?: string;
  readonly items?: Schema;
  readonly additionalProperties?: Schema | false;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly description?: string;
  readonly deprecated?: boolean;
  readonly definitions?: Readonly<Record<string, Schema>>;
}

/** A table with one row for each key of a map, except those that the schema `shared` has too. */
export function keyTable(map: Schema, shared?: Schema): string {
  const sharedKeys = Object.keys(shared?.properties ?? {});
  const own = Object.entries(schemaProperties(map) ?? {}).filter(([key]) => !sharedKeys.includes(key));
  return table(
    ['key', 'value', 'meaning'],
    own.map(([key, schema]) => row(key, schema)),
  );
}

/** The schema of one key of a map. */
export function fieldSchema(map: Schema, key: string): Schema {
  const field = schemaProperties(map)?.[key];
  if (field === undefined) throw new Error(`the schema has no key ${key}`);
  return field;
}

/** The schema of the values under a key like `services`, where the user chooses the names. */
export function mapEntrySchema(map: Schema, key: string): Schema {
  const { additionalProperties } = fieldSchema(map, key);
  if (additionalProperties === undefined || additionalProperties === false) throw new Error(`${key} is no map of named entries`);
  return additionalProperties;
}

/** The row of a key, followed by the rows of all keys nested in it or in the items of its list. */
export function withInner(key: string, schema: Schema): string[][] {
  const { items } = resolve(schema);
  const inner = Object.entries(schemaProperties(items ?? schema) ?? {});
  const path = items === undefined ? key : `${key}[]`;
  return [row(key, schema), ...inner.flatMap(([name, each]) => withInner(`${path}.${name}`, each))];
}

export function row(key: string, schema: Schema): string[] {
  const form = key === 'consistency' ? 'a [level](../guides/transactions.md#levels)' : formOf(schema);
  return [code(key), form, resolve(schema).description ?? ''];
}

/** Each reference looks the schema up, and collecting the names for it is slow. */
let cachedSchema: Schema | undefined;

/** With the faults of all built-in systems. */
export function suiteSchema(): Schema {
  cachedSchema ??= suiteJsonSchema(knownNames().systemFaults) as Schema;
  return cachedSchema;
}

/** Follows references. The schema's own description has priority over that of the referenced schema. */
export function resolve(schema: Schema): Schema {
  const next = schema.$ref === undefined ? schema.allOf?.[0] : lookUpDefinition(schema.$ref);
  if (next === undefined) return schema;
  const resolved = resolve(next);
  return schema.description === undefined ? resolved : { ...resolved, description: schema.description };
}

/** The keys of a map value. Undefined if the value cannot be a map. */
export function schemaProperties(schema: Schema): Readonly<Record<string, Schema>> | undefined {
  const resolved = resolve(schema);
  return resolved.properties ?? resolved.anyOf?.map((branch) => schemaProperties(branch)).find((fields) => fields !== undefined);
}

/** Describes the allowed values. */
export function formOf(schema: Schema): string {
  if (isDuration(schema)) return 'a duration';
  const { const: only, enum: values, anyOf, type, items } = resolve(schema);
  if (only !== undefined) return `\`${String(only)}\``;
  if (values !== undefined) return values.map((value) => `\`${String(value)}\``).join(', ');
  if (anyOf !== undefined) return [...new Set(anyOf.map(formOf))].join(', or ');
  if (Array.isArray(type)) return type.map((each: string) => formOf({ type: each })).join(', or ');
  if (type === 'array') return items === undefined ? 'a list' : `a list of: ${items.oneOf === undefined ? formOf(items) : 'steps'}`;
  if (type === 'object') return 'a map';
  if (type === 'integer' || type === 'number') return numberForm(resolve(schema));
  if (type === 'string') return 'a string';
  return type === 'boolean' ? '`true` or `false`' : 'anything';
}

function numberForm({ type, minimum, maximum }: Schema): string {
  const kind = type === 'integer' ? 'a whole number' : 'a number';
  if (minimum === undefined || minimum === Number.MIN_SAFE_INTEGER) return kind;
  return maximum === undefined || maximum === Number.MAX_SAFE_INTEGER ? `${kind} from ${minimum}` : `${kind}, ${minimum} to ${maximum}`;
}

/** Whether the schema is a duration. Its details are described only once. */
function isDuration(schema: Schema): boolean {
  return (
    schema.$ref === durationRef ||
    (schema.anyOf ?? []).some(({ pattern }) => pattern === durationPattern.source) ||
    (schema.allOf ?? []).some(isDuration) ||
    (schema.$ref !== undefined && isDuration(lookUpDefinition(schema.$ref)))
  );
}

const durationRef = '#/definitions/duration';

function lookUpDefinition(ref: string): Schema {
  const { definitions = {} } = suiteSchema();
  const found = definitions[ref.replace('#/definitions/', '')];
  if (found === undefined) throw new Error(`the suite's schema has no ${ref}`);
  return found;
}
