import * as z from 'zod';
import {
  type FaultField,
  faultKinds,
  findingClassFields,
  type Json,
  type JsonObject,
  type KnownFinding,
  type LinkEnd,
  onNodes,
  planNameLengthMax,
  type Target,
} from '../core/index.ts';
import type { Duration, FileExpectation, FileStep, Share } from './suite.ts';
import {
  durationPattern,
  durationWithUnitPattern,
  expectedDuration,
  expectedShare,
  sharePattern,
  signedDurationPattern,
} from './values.ts';

/** A duration with a unit, like `30s`. */
export function duration(about: string): z.ZodType<Duration> {
  return durationSchema.describe(about);
}

const durationSchema = z
  .union([z.number().min(0), z.string().regex(durationPattern, { error: `expected ${expectedDuration}` })], {
    error: `expected ${expectedDuration}`,
  })
  .meta({ id: 'duration', description: expectedDuration });

export function durationWithUnit(about: string): z.ZodType<string> {
  const error = 'expected a duration with its unit, like 500ms or 2s';
  return z.string({ error }).regex(durationWithUnitPattern, { error }).describe(about);
}

/** A duration that may be negative: the offset of a clock. */
function signedDuration(about: string): z.ZodType<Duration> {
  const expected = `expected ${expectedDuration}, with a minus sign if it goes back`;
  return z.union([z.number(), z.string().regex(signedDurationPattern, { error: expected })], { error: expected }).describe(about);
}

/** The speed error of a clock: it may run slow but never stops, and it gains at most one second per second. */
export const driftPpm: z.ZodType<number> = z.number().min(-900_000).max(1_000_000);

/** Any JSON value. */
export const jsonValue: z.ZodType<Json> = z
  .lazy(() =>
    z.union([z.null(), z.boolean(), z.number(), z.string(), z.array(jsonValue), z.record(z.string(), jsonValue)], {
      error: 'expected a JSON value',
    }),
  )
  .meta({ id: 'json' });

export const jsonObject: z.ZodType<JsonObject> = z.record(z.string(), jsonValue);

export const expectedPlanName: string = `a name of letters, digits, dots and dashes, at most ${planNameLengthMax}, not "latest"`;

/** The schema of a fault's field, by the type of its value. */
export type FieldSchemas = Readonly<Record<Exclude<FaultField['holds'], 'choice' | 'flag'>, (about: string) => z.ZodType>>;

/**
 * A step of a schedule, in a suite or a plan: one shape for each kind of fault, built from the kind's description, with the fields of
 * `timing` in all of them. A kind in `systemFaults` has only a target.
 */
export function stepUnion(
  where: 'suite' | 'plan',
  schemas: FieldSchemas,
  timing: z.ZodRawShape,
  systemFaults: readonly string[] = [],
): z.ZodType {
  const shapeOf = (fields: Readonly<Record<string, FaultField>>): z.ZodRawShape =>
    Object.fromEntries(
      Object.entries(fields).map(([name, { holds, about = '', among = [], optional, otherwise }]) => {
        const schema =
          holds === 'choice' ? z.enum(among).describe(about) : holds === 'flag' ? z.boolean().describe(about) : schemas[holds](about);
        const mayMiss =
          optional === true ||
          (where === 'suite' && name === 'shape') ||
          (where === 'suite' && (otherwise !== undefined || holds === 'links'));
        return [where === 'suite' ? nameInSuite(name) : name, mayMiss ? z.exactOptional(schema) : schema];
      }),
    );
  const builtIn = Object.entries(faultKinds).filter(([kind]) => !systemFaults.includes(kind));
  const kinds = [...builtIn, ...systemFaults.map((kind) => [kind, { fields: onNodes }] as const)];
  const betweenOf = (kind: string, fields: object): z.ZodRawShape =>
    where === 'suite' && ('from' in fields || kind === 'partition') ? { between } : {};
  const [first, ...others] = kinds.map(([kind, { fields }]) =>
    z.strictObject({ kind: z.literal(kind), ...shapeOf(fields), ...betweenOf(kind, fields), ...timing }),
  );
  return first === undefined ? z.never() : z.discriminatedUnion('kind', [first, ...others]);
}

/** A field `latencyMs` of a plan is called `latency` in a suite, where values have units. */
export function nameInSuite(field: string): string {
  return field.replace(/Ms$/, '');
}

