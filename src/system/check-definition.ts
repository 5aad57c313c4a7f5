/** Finds the mistakes in the description of a system. Each is a sentence with the field, the expected value and the actual one. */
import { inspect, types } from 'node:util';
import {
  FaultlineError,
  isAssertionName,
  isJsonObject,
  isOperationError,
  type Json,
  type OperationKind,
  type Request,
  stopSignals,
} from '../core/index.ts';

/** How many characters of a wrong value a message shows. */
const SHOWN_CHARS = 60;
const JSON_DEPTH_MAX = 200;
/** Names are used in reports, lists and file names of other tools. */
const namePattern = /^[A-Za-z][A-Za-z0-9._-]{0,39}$/;

/** Returns undefined if the value is right, otherwise what was expected, or a list of problems that each begin with their path. */
type Check = (value: unknown) => string | readonly string[] | undefined;

/** The fields of an object, with a check for each. */
interface Shape {
  /** The name of the object with its article, for sentences. */
  readonly what: string;
  readonly required: Readonly<Record<string, Check>>;
  readonly optional: Readonly<Record<string, Check>>;
}

const trueOrFalse: Check = (value) => (typeof value === 'boolean' ? undefined : 'true or false');
const onlyTrue: Check = (value) => (value === true ? undefined : 'true, or no such field');
const sentence: Check = (value) => (typeof value === 'string' ? undefined : 'a string');
const aCodec: Check = (value) =>
  problemsIn(value, { what: 'a codec', required: { encode: aFunction, decode: aFunction, describe: aFunction }, optional: {} });
const aFunction: Check = (value) => (typeof value === 'function' ? undefined : 'a function');
const names: Check = (value) => (isList(value, isText) ? undefined : 'a list of names');
const aName: Check = (value) =>
  isText(value) && namePattern.test(value) ? undefined : 'a name of at most 40 letters, digits, dots and dashes that begins with a letter';
/** For commands like `members add`. */
const words: Check = (value) =>
  isText(value) && value.split(' ').every((word) => namePattern.test(word)) ? undefined : 'one name or several with a blank between them';
const notNegative: Check = (value) => (Number.isFinite(value) && Number(value) >= 0 ? undefined : 'a number of 0 or more');
const aCount: Check = (value) => (Number.isSafeInteger(value) && Number(value) > 0 ? undefined : 'a whole number of 1 or more');

const aboutShape: Shape = {
  what: 'a description',
  required: {},
  optional: { property: sentence, broken: sentence, proof: sentence, cannotSee: sentence, from: sentence },
};

const checkerShape: Shape = {
  what: 'a checker',
  required: { name: aName, description: sentence, open: aFunction },
  optional: {
    about: (value) => problemsIn(value, aboutShape),
    rules: (value) =>
      isPlainObject(value) && Object.values(value).every((rule) => isPlainObject(rule) && isText(rule['holds']))
        ? undefined
        : 'rules by name, each with what must hold: { holds, title?, ... }',
    reportsEarly: onlyTrue,
    words: names,
  },
};

const checkers: Check = (value) =>
  Array.isArray(value)
    ? value.flatMap((item: unknown, i) => (isText(item) ? [] : problemsIn(item, checkerShape).map((problem) => `[${i}]${problem}`)))
    : 'a list of checkers, or of their names';

const someCheckers: Check = (value) =>
  Array.isArray(value) && value.length === 0 ? 'at least one checker: nothing else checks it' : checkers(value);

const operationShape: Shape = {
  what: 'an operation',
  required: { weight: notNegative },
  optional: {
    readOnly: onlyTrue,
    answers: onlyTrue,
    keyless: onlyTrue,
    value: aFunction,
    leaves: aFunction,
    keys: aFunction,
    onlyReads: aFunction,
    observed: aFunction,
    again: aFunction,
  },
};

