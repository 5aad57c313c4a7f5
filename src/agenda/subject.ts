/** The system of a run as the planner sees it, and the scenarios that its agenda lists. */
import {
  type AgendaItem,
  checkerOfKeyLevel,
  declaresWhoServes,
  type LeftOutReason,
  type Plan,
  type ResolvedSystem,
  type SelectedItem,
  type SystemPlan,
} from '../core/index.ts';
import { type Registration, type RunShape, registry, type SystemShape } from '../scenarios/index.ts';
import { FAILOVER_NODES_MIN, hasOwnFaults, isSuitable } from './names.ts';

export interface Subject {
  readonly system: ResolvedSystem;
  readonly plan: Pick<Plan, 'checkers' | 'workload'> & { readonly system: Pick<SystemPlan, 'from' | 'nodes' | 'services'> };
  /** The names of the services that promise to replace their leader. */
  readonly clusters: readonly string[];
}

export function systemShapeOf({ system, plan, clusters }: Subject): SystemShape {
  const { nodes, services } = plan.system;
  return {
    hasServices: services !== undefined,
    nodeCount: nodes.length,
    hasReplicas: clusters.length > 0,
    hasOwnFaults: hasOwnFaults(system),
  };
}

/** `addedFaults`: those that the groups have added to the run. */
export function runShapeOf(subject: Subject, hasFailovers: boolean, addedFaults: readonly string[]): RunShape {
  const { checkers, workload } = subject.plan;
  const hasPurposes = addedFaults.some((name) => subject.system.catalog.faults?.[name]?.purpose !== undefined);
  const checksKeys = Object.values(checkerOfKeyLevel).some((name) => checkers.includes(name));
  const testsStore = hasPurposes || checksKeys || workload.consistency !== undefined;
  return { ...systemShapeOf(subject), hasFailovers, testsStore };
}

/**
 * An item for each scenario that suits the system: left out if it has `reasonsOf`, and otherwise selected with its `detailsOf`. Those for
 * coverage suit every run, because any fault can meet their goals.
 */
export function listItems(
  subject: Subject,
  reasonsOf: (registration: Registration) => readonly LeftOutReason[],
  detailsOf: (registration: Registration) => Pick<SelectedItem, 'faults' | 'lacks' | 'extraMs'>,
): AgendaItem[] {
  const shape = systemShapeOf(subject);
  return registry.flatMap((registration): AgendaItem[] => {
    const { group, isOnRequest } = registration;
    const scenario = registration.scenario.name;
    if (group === 'failover' && mayFailOverUndeclared(subject)) return [{ scenario, state: 'left-out', reasons: ['no-failover'] }];
    const suitsEveryRun = group === 'coverage' && isOnRequest !== true;
    if (!suitsEveryRun && !isSuitable(registration, shape)) return [];
    const reasons = reasonsOf(registration);
    return [reasons.length > 0 ? { scenario, state: 'left-out', reasons } : { scenario, state: 'selected', ...detailsOf(registration) }];
  });
}

/** A user's cluster that does not say who serves may well replace its leader. */
function mayFailOverUndeclared({ system, plan, clusters }: Subject): boolean {
  const { from, nodes, services } = plan.system;
  const isOwnCluster = from !== undefined && services === undefined && nodes.length >= FAILOVER_NODES_MIN;
  return isOwnCluster && clusters.length === 0 && !declaresWhoServes(system);
}
