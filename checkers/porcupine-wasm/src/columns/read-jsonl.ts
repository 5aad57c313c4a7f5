import { identity } from '../canonical.ts';
import { isRefusable, mayReportFailure, reportsFailure } from '../formats/answers.ts';
import {
  errorAtField,
  isReadOfKey,
  isWrite,
  mustBeShallow,
  mustFit,
  ParseError,
  parseJson,
  parseJsonLine,
  SequenceRules,
  TimeOrder,
  tornLine,
  type Unit,
  unitAt,
  valueAfterCall,
} from '../formats/event.ts';
import {
  type FieldMap,
  type Fields,
  isFields,
  isMetadata,
  isStandardName,
  isSuccessFlag,
  mayBeResult,
  mayBeTime,
  missingField,
  roleOf,
} from '../formats/fields.ts';
import { splitKeyAndValue } from '../formats/independent.ts';
import type { ParsedEvent } from '../formats/index.ts';
import { needsValue } from '../formats/operations.ts';
import { hasOnlySmallSteps } from '../formats/times.ts';
import type { HistoryEvent } from '../history.ts';
import { type Columns, eventTypes, nothing, StringTable, typeFail, typeInvoke, typeOk } from './columns.ts';
import { absent, LineScanner, Utf8Check } from './scan-line.ts';

/** Number of different operations in one history, because their column has bytes. */
const functionsLimit = 256;
const newline = 10;
const carriageReturn = 13;

/**
 * Reads a history of JSON lines, given in pieces, into columns: for files too long to be a million objects. Only the standard form is
 * read: the standard field names, numbered clients, keys as strings. Throws ParseError for others, and for bytes that are not UTF-8, because
 * replacing them could make two different values equal. `error` is kept for failures only, where it may matter; unknown fields are ignored.
 */
export function readJsonlColumns(chunks: Iterable<Uint8Array>): ColumnHistory {
  return scanJsonl(chunks).history;
}

interface Scanned {
  readonly history: ColumnHistory;
  /** Whether `parseHistory` would find the same events, and nothing to doubt. */
  readonly isUnambiguous: boolean;
  /** The fields of clients' events that have no role. */
  readonly furtherFields: readonly string[];
  /** As in `HistoryLayout`. */
  readonly fields: FieldMap;
  readonly isTorn: boolean;
}

export function scanJsonl(chunks: Iterable<Uint8Array>): Scanned {
  const reader = new ColumnReader();
  const utf8 = new Utf8Check();
  // The pieces of a line that continues in the next chunk. Only such lines are copied.
  let pieces: Uint8Array[] = [];
  let piecesBytes = 0;
  for (const chunk of chunks) {
    // A plain view: the `slice` of a Buffer would not copy.
    const bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
    if (!utf8.allows(bytes)) throw notUtf8(joined([...pieces, bytes]), reader.lineNumber + 1);
    let from = bytes.indexOf(newline) + 1;
    if (from > 0) {
      readLines(reader, joined([...pieces, bytes.subarray(0, from)]), 0);
      from = readLines(reader, bytes, from);
      pieces = [];
      piecesBytes = 0;
    }
    pieces.push(bytes.slice(from));
    piecesBytes += bytes.length - from;
    mustFit(piecesBytes, reader.lineNumber + 1);
  }
  const rest = joined(pieces);
  if (!utf8.ends()) throw notUtf8(rest, reader.lineNumber + 1);
  return reader.finish(rest.length > 0 && !reader.readLast(rest));
}

/** Reads the complete lines from `start`, and returns the offset after them. */
function readLines(reader: ColumnReader, bytes: Uint8Array, start: number): number {
  let from = start;
  for (let end = bytes.indexOf(newline, from); end !== -1; end = bytes.indexOf(newline, from)) {
    reader.line(bytes, from, end > from && bytes[end - 1] === carriageReturn ? end - 1 : end);
    from = end + 1;
  }
  return from;
}

function joined(pieces: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}

