/** Reads trace files that no run has recorded: JSON lines, with the events of any nodes. */

import {
  badInput,
  isJsonObject,
  type Json,
  type JsonObject,
  orUndefined,
  TRACE_LINE_BYTES_MAX,
  type TraceEvent,
} from '../../../core/index.ts';
import { FileError, textOf } from '../../../registry/index.ts';

export interface TraceLine {
  readonly file: string;
  readonly line: number;
  readonly event: TraceEvent;
}

export interface TraceFile {
  /** What its first line declares; undefined if that is an event. */
  readonly contains: readonly string[] | undefined;
  /** Undefined if it has no event. */
  readonly first: TraceLine | undefined;
  /** All events. They can be read once. */
  readonly lines: Iterable<TraceLine>;
}

/** Reads up to the first event. Throws bad input with file and line, here or while `lines` is read. */
export function openTraceFile(file: string): TraceFile {
  let contains: readonly string[] | undefined;
  const rest = eventsIn(file, (words) => {
    contains = words;
  });
  const { value: first } = rest.next();
  function* lines(): Generator<TraceLine> {
    if (first !== undefined) yield first;
    yield* rest;
  }
  return { contains, first, lines: lines() };
}

/** A kill may tear a line. So a line that is cut off is dropped at the end of the file, and before the first event of a boot. */
function* eventsIn(file: string, declared: (words: readonly string[]) => void): Generator<TraceLine, undefined> {
  let torn: { readonly line: number; readonly text: string } | undefined;
  let line = 0;
  let hasEvents = false;
  const refuse = (at: number, message: string) => badInput('bad-trace', message, { file, line: at });
  const notJson = ({ line: at, text }: NonNullable<typeof torn>) =>
    refuse(at, `expected one JSON object on each line, got ${shown(text.trim())}`);
  for (const text of readTraceLines(file)) {
    line += 1;
    if (text.trim() === '') continue;
    const value = orUndefined(() => JSON.parse(text) as Json);
    if (!isJsonObject(value)) {
      const isCutOff = value === undefined && text.trimStart().startsWith('{') && text.split('{').length > text.split('}').length;
      if (!isCutOff || torn !== undefined) throw notJson(torn ?? { line, text });
      torn = { line, text };
    } else if (value['event'] === undefined && value['contains'] !== undefined) {
      const { contains } = value;
      if (!Array.isArray(contains) || !contains.every((word) => typeof word === 'string'))
        throw refuse(line, `field "contains": expected a list of strings, got ${shown(contains)}`);
      // Joined files, and a tracer that declares at each start, repeat the line.
      if (!hasEvents) declared(contains);
    } else {
      const problem = problemInEnvelope(value);
      if (problem !== undefined) throw refuse(line, problem);
      const event = value as TraceEvent;
      if (torn !== undefined && event.seq !== 1) throw notJson(torn);
      torn = undefined;
      hasEvents = true;
      yield { file, line, event };
    }
  }
  if (torn !== undefined && !hasEvents) throw notJson(torn);
}

function* readTraceLines(file: string): Generator<string> {
  let rest = '';
  try {
    for (const text of textOf(file)) {
      const [first = '', ...others] = text.split('\n');
      rest += first;
      if (rest.length > TRACE_LINE_BYTES_MAX)
        throw badInput('bad-trace', `expected lines of at most ${TRACE_LINE_BYTES_MAX} bytes, got a longer one`, { file });
      for (const next of others) {
        yield rest;
        rest = next;
      }
    }
  } catch (error) {
    throw error instanceof FileError ? badInput(error.code, error.message.replace('a history', 'a trace'), { file }) : error;
  }
  yield rest;
}

function problemInEnvelope(value: JsonObject): string | undefined {
  const isOrdinal = (given: Json | undefined): boolean => Number.isSafeInteger(given) && Number(given) >= 1;
  const wrong = (field: string, expected: string): string => `field "${field}": expected ${expected}, got ${shown(value[field])}`;
  if (typeof value['event'] !== 'string') return wrong('event', 'the name of an event');
  if (typeof value['node'] !== 'string') return wrong('node', 'a string');
  if (!isOrdinal(value['boot'])) return wrong('boot', 'a whole number from 1, one more for each start of the node');
  if (!isOrdinal(value['seq'])) return wrong('seq', 'a whole number from 1, one more for each event of a boot');
  return typeof value['at'] === 'number' ? undefined : wrong('at', 'a number of milliseconds');
}

const SHOWN_CHARS_MAX = 80;

function shown(value: Json | undefined): string {
  const text = value === undefined ? 'nothing' : JSON.stringify(value);
  return text.length > SHOWN_CHARS_MAX ? `${text.slice(0, SHOWN_CHARS_MAX)}…` : text;
}
