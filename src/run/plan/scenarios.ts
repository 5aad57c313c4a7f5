/** What the agenda needs to know of a system, and what its scenarios add to a plan: time, clients with roles, and quicker polls. */
import { type AgendaSubject, FAILOVER_NODES_MIN, registrationOf, scenarioNamed } from '../../agenda/index.ts';
import {
  type Agenda,
  declaresWhoServes,
  type FaultChoice,
  hasGroup,
  type JsonObject,
  type Ms,
  type NodeId,
  nodesForClients,
  outagesWithin,
  type Plan,
  type ResolvedSystem,
  readsStatus,
  type ServicePlan,
  sequenceOf,
  serviceOf,
  servicesOf,
  soleScenarioOf,
  timingOf,
  type Workload,
  whoServesWith,
  worldNamed,
} from '../../core/index.ts';
import { type FaultSupport, unmetByRandomFault } from '../../nemesis/index.ts';
import { causesFailovers } from '../../scenarios/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { canHaveRoles, clientCountFor } from '../clients/roles.ts';
import { checkerNames, checkersFor } from './systems.ts';

/** A write that waits out a partition stays open for this many of the longest failovers. */
const LONG_TIMEOUT_FAILOVERS = 6;
/** One round of all scenarios takes about this many of the longest failovers. A default run has that time, within these bounds. */
const ROUND_FAILOVERS = 28;
const TIME_LIMIT_MIN_MS: Ms = 28_000;
const TIME_LIMIT_MAX_MS: Ms = 60_000;
const POLL_MIN_MS: Ms = 25;
const POLL_MAX_MS: Ms = 200;
const LIGHT_RATE = 30;

/** A failover scenario alone gets about four repeats. Any other one is at each of its places at least once, however long that takes. */
const ALONE_FAILOVERS = 10;
const ALONE_MS = { failoverMin: 8000, failoverMax: 40_000, ofServices: 10_000, ofCluster: 4000 } as const;

interface Subject {
  readonly system: ResolvedSystem;
  readonly config: JsonObject;
  readonly args: readonly string[];
  readonly nodes: readonly NodeId[];
  /** Undefined if the suite chooses the nodes. */
  readonly services: readonly ServicePlan[] | undefined;
  readonly workload: Workload;
  readonly support: FaultSupport;
}

type Cluster = Pick<Subject, 'config' | 'args' | 'nodes'>;

export type PlanBeforeFaults = Pick<Plan, 'system' | 'workload' | 'checkers'>;

export function agendaSubjectOf<Planned extends PlanBeforeFaults>(
  plan: Planned,
  system: ResolvedSystem,
  workload: Workload,
  support: FaultSupport,
): AgendaSubject & { readonly plan: Planned; readonly support: FaultSupport } {
  const { config, args, nodes, services } = plan.system;
  return {
    plan,
    system,
    support,
    clusters: servicesThatFailOver({ system, config, args, nodes, services, workload, support }),
    isDurable: promisesDurability(system, plan.system),
    whyImpossible: (name) => unmetByRandomFault(name, support)?.why,
  };
}

/** The fields of a plan that follow from its agenda, and from the further faults of its scenarios. */
export function dynamicFaultsOfAgenda(
  agenda: Agenda,
  scenarioFaults: readonly string[],
  support: FaultSupport,
  timeLimitMs: Ms,
): Pick<FaultChoice, 'agenda' | 'watchesFiles' | 'faultsWithPurpose' | 'outagesMs' | 'scenarioFaults'> {
  const faultsWithPurpose = scenarioFaults.filter((name) => support.faults[name]?.purpose !== undefined);
  const wantsWatches = agenda.items.some(({ scenario, state }) => state === 'selected' && registrationOf(scenario)?.watchesFiles === true);
  return {
    ...(wantsWatches && support.files() === true && { watchesFiles: true }),
    ...(faultsWithPurpose.length > 0 && { faultsWithPurpose }),
    ...(agenda.groups.includes('application') && { outagesMs: outagesWithin(timeLimitMs, support.isSimulated) }),
    ...(scenarioFaults.length > 0 && { scenarioFaults }),
    agenda,
  };
}

/** The names of the services that get the failover scenarios. These follow acknowledged writes, so the workload must have some. */
export function servicesThatFailOver(subject: Subject): string[] {
  if (Object.values(subject.workload.operations).every(({ readOnly }) => readOnly === true)) return [];
  return servicesOf(subject).flatMap((service) => (canFailOver(service, subject) ? service.name : []));
}

/** If a durable store with a leader does not say who serves, the first scenario finds out whether it fails over. */
function canFailOver({ nodes, hasLeader, takesClients, runs }: ServicePlan, subject: Subject): boolean {
  const { system, config, args, services, support } = subject;
  if (nodes.length < FAILOVER_NODES_MIN || runs === 'job') return false;
  const own = { services: [serviceOf(system, nodes[0] ?? '')] } as const;
  if (!declaresWhoServes(own)) return hasLeader && support.leader && promisesDurability(system, { config, args, nodes });
  const whoServes = whoServesWith(own, config);
  const serves = (up: readonly NodeId[]): boolean => whoServes({ nodes, up, cuts: [] }).length > 0;
  // Without a reported leader, only a service's own answers show a failover. Replicas that each serve alone elect nobody.
  if (services !== undefined && !hasLeader && (!takesClients || serves(nodes.slice(0, 1)))) return false;
  return nodes.every((away) => serves(nodes.filter((node) => node !== away)));
}

/** Undefined if the user's module neither declares nor implies it. */
export function durabilityOf(system: ResolvedSystem, { system: planned }: Plan): boolean | undefined {
  if (promisesDurability(system, planned)) return true;
  return planned.from === undefined ? false : declaredDurability(system, planned);
}

