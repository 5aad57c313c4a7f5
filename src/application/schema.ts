/**
 * The form of an application's description, for its check and for editors. The fields that every system has come from the table in
 * src/system/fields.ts; this file adds those of services, actions and invariants. `check.ts` finds the mistakes that the form does not show.
 */
import * as z from 'zod';
import { mapValues } from '../core/index.ts';
import { durationPattern, expectedDuration } from '../suite/index.ts';
import { fields, type YamlForm } from '../system/resolve.ts';

const REPLICAS_MAX = 9;
const RETRIES_MAX = 10;

/** The schema of each optional key, and one line about it for editors. */
type Keys = Readonly<Record<string, readonly [schema: z.ZodType, about: string]>>;

const aFunction = z.custom((value) => typeof value === 'function', 'expected a function');
const text = z.string().min(1);
const texts = z.array(text);
const line = z.string().regex(/^[^\r\n]*$/, 'expected one line');
const headers = z.record(z.string().regex(/^[\w-]+$/), z.union([line, z.number(), z.boolean()], 'expected one line'));
const words = z.union([text, z.array(z.union([z.string(), z.number()])).min(1)], 'expected a command line, or a list of its words');
const port = z.int().min(1).max(65_535);
const inImage = z.string().regex(/^\/[^/]/, 'expected an absolute path in the container, like /data');
const duration = z.union(
  [z.string().regex(durationPattern, `expected ${expectedDuration}`), z.number().min(0)],
  `expected ${expectedDuration}`,
);
const probe = z.union(
  [z.string().regex(/^\/[!-~]*$/, 'expected a path like /health'), z.strictObject({ command: words }), z.strictObject({ exec: words })],
  'expected a path like /health, { command } or { exec }',
);
const compose = z.union(
  [text, z.strictObject({ file: text, overrides: texts.optional(), profiles: texts.optional(), without: texts.optional() })],
  'expected a file or folder, or { file, overrides, profiles, without }',
);

export function applicationJsonSchema(): Record<string, unknown> {
  return { title: 'A system for Faultline', ...z.toJSONSchema(applicationSchema(false), { target: 'draft-7', io: 'input' }) };
}

/** A module may have further keys, because it may have every field of the table. The schemas in the table check those. */
export function applicationSchema(isModule: boolean): z.ZodType {
  const object = isModule ? z.looseObject : z.strictObject;
  const service = object(optional({ ...serviceKeys(isModule), ...keysOfTable('service', isModule) }));
  const { action, invariant } = callSchemas(isModule);
  return object({
    name: z.string().regex(/^[A-Za-z][A-Za-z0-9._-]{0,39}$/, 'expected a name of at most 40 letters, digits, dots and dashes'),
    ...optional({
      services: [z.record(z.string(), service), 'Groups of like nodes, by name'],
      compose: [compose, 'A Compose file with further services'],
      actions: [z.record(z.string(), action), 'What clients do, by name'],
      invariants: [z.record(z.string(), invariant), 'What must hold, by name. Without any, nothing checks the stored data'],
      ...keysOfTable('run', isModule),
    }),
  });
}

/** The keys that Faultline adds to a service from its Compose file and its image. */
const derivedKeys = [
  'exposed',
  'healthyWithinMs',
  'healthTimeoutMs',
  'isAwaitedUnhealthy',
  'isDiskless',
  'hasInit',
  'isBuilt',
  'buildContext',
  'ending',
  'life',
  'naming',
  'variables',
];
const keysOfServices = new Set([...Object.keys(serviceKeys(false)), ...derivedKeys]);

/** Whether this key of a service describes it, and is not passed on as one of its fields. */
export function isOnlyOfServices(key: string): boolean {
  return keysOfServices.has(key);
}

/** The rows of the table that YAML can express, for a service or for the top level. */
function keysOfTable(scope: 'service' | 'run', isModule: boolean): Keys {
  const rows = [...fields].filter(([, field]) => (field.scope === 'service') === (scope === 'service'));
  return Object.fromEntries(
    rows.flatMap(([name, { yaml }]) => (yaml === undefined ? [] : [[name, [schemaOf(yaml.form, isModule), yaml.about]]])),
  );
}

function schemaOf(form: YamlForm, isModule: boolean): z.ZodType {
  if (typeof form !== 'string') return z.enum(form);
  const forms = {
    sentence: z.string(),
    text,
    texts,
    duration,
    command: computed(words, 'a command line', isModule),
    probe: unlessModule(probe, isModule),
    'field names': unlessModule(texts.min(1), isModule),
    patterns: unlessModule(texts, isModule),
    ports: unlessModule(z.union([port, z.object({ client: port, peer: port }).catchall(port)]), isModule),
    flag: z.boolean(),
    quorum: unlessModule(z.enum(['any', 'majority', 'all']), isModule),
  };
  return forms[form];
}

