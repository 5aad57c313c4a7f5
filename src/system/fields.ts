/**
 * The fields of a system, one row for each. Validation, defaults, guards, the groups of a service and the schema of YAML systems come from
 * this table. The comment on a field's type is its documentation, in editors and in docs/reference/module.md.
 */
import { isIPv4 } from 'node:net';
import { types } from 'node:util';
import * as z from 'zod/mini';
import {
  consistencyLevels,
  defaultTiming,
  type FieldGroups,
  isAssertionName,
  keyLevels,
  mapValues,
  type Request,
  type ServiceFault,
  type System,
  stopSignals,
} from '../core/index.ts';
import * as answers from './answers.ts';
import { guardClients } from './guard-client.ts';
import { withCheckedModel } from './guard-workload.ts';
import type { Guard } from './module-failure.ts';
import { sameStatus } from './same-status.ts';
import * as is from './schemas.ts';
import { aFunction, aName, aString, expectThat, listOf, names, type Schema, that, trueOrFalse } from './schemas.ts';
import { isJson, isPlainObject, isText, isThenable } from './values.ts';

/** A field applies to the nodes of one service or to the whole run. With `both`, the run and each service have their own value. */
export type Scope = 'service' | 'run' | 'both';

/** How YAML writes a value: one of a list of words, or a form that src/application/schema.ts defines. */
export type YamlForm =
  | readonly string[]
  | ('sentence' | 'text' | 'texts' | 'duration' | 'command' | 'probe' | 'field names' | 'patterns' | 'ports' | 'quorum' | 'flag');

export interface Field<Value = unknown> {
  readonly schema: Schema;
  /** Default: that of its group, in `scopeOfGroup`. */
  readonly scope?: Scope;
  /** Its form in a YAML system, and its description for editors and for docs/reference/system-file.md. Absent: only a module can give it. */
  readonly yaml?: { readonly form: YamlForm; readonly about: string };
  readonly default?: Value;
  /** Turns the short forms that a description may use into the full one. */
  complete?(given: never): Value;
  /** The position of the argument that holds the settings, or `config` if the first argument has them in that field. */
  readonly settings?: number | 'config';
  /** The same value, but a mistake of the module is reported, or thrown if nothing can replace the answer. `system`: the other fields. */
  guard?(value: Value, guard: Guard, name: string, system: Partial<System>): Value;
  /** Whether the field is also used outside a run. Its mistakes are thrown there. */
  readonly isUsedForPlans?: true;
}

type Callable = (...args: never[]) => unknown;
type Expected<F extends Callable> = Schema | ((...args: Parameters<F>) => Schema);

/** A function whose answer is checked. `otherwise` replaces a wrong answer during a run; without it, the mistake is thrown. */
function returning<F extends Callable>(expected: Expected<F>, ...otherwise: [] | [ReturnType<F>]): Field<F> {
  return {
    schema: aFunction,
    guard: (act, guard, name) =>
      ((...args: Parameters<F>) => {
        const answer = (): unknown => expectThat(act(...args), typeof expected === 'function' ? expected(...args) : expected);
        return otherwise.length === 0 ? guard.callOrThrow(name, answer) : guard.call(name, otherwise[0], answer);
      }) as unknown as F,
  };
}

/** Like `returning`, for a function that is given the answers of nodes which a fault may have affected. */
function reading<F extends Callable>(expected: Schema, otherwise: ReturnType<F>): Field<F> {
  return {
    schema: aFunction,
    guard: (act, guard, name, service) =>
      ((...args: Parameters<F>) =>
        guard.read<unknown>({ name, subject: `${name} of ${service.name}` }, otherwise, () =>
          expectThat(act(...args), expected),
        )) as unknown as F,
  };
}

/** A function that is asked about a plan's settings, which are its argument at this position. */
function promising<F extends Callable>(settings: number, expected: Expected<F>, ...otherwise: [] | [ReturnType<F>]): Field<F> {
  return { ...returning(expected, ...otherwise), settings, isUsedForPlans: true };
}

