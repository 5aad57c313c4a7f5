import { canonical } from '../canonical.ts';
import type { ParsedEvent } from '../history.ts';
import { beforeAll, parseEventTime, type Time } from './times.ts';

const types = ['invoke', 'ok', 'fail', 'info'] as const;

/** Fields that some writers add to every event, with null if there is no value. */
const optionalFields = ['key', 'index', 'time', 'node', 'error'];

/** Checks the rules that all formats share for the fields of an event. An invalid time is removed: only the order counts. */
export function asEvent(parsed: Readonly<Record<string, unknown>>, unit: Unit): ParsedEvent {
  const fields = withoutEmptyFields(parsed);
  const wrong = (field: string, expected: string): never => {
    throw errorAtField(unit, field, 'bad-field', `expected ${field} to be ${expected}, got ${excerpt(fields[field])}`);
  };
  const { process, type, f, key, index, node, error } = fields;
  // A client whose number is a string would be ignored like a nemesis.
  if (!isCount(process) && (typeof process !== 'string' || /^\d+$/.test(process)))
    wrong('process', 'a whole number, or a name such as "nemesis"');
  // Clients with names would be ignored like the nemesis. Jepsen gives events of the nemesis the type `info`.
  if (typeof process === 'string' && type !== 'info' && !/nemesis/i.test(process))
    wrong('process', 'a whole number for a client; only a nemesis has a name');
  if (/^(?:err|fail.)/i.test(typeof type === 'string' ? type : ''))
    wrong('type', '"fail" if the operation certainly had no effect, or else "info"');
  if (!types.some((known) => known === type)) wrong('type', types.map((known) => `"${known}"`).join(', '));
  if (typeof f !== 'string') wrong('f', 'the name of an operation, such as "read"');
  if (key !== undefined && typeof key !== 'string') wrong('key', 'a string');
  if (index !== undefined && !isCount(index)) wrong('index', 'a whole number from 0');
  if (node !== undefined && typeof node !== 'string') wrong('node', 'a string');
  if (error !== undefined && typeof error !== 'string') wrong('error', 'a string');
  // Values of the nemesis are never compared.
  for (const field of typeof process === 'number' ? ['value', 'seen'] : []) {
    const value = mustBeShallow(fields[field], field, unit);
    // Two large numbers that are equal in JavaScript would cause a wrong verdict.
    if (holds(value, isInexact) && sixteenDigits.test(unit.text))
      wrong(field, 'made of integers without a point or an exponent, if they exceed 2^53 - 1');
    if (unit.text !== '' && holds(value, isInfinite)) wrong(field, 'made of numbers below 1.8e308, larger ones as strings');
  }
  return (fields['value'] === undefined ? { ...fields, value: null } : fields) as object as ParsedEvent;
}

/** Numbers with fewer digits are exact. A decimal point may be among the digits, as in 9.007199254740993e15. */
const sixteenDigits = /\d(?:\.?\d){15}/;

/** Returns the value if recursive functions can traverse it. */
export function mustBeShallow(value: unknown, field: string, unit: Unit): unknown {
  if (isWithin(value, nestingLimit)) return value;
  throw errorAtField(unit, field, 'bad-field', `expected ${field} to be nested at most ${nestingLimit} deep, got one that is deeper`);
}

/** The start of a value, for a message. */
export function excerpt(value: unknown): string {
  return isWithin(value, nestingLimit) ? (JSON.stringify(value) ?? 'nothing').slice(0, 60) : 'a deeply nested value';
}

function withoutEmptyFields(fields: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  // Nearly every event keeps all of its fields, so the copy is avoided.
  if (!optionalFields.some((name) => isEmpty(name, fields[name]))) return fields;
  return Object.fromEntries(Object.entries(fields).filter(([name, value]) => !optionalFields.includes(name) || !isEmpty(name, value)));
}

function isEmpty(name: string, value: unknown): boolean {
  return value === null || (name === 'time' && value !== undefined && !(typeof value === 'number' && value >= 0));
}

export function isWithin(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return true;
  return levels > 0 && Object.values(value).every((item) => isWithin(item, levels - 1));
}

