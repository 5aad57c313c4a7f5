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

/** The schema of each optional key, and its description for editors and for docs/reference/system-file.md. */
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
    name: z
      .string()
      .regex(/^[A-Za-z][A-Za-z0-9._-]{0,39}$/, 'expected a name of at most 40 letters, digits, dots and dashes')
      .describe('The name of the application in results.'),
    ...optional({
      services: [
        z.record(z.string(), service),
        'The programs of the application, by name. The nodes of `api` are called `api-1`, `api-2` and so on.',
      ],
      compose: [
        compose,
        'A Compose file or its folder, which adds services. In the form `{ file, overrides, profiles, without }`, `overrides` replace the usual override file, and `without` lists services to leave out.',
      ],
      actions: [z.record(z.string(), action), 'What clients do, by name.'],
      invariants: [z.record(z.string(), invariant), 'What must hold, by name. Without any, nothing checks the stored data.'],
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
    rows.flatMap(([name, { yaml }]) => (yaml === undefined ? [] : [[name, [yamlFormSchema(yaml.form, isModule), yaml.about]]])),
  );
}

function yamlFormSchema(form: YamlForm, isModule: boolean): z.ZodType {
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
    use: [text, 'Runs a system that Faultline ships, such as `postgres`, `redis`, `mariadb` or `etcd`.'],
    config: [z.record(z.string(), z.json()), 'Changes settings of the system that `use` names.'],
    schema: [text, 'A file of statements for a SQL database or Redis. They run before the services that need the database start.'],
    command: [
      computed(words, 'a command line', isModule),
      "The command that starts a node. No shell reads it; write `[sh, -c, '...']` for one.",
    ],
    env: [
      z.record(z.string(), computed(z.json(), 'a value', isModule)),
      'Its environment variables; a map or a list becomes JSON. Pass secrets with `--env` instead.',
    ],
    files: [
      z.record(z.string(), z.union([z.string(), z.strictObject({ template: text })], 'expected a text, or { template: PATH }')),
      'Configuration files by name, each a text or `{ template: PATH }`. Faultline fills in their placeholders before each start, and `{files.NAME}` is the path of one.',
    ],
    cwd: [text, 'Its working folder. Default: the folder of this file, or that of the image.'],
    entrypoint: [words, 'Replaces the entrypoint of the image.'],
    healthCheck: [
      z.union([words, z.literal(false)], 'expected a command, or false'),
      'Replaces the health check of the image; `false` removes it.',
    ],
    data: [
      z.array(inImage),
      "Folders and mounted files of the container that are on the node's disk, in addition to the volumes of the image.",
    ],
    mounts: [
      unlessModule(z.record(inImage, text), isModule),
      'Shows your files or folders in the container, like `{ /etc/app.conf: app.conf }`. The originals never change.',
    ],
    worker: [z.boolean(), 'Whether it listens on no port, so that Faultline does not wait for one. By default, this is inferred.'],
    replicas: [z.int().min(1).max(REPLICAS_MAX), 'The number of nodes. Default: 1.'],
    needs: [texts, 'The services that it dials, and the jobs that must have run. It starts when they are ready.'],
    job: [
      z.boolean(),
      'With `true`, the command runs once and must exit with 0, like a migration. With `false`, it must keep running, so exit code 0 is a crash too.',
    ],
    speaks: [
      text,
      'The shipped database whose protocol its port speaks, also through a pooler. This provides `url`, `schema`, `sql` or `redis`, and who leads.',
    ],
    login: [
      z.union([login, z.array(login).min(1)], 'expected a step, or a list of steps'),
      'A call or a list of calls, with `capture` and `expect`. Each client makes them first, and again when an answer like 401 shows that its session is lost.',
    ],
    headers: [headers, 'Headers for all its requests except those of `login`, whose captured values they may contain.'],
    clients: [z.boolean(), 'In a file without `actions`, sends a built-in workload to this service, which needs `use`.'],
  };
}

