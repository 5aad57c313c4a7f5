/**
 * What a user's module imports to describe a system: `import { defineSystem, httpClient } from 'faultline/system'`. Contains the types and
 * the few functions that keep an adapter short. For `run` it also turns the export of a module into a checked `System`.
 */

export type {
  About,
  Access,
  Address,
  AttemptResult,
  CheckContext,
  Checker,
  CheckerResult,
  CheckerRule,
  CheckerSession,
  ChosenFault,
  Client,
  ClusterControl,
  ClusterView,
  CommandContext,
  Connection,
  ConsistencyLevel,
  ControlledCluster,
  CorePlan,
  DirectedPlan,
  DrawSetting,
  Driver,
  DriverSession,
  ErrorMeaning,
  FaultPurpose,
  FaultSpec,
  FilePoint,
  FinalRead,
  Finding,
  FrameDescription,
  FullScenario,
  FullScenarioContext,
  FullScenarioView,
  HistoryEvent,
  Identity,
  InjectedFault,
  Json,
  JsonObject,
  KeyLevel,
  KindGoal,
  LaunchCommand,
  LinkView,
  Listening,
  NodeId,
  NodeLog,
  Observation,
  Operation,
  OperationContext,
  OperationError,
  OperationKind,
  Probe,
  ProbeCommand,
  ProbeFunction,
  Program,
  ProgramCommand,
  QueuePromises,
  RecordedFault,
  ReplicaView,
  Reply,
  Request,
  ResetRule,
  Response,
  ResultSet,
  RunningCluster,
  RunState,
  Scenario,
  ScenarioClients,
  ScenarioCluster,
  ScenarioContext,
  ScenarioGoal,
  ScenarioPoints,
  ScenarioService,
  ScenarioSteps,
  ScenarioView,
  SequentialModel,
  ServiceFault,
  ServiceView,
  StdioMessage,
  StdioMistake,
  StdioNetwork,
  StdioProtocol,
  SystemCommand,
  SystemFaultView,
  TestCommand,
  Timing,
  TraceEvent,
  TraceItem,
  Transaction,
  TransactionStep,
  Variant,
  Workload,
} from '../core/index.ts';
export {
  applyTransaction,
  formatDuration,
  isClientEvent,
  isJsonObject,
  isOperationError,
  majority,
  operationErrors,
  pairOperations,
  transactionOf,
} from '../core/index.ts';
export {
  always,
  type Disk,
  type Env,
  groupEnv,
  jsonRecords,
  type ProtocolNode,
  type RequestId,
  sometimes,
  WriteAheadLog,
} from '../runtime/index.ts';
export {
  createKeyValueClient,
  errorResponse,
  KeyValueStore,
  parseRequest,
  ReplicatedMachine,
  type StateMachine,
  type WriteResult,
  writeResponse,
} from '../state-machine/index.ts';
export type * from './application.ts';
export { defineScenario } from './define-scenario.ts';
export {
  /** @deprecated Internal to Faultline. Use `defineSystem`. */
  checkDefinition,
  /** @deprecated Internal to Faultline. Use `defineSystem`. */
  completeSystem,
  defineSystem,
  type PublicDefinition as SystemDefinition,
} from './define-system.ts';
export type { ClientContext, NodeLaunch, System } from './deprecated.ts';
export {
  /** @deprecated Internal to Faultline, which checks what a module returns itself. */
  guardWorkload,
} from './guard-workload.ts';
export { type AsyncClientOptions, asyncClient, type HttpClientOptions, type HttpRequest, httpClient } from './http-client.ts';
export { attemptOnKey, type KeyValueClientOptions, keyValueClient } from './key-value-client.ts';
export { type ProgramClientOptions, programClient } from './program-client.ts';
export type { Protocol, ProtocolLaunch, ProtocolMessage } from './protocol.ts';
export {
  /** @deprecated Internal to Faultline, which checks what a module returns itself. */
  guardSystem,
  /** @deprecated Internal to Faultline, which checks what a module returns itself. */
  withCheckedAnswers,
} from './resolve.ts';
export { error, ok } from './results.ts';
export { sameStatus } from './same-status.ts';
export type { Configured, Settings } from './settings.ts';
export { type SqlDatabase, type SqlDatabaseOptions, sqlDatabase } from './sql-database.ts';
export { type SqlDialect, sqlDialects } from './sql-dialects.ts';
export { valueAfter } from './value-after.ts';
export {
  /** @deprecated Internal to Faultline, which freezes the states of a model and the events of a run itself. */
  frozen,
  /** @deprecated Internal to Faultline, which checks what a module returns itself. */
  isJson,
  /** @deprecated Internal to Faultline. Test `typeof value?.then === 'function'`. */
  isThenable,
  /** @deprecated Internal to Faultline. Use `inspect` of `node:util`. */
  shown,
} from './values.ts';
export { type OpenStream, Watcher, type WatchItem } from './watcher.ts';