const operations: Check = (value) => {
  const problems = eachIn(value, operationShape, 'operations by name');
  if (typeof problems === 'string' || problems.length > 0) return problems;
  const kinds = Object.values(value as Readonly<Record<string, Partial<OperationKind>>>);
  return kinds.some(({ weight = 0 }) => weight > 0) ? undefined : 'at least one operation with a weight above 0';
};

const anything: Check = () => undefined;

/** The `Model` type of porcupine-wasm. */
const modelShape: Shape = {
  what: 'a model',
  required: {
    name: (value) => (isText(value) ? undefined : 'a string'),
    init: (value) => (value === undefined || typeof value === 'function' ? 'the first state itself' : undefined),
    step: aFunction,
  },
  optional: {
    ...Object.fromEntries(
      ['initFrom', 'partition', 'interpret', 'observes', 'classes', 'replaces', 'always', 'effect', 'describe'].map((hint) => [
        hint,
        aFunction,
      ]),
    ),
    plain: anything,
    collection: anything,
    unknownSaysLess: onlyTrue,
    reduction: anything,
    forgetting: anything,
  },
};

const aModel: Check = (value) => {
  if (isText(value)) return undefined;
  return isPlainObject(value) ? problemsIn(value, modelShape) : 'the name of a model, or a model of your own: { name, init, step }';
};

const workloadShape: Shape = {
  what: 'a workload',
  required: { name: aName, description: sentence, operations, checkers: someCheckers },
  optional: {
    about: (value) => problemsIn(value, aboutShape),
    model: aModel,
    next: aFunction,
    key: aFunction,
    final: names,
    finalReads: aFunction,
    remember: aFunction,
    keyCount: aCount,
    operationsPerRotation: aCount,
    forRun: aFunction,
    settleMs: notNegative,
  },
};

const faultShape: Shape = {
  what: 'a kind of fault',
  required: { description: sentence, begin: (value) => (isRestart(value) ? undefined : isFaultRequest(value)) },
  optional: {
    end: isFaultRequest,
    isolates: onlyTrue,
    isInstant: onlyTrue,
    target: aName,
    liarsMax: aFunction,
    minNodes: aCount,
    about: (value) => problemsIn(value, aboutShape),
  },
};

type Faults = Readonly<Record<string, { readonly begin: unknown; readonly end?: unknown }>>;

/** `--nodes` and `--json` belong to every command. */
const optionForm = /^(?:<[a-z][\w-]*>|\[[a-z][\w-]*\]|--(?!(?:nodes|json|help|no-.*)\b)[a-z][\w-]*(?: <[\w-]+>)?)$/;

const commandShape: Shape = {
  what: 'a command',
  required: { description: sentence, run: aFunction },
  optional: {
    options: (value) =>
      isPlainObject(value) && Object.entries(value).every(([form, text]) => optionForm.test(form) && isText(text))
        ? undefined
        : 'descriptions by <argument>, [argument], --option or --option <value>, except --nodes, --json, --help and --no-...',
  },
};

const testShape: Shape = {
  what: 'a test command',
  required: { description: sentence, options: (value) => eachIn(value, testOptionShape, 'options by their flags', flags), plan: aFunction },
  optional: { results: sentence, recorded: aFunction, lastLines: anything },
};

const flags: Check = (value) =>
  isText(value) && /^(-\w, )?--[a-z][\w-]*( <[\w-]+>)?$/.test(value) ? undefined : 'flags like -w, --workload <name>';

const testOptionShape: Shape = {
  what: 'an option',
  required: {},
  optional: { description: sentence, default: sentence, repeatable: onlyTrue },
};

const errorShape: Shape = {
  what: 'an error',
  required: { definite: trueOrFalse, retry: trueOrFalse, meaning: sentence },
  optional: {},
};