/** An error at the first line that is not UTF-8; `bytes` begin at the start of a line. */
function notUtf8(bytes: Uint8Array, firstLine: number): ParseError {
  let line = firstLine;
  for (let from = 0; from <= bytes.length; line += 1) {
    const found = bytes.indexOf(newline, from);
    const end = found === -1 ? bytes.length : found;
    const check = new Utf8Check();
    if (!check.allows(bytes.subarray(from, end)) || !check.ends() || found === -1) break;
    from = end + 1;
  }
  return new ParseError('not-utf8', 'expected a history in UTF-8, got bytes that are none', line, 1);
}

/** Checks the rule of SequenceRules that a write has its value in its call. Writes of null are rare, so this costs almost nothing. */
function mustWriteInCalls({ process, type, f, functions, value, values }: Columns, lines: Int32Array): void {
  const writes = functions.map(isWrite);
  const open = new Set<number>();
  for (let event = 0; event < value.length; event += 1) {
    const who = process[event] as number;
    const written = value[event] as number;
    if (type[event] === typeInvoke) {
      if (written === nothing && who >= 0 && writes[f[event] as number] === true) open.add(who);
    } else if (open.size > 0 && open.delete(who) && type[event] === typeOk && written !== nothing) {
      const answer = values === undefined ? written : values[written];
      if (typeof answer !== 'object') throw new ParseError('value-after-call', valueAfterCall(answer), lines[event] ?? 1, 1);
    }
  }
}

/** Whether all calls have a key or none. `irregular`: some have, or a completion has another key, or a cas does not repeat its argument. */
function keysOfCalls({ process, type, f, functions, key, keys = [], value }: Columns): 'all' | 'none' | 'irregular' {
  const noKey = keys.indexOf('');
  const cas = functions.indexOf('cas');
  if (key === undefined || (keys.length === 1 && cas === -1)) return noKey === -1 ? 'all' : 'none';
  const calls: number[] = [];
  let keyed = false;
  let keyless = false;
  for (let event = 0; event < process.length; event += 1) {
    const who = process[event] as number;
    if (who < 0) continue;
    if (type[event] === typeInvoke) {
      calls[who] = event;
      if (key[event] === noKey) keyless = true;
      else keyed = true;
    } else if (type[event] === typeOk) {
      const call = calls[who] as number;
      if (key[event] !== key[call] && key[event] !== noKey) return 'irregular';
      if (f[event] === cas && value[event] !== value[call] && value[event] !== nothing) return 'irregular';
    }
  }
  return keyed ? (keyless ? 'irregular' : 'all') : 'none';
}

function readsOnlyNull({ type, f, functions, value }: Columns): boolean {
  const isRead = functions.map((name) => needsValue('ok', name));
  let hasRead = false;
  for (let event = 0; event < type.length; event += 1) {
    if (type[event] !== typeOk || isRead[f[event] as number] !== true) continue;
    if (value[event] !== nothing) return false;
    hasRead = true;
  }
  return hasRead;
}

/** Takes one line after the other. Its methods throw ParseError. */
export class ColumnReader {
  private readonly builder = new ColumnBuilder();
  private readonly scanner = new LineScanner(this.builder.functions, this.builder.keys, this.builder.strings, this.builder.nodes);
  private readonly open = new OpenCalls();
  private readonly times = new TimeOrder();
  private readonly decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  /** For each operation, whether its invoke (bit 0) or its ok (bit 1) has been without a value. */
  private readonly valueless = new Uint8Array(functionsLimit);
  /** Positions in the scanner's `otherFields`. */
  private readonly fieldsOfClients = new Set<number>();
  private hasUnclearResult = false;
  private readonly isJepsen: boolean;
  private readonly isEdn: boolean;
  lineNumber = 0;

  /** `origin`: that of lines which were EDN. Jepsen's are one log, although they may lack indexes. `hasPairs`: values are `[key, value]`. */
  constructor(origin?: 'jepsen' | 'porcupine', hasPairs = false) {
    this.isEdn = origin !== undefined;
    this.isJepsen = origin === 'jepsen';
    this.scanner.hasPairs = hasPairs;
  }

