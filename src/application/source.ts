/** The form of a system with services. What its names refer to is checked in `src/application`. */
import * as z from 'zod';
import { badInput, messageOf, stopSignals } from '../core/index.ts';
import {
  durationPattern,
  errorOf,
  expectedDuration,
  nestingProblem,
  type Path,
  type PlacedProblem,
  type Problem,
  placeProblems,
  problemsOf,
  readDocument,
  readInputFile,
  SUITE_DEPTH_MAX,
} from '../suite/index.ts';

const FILE_MIB_MAX = 1;
const REPLICAS_MAX = 9;
const QUOTE = 'put a text with braces or commas in quotes';

/** A description, and how to report the mistakes in it. */
export interface ApplicationSource {
  readonly value: unknown;
  /** Throws bad input that lists these problems, if there are any. */
  refuse(problems: readonly Problem[]): void;
}

/** Reads a YAML file, within the limits of suites. Throws bad input, with line and column, unless it has the right form. */
export function readApplication(file: string): ApplicationSource {
  let text: string;
  try {
    text = readInputFile(file, FILE_MIB_MAX);
  } catch (error) {
    throw badInput('system-unreadable', `Expected a system (a YAML file), got: ${messageOf(error)}`, { file });
  }
  const { value, problems, placeOf } = readDocument(text, file);
  throwFirst(
    problems
      .slice(0, 1)
      .map((problem) => (/flow-map/.test(problem.message) ? { ...problem, message: `${problem.message}; ${QUOTE}` } : problem)),
  );
  const refuse = (found: readonly Problem[]): void => throwFirst(placeProblems(found, 'system', placeOf));
  refuse([nestingProblem(value, SUITE_DEPTH_MAX) ?? []].flat());
  const { services, actions, compose } = Object(value);
  if (
    /compose[^/]*$/.test(file) &&
    services !== undefined &&
    (actions ?? compose) === undefined &&
    !JSON.stringify(services).includes('"clients"')
  )
    refuse([
      {
        code: 'bad-value',
        path: [],
        message: 'expected a system, got a Compose file; `faultline init --compose` writes a system around it',
      },
    ]);
  refuse(unquotedIn(value, []));
  return withForm({ value, refuse }, false);
}

/** The same for the export of a module, which may have functions, and all fields of a system. */
export function exportedApplication(value: unknown, file: string): ApplicationSource {
  return withForm({ value, refuse: (found) => throwFirst(placeProblems(found, 'system', () => ({ file }))) }, true);
}

export function applicationJsonSchema(): Record<string, unknown> {
  return { title: 'A system for Faultline', ...z.toJSONSchema(applicationSchema(false), { target: 'draft-7', io: 'input' }) };
}

/** YAML reads an unquoted `{port}` as a map, and the rest of a text after a comma in `{ }` as a key; both have no value. */
function unquotedIn(value: unknown, path: Path): Problem[] {
  if (typeof value !== 'object' || value === null) return [];
  const entries = Object.entries(value);
  const isPart = (key: string): boolean =>
    key.includes(' ') || (entries.length === 1 && /^(?:\w*[pP]ort|\w*[aA]ddress|host|node|data|peers|id|key|[\w-]+\.\w+)$/.test(key));
  return entries.flatMap(([key, item]): Problem[] =>
    item === null && isPart(key)
      ? [{ code: 'bad-value', path: [...path, key], at: 'key', message: `expected a text, got a map with the key "${key}"; ${QUOTE}` }]
      : unquotedIn(item, [...path, key]),
  );
}

function withForm(source: ApplicationSource, isModule: boolean): ApplicationSource {
  const { error } = applicationSchema(isModule).safeParse(source.value);
  if (error !== undefined) source.refuse(problemsOf(error.issues, source.value, applicationJsonSchema()));
  return source;
}

function throwFirst(problems: readonly PlacedProblem[]): void {
  const error = errorOf(problems);
  if (error !== undefined) throw error;
}

const names = z.array(z.string().min(1));
const composeSchema = z.union(
  [z.string().min(1), z.strictObject({ file: z.string().min(1), profiles: names.optional(), without: names.optional() })],
  'expected a file, or { file, profiles, without }',
);

