/** The names of operations and outcomes, and records that hold a whole operation with its call and return times (Porcupine's shape). */
import { isError } from './answers.ts';
import { errorAt, excerpt, type Unit } from './event.ts';
import { type FieldMapper, isFields, isSuccessFlag, listed, type Mapped, missingField, plainName } from './fields.ts';
import { typeNames, words } from './spellings.ts';
import { parseEventTime } from './times.ts';

const withArgument: ReadonlySet<unknown> = new Set([
  'write',
  'put',
  'append',
  'cas',
  'add',
  'remove',
  'enqueue',
  'push',
  'txn',
  'transfer',
]);
const withResult: ReadonlySet<unknown> = new Set(['read', 'get', 'dequeue', 'pop', 'drain']);

/** Whether the built-in models need the value of such an event. */
export function needsValue(type: unknown, f: unknown): boolean {
  return type === 'invoke' ? withArgument.has(f) : type === 'ok' && withResult.has(f);
}

/** Whether the value of a completion differs from the argument of its call. */
export function hasAnswer(f: string): boolean {
  return withResult.has(f) || f === 'txn' || f === 'send' || f === 'poll';
}

/** A name as people type it (`READ`, `:read`), in its standard spelling. */
export function normalizeWord(name: unknown): unknown {
  return typeof name === 'string' ? name.trim().replace(/^:/, '').toLowerCase() : name;
}

const typeWords: ReadonlyMap<unknown, string> = new Map(
  Object.entries(typeNames).flatMap(([type, names]) => [type, ...names].map((name) => [name, type] as const)),
);

/** The standard name of an event type; an unknown one is returned as it is. */
export function normalizeEventType(type: unknown): unknown {
  return typeWords.get(type) ?? typeWords.get(normalizeWord(type)) ?? type;
}

export function isOperationRecord({ fields }: Mapped): boolean {
  return (fields.call !== undefined || fields.return !== undefined) && normalizeEventType(fields.type) !== 'invoke';
}

/** The invocation and the completion of an operation record. An operation without a return time has an unknown outcome. */
export function eventsOfOperation(mapped: Mapped, mapper: FieldMapper, unit: Unit): readonly [Mapped, Mapped] {
  const { record, others, fields } = flattened(mapped, mapper, unit);
  const { call, return: returned, type, value, input, output, error, seen, index: _, ...common } = fields;
  if (call === undefined) throw missingField('call', 'the call time of the operation', record, unit);
  const hasReturned = returned !== undefined && returned !== null && returned !== -1 && !isNever(returned);
  // Go and JavaScript write an error object as `{}`.
  const hasError = isFields(error) || isError(normalizeWord(error));
  const outcome = normalizeEventType(type ?? (hasReturned && !hasError ? 'ok' : 'info'));
  const isKnown = outcome === 'ok' || outcome === 'fail';
  if (!hasReturned && (outcome === 'ok' || (returned === undefined && type === undefined && (output ?? '') !== '')))
    throw missingField('return', 'the return time of an operation that has a result', record, unit);
  const from = parseEventTime(call);
  const to = parseEventTime(hasReturned && isKnown ? returned : call);
  if (from === undefined || to === undefined || to < from) {
    const expected = 'expected a call time and a return time that is not before it, as plain numbers or in ISO 8601';
    throw errorAt(unit, 0, 'bad-time', `${expected}, got ${excerpt(call)} and ${excerpt(returned)}`);
  }
  const isRead = withResult.has(normalizeWord(common.f));
  // A column called `result` may hold the outcome. A read without another field for its value may have read such a word.
  const says = (word: RegExp): boolean => typeof output === 'string' && word.test(output);
  const isBad = says(words.failure) || says(words.unknown);
  const isStatus = isRead ? value !== undefined && (isBad || says(words.success)) : isBad;
  if (type === undefined && outcome === 'ok' && isStatus && output !== (input ?? value))
    throw missingField('type', `the outcome ok, fail or info for an operation with the result ${excerpt(output)}`, record, unit);
  // An empty cell of a table is null, and must not hide the value in another column.
  const argument = isRead ? input : firstGiven(input, value);
  const result = firstGiven(output, isRead || normalizeWord(common.f) === 'acquire' ? value : output === undefined ? argument : null);
  const completion = { type: outcome, value: outcome === 'ok' ? result : argument, time: hasReturned && isKnown ? returned : call };
  return [
    { record, others, fields: { ...common, type: 'invoke', value: argument, time: call } },
    { record, others, fields: { ...common, ...completion, error: error || undefined, seen } },
  ];
}

/** Porcupine's users give an operation that timed out the largest integer of their language as its return time, or infinity. */
function isNever(returned: unknown): boolean {
  if (typeof returned === 'string' && /^\+?inf(?:inity)?$/i.test(returned)) return true;
  const time = Number(parseEventTime(returned));
  return [Number.MAX_SAFE_INTEGER, 2 ** 63, 2 ** 64].includes(time) || time >= Number.MAX_VALUE;
}

function firstGiven(first: unknown, second: unknown): unknown {
  return second === undefined ? first : (first ?? second);
}

/** Whether the operation is inside the input, as Go writes Porcupine's: `{"Input": {"Op", "Key", "Value"}, "Output": {"Value"}}`. */
export function isNested({ fields }: Mapped): boolean {
  return fields.f === undefined && isFields(fields.input);
}

function flattened(mapped: Mapped, mapper: FieldMapper, unit: Unit): Mapped {
  const { input, output, ...outer } = mapped.fields;
  if (outer.f !== undefined || !isFields(input)) return mapped;
  const request = mapper.map(input, unit);
  const response = mapper.map(isFields(output) ? output : { value: output }, unit);
  const unknown = response.others.find((name) => plainName(name) === 'unknown');
  const unread = response.others.filter((name) => name !== unknown && !isSuccessFlag(name));
  if (unread.length > 0) {
    const remedy = 'name the fields by their paths, as in --field f=Input.Op,key=Input.Key,input=Input.Value,output=Output.Value';
    throw errorAt(unit, 0, 'bad-field', `expected only a value, an error and an outcome in the output, got ${listed(unread)}; ${remedy}`);
  }
  const f = request.fields.f ?? request.fields.type;
  const given = request.fields.value === undefined ? request.fields.input : request.fields.value;
  const result = response.fields.value === undefined ? response.fields.output : response.fields.value;
  const isRead = withResult.has(normalizeWord(f));
  const fields = {
    ...outer,
    f,
    key: request.fields.key ?? outer.key,
    // Go writes the zero value into the fields that an operation does not use.
    input: isRead && !given ? null : given,
    output: withArgument.has(normalizeWord(f)) && (result === '' || result === 0) ? undefined : result,
    error: response.fields.error ?? outer.error,
    type: unknown !== undefined && response.record[unknown] === true ? 'info' : (response.fields.type ?? outer.type),
  };
  const flags = isRead || isWriteName(f) ? [] : response.others.filter(isSuccessFlag);
  return { record: { ...mapped.record, ...input, ...response.record }, others: [...mapped.others, ...request.others, ...flags], fields };
}

function isWriteName(f: unknown): boolean {
  return normalizeWord(f) === 'write' || normalizeWord(f) === 'put';
}