const systemShape: Shape = {
  what: 'a system',
  required: { name: aName, client: aFunction },
  optional: {
    launch: aFunction,
    setUp: aFunction,
    bootstrap: aFunction,
    user: (value) => (isText(value) && value !== '' ? undefined : 'the name of a user'),
    stopSignal: (value) => (stopSignals.some((signal) => signal === value) ? undefined : `one of ${stopSignals.join(', ')}`),
    version: aFunction,
    readyTimeout: (value) => (isText(value) || (Number.isFinite(value) && Number(value) > 0) ? undefined : "a duration like '90s'"),
    logPatterns: (value) =>
      isList(value, (pattern) => types.isRegExp(pattern) && ''.search(pattern) < 0)
        ? undefined
        : 'a list of regular expressions like /PANIC:/, none of which matches an empty line',
    publicEnv: names,
    defaultFaults: names,
    protocol: (value) =>
      problemsIn(value, { what: 'a protocol', required: { create: aFunction }, optional: { clocks: aFunction, codec: aCodec } }),
    description: sentence,
    traced: trueOrFalse,
    traceContains: names,
    appliesOnce: trueOrFalse,
    singleAttempt: trueOrFalse,
    comparesAll: trueOrFalse,
    access: aFunction,
    framed: trueOrFalse,
    stdio: aFunction,
    notesDurable: trueOrFalse,
    ports: (value) =>
      isPlainObject(value) && [value['client'], value['peer'], ...Object.values(value)].every(isPort)
        ? undefined
        : 'TCP ports by name, from 1 to 65535, at least { client, peer }',
    fileSystem: (value) => (value === 'ext4' || value === 'posix' ? undefined : 'ext4 or posix'),
    sidecars: (value) => names(value) ?? duplicateName((value as string[]).map((name) => ({ name }))),
    checkers,
    workloads: (value) => {
      if (!Array.isArray(value)) return 'a list of workloads';
      const problems = value.flatMap((item: unknown, i) =>
        [...problemsIn(item, workloadShape), ...contradictionsIn(item)].map((problem) => `[${i}]${problem}`),
      );
      return problems.length > 0 ? problems : duplicateName(value);
    },
    operations: names,
    defaultWorkload: aName,
    otherWorkloads: names,
    onlyWorkloads: names,
    consistency: aFunction,
    queue: aFunction,
    maxNodes: aCount,
    test: (value) => problemsIn(value, testShape),
    commands: (value) => eachIn(value, commandShape, 'commands by name', words),
    faults: (value) => {
      const problems = eachIn(value, faultShape, 'kinds of faults by name');
      if (typeof problems === 'string' || problems.length > 0) return problems;
      const twice = Object.entries(value as Faults).filter(([, { begin, end }]) => isRestart(begin) && end !== undefined);
      const mixed = Object.entries(value as Faults).filter(
        ([, { begin, end }]) => end !== undefined && isControl(begin) !== isControl(end),
      );
      return [
        ...twice.map(([name]) => `.${name}.end: expected nothing, because the end of the fault restarts the node by itself`),
        ...mixed.map(([name]) => `.${name}: expected { control } in both begin and end, or in neither`),
      ];
    },
    errors: (value) => {
      // Modules that are older than `rolled-back` may define it themselves.
      const common = isPlainObject(value) ? Object.keys(value).find((code) => isOperationError(code) && code !== 'rolled-back') : undefined;
      return common === undefined
        ? eachIn(value, errorShape, 'errors by code')
        : `codes beside those of operationErrors ("${common}" is one)`;
    },
    variants: (value) => (isList(value, isVariant) ? duplicateName(value) : 'a list of { name, description?, source?, foundBy? }'),
    plans: (value) =>
      isPlainObject(value) && Object.values(value).every(isDirectedPlan)
        ? undefined
        : 'directed plans by name, each with a description and faults',
    config: (value) => (isPlainObject(value) && isJson(value) ? undefined : 'a map of JSON values'),
    status: isProbe,
    ready: isProbe,
    converged: aFunction,
    describeFrame: aFunction,
    messageTypes: names,
    describeFile: aFunction,
    observe: aFunction,
    leads: aFunction,
    readStatus: aFunction,
    readLog: aFunction,
    roles: (value) => (isList(value, (role) => aName(role) === undefined) ? undefined : 'a list of names that each begin with a letter'),
    sometimes: (value) => (isList(value, isAssertionName) ? undefined : 'a list of names of 1 to 200 characters'),
    epochName: (value) => (isText(value) && namePattern.test(value) ? undefined : 'a word like "term"'),
    timing: aFunction,
    whoServes: aFunction,
    tolerates: aFunction,
    drawSettings: aFunction,
    describeStatus: aFunction,
    describeApart: aFunction,
    noteOn: aFunction,
    backlog: aFunction,
    simulate: aFunction,
  },
};

