import { EdnForms } from './edn.ts';
import { EdnRecords } from './edn-records.ts';
import { Lines, ParseError, parseJson, type Splitter, tornEnd, tornLine, type Unit } from './event.ts';
import { type Fields, isFields, listed, type Role, roleOf } from './fields.ts';
import { isBareOperation, isJepsenLog, JepsenLog, mayBeCut } from './jepsen-log.ts';
import { parseExactJson } from './json.ts';
import { type RecordedHistory, type RecordOptions, RecordReader } from './records.ts';

export interface ParseOptions extends RecordOptions {
  /** Default: detected from the start of the text. */
  readonly format?: FormatName;
}

export interface ParsedHistory extends RecordedHistory {
  readonly format: FormatName;
}

/** How to read a format. */
interface FormatParser {
  readonly splitter: Splitter;
  /** Undefined for a unit without a record. */
  readonly parse: (unit: Unit) => unknown;
}

/** The parser for a text of this format that begins with `text`. */
function createFormatParser(format: FormatName, text: string): FormatParser {
  // The same number of characters as for detecting the format, however the text is split into pieces.
  const start = text.trimStart().slice(0, detectCharacters);
  switch (format) {
    case 'jsonl':
      return { splitter: isSpread.test(start) ? new EdnForms() : new Lines(), parse: (unit) => parseJson(unit, parseExactJson) };
    case 'jepsen-edn':
    case 'porcupine-kv': {
      const records = new EdnRecords();
      return { splitter: records.splitter, parse: (unit) => records.parse(unit) };
    }
    case 'jepsen-log': {
      const lines = start.split('\n');
      // No log begins with an operation, and errors in a history.txt may contain text that looks like a log line.
      const isBare = isBareOperation(lines[0] ?? '') || (lines.some(isBareOperation) && !lines.some(isJepsenLog));
      const log = new JepsenLog(isBare);
      return { splitter: new Lines(), parse: (unit) => log.parse(unit) };
    }
    default:
      return format satisfies never;
  }
}

