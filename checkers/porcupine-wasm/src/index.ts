/**
 * A linearizability checker: `check(model, history)`. The search runs in WebAssembly over small integers; a model is plain
 * TypeScript, called once for each transition. Also reads histories from text: `parseHistory`.
 */

export type { ModelSource } from './async/check-async.ts';
export { type CheckAsyncOptions, checkAsync } from './async/check-async.ts';
export { canonical, equal } from './canonical.ts';
export { check } from './check.ts';
export { checkParsed, checkParsedColumns, hasSeveralLines, type ParsedCheck, type ParsedCheckOptions } from './check-parsed.ts';
export {
  type ColumnHistory,
  type Columns,
  eventAt,
  eventTypes,
  longFileBytes,
  nothing,
  readJsonlColumns,
  readLongFile,
} from './columns/index.ts';
export { readNamedLines } from './deprecated.ts';
export type { PartitionResult, Verdict } from './evidence.ts';
export { type CheckOptions, type CheckResult, type Evidence, evidenceAt, openLimit, orderLimit } from './evidence.ts';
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
export { isUnreadResult, reportsFailure, saysEmpty, saysFailure, saysMoreThanSuccess } from './formats/answers.ts';
export { excerpt } from './formats/event.ts';
export { isFields, isMetadata, isStandardName, isSuccessFlag, listed, mayBeTime, plainName, roleOf } from './formats/fields.ts';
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
  parseExactJson,
  parseFieldMap,
  parseHistory,
  type RecordedHistory,
  type RecordOptions,
  readRecords,
} from './formats/index.ts';
export { fieldNames, roles, words } from './formats/spellings.ts';
export { exampleOperationsLimit, HistoryError, type HistoryEvent, type OperationReference } from './history.ts';
export { load, NotLoadedError } from './kernel.ts';
export { describeMinimum, type MinimizedOperation, type MinimizeOptions, type Minimum, minimize } from './minimize/index.ts';
export type { Model, Operation } from './model.ts';
export {
  casRegister,
  counter,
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
export { type FailedCas, operationsOf, withFailedCas, withInit } from './models/operation.ts';
export { statesLimit } from './reached.ts';
export { checkReadings, type ReadingRules } from './readings.ts';
export { checkRecorded, type NilReads, nilReadsOf, nilReadsWarning, type RecordedCheck } from './recorded.ts';
export { Checker, type StreamFailure } from './stream.ts';
export type { Contradiction } from './tier1/first-conflict.ts';
export type { Effect } from './tier1/index.ts';