/** Whether the user's module is taken to be durable only because one of its checkers implies that. */
export function isDurabilityAssumed(system: ResolvedSystem, { system: planned }: Plan): boolean {
  return planned.from !== undefined && declaredDurability(system, planned) === undefined && promisesDurability(system, planned);
}

function promisesDurability(system: ResolvedSystem, cluster: Cluster): boolean {
  const known = checkersFor(system);
  const isImplied = checkerNames(system.catalog.checkers).some((name) => known.get(name)?.impliesDurability === true);
  return declaredDurability(system, cluster) ?? isImplied;
}

function declaredDurability({ catalog }: ResolvedSystem, { config, args, nodes }: Cluster): boolean | undefined {
  return catalog.durable ?? catalog.durableIf?.(config, nodes.length, args);
}

/** Gives a plan the time for its scenarios, and the clients and polls that show their effects. What the user has stated holds. */
export function fittedToScenarios(plan: Plan, entry: SuiteEntry, system: ResolvedSystem, workload: Workload): Plan {
  const isTimeOpen = entry.open?.includes('timeLimit') === true;
  const timeLimitMs = isTimeOpen ? neededTimeMs(plan, system) : plan.phases.safetyMs;
  // A single scenario has to be triggered, however few operations its faults let through.
  const limits = plan.aims?.kind !== 'sequence' ? plan.limits : { ...plan.limits, minOkDuringFaults: 0, ...entry.limits, maxIdleFaults: 1 };
  const timed = { ...(isTimeOpen ? endingAtEvidence(plan, system) : plan), limits, phases: { ...plan.phases, safetyMs: timeLimitMs } };
  return withLightLoadIfNeeded(hasGroup(plan, 'failover') ? watchingFailovers(timed, entry, system, workload) : timed, system);
}

/** For a plan whose only scenario sends many requests of its own. */
export function withLightLoadIfNeeded<Planned extends Plan>(plan: Planned, system: ResolvedSystem): Planned {
  const { aims, load, phases } = plan;
  const sole = soleScenarioOf(plan);
  if (sole === undefined || aims?.allowsFullSpeed !== true || scenarioNamed(sole.name, system).needsLightLoad !== true) return plan;
  return {
    ...plan,
    load: { ...load, ratePerSecond: LIGHT_RATE },
    phases: phases.statusIntervalMs === undefined ? phases : { ...phases, statusIntervalMs: POLL_MAX_MS },
  };
}

/**
 * `all` asks for breadth, and its other scenarios repeat many of the same faults. A named scenario keeps its whole time. So does a simulated
 * one, because the command that repeats its run names it, and must give the same events.
 */
function endingAtEvidence(plan: Plan, system: ResolvedSystem): Plan {
  const aims = sequenceOf(plan);
  const sole = soleScenarioOf(plan);
  if (aims?.askedBy !== 'all' || sole === undefined) return plan;
  const { group, needsWholeTime = false } = scenarioNamed(sole.name, system);
  const isOursForClusters = group !== undefined && plan.system.services === undefined;
  if (!isOursForClusters || needsWholeTime || !worldNamed(plan.world).realProcesses) return plan;
  return { ...plan, aims: { ...aims, endsAtEvidence: true } };
}

/** The time limit that the scenarios of the plan need. */
export function neededTimeMs(plan: Plan, system: ResolvedSystem): Ms {
  const { phases } = plan;
  const sole = soleScenarioOf(plan);
  const { config, services } = plan.system;
  const longestMs = timingOf(system, config).failoverMs[1];
  if (sole !== undefined) {
    const named = scenarioNamed(sole.name, system);
    if (named.aloneMs !== undefined) return named.aloneMs;
    const mayFailOver = causesFailovers(named) || (named.group === undefined && services === undefined);
    if (mayFailOver) return Math.min(ALONE_MS.failoverMax, Math.max(ALONE_MS.failoverMin, ALONE_FAILOVERS * longestMs));
    return services === undefined ? ALONE_MS.ofCluster : ALONE_MS.ofServices;
  }
  // The failovers of a service are added to the time limit.
  if (!hasGroup(plan, 'failover') || services !== undefined) return phases.safetyMs;
  return Math.max(phases.safetyMs, Math.min(TIME_LIMIT_MAX_MS, Math.max(TIME_LIMIT_MIN_MS, ROUND_FAILOVERS * longestMs)));
}

function watchingFailovers(plan: Plan, entry: SuiteEntry, system: ResolvedSystem, workload: Workload): Plan {
  const { roundMs, failoverMs } = timingOf(system, plan.system.config);
  const pollMs = Math.min(POLL_MAX_MS, Math.max(POLL_MIN_MS, Math.round(roundMs / 2)));
  const phases = { ...plan.phases, ...(readsStatus(system) && { statusIntervalMs: pollMs }) };
  if (!canHaveRoles(workload, plan.workload)) return { ...plan, phases };

  const { load } = plan;
  const hasOwnCount = entry.load.concurrency !== undefined && entry.open?.includes('concurrency') !== true;
  const concurrency = hasOwnCount ? load.concurrency : clientCountFor(nodesForClients(plan.system).length);
  const { attemptTimeoutMs, operationTimeoutMs } = entry.load;
  const longTimeoutMs = attemptTimeoutMs ?? operationTimeoutMs ?? Math.max(load.operationTimeoutMs, LONG_TIMEOUT_FAILOVERS * failoverMs[1]);
  return { ...plan, phases, load: { ...load, concurrency, roles: { readRetryMs: pollMs, longTimeoutMs } } };
}