  line(bytes: Uint8Array, from: number, to: number): void {
    this.lineNumber += 1;
    const { scanner, builder, lineNumber } = this;
    mustFit(to - from, lineNumber);
    if (!scanner.scan(bytes, from, to)) {
      this.parsed(this.decoder.decode(bytes.subarray(from, to)));
      return;
    }
    const { process, type, f, key, time, index, node } = scanner;
    if (f >= functionsLimit || !this.open.allows(process, type === typeInvoke, f, lineNumber, index)) {
      this.parsed(this.decoder.decode(bytes.subarray(from, to)));
      return;
    }
    if (time !== absent) this.times.add(time, lineNumber);
    builder.add(process, type, f, key === absent ? builder.keys.of('') : key, time === absent ? undefined : time, lineNumber);
    builder.setOrigin(node, index);
    for (let i = 0; i < scanner.othersOfLine.length; i += 1) this.fieldsOfClients.add(scanner.othersOfLine[i] as number);
    if (!scanner.hasValue) this.noteValueless(f, type);
    if (scanner.valueIsString) builder.setString(scanner.value);
    else builder.setNumber(scanner.value);
  }

  /** Whether a last line without a newline is complete: it is if it is valid JSON, because no part of a JSON object is. */
  readLast(bytes: Uint8Array): boolean {
    try {
      this.line(bytes, 0, bytes.length);
      return true;
    } catch (error) {
      if (error instanceof ParseError && error.code === 'malformed-json') return false;
      throw error;
    }
  }

  /** `isTorn`: the last line was incomplete. */
  finish(isTorn: boolean): Scanned {
    const built = this.builder.finish();
    mustWriteInCalls(built.columns, built.lines);
    const warnings = [...(isTorn ? [tornLine(this.lineNumber)] : []), ...this.times.warnings];
    const history = { ...built, warnings };
    const furtherFields = this.scanner.otherFields.strings.filter((name, i) => this.fieldsOfClients.has(i) && roleOf(name) !== 'final');
    return { history, isUnambiguous: this.isUnambiguous(history.columns), furtherFields, fields: this.fieldsOf(built.columns), isTorn };
  }

  private fieldsOf({ keys = [], time }: Columns): FieldMap {
    const final = this.scanner.otherFields.strings.find((name) => roleOf(name) === 'final');
    return {
      process: 'process',
      type: 'type',
      f: 'f',
      value: 'value',
      ...(keys.some((key) => key !== '') && !this.scanner.hasPairs ? { key: 'key' } : {}),
      ...(time === undefined ? {} : { time: 'time' }),
      ...(final === undefined ? {} : { final }),
    };
  }

  private noteValueless(f: number, type: number): void {
    this.valueless[f] = (this.valueless[f] as number) | (1 << type);
  }

  private isUnambiguous(columns: Columns): boolean {
    const { process, functions, time } = columns;
    const lacksValue = (name: string, f: number): boolean =>
      eventTypes.some((type, bit) => ((this.valueless[f] as number) >> bit) & 1 && needsValue(type, name));
    if (this.hasUnclearResult || functions.some(lacksValue) || (this.scanner.hasNumberKey && this.scanner.hasStringKey)) return false;
    if (
      this.times.decreases &&
      !((this.builder.everyIndex || this.isJepsen) && time !== undefined && hasOnlySmallSteps(time, (event) => process[event] as number))
    )
      return false;
    if (this.scanner.otherFields.strings.some(mayBeResult) && readsOnlyNull(columns)) return false;
    const keys = keysOfCalls(columns);
    const matters = (name: string): boolean => {
      const role = roleOf(name);
      if (role === 'final') return false;
      if ((time === undefined && mayBeTime(name)) || mayReportFailure(name, this.isJepsen)) return true;
      if (role === undefined) return isSuccessFlag(name) || (keys === 'none' && !isMetadata(name));
      if (role === 'type' && functions.some(isRefusable)) return true;
      // The standard name wins over another spelling, and every line has these.
      return role !== 'process' && role !== 'type' && role !== 'f' && (role !== 'time' || time === undefined);
    };
    return keys !== 'irregular' && !this.scanner.otherFields.strings.some(matters);
  }

