import * as z from 'zod';
import {
  type CorePlan,
  consistencyLevels,
  getOrInsert,
  isJsonObject,
  type JsonObject,
  keyLevels,
  limitKeys,
  loadKeys,
  phaseKeys,
  planNamePattern,
  type ScriptedOperation,
  type SimulationPlan,
  startedWorldNames,
} from '../core/index.ts';
import { gateSchema } from './gate-schema.ts';
import { optionalSuiteShape, suiteShape } from './number-keys.ts';
import type { Path } from './problems.ts';
import { driftPpm, duration, expectedPlanName, expectSchema, jsonObject, jsonValue, knownSchema, stepSchema } from './shared-schema.ts';
import type { FileKnobs, FileNemesis, SuiteFile } from './suite.ts';
import { expectedSeeds, maxRepeat } from './values.ts';

/** A limit against typing errors; no machine can run so many nodes. */
export const maxNodeCount = 99;

/** The shape of a suite file whose systems define these kinds of faults; other names are checked later. */
export function suiteSchema(systemFaults: readonly string[] = []): z.ZodType<SuiteFile> {
  return buildSuiteSchema(systemFaults);
}

/** The JSON Schema (draft-07) of a suite file: for editors, and for the known keys in error messages. */
export function suiteJsonSchema(systemFaults: readonly string[] = []): Record<string, unknown> {
  const key = systemFaults.join(' ');
  return getOrInsert(jsonSchemas, key, () => {
    const converted = z.toJSONSchema(suiteSchema(systemFaults), { target: 'draft-7', io: 'input', override: unwrap });
    return { title: 'A Faultline suite', ...converted };
  });
}

/** By the faults of the systems. A conversion takes long. */
const jsonSchemas = new Map<string, Record<string, unknown>>();

/** zod wraps each reference of an optional key in a list (`allOf`), and adds `propertyNames` to say that keys are strings. Removes both. */
function unwrap({ jsonSchema: node }: { readonly jsonSchema: { allOf?: unknown[]; $ref?: string; propertyNames?: unknown } }): void {
  delete node.propertyNames;
  const [only, ...others] = node.allOf ?? [];
  if (Object.keys(node).length > 1 || others.length > 0 || !isJsonObject(only) || typeof only['$ref'] !== 'string') return;
  delete node.allOf;
  node.$ref = only['$ref'];
}

/** The keys of an entry, which may also be at the top of a file with one entry. */
export function entryKeys(): readonly string[] {
  return Object.keys(buildSuiteSchema([]).shape).filter((key) => !['defaults', 'entries', 'plans'].includes(key));
}

const name = z.string().min(1);
const planName = z.string().regex(planNamePattern, { error: `expected ${expectedPlanName}` });
const bug = z.string().regex(/^[^@\s]+(@[^@\s]+)?$/, { error: 'expected NAME (in every node) or NAME@NODE' });

const knobs = {
  system: name.describe('The system under test: its name, or the path of your own module, relative to this file, like ./mine.mjs'),
  nodes: z
    .union([z.int().min(1).max(maxNodeCount), z.array(name).min(1).max(maxNodeCount)], {
      error: `expected the number of nodes (1 to ${maxNodeCount}), or a list of their names`,
    })
    .describe('The number of nodes (n1, n2, ...), or their names'),
  config: jsonObject.describe("The system's settings, for all nodes"),
  args: z.array(z.string()).describe('Further arguments for the nodes, which `launch` gets as `args`'),
  bug: z
    .union([bug, z.array(bug)], { error: 'expected NAME, NAME@NODE, or a list of those' })
    .describe('A planted bug: NAME in every node, NAME@n2 in one, or a list'),
  workload: z
    .union(
      [
        name,
        z.strictObject({
          name: name.describe('The name of the workload'),
          keys: z.exactOptional(z.int().min(1).describe('Keys in use at one time')),
          operationsPerRotation: z.exactOptional(
            z.int().min(1).describe('After this number of operations, a client continues with other keys'),
          ),
          mix: z.exactOptional(z.record(z.string(), z.number().min(0)).describe('Relative weight of each operation')),
        }),
      ],
      { error: 'expected the name of a workload, or { name, keys, operationsPerRotation, mix }' },
    )
    .describe('The operations that clients send'),
  consistency: z
    .enum([...new Set([...consistencyLevels, ...keyLevels])])
    .describe('The level that transactions or keys are checked against; default: what the system promises'),
  ...suiteShape(loadKeys),
  ...suiteShape(phaseKeys),
  nemesis: nemesisSchema([]),
  checkers: z.array(name).min(1).describe('Checkers, instead of those of the workload and the system'),
  traces: z
    .enum(['on', 'retain-on-failure'])
    .describe('With retain-on-failure, a run that passes removes its traces and events.log, its largest files; default: on'),
  limits: z.strictObject(optionalSuiteShape(limitKeys)).describe('Limits of a run'),
} satisfies { [K in keyof Required<FileKnobs>]: z.ZodType<Exclude<FileKnobs[K], undefined>> };

