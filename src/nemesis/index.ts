/**
 * Faults on links and nodes, their schedule, and the proof that each fault was in force. The schedule is plain data in the plan (drawn from
 * the seed, or written by hand); the nemesis runs it in any world through the Cluster interface.
 */

export { checkSchedule } from './check-schedule.ts';
export { DecisionLog } from './decision-log.ts';
export {
  describeUnmet,
  type FaultSupport,
  faultUnavailable,
  supportOf,
  type UnmetNeed,
  unmetByRandomFault,
  unmetNeed,
} from './fault-needs.ts';
export { createNemesis, type Nemesis } from './nemesis.ts';
export {
  drawCore,
  drawFromTable,
  instantMs,
  isAddedTask,
  type KeptFaults,
  latestStartOf,
  leastNodes,
  maintenance,
  plannedScenarios,
  possibleRandomFaults,
  randomFaultsScenario,
  requireDrawable,
  type SwarmRequest,
  servedMs,
  swarm,
  takesNodeAway,
  upgrade,
} from './planned/index.ts';
export { type Reference, readReference, referencesIn } from './targets.ts';