  /** An error in EDN may be any value. */
  private inStandardForm(given: Fields, unit: Unit): Fields {
    const { process, type, f, key, value, error } = given;
    const isText = typeof (error ?? '') === 'string';
    const record = isText || !this.isEdn ? given : { ...given, error: JSON.stringify(mustBeShallow(error, 'error', unit)) };
    if (!this.scanner.hasPairs || typeof process !== 'number') return record;
    const [name, item = null] = splitKeyAndValue({ f: String(f), value }) ?? [];
    if (key === undefined && name === undefined && (type === 'fail' || type === 'info')) return record;
    if (key !== undefined || (typeof name !== 'string' && !Number.isSafeInteger(name)))
      throw errorAtField(unit, 'value', 'not-a-tuple', 'expected a pair [key value] with a string or an integer as its key');
    this.scanner[typeof name === 'string' ? 'hasStringKey' : 'hasNumberKey'] = true;
    return { ...record, key: String(name), value: item };
  }

  /** Reads a line with the JSON parser, for lines that are rare or wrong. */
  private parsed(line: string): void {
    const { builder, lineNumber } = this;
    // A byte order mark is not part of the text.
    const text = lineNumber === 1 ? line.replace(/^\ufeff/, '') : line;
    if (text.trim() === '') return;
    const unit = { text, line: lineNumber, column: 1 };
    const record = parseJson(unit) as Fields;
    if (isFields(record) && record['f'] === undefined) throw missingField('f', 'f in every record', record, unit);
    const event = parseJsonLine(unit, isFields(record) ? this.inStandardForm(record, unit) : record);
    if (isReadOfKey(event))
      throw errorAtField(unit, 'value', 'independent-pairs', 'expected no pairs [key value]: parseHistory reads histories that have them');
    const f = builder.functions.of(event.f);
    if (f >= functionsLimit) {
      throw new ParseError(
        'too-many-functions',
        `expected at most ${functionsLimit} different f, got one more: '${event.f}'`,
        lineNumber,
        1,
      );
    }
    const { process, type, time, index } = event;
    if (typeof process === 'number' && process > 0x7fffffff) {
      throw new ParseError('bad-field', `expected process to be below ${2 ** 31}, got ${process}`, lineNumber, 1);
    }
    const who = typeof process === 'number' ? process : absent;
    if (!this.open.allows(who, type === 'invoke', f, lineNumber, index ?? absent)) {
      this.open.throwError(event, unit, builder.functions.strings);
    }
    this.times.addField(record['time'], lineNumber);
    builder.add(who, eventTypes.indexOf(type), f, builder.keys.of(event.key ?? ''), time, lineNumber);
    builder.setOrigin(event.node === undefined ? absent : builder.nodes.of(event.node), index ?? absent);
    if (who === absent) return;
    builder.setValue(event.value);
    if (record['value'] === undefined) this.noteValueless(f, eventTypes.indexOf(type));
    if (event.value === false && type === 'ok' && !needsValue(type, event.f)) this.hasUnclearResult = true;
    if (type === 'ok' && isRefusable(event.f) && (event.error ?? '') !== '') this.hasUnclearResult = true;
    if (type === 'ok' && reportsFailure('error', event.error, this.isJepsen)) this.hasUnclearResult = true;
    if (type === 'ok' && event.seen !== undefined) this.scanner.otherFields.of('seen');
    for (const name in record) if (!isStandardName(name)) this.fieldsOfClients.add(this.scanner.otherFields.of(name));
    if (eventTypes[typeFail] !== type || (event.error === undefined && event.seen === undefined)) return;
    builder.setExtras({
      ...(event.error === undefined ? {} : { error: event.error }),
      ...(event.seen === undefined ? {} : { seen: event.seen }),
    });
  }
}

const firstCapacity = 1 << 12;
const none = -1;

/** A history read from a file, as columns, with the lines, nodes and indexes of its events. */
export interface ColumnHistory {
  readonly columns: Columns;
  /** The line of each event, from 1. */
  readonly lines: Int32Array;
  /** The node of each event, as an index into `names`, or -1. Absent if no event has a node. */
  readonly nodes?: { readonly of: Int32Array; readonly names: readonly string[] };
  /** The `index` field of each event. Absent if every index equals the event's position, or if some events have none. */
  readonly indexes?: Float64Array;
  readonly warnings: readonly string[];
  /** The initial value of every key, if the format defines it. */
  readonly init?: unknown;
  /** The file is EDN, so Jepsen's conventions apply. */
  readonly isJepsen?: boolean;
}

