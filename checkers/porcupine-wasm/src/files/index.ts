/**
 * `porcupine-wasm/files`: reads history files in Node, for both command lines and for Faultline's `check()`. Adds to `parseHistory` what
 * needs a file system or a library: standard input, Jepsen's store folders, gzip, UTF-16 and CSV.
 */
import { type ColumnHistory, longFileBytes, readLongFile } from '../columns/index.ts';
import { type FormatName, formats, HistoryReader } from '../formats/index.ts';
import { formatOf } from '../formats/reader.ts';
import type { RecordedHistory, RecordOptions } from '../formats/records.ts';
import { historyInStore, mustHaveMemory, readByteChunks, regularFileBytes, textOf, wholeFileLimitBytes } from './bytes.ts';
import { findHeader, readCsv } from './csv.ts';
import { openLongEdn, readEdnColumns } from './long-edn.ts';
import { FileError } from './text.ts';

export { freeMemoryBytes, mustFitMemory, OutOfMemory, withMemoryLimit } from './memory-limit.ts';
export { type StreamedHistory, streamEvents, streamPlainLines } from './plain-lines.ts';
export { FileError, historyInStore, textOf };

export type FileFormat = FormatName | 'csv';
export const fileFormats: readonly FileFormat[] = [...formats, 'csv'];

export interface FileOptions extends RecordOptions {
  /** Default: detected from the content. */
  readonly format?: FileFormat;
}

/** Rows of a table between two looks at the heap. */
const rowsAtOnce = 10_000;

/** Reads a file, a Jepsen store folder, or standard input for `-`. Throws FileError and ParseError. */
export function readHistoryFile(path: string, { format, ...options }: FileOptions = {}): RecordedHistory {
  const reader = new HistoryReader(format === undefined || format === 'csv' ? options : { ...options, format });
  let isTable = format === undefined ? undefined : format === 'csv';
  let table = '';
  let pieces = 0;
  for (const text of textOf(historyInStore(path) ?? path)) {
    isTable ??= formatOf(text) === undefined && findHeader(text, options.fields) !== undefined;
    pieces += 1;
    if (pieces > 2) mustHaveMemory();
    if (isTable) table += text;
    else reader.push(text);
    if (table.length > wholeFileLimitBytes)
      throw new FileError(
        'too-large',
        `expected a table of at most ${wholeFileLimitBytes / 2 ** 20} MiB; write a longer history as JSON lines`,
      );
  }
  return isTable === true ? readCsv(table, options, (line) => line % rowsAtOnce === 0 && mustHaveMemory()) : reader.end();
}

/** A long file of JSON lines or EDN as columns. Undefined if it is short, or needs `readHistoryFile`, also to report an error. */
export function readLongHistory(path: string, options: FileOptions = {}): ColumnHistory | undefined {
  const edn = openLongEdn(path, options, longFileBytes);
  if (edn !== undefined) return readEdnColumns(edn, options);
  return readLongFile(longFileChunks(path, options), undefined, options.onField, options);
}

/** The bytes for `readLongFile`. Empty if the file is short or can be read only once, or if the options need `readHistoryFile`. */
export function longFileChunks(
  path: string,
  { format = 'jsonl', fields = {}, order, independent }: FileOptions = {},
): Iterable<Uint8Array> {
  if (path === '-' || format !== 'jsonl' || Object.keys(fields).length > 0 || order === 'time' || independent === true) return [];
  return regularFileBytes(path) >= longFileBytes ? readByteChunks(path) : [];
}