export function isPort(value: unknown): boolean {
  return typeof value === 'number' && Number.isInteger(value) && value > 0 && value < 65_536;
}

function duplicateName(items: unknown): string | undefined {
  const all = (items as readonly { readonly name?: unknown }[]).map((item) => item?.name);
  const twice = all.find((name, i) => all.indexOf(name) !== i);
  return twice === undefined ? undefined : `each with a different name (${shown(twice)} is used twice)`;
}

/**
 * Returns the mistakes in a description; if there are none, it can become a `System`. Unknown fields are refused, because a misspelt field
 * would otherwise silently get its default.
 */
export function checkDefinition(value: unknown): string[] {
  if (!isPlainObject(value)) return [`expected an object that describes a system (name, launch, client, ...), got ${shown(value)}`];
  const launch = value['launch'] === undefined && value['protocol'] === undefined ? [`.launch: expected a function, got nothing`] : [];
  const { name, sidecars } = value;
  const sameName =
    Array.isArray(sidecars) && sidecars.includes(name) ? [`.sidecars: expected other names than the system's own, got ${shown(name)}`] : [];
  const both = value['test'] !== undefined && value['commands'] !== undefined ? ['.test: expected either test or commands, got both'] : [];
  return [...problemsIn(value, systemShape), ...launch, ...both, ...sameName, ...duplicateCheckers(value)].map((problem) =>
    problem.replace(/^\./, ''),
  );
}

/** A run stores the results of checkers by name, so two checkers with one name would overwrite each other. */
function duplicateCheckers({ checkers: ofSystem, workloads = [] }: Readonly<Record<string, unknown>>): string[] {
  if (!Array.isArray(workloads)) return [];
  const lists: unknown[] = [
    ofSystem,
    ...workloads.map((workload: unknown) => (isPlainObject(workload) ? workload['checkers'] : undefined)),
  ];
  const known = new Map<unknown, unknown>();
  const twice = lists.flat().filter((checker) => {
    if (!isPlainObject(checker)) return false;
    const other = known.get(checker['name']) ?? checker;
    known.set(checker['name'], other);
    return other !== checker;
  });
  return [...new Set(twice.map((checker) => shown((checker as { readonly name?: unknown }).name)))].map(
    (name) => `.checkers: expected one checker of each name, got two that are named ${name}`,
  );
}