type Knobs = typeof knobs;
type Optional<T extends z.ZodRawShape> = { [K in keyof T]: z.ZodExactOptional<T[K]> };
type Lists<T extends z.ZodRawShape> = { [K in keyof T]: z.ZodExactOptional<z.ZodArray<T[K]>> };

function buildSuiteSchema(systemFaults: readonly string[]) {
  // Each key becomes a definition of the JSON Schema, with the key as its name.
  const named = Object.entries({ ...knobs, nemesis: nemesisSchema(systemFaults) }).map(([key, schema]): [string, z.ZodType] => [
    key,
    schema.meta({ ...schema.meta(), id: key }),
  ]);
  const mapShape = (wrap: (schema: z.ZodType) => z.ZodType) => Object.fromEntries(named.map(([key, schema]) => [key, wrap(schema)]));
  const matrix = mapShape((schema) => z.exactOptional(z.array(schema).min(1))) as unknown as Lists<Knobs>;
  const gate = gateSchema.meta({ id: 'gate' });
  const entryShape = {
    name: z.exactOptional(planName.describe('Name of the entry; its runs are called SUITE-NAME')),
    description: z.exactOptional(z.string()),
    edition: z.exactOptional(z.literal([1, 2], { error: 'expected 1 or 2' }).meta({ description: 'Selects nothing', deprecated: true })),
    world: z.exactOptional(
      z
        .literal(startedWorldNames)
        .describe(
          'Where `run` runs the nodes, unless `--world` or `--attach` is given; default local, or namespaces for a system that needs it',
        ),
    ),
    ...(mapShape((schema) => z.exactOptional(schema)) as unknown as Optional<Knobs>),
    matrix: z.exactOptional(z.strictObject(matrix).describe('Lists of values for keys; each combination becomes one entry')),
    seeds: z.exactOptional(
      z
        .union([z.int().min(0), z.string(), z.array(z.union([z.int().min(0), z.string()])).min(1)], { error: `expected ${expectedSeeds}` })
        .describe(`The seeds: ${expectedSeeds}; by default, \`run\` takes a random one`),
    ),
    repeat: z.exactOptional(z.int().min(1).max(maxRepeat).describe('Runs of each seed on real processes; default 1')),
    expect: z.exactOptional(expectSchema),
    gate: z.exactOptional(gate),
    known: z.exactOptional(knownSchema),
  };
  const entry = z.strictObject(entryShape).meta({ id: 'entry' });
  return z.strictObject({
    ...entryShape,
    name: planName.describe('Name of the suite'),
    defaults: z.exactOptional(entry.describe('Default values for each key of every entry')),
    entries: z.exactOptional(z.array(entry).min(1).describe('The entries; a suite with one entry may have its keys at the top instead')),
    plans: z.exactOptional(
      z
        .union([name, z.array(name).min(1)], { error: 'expected the path of a plan or of a folder of plans, or a list of those' })
        .describe('Stored plans, or folders of them, relative to this file. `run` runs them unchanged before the entries'),
    ),
  });
}

function nemesisSchema(systemFaults: readonly string[]): z.ZodType<'none' | FileNemesis> {
  return z
    .union(
      [
        z.literal('none'),
        z.strictObject({
          faults: z.exactOptional(
            z
              .array(name)
              .min(1)
              .describe('The faults from which a random schedule is drawn; with `scenarios`, by default those of a run without a suite'),
          ),
          interval: z.exactOptional(
            duration(
              'Average time from the start of one fault to the start of the next, within the time limit; default 4s, or more for a slow `timing`, and for a system with services as soon as it works again',
            ),
          ),
          duration: z.exactOptional(duration('Average duration of a fault; default 2s, or more for a slow `timing`')),
          scenarios: z.exactOptional(
            z
              .union([z.boolean(), z.literal('all'), name, z.array(name).min(1)], {
                error: 'expected true, false, all, a scenario, or a list like [deposed-leader]',
              })
              .describe(
                '`true`: one run has the scenarios in turn, as a run without a suite does. A cluster needs a time limit of 10s for that; services need 20s and no `interval`. A name, a list of names, or `all`: one run for each scenario. Scenarios choose their own durations; default false',
              ),
          ),
          schedule: z.exactOptional(z.array(z.lazy(() => stepSchema(systemFaults))).describe('A list of steps, instead of `faults`')),
        }),
      ],
      { error: 'expected none, { scenarios }, { faults, interval, duration } or { schedule }' },
    )
    .describe('The faults');
}

/** The majority phase of a plan. */
export const majorityPhaseSchema: z.ZodType<CorePlan> = z.lazy(() => majorityPhase);
/** The settings of the simulated world. */
export const simulationSchema: z.ZodType<SimulationPlan> = z.lazy(() => simulation);
/** The operations of the clients, one by one. */
export const scriptSchema: z.ZodType<readonly ScriptedOperation[]> = z.lazy(() => z.array(scripted));

