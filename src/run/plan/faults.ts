/** The faults of a plan: those that are known before the run, and the bounds for those that it adds to meet its goals. */
import {
  declaredTimingOf,
  type JsonObject,
  type Ms,
  type Plan,
  type ResolvedSystem,
  type ServicePlan,
  unroll,
  type Workload,
} from '../../core/index.ts';
import { type FaultSupport, maintenance, randomSchedule, requireDrawable } from '../../nemesis/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { scenarioAimsOf } from './scenarios.ts';

/** The time limits of the default suites. A shorter one is taken for the wish to have a quick run. */
const FULL_RUN_MS = { ofServices: 20_000, ofCluster: 10_000 } as const;
const OVERTIME_MS_PER_SERVICE: Ms = 30_000;
/** Time for a long partition and a long outage of each of five nodes, and for their recovery. */
const OVERTIME_FAILOVERS = 20;

interface FaultsRequest {
  readonly seed: number;
  readonly system: ResolvedSystem;
  readonly config: JsonObject;
  /** Undefined if the suite chooses the nodes. */
  readonly services: readonly ServicePlan[] | undefined;
  readonly timeLimitMs: Ms;
  readonly support: FaultSupport;
  readonly workload: Workload;
}

/** All faults of a system with services are added during its run, because they depend on the links that it uses. */
export function planFaults(
  { nemesis, open, load, edition, system: { nodes, args } }: SuiteEntry,
  request: FaultsRequest,
): Pick<Plan, 'faults' | 'faultsDrawn' | 'aims'> {
  if (nemesis.kind !== 'random') return { faults: nemesis.kind === 'none' ? [] : nemesis.steps };
  const { randomFaults, intervalMs, durationMs, only } = nemesis;
  const schedule = { ...request, nodes, args, randomFaults, intervalMs, durationMs };
  requireDrawable(schedule);
  const script = maintenance.run({ ...schedule, script: randomSchedule.run(schedule) });
  const isAlone = only !== undefined;
  const isPaced = !isAlone && request.services !== undefined && open?.includes('interval') !== true;
  const pace = isPaced ? { durationMs, intervalMs } : { durationMs };
  const isQuick = !isAlone && request.timeLimitMs < (request.services === undefined ? FULL_RUN_MS.ofCluster : FULL_RUN_MS.ofServices);
  const overtimeMs = isQuick ? 0 : overtimeMsOf(request);
  const hasScenarios = nemesis.hasScenarios === true && !isPaced && !isQuick;
  const hasDefaultFaults = open?.includes('faults') === true;
  const extent = nemesis.hasAllScenarios === true ? 'all' : 'default';
  const newScenarios = isAlone || (hasDefaultFaults && edition !== 0) ? extent : undefined;
  const allowsFullSpeed = open?.includes('rate') === true || (load.ratePerSecond ?? 0) === 0;
  const ofScenarios = hasScenarios ? scenarioAimsOf({ ...schedule, only, hasDefaultFaults, newScenarios, allowsFullSpeed }) : {};
  const isDrawn = request.services === undefined && ofScenarios.hasFailovers !== true && !isAlone;
  return {
    faults: isDrawn ? unroll(script) : [],
    faultsDrawn: true,
    ...((randomFaults.length > 0 || isAlone) && {
      aims: { randomFaults: [...randomFaults], ...pace, ...ofScenarios, overtimeMs, added: [] },
    }),
  };
}

function overtimeMsOf({ system, config, services }: FaultsRequest): Ms {
  const failoverMs = declaredTimingOf(system, config)?.failoverMs[1] ?? 0;
  return OVERTIME_MS_PER_SERVICE * (services?.length ?? 1) + OVERTIME_FAILOVERS * failoverMs;
}
