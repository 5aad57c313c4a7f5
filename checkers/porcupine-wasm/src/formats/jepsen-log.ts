import type { ParsedEvent } from '../history.ts';
import { asJson, asText, Edn, Keyword, unreadableIn } from './edn.ts';
import { errorAt, errorAtField, ParseError, type Unit } from './event.ts';
import type { Fields } from './fields.ts';

/** The part before a message: a level, a time and a thread in any order, and the logger. */
const header = /^(?:.*?\s)?jepsen\.[\w.$-]+(?::| -)?\s+/;
/** Process, type, operation, and the rest of the line. */
const operation = /^(\S+)(\s+):(invoke|ok|fail|info)(\s+):(\S+)(?:(\s+)(.*))?$/is;
/** The start of a client's operation, and the logger that Jepsen writes operations with. */
const beginning = /^\d+(?:\s*$|\s+:)/;
const operationLogger = /\bINFO\b.*\bjepsen\.util(?::| -)?\s+$/;

/** Whether a line holds an operation without a logger before it, as in Jepsen's `history.txt`. */
export function isBareOperation(line: string): boolean {
  return operation.test(line.trim());
}

export function isJepsenLog(line: string): boolean {
  return header.test(line);
}

/** Messages that Jepsen logs when a test starts to call its clients, and when it has ended. */
const boundary = /^(?:Relative time begins now|Run complete, writing|Analyzing\b|Everything looks good|Analysis invalid)/;

/**
 * Reads `INFO  jepsen.util - 3 :invoke :cas [1 4]`: process, type, operation, value, and the error: a keyword in place of the value, or any
 * text after it. `isBare`: the lines have no logger before the operation. In a log with loggers, bare operations are ignored: old versions
 * of Jepsen print the history a second time.
 */
export class JepsenLog {
  private readonly isBare: boolean;
  /** The line at which the test ended, if its operations were read. */
  private ended = 0;
  private hasOperation = false;
  private readonly namedClients = new Set<string>();

  constructor(isBare: boolean) {
    this.isBare = isBare;
  }

  /** Undefined for a line without an operation, such as the second line of a message. */
  parse(unit: Unit): Fields | undefined {
    const start = this.isBare ? unit.text.search(/\S/) : (header.exec(unit.text)?.[0].length ?? unit.text.length);
    const message = unit.text.slice(start);
    const parts = operation.exec(message);
    if (parts === null) {
      if (this.hasOperation && boundary.test(message)) this.ended = unit.line;
      const isCut = beginning.test(message) && (this.isBare || operationLogger.test(unit.text.slice(0, start)));
      if (!isCut) return undefined;
      const expected = 'expected `process :invoke|:ok|:fail|:info :operation value`';
      throw errorAt(unit, start, 'malformed-line', `${expected}, got ${JSON.stringify(message.slice(0, 80))}`);
    }
    const [, name = '', , word = '', , f = '', , rest = ''] = parts;
    const type = word.toLowerCase();
    const process = /^\d+$/.test(name) ? Number(name) : name.replace(/^:/, '');
    const event = { process, type: type as ParsedEvent['type'], f };
    if (typeof process === 'string') {
      if (type === 'invoke' && !/nemesis/i.test(process)) this.namedClients.add(process);
      // A name that has invoked nothing belongs to the nemesis, or begins a message.
      if (!this.namedClients.has(process)) return type === 'info' ? { ...event, value: rest } : undefined;
    }
    // Each test has its own store, so one order of the operations of several tests is meaningless.
    if (this.ended > 0) {
      const message = `expected the operations of one test, got more after the end of the first in line ${this.ended}; cut the log into one file for each`;
      throw errorAt(unit, start, 'several-tests', message);
    }
    this.hasOperation = true;
    const at = unit.text.length - rest.length;
    return type === 'fail' || type === 'info' ? parseFailedEvent(event, unit, at) : parseEventValue(event, unit, at);
  }
}

type Head = Pick<ParsedEvent, 'process' | 'type' | 'f'>;

