/**
 * Histories as text. `jsonl`: one event per line as a JSON object. `jepsen-edn`: Jepsen's operations, one map per line or all in a vector.
 * `jepsen-log`: the lines that Jepsen logs for operations. `porcupine-kv`: the EDN maps of Porcupine's key-value test data, whose values
 * begin as "". Nothing is ignored silently: a malformed line, a completion without an invoke, a process with two open operations, or an
 * index that goes back throws ParseError; a time that goes back causes a warning. An incomplete last line without a newline is what a
 * killed writer leaves; it is dropped with a warning. Operations that are open at the end have an unknown outcome.
 */
export type { ParsedEvent } from '../history.ts';
export { ParseError } from './event.ts';
export { type FieldMap, parseFieldMap } from './fields.ts';
export { parseExactJson } from './json.ts';
export {
  detect,
  detectCharacters,
  type FormatName,
  formats,
  HistoryReader,
  type ParsedHistory,
  type ParseOptions,
  parseHistory,
} from './reader.ts';
export { type HistoryLayout, type RecordedHistory, type RecordOptions, readRecords } from './records.ts';
