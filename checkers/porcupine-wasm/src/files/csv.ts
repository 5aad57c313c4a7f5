/** Tables with a header row, and one event or one operation in each further row. Papa Parse splits them into cells. */
import { asJson, Edn } from '../formats/edn.ts';
import { mustFit, ParseError, type Unit } from '../formats/event.ts';
import { type FieldMap, type Fields, listed, plainName, type Role, roleOf, roles } from '../formats/fields.ts';
import { parseExactJson } from '../formats/json.ts';
import { normalizeEventType } from '../formats/operations.ts';
import { type RecordedHistory, type RecordOptions, RecordReader } from '../formats/records.ts';
import { loadModule } from './bytes.ts';
import { allAsText, asSpelled, Numerals, type Typed } from './numerals.ts';

const delimiters = [',', ';', '\t', '|'];
/** The header is searched in this many lines and characters, because a title may come before it. */
const headerLinesLimit = 20;
const headerCharactersLimit = 2 ** 16;
/** A history needs at least a process, a type and an operation. */
const leastColumns = 3;
const valueRoles: readonly (Role | undefined)[] = ['value', 'input', 'output', 'seen'];

interface Header {
  readonly line: number;
  readonly offset: number;
  readonly delimiter: string;
}

/** The line and the delimiter that yield the most known column names. Undefined if the text is not a table. */
export function findHeader(text: string, fields: FieldMap = {}): Header | undefined {
  let best: (Header & { readonly known: number }) | undefined;
  let offset = 0;
  for (const [i, line] of text.slice(0, headerCharactersLimit).split('\n', headerLinesLimit).entries()) {
    for (const delimiter of delimiters) {
      const names = line.split(delimiter).map((cell) => cell.trim().replace(/^"|"$/g, ''));
      const known = names.filter((name) => roleIn(fields, name) !== undefined).length;
      if (names.length >= leastColumns && !line.includes('{') && known > (best?.known ?? -1))
        best = { line: i + 1, offset, delimiter, known };
    }
    offset += line.length + 1;
  }
  return best;
}

/** `onRow` is called before each row, and may throw to stop reading. Throws ParseError. */
export function readCsv(whole: string, options: RecordOptions, onRow: (line: number) => void): RecordedHistory {
  const text = whole.replace(/\r{1,2}\n/g, '\n');
  const numerals = new Numerals();
  const asNumbers = readTable(text, options, onRow, numerals.add);
  const asText = (typed: Typed, why: string): RecordedHistory => {
    const history = readTable(text, options, onRow, typed);
    return { ...history, warnings: [`the values are compared as text, because ${why}`, ...history.warnings] };
  };
  if (numerals.areListedAsText) return asText(allAsText, 'lists hold them as strings');
  const { lossy, ambiguous = lossy, showsTypes } = numerals;
  if (lossy !== undefined && !showsTypes) return asText(asSpelled, `${lossy} would be the same number`);
  if (ambiguous === undefined) return asNumbers;
  const spelled = { history: readTable(text, options, onRow, asSpelled), cells: ambiguous };
  return { ...asNumbers, doubts: { ...asNumbers.doubts, spelled } };
}

function readTable(text: string, options: RecordOptions, onRow: (line: number) => void, typed: Typed): RecordedHistory {
  const header = findHeader(text, options.fields);
  if (header === undefined)
    throw new ParseError('malformed-csv', 'expected a header row such as process,type,f,key,value, separated by , ; | or tabs', 1, 1);
  const body = text.slice(header.offset);
  const reader = new RecordReader(options, 'other');
  let table: Table | undefined;
  let line = header.line;
  let from = 0;
  loadModule<typeof import('papaparse')>('#papaparse').parse<string[]>(body, {
    delimiter: header.delimiter,
    newline: '\n',
    // The fast mode splits the whole text at once.
    fastMode: false,
    step({ data: cells, errors: [error], meta: { cursor } }) {
      const unit = { text: body.slice(from, cursor), line, column: 1 };
      onRow(line);
      mustFit(unit.text.length, line);
      if (error !== undefined) throw new ParseError('malformed-csv', `expected a row of CSV: ${error.message}`, line, 1);
      for (let at = unit.text.indexOf('\n'); at !== -1; at = unit.text.indexOf('\n', at + 1)) line += 1;
      from = cursor;
      if (table === undefined) table = new Table(cells, options.fields ?? {}, unit.line, header.delimiter === ';');
      else if (table.isData(cells)) {
        reader.add(table.recordOf(cells, unit, typed), unit);
        for (const i of table.unnamed) if (cells[i]?.trim()) options.onField?.(`column-${i + 1}`, cells[i], undefined, unit.line);
      }
    },
  });
  const history = reader.end();
  if (text.slice(0, header.offset).trim() === '') return history;
  return { ...history, warnings: [`the text before the header in line ${header.line} was ignored`, ...history.warnings] };
}

function roleIn(fields: FieldMap, name: string): Role | undefined {
  return name === '' ? undefined : (roles.find((role) => fields[role] === name) ?? roleOf(name));
}

