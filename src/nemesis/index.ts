/**
 * The faults of a run: the runner and the profiles of its scenarios, the drawn schedules, and the executor, which applies
 * them in any world through the Cluster interface and proves that each had an effect.
 */

export { scenarioGroups } from './catalog.ts';
export { checkSchedule } from './check-schedule.ts';
export { DecisionLog } from './decision-log.ts';
export { Executor, type ExecutorOptions } from './executor.ts';
export {
  describeUnmet,
  type FaultSupport,
  faultUnavailable,
  supportOf,
  type UnmetNeed,
  unmetByRandomFault,
  unmetNeed,
} from './fault-needs.ts';
export { judgeKnownSkip } from './known-skip.ts';
export { SILENT_GOAL_ID } from './left-out.ts';
export type { MissingVoter } from './membership.ts';
export { createNemesis, type Nemesis } from './nemesis.ts';
export { chooseFaults } from './profiles/index.ts';
export { judgeScenarios, type ScenarioVerdict } from './results.ts';
export { type EarlyEnd, type PlannedView, type RunView, type ServiceLink, serviceLabel } from './run-view.ts';
export { ScenarioRunner } from './runner.ts';
export type { ScenarioChecks } from './scenario-call.ts';
export { spareNodes } from './scenario-view.ts';
export {
  drawFromTable,
  drawMajority,
  isAddedTask,
  type KeptFaults,
  latestStartOf,
  leastNodes,
  maintenance,
  possibleRandomFaults,
  randomSchedule,
  requireDrawable,
  type SwarmRequest,
  servedMs,
  swarm,
  takesNodeAway,
  upgrade,
} from './schedules/index.ts';
export { type Reference, readReference, referencesIn } from './targets.ts';
export { type AskedTask, isTaskFailure } from './task-answers.ts';