/** Reads the value of a call or an answer. Only an answer may have more text, after a tab: an error that happened nevertheless. */
function parseEventValue(event: Head, unit: Unit, at: number): Fields {
  const found = new Edn(unit, at).first();
  const more = found === undefined ? '' : unit.text.slice(found.end);
  if (more.trim() !== '' && (event.type === 'invoke' || !more.startsWith('\t')))
    throw errorAt(unit, at, 'malformed-line', `expected one value, got ${unit.text.slice(at, at + 80)}`);
  mustBeReadable(found?.value, unit);
  return { ...event, value: asJson(found?.value) };
}

/** Jepsen prints errors without quotes, so any text may follow the value. */
function parseFailedEvent(event: Head, unit: Unit, at: number): Fields {
  const rest = unit.text.slice(at).trim();
  const found = firstIn(unit, at);
  if (found === undefined) return { ...event, value: null, ...(rest === '' ? {} : { error: rest }) };
  if (found.value instanceof Keyword) return { ...event, value: null, error: rest.slice(1) };
  const more = unit.text.slice(found.end).trim();
  const error = firstIn(unit, found.end);
  const isOne = error !== undefined && unit.text.slice(error.end).trim() === '';
  return { ...event, value: asJson(found.value), ...(more === '' ? {} : { error: isOne ? asText(error.value) : more }) };
}

function firstIn(unit: Unit, at: number): { readonly value: unknown; readonly end: number } | undefined {
  try {
    return new Edn(unit, at).first();
  } catch (error) {
    if (error instanceof ParseError) return undefined;
    throw error;
  }
}

/**
 * Reads `{:type :invoke, :f :read, :value nil, :process 0, :time 123, :index 0}`, Jepsen's operations, and Porcupine's with a `:key`.
 * Undefined for a comment.
 */
export function parseEdnRecord(unit: Unit): Fields | undefined {
  const [value, ...more] = new Edn(unit).all();
  // Commented out by `#_`.
  if (value === undefined) return undefined;
  if (more.length > 0) throw errorAt(unit, 0, 'malformed-edn', `expected one map, got ${unit.text.slice(0, 40)}`);
  if (!(value instanceof Map)) {
    const got = unit.text.slice(0, 40);
    throw errorAt(unit, 0, 'not-an-event', `expected a map with :process, :type and :f, got ${got}`);
  }
  // Without a prototype, so that a key called `__proto__` is a field like any other.
  const fields: Record<string, unknown> = Object.create(null);
  for (const [key, item] of value) {
    const name = asText(key);
    // Jepsen uses the index -1 for an operation that has no position in a history yet.
    if (name === 'index' && item === -1) continue;
    fields[name] = asJson(item);
  }
  const { process, type } = fields;
  if (process !== 'nemesis' && (type === 'invoke' || type === 'ok')) mustBeReadable(value.get('value'), unit);
  return fields;
}

/**
 * Whether the last line of a log, which has no newline, may have lost the end of its result: `12` cut to `1` looks complete. A bare
 * number or word counts as complete if it was written before, and no other written value begins with it.
 */
export function mayBeCut({ type, f, value }: Fields, unit: Unit, earlier: readonly ParsedEvent[]): boolean {
  if (type === 'invoke' || !earlier.some((event) => event.f === f)) return type !== 'invoke' || value === undefined;
  if (type !== 'ok') return false;
  if (value === undefined) return true;
  if (typeof value === 'object' || typeof value === 'boolean' || /["\s]$/.test(unit.text) || storing.has(f) || f === 'add') return false;
  const written = earlier.flatMap((event) => (event.type === 'invoke' && storing.has(event.f) ? event.value : []));
  const matches = written.filter((item) => typeof item !== 'object' && String(item).startsWith(String(value)));
  return matches.length === 0 || matches.some((item) => item !== value);
}

const storing: ReadonlySet<unknown> = new Set(['write', 'put', 'cas', 'enqueue', 'push']);

/** Such values cannot be compared: the same object may be printed with different addresses, and different objects may be printed alike. */
function mustBeReadable(value: unknown, unit: Unit): void {
  const found = unreadableIn(value);
  if (found === undefined) return;
  throw errorAtField(unit, 'value', 'bad-field', `expected value to be data that can be compared, got ${found.text.slice(0, 60)}`);
}