/** A function that may return a promise, and whose answer is not used. */
function hook<F extends Callable>(): Field<F> {
  return { schema: aFunction, guard: (act, guard, name) => ((...args) => guard.awaitOrThrow(name, () => act(...args))) as F };
}

function normalizeProbe<T>(probe: string | T): T | Request {
  return typeof probe === 'string' ? { method: 'GET', path: probe } : probe;
}

const yaml = (form: YamlForm, about: string): Pick<Field, 'yaml'> => ({ yaml: { form, about } });
const restarts = ['no', 'always', 'on-failure'];
const fileSystems = ['ext4', 'posix'];
const flag = { schema: trueOrFalse };
const nameList = { schema: names };
const probe = { schema: is.probe, complete: normalizeProbe, guard: answers.guardProbe };
const jsonMap = (expected: string): Schema => that(expected, (value) => isPlainObject(value) && isJson(value));
const isHostName = (name: unknown): boolean => isText(name) && /^\w[\w.-]{0,252}$/.test(name);
const isDirectedPlan = (plan: unknown): boolean => isPlainObject(plan) && isText(plan['description']) && Array.isArray(plan['faults']);

type Table = {
  readonly [Group in keyof FieldGroups]: {
    readonly [Name in keyof Required<FieldGroups[Group]>]: Field<NonNullable<FieldGroups[Group][Name]>>;
  };
};

