/**
 * A linearizability checker: `check(model, history)`. The search runs in WebAssembly over small integers; a model is plain
 * TypeScript, called once for each transition. Also reads histories from text: `parseHistory`.
 */

export type { ModelSource } from './async/check-async.ts';
export { type CheckAsyncOptions, checkAsync } from './async/check-async.ts';
export { canonical, equal } from './canonical.ts';
export { check } from './check.ts';
export { checkParsed, type ParsedCheck, type ParsedCheckOptions } from './check-parsed.ts';
export { type ColumnHistory, type Columns, eventAt, eventTypes, nothing, readJsonlColumns, readLongFile } from './columns/index.ts';
export type { CheckOptions, CheckResult, Evidence, PartitionResult, Verdict } from './evidence.ts';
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
  type FieldMap,
  type FormatName,
  formats,
  type HistoryLayout,
  HistoryReader,
  type ParsedEvent,
  type ParsedHistory,
  ParseError,
  type ParseOptions,
  parseHistory,
  type RecordedHistory,
  type RecordOptions,
  readRecords,
} from './formats/index.ts';
export { HistoryError, type HistoryEvent, type OperationReference } from './history.ts';
export { load, NotLoadedError } from './kernel.ts';
export { describeMinimum, type MinimizedOperation, type MinimizeOptions, type Minimum, minimize } from './minimize/index.ts';
export type { Model, Operation } from './model.ts';
export {
  casRegister,
  counter,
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
export { type FailedCas, withFailedCas, withInit } from './models/operation.ts';
export type { NilReads } from './recorded.ts';
export { Checker, type StreamFailure } from './stream.ts';
export type { Contradiction } from './tier1/first-conflict.ts';
export type { Effect } from './tier1/index.ts';
