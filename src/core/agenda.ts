/** Which of Faultline's scenarios a run has, with which faults, and why each other one that suits the system is left out. */
import type { Ms } from './time.ts';

export const scenarioGroupNames = ['failover', 'database', 'application', 'coverage'] as const;
export type ScenarioGroup = (typeof scenarioGroupNames)[number];

/**
 * The order of the faults within the time limit.
 * - `drawn`: they are steps of the plan.
 * - `failovers`, `services`: the rounds of a cluster, and those of a system with services.
 * - `paced`: a system with services gets one fault in each interval.
 * - `alone`: the run repeats the scenarios that it names.
 */
export const profileNames = ['drawn', 'failovers', 'services', 'paced', 'alone'] as const;

/** `src/agenda/advice.ts` explains each, and has its remedy. */
export const leftOutReasons = [
  'not-asked',
  'named-faults',
  'interval',
  'time-limit',
  'nemesis-option',
  'not-default',
  'needs-own-run',
  'on-request',
  'no-partition',
  'no-failover',
  'no-faults',
  'schedule',
  'swarm',
  'older-plan',
] as const;
export type LeftOutReason = (typeof leftOutReasons)[number];

/** @experimental The scenarios of a module are part of every run, so only a run of such a scenario alone lists it. */
export interface Agenda {
  readonly profile: (typeof profileNames)[number];
  /** The groups whose faults and clients the run has. A scenario that runs alone has those of a default run. */
  readonly groups: readonly ScenarioGroup[];
  /** Whether the recovery is judged, and the written keys are read back, after each scenario. */
  readonly checksRecovery: boolean;
  /** Whether the user has named no faults. */
  readonly hasDefaultFaults: boolean;
  readonly items: readonly AgendaItem[];
}

/** The agenda of a run whose faults are written or drawn. */
export const onlyCoverage: Agenda = { profile: 'drawn', groups: ['coverage'], checksRecovery: false, hasDefaultFaults: false, items: [] };

export type AgendaItem = SelectedItem | LeftOutItem;

export interface SelectedItem {
  readonly scenario: string;
  readonly state: 'selected';
  /** The faults that it adds to those of the user and of its group. */
  readonly faults?: readonly string[];
  /** Those that it would add, but that this system or machine cannot have. */
  readonly lacks?: readonly LackingFault[];
  /** The time that it gets beyond the time limit. */
  readonly extraMs?: Ms;
}

export interface LeftOutItem {
  readonly scenario: string;
  readonly state: 'left-out';
  /** All of them must go for it to be selected. */
  readonly reasons: readonly LeftOutReason[];
}

export interface LackingFault {
  readonly fault: string;
  readonly why: string;
}

/** Undefined unless the scenario is selected. */
export function selectedItem({ items }: Agenda, name: string): SelectedItem | undefined {
  return items.find((item): item is SelectedItem => item.scenario === name && item.state === 'selected');
}

export function isLeftOutFor(item: AgendaItem, reason: LeftOutReason): boolean {
  return item.state === 'left-out' && item.reasons.includes(reason);
}

/** Whether the run has all scenarios for databases in turn, and not only those of a default run. */
export function hasAllScenarios({ profile, groups, items }: Agenda): boolean {
  return profile !== 'alone' && groups.includes('database') && !items.some((item) => isLeftOutFor(item, 'not-default'));
}
