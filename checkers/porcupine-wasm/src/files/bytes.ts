/** From a path to text: standard input, Jepsen's store folders, gzip and encodings. */
import { closeSync, openSync, readSync, type Stats, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { mustFitMemory, OutOfMemory } from './memory-limit.ts';
import { decodeText, FileError } from './text.ts';

/** Loads a module when a file needs it. Reading is synchronous, so `import()` will not do. */
export function loadModule<Module>(name: string): Module {
  return createRequire(import.meta.url)(name) as Module;
}

const chunkBytes = 2 ** 20;
/** A gzip archive and a table are held in memory as a whole. */
export const wholeFileLimitBytes: number = 256 * 2 ** 20;

const storeFiles = ['history.edn', 'history.json', 'history.txt', 'jepsen.log'];

/** The history in the folder of a Jepsen test, or in the `latest` test of a store. Undefined for any other path. */
export function historyInStore(folder: string): string | undefined {
  if (folder === '-' || tryStat(folder)?.isDirectory() !== true) return undefined;
  const paths = ['', 'latest'].flatMap((test) =>
    storeFiles.flatMap((name) => [join(folder, test, name), join(folder, test, `${name}.gz`)]),
  );
  return paths.find((path) => tryStat(path)?.isFile());
}

/** Zero for anything but a regular file. */
export function regularFileBytes(path: string): number {
  const stats = tryStat(path);
  return stats?.isFile() === true ? stats.size : 0;
}

/** Undefined on any error: opening the file reports it. Not exported, so that the package's types do not need those of Node. */
function tryStat(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

/** The text of a file in pieces. Throws FileError. */
export function* textOf(path: string, pieceBytes: number = chunkBytes): Generator<string> {
  let endsLinesWithCr: boolean | undefined;
  for (const decoded of decodeText(onlyText(unpacked(readByteChunks(path, pieceBytes))))) {
    // Each of several joined files may begin with a byte order mark.
    const text = decoded.replaceAll('\n\ufeff', '\n');
    endsLinesWithCr ??= !text.includes('\n') && /\r./.test(text);
    yield endsLinesWithCr ? text.replaceAll('\r', '\n') : text;
  }
}

/** The bytes of a file, or of standard input for `-`. Each piece but the last is full, and is valid until the next one is read. */
export function* readByteChunks(path: string, pieceBytes: number = chunkBytes): Generator<Uint8Array> {
  let descriptor = 0;
  try {
    if (path !== '-') descriptor = openSync(path, 'r');
    const bytes = new Uint8Array(pieceBytes);
    for (let count = pieceBytes; count === pieceBytes; ) {
      mustFitMemory();
      count = fill(descriptor, bytes);
      if (count > 0) yield bytes.subarray(0, count);
    }
  } catch (error) {
    if (error instanceof OutOfMemory) throw error;
    const { code, message } = error as NodeJS.ErrnoException;
    const folder = `this is a folder without any of ${storeFiles.join(', ')}`;
    const reason = code === 'ENOENT' ? 'there is no such file' : code === 'EISDIR' ? folder : message;
    throw new FileError('unreadable', `expected a history that can be read: ${reason}`);
  } finally {
    if (descriptor !== 0) closeSync(descriptor);
  }
}

const retryMs = 5;

function fill(descriptor: number, bytes: Uint8Array): number {
  let filled = 0;
  for (let count = 1; count > 0 && filled < bytes.length; ) {
    try {
      count = readSync(descriptor, bytes, filled, bytes.length - filled, null);
      filled += count;
    } catch (error) {
      // Standard input may be a non-blocking pipe whose writer is slow.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs);
    }
  }
  return filled;
}

function* unpacked(chunks: Iterable<Uint8Array>): Generator<Uint8Array> {
  const archive: Uint8Array[] = [];
  let isGzip: boolean | undefined;
  for (const chunk of chunks) {
    isGzip ??= chunk[0] === 0x1f && chunk[1] === 0x8b;
    if (!isGzip) yield chunk;
    else if (archive.push(chunk.slice()) * (archive[0]?.length ?? 0) > wholeFileLimitBytes) throw archiveTooLarge();
  }
  if (isGzip !== true) return;
  const bytes = gunzip(Buffer.concat(archive));
  for (let from = 0; from < bytes.length; from += chunkBytes) yield bytes.subarray(from, from + chunkBytes);
}

function gunzip(archive: Uint8Array): Uint8Array {
  const { gunzipSync } = loadModule<typeof import('node:zlib')>('node:zlib');
  try {
    return gunzipSync(archive, { maxOutputLength: wholeFileLimitBytes, chunkSize: chunkBytes });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw code === 'ERR_BUFFER_TOO_LARGE' ? archiveTooLarge() : new FileError('compressed', `expected an intact gzip archive: ${message}`);
  }
}

function archiveTooLarge(): FileError {
  const expected = `expected a gzip archive of at most ${wholeFileLimitBytes / 2 ** 20} MiB when unpacked`;
  return new FileError('too-large', `${expected}, got a larger one; unpack it first, with gunzip`);
}

/** Files that are not read, by their first bytes. */
const signatures: readonly (readonly [hex: RegExp, what: string])[] = [
  [/^504b0304/, 'a zip archive or a workbook; unpack it, or save it as CSV'],
  [/^(?:28b52ffd|fd377a58|425a68|1f8b)/, 'an archive of zstd, xz, bzip2, or gzip within gzip; unpack it first'],
  [/^(?:fffe0000|0000feff)/, 'UTF-32; save it as UTF-8'],
  [/^(?:(?!00)..00|00(?!00))/, 'NUL bytes, as in UTF-16 without a byte order mark; save it as UTF-8'],
];

function* onlyText(chunks: Iterable<Uint8Array>): Generator<Uint8Array> {
  let isFirst = true;
  for (const chunk of chunks) {
    if (isFirst) mustBeText(chunk);
    isFirst = false;
    yield chunk;
  }
}

function mustBeText(start: Uint8Array): void {
  const hex = Buffer.from(start.subarray(0, 4)).toString('hex');
  const other = signatures.find(([signature]) => signature.test(hex));
  if (other !== undefined) throw new FileError('unreadable', `expected a history as text, got ${other[1]}`);
}

/** Node aborts when its heap is full, and the check needs about as much memory again as the events. */
export function mustHaveMemory(): void {
  mustFitMemory();
  const v8 = loadModule<typeof import('node:v8')>('node:v8');
  const limit = v8.getHeapStatistics().heap_size_limit;
  const fits = (): boolean => v8.getHeapStatistics().used_heap_size <= limit / 2;
  if (fits()) return;
  // The heap may be full of garbage, for example of the files before this one.
  v8.setFlagsFromString('--expose-gc');
  loadModule<typeof import('node:vm')>('node:vm').runInNewContext('gc()');
  if (fits()) return;
  const expected = `expected a history that fits into half of Node's heap of ${Math.round(limit / 2 ** 20)} MiB`;
  throw new FileError('too-large', `${expected}; split it by key, or raise the limit with NODE_OPTIONS=--max-old-space-size=MIB`);
}