function applicationSchema(isModule: boolean): z.ZodType {
  const aFunction = z.custom((value) => typeof value === 'function', 'expected a function');
  const computed = (schema: z.ZodType, what: string): z.ZodType =>
    isModule ? z.union([schema, aFunction], `expected ${what}, or a function`) : schema;
  /** In a module, the check of systems decides about other forms and further fields. */
  const short = (schema: z.ZodType): z.ZodType => (isModule ? z.unknown() : schema);
  const open = isModule ? z.looseObject : z.strictObject;
  const optional = (fields: Readonly<Record<string, readonly [z.ZodType, string]>>): z.ZodRawShape =>
    Object.fromEntries(Object.entries(fields).map(([name, [schema, about]]) => [name, schema.optional().describe(about)]));
  const text = z.string().min(1);
  const duration = z.union(
    [z.string().regex(durationPattern, `expected ${expectedDuration}`), z.number().min(0)],
    `expected ${expectedDuration}`,
  );
  const words = z.union([text, z.array(z.union([z.string(), z.number()])).min(1)], 'expected a command line, or a list of its words');
  const port = z.int().min(1).max(65_535);
  const probe = z.union(
    [z.string().regex(/^\/[!-~]*$/, 'expected a path like /health'), z.strictObject({ command: words }), z.strictObject({ exec: words })],
    'expected a path like /health, { command } or { exec }',
  );
  const line = z.string().regex(/^[^\r\n]*$/, 'expected one line');
  const inImage = z.string().regex(/^\/[^/]/, 'expected an absolute path in the container, like /data');
  const service = open(
    optional({
      use: [text, 'A system that Faultline ships: postgres, redis, mariadb, etcd...'],
      config: [z.record(z.string(), z.json()), 'Settings of that system'],
      schema: [text, 'A file with the statements that prepare the database'],
      command: [computed(words, 'a command line'), 'Starts a node; no shell reads it'],
      env: [z.record(z.string(), computed(z.json(), 'a value')), 'Its variables; a map or a list becomes JSON'],
      cwd: [text, 'Its working folder; default: that of this file'],
      image: [text, 'The container image that it runs, as skopeo or Docker names it'],
      entrypoint: [words, 'Replaces that of the image'],
      healthCheck: [z.union([words, z.literal(false)], 'expected a command, or false'), 'Replaces that of the image'],
      data: [z.array(inImage), 'Folders of the container that are on its disk, besides the volumes of the image'],
      mounts: [short(z.record(inImage, text)), 'For paths in the container, a file or folder of yours; it never changes'],
      restart: [z.enum(['no', 'always', 'on-failure']), 'Whether it starts again if it ends by itself; default no'],
      worker: [z.boolean(), 'Whether it listens on no port'],
      replicas: [z.int().min(1).max(REPLICAS_MAX), 'The number of nodes; default 1'],
      needs: [z.array(text), 'The services that it dials; they start first'],
      job: [z.boolean(), 'It runs once, before the services that need it'],
      setUp: [computed(words, 'a command line'), 'Runs on each node before its first start'],
      ready: [short(probe), 'Whether a node can serve; default: its port accepts connections'],
      status: [short(probe), 'What `converged` compares; default: `ready`'],
      converged: [short(z.array(text).min(1)), 'The fields of the status that must be equal on all nodes after the faults'],
      speaks: [text, 'The shipped database whose protocol its port speaks'],
      url: [text, 'What others get as {NAME.url}; default http://{address}'],
      clients: [z.boolean(), 'Without actions: the workload goes to this service'],
      ports: [
        short(z.union([port, z.object({ client: port, peer: port }).catchall(port)])),
        'The fixed port of its clients, or { client, peer, ... }',
      ],
      whoServes: [short(z.enum(['any', 'majority', 'all'])), 'How many of its nodes it needs to serve; default all'],
      user: [text, 'Its user, if Faultline runs as root; or a user of its image'],
      stopSignal: [z.enum(stopSignals), 'Ends a node in an orderly way; default SIGTERM'],
      readyTimeout: [duration, 'How long a node may take to start; default 20s'],
      logPatterns: [short(z.array(text)), 'Regular expressions for lines of its log that are violations'],
    }),
  );
  const call = {
    service: text.describe('The service to which it is sent'),
    ...optional({
      request: [
        computed(z.string().regex(/^[A-Z]+ \/[!-~]*$/, 'expected a method and a path, like POST /orders/{id}'), 'a request'),
        'A method and a path',
      ],
      body: [z.json(), 'The JSON body of the request'],
      headers: [z.record(z.string().regex(/^[\w-]+$/), line), 'Headers of the request'],
      sql: [
        computed(z.union([text, z.array(text).min(1)], 'expected a statement, or a list of them'), 'statements'),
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
      redis: [computed(words, 'a command'), 'A Redis command'],
      command: [computed(words, 'a command line'), 'A program in any language; no shell reads it'],
      exec: [computed(words, 'a command line'), 'A program that runs in the container of the service'],
      ...(isModule && { call: [aFunction, ''] }),
    }),
  };
  const range = z.string().regex(/^-?\d{1,15}\.\.-?\d{1,15}$/, 'expected a range like 1..9, or a list');
  const action = z.strictObject({
    ...call,
    ...optional({
      weight: [z.number().gt(0), 'How often it is drawn; default 1'],
      with: [
        z.record(
          z.string(),
          z.union([range, z.array(z.union([line, z.number(), z.boolean()])).min(1)], 'expected a range like 1..9, or a list'),
        ),
        'Values that are drawn for each call',
      ],
      refused: [z.array(z.union([text, z.int()])), 'Statuses, exit codes or codes of errors that mean: it had no effect'],
    }),
  });
  const query = z.strictObject(call);
  const invariant = z.strictObject(
    optional({
      once: [text, 'The action that must take effect exactly once if it is acknowledged'],
      query: [query, 'For `once`: lists an id for each effect, or counts the effects of {id}'],
      always: [query, 'Lists the rows that break the rule; there may never be any'],
      eventually: [query, 'Lists the rows that break the rule; there may be none after the faults'],
      within: [duration, 'How long rows may be left or missing without progress; default 15s, for `once` 5s'],
    }),
  );
  return open({
    name: z.string().regex(/^[A-Za-z][A-Za-z0-9._-]{0,39}$/, 'expected a name of at most 40 letters, digits, dots and dashes'),
    ...optional({
      services: [z.record(z.string(), service), 'Groups of like nodes, by name'],
      compose: [composeSchema, 'A Compose file with further services'],
      description: [z.string(), 'One sentence'],
      actions: [z.record(z.string(), action), 'What clients do, by name'],
      invariants: [z.record(z.string(), invariant), 'What must hold, by name'],
      defaultFaults: [z.array(text), 'The faults of a run without a suite; default reset, kill, pause, partition-isolate'],
    }),
  });
}
