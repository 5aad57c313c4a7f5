/**
 * The faults of a run: the scenarios that choose them, their goals, and the executor, which applies
 * them in any world through the Cluster interface and proves that each had an effect.
 */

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
export { FaultGenerator } from './generator.ts';
export { ModuleScenario } from './module-scenario.ts';
export { createNemesis, type Nemesis } from './nemesis.ts';
export { type FaultStart, type NodeActivity, nameOf, type RunView, type ServiceLink } from './run-view.ts';
export type { ScenarioChecks } from './scenario-call.ts';
export { scenarioGroups } from './scenarios/index.ts';
export { spareNodes } from './scenarios/majority-serves.ts';
export {
  drawCore,
  drawFromTable,
  drawnSchedules,
  instantMs,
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
