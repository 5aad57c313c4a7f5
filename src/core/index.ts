/**
 * The terms of the project as types: operation, history, plan, fault, verdict, trace, clock, keyed random numbers. No I/O, no state. Types
 * that several modules share are defined only here.
 */

export type * from './about.ts';
export * from './agenda.ts';
export * from './attachment.ts';
export * from './bug-table.ts';
export * from './call-stories.ts';
export * from './checker.ts';
export * from './cited-faults.ts';
export * from './collections.ts';
export * from './consistency.ts';
export * from './container.ts';
export { explainCrash } from './crash-error.ts';
export * from './crash-search.ts';
export * from './deadline.ts';
export * from './edn.ts';
export * from './elections.ts';
export * from './error.ts';
export { abortReport, ErrorScanner, rubyError, sanitizerReport, TRACEBACK, withoutColors } from './error-lines.ts';
export * from './evidence.ts';
export * from './extent.ts';
export * from './failed-node.ts';
export * from './fault.ts';
export {
  type FaultField,
  type FaultGoal,
  type FaultPurpose,
  type FaultRequest,
  faultPurposes,
  isClient,
  type LastingDiskRule,
  type LeaderRequest,
  type LinkEnd,
  onNodes,
  type ServiceFault,
  type StopAction,
  type Target,
  targetRoles,
  triggerRole,
} from './faults/description.ts';
export * from './faults/kinds.ts';
export * from './file-operation.ts';
export * from './gate.ts';
export * from './goal.ts';
export { type HistoryReading, readingLines } from './history-reading.ts';
export * from './host.ts';
export * from './integers.ts';
export * from './invariants.ts';
export * from './json.ts';
export * from './known.ts';
export * from './known-text.ts';
export * from './link-effects.ts';
export * from './links.ts';
export * from './operation.ts';
export * from './outage-depths.ts';
export * from './package-url.ts';
export * from './plan.ts';
export * from './quantities.ts';
export * from './queue-promises.ts';
export * from './random.ts';
export * from './rebuilds.ts';
export * from './resolved-system.ts';
export * from './run.ts';
export * from './running-cluster.ts';
export type * from './scenario.ts';
export type * from './scenario-clients.ts';
export * from './scenario-result.ts';
export type * from './scenario-view.ts';
export * from './script.ts';
export { citedEvent, type GrowingSequence, type History, type Sequence } from './sequence.ts';
export * from './services.ts';
export * from './sometimes.ts';
export * from './spans.ts';
export * from './sql-results.ts';
export * from './stdio.ts';
export * from './story.ts';
export * from './suite-keys.ts';
export * from './system.ts';
export * from './system-fields.ts';
export * from './system-test.ts';
export * from './task.ts';
export * from './text.ts';
export * from './time.ts';
export * from './trace.ts';
export * from './trace-session.ts';
export * from './transaction.ts';
export * from './untested.ts';
export * from './workload.ts';
export * from './worlds.ts';