export const fieldGroups: Table = {
  identity: {
    name: { schema: aName },
    description: { schema: aString, ...yaml('sentence', 'One sentence for `faultline list`.') },
    config: { schema: jsonMap('a map of JSON values'), default: {} },
  },
  nodes: {
    launch: {
      schema: aFunction,
      settings: 'config',
      complete: answers.withCompleteCommand,
      guard(launch, guard, name, system) {
        const commandOf = answers.nodeCommand(system);
        return (node) =>
          guard.callOrThrow(name, () => {
            const made = launch(node);
            return expectThat(made, commandOf(node, made));
          });
      },
    },
    setUp: { ...hook(), settings: 'config', ...yaml('command', 'A command that each node runs before its first start.') },
    bootstrap: hook(),
    prepare: hook(),
    cleanUp: hook(),
    ports: {
      schema: that(
        'TCP ports by name, from 1 to 65535, at least { client, peer }',
        (value) => isPlainObject(value) && [value['client'], value['peer'], ...Object.values(value)].every(is.isPort),
      ),
      ...yaml(
        'ports',
        'Its fixed port, or `{ client, peer, ... }`. The run then uses the world `namespaces`, and the node must listen on `{host}`.',
      ),
    },
    image: {
      schema: that('the name of an image', (value) => isText(value) && value !== ''),
      ...yaml('text', 'The container image that it runs, as skopeo or Docker names it.'),
    },
    aliases: { schema: listOf('a list of host names', isHostName) },
    hostname: { schema: that('a host name', isHostName) },
    address: {
      schema: that('an IPv4 address outside 127.0.0.0/8', (value) => isText(value) && isIPv4(value) && !/^(?:0|127)\./.test(value)),
    },
    restart: {
      schema: is.oneOf(restarts),
      ...yaml(
        restarts,
        'Whether a program that ends by itself starts again, which is then no violation; `on-failure` leaves out exit code 0. Default: `no`.',
      ),
    },
    sidecars: { schema: is.withUniqueNames(names) },
    maxNodes: { schema: is.aCount },
    user: {
      schema: that('the name of a user', (value) => isText(value) && value !== ''),
      ...yaml('text', 'The user of its nodes if Faultline runs as root, or a user of its image.'),
    },
    readyTimeout: {
      schema: that("a duration like '90s'", (value) => isText(value) || (Number.isFinite(value) && Number(value) > 0)),
      ...yaml('duration', 'How long a node may take to start. Default: 20 s, and at least 60 s for an image without `use`.'),
    },
    stopSignal: {
      schema: is.oneOf(stopSignals),
      ...yaml(stopSignals, 'The signal that stops a node gracefully. Default: that of its image or of `use`, or else SIGTERM.'),
    },
    publicEnv: nameList,
    version: { ...returning(answers.command()), settings: 0 },
    access: { schema: aFunction, settings: 0 },
    fileSystem: { schema: is.oneOf(fileSystems), ...yaml(fileSystems, 'The rules for what a power cut keeps of its files.') },
    notesDurable: flag,
    framed: flag,
    stdio: {
      schema: aFunction,
      guard: (open, guard, name) => (network) => guard.callOrThrow(name, () => answers.guardStdio(open(network), guard)),
    },
    simulate: { ...returning(z.unknown()), settings: 'config' },
  },
  clients: {
    client: { schema: aFunction, settings: 'config', guard: (open, guard, _name, { errors }) => guardClients(open, guard, errors) },
    transport: { schema: is.oneOf(['http', 'stream']) },
    url: {
      schema: aString,
      ...yaml('text', 'What other services get as `{NAME.url}`. Default: that of `use` or `speaks`, or else `http://{address}`.'),
    },
    driver: {
      schema: is.shape(
        'a driver',
        { language: aName, open: aFunction },
        {
          create: is.shape('a database to create', { url: aString, statement: aString }, { unless: aString }),
          syntax: is.shape('a syntax', { quoted: is.that('a pattern', types.isRegExp), comment: is.that('a pattern', types.isRegExp) }),
          split: aFunction,
          urlInImage: aFunction,
        },
      ),
    },
    errors: { schema: is.errors },
    appliesOnce: flag,
    singleAttempt: flag,
  },
  probes: {
    status: {
      ...probe,
      default: { method: 'GET', path: '/status' },
      ...yaml('probe', 'A probe like `ready`, whose answer `converged` compares. Default: that of `use` or `speaks`, or else `ready`.'),
    },
    ready: {
      ...probe,
      ...yaml(
        'probe',
        'Shows that a node can serve: a path that must answer with 2xx, `{ command }`, or `{ exec }` for a command in its container. Default: the probe of `status`, `use` or `speaks`, the health check of its image, or else an open port.',
      ),
    },
    converged: {
      ...reading(trueOrFalse, false),
      default: sameStatus(),
      ...yaml(
        'field names',
        'The fields of the status that must be equal on all nodes after the faults. Without this key or `use`, statuses are not compared.',
      ),
    },
    comparesAll: flag,
    convergesAfterWrite: flag,
    describeStatus: returning(aString, ''),
    describeApart: returning(z.optional(aString), undefined),
    backlog: returning(
      z.optional(that('a natural number or nothing', (value) => Number.isSafeInteger(value) && Number(value) >= 0)),
      undefined,
    ),
  },
  promises: {
    whoServes: {
      ...promising(1, answers.nodeGroupsSchema, []),
      ...yaml('quorum', 'How many of its nodes it needs in order to serve. Default: that of `use`, or else `all`.'),
    },
    tolerates: promising(1, trueOrFalse, true),
    timing: promising(0, answers.timing, defaultTiming),
    consistency: promising(0, is.oneOf(consistencyLevels)),
    keyConsistency: promising(0, is.oneOf(keyLevels)),
    queue: promising(0, answers.queue),
  },
  observation: {
    readStatus: reading(answers.observation, undefined),
    traced: { ...flag, default: false },
    observe: returning(answers.observation, undefined),
    traceContains: nameList,
    readLog: returning(answers.logs, undefined),
    roles: { schema: listOf('a list of names that each begin with a letter', is.isName) },
    epochName: { schema: that('a word like "term"', is.isName) },
    sometimes: { schema: listOf('a list of names of 1 to 200 characters', isAssertionName) },
    logPatterns: {
      schema: listOf('a list of regular expressions like /PANIC:/, none of which matches an empty line', isLinePattern),
      ...yaml('patterns', "Regular expressions without slashes, like `['PANIC:']`. A line of its log that matches one is a violation."),
    },
    snapshotPattern: { schema: that('a regular expression like /applied snapshot/, which matches no empty line', isLinePattern) },
    stopPattern: { schema: that('a regular expression like /received SIGTERM/, which matches no empty line', isLinePattern) },
    describeFrame: {
      ...returning(
        that('a value, not a promise', (value) => !isThenable(value)),
        undefined,
      ),
      default: () => undefined,
    },
    messageTypes: nameList,
    describeFile: returning(z.optional(listOf('a list of JSON objects, or undefined', (record) => isJson(record))), undefined),
  },
  catalog: {
    workloads: {
      schema: is.withUniqueNames(z.array(is.workload, 'a list of workloads')),
      guard: (workloads, guard) => workloads.map((workload) => withCheckedModel(workload, guard)),
      isUsedForPlans: true,
    },
    defaultWorkload: { schema: aName },
    otherWorkloads: nameList,
    onlyWorkloads: nameList,
    operations: nameList,
    scopedOperations: nameList,
    sharedData: { schema: aString },
    checkers: { schema: is.checkers, default: [] },
    noteOn: returning(z.optional(aString), undefined),
    faults: {
      schema: is.byName('kinds of faults by name', is.fault),
      scope: 'both',
      complete: (faults: Record<string, ServiceFault>) =>
        mapValues(faults, ({ begin, end, ...fault }) => ({
          ...fault,
          begin: normalizeProbe(begin),
          ...(end && { end: normalizeProbe(end) }),
        })),
      guard: (faults, guard) =>
        Object.fromEntries(Object.entries(faults).map(([kind, fault]) => [kind, answers.checkedFault(fault, kind, guard)])),
      isUsedForPlans: true,
    },
    defaultFaults: {
      ...nameList,
      ...yaml('texts', 'The faults of a run without a suite. Default: `reset`, `kill`, `pause` and `partition-isolate`.'),
    },
    durable: {
      ...flag,
      ...yaml('flag', 'Whether each replicated service keeps its writes when all its nodes are killed at once. Default: `false`.'),
    },
    durableIf: promising(0, trueOrFalse, false),
    scenarios: { schema: is.withUniqueNames(z.array(is.scenario, 'a list of scenarios')) },
    plans: {
      schema: that(
        'directed plans by name, each with a description and faults',
        (plans) => isPlainObject(plans) && Object.values(plans).every(isDirectedPlan),
      ),
      default: {},
    },
    variants: {
      schema: is.withUniqueNames(
        listOf('a list of { name, description?, source?, foundBy? }', (variant) => is.isName(Object(variant).name)),
      ),
      default: [],
      complete: (variants: readonly { readonly name: string }[]) =>
        variants.map((variant) => ({ description: '', source: '', foundBy: [], ...variant })),
    },
    drawSettings: {
      ...returning(jsonMap('a map of settings')),
      isUsedForPlans: true,
      // A module that tests its third argument would draw fewer settings without it.
      complete: (drawSettings: NonNullable<System['drawSettings']>) => (draw, kept) => drawSettings(draw, kept, 2),
    },
    commands: { schema: is.commands },
    test: { schema: is.test },
  },
};

const scopeOfGroup: Readonly<Record<keyof FieldGroups, Scope>> = {
  identity: 'both',
  nodes: 'service',
  clients: 'service',
  probes: 'service',
  promises: 'service',
  observation: 'service',
  catalog: 'run',
};

/** All rows with their scope, by the name of the field. */
export const fields: ReadonlyMap<string, Field & { readonly scope: Scope }> = new Map(
  (Object.keys(fieldGroups) as (keyof FieldGroups)[]).flatMap((group) =>
    Object.entries<Field>(fieldGroups[group]).map(([name, field]) => [name, { scope: scopeOfGroup[group], ...field }] as const),
  ),
);

function isLinePattern(pattern: unknown): boolean {
  return types.isRegExp(pattern) && ''.search(pattern) < 0;
}
