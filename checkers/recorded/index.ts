/**
 * The front end for all histories that were recorded elsewhere: a file, or records in memory. porcupine-wasm reads them, by the rules of its
 * own command. This module refuses the options that a model has no use for, and turns errors into messages.
 * docs/guides/histories.md has the rules.
 */
export { furtherData, ReadingLog, type Source, type Vocabulary } from 'porcupine-wasm/internal/reading';
export {
  checkSource,
  type HistoryChecker,
  type HistoryOptions,
  type ModelOption,
  RefusedEvent,
} from './check-source.ts';
export { type Checked, type Limits, type Session, sessionChecker } from './sessions.ts';
