/**
 * A linearizability checker: `check(model, history)`. The search runs in WebAssembly over small integers; a model is plain
 * TypeScript, called once for each transition. Also reads histories from text: `parseHistory`.
 */

export type { ModelSource } from './async/check-async.ts';
export { type CheckAsyncOptions, checkAsync } from './async/check-async.ts';
export { canonical, equal } from './canonical.ts';
export { check } from './check.ts';
export {
  checkParsed,
  /** @deprecated Internal. Use `checkParsed`. */
  checkParsedColumns,
  /** @deprecated Internal. */
  hasSeveralLines,
  type ParsedCheck,
  type ParsedCheckOptions,
} from './check-parsed.ts';
export {
  type ColumnHistory,
  type Columns,
  eventAt,
  eventTypes,
  /** @deprecated Internal. */
  longFileBytes,
  nothing,
  readJsonlColumns,
  readLongFile,
} from './columns/index.ts';
export { readNamedLines } from './deprecated.ts';
export type { PartitionResult, Verdict } from './evidence.ts';
export {
  type CheckOptions,
  type CheckResult,
  type Evidence,
  /** @deprecated Internal. */
  evidenceAt,
  /** @deprecated Internal. */
  openLimit,
  /** @deprecated Internal. */
  orderLimit,
} from './evidence.ts';
export {
  describe,
  type ExplainedCandidate,
  type ExplainedOperation,
  type ExplainedPartition,
  type Explanation,
  explain,
  type NameEvent,
  NoContextError,
} from './explain.ts';
export {
  /** @deprecated Internal. */
  isUnreadResult,
  /** @deprecated Internal. */
  reportsFailure,
  /** @deprecated Internal. */
  saysEmpty,
  /** @deprecated Internal. */
  saysFailure,
  /** @deprecated Internal. */
  saysMoreThanSuccess,
} from './formats/answers.ts';
export {
  /** @deprecated Internal. */
  excerpt,
} from './formats/event.ts';
export {
  /** @deprecated Internal. */
  isFields,
  /** @deprecated Internal. */
  isMetadata,
  /** @deprecated Internal. */
  isStandardName,
  /** @deprecated Internal. */
  isSuccessFlag,
  /** @deprecated Internal. */
  listed,
  /** @deprecated Internal. */
  mayBeTime,
  /** @deprecated Internal. */
  plainName,
  /** @deprecated Internal. */
  roleOf,
} from './formats/fields.ts';
export {
  type FieldMap,
  type FormatName,
  formats,
  type HistoryLayout,
  HistoryReader,
  type ParsedEvent,
  type ParsedHistory,
  ParseError,
  type ParseOptions,
  /** @deprecated Internal. */
  parseExactJson,
  /** @deprecated Internal. */
  parseFieldMap,
  parseHistory,
  type RecordedHistory,
  type RecordOptions,
  readRecords,
} from './formats/index.ts';
export {
  /** @deprecated Internal. */
  fieldNames,
  /** @deprecated Internal. */
  roles,
  /** @deprecated Internal. */
  words,
} from './formats/spellings.ts';
export {
  /** @deprecated Internal. */
  exampleOperationsLimit,
  HistoryError,
  type HistoryEvent,
  type OperationReference,
} from './history.ts';
export { load, NotLoadedError } from './kernel.ts';
export { describeMinimum, type MinimizedOperation, type MinimizeOptions, type Minimum, minimize } from './minimize/index.ts';
export type { Model, Operation } from './model.ts';
export {
  casRegister,
  counter,
  /** @deprecated Internal. */
  fileModels,
  kv,
  lease,
  log,
  models,
  multiRegister,
  mutex,
  priorityQueue,
  queue,
  register,
  set,
  stack,
  versionedRegister,
} from './models/index.ts';
export { withSeparateRegisters } from './models/multi-register.ts';
export {
  type FailedCas,
  /** @deprecated Internal. */
  operationsOf,
  withFailedCas,
  withInit,
} from './models/operation.ts';
export {
  /** @deprecated Internal. */
  statesLimit,
} from './reached.ts';
export {
  /** @deprecated Internal. Use `checkParsed`. */
  checkReadings,
  /** @deprecated Internal. Use `checkParsed`. */
  type ReadingRules,
} from './readings.ts';
export {
  /** @deprecated Internal. Use `checkParsed`. */
  checkRecorded,
  type NilReads,
  /** @deprecated Internal. Use `checkParsed`. */
  nilReadsOf,
  /** @deprecated Internal. Use `checkParsed`. */
  nilReadsWarning,
  /** @deprecated Internal. Use `checkParsed`. */
  type RecordedCheck,
} from './recorded.ts';
export { Checker, type StreamFailure } from './stream.ts';
export type { Contradiction } from './tier1/first-conflict.ts';
export type { Effect } from './tier1/index.ts';