function callSchemas(isModule: boolean): Readonly<Record<'action' | 'invariant' | 'login', z.ZodType>> {
  const service = text.describe('The service to which it is sent.');
  const call = {
    ...optional({
      request: [
        computed(
          z.string().regex(/^[A-Z]+ (?:\/[!-~]*|\{[\w.-]+\})$/, 'expected a method and a path, like POST /orders/{id}'),
          'a request',
          isModule,
        ),
        'A method and a path, like `POST /orders/{id}`. A 2xx response acknowledges it.',
      ],
      body: [z.json(), 'The body of the request, which is sent as JSON. If `headers` have another Content-Type, a text is sent as it is.'],
      form: [z.record(z.string(), z.json()), 'The fields of a form, in place of a body.'],
      headers: [headers, 'Headers of the request.'],
      sql: [
        computed(z.union([text, z.array(text).min(1)], 'expected a statement, or a list of them'), 'statements', isModule),
        'One or more statements, which run as one transaction. Its commit acknowledges them.',
      ],
      isolation: [
        z
          .string()
          .regex(
            /^(?:read[ -](?:un)?committed|repeatable[ -]read|serializable)$/i,
            'expected read committed, repeatable read or serializable',
          ),
        'The isolation level of that transaction, like `repeatable read`.',
      ],
      redis: [
        computed(words, 'a command', isModule),
        'A Redis command. A reply without an error acknowledges it, except the nil of an aborted `EXEC`.',
      ],
      command: [
        computed(words, 'a command line', isModule),
        'A program, whose exit code 0 acknowledges the call. No shell reads it, and it may use `{url}`, `{address}`, `{host}`, `{port}` and `{node}`.',
      ],
      exec: [
        computed(words, 'a command line', isModule),
        "Like `command`, but in the container of one of the service's nodes. It is refused while that node is down or paused.",
      ],
      ...(isModule && { call: [aFunction, ''] }),
    }),
  };
  const range = z.string().regex(/^-?\d{1,15}\.\.-?\d{1,15}$/, 'expected a range like 1..9, or a list');
  const ofLogin = optional({
    capture: [
      z.record(z.string(), text),
      'Placeholders for later steps. Each comes from a JSONPath like `$.id`, `header NAME`, `cookie NAME`, or `cookie NAME decoded`, which undoes percent-encoding.',
    ],
    expect: [
      z.record(z.string(), z.json()),
      'The value that the answer must have at each JSONPath or `header NAME`. `status: 302` names the status that acknowledges the request.',
    ],
  });
  const ofStep = {
    ...call,
    ...ofLogin,
    ...optional({
      retry: [
        z.int().min(0).max(RETRIES_MAX),
        'How often it is sent again, to any replica, after an unknown outcome, a refused connection or a late answer.',
      ],
      refused: [
        z.array(z.union([text, z.int()])),
        'The statuses, exit codes, SQLSTATEs or first words of Redis errors which promise that the call had no effect.',
      ],
    }),
  };
  const action = z.strictObject({
    service,
    ...ofStep,
    ...optional({
      steps: [
        z.array(z.strictObject({ service: service.optional(), ...ofStep })).min(1),
        'Several calls, one after the other. Each may have its own `service`, `capture`, `expect`, `retry` and `refused`.',
      ],
      weight: [z.number().gt(0), 'How often it is drawn, relative to the other actions. Default: 1.'],
      with: [
        z.record(
          z.string(),
          z.union([range, z.array(z.union([line, z.number(), z.boolean()])).min(1)], 'expected a range like 1..9, or a list'),
        ),
        'Placeholders whose values are drawn for each call, from a range or a list: `{ amount: 1..9, color: [red, blue] }`.',
      ],
    }),
  });
  const query = z.strictObject({
    service,
    ...call,
    ...optional({
      select: [text, 'A JSONPath that picks the list or the count from a larger answer.'],
      returns: [
        z.enum(['rows', 'count', 'exists']),
        'Whether the answer is a list of rows, their count, or whether there is any. By default, this is inferred from the answers.',
      ],
      whole: [
        z.boolean(),
        'Declares that the answer has all rows, for every client, so that it is never taken for one page of a longer list.',
      ],
    }),
  });
  const invariant = z.strictObject(
    optional({
      once: [text, 'The action that must take effect exactly once if it is acknowledged.'],
      query: [
        query,
        'For `once`: a query that lists an id for each effect, as the field `id` or the first column. If it contains `{id}`, it counts the effects of that id instead.',
      ],
      always: [query, 'A query that lists the rows that break the rule. There may never be any.'],
      eventually: [query, 'A query that lists the rows that break the rule. After the faults, they must all disappear.'],
      within: [duration, 'How long rows may be left or missing without progress. Default: 15 s, and 5 s for `once`.'],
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