/** Columns that grow event by event. Values are stored as numbers until one is not a number; then all become indexes into a table. */
class ColumnBuilder {
  length = 0;
  readonly functions: StringTable = new StringTable();
  readonly keys: StringTable = new StringTable();
  /** Strings among the values, by the numbers that `setString` takes. */
  readonly strings: StringTable = new StringTable();
  readonly nodes: StringTable = new StringTable();
  private process = new Int32Array(firstCapacity);
  private type = new Uint8Array(firstCapacity);
  private f = new Uint8Array(firstCapacity);
  private key = new Int32Array(firstCapacity);
  private value = new Int32Array(firstCapacity);
  private time = new Float64Array(firstCapacity);
  private line = new Int32Array(firstCapacity);
  private everyTime = true;
  /** Created at the first event that has a node, or whose index is not its position. */
  private node: Int32Array | undefined;
  private index: Float64Array | undefined;
  everyIndex = true;
  private readonly extras = new Map<number, Pick<HistoryEvent, 'error' | 'seen'>>();
  private values: unknown[] | undefined;
  private readonly positions = new Map<unknown, number>();
  private readonly stringPositions: number[] = [];

  /** Adds an entry for one more event; its value is null until it is set. `time` may be undefined. */
  add(process: number, type: number, f: number, key: number, time: number | undefined, line: number): void {
    if (this.length === this.process.length) this.grow();
    const at = this.length;
    this.length += 1;
    this.process[at] = process;
    this.type[at] = type;
    this.f[at] = f;
    this.key[at] = key;
    this.value[at] = nothing;
    this.line[at] = line;
    if (time === undefined) this.everyTime = false;
    else this.time[at] = time;
  }

  /** Sets the event's node, an index into `nodes`, and its `index` field; each is -1 if absent. */
  setOrigin(node: number, index: number): void {
    const at = this.length - 1;
    if (node !== none) this.node ??= new Int32Array(this.process.length).fill(none);
    if (this.node !== undefined) this.node[at] = node;
    if (index === none) this.everyIndex = false;
    else if (index !== at && this.index === undefined) this.index = new Float64Array(this.process.length).map((_, position) => position);
    if (this.index !== undefined) this.index[at] = index;
  }

  /** An integer of 32 bits, or `nothing`. */
  setNumber(value: number): void {
    this.value[this.length - 1] = this.values === undefined || value === nothing ? value : this.positionOf(value);
  }

  setString(string: number): void {
    this.useTable();
    let position = this.stringPositions[string];
    if (position === undefined) {
      position = this.positionOf(this.strings.strings[string]);
      this.stringPositions[string] = position;
    }
    this.value[this.length - 1] = position;
  }

  setValue(value: unknown): void {
    if (value === null || value === undefined) return;
    if (typeof value === 'number' && value === (value | 0) && value !== nothing) {
      this.setNumber(value | 0);
      return;
    }
    this.useTable();
    this.value[this.length - 1] = this.positionOf(value);
  }

  setExtras(extras: Pick<HistoryEvent, 'error' | 'seen'>): void {
    this.extras.set(this.length - 1, extras);
  }

  finish(): Omit<Scanned['history'], 'warnings'> {
    const { length, values, extras, node, index } = this;
    const columns = {
      process: this.process.subarray(0, length),
      type: this.type.subarray(0, length),
      f: this.f.subarray(0, length),
      functions: this.functions.strings,
      key: this.key.subarray(0, length),
      keys: this.keys.strings,
      value: this.value.subarray(0, length),
      ...(values === undefined ? {} : { values }),
      ...(this.everyTime && length > 0 ? { time: this.time.subarray(0, length) } : {}),
      ...(extras.size === 0 ? {} : { extras }),
    };
    return {
      columns,
      lines: this.line.subarray(0, length),
      ...(node === undefined ? {} : { nodes: { of: node.subarray(0, length), names: this.nodes.strings } }),
      ...(index === undefined || !this.everyIndex ? {} : { indexes: index.subarray(0, length) }),
    };
  }