function serviceKeys(isModule: boolean): Keys {
  const { login } = callSchemas(isModule);
  return {
    use: [text, 'A system that Faultline ships: postgres, redis, mariadb, etcd...'],
    config: [z.record(z.string(), z.json()), 'Settings of that system'],
    schema: [text, 'A file with the statements that prepare the database'],
    command: [computed(words, 'a command line', isModule), 'Starts a node; no shell reads it'],
    env: [z.record(z.string(), computed(z.json(), 'a value', isModule)), 'Its variables; a map or a list becomes JSON'],
    files: [
      z.record(z.string(), z.union([z.string(), z.strictObject({ template: text })], 'expected a text, or { template: PATH }')),
      'Configuration files with placeholders, by name; {files.NAME} is the path of one',
    ],
    cwd: [text, 'Its working folder; default: that of this file'],
    entrypoint: [words, 'Replaces that of the image'],
    healthCheck: [z.union([words, z.literal(false)], 'expected a command, or false'), 'Replaces that of the image'],
    data: [z.array(inImage), 'Folders of the container that are on its disk, besides the volumes of the image'],
    mounts: [unlessModule(z.record(inImage, text), isModule), 'For paths in the container, a file or folder of yours; it never changes'],
    worker: [z.boolean(), 'Whether it listens on no port'],
    replicas: [z.int().min(1).max(REPLICAS_MAX), 'The number of nodes; default 1'],
    needs: [texts, 'The services that it dials; they start first'],
    job: [z.boolean(), 'It runs once, before the services that need it'],
    speaks: [text, 'The shipped database whose protocol its port speaks'],
    login: [
      z.union([login, z.array(login).min(1)], 'expected a step, or a list of steps'),
      'What each client does first, and again after a 401',
    ],
    headers: [headers, 'Headers of its requests; they may have the values that `login` captures'],
    clients: [z.boolean(), 'Without actions: the workload goes to this service'],
  };
}

function callSchemas(isModule: boolean): Readonly<Record<'action' | 'invariant' | 'login', z.ZodType>> {
  const service = text.describe('The service to which it is sent');
  const call = {
    ...optional({
      request: [
        computed(
          z.string().regex(/^[A-Z]+ (?:\/[!-~]*|\{[\w.-]+\})$/, 'expected a method and a path, like POST /orders/{id}'),
          'a request',
          isModule,
        ),
        'A method and a path',
      ],
      body: [z.json(), 'The body of the request: JSON, unless `headers` have another Content-Type'],
      form: [z.record(z.string(), z.json()), 'The fields of a form, in place of a body'],
      headers: [headers, 'Headers of the request'],
      sql: [
        computed(z.union([text, z.array(text).min(1)], 'expected a statement, or a list of them'), 'statements', isModule),
        'The statements of one transaction',
      ],
      isolation: [
        z
          .string()
          .regex(
            /^(?:read[ -](?:un)?committed|repeatable[ -]read|serializable)$/i,
            'expected read committed, repeatable read or serializable',
          ),
        'The level of that transaction',
      ],
      redis: [computed(words, 'a command', isModule), 'A Redis command'],
      command: [computed(words, 'a command line', isModule), 'A program in any language; no shell reads it'],
      exec: [computed(words, 'a command line', isModule), 'A program that runs in the container of the service'],
      ...(isModule && { call: [aFunction, ''] }),
    }),
  };
  const range = z.string().regex(/^-?\d{1,15}\.\.-?\d{1,15}$/, 'expected a range like 1..9, or a list');
  const ofLogin = optional({
    capture: [z.record(z.string(), text), 'Values for later steps: a JSONPath like $.id, `header NAME` or `cookie NAME`'],
    expect: [z.record(z.string(), z.json()), 'What the answer must have at each JSONPath; `status` names the status that acknowledges it'],
  });
  const ofStep = {
    ...call,
    ...ofLogin,
    ...optional({
      retry: [z.int().min(0).max(RETRIES_MAX), 'How often it is sent again, to any replica, if its outcome is unknown'],
      refused: [z.array(z.union([text, z.int()])), 'Statuses, exit codes or codes of errors that mean: it had no effect'],
    }),
  };
  const action = z.strictObject({
    service,
    ...ofStep,
    ...optional({
      steps: [z.array(z.strictObject({ service: service.optional(), ...ofStep })).min(1), 'Several calls, one after the other'],
      weight: [z.number().gt(0), 'How often it is drawn; default 1'],
      with: [
        z.record(
          z.string(),
          z.union([range, z.array(z.union([line, z.number(), z.boolean()])).min(1)], 'expected a range like 1..9, or a list'),
        ),
        'Values that are drawn for each call',
      ],
    }),
  });
  const query = z.strictObject({
    service,
    ...call,
    ...optional({
      select: [text, 'A JSONPath that picks the list or the count from the answer'],
      returns: [z.enum(['rows', 'count', 'exists']), 'Whether the answer is a list of rows, their count, or whether there is any'],
      whole: [z.boolean(), 'Whether the answer has all rows, for every client, so that it is never taken for a page'],
    }),
  });
  const invariant = z.strictObject(
    optional({
      once: [text, 'The action that must take effect exactly once if it is acknowledged'],
      query: [query, 'For `once`: lists an id for each effect, or counts the effects of {id}'],
      always: [query, 'Lists the rows that break the rule; there may never be any'],
      eventually: [query, 'Lists the rows that break the rule; there may be none after the faults'],
      within: [duration, 'How long rows may be left or missing without progress; default 15s, for `once` 5s'],
    }),
  );
  return { action, invariant, login: z.strictObject({ ...call, ...ofLogin }) };
}

function optional(keys: Keys): z.ZodRawShape {
  return mapValues(keys, ([schema, about]) => schema.optional().describe(about));
}

/** In a module, a function may compute the value. */
function computed(schema: z.ZodType, what: string, isModule: boolean): z.ZodType {
  return isModule ? z.union([schema, aFunction], `expected ${what}, or a function`) : schema;
}

/** A short form. A module may also give the full one, so its value is checked only after it has been expanded. */
function unlessModule(schema: z.ZodType, isModule: boolean): z.ZodType {
  return isModule ? z.unknown() : schema;
}
