/** What a run can still claim if the manager of an attached cluster restarts nodes on purpose. */
import { type AttachedCluster, allowsPlannedStops } from '../cluster/attached/index.ts';
import { type Goal, goal, type Plan, type ResolvedSystem } from '../core/index.ts';
import { blindCheckersOf } from './plan/attached-system.ts';

/**
 * The checkers that a suite demands although they compare the statuses of one boot. A new process may answer before its restart is seen,
 * so the statuses of such a run name no boot.
 */
export function checkersWithoutBoots(plan: Plan, system: ResolvedSystem): string[] {
  const { attachment, services } = system;
  if (attachment === undefined || !allowsPlannedStops(attachment, services[0].observation.stopPattern)) return [];
  return blindCheckersOf(system).flatMap(({ name }) => (plan.checkers.includes(name) ? name : []));
}

/** An open goal, so that a pass names what the planned restarts may have hidden. */
export function plannedRestartGoals(system: ResolvedSystem, cluster: AttachedCluster | undefined): Goal[] {
  if (cluster?.hasUnprovenStops() !== true) return [];
  const test = 'crashes during faults';
  const lack = 'they could not be told from planned stops';
  return [goal({ test, lack, advice: adviceOnStops(system), what: `the run covers ${test}`, required: false }, false)];
}

function adviceOnStops({ attachment, services }: ResolvedSystem): string {
  const needs = [
    ...(attachment?.logs === undefined ? ['the attach file `logs`'] : []),
    ...(services[0].observation.stopPattern === undefined ? ['the module a `stopPattern`'] : []),
  ];
  const remedy = needs.length === 0 ? 'let `stopPattern` match each such stop' : `give ${needs.join(' and ')}`;
  return `To tell them from planned stops, ${remedy}, and remove \`plannedRestarts\``;
}
