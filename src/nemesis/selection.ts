/** Which scenarios a plan selects, and what a pass says about the others. */
import {
  declaresWhoServes,
  type Goal,
  goal,
  isForScenarios,
  type Plan,
  type ScenarioResult,
  type ScenarioTurn,
  servicesOf,
  turnsIn,
  worldNamed,
} from '../core/index.ts';
import { type Registration, registry, type ScenarioGroup } from '../scenarios/index.ts';
import type { RunView } from './run-view.ts';

/** What keeps a scenario from running. */
export interface Obstacle {
  readonly lack: string;
  readonly advice: string;
  /** Nothing is missing, but a default run has no time for it. */
  readonly isLeftToAll?: true;
}

/** With fewer nodes, no majority is left when the leader fails. */
export const FAILOVER_NODES_MIN = 3;

const NO_FAILOVER: Obstacle = {
  lack: 'the system does not promise to replace its leader, or gets no writes',
  advice: 'If a majority of three or more nodes serves alone, declare `whoServes: majority`',
};

/** Why no service of the run gets a failover scenario. */
export function whyNoFailover({ plan }: RunView): Obstacle {
  if (servicesOf(plan.system).some(({ nodes }) => nodes.length >= FAILOVER_NODES_MIN)) return NO_FAILOVER;
  if (plan.system.services === undefined) return { lack: 'the cluster has fewer than three nodes', advice: 'Use --nodes 3 or more' };
  return { lack: 'no service has three or more nodes', advice: 'If a service is replicated, give it `replicas: 3` or more' };
}

const ADVICE_FOR_GROUP =
  'For the scenarios, use the default faults and time limit, `nemesis: { scenarios: true }` in a suite, or --scenario all';

/** Only the world `namespaces` can drop the packets of a connection. */
export const SILENT_OPTIONS = '--scenario silent-connections --world namespaces';

/** On an attached cluster, a budget only gives new seeds. */
export function leftToAll({ world }: Plan): Obstacle {
  const advice = `For the other scenarios, use --scenario all${worldNamed(world).startsNodes ? ' or --budget' : ''}`;
  return { lack: 'a default run leaves it out', advice, isLeftToAll: true };
}

/** Whether this is a scenario for databases that a default run only names. */
export function isLeftToAll(plan: Plan, registration: Registration | undefined): boolean {
  if (registration?.group !== 'database' || plan.aims?.databaseScenarios !== 'default' || turnsIn(plan) !== undefined) return false;
  return registration.isDefaultOf?.(plan) !== true;
}

/** A module's scenario takes the name from one of ours. */
export function selectedScenarios({ plan, system }: RunView): Registration[] {
  const ofModule = new Set(system.catalog.scenarios?.map(({ name }) => name));
  // The profiles call scenarios of the other groups themselves.
  const isReplaced = ({ group, scenario }: Registration): boolean => group === 'database' && ofModule.has(scenario.name);
  if (turnsIn(plan) === undefined) return registry.filter((each) => hasGroup(plan, each.group) && !isReplaced(each));
  return registry.filter(({ scenario: { name } }) => !ofModule.has(name) && hasTurn(plan, name));
}

/** False if the plan names its scenarios, and not this one, or not at this place. */
export function hasTurn(plan: Plan, scenario: string, placeName?: string): boolean {
  return turnsIn(plan)?.some((turn) => turn.name === scenario && (placeName === undefined || isAt(turn, placeName))) ?? true;
}

export function isAt({ place }: ScenarioTurn, placeName: string): boolean {
  return place === undefined || place === placeName;
}

/** The goals of coverage follow from the record, so a written schedule has them too. */
export function hasGroup({ aims }: Plan, group: ScenarioGroup): boolean {
  if (group === 'failover') return aims?.hasFailovers === true;
  if (group === 'database') return aims?.databaseScenarios !== undefined;
  return group === 'coverage' || aims?.outagesMs !== undefined;
}

/** One goal for each group that suits the system. It is met if the run has the group, so that one seed of a campaign makes up for the others. */
export function groupGoals(run: RunView): Goal[] {
  return suitableGroups(run).map(({ group, title, obstacle }) => {
    const text = {
      id: `${group}-scenarios`,
      what: `the run has ${title}`,
      test: title,
      ...obstacle,
      required: false,
      isShared: true as const,
      // A plan that was written or shrunk for one situation needs no such advice.
      ...(run.plan.isShrunk !== true && (run.plan.faultsDrawn === true || run.plan.faults.length === 0) && { hasRemedy: true as const }),
    };
    return goal(text, hasGroup(run.plan, group) && 'its options select them');
  });
}

export function unselectedResults(run: RunView): ScenarioResult[] {
  const leftOut = suitableGroups(run).filter(({ group }) => !hasGroup(run.plan, group));
  return leftOut.flatMap(({ group, obstacle }) => {
    const state = obstacle === NO_FAILOVER ? 'unavailable' : 'not-selected';
    const members = registry.filter((registration) => registration.group === group);
    return members.map(({ scenario }) => ({ scenario: scenario.name, state, detail: obstacle.lack, advice: obstacle.advice, spans: [] }));
  });
}

interface SuitableGroup {
  readonly group: ScenarioGroup;
  readonly title: string;
  /** Why the run lacks it, if it does. */
  readonly obstacle: Obstacle;
}

function suitableGroups({ plan, system, clusters, whyImpossible }: RunView): SuitableGroup[] {
  const { services, nodes, from } = plan.system;
  const leftOut = { lack: 'the options leave them out', advice: ADVICE_FOR_GROUP };
  const lacksPartitions = plan.aims?.isChecked === true && services === undefined;
  const failovers = { group: 'failover', title: 'the failover scenarios' } as const;
  const groups: SuitableGroup[] = [];
  if (clusters.length > 0) {
    const withoutPartitions = {
      lack: 'the faults include no partition',
      advice: whyImpossible?.('partition') ?? 'For the failover scenarios, add partition to the faults',
    };
    groups.push({ ...failovers, obstacle: lacksPartitions ? withoutPartitions : leftOut });
  } else if (services === undefined && nodes.length >= FAILOVER_NODES_MIN && from !== undefined && !declaresWhoServes(system)) {
    groups.push({ ...failovers, obstacle: NO_FAILOVER });
  }
  if (services === undefined && hasGroup(plan, 'failover') && Object.values(system.catalog.faults ?? {}).some(isForScenarios)) {
    const advice = 'For the scenarios for databases, name no faults, or use --scenario all';
    groups.push({ group: 'database', title: 'the scenarios for databases', obstacle: { ...leftOut, advice } });
  }
  if (services !== undefined) groups.push({ group: 'application', title: 'the scenarios for applications', obstacle: leftOut });
  return groups;
}
