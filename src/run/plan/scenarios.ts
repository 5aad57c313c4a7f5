/** What `nemesis.scenarios` adds to a plan: faults, time, clients with roles, and quicker polls. */
import {
  type AimsPlan,
  declaresWhoServes,
  defined,
  type JsonObject,
  type Ms,
  type NodeId,
  nodesForClients,
  outagesWithin,
  type Plan,
  type ResolvedSystem,
  readsStatus,
  type ScenarioSelection,
  type ScenarioTurn,
  type ServicePlan,
  serviceOf,
  servicesOf,
  timingOf,
  type Workload,
  whoServesWith,
  worldNamed,
} from '../../core/index.ts';
import { FAILOVER_NODES_MIN, type FaultSupport, unmetByRandomFault } from '../../nemesis/index.ts';
import { ALL_STALLS_MS, causesFailovers, majorityServes } from '../../scenarios/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { canHaveRoles, clientCountFor } from '../clients/roles.ts';
import { faultsOfDatabaseScenarios } from './database-scenarios.ts';
import { scenarioNamed } from './scenario-names.ts';
import { checkerNames, checkersFor } from './systems.ts';

/** A write that waits out a partition stays open for this many of the longest failovers. */
const LONG_TIMEOUT_FAILOVERS = 6;
/** One round of all scenarios takes about this many of the longest failovers. A default run has that time, within these bounds. */
const ROUND_FAILOVERS = 28;
const TIME_LIMIT_MIN_MS: Ms = 28_000;
const TIME_LIMIT_MAX_MS: Ms = 60_000;
/** The repeated stalls add this share of the time limit, until they have all that they need. It makes a default run a seventh longer. */
const STALLS_SHARE = 0.24;
const POLL_MIN_MS: Ms = 25;
const POLL_MAX_MS: Ms = 200;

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

interface ScenarioRequest extends Subject {
  readonly randomFaults: readonly string[];
  /** Whether the user has named no faults. */
  readonly hasDefaultFaults: boolean;
  /** The extent of the scenarios for databases, and of the repeated stalls. Undefined if the run keeps the scenarios of earlier releases. */
  readonly newScenarios: 'default' | 'all' | undefined;
  readonly allowsFullSpeed: boolean;
  readonly timeLimitMs: Ms;
  readonly only: ScenarioSelection | undefined;
}

export function scenarioAimsOf(request: ScenarioRequest): Partial<AimsPlan> {
  const { system, nodes, services, randomFaults, hasDefaultFaults, timeLimitMs, only, support } = request;
  const kindOf = (name: string): string => support.randomFaults.get(name)?.draw(1, name, nodes, false).kind ?? '';
  const namedKinds = randomFaults.map(kindOf);
  // A suite that names the faults of an application keeps the scenarios that it was written for.
  const wantsFailovers = services === undefined || hasDefaultFaults || only !== undefined;
  const hasFailovers = wantsFailovers && namedKinds.includes('partition') && servicesThatFailOver(request).length > 0;
  const mayStopAll = nodes.length > 1 && (services === undefined || hasFailovers) && promisesDurability(system, request);
  const ofAllNodes = ['kill-all', 'power-cut-all'];

  const wanted = hasFailovers ? ['delay', 'hold'] : [];
  // A power cut would give every service of an application another kind of disk.
  if (namedKinds.includes('kill') && mayStopAll) wanted.push(...(services === undefined ? ofAllNodes : ['kill-all']));
  if (services !== undefined) wanted.push(...['hold', 'fragment', 'restart'].filter((kind) => !Object.hasOwn(support.faults, kind)));
  if (only !== undefined && hasDefaultFaults) {
    const { scenario, isOnRequest } = scenarioNamed(only.name, system);
    const missing = scenario.uses.filter((name) => !namedKinds.includes(name) && !ofAllNodes.includes(name));
    if (isOnRequest !== true) wanted.push(...missing);
  }
  const requested = only?.isRequired === true ? faultsOnRequest(only.name, system).filter((name) => !namedKinds.includes(name)) : [];
  wanted.push(...requested);

  const scenarioFaults = [...new Set(wanted)].filter((name) => {
    const kind = kindOf(name);
    const isNamed = namedKinds.includes(kind) || requested.includes(name);
    const isLeftOut = kind === '' || (system.catalog.defaultFaults !== undefined && !isNamed);
    return !isLeftOut && support.tolerates(kind) && unmetByRandomFault(name, support) === undefined;
  });
  // A pause of the load breaks nothing, so even `defaultFaults` does not rule it out.
  if (services !== undefined && !Object.hasOwn(support.faults, 'pause-load')) scenarioFaults.push('pause-load');
  const databaseScenarios = services === undefined ? request.newScenarios : undefined;
  const usesDatabaseFaults =
    databaseScenarios !== undefined && (only === undefined || scenarioNamed(only.name, system).group === 'database');
  if (usesDatabaseFaults) {
    const needed = faultsOfDatabaseScenarios(databaseScenarios, {
      ...request,
      namedKinds,
      hasFailovers,
      isDurable: promisesDurability(system, request),
    });
    scenarioFaults.push(...needed.filter((name) => !scenarioFaults.includes(name)));
  }
  const faultsWithPurpose = scenarioFaults.filter((name) => support.faults[name]?.purpose !== undefined);
  return {
    ...defined({ databaseScenarios }),
    ...(databaseScenarios !== undefined && request.allowsFullSpeed && { allowsFullSpeed: true }),
    ...(faultsWithPurpose.length > 0 && { faultsWithPurpose }),
    ...(hasFailovers && { hasFailovers }),
    ...(services !== undefined && { outagesMs: outagesWithin(timeLimitMs, support.isSimulated) }),
    ...defined({ stallsMs: stallsMsOf(request) }),
    ...(scenarioFaults.length > 0 && { scenarioFaults }),
    isChecked: true,
    ...defined({ only }),
  };
}

