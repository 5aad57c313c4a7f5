/**
 * `porcupine-wasm/internal/reading`: the one way from records to a verdict, for the command `porcupine-wasm`, `faultline check` and
 * Faultline's `check()`. It chooses the reader, refuses records that contradict themselves, and says what was not read. The
 * other exports are parts of the reader that Faultline's own checkers share.
 */
export { Numbering } from '../canonical.ts';
export { hasSeveralLines } from '../check-parsed.ts';
export { longFileBytes } from '../columns/index.ts';
export { evidenceAt } from '../evidence.ts';
export { saysEmpty } from '../formats/answers.ts';
export { plainName } from '../formats/fields.ts';
export { parseExactJson, parseFieldMap } from '../formats/index.ts';
export { fieldNames, words } from '../formats/spellings.ts';
export { asCandidate, asOperation, exampleOperationsLimit, pair } from '../history.ts';
export { fileModels } from '../models/index.ts';
export { checkReadings } from '../readings.ts';
export { type Reading, ReadingLog } from './log.ts';
export { checkObjectColumns, checkObjectEvents, objectVocabulary } from './objects.ts';
export { readAndCheck, type Source, type SourceChecker, type SourceOptions } from './read-and-check.ts';
export { furtherData, type Judged, type Vocabulary } from './vocabulary.ts';