/** JSON that is not one object per line: an array of objects, or objects over several lines. */
const isSpread = /^(?:\[|\{\s*\n|\{[^\n]*[[{,:][ \t\r]*\n\s*\S)/;

interface Reading {
  readonly format: FormatName;
  readonly parser: FormatParser;
  readonly records: RecordReader;
}

/** Codes of errors for texts that are not JSON or EDN: a last line with such an error is incomplete. */
const unreadable: ReadonlySet<string> = new Set(['malformed-json', 'malformed-edn', 'malformed-line']);

/** After this many blanks, the format is chosen without waiting for more text. */
const blankStartLimit = 2 ** 20;
const longUnitCharacters = 2 ** 20;

const origins = { jsonl: 'other', 'jepsen-edn': 'jepsen', 'jepsen-log': 'jepsen', 'porcupine-kv': 'porcupine' } as const;

/** Reads a history in pieces, so that a large file need not fit into one string. `push` and `end` throw ParseError. */
export class HistoryReader {
  private readonly notes: string[] = [];
  private reading: Reading | undefined;
  private start = '';
  /** Characters that were split since the last complete unit, and those that wait to be split. */
  private openLength = 0;
  private deferred = '';
  private ignored: { count: number; readonly first: number } | undefined;
  private readonly options: ParseOptions;

  constructor(options: ParseOptions = {}) {
    this.options = options;
  }

  push(chunk: string): void {
    if (this.reading !== undefined) {
      this.deferred += chunk;
      // A splitter copies its open unit with each chunk. Waiting until a long unit has doubled keeps that linear.
      if (this.openLength < longUnitCharacters || this.deferred.length >= this.openLength) this.readDeferred();
      return;
    }
    this.start += chunk;
    if (this.start.trimStart().length < detectCharacters && this.start.length < blankStartLimit) return;
    this.begin();
  }

  end(): ParsedHistory {
    const reading = this.reading ?? this.begin();
    this.readDeferred();
    const { format, parser } = reading;
    const { warning, last } = parser.splitter.end();
    const torn = last === undefined || this.readLast(last, reading) ? warning : tornLine(last.line);
    const history = reading.records.end();
    if (torn !== undefined) this.options.onIgnored?.(tornEnd, last?.line ?? (history.lines.at(-1) ?? 0) + 1);
    const warnings = [...(torn === undefined ? [] : [torn]), ...this.ignoredLines(), ...this.notes, ...history.warnings];
    if (torn === undefined || format !== 'jepsen-log' || !/:ok\s/i.test(last?.text ?? '')) return { ...history, format, warnings };
    const incomplete = `the result in line ${last?.line} may be cut off and was not checked; if the line is complete, end it with a newline`;
    return { ...history, format, warnings, doubts: { ...history.doubts, incomplete } };
  }

  private begin(): Reading {
    // A byte order mark is not part of the text.
    const text = this.start.replace(/^\ufeff/, '');
    this.start = '';
    const format = this.options.format ?? detect(text);
    this.reading = { format, parser: createFormatParser(format, text), records: new RecordReader(this.options, origins[format]) };
    this.read(text);
    return this.reading;
  }

  private readDeferred(): void {
    const text = this.deferred;
    this.deferred = '';
    if (text !== '') this.read(text);
  }

  private read(chunk: string): void {
    if (this.reading === undefined) return;
    const { parser } = this.reading;
    this.openLength += chunk.length;
    for (const unit of parser.splitter.push(chunk)) {
      this.openLength = 0;
      this.take(unit, parser.parse(unit), this.reading);
    }
  }

  /** Whether a last unit without a newline is complete. If it is, it is read, or rejected, like any other. */
  private readLast(unit: Unit, reading: Reading): boolean {
    const { format, parser, records } = reading;
    let parsed: unknown;
    try {
      parsed = parser.parse(unit);
    } catch (error) {
      if (error instanceof ParseError && unreadable.has(error.code)) return false;
      throw error;
    }
    if (format === 'jepsen-log' && isFields(parsed) && mayBeCut(parsed, unit, records.events)) return false;
    this.take(unit, parsed, reading);
    return true;
  }

  private take(unit: Unit, parsed: unknown, { records }: Reading): void {
    if (parsed === undefined) {
      this.ignored = { first: this.ignored?.first ?? unit.line, count: (this.ignored?.count ?? 0) + 1 };
      return;
    }
    const wrapped = records.events.length === 0 && isFields(parsed) ? wrappedRecords(parsed, unit) : undefined;
    if (wrapped === undefined) return records.add(parsed, unit);
    const { name, items, others } = wrapped;
    if (others.length > 0) this.notes.push(`the history is read from ${listed([name])}; the fields ${listed(others)} are ignored`);
    for (const other of others) this.options.onField?.(other, (parsed as Fields)[other], undefined, unit.line);
    const units = unitsOfArray(unit, name, items.length);
    for (const [i, item] of items.entries()) records.add(item, units[i] ?? unit);
  }

  private ignoredLines(): string[] {
    if (this.ignored === undefined) return [];
    const { count, first } = this.ignored;
    return [
      `${count} ${count === 1 ? 'line without an operation was' : 'lines without an operation were'} ignored, the first is line ${first}`,
    ];
  }
}

/** The array of records in a document such as `{"test": "a", "history": [...]}`. Undefined if the object is itself a record. */
function wrappedRecords(document: Fields, unit: Unit): { name: string; items: readonly unknown[]; others: string[] } | undefined {
  const names = Object.keys(document);
  const has = (...roles: Role[]): boolean => names.some((name) => roles.some((role) => roleOf(name) === role));
  const arrays = names.filter((name) => Array.isArray(document[name]) && isFields(document[name][0] ?? (isUsual(name) ? {} : null)));
  const usual = arrays.filter(isUsual);
  // A document may name the `command` or the `method` of its test.
  if (has('f', 'input') && (usual.length === 0 || has('process', 'call'))) return undefined;
  const [name, ...more] = usual.length > 0 ? usual : arrays;
  if (name === undefined) {
    const outer = names.find((each) => isFields(document[each]) && Object.keys(document[each]).some(isUsual));
    if (outer === undefined || has('process')) return undefined;
    const expected = 'expected the array of records at the top level or in one of its fields';
    throw new ParseError('not-an-event', `${expected}, got it inside ${listed([outer])}; extract it, as with jq`, unit.line, unit.column);
  }
  if (more.length === 0) return { name, items: document[name] as unknown[], others: names.filter((other) => other !== name) };
  const message = `expected one array of records, got ${listed([name, ...more])}; put all records into one array called "history"`;
  throw new ParseError('ambiguous-field', message, unit.line, unit.column);
}

function isUsual(name: string): boolean {
  return /^(?:history|events|operations|ops)$/i.test(name);
}

/** The positions of an array's items within a document, as far as they can be found. They serve only for messages. */
function unitsOfArray({ text, line }: Unit, name: string, count: number): Unit[] {
  const found = /^[\w -]{1,100}$/.test(name) ? new RegExp(`(?:"${name}"\\s*:|:${name})\\s*(?=[[(])`).exec(text) : null;
  if (found === null) return [];
  const offset = found.index + found[0].length;
  const linesBefore = line + text.slice(0, offset).split('\n').length - 2;
  const units: Unit[] = [];
  try {
    for (const unit of new EdnForms().push(text.slice(offset))) if (units.push({ ...unit, line: unit.line + linesBefore }) === count) break;
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
  }
  return units;
}

/** Reads a complete history. */
export function parseHistory(text: string, options: ParseOptions = {}): ParsedHistory {
  const reader = new HistoryReader(options);
  reader.push(text);
  return reader.end();
}

export const formats = ['jsonl', 'jepsen-edn', 'jepsen-log', 'porcupine-kv'] as const;
export type FormatName = (typeof formats)[number];

/** Number of characters used to detect the format. */
export const detectCharacters = 4096;

/** An object with a string and a colon, which EDN does not have, or a start too short to decide. */
const json = /^(?:\[\s*){0,2}\{\s*(?:$|\}|'[^']*'\s*:|"(?:[^"\\]|\\.)*(?:$|"\s*(?:$|:)))/;
const ednMap = /^(?:[[(]\s*|#[^\s{#]*\s*|;[^\n]*\n\s*)*\{/;
const nothingYet = /^(?:;[^\n]*(?:\n\s*|$))*[[(]?\s*[\])]?\s*$/;

/** Undefined if the text begins like none of the formats. */
export function formatOf(text: string): FormatName | undefined {
  const first = text.trimStart().slice(0, detectCharacters);
  if (first === '' || json.test(first)) return 'jsonl';
  // Both formats are maps; Jepsen has no :key, and Porcupine has it in each line.
  if (/^\{\s*:[^\n]*:key\s/.test(first)) return 'porcupine-kv';
  if (ednMap.test(first) || nothingYet.test(first)) return 'jepsen-edn';
  // A log may begin with the output of another program.
  if (first.split('\n').some((line) => isJepsenLog(line) || isBareOperation(line))) return 'jepsen-log';
  return undefined;
}

export function detect(text: string): FormatName {
  const format = formatOf(text);
  if (format !== undefined) return format;
  const expected = 'expected JSON objects, EDN maps, a CSV file with a header row, or the operation lines of a jepsen.log or history.txt';
  const start = JSON.stringify(text.trimStart().slice(0, 40));
  throw new ParseError('unknown-format', `${expected}, got ${start}; name the format if it is one of ${formats.join(', ')}`, 1, 1);
}
