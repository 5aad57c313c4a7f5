/** Checks whether a client history is linearizable for a sequential model: as the checker of a run, or for a history file alone. */

export type { FieldMap, Model } from 'porcupine-wasm';
export { FileError, fileFormats, historyInStore, textOf } from 'porcupine-wasm/files';
export { parseExactJson, parseFieldMap } from 'porcupine-wasm/internal/reading';
export {
  checkHistory,
  fileModelNames,
  type HistoryCheck,
  type HistoryCheckOptions,
  modelNamed,
  modelNames,
  objectChecker,
} from './check-history.ts';
export { linearizability } from './checker.ts';
