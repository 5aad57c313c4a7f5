/** The schemas and the values of the keys in the tables of `src/core/suite-keys.ts`. */
import * as z from 'zod';
import { type FieldsOfKeys, type SuiteKey, type SuiteKeys, toFieldUnit } from '../core/index.ts';
import { badValue, type Path, type Problem } from './problems.ts';
import { duration, durationWithUnit, share } from './shared-schema.ts';
import type { WrittenKeys, WrittenValue } from './suite.ts';
import { maxDurationMs, readDuration, readShare } from './values.ts';

/** For each key, the schema of what a suite may write. */
export function suiteShape<Keys extends SuiteKeys>(keys: Keys): { [Key in keyof Keys]: z.ZodType<WrittenValue<Keys[Key]>> } {
  const schemas = Object.entries(keys).map(([name, key]) => [name, suiteSchemaOfKey(key)]);
  return Object.fromEntries(schemas);
}

/** The same for a map in which each key may be left out. */
export function optionalSuiteShape<Keys extends SuiteKeys>(
  keys: Keys,
): { [Key in keyof Keys]: z.ZodExactOptional<z.ZodType<WrittenValue<Keys[Key]>>> } {
  const schemas = Object.entries(keys).map(([name, key]) => [name, z.exactOptional(suiteSchemaOfKey(key))]);
  return Object.fromEntries(schemas);
}

function suiteSchemaOfKey({ holds, max, about }: SuiteKey): z.ZodType {
  if (holds === 'duration' || holds === 'duration above 0') return duration(about);
  if (holds === 'duration with unit') return durationWithUnit(about);
  if (holds === 'share') return share(about);
  return numberSchema(holds === 'MiB' ? 'count' : holds, max).describe(about);
}

type PlanShape<Keys extends SuiteKeys> = {
  -readonly [Key in keyof Keys as Keys[Key]['field']]: Keys[Key] extends { otherwise: number }
    ? z.ZodNumber
    : z.ZodExactOptional<z.ZodNumber>;
};

/** For each key, the schema of its field in a plan. */
export function planShape<Keys extends SuiteKeys>(keys: Keys): PlanShape<Keys> {
  const schemas = Object.values(keys).map((key) => {
    const schema = numberSchema(key.holds, key.max);
    return [key.field, key.otherwise === undefined ? z.exactOptional(schema) : schema];
  });
  return Object.fromEntries(schemas);
}

function numberSchema(holds: SuiteKey['holds'], max: number | undefined): z.ZodNumber {
  const schema = numberSchemas[holds];
  return max === undefined ? schema : schema.max(max);
}

const milliseconds = z.number().min(0).max(maxDurationMs);

const numberSchemas: Readonly<Record<SuiteKey['holds'], z.ZodNumber>> = {
  count: z.int().min(1),
  'count or zero': z.int().min(0),
  number: z.number().min(0),
  fraction: z.number().min(0).max(1),
  share: z.number().gt(0).max(1),
  MiB: z.number().min(0),
  duration: milliseconds,
  'duration above 0': z.number().gt(0),
  'duration with unit': milliseconds,
};

/** The fields that the written keys set. A wrong value is added to `problems`. */
export function readKeys<Keys extends SuiteKeys>(
  keys: Keys,
  written: WrittenKeys<Keys>,
  pathOf: (name: keyof Keys & string) => Path,
  problems: Problem[],
): Partial<FieldsOfKeys<Keys>> {
  const fields: Record<string, number> = {};
  for (const [name, key] of Object.entries(keys)) {
    const value = written[name];
    if (value === undefined) continue;
    const read = readValue(key, value);
    if (typeof read === 'string') problems.push(badValue(pathOf(name), read));
    fields[key.field] = typeof read === 'string' ? 0 : read;
  }
  return fields as Partial<FieldsOfKeys<Keys>>;
}

/** Returns the message if the value is wrong. */
function readValue(key: SuiteKey, value: number | string): number | string {
  if (key.holds === 'share') return readShare(value);
  if (!key.holds.startsWith('duration')) return toFieldUnit(key, Number(value));
  const ms = readDuration(value);
  return ms === 0 && key.holds === 'duration above 0' ? 'expected a duration above 0' : ms;
}
