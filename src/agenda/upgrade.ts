/**
 * The agenda of a plan that stores none: one of an earlier release, or one whose faults are all fixed steps. A plan whose other fields were
 * edited counts as such a plan too, so that the edit has its effect.
 */
import {
  type Agenda,
  type AgendaItem,
  type DynamicFaultsPlan,
  defined,
  editionOf,
  type LeftOutReason,
  type Plan,
  possibleFaults,
  type ScenarioGroup,
  scenarioGroupNames,
  scenarioSequenceOf,
} from '../core/index.ts';
import { type Registration, repeatedStalls } from '../scenarios/index.ts';
import { earlierFieldsOf } from './earlier-fields.ts';
import { listItems, runShapeOf, type Subject } from './subject.ts';

interface PlannedSubject extends Subject {
  readonly plan: Plan;
}

export function agendaOf(subject: PlannedSubject): Agenda {
  return storedAgenda(subject.plan) ?? upgrade(subject);
}

/** Whether the run has the faults and clients of this group. Unlike the whole agenda, that is known without the system. */
export function hasGroup(plan: Plan, group: ScenarioGroup): boolean {
  return storedAgenda(plan)?.groups.includes(group) ?? impliesGroup(plan.aims, group);
}

function storedAgenda(plan: Plan): Agenda | undefined {
  const { aims } = plan;
  if (aims?.agenda === undefined) return undefined;
  const { agenda } = aims;
  const written = earlierFieldsOf(agenda);
  const hasSameGroups = scenarioGroupNames.every((group) => agenda.groups.includes(group) === impliesGroup(aims, group));
  if (agenda.profile !== impliedProfile(plan) || !hasSameGroups || written.isChecked !== aims.isChecked) return undefined;
  const hasSameScenarios =
    agenda.profile === 'alone'
      ? agenda.items.map(({ scenario }) => scenario).join() === namedScenarios(plan).join()
      : written.databaseScenarios === aims.databaseScenarios && written.stallsMs === aims.stallsMs;
  return hasSameScenarios ? agenda : undefined;
}

function upgrade(subject: PlannedSubject): Agenda {
  const { plan } = subject;
  const { aims } = plan;
  const profile = impliedProfile(plan);
  const named = namedScenarios(plan).map((scenario): AgendaItem => ({ scenario, state: 'selected' }));
  return {
    profile,
    groups: scenarioGroupNames.filter((group) => impliesGroup(aims, group)),
    checksRecovery: aims?.isChecked === true,
    hasDefaultFaults: profile !== 'alone' && (aims?.databaseScenarios ?? aims?.stallsMs) !== undefined,
    items: profile === 'alone' ? named : impliedItems(subject),
  };
}

function impliedProfile({ aims, system }: Plan): Agenda['profile'] {
  if (aims?.only !== undefined) return 'alone';
  if (aims !== undefined && system.services !== undefined) return aims.intervalMs === undefined ? 'services' : 'paced';
  return aims?.hasFailovers === true ? 'failovers' : 'drawn';
}

function impliesGroup(aims: DynamicFaultsPlan | undefined, group: ScenarioGroup): boolean {
  if (group === 'failover') return aims?.hasFailovers === true;
  if (group === 'database') return aims?.databaseScenarios !== undefined;
  return group === 'coverage' || aims?.outagesMs !== undefined;
}

function namedScenarios(plan: Plan): string[] {
  return [...new Set(scenarioSequenceOf(plan)?.map(({ name }) => name))];
}

function impliedItems(planned: PlannedSubject): AgendaItem[] {
  const { plan } = planned;
  const { aims } = plan;
  const hasFailovers = aims?.hasFailovers === true;
  // The plan has its failovers, whatever the module says by now.
  const subject = hasFailovers && planned.clusters.length === 0 ? { ...planned, clusters: [''] } : planned;
  const shape = runShapeOf(subject, hasFailovers, aims?.faultsWithPurpose ?? []);
  const reasonsOf = (registration: Registration): LeftOutReason[] => {
    const { scenario, group, isOnRequest, since = 0 } = registration;
    if (isOnRequest === true && aims === undefined) return ['on-request', whyLeftOut(plan)];
    if (isOnRequest === true) return scenario.uses.every((kind) => mayAdd(plan, kind)) ? [] : ['on-request'];
    const lacksTime = scenario === repeatedStalls && aims?.stallsMs === undefined;
    if (!impliesGroup(aims, group) || lacksTime || editionOf(plan) < since) return [whyLeftOut(plan)];
    return aims?.databaseScenarios === 'default' && registration.isDefault?.(shape) === false ? ['not-default'] : [];
  };
  return listItems(subject, reasonsOf, ({ scenario }) => (scenario === repeatedStalls ? defined({ extraMs: aims?.stallsMs }) : {}));
}

function mayAdd(plan: Plan, kind: string): boolean {
  return possibleFaults({ ...plan, faults: [] }).some((fault) => fault.kind === kind);
}

function whyLeftOut({ aims, faults, faultsDrawn, swarmKinds }: Plan): LeftOutReason {
  if (swarmKinds !== undefined) return 'swarm';
  if (aims !== undefined) return 'older-plan';
  return faults.length === 0 || faultsDrawn === true ? 'no-faults' : 'schedule';
}
