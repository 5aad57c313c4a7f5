/**
 * The front end for all histories that were recorded elsewhere: a file, or records in memory. It refuses the options and operations that a
 * model has no use for, chooses the reader, checks each reading of an unclear history, says how it was read, and turns errors into messages.
 * docs/reference/histories.md has the rules.
 */
export {
  checkSource,
  type HistoryChecker,
  type HistoryOptions,
  type ModelOption,
  RefusedEvent,
  type Source,
} from './check-source.ts';
export { ReadingLog } from './reading.ts';
export { type Checked, type Limits, type Session, type SessionResult, sessionChecker } from './sessions.ts';
export { furtherData, type Vocabulary } from './vocabulary.ts';
