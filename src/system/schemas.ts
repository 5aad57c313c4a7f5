/** The schemas of the parts of a system's description. A problem is a sentence with the path, the expected value and the actual one. */
import { types } from 'node:util';
import * as z from 'zod/mini';
import {
  didYouMean,
  faultPurposes,
  isJsonObject,
  isOperationError,
  type Request,
  type ServiceFault,
  type Workload,
} from '../core/index.ts';
import { Unexpected } from './module-failure.ts';
import { isJson, isPlainObject, isText, shown } from './values.ts';

export type Schema = z.ZodMiniType;
type Fields = Readonly<Record<string, Schema>>;

/** Names are used in reports, lists and file names of other tools. */
const namePattern: RegExp = /^[A-Za-z][A-Za-z0-9._-]{0,39}$/;

/** Each problem begins with the path of the wrong field. */
export function problemsIn(schema: Schema, value: unknown): string[] {
  const describe = (issue: z.core.$ZodIssue, above: readonly PropertyKey[]): string[] => {
    const path = [...above, ...issue.path];
    const at = (...more: string[]): string => `${z.core.toDotPath([...path, ...more])}: `.replace(/^: /, '');
    if (issue.code === 'unrecognized_keys') {
      // The message of `shape` ends with the list of the fields.
      const known = issue.message.replace(/^.* has /, '').split(', ');
      return issue.keys.map((key) => `${at(key)}expected no field of this name${didYouMean(key, known) || `; ${issue.message}`}`);
    }
    // The last alternative is the one whose mistakes are worth telling.
    if (issue.code === 'invalid_union') return (issue.errors.at(-1) ?? []).flatMap((inner) => describe(inner, path));
    if (issue.code === 'invalid_key') return issue.issues.flatMap((inner) => describe(inner, path.slice(0, -1)));
    return [`${at()}expected ${issue.message}${'input' in issue && issue.input === unshown ? '' : `, got ${shown(issue.input)}`}`];
  };
  return z.safeParse(schema, value, { reportInput: true }).error?.issues.flatMap((issue) => describe(issue, [])) ?? [];
}

/** Returns the value if it fits the schema. */
export function expectThat<T>(value: T, schema: Schema): T {
  if (z.safeParse(schema, value).success) return value;
  throw new Unexpected(problemsIn(schema, value).join('; '));
}

export function that(expected: string, isRight: (value: unknown) => boolean): Schema {
  return z.custom(isRight, expected);
}

/** `what`: the name of the object with its article. Unknown fields are refused, because a misspelt field would silently get its default. */
export function shape(what: string, required: Fields, optional: Fields = {}): Schema {
  const fields = { ...required, ...Object.fromEntries(Object.entries(optional).map(([name, field]) => [name, z.optional(field)])) };
  const isObject = (value: unknown): boolean => typeof value === 'object' && value !== null && !Array.isArray(value) && !('then' in value);
  const object = that(
    `${what}: an object with ${Object.keys(Object.keys(required).length > 0 ? required : optional).join(', ')}`,
    isObject,
  );
  return z.pipe(object, z.strictObject(fields, `${what} has ${Object.keys(fields).join(', ')}`));
}

const unshown = Symbol('the message says what was found');
/** A mistake that only several fields show together. Without `got`, the expectation says what was found. */
type Contradiction = readonly [path: readonly string[], expected: string, got?: unknown];

/** Adds a check of the whole value, which runs if the schema accepts it. */
export function checked<T>(schema: Schema, find: (value: T) => readonly (Contradiction | false)[]): Schema {
  return schema.check(({ value, issues }) => {
    for (const [path, message, input = unshown] of issues.length > 0 ? [] : find(value as T).filter((each) => each !== false))
      issues.push({ code: 'custom', path: [...path], message, input });
  });
}

export function listOf(expected: string, isItem: (item: unknown) => boolean): Schema {
  return that(expected, (value) => Array.isArray(value) && value.every(isItem));
}

export function oneOf(values: readonly string[]): Schema {
  return that(`one of ${values.join(', ')}`, (value) => values.includes(value as string));
}

export function byName(expected: string, item: Schema, name: Schema = aName): Schema {
  return z.record(name as z.ZodMiniString, item, expected);
}

export function withUniqueNames(list: Schema): Schema {
  return checked<readonly (string | { readonly name: string })[]>(list, (items) => {
    const all = items.map((item) => (isText(item) ? item : item.name));
    const twice = all.find((name, i) => all.indexOf(name) !== i);
    return [twice !== undefined && [[], `each with a different name (${shown(twice)} is used twice)`]];
  });
}

export const isName = (value: unknown): boolean => isText(value) && namePattern.test(value);
export const isPort = (value: unknown): boolean => Number.isInteger(value) && Number(value) > 0 && Number(value) < 65_536;
const isPath = (value: unknown): boolean => isText(value) && value.startsWith('/');
export const isRequest = (value: unknown): value is Request => isJsonObject(value) && isText(value['method']) && isPath(value['path']);

