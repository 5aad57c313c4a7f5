/**
 * `porcupine-wasm/internal/reading`: the one way from records to a verdict, for the command `porcupine-wasm`, `faultline check` and
 * Faultline's `check()`. It chooses the reader, refuses records that contradict themselves, and says what was not read.
 */
export { Numbering } from '../canonical.ts';
export { asCandidate, asOperation, pair } from '../history.ts';
export { type Reading, ReadingLog } from './log.ts';
export { checkObjectColumns, checkObjectEvents, objectVocabulary } from './objects.ts';
export { readAndCheck, type Source, type SourceChecker, type SourceOptions } from './read-and-check.ts';
export { furtherData, type Judged, type Vocabulary } from './vocabulary.ts';
