/** Reads the writes, watches and snapshots of a history, and words them for explanations. */
import { getOrInsert, isJsonObject, type Json } from '../../src/core/index.ts';
import type { Citation } from './model.ts';
import type { Operation, OperationLog } from './operations.ts';
import { badValue, counted, shown } from './values.ts';

/** `value` is null for a delete. `by` is the operation that shows the change: its write, if that was acknowledged. */
export interface Change {
  readonly revision: number;
  readonly key: string;
  readonly value: Json;
  readonly by: Operation;
}

/** One key, or all keys with a prefix. Equal scopes are one object. */
export interface Scope {
  readonly text: string;
  readonly isPrefix: boolean;
}

/** A successful watch or list. `from`: where a watch began; `next`: where its watcher continues. */
export interface Reading {
  readonly by: Operation;
  readonly scope: Scope;
  readonly changes: readonly Change[];
  readonly from: number;
  readonly next: number;
  readonly isCompacted?: true;
}

export class Scopes {
  readonly all: Scope = { text: '', isPrefix: true };
  private readonly ofKeys = new Map<string, Scope>();
  private readonly ofPrefixes = new Map([['', this.all]]);
  private readonly prefixLengths = new Set([0]);
  private readonly log: OperationLog;

  constructor(log: OperationLog) {
    this.log = log;
  }

  /** `key` and `prefix` are in the argument or beside it. A prefix is a text, or true to make the key one. */
  of(operation: Operation): Scope {
    const { argument, invoke } = operation;
    const inside = isJsonObject(argument) ? argument : {};
    const one = (name: string, beside: unknown): Json | undefined => {
      const [first, second = first] = [inside[name], beside as Json].filter((each) => (each ?? '') !== '');
      if (String(first) !== String(second)) throw badValue(`one ${name}, but there is also ${shown(second ?? null)}`, argument, invoke);
      return first;
    };
    const key = one('key', operation.key);
    const givenPrefix = one('prefix', this.log.detailOf(operation, /^prefix$/));
    const prefix = givenPrefix === undefined ? false : givenPrefix;
    const text = keyIn(typeof prefix === 'boolean' ? (key ?? '') : prefix);
    if (text === undefined || (key !== undefined && typeof prefix !== 'boolean'))
      throw badValue('a key or a prefix, as a string or a number', [key ?? null, prefix], invoke);
    const isPrefix = prefix !== false || key === undefined;
    if (isPrefix) this.prefixLengths.add(text.length);
    return getOrInsert(isPrefix ? this.ofPrefixes : this.ofKeys, text, () => ({ text, isPrefix }));
  }

  /** Those that `of` has returned, other than `all`. */
  narrowerWith(key: string): readonly Scope[] {
    if (this.ofKeys.size === 0 && this.ofPrefixes.size === 1) return [];
    const lengths = [...this.prefixLengths].filter((length) => length > 0 && length <= key.length);
    return [this.ofKeys.get(key), ...lengths.map((length) => this.ofPrefixes.get(key.slice(0, length)))].filter(
      (each) => each !== undefined,
    );
  }
}

export function includes({ text, isPrefix }: Scope, key: string): boolean {
  return isPrefix ? key.startsWith(text) : key === text;
}

export function changeOfWrite(by: Operation): Change {
  return { revision: revisionIn(by.answer, by.complete), key: by.key ?? '', value: by.f === 'put' ? by.argument : null, by };
}