function isCount(value: unknown): boolean {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function isInexact(number: number): boolean {
  return Number.isInteger(number) && !Number.isSafeInteger(number);
}

function isInfinite(number: number): boolean {
  return !Number.isFinite(number);
}

function holds(value: unknown, isWrong: (number: number) => boolean): boolean {
  if (typeof value === 'number') return isWrong(value);
  return typeof value === 'object' && value !== null && Object.values(value).some((item) => holds(item, isWrong));
}

/** The text of one event and where it begins; lines and columns count from 1. */
export interface Unit {
  readonly text: string;
  readonly line: number;
  readonly column: number;
}

/** A line whose text is not kept. */
export function unitAt(line = 1): Unit {
  return { text: '', line, column: 1 };
}

/** An error at a position of the unit's text, counted from 0. */
export function errorAt(unit: Unit, offset: number, code: string, message: string): ParseError {
  const before = unit.text.slice(0, offset);
  const newline = before.lastIndexOf('\n');
  if (newline === -1) return new ParseError(code, message, unit.line, unit.column + before.length);
  return new ParseError(code, message, unit.line + before.split('\n').length - 1, before.length - newline);
}

/** An error at a field's name, as a JSON string or an EDN keyword; at the start if the field is not in the text. */
export function errorAtField(unit: Unit, field: string, code: string, message: string): ParseError {
  return errorAt(unit, Math.max(0, unit.text.search(new RegExp(`"${field}"|:${field}\\b`))), code, message);
}

/** The text is not a valid history: what was expected, what was found, and where. Lines and columns count from 1. */
export class ParseError extends Error {
  override readonly name: string = 'ParseError';
  readonly code: string;
  readonly line: number;
  readonly column: number;

  constructor(code: string, message: string, line: number, column: number) {
    super(message);
    this.code = code;
    this.line = line;
    this.column = column;
  }
}

/** Deeper values are rejected, because functions that traverse them recursively have a limited stack. */
export const nestingLimit = 500;

const recordLimit = 64 * 2 ** 20;

/** Refuses a line or a record of this length, as soon as that much of it has been read. */
export function mustFit(length: number, line: number): void {
  if (length <= recordLimit) return;
  const expected = `expected a line or record of at most ${recordLimit / 2 ** 20} MiB, got a longer one`;
  throw new ParseError('too-large', `${expected}; write one event in each line, and a hash in place of a large value`, line, 1);
}

/** Splits a text that comes in pieces into units of one event each. */
export interface Splitter {
  push(chunk: string): Iterable<Unit>;
  end(): Ending;
}

/** The rest of the text: a warning, or a last unit that may be complete although no newline follows it. */
export interface Ending {
  readonly warning?: string;
  readonly last?: Unit;
}

/** One unit for each line; empty lines are skipped. */
export class Lines implements Splitter {
  private rest = '';
  private line = 0;

  *push(chunk: string): Generator<Unit> {
    const text = this.rest + chunk;
    if (!chunk.includes('\n')) {
      mustFit(text.length, this.line + 1);
      this.rest = text;
      return;
    }
    let from = 0;
    for (let newline = text.indexOf('\n'); newline !== -1; newline = text.indexOf('\n', from)) {
      const content = text.slice(from, text[newline - 1] === '\r' && newline > from ? newline - 1 : newline);
      from = newline + 1;
      this.line += 1;
      mustFit(content.length, this.line);
      if (content.trim() !== '') yield { text: content, line: this.line, column: 1 };
    }
    this.rest = text.slice(from);
    mustFit(this.rest.length, this.line + 1);
  }

  end(): Ending {
    return this.rest.trim() === '' ? {} : { last: { text: this.rest, line: this.line + 1, column: 1 } };
  }
}

export const tornEnd = 'the incomplete end of the file';

export function tornLine(line: number): string {
  return `line ${line} has no newline at its end: its writer was stopped while writing it, so the line was ignored`;
}

/** Rules about the order of events, for every format. */
export class SequenceRules {
  private readonly open = new Map<number, { readonly f: string; readonly line: number; readonly hasValue: boolean }>();
  private lastIndex: number | undefined;
  readonly times: TimeOrder = new TimeOrder();

  check(event: ParsedEvent, unit: Unit, hasTime: boolean = event.time !== undefined): void {
    const { index } = event;
    if (index !== undefined && this.lastIndex !== undefined && index <= this.lastIndex) {
      const remedy = hasTime
        ? 'for joined logs, use --order time'
        : 'the events have no times, so use --order lines if the lines are in the order in which they happened';
      const message = `expected index to increase from line to line, got ${index} after ${this.lastIndex}; ${remedy}`;
      throw errorAtField(unit, 'index', 'index-goes-back', message);
    }
    this.lastIndex = index ?? this.lastIndex;
    if (typeof event.process !== 'number') return;
    const open = this.open.get(event.process);
    if (event.type === 'invoke') {
      if (open !== undefined) {
        const message = `process ${event.process} invokes ${event.f} while its ${open.f} of line ${open.line} is open; a process has at most one open operation`;
        throw errorAtField(unit, 'process', 'process-busy', message);
      }
      this.open.set(event.process, { f: event.f, line: unit.line, hasValue: event.value !== null });
      return;
    }
    if (open === undefined) {
      const message = `${event.type} of ${event.f} by process ${event.process}, which has no open operation; every completion needs an invoke before it`;
      throw errorAtField(unit, 'process', 'completion-without-invoke', message);
    }
    if (open.f !== event.f) {
      const message = `process ${event.process} completes ${event.f}, but it invoked ${open.f} in line ${open.line}`;
      throw errorAtField(unit, 'process', 'completion-of-another', message);
    }
    if (event.type === 'ok' && !open.hasValue && isWrite(event.f) && typeof event.value !== 'object')
      throw errorAtField(unit, 'value', 'value-after-call', valueAfterCall(event.value));
    this.open.delete(event.process);
  }
}

/** For a write without a value in its call: only its answer could contain the value, and without an answer nobody would know it. */
export function valueAfterCall(answer: unknown): string {
  return `expected the value of a write in its call, got none there and ${JSON.stringify(answer)} in the answer`;
}

export function isWrite(f: string): boolean {
  return f === 'write' || f === 'put';
}

export const pairsWarning =
  'values are read as pairs [key value] of an independent test, because the value of the first call is such a pair';

export const linesDecide = 'only the order of events matters';

/** Counts events with an earlier time than the event before. This happens if threads read the clock before they write, as in Jepsen. */
export class TimeOrder {
  private last: Time = beforeAll;
  private lastUnreadable = '';
  private unreadable: string | undefined;
  private count = 0;
  private firstLine = 0;

  /** Adds the `time` field of a record, whatever it holds. */
  addField(field: unknown, line: number, time: Time | undefined = parseEventTime(field)): void {
    if (time !== undefined) this.add(time, line);
    else if (field && typeof field !== 'number') this.addUnreadable(excerpt(field), line);
  }

  /** A time in an unknown notation cannot order events, but its numbers show whether it may go back. */
  private addUnreadable(text: string, line: number): void {
    this.unreadable ??= `the time ${text} in line ${line} is neither a number nor ISO 8601; such times are ignored`;
    const numbers = (text.match(/\d+/g) ?? []).map((digits) => digits.padStart(20, '0')).join('');
    if (numbers === '') return;
    if (numbers < this.lastUnreadable) this.countDecrease(line);
    this.lastUnreadable = numbers;
  }

  private countDecrease(line: number): void {
    if (this.count === 0) this.firstLine = line;
    this.count += 1;
  }

  get decreases(): boolean {
    return this.count > 0;
  }

  add(time: Time, line: number): void {
    if (time < this.last) this.countDecrease(line);
    this.last = time;
  }

  get warnings(): string[] {
    const unreadable = this.unreadable === undefined ? [] : [this.unreadable];
    if (this.count === 0) return unreadable;
    const where = this.count === 1 ? `in line ${this.firstLine}` : `${this.count} times, first in line ${this.firstLine}`;
    return [`time decreases ${where}; ${linesDecide}`, ...unreadable];
  }
}

/** Reads `{"process": 0, "type": "invoke", "f": "put", "key": "x", "value": 1}`; `index`, `time`, `node`, `error`, `seen` are optional. */
export function parseJsonLine(unit: Unit, value: unknown = parseJson(unit)): ParsedEvent {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    const got = unit.text.slice(0, 40);
    throw errorAt(unit, 0, 'not-an-event', `expected a JSON object with process, type and f, got ${got}`);
  }
  return asEvent(value as Record<string, unknown>, unit);
}