/** No list of default faults has those of a scenario that runs only on request, so naming the scenario names them too. */
function faultsOnRequest(name: string, system: ResolvedSystem): readonly string[] {
  const { scenario, isOnRequest } = scenarioNamed(name, system);
  return isOnRequest === true ? scenario.uses : [];
}

function stallsMsOf({ services, newScenarios, only, timeLimitMs }: ScenarioRequest): Ms | undefined {
  if (services === undefined || newScenarios === undefined || only !== undefined) return undefined;
  return newScenarios === 'all' ? ALL_STALLS_MS : Math.min(ALL_STALLS_MS, Math.round(STALLS_SHARE * timeLimitMs));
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
  const timeLimitMs = entry.open?.includes('timeLimit') === true ? neededTimeMs(plan, system) : plan.phases.safetyMs;
  // A single scenario has to be triggered, however few operations its faults let through.
  const limits = plan.aims?.only === undefined ? plan.limits : { ...plan.limits, minOkDuringFaults: 0, ...entry.limits, maxIdleFaults: 1 };
  const timed = { ...plan, limits, phases: { ...plan.phases, safetyMs: timeLimitMs } };
  return plan.aims?.hasFailovers === true ? watchingFailovers(timed, entry, system, workload) : timed;
}

/** The plan with this scenario instead of its faults. System, load and checks stay. Throws bad input for an unknown name. */
export function withOnlyScenario(plan: PlanWithAims, name: string, system: ResolvedSystem): PlanWithAims {
  const { turns: _turns, ...stored } = plan.aims;
  const requested = worldNamed(plan.world).privateNamespaces ? faultsOnRequest(name, system) : [];
  const missing = requested.filter((fault) => !stored.randomFaults.includes(fault) && stored.scenarioFaults?.includes(fault) !== true);
  const faults = missing.length > 0 && { scenarioFaults: [...(stored.scenarioFaults ?? []), ...missing] };
  const aims: AimsPlan = { ...stored, ...faults, isChecked: true, only: { name, isRequired: true }, added: [] };
  const timeLimitMs = neededTimeMs({ ...plan, aims }, system);
  return {
    ...plan,
    faults: [],
    aims: { ...aims, overtimeMs: Math.max(aims.overtimeMs, timeLimitMs) },
    phases: { ...plan.phases, safetyMs: timeLimitMs },
    limits: { ...plan.limits, minOkDuringFaults: 0, maxIdleFaults: 1 },
  };
}

type PlanWithAims = Plan & { readonly aims: AimsPlan };

/** The same for `shrink`: with these scenarios in a row, and a majority phase only if it is the last. Undefined if the run had none. */
export function withOnlyTurns({ core, aims, ...plan }: Plan, turns: readonly ScenarioTurn[], system: ResolvedSystem): Plan | undefined {
  const last = turns.at(-1);
  if (aims === undefined || last === undefined) return undefined;
  const { minOk: _minOk, ...limits } = plan.limits;
  const alone = withOnlyScenario({ ...plan, aims, limits }, last.name, system);
  const phases = { ...alone.phases, safetyMs: turns.length * alone.phases.safetyMs };
  const inRow = { ...alone, aims: { ...alone.aims, turns }, phases };
  if (last.name === majorityServes.name) return { ...inRow, ...defined({ core }) };
  return { ...inRow, phases: { ...phases, coreMs: 0 } };
}

function neededTimeMs({ aims, phases, system: { config, services } }: Plan, system: ResolvedSystem): Ms {
  const longestMs = timingOf(system, config).failoverMs[1];
  if (aims?.only !== undefined) {
    const named = scenarioNamed(aims.only.name, system);
    if (named.aloneMs !== undefined) return named.aloneMs;
    const mayFailOver = causesFailovers(named) || (named.group === undefined && services === undefined);
    if (mayFailOver) return Math.min(ALONE_MS.failoverMax, Math.max(ALONE_MS.failoverMin, ALONE_FAILOVERS * longestMs));
    return services === undefined ? ALONE_MS.ofCluster : ALONE_MS.ofServices;
  }
  // The failovers of a service are added to the time limit.
  if (aims?.hasFailovers !== true || services !== undefined) return phases.safetyMs;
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