/** Finds fields of a workload that refer to operations it does not have, and a model that no checker uses. */
function contradictionsIn(workload: unknown): string[] {
  if (!isPlainObject(workload)) return [];
  const { operations: known, final = [], model, checkers: used } = workload;
  if (!isPlainObject(known) || !Array.isArray(final) || !Array.isArray(used)) return [];
  const isModelUsed = model === undefined || used.some((checker) => checker === 'linearizability' || !isText(checker));
  // Operations on a mutex return nothing: their successes show whether it is held.
  const returnsData =
    model === 'mutex' || Object.values(known).some((kind) => isPlainObject(kind) && (kind['readOnly'] ?? kind['answers']) === true);
  return [
    ...(returnsData
      ? []
      : [`.operations: expected at least one operation with readOnly: true or answers: true, which returns data, got ${shown(known)}`]),
    ...final
      .filter((f) => !Object.hasOwn(known, f))
      .map((f) => `.final: expected operations of the workload (${Object.keys(known).join(', ')}), got ${shown(f)}`),
    ...(workload['final'] !== undefined && workload['finalReads'] !== undefined
      ? ['.finalReads: expected either final or finalReads, got both']
      : []),
    ...Object.entries(known)
      .filter(([, kind]) => isPlainObject(kind) && kind['onlyReads'] !== undefined && kind['answers'] !== true)
      .map(([f]) => `.operations.${f}: expected answers: true, since an operation with onlyReads returns data`),
    ...(isModelUsed ? [] : [`.checkers: expected linearizability among them, which uses the model, got ${shown(used)}`]),
  ];
}

/** Each problem begins with the path of the wrong field, relative to `value`. */
function problemsIn(value: unknown, { what, required, optional }: Shape): string[] {
  if (!isPlainObject(value)) return [`: expected ${what}: an object with ${Object.keys(required).join(', ')}, got ${shown(value)}`];
  const known = { ...required, ...optional };
  const strangers = Object.keys(value).filter((key) => !Object.hasOwn(known, key));
  return [
    ...Object.entries(required).flatMap(([field, check]) => problemOf(field, check, value[field])),
    ...Object.entries(optional).flatMap(([field, check]) => (value[field] === undefined ? [] : problemOf(field, check, value[field]))),
    ...strangers.map((field) => `.${field}: expected no field of this name; ${what} has ${Object.keys(known).join(', ')}`),
  ];
}

function problemOf(field: string, check: Check, value: unknown): string[] {
  const found = check(value);
  if (typeof found === 'string') return [`.${field}: expected ${found}, got ${shown(value)}`];
  return (found ?? []).map((problem) => `.${field}${problem}`);
}

function eachIn(value: unknown, shape: Shape, expected: string, isName: Check = aName): string | string[] {
  if (!isPlainObject(value)) return expected;
  const misnamed = Object.keys(value).find((name) => isName(name) !== undefined);
  if (misnamed !== undefined) return [`: expected ${isName(misnamed)}, got ${shown(misnamed)}`];
  return Object.entries(value).flatMap(([name, item]) => problemsIn(item, shape).map((problem) => `.${name}${problem}`));
}

/** Whether JSON can hold the value, at any depth up to the limit. A value that contains itself is not JSON. */
export function isJson(value: unknown, depthLeft: number = JSON_DEPTH_MAX): value is Json {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return true;
  if (typeof value === 'number') return Number.isFinite(value);
  if (depthLeft === 0) return false;
  const parts = Array.isArray(value) ? value : isPlainObject(value) ? Object.values(value) : undefined;
  return parts?.every((part) => isJson(part, depthLeft - 1)) ?? false;
}

/** A short text for the actual value in a message. */
export function shown(value: unknown): string {
  if (value === undefined) return 'nothing';
  if (isThenable(value)) return 'a promise';
  if (typeof value === 'function') return 'a function';
  if (typeof value === 'object' && value !== null && !isPlainObject(value) && !Array.isArray(value)) return `a ${value.constructor.name}`;
  const text = isJson(value) ? JSON.stringify(value) : inspect(value, { breakLength: Number.POSITIVE_INFINITY });
  return text.length > SHOWN_CHARS ? `${text.slice(0, SHOWN_CHARS)}...` : text;
}

export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function';
}

function isList(value: unknown, isItem: (item: unknown) => boolean): boolean {
  return Array.isArray(value) && value.every(isItem);
}

/** The names of these functions that the value does not have. */
export function missingFunctions(value: unknown, names: readonly string[]): string[] {
  const fields: Readonly<Record<string, unknown>> = Object(value);
  return names.filter((name) => typeof fields[name] !== 'function');
}

