/**
 * The fields of a system, one row for each. Validation, defaults, guards and the groups of a `ResolvedSystem` come from this table. The
 * comment on a field's type is its documentation, in editors and in docs/module.md.
 */
import { isIPv4 } from 'node:net';
import { types } from 'node:util';
import * as z from 'zod/mini';
import {
  consistencyLevels,
  type FieldGroups,
  isAssertionName,
  type JsonObject,
  mapValues,
  type Request,
  type ServiceFault,
  type SimulatedLaunch,
  type System,
  stopSignals,
  timingOf,
} from '../core/index.ts';
import * as answers from './answers.ts';
import { completeContext, completeLaunch } from './deprecated.ts';
import { guardClients } from './guard-client.ts';
import { withCheckedModel } from './guard-workload.ts';
import type { Guard } from './module-failure.ts';
import { sameStatus } from './same-status.ts';
import * as is from './schemas.ts';
import { aFunction, aName, aString, expectThat, listOf, names, type Schema, that, trueOrFalse } from './schemas.ts';
import { isJson, isPlainObject, isText, isThenable } from './values.ts';

export interface Field<Value = unknown> {
  readonly schema: Schema;
  readonly default?: Value;
  /** Turns the short forms that a description may use into the full one. */
  complete?(given: never): Value;
  /** The position of the argument that holds the settings, or a function that completes a first argument which has them as `config`. */
  readonly settings?: number | ((given: never) => { readonly config: JsonObject });
  /** The same value, but a mistake of the module is reported, or thrown if nothing can replace the answer. `system`: the other fields. */
  guard?(value: Value, guard: Guard, name: string, system: System): Value;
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

/** A function that is asked about a plan's settings, which are its argument at this position. */
function promising<F extends Callable>(settings: number, expected: Expected<F>, ...otherwise: [] | [ReturnType<F>]): Field<F> {
  return { ...returning(expected, ...otherwise), settings, isUsedForPlans: true };
}

/** A function that may return a promise, and whose answer is not used. */
function hook<F extends Callable>(): Field<F> {
  return { schema: aFunction, guard: (act, guard, name) => ((...args) => guard.awaitOrThrow(name, () => act(...args))) as F };
}

function probeOf<T>(probe: string | T): T | Request {
  return typeof probe === 'string' ? { method: 'GET', path: probe } : probe;
}

const flag = { schema: trueOrFalse };
const nameList = { schema: names };
const probe = { schema: is.probe, complete: probeOf, guard: answers.guardProbe };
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
    description: { schema: aString },
    config: { schema: jsonMap('a map of JSON values'), default: {} },
  },
  nodes: {
    launch: {
      schema: aFunction,
      settings: completeLaunch,
      complete: answers.withEntrypoint,
      guard(launch, guard, name, system) {
        const commandOf = answers.nodeCommand(system);
        return (node) =>
          guard.callOrThrow(name, () => {
            const made = launch(node);
            return expectThat(made, commandOf(node, made));
          });
      },
    },
    setUp: { ...hook(), settings: completeLaunch },
    bootstrap: hook(),
    ports: {
      schema: that(
        'TCP ports by name, from 1 to 65535, at least { client, peer }',
        (value) => isPlainObject(value) && [value['client'], value['peer'], ...Object.values(value)].every(is.isPort),
      ),
    },
    image: { schema: that('the name of an image', (value) => isText(value) && value !== '') },
    aliases: { schema: listOf('a list of host names', isHostName) },
    hostname: { schema: that('a host name', isHostName) },
    address: {
      schema: that('an IPv4 address outside 127.0.0.0/8', (value) => isText(value) && isIPv4(value) && !/^(?:0|127)\./.test(value)),
    },
    restart: { schema: is.oneOf(['no', 'always', 'on-failure']) },
    sidecars: { schema: is.withUniqueNames(names) },
    maxNodes: { schema: is.aCount },
    user: { schema: that('the name of a user', (value) => isText(value) && value !== '') },
    readyTimeout: { schema: that("a duration like '90s'", (value) => isText(value) || (Number.isFinite(value) && Number(value) > 0)) },
    stopSignal: { schema: is.oneOf(stopSignals) },
    publicEnv: nameList,
    version: { ...returning(answers.command()), settings: 0 },
    access: { schema: aFunction, settings: 0 },
    fileSystem: { schema: is.oneOf(['ext4', 'posix']) },
    notesDurable: flag,
    framed: flag,
    stdio: {
      schema: aFunction,
      guard: (open, guard, name) => (network) => guard.callOrThrow(name, () => answers.guardStdio(open(network), guard)),
    },
    simulate: { ...returning(z.unknown()), settings: (launch: SimulatedLaunch) => launch },
  },
  clients: {
    client: { schema: aFunction, settings: completeContext, guard: (open, guard, _name, { errors }) => guardClients(open, guard, errors) },
    transport: { schema: is.oneOf(['http', 'stream']) },
    url: { schema: aString },
    driver: {
      schema: is.shape(
        'a driver',
        { language: aName, open: aFunction },
        { create: is.shape('a database to create', { url: aString, statement: aString }) },
      ),
    },
    errors: { schema: is.errors },
    appliesOnce: flag,
    singleAttempt: flag,
  },
  probes: {
    status: { ...probe, default: { method: 'GET', path: '/status' } },
    ready: probe,
    converged: { ...returning(trueOrFalse, false), default: sameStatus() },
    comparesAll: flag,
    describeStatus: returning(aString, ''),
    describeApart: returning(z.optional(aString), undefined),
    backlog: returning(
      z.optional(that('a natural number or nothing', (value) => Number.isSafeInteger(value) && Number(value) >= 0)),
      undefined,
    ),
  },
  promises: {
    whoServes: promising(1, answers.groupsOf, []),
    tolerates: promising(1, trueOrFalse, true),
    timing: promising(0, answers.timing, timingOf({ promises: {} }, {})),
    consistency: promising(0, is.oneOf(consistencyLevels)),
    queue: promising(0, answers.queue),
  },
  observation: {
    readStatus: returning(answers.observation, undefined),
    traced: { ...flag, default: false },
    observe: returning(answers.observation, undefined),
    traceContains: nameList,
    readLog: returning(answers.logs, undefined),
    roles: { schema: listOf('a list of names that each begin with a letter', is.isName) },
    epochName: { schema: that('a word like "term"', is.isName) },
    sometimes: { schema: listOf('a list of names of 1 to 200 characters', isAssertionName) },
    logPatterns: {
      schema: listOf(
        'a list of regular expressions like /PANIC:/, none of which matches an empty line',
        (pattern) => types.isRegExp(pattern) && ''.search(pattern) < 0,
      ),
    },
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
    checkers: { schema: is.checkers, default: [] },
    noteOn: returning(z.optional(aString), undefined),
    faults: {
      schema: is.byName('kinds of faults by name', is.fault),
      complete: (faults: Record<string, ServiceFault>) =>
        mapValues(faults, ({ begin, end, ...fault }) => ({ ...fault, begin: probeOf(begin), ...(end && { end: probeOf(end) }) })),
      guard: (faults) => mapValues(faults, answers.checkedFault),
      isUsedForPlans: true,
    },
    defaultFaults: nameList,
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
    drawSettings: { ...returning(jsonMap('a map of settings')), isUsedForPlans: true },
    commands: { schema: is.commands },
    test: { schema: is.test },
  },
};

/** All rows, by the name of the field. */
export const fields: ReadonlyMap<string, Field> = new Map(Object.values(fieldGroups).flatMap((group) => Object.entries<Field>(group)));
