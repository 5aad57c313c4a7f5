/** The faults of a plan: those that are known before the run, and the bounds for those that it adds to meet its goals. */
import { type AgendaRequest, chooseAgenda, fullRunMs } from '../../agenda/index.ts';
import { declaredTimingOf, type Ms, type Plan, type ResolvedSystem, turnOf, unroll, type Workload } from '../../core/index.ts';
import { type FaultSupport, maintenance, randomSchedule, requireDrawable } from '../../nemesis/index.ts';
import type { SuiteEntry, SuiteNemesis } from '../../suite/index.ts';
import { agendaSubjectOf, dynamicFaultsOfAgenda, type PlanBeforeFaults } from './scenarios.ts';

const EXTENSION_MS_PER_SERVICE: Ms = 30_000;
/** Time for a long partition and a long outage of each of five nodes, and for their recovery. */
const EXTENSION_FAILOVERS = 20;

interface FaultsRequest {
  readonly plan: PlanBeforeFaults & Pick<Plan, 'seed' | 'phases'>;
  readonly system: ResolvedSystem;
  readonly support: FaultSupport;
  readonly workload: Workload;
}

/** All faults of a system with services are added during its run, because they depend on the links that it uses. */
export function planFaults(
  { nemesis, open = [], load }: SuiteEntry,
  request: FaultsRequest,
): Pick<Plan, 'faults' | 'faultsDrawn' | 'aims'> {
  if (nemesis.kind !== 'random') return { faults: nemesis.kind === 'none' ? [] : nemesis.steps };
  const { plan, system, support, workload } = request;
  const { randomFaults, intervalMs, durationMs, only } = nemesis;
  const timeLimitMs = plan.phases.safetyMs;
  const schedule = { seed: plan.seed, nodes: plan.system.nodes, support, randomFaults, timeLimitMs, intervalMs, durationMs };
  requireDrawable(schedule);
  const script = maintenance.run({ ...schedule, script: randomSchedule.run(schedule) });
  const asked = {
    scenarios: askedScenarios(nemesis),
    randomFaults,
    hasDefaultFaults: open.includes('faults'),
    isFromOption: nemesis.isFromOption === true,
    hasInterval: !open.includes('interval'),
    timeLimitMs,
  };
  const { agenda, scenarioFaults } = chooseAgenda(asked, agendaSubjectOf(plan, system, workload, support));
  const drawn = { faults: agenda.profile === 'drawn' ? unroll(script) : [], faultsDrawn: true } as const;
  if (randomFaults.length === 0 && only === undefined) return drawn;

  const isQuick = only === undefined && timeLimitMs < fullRunMs(plan.system.services !== undefined);
  const hasNoRate = open.includes('rate') || (load.ratePerSecond ?? 0) === 0;
  const order = only === undefined ? { kind: 'rounds' as const, ...(agenda.profile === 'paced' && { intervalMs }) } : turnOf(only);
  const aims = {
    ...order,
    randomFaults: [...randomFaults],
    durationMs,
    ...(agenda.groups.includes('database') && hasNoRate && { allowsFullSpeed: true as const }),
    overtimeMs: isQuick ? 0 : loadExtensionMsOf(request),
    added: [],
  };
  return { ...drawn, aims: { ...aims, ...dynamicFaultsOfAgenda(agenda, scenarioFaults, support, timeLimitMs) } };
}

function askedScenarios({ only, hasScenarios, hasAllScenarios }: Extract<SuiteNemesis, { kind: 'random' }>): AgendaRequest['scenarios'] {
  if (only !== undefined) return only;
  if (hasScenarios !== true) return 'none';
  return hasAllScenarios === true ? 'all' : 'default';
}

function loadExtensionMsOf({ system, plan }: FaultsRequest): Ms {
  const { config, services } = plan.system;
  const failoverMs = declaredTimingOf(system, config)?.failoverMs[1] ?? 0;
  return EXTENSION_MS_PER_SERVICE * (services?.length ?? 1) + EXTENSION_FAILOVERS * failoverMs;
}