export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || prototype === Object.prototype;
}

function isProbe(value: unknown): string | undefined {
  const isCommand = isPlainObject(value) && isText(value['file']) && isList(value['args'], isText);
  if (isPath(value) || isRequest(value) || isCommand || typeof value === 'function') return undefined;
  return 'a path like "/status", a request { method, path }, a command { file, args }, or a function';
}

export function isRequest(value: unknown): value is Request {
  return isJsonObject(value) && typeof value['method'] === 'string' && isPath(value['path']);
}

/** What begins or ends a fault. */
function isFaultRequest(value: unknown): string | undefined {
  const isByLeader = isPlainObject(value) && isPath(value['reads']) && typeof value['change'] === 'function';
  const expected = isByLeader || isControl(value) ? undefined : isProbe(value);
  return expected === undefined
    ? undefined
    : `${expected}; or a request to the leader { reads, change }; or { restartWith: settings }; or { control: function }`;
}

function isControl(value: unknown): boolean {
  return isPlainObject(value) && typeof value['control'] === 'function' && Object.keys(value).length === 1;
}

function isRestart(value: unknown): boolean {
  return isPlainObject(value) && isPlainObject(value['restartWith']) && isJson(value['restartWith']) && Object.keys(value).length === 1;
}

export function isText(value: unknown): value is string {
  return typeof value === 'string';
}

function isPath(value: unknown): boolean {
  return typeof value === 'string' && value.startsWith('/');
}

function isVariant(value: unknown): boolean {
  return isPlainObject(value) && typeof value['name'] === 'string' && namePattern.test(value['name']);
}

function isDirectedPlan(value: unknown): boolean {
  return isPlainObject(value) && typeof value['description'] === 'string' && Array.isArray(value['faults']);
}

const code = 'system-module-failed';
/** How many lines of a stack trace a message shows. */
const STACK_LINES = 4;

/** A value that a function of the module returned and that cannot be used. */
export class Unexpected extends Error {}

export function expectThat<T>(value: T, isRight: (value: unknown) => boolean, expected: string): T {
  if (!isRight(value)) throw new Unexpected(`expected ${expected}, got ${shown(value)}`);
  return value;
}

export function expectOrNothing<T>(value: T, isRight: (value: unknown) => boolean, expected: string): T {
  return value === undefined ? value : expectThat(value, isRight, expected);
}

/** An error of a function that runs inside another one, like `request` inside `client.attempt`. It is reported with the inner name. */
class FunctionFailure extends Error {
  readonly function: string;
  readonly thrown: unknown;

  constructor(name: string, thrown: unknown) {
    super(`${name} threw`, { cause: thrown });
    this.function = name;
    this.thrown = thrown;
  }
}

export function named<T>(name: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    throw new FunctionFailure(name, error);
  }
}

/**
 * The error for a mistake in a user's module that shows when one of its functions is called. It names the module and the function, and never
 * counts as a violation of the system. `hint`: a sentence about the probable cause. An error that is already a module failure is returned
 * unchanged.
 */
export function moduleFailure(from: string, name: string, error: unknown, hint?: string): FaultlineError {
  if (error instanceof FunctionFailure) return moduleFailure(from, error.function, error.thrown, hint);
  if (error instanceof FaultlineError && error.code === code) return error;
  const what = error instanceof Unexpected ? `${name} returned an invalid value: ${error.message}` : `${name} threw: ${whereOf(error)}`;
  const message = `${from}: ${what}\nThis is a mistake in the description of the system, so the run proves nothing against the system.${hint === undefined ? '' : ` ${hint}`}`;
  return new FaultlineError(code, message, { cause: error });
}

/** The error's message, and where it was thrown. */
function whereOf(error: unknown): string {
  if (!(error instanceof Error)) return shown(error);
  return (error.stack ?? error.message).split('\n').slice(0, STACK_LINES).join('\n');
}
