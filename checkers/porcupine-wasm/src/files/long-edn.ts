/** Gives the maps of a long EDN file as lines of JSON to the readers that make no object for each event, or keep none. */
import { nothing, typeOk } from '../columns/columns.ts';
import { type ColumnHistory, ColumnReader } from '../columns/index.ts';
import { EdnRecords, sortSet } from '../formats/edn-records.ts';
import type { SetPlace } from '../formats/edn-to-json.ts';
import { ParseError, pairsWarning, tornEnd, type Unit } from '../formats/event.ts';
import { decidingEvents, isIndependent } from '../formats/independent.ts';
import { parseEdnRecord } from '../formats/jepsen-log.ts';
import { formatOf } from '../formats/reader.ts';
import type { RecordOptions } from '../formats/records.ts';
import type { ParsedEvent } from '../history.ts';
import { mustHaveMemory, regularFileBytes, textOf } from './bytes.ts';

/** The file needs the reader that knows every form, and that reports errors. */
export class NotPlain extends Error {}

/** The line is `bytes` from 0 to `length`, where a newline follows. They are valid during the call. */
type Take = (bytes: Buffer, length: number, line: number, setPlace: SetPlace) => void;

/** V8 frees strings of this length quickly, and keeps longer ones until its next full collection. */
const pieceBytes = 2 ** 16;
/** Pieces of the text between two looks at the heap. */
const piecesAtOnce = 256;

/** Undefined if the file is shorter than `leastBytes` or no EDN, or if the options need `readHistoryFile`. */
export function openLongEdn(path: string, options: RecordOptions & { readonly format?: string }, leastBytes: number): LongEdn | undefined {
  if (path === '-' || Object.keys(options.fields ?? {}).length > 0 || options.order === 'time' || regularFileBytes(path) < leastBytes)
    return undefined;
  const [start = ''] = textOf(path);
  const format = options.format ?? formatOf(start);
  if (format !== 'jepsen-edn' && format !== 'porcupine-kv') return undefined;
  return new LongEdn(path, format === 'jepsen-edn' ? 'jepsen' : 'porcupine', start);
}

export class LongEdn {
  readonly origin: 'jepsen' | 'porcupine';
  /** Whether lines tell the events apart. A vector may be one line. */
  readonly hasLines: boolean;
  private readonly path: string;
  private readonly start: string;

  constructor(path: string, origin: 'jepsen' | 'porcupine', start: string) {
    this.path = path;
    this.origin = origin;
    this.start = start;
    this.hasLines = start.trim().includes('\n');
  }

  /** Returns the warnings about the end of the file. Throws NotPlain and ParseError. */
  forEach(take: Take): string[] {
    const records = new EdnRecords();
    const { splitter, translator } = records;
    let buffer = Buffer.from(translator.bytes.buffer);
    let firstLine = 0;
    let lastLine = 0;
    let pieces = 0;
    const takeUnit = (unit: Unit): void => {
      firstLine ||= unit.line;
      lastLine = unit.line;
      if (!records.translates(unit)) {
        const line = Buffer.from(`${asJsonText(unit)}\n`);
        take(line, line.length - 1, unit.line, undefined);
        return;
      }
      if (buffer.length !== translator.bytes.length) buffer = Buffer.from(translator.bytes.buffer);
      take(buffer, translator.length, unit.line, translator.setPlace);
    };
    let deferred = '';
    for (const text of textOf(this.path, pieceBytes)) {
      pieces += 1;
      if (pieces % piecesAtOnce === 0) mustHaveMemory();
      deferred += text;
      // The splitter copies its open unit with each piece. Waiting until a long unit has doubled keeps that linear.
      if (deferred.length < splitter.openLength) continue;
      for (const unit of splitter.push(deferred)) takeUnit(unit);
      deferred = '';
    }
    for (const unit of splitter.push(deferred)) takeUnit(unit);
    const { warning, last } = splitter.end();
    if (last !== undefined) takeUnit(last);
    if (this.hasLines !== lastLine > firstLine) throw new NotPlain();
    return warning === undefined ? [] : [warning];
  }

  /** The first records, which may not be events. */
  firstRecords(): unknown[] {
    const records = new EdnRecords();
    const first: unknown[] = [];
    for (const unit of records.splitter.push(this.start)) if (first.push({ value: null, ...records.parse(unit) }) === decidingEvents) break;
    return first;
  }
}

/** JSON would change a number of a client that is infinite, or a rounded integer. */
function asJsonText(unit: Unit): string {
  const record = parseEdnRecord(unit);
  if (record === undefined) throw new NotPlain();
  return JSON.stringify(record, (_, value) => {
    if (typeof value === 'number' && !(Math.abs(value) <= Number.MAX_SAFE_INTEGER) && record['process'] !== 'nemesis') throw new NotPlain();
    return value;
  });
}

/** Undefined if the file has an error, or anything to doubt. */
export function readEdnColumns(edn: LongEdn, { independent, onField, onIgnored, onLayout }: RecordOptions): ColumnHistory | undefined {
  try {
    const isJepsen = edn.origin === 'jepsen';
    const hasPairs = isJepsen && (independent ?? isIndependent(edn.firstRecords() as ParsedEvent[], true));
    const reader = new ColumnReader(edn.origin, hasPairs);
    const remarks = edn.forEach((bytes, length, line, setPlace) => {
      reader.lineNumber = line - 1;
      const text = setPlace === undefined ? bytes : withSortedSet(bytes.toString('utf8', 0, length), setPlace);
      reader.line(text, 0, setPlace === undefined ? length : text.length);
    });
    const { history, isUnambiguous, furtherFields, fields } = reader.finish(false);
    if (!isUnambiguous) return undefined;
    for (const name of furtherFields) onField?.(name, undefined, undefined, 1);
    const warnings = [...remarks, ...history.warnings, ...(hasPairs && independent === undefined ? [pairsWarning] : [])];
    if (remarks.length > 0) onIgnored?.(tornEnd, reader.lineNumber + 1);
    const start = !isJepsen && isOfPorcupine(history) ? { init: '' } : {};
    onLayout?.({ fields, order: 'lines', ...start });
    return { ...history, warnings, ...start, isJepsen: true };
  } catch (error) {
    if (error instanceof NotPlain || error instanceof ParseError) return undefined;
    throw error;
  }
}

/** Columns hold no integer beyond 2^53. */
function withSortedSet(json: string, place: SetPlace): Buffer {
  if (/\d{16}/.test(json)) throw new NotPlain();
  const record = JSON.parse(json);
  sortSet(record, place);
  return Buffer.from(JSON.stringify(record));
}

/** The rule of the general reader: Porcupine's stores have only these operations, and never return nil. */
function isOfPorcupine({ columns: { process, type, f, functions, value } }: ColumnHistory): boolean {
  return process.every((client, event) => {
    const name = functions[f[event] as number];
    return client < 0 || name === 'put' || name === 'append' || (name === 'get' && (type[event] !== typeOk || value[event] !== nothing));
  });
}
