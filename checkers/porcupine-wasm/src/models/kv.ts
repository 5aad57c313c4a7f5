import { canonical, equal, Numbering } from '../canonical.ts';
import { firstIndex } from '../first-index.ts';
import { changed, type Effect, type Model, type Operation, type RecordedCall, type Reduction } from '../model.ts';
import { describeCas, effectOfCas, interpretCas, stepCas, unknownOperation, valuesOfCas } from './operation.ts';

/**
 * One key of a key-value store: `get`, `put`, `append`, `delete`, `cas` `[expected, new]` over JSON values, initially null. Append
 * concatenates strings, treats null as "", and never succeeds on other values; delete sets null. Writes of unknown outcome may take effect
 * at any later time or never. A failed cas observes that the value differed if the history records this (`interpretCas`). A get without an
 * answer carries no information.
 */
export const kv: Model = {
  name: 'kv',
  init: null,
  step(state: unknown, operation: Operation): unknown {
    switch (operation.f) {
      case 'get':
        return equal(state, operation.value) ? state : undefined;
      case 'put':
        return operation.value;
      case 'delete':
        return null;
      case 'append':
        return state === null || typeof state === 'string' ? `${state ?? ''}${operation.value}` : undefined;
      default:
        return stepCas(state, operation);
    }
  },
  interpret(operation: Operation): Operation | undefined {
    const { f, input, outcome } = operation;
    switch (f) {
      case 'get':
        return outcome === 'ok' ? { f, input: null, value: operation.value, outcome } : undefined;
      case 'append':
        if (typeof input !== 'string') throw new TypeError(`expected the value of an append to be a string, got ${canonical(input)}`);
        return outcome === 'fail' ? undefined : { f, input, value: input, outcome: 'ok' };
      case 'put':
        return outcome === 'fail' ? undefined : { f, input, value: input, outcome: 'ok' };
      case 'delete':
        return outcome === 'fail' ? undefined : { f, input: null, value: null, outcome: 'ok' };
      case 'cas':
        return interpretCas(operation);
      default:
        throw unknownOperation('kv', f);
    }
  },
  observes: (operation) => operation.f === 'get' || operation.outcome === 'fail',
  blind: ({ f }) => f !== 'get' && f !== 'cas',
  classes,
  unknownSaysLess: true,
  reduction: reduction(),
  replaces: ({ f }) => f === 'put' || f === 'delete',
  always,
  plain: { get: 'read', put: 'write' },
  effect(operation: Operation): Effect | undefined {
    if (operation.f === 'cas') return effectOfCas(operation);
    if (operation.f === 'get') return { kind: 'read', value: operation.value };
    if (operation.f === 'append') return { kind: 'append', value: String(operation.value) };
    return { kind: 'write', value: operation.value };
  },
  describe(operation: Operation): string {
    if (operation.f === 'cas') return describeCas(operation);
    if (operation.f === 'delete') return 'delete';
    return operation.f === 'get' ? `get saw ${canonical(operation.value)}` : `${operation.f} ${canonical(operation.value)}`;
  },
};

/** An append is always possible if the value can only ever be a string or null. */
function always(operations: readonly Operation[], init: unknown): (operation: Operation) => boolean {
  const stringsOnly = isText(init) && operations.every(leavesText);
  return ({ f }) => f === 'append' && stringsOnly;
}

function leavesText({ f, value, outcome }: Operation): boolean {
  if (f === 'put') return isText(value);
  return f !== 'cas' || outcome !== 'ok' || isText((value as readonly unknown[])[1]);
}

function isText(value: unknown): boolean {
  return value === null || typeof value === 'string';
}

const unobservedString: unique symbol = Symbol('a string that no observed string begins with');
const unobservedOther: unique symbol = Symbol('a value that no operation observes, and no string');

/**
 * If no observed string begins with the current string, appends cannot change that, so all such strings behave alike until they are
 * replaced. Other values that no operation observes are alike too, but differ from these strings: an append cannot succeed on them.
 */
function classes(operations: readonly Operation[]): (state: unknown) => unknown {
  const observed = new Numbering();
  const strings: string[] = [];
  const observe = (value: unknown): void => {
    const { size } = observed;
    if (observed.of(value) === size && typeof value === 'string') strings.push(value);
  };
  for (const operation of operations) {
    if (operation.f === 'get') observe(operation.value);
    else if (operation.f === 'cas') valuesOfCas(operation).forEach(observe);
  }
  strings.sort();
  return (state) => {
    if (state === null) return state;
    if (typeof state === 'string') return beginsOne(state, strings) ? state : unobservedString;
    return observed.has(state) ? state : unobservedOther;
  };
}