export const trueOrFalse: Schema = z.boolean('true or false');
export const aString: Schema = z.string('a string');
export const aFunction: Schema = that('a function', (value) => typeof value === 'function');
export const aJsonValue: Schema = that('a JSON value', isJson);
export const names: Schema = listOf('a list of names', isText);
export const aName: Schema = that('a name of at most 40 letters, digits, dots and dashes that begins with a letter', isName);
export const aCount: Schema = that('a whole number of 1 or more', (value) => Number.isSafeInteger(value) && Number(value) > 0);
const onlyTrue = z.literal(true, 'true, or no such field');
const notNegative = that('a number of 0 or more', (value) => Number.isFinite(value) && Number(value) >= 0);

/** The same schema for each of these fields. */
function each(schema: Schema, ...fields: readonly string[]): Fields {
  return Object.fromEntries(fields.map((field) => [field, schema]));
}

const about = shape('a description', {}, each(aString, 'property', 'broken', 'proof', 'cannotSee', 'from'));

const rules = that(
  'rules by name, each with what must hold: { holds, title?, ... }',
  (value) => isPlainObject(value) && Object.values(value).every((rule) => isPlainObject(rule) && isText(rule['holds'])),
);

const checker = shape(
  'a checker',
  { name: aName, description: aString, open: aFunction },
  { about, rules, reportsEarly: onlyTrue, words: names },
);
export const checkers: Schema = z.array(z.union([aString, checker]), 'a list of checkers, or of their names');

export const scenario: Schema = shape(
  'a scenario',
  {
    name: aName,
    uses: names,
    run: that(
      'a generator function that is not async, like *run(place, context) {}',
      (value) => typeof value === 'function' && !types.isAsyncFunction(value),
    ),
  },
  {
    description: aString,
    situation: aString,
    usesAnyFault: z.boolean('true or false'),
    needs: z.array(z.enum(['failover', 'epochs', 'reordering'], 'failover, epochs or reordering'), 'a list'),
    places: aFunction,
    unavailable: aFunction,
    goal: aFunction,
  },
);

const operation = shape(
  'an operation',
  { weight: notNegative },
  {
    ...each(onlyTrue, 'readOnly', 'answers', 'keyless', 'coversAllKeys'),
    ...each(aFunction, 'value', 'leaves', 'keys', 'renameKeys', 'onlyReads', 'observed', 'again'),
    service: aName,
  },
);

/** The `Model` type of porcupine-wasm. */
const model = shape(
  'the name of a model, or a model of your own',
  { name: aString, init: that('the first state itself', (value) => value !== undefined && typeof value !== 'function'), step: aFunction },
  {
    ...each(aFunction, 'initFrom', 'partition', 'interpret', 'observes', 'classes', 'replaces', 'always', 'effect', 'describe'),
    ...each(z.unknown(), 'plain', 'collection', 'reduction'),
    unknownSaysLess: onlyTrue,
  },
);

export const workload: Schema = checked(
  shape(
    'a workload',
    { name: aName, description: aString, operations: byName('operations by name', operation), checkers },
    {
      ...each(aFunction, 'next', 'key', 'finalReads', 'finalReadOf', 'remember', 'forRun'),
      ...each(aCount, 'keyCount', 'operationsPerRotation', 'changesPerKey'),
      about,
      model: z.union([aString, model]),
      final: names,
      settleMs: notNegative,
    },
  ),
  contradictionsIn,
);

/** Finds fields of a workload that refer to operations it does not have, and a model that no checker uses. */
function contradictionsIn({ operations, final, finalReads, model, checkers }: Workload): (Contradiction | false)[] {
  const kinds = Object.entries(operations);
  const isModelUsed = model === undefined || checkers.some((checker) => checker === 'linearizability' || !isText(checker));
  // Operations on a mutex return nothing: their successes show whether it is held.
  const returnsData = model === 'mutex' || kinds.some(([, { readOnly, answers }]) => readOnly ?? answers);
  const stray = final?.find((f) => !Object.hasOwn(operations, f));
  const [silent] = kinds.find(([, { onlyReads, answers }]) => onlyReads !== undefined && answers !== true) ?? [];
  return [
    checkers.length === 0 && [['checkers'], 'at least one checker: nothing else checks it', checkers],
    kinds.every(([, { weight }]) => weight === 0) && [['operations'], 'at least one operation with a weight above 0', operations],
    !returnsData && [['operations'], 'at least one operation with readOnly: true or answers: true, which returns data', operations],
    stray !== undefined && [['final'], `operations of the workload (${Object.keys(operations).join(', ')})`, stray],
    final !== undefined && finalReads !== undefined && [['finalReads'], 'either final or finalReads, got both'],
    silent !== undefined && [['operations', silent], 'answers: true, since an operation with onlyReads returns data'],
    !isModelUsed && [['checkers'], 'linearizability among them, which uses the model', checkers],
  ];
}