class Table {
  /** The positions of the columns without a name. */
  readonly unnamed: readonly number[];
  private readonly names: readonly string[];
  private readonly roles: readonly (Role | undefined)[];
  /** The names in their plain spelling, if the table is Faultline's own export. */
  private readonly exported: readonly string[] | undefined;
  /** Spreadsheets separate cells by semicolons where the comma is the decimal sign. */
  private readonly hasDecimalCommas: boolean;

  constructor(header: readonly string[], fields: FieldMap, line: number, hasDecimalCommas: boolean) {
    this.hasDecimalCommas = hasDecimalCommas;
    const names = header.map((name) => name.trim());
    this.names = names.slice(0, names.findLastIndex((name) => name !== '') + 1);
    this.unnamed = this.names.flatMap((name, i) => (name === '' ? [i] : []));
    this.roles = this.names.map((name) => roleIn(fields, name));
    const named = names.filter((name) => name !== '');
    if (named.some((name) => normalizeEventType(name) === 'invoke') && named.some((name) => /^\d+$/.test(name)))
      throw new ParseError('malformed-csv', `expected a header row such as process,type,f,key,value, got ${listed(named)}`, line, 1);
    if (new Set(named).size < named.length)
      throw new ParseError('malformed-csv', `expected a header row with different column names, got ${listed(named)}`, line, 1);
    const plain = this.names.map(plainName);
    this.exported = ['invokeindex', 'completeindex', 'process', 'f', 'input', 'output', 'outcome'].every((name) => plain.includes(name))
      ? plain
      : undefined;
    if (this.exported?.includes('windowms'))
      throw new ParseError('partial-history', 'expected a whole history, got the export of a time window; export the whole run', line, 1);
  }

  /** Joined files repeat their header. */
  isData(cells: readonly string[]): boolean {
    return cells.some((cell) => cell.trim() !== '') && this.names.some((name, i) => name !== cells[i]?.trim());
  }

  recordOf(cells: readonly string[], unit: Unit, typed: Typed): Fields {
    const { names, exported } = this;
    if (cells.length < names.length || cells.slice(names.length).some((cell) => cell.trim() !== '')) {
      const message = `expected ${names.length} cells, as in the header, got ${cells.length}; write empty cells too, and quote a cell that contains the separator`;
      throw new ParseError('malformed-csv', message, unit.line, 1);
    }
    if (exported !== undefined) return exportedRecord((name) => cells[exported.indexOf(name)] ?? '');
    const operation = cells[this.roles.indexOf('f')]?.trim().toLowerCase();
    const valueAt = (i: number): unknown => {
      const cell = (cells[i] ?? '').trim();
      const value = cellAs(this.roles[i], cell, this.hasDecimalCommas);
      return valueRoles.includes(this.roles[i]) ? typed(cell, value, `${i} ${operation}`) : value;
    };
    return Object.fromEntries(names.flatMap((name, i) => (name === '' ? [] : [[name, valueAt(i)]])));
  }
}

/** The export's event numbers give the exact order, which its rounded times do not. Texts may have a `'` that disarms formulas. */
function exportedRecord(cell: (name: string) => string): Fields {
  const text = (name: string): string | undefined => cell(name).replace(/^'/, '') || undefined;
  const json = (name: string): unknown => (cell(name).trim() === '' ? undefined : valueIn(cell(name).trim()));
  const type = normalizeEventType(cell('outcome'));
  return {
    call: json('invokeindex'),
    return: json('completeindex'),
    process: json('process'),
    type,
    f: text('f'),
    key: text('key') ?? '',
    node: text('node'),
    error: text('error')?.trim(),
    input: json('input'),
    [type === 'ok' ? 'output' : 'seen']: json('output'),
  };
}

/** Only times have decimal commas. Values are compared and not calculated with, and as numbers the texts `1,1` and `1,10` would be equal. */
function cellAs(role: Role | undefined, cell: string, hasDecimalCommas: boolean): unknown {
  const isTime = role === 'time' || role === 'call' || role === 'return';
  if (isTime && hasDecimalCommas && /^-?\d+,\d+(?:e[-+]?\d+)?$/i.test(cell)) return Number(cell.replace(',', '.'));
  if (role === 'value' || role === 'input' || role === 'output') return valueIn(cell);
  if (cell === '') return undefined;
  return role === 'key' || role === 'process' || role === 'node' || role === 'f' ? cell : valueIn(cell);
}

/** A cell holds JSON, an EDN vector or plain text. */
function valueIn(cell: string): unknown {
  if (/^(?:|null|NULL|nil|None|\\N)$/.test(cell)) return null;
  if (/^(?:true|false)$/i.test(cell)) return cell.toLowerCase() === 'true';
  if (!/^["[{\d-]/.test(cell)) return cell;
  try {
    return parseExactJson(cell);
  } catch {
    return cell.startsWith('[') ? vectorIn(cell) : cell;
  }
}

function vectorIn(cell: string): unknown {
  try {
    const values = new Edn({ text: cell, line: 1, column: 1 }).all();
    return values.length === 1 ? asJson(values[0]) : cell;
  } catch (error) {
    if (error instanceof ParseError) return cell;
    throw error;
  }
}