  private useTable(): void {
    if (this.values !== undefined) return;
    this.values = [];
    for (let event = 0; event < this.length; event += 1) {
      const value = this.value[event] as number;
      if (value !== nothing) this.value[event] = this.positionOf(value);
    }
  }

  private positionOf(value: unknown): number {
    const key = identity(value);
    const known = this.positions.get(key);
    if (known !== undefined) return known;
    const values = this.values ?? [];
    const position = values.push(value) - 1;
    this.positions.set(key, position);
    return position;
  }

  private grow(): void {
    const capacity = this.length * 2;
    this.process = larger(this.process, new Int32Array(capacity));
    this.type = larger(this.type, new Uint8Array(capacity));
    this.f = larger(this.f, new Uint8Array(capacity));
    this.key = larger(this.key, new Int32Array(capacity));
    this.value = larger(this.value, new Int32Array(capacity));
    this.time = larger(this.time, new Float64Array(capacity));
    this.line = larger(this.line, new Int32Array(capacity));
    if (this.node !== undefined) this.node = larger(this.node, new Int32Array(capacity));
    if (this.index !== undefined) this.index = larger(this.index, new Float64Array(capacity));
  }
}

function larger<Column extends { set(from: Column): void }>(from: Column, to: Column): Column {
  to.set(from);
  return to;
}

/** Process numbers below this have a position in an array; higher ones need a slower map. */
const positionsLimit = 1 << 20;

/** The rules of SequenceRules, stored as numbers: the open call of each process, and the last index. */
class OpenCalls {
  /** Line and operation of the open call of each process; line 0 for none. */
  private lines = new Int32Array(1 << 10);
  private functions = new Uint8Array(1 << 10);
  private readonly far = new Map<number, { readonly line: number; readonly f: number }>();
  private lastIndex = absent;

  /** Adds the event. Returns false, and adds nothing, if it breaks a rule. A negative process has no calls; -1 means no index. */
  allows(process: number, isInvoke: boolean, f: number, line: number, index: number): boolean {
    if (index !== absent && index <= this.lastIndex) return false;
    if (process >= 0) {
      const openLine = this.openLine(process);
      if (isInvoke ? openLine > 0 : openLine === 0 || this.openFunction(process) !== f) return false;
      this.set(process, isInvoke ? line : 0, f);
    }
    if (index !== absent) this.lastIndex = index;
    return true;
  }

  /** Throws the ParseError of an event that `allows` rejected. */
  throwError(event: ParsedEvent, unit: Unit, names: readonly string[]): never {
    const rules = new SequenceRules();
    const process = typeof event.process === 'number' ? event.process : absent;
    const openLine = process < 0 ? 0 : this.openLine(process);
    if (openLine > 0) rules.check({ process, type: 'invoke', f: names[this.openFunction(process)] ?? '', value: null }, unitAt(openLine));
    const before: ParsedEvent = {
      process: '',
      type: 'info',
      f: '',
      value: null,
      ...(this.lastIndex === absent ? {} : { index: this.lastIndex }),
    };
    rules.check(before, unitAt(0));
    rules.check(event, unit);
    throw new Error(`porcupine-wasm: the rules of sequence disagree on line ${unit.line}`);
  }

  private openLine(process: number): number {
    return process < positionsLimit ? (this.lines[process] ?? 0) : (this.far.get(process)?.line ?? 0);
  }

  private openFunction(process: number): number {
    return process < positionsLimit ? (this.functions[process] ?? 0) : (this.far.get(process)?.f ?? 0);
  }

  private set(process: number, line: number, f: number): void {
    if (process >= positionsLimit) {
      if (line === 0) this.far.delete(process);
      else this.far.set(process, { line, f });
      return;
    }
    if (process >= this.lines.length) {
      const lines = new Int32Array(positionsLimit);
      lines.set(this.lines);
      this.lines = lines;
      const functions = new Uint8Array(positionsLimit);
      functions.set(this.functions);
      this.functions = functions;
    }
    this.lines[process] = line;
    this.functions[process] = f;
  }
}