export function parseReading(by: Operation, scope: Scope): Reading {
  const { f, argument, answer, invoke, complete } = by;
  const { events, entries, revision, compacted } = isJsonObject(answer) ? answer : {};
  const asked = isJsonObject(argument) ? argument['from'] : undefined;
  if (f === 'watch' && asked === undefined) throw badValue('{"from": revision} as the argument of a watch', argument, invoke);
  const from = f === 'list' ? 0 : revisionIn(asked, invoke);
  if (f === 'watch' && compacted !== undefined) {
    if (revisionIn(compacted, complete) <= from || events !== undefined) throw badValue(`only compacted, above ${from}`, answer, complete);
    return { by, scope, changes: [], from, next: Number(compacted), isCompacted: true };
  }
  const items = f === 'list' ? entries : events;
  if (!Array.isArray(items)) throw badValue(f === 'list' ? '{ revision, entries }' : '{ events } or { compacted }', answer, complete);
  const changes = items.map((item: Json): Change => {
    const [at, name, value, more] = Array.isArray(item) ? item : [];
    const key = keyIn(name);
    if (key === undefined || value === undefined || more !== undefined || (f === 'list' && value === null))
      throw badValue('[revision, key, value]', item, complete);
    return { revision: revisionIn(at, complete), key, value, by };
  });
  const last = f === 'list' ? revisionIn(revision, complete) : changes.reduce((high, each) => Math.max(high, each.revision), from - 1);
  return { by, scope, changes, from, next: last + 1 };
}

const knownFields: Readonly<Record<string, readonly [argument: readonly string[], answer: readonly string[]]>> = {
  watch: [
    ['from', 'reopen', 'idle', 'key', 'prefix'],
    ['events', 'compacted', 'automatic'],
  ],
  list: [
    ['key', 'prefix'],
    ['revision', 'entries'],
  ],
  delete: [[], []],
};

export const answerFields: readonly string[] = Object.values(knownFields).flatMap(([, ofAnswer]) => ofAnswer);

/** Notes the fields within the argument and the answer that the model does not read. */
export function examineFields(log: OperationLog, { f, argument, answer, outcome, invoke, complete }: Operation): void {
  const [ofArgument, ofAnswer] = knownFields[f] ?? [];
  if (ofArgument === undefined || ofAnswer === undefined) return;
  const examine = (value: Json, known: readonly string[], position: number): void => {
    if (!isJsonObject(value)) return;
    for (const name in value) {
      // An answer may repeat its argument.
      if (known.includes(name) || (isJsonObject(argument) && value !== argument && value[name] === argument[name])) continue;
      if (!log.ignoredFields.has(name)) log.ignoredFields.set(name, position);
    }
  };
  examine(argument, ofArgument, invoke);
  if (outcome === 'ok') examine(answer, ofAnswer, complete);
}

function keyIn(name: Json | undefined): string | undefined {
  return typeof name === 'string' || typeof name === 'number' ? String(name) : undefined;
}

export function revisionIn(value: Json | undefined, position: number): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw badValue('a revision, which is an integer from 0 to 2^53', value ?? null, position);
}

export function isWrite({ f }: Operation): boolean {
  return f === 'put' || f === 'delete';
}

export function isIdleDelete({ f, outcome, answer }: Operation): boolean {
  return f === 'delete' && outcome === 'ok' && answer === null;
}

export function cite({ revision, key, value, by }: Change, scopes: Scopes): Citation {
  const what = value === null ? `delete ${key}` : `put ${key} ${shown(value)}`;
  return [by, isWrite(by) ? describe(by, scopes) : `${describe(by, scopes)}, with ${what} at ${revision}`];
}

export function describe(operation: Operation, scopes: Scopes): string {
  const { f, key, argument, answer, outcome } = operation;
  if (f === 'compact') return `compact the revisions before ${shown(argument)}`;
  if (isIdleDelete(operation)) return `delete ${key} = null, so it changed nothing`;
  if (isWrite(operation)) return `${f} ${key}${f === 'put' ? ` ${shown(argument)}` : ''}${outcome === 'ok' ? ` = revision ${answer}` : ''}`;
  const { changes, scope, from, next, isCompacted } = parseReading(operation, scopes.of(operation));
  const call = scope === scopes.all ? f : `${f} of the ${scope.isPrefix ? 'prefix' : 'key'} ${scope.text}`;
  if (f === 'list') return `${call} = ${counted(changes.length, 'key')} at revision ${next - 1}`;
  return `${call} from ${from} = ${isCompacted ? `compacted before ${next}` : `revisions ${shown(changes.map(({ revision }) => revision))}`}`;
}