export function parseJson(unit: Unit, parse: (text: string) => unknown = JSON.parse): unknown {
  try {
    return parse(unit.text);
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    const position = /at position (\d+)/.exec(message)?.[1];
    const offset = position === undefined ? unit.text.length : Number(position);
    throw errorAt(unit, offset, 'malformed-json', `expected one JSON object in the line: ${message}`);
  }
}

/** Names of keys: strings unchanged, anything else as JSON. In Clojure the keys 1 and "1" differ, but they would get the same name. */
export class KeyKinds {
  private readonly kinds = new Map<string, string>();

  nameOf(key: unknown, unit: Unit, field: string): string {
    const name = typeof key === 'string' ? key : canonical(key);
    // Only a string that looks like a number, a boolean or null can be confused with one.
    if (typeof key === 'string' && !/^(?:-?\d|true$|false$|null$)/.test(key)) return name;
    const kind = this.kinds.get(name);
    if (kind === undefined) this.kinds.set(name, typeof key);
    else if (kind !== typeof key) {
      const message = `expected keys of one kind, got ${name} as a ${typeof key} and before as a ${kind}; are they the same key?`;
      throw errorAtField(unit, field, 'ambiguous-key', message);
    }
    return name;
  }
}

export function isPair(value: unknown): value is readonly [unknown, unknown] {
  return Array.isArray(value) && value.length === 2;
}

function isRead({ f }: ParsedEvent): boolean {
  return f === 'read' || f === 'get';
}

/** Whether the event is the call of a read that has its key in the value. */
export function isReadOfKey(event: ParsedEvent): boolean {
  const { type, key, value } = event;
  return type === 'invoke' && isRead(event) && key === undefined && isPair(value) && value[0] !== null && value[1] === null;
}