/** One step of an explicit schedule. */
export function stepSchema(systemFaults: readonly string[]): z.ZodType<FileStep> {
  const timing = {
    id: z.exactOptional(name.describe('The name by which other steps refer to it (@id); default f1, f2, ...')),
    at: z.exactOptional(duration('The time at which it begins, from the start of the load phase (or of step `after`)')),
    on: z.exactOptional(event.describe('The event with which it begins')),
    after: z.exactOptional(name.describe('The id of a step from whose start `at` and `on` count')),
    for: z.exactOptional(duration('Its duration; without `for` and `until` it lasts until the end of the phase')),
    until: z.exactOptional(until.describe('The time or the event with which it ends')),
    resolveWithin: z.exactOptional(duration('How long to wait until the target is known (for example the leader), default 5s')),
  };
  const fields: FieldSchemas = {
    target: () => targetSchema,
    links: () => end,
    match: () => match,
    duration,
    'signed duration': signedDuration,
    share: (about) => z.number().min(0).max(1).describe(about),
    count: (about) => z.int().min(1).describe(about),
    'count or zero': (about) => z.int().min(0).describe(about),
    drift: (about) => driftPpm.describe(about),
    text: (about) => z.string().min(1).describe(about),
  };
  return stepUnion('suite', fields, timing, systemFaults) as z.ZodType<FileStep>;
}

const name = z.string().min(1);
const names = z.array(name).min(1);

const targetDescription =
  'leader, follower, followers, one, minority, majority, all, trigger, a node, a service, a role of the module, @id of a step (!@id: every other node), or a list of nodes';
const targetSchema: z.ZodType<Target> = z
  .union([name, names], { error: 'expected a role, a node, @id of a step, or a list of nodes' })
  .meta({ id: 'target', description: targetDescription });

const end: z.ZodType<LinkEnd> = z
  .union([name, names], { error: 'expected an end of links: nodes, clients, any, a role, a node, or a list of nodes' })
  .meta({ id: 'linkEnd', description: 'One end of links: nodes, clients, any, or a target' });

const between = z.exactOptional(
  z.array(end).length(2).describe('The two ends of the links, like two services; both directions are affected'),
);

const match = z
  .strictObject({
    type: z.exactOptional(z.union([name, names], { error: 'expected a type of message, or a list of types' })),
    fields: z.exactOptional(jsonObject.describe('Header fields that must be equal')),
  })
  .meta({ id: 'match', description: 'Which messages; default all' });

const about = {
  event: name.describe(
    '`frame` for a message on a link, `file` for a file operation (in the world `namespaces`), `log` for a line of a log (on real processes; the fault comes a little later), or the name of a trace event',
  ),
  match: z.exactOptional(
    jsonObject.describe(
      'Fields that must be equal; for a frame also from, to and type; for `file`: call (required), file (with `*`) and node; for `log`: line (a part of it) and node',
    ),
  ),
  occurrence: z.exactOptional(z.int().min(1).describe('The n-th match, from 1')),
  within: z.exactOptional(duration('The time limit for the event')),
};
const event = z.strictObject(about).meta({ id: 'event' });
const until = z
  .strictObject({
    ...about,
    event: z.exactOptional(about.event),
    at: z.exactOptional(duration('The time at which it ends, from the start of the load phase (or of step `until.after`)')),
    after: z.exactOptional(name.describe('The id of a step from whose start `until` counts')),
  })
  .meta({ id: 'until' });

const expectedExpectation = 'expected violation, or { violation: CHECKER } (or a list of checkers)';

/** The violations that an entry's runs must have. */
export const expectSchema: z.ZodType<FileExpectation> = z
  .union([z.literal('violation'), z.strictObject({ violation: z.union([z.string().min(1), z.array(z.string().min(1)).min(1)]) })], {
    error: expectedExpectation,
  })
  .describe(
    'A control, such as a planted bug: at least one run must have a violation, found by any checker (but not by `crashes` alone) or by the given ones',
  );

export function share(about: string): z.ZodType<Share> {
  return z
    .union([z.number().gt(0).max(1), z.string().regex(sharePattern, { error: `expected ${expectedShare}` })], {
      error: `expected ${expectedShare}`,
    })
    .describe(about);
}

const knownName = (description: string) => z.exactOptional(z.string().min(1).describe(description));

export const knownEntrySchema: z.ZodType<KnownFinding> = z
  .strictObject({
    checker: knownName('The checker that reports it'),
    rule: knownName('The rule that it breaks, like effect-repeated'),
    invariant: knownName('The name of the invariant or assertion'),
    anomaly: knownName('The name with which its headline begins, like lost write'),
    service: knownName('The service that crashed, stopped working or broke the rule'),
    reason: z.string().regex(/\S/, { error: 'expected the reason why this finding is accepted' }).describe('Why it is accepted'),
  })
  .refine((entry) => findingClassFields.some((field) => entry[field] !== undefined), {
    error: `expected at least one of ${findingClassFields.join(', ')}, since an entry without any would accept every finding`,
  });

export const knownSchema: z.ZodType<readonly KnownFinding[]> = z
  .array(knownEntrySchema)
  .describe('Findings that are printed with their reason, and do not fail the gate');
