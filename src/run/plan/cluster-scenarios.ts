/** What `nemesis.scenarios` adds to the plan of a cluster: faults, clients with roles, and quicker polls. */
import {
  type AimsPlan,
  declaresWhoServes,
  type JsonObject,
  type Ms,
  type NodeId,
  type Plan,
  type ResolvedSystem,
  readsStatus,
  timingOf,
  type Workload,
  whoServesWith,
} from '../../core/index.ts';
import { type FaultSupport, unmetByRandomFault } from '../../nemesis/index.ts';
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

interface ScenarioRequest {
  readonly system: ResolvedSystem;
  readonly config: JsonObject;
  readonly nodes: readonly NodeId[];
  readonly workload: Workload;
  readonly randomFaults: readonly string[];
  readonly support: FaultSupport;
}

export function scenarioAimsOf(request: ScenarioRequest): Pick<AimsPlan, 'hasFailovers' | 'scenarioFaults'> {
  const { system, nodes, randomFaults, support } = request;
  const kindOf = (name: string): string => support.randomFaults.get(name)?.draw(1, name, nodes, false).kind ?? '';
  const namedKinds = randomFaults.map(kindOf);
  const hasFailovers = namedKinds.includes('partition') && canFailOver(request);
  const wanted = hasFailovers ? ['delay', 'hold'] : [];
  if (namedKinds.includes('kill') && nodes.length > 1 && promisesDurability(system)) wanted.push('kill-all', 'power-cut-all');

  const scenarioFaults = wanted.filter((name) => {
    const kind = kindOf(name);
    const isLeftOut = system.catalog.defaultFaults !== undefined && !namedKinds.includes(kind);
    return !isLeftOut && support.tolerates(kind) && unmetByRandomFault(name, support) === undefined;
  });
  return { ...(hasFailovers && { hasFailovers }), ...(scenarioFaults.length > 0 && { scenarioFaults }) };
}

/** The scenarios follow acknowledged writes. If a durable store with a leader does not say who serves, the first one finds out whether it fails over. */
function canFailOver({ system, config, nodes, workload, support }: ScenarioRequest): boolean {
  const hasWrites = Object.values(workload.operations).some(({ readOnly }) => readOnly !== true);
  if (nodes.length < 3 || !hasWrites) return false;
  if (!declaresWhoServes(system)) return support.leader && promisesDurability(system);
  const whoServes = whoServesWith(system, config);
  return nodes.every((away) => whoServes({ nodes, up: nodes.filter((node) => node !== away), cuts: [] }).length > 0);
}

function promisesDurability(system: ResolvedSystem): boolean {
  const known = checkersFor(system);
  const isImplied = checkerNames(system.catalog.checkers).some((name) => known.get(name)?.impliesDurability === true);
  return system.catalog.durable ?? isImplied;
}

/** Gives a plan with failover scenarios the time for them, and the clients and polls that show their effects. What the user has stated holds. */
export function watchingFailovers(plan: Plan, entry: SuiteEntry, system: ResolvedSystem, workload: Workload): Plan {
  if (plan.aims?.hasFailovers !== true) return plan;
  const { roundMs, failoverMs } = timingOf(system, plan.system.config);
  const pollMs = Math.min(POLL_MAX_MS, Math.max(POLL_MIN_MS, Math.round(roundMs / 2)));
  const neededMs = Math.min(TIME_LIMIT_MAX_MS, Math.max(TIME_LIMIT_MIN_MS, ROUND_FAILOVERS * failoverMs[1]));
  const safetyMs = Math.max(plan.phases.safetyMs, entry.open?.includes('timeLimit') === true ? neededMs : 0);
  const phases = { ...plan.phases, safetyMs, ...(readsStatus(system) && { statusIntervalMs: pollMs }) };
  if (!canHaveRoles(workload, plan.workload)) return { ...plan, phases };

  const { load } = plan;
  const hasOwnCount = entry.load.concurrency !== undefined && entry.open?.includes('concurrency') !== true;
  const concurrency = hasOwnCount ? load.concurrency : clientCountFor(plan.system.nodes.length);
  const { attemptTimeoutMs, operationTimeoutMs } = entry.load;
  const longTimeoutMs = attemptTimeoutMs ?? operationTimeoutMs ?? Math.max(load.operationTimeoutMs, LONG_TIMEOUT_FAILOVERS * failoverMs[1]);
  return { ...plan, phases, load: { ...load, concurrency, roles: { readRetryMs: pollMs, longTimeoutMs } } };
}