/** Whether one of the sorted strings begins with `prefix`. Such strings are adjacent, at the position where `prefix` would be inserted. */
function beginsOne(prefix: string, sorted: readonly string[]): boolean {
  const from = firstIndex(sorted.length, (i) => (sorted[i] ?? '') >= prefix);
  return sorted[from]?.startsWith(prefix) ?? false;
}

/**
 * Removes tokens from a string that appends extend: `"b"` from a key that was put `"a"` and appended `"b"` and `"c"`.
 *
 * Tokens are the written texts that do not consist of other written texts. No token may be the beginning of another, and none may be empty.
 * Then each text consists of tokens in at most one way, and removing a token from a text is the same as removing it from each of its parts.
 * Do this in every state of an order that explains the history. A put leaves its text without the token, an append adds the same as before
 * or nothing, a get returns the rest of the state; a text that does not consist of tokens is never a state, so no order explains a get that
 * saw it. If a key may hold null and texts may become empty, null and "" are treated as equal: an append does the same to both. Values that
 * are not texts stay the same. A cas that succeeded also succeeds on the rest. A cas that failed is dropped, since two different states may
 * be equal now. The initial state does not contain the token, so it stays the same.
 */
function reduction(): Reduction {
  return {
    subjects(calls, init) {
      const code = buildPrefixCode(calls, init);
      if (code === undefined) return [];
      const kept = new Set(typeof init === 'string' ? (split(init, code) ?? []) : []);
      const appended = calls.flatMap(({ operation: { f, input } }) => (f === 'append' ? (split(String(input), code) ?? []) : []));
      return [...new Set(appended)].filter((token) => !kept.has(token)).map((id) => ({ what: `appended text ${canonical(id)}`, id }));
    },
    forget: (calls, id, init) => without(calls, [id], init),
    forgetAll: without,
  };
}

function without(calls: readonly RecordedCall[], ids: readonly unknown[], init: unknown): (RecordedCall | undefined)[] | undefined {
  const code = buildPrefixCode(calls, init);
  if (code === undefined) return undefined;
  const gone = new Set(ids);
  const empty = init === null || calls.some(({ operation }) => writtenBy(operation).includes(null)) ? null : '';
  if (init === '' && empty === null) return undefined;
  const rest = (value: unknown): unknown => {
    if (value === null || value === '') return empty;
    if (typeof value !== 'string') return value;
    const left = split(value, code)?.filter((token) => !gone.has(token));
    // The rest may be empty although the original was not.
    return left === undefined ? value : left.join('') || empty;
  };
  return calls.map((call) => callWithout(call, rest, empty));
}

function callWithout(call: RecordedCall, without: (value: unknown) => unknown, empty: unknown): RecordedCall | undefined {
  const { f, input, value, outcome } = call.operation;
  switch (f) {
    case 'get': {
      const left = without(value);
      return left === value ? call : changed(call, { value: left });
    }
    case 'put':
    case 'append': {
      const left = without(input);
      if (left === input) return call;
      return f === 'append' && left === empty ? undefined : changed(call, { input: left, value: left });
    }
    case 'cas': {
      if (outcome === 'fail') return undefined;
      const pair = input as readonly unknown[];
      const left = pair.map(without);
      return left.every((item, i) => item === pair[i]) ? call : changed(call, { input: left, value: left });
    }
    default:
      return call;
  }
}

interface Code {
  readonly texts: ReadonlySet<string>;
  /** The different lengths of the texts. */
  readonly lengths: readonly number[];
}

/** Undefined if a text could be split in several ways. Longer texts that consist of shorter ones are not tokens. */
function buildPrefixCode(calls: readonly RecordedCall[], init: unknown): Code | undefined {
  const texts = [init, ...calls.flatMap(({ operation }) => writtenBy(operation))].filter((text) => typeof text === 'string' && text !== '');
  const code = { texts: new Set<string>(), lengths: [] as number[] };
  for (const text of [...new Set(texts as string[])].sort((a, b) => a.length - b.length)) {
    if (split(text, code) !== undefined) continue;
    code.texts.add(text);
    if (code.lengths.at(-1) !== text.length) code.lengths.push(text.length);
  }
  const sorted = [...code.texts].sort();
  return sorted.some((text, i) => sorted[i + 1]?.startsWith(text)) ? undefined : code;
}

function writtenBy({ f, input }: Operation): unknown[] {
  if (f === 'put' || f === 'append') return [input];
  if (f === 'delete') return [null];
  return f === 'cas' && Array.isArray(input) ? [input[1]] : [];
}

/** The tokens of the text. No token is the beginning of another, so at most one matches at each position. */
function split(text: string, code: Code): string[] | undefined {
  const parts: string[] = [];
  for (let at = 0; at < text.length; ) {
    const from = at;
    const length = code.lengths.find((candidate) => code.texts.has(text.slice(from, from + candidate)));
    if (length === undefined) return undefined;
    parts.push(text.slice(at, at + length));
    at += length;
  }
  return parts;
}
