/** Streams a long file of JSON lines or EDN to a caller that stores events in its own way, without keeping any of them. */
import { sortSet } from '../formats/edn-records.ts';
import { mustFit, ParseError, tornEnd, tornLine } from '../formats/event.ts';
import { parseExactJson } from '../formats/json.ts';
import type { RecordOptions } from '../formats/records.ts';
import type { ParsedEvent } from '../history.ts';
import { mustHaveMemory, readByteChunks, regularFileBytes, textOf } from './bytes.ts';
import { LineParser } from './line-parser.ts';
import { type LongEdn, NotPlain, openLongEdn } from './long-edn.ts';
import { PlainEvents } from './plain-events.ts';

/** A shorter file is read quickly enough as a whole. */
const streamedFileBytes = 2 ** 20;
/** Bytes between two looks at the heap, in which the caller may keep the events. */
const bytesAtOnce = 2 ** 24;
const newline = 0x0a;

type StreamOptions = RecordOptions & { readonly format?: string };

export interface StreamedHistory {
  readonly warnings: string[];
  /** Fields that may be the key, in a history without keys. */
  readonly keyFields: readonly string[];
}

/**
 * Calls `take` with each event, and with its line if the file has several. Returns undefined, possibly after some calls, if the file is
 * short or needs more of the interpretation that `readHistoryFile` does, or has an error. The EDN
 * set that a `read` or `drain` returns is not sorted.
 */
export function streamEvents(
  path: string,
  options: StreamOptions,
  take: (event: ParsedEvent, line: number | undefined) => void,
): StreamedHistory | undefined {
  const { format = 'jsonl', fields = {}, order } = options;
  if (path === '-' || Object.keys(fields).length > 0 || order === 'time' || regularFileBytes(path) < streamedFileBytes) return undefined;
  const edn = openLongEdn(path, options, streamedFileBytes);
  if (edn === undefined && format !== 'jsonl') return undefined;
  const events = new PlainEvents(options, edn?.origin ?? 'other', edn?.hasLines === false ? (event) => take(event, undefined) : take);
  try {
    const remarks = edn === undefined ? streamJson(path, events) : streamEdn(edn, events);
    if (remarks.length > 0) options.onIgnored?.(tornEnd, 1);
    const { warnings, keyFields } = events.end();
    return { warnings: [...remarks, ...warnings], keyFields };
  } catch (error) {
    // A RangeError is about a value that is nested too deep, which the other reader refuses.
    if (error instanceof NotPlain || error instanceof ParseError || error instanceof RangeError) return undefined;
    throw error;
  }
}

/** The warnings of `streamEvents`. Events of a file that is one line have the line 1. */
export function streamPlainLines(
  path: string,
  options: StreamOptions,
  take: (event: ParsedEvent, line: number) => void,
): string[] | undefined {
  return streamEvents(path, options, (event, line) => take(event, line ?? 1))?.warnings;
}

function streamJson(path: string, events: PlainEvents): string[] {
  const parser = new LineParser();
  const torn: string[] = [];
  let line = 0;
  let uncheckedBytes = 0;
  for (const { bytes, isUnended } of wholeLines(path, () => line + 1)) {
    uncheckedBytes += bytes.length;
    if (uncheckedBytes > bytesAtOnce) {
      mustHaveMemory();
      uncheckedBytes = 0;
    }
    for (let at = 0; at < bytes.length; ) {
      line += 1;
      const usual = parser.parse(bytes, at);
      const next = usual === undefined ? bytes.indexOf(newline, at) + 1 : parser.at;
      mustFit(next - at - 1, line);
      if (usual !== undefined) events.add(usual, line, parser.hasFurtherField);
      else {
        const text = decoded(bytes.subarray(at, next));
        const record = text.trim() === '' ? blank : parsed(text);
        if (record === undefined && isUnended && line > 1) torn.push(tornLine(line));
        else if (record !== blank) events.addUnusual(record, line);
      }
      at = next;
    }
  }
  return torn;
}

function streamEdn(edn: LongEdn, events: PlainEvents): string[] {
  const parser = new LineParser();
  return edn.forEach((bytes, length, line, setPlace) => {
    const usual = parser.parse(bytes, 0);
    const record = usual ?? (parseExactJson(decoded(bytes.subarray(0, length))) as { f?: unknown; value?: unknown });
    if (record.f !== 'read' && record.f !== 'drain') sortSet(record, setPlace);
    if (usual === undefined) events.addUnusual(record, line);
    else events.add(usual, line, parser.hasFurtherField);
  });
}

/** The file in UTF-8, in pieces that end with a newline. A last line without one gets it, and `isUnended`. */
function* wholeLines(path: string, nextLine: () => number): Generator<{ readonly bytes: Buffer; readonly isUnended: boolean }> {
  let rest: Buffer[] = [];
  for (const chunk of utf8Of(path)) {
    const end = chunk.lastIndexOf(newline) + 1;
    if (end > 0) {
      yield { bytes: Buffer.concat([...rest, chunk.subarray(0, end)]), isUnended: false };
      rest = [];
    }
    rest.push(Buffer.from(chunk.subarray(end)));
    mustFit(
      rest.reduce((length, piece) => length + piece.length, 0),
      nextLine(),
    );
  }
  if (rest.some((piece) => piece.length > 0)) yield { bytes: Buffer.concat([...rest, Buffer.of(newline)]), isUnended: true };
}

/** A file that begins with `{"` and has a newline is neither compressed nor in UTF-16, so its bytes need no decoding. */
function* utf8Of(path: string): Generator<Uint8Array> {
  const [start] = readByteChunks(path);
  if (start?.[0] === 0x7b && start[1] === 0x22 && start.includes(newline)) yield* readByteChunks(path);
  else for (const text of textOf(path)) yield Buffer.from(text);
}

const decoder = new TextDecoder('utf-8', { fatal: true });
const blank = Symbol('blank line');

function decoded(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch {
    throw new NotPlain();
  }
}

function parsed(text: string): unknown {
  try {
    return parseExactJson(text);
  } catch {
    return undefined;
  }
}