const ms = z.number().min(0);
/** A message must take some time: with immediate answers, virtual time would never advance. */
const latency = z.number().min(0.001);
const share = z.number().min(0).max(1);
const majorityPhase = z.strictObject({
  stops: z.array(z.strictObject({ node: name, how: name })),
  cuts: z.array(z.strictObject({ from: name, to: name })),
  stopsLeader: z.exactOptional(z.literal(true)),
});

const fromTo = z.tuple([ms, ms], { error: 'expected [least, most]' });

const simulation = z.strictObject({
  network: z.strictObject({
    minLatencyMs: latency,
    meanLatencyMs: ms,
    clientLatencyMs: latency,
    lossProbability: share,
    duplicateProbability: share,
    duplicateWithinMs: z.exactOptional(ms),
    ordered: z.boolean(),
    priorities: z.exactOptional(z.strictObject({ stepMs: ms, changes: z.array(z.int().min(1)) })),
  }),
  disk: z.strictObject({ writeMs: fromTo, syncMs: fromTo, tornProbability: share }),
  clocks: z.record(z.string(), z.strictObject({ offsetMs: z.number(), driftPpm })),
});

const scripted = z.strictObject({
  client: z.int().min(0),
  atMs: ms,
  f: name,
  key: z.exactOptional(name),
  value: jsonValue,
  readOnly: z.boolean(),
  answers: z.exactOptional(z.literal(true)),
});

const majorityPhaseIsExact: Same<z.infer<typeof majorityPhase>, CorePlan> = true;
const simulationIsExact: Same<z.infer<typeof simulation>, SimulationPlan> = true;
const scriptIsExact: Same<Omit<z.infer<typeof scripted>, 'value'>, Omit<ScriptedOperation, 'value'>> = true;
void majorityPhaseIsExact;
void simulationIsExact;
void scriptIsExact;

/** The keys that a JSON Schema allows in the map at this path of a value. Alternatives are distinguished by their `kind`. */
export function keysAt(root: unknown, path: Path, value: unknown): string[] {
  let nodes = alternatives(root, root, value);
  let within: unknown = value;
  for (const step of path) {
    within = isJsonObject(within) || Array.isArray(within) ? (within as Record<string | number, unknown>)[step] : undefined;
    nodes = nodes.flatMap((node) => alternatives(childOf(node, step), root, within));
  }
  return [...new Set(nodes.flatMap((node) => (isJsonObject(node['properties']) ? Object.keys(node['properties']) : [])))];
}

function alternatives(schema: unknown, root: unknown, value: unknown): JsonObject[] {
  if (!isJsonObject(schema)) return [];
  if (typeof schema['$ref'] === 'string') return alternatives(resolveSchemaReference(schema['$ref'], root), root, value);
  const parts = schema['anyOf'] ?? schema['oneOf'] ?? schema['allOf'];
  if (!Array.isArray(parts)) return [schema];
  const all = parts.flatMap((each) => alternatives(each, root, value));
  const kind = isJsonObject(value) ? value['kind'] : undefined;
  const ofKind = all.filter(
    ({ properties }) => isJsonObject(properties) && isJsonObject(properties['kind']) && properties['kind']['const'] === kind,
  );
  return ofKind.length > 0 ? ofKind : all;
}

function resolveSchemaReference(reference: string, root: unknown): unknown {
  const definitions = isJsonObject(root) ? root['definitions'] : undefined;
  return isJsonObject(definitions) ? definitions[reference.slice('#/definitions/'.length)] : undefined;
}

function childOf(schema: JsonObject, step: string | number): unknown {
  if (typeof step === 'number') return schema['items'];
  const { properties } = schema;
  return isJsonObject(properties) && Object.hasOwn(properties, step) ? properties[step] : schema['additionalProperties'];
}

/**
 * Whether two types are equal except for `readonly`, which a schema cannot express. With `const isExact: Same<z.infer<typeof schema>, Plan>
 * = true`, a field that only one of them has is a type error. Fields that hold any JSON, or a map, are not compared in detail.
 */
export type Same<A, B> =
  (<T>() => T extends Plain<A> ? 1 : 2) extends <T>() => T extends Plain<B> ? 1 : 2 ? true : { readonly differs: [A, B] };

type Plain<T> = T extends string | number | boolean | null | undefined
  ? T
  : string extends keyof T
    ? { readonly [K in keyof T]: T[K] extends string | number ? T[K] : 'json' }
    : T extends readonly [infer U, infer V]
      ? readonly [Plain<U>, Plain<V>]
      : T extends readonly (infer U)[]
        ? readonly Plain<U>[]
        : { readonly [K in keyof T]: Plain<T[K]> };