const probeForms = 'a path like "/status", a request { method, path }, a command { file, args }, or a function';
export const probe: Schema = that(probeForms, isProbe);

function isProbe(value: unknown): boolean {
  const isCommand = isPlainObject(value) && isText(value['file']) && z.safeParse(names, value['args']).success;
  return isPath(value) || isRequest(value) || isCommand || typeof value === 'function';
}

const hasOnly = (value: unknown, field: string): boolean => isPlainObject(value) && Object.keys(value).join() === field;
const isControl = (value: unknown): boolean => hasOnly(value, 'control') && typeof Object(value).control === 'function';
const isRestart = (value: unknown): boolean => hasOnly(value, 'restartWith') && isPlainObject(Object(value).restartWith) && isJson(value);
const isByLeader = (value: unknown): boolean => isPlainObject(value) && isPath(value['reads']) && typeof value['change'] === 'function';

/** What begins or ends a fault. */
const faultRequest = that(
  `${probeForms}; or a request to the leader { reads, change }; or { restartWith: settings }; or { control: function }`,
  (value) => [isProbe, isByLeader, isControl, isRestart].some((isForm) => isForm(value)),
);

export const fault: Schema = checked<Partial<Record<keyof ServiceFault, unknown>>>(
  shape(
    'a kind of fault',
    { description: aString, begin: faultRequest },
    {
      end: faultRequest,
      purpose: oneOf(faultPurposes),
      rebuildWith: that('settings like { joins: true }', (value) => isPlainObject(value) && isJson(value)),
      timeoutMs: aCount,
      ...each(onlyTrue, 'isolates', 'rebuilds', 'isInstant', 'mayOverlap'),
      target: aName,
      liarsMax: aFunction,
      minNodes: aCount,
      since: that('2', (value) => value === 2),
      about,
    },
  ),
  ({ begin, end, purpose, rebuildWith }) => [
    end !== undefined && isRestart(begin) && [['end'], 'nothing, because the end of the fault restarts the node by itself'],
    isRestart(end) && [['end'], '{ restartWith } only in begin'],
    end !== undefined && isControl(begin) !== isControl(end) && [[], '{ control } in both begin and end, or in neither'],
    purpose === 'membership' && end === undefined && [['end'], 'what makes the node a voter again, since the purpose is membership'],
    purpose !== undefined && isRestart(begin) && [['begin'], 'a request, a command or a function, since the fault has a purpose'],
    rebuildWith !== undefined && purpose !== 'membership' && [['rebuildWith'], "nothing, unless the fault has purpose: 'membership'"],
    rebuildWith !== undefined && isControl(begin) && [['rebuildWith'], 'nothing, because { control } calls cluster.rebuild(node) itself'],
  ],
);

/** `--nodes` and `--json` belong to every command. */
const optionForm = /^(?:<[a-z][\w-]*>|\[[a-z][\w-]*\]|--(?!(?:nodes|json|help|no-.*)\b)[a-z][\w-]*(?: <[\w-]+>)?)$/;
const options = that(
  'descriptions by <argument>, [argument], --option or --option <value>, except --nodes, --json, --help and --no-...',
  (value) => isPlainObject(value) && Object.entries(value).every(([form, text]) => optionForm.test(form) && isText(text)),
);

export const commands: Schema = byName(
  'commands by name',
  shape('a command', { description: aString, run: aFunction }, { options }),
  that('one name or several with a blank between them', (value) => String(value).split(' ').every(isName)),
);

const testOptions = byName(
  'options by their flags',
  shape('an option', {}, { description: aString, default: aString, repeatable: onlyTrue }),
  that('flags like -w, --workload <name>', (value) => /^(-\w, )?--[a-z][\w-]*( <[\w-]+>)?$/.test(String(value))),
);

export const test: Schema = shape(
  'a test command',
  { description: aString, options: testOptions, plan: aFunction },
  { results: aString, recorded: aFunction, lastLines: z.unknown() },
);

export const protocol: Schema = shape(
  'a protocol',
  { create: aFunction },
  { clocks: aFunction, codec: shape('a codec', each(aFunction, 'encode', 'decode', 'describe')) },
);

export const errors: Schema = byName(
  'errors by code',
  shape('an error', { definite: trueOrFalse, retry: trueOrFalse, meaning: aString }),
  // Modules that are older than `rolled-back` may define it themselves.
  checked<string>(aName, (code) => [
    isOperationError(code) && code !== 'rolled-back' && [[], `codes beside those of operationErrors ("${code}" is one)`],
  ]),
);
