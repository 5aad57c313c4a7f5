import {
  defaultSimulation,
  type FaultStep,
  faultKindOf,
  liesIn,
  majoritySteps,
  minorityOf,
  type NodeId,
  type Plan,
  type ResolvedSystem,
  type SimulationPlan,
} from '../../core/index.ts';
import type { FailureClass } from './failure-class.ts';

/**
 * Whether a failure of this plan would be a failure of the system. Removing nodes can leave a plan that no protocol survives: more lost
 * disks than a minority, more liars than the system can bear, settings with which the system does not promise to survive the faults, or a simulation too slow for the system's
 * time-outs. Such conditions are accepted if the original plan already has them.
 */
export function isSound(plan: Plan, original: Plan, failure: FailureClass, system?: ResolvedSystem): boolean {
  const damagesDisk = (kind: string): boolean => faultKindOf(kind)?.damagesDisk === true;
  const isRecoverable = (of: Plan): boolean => affectedCount(of, damagesDisk) <= minorityOf(of.system.nodes.length);
  if (isRecoverable(original) && !isRecoverable(plan)) return false;
  const isBearable = (of: Plan): boolean =>
    affectedCount(of, (kind) => liesIn(system?.catalog.faults).includes(kind)) <= liarsMaxOf(of, system);
  if (isBearable(original) && !isBearable(plan)) return false;
  const survives = ({ system: { config } }: Plan): boolean =>
    plannedFaultKinds(plan).every((kind) => system?.services.every(({ promises }) => promises.tolerates?.(kind, config) !== false) ?? true);
  if (survives(original) && !survives(plan)) return false;
  if (failure.checker !== 'liveness') return true;
  const isTuned = JSON.stringify(plan.system.config) === JSON.stringify(original.system.config);
  return isTuned && !isSlower(plan.simulation, original.simulation);
}

/** The kinds of faults in a plan. Clocks that are wrong from the start are faults too. */
function plannedFaultKinds({ faults, simulation }: Plan): string[] {
  const clocks = Object.keys(simulation?.clocks ?? {}).length > 0 ? ['clock'] : [];
  return [...faults.map(({ kind }) => kind), ...clocks];
}

function allFaultSteps({ faults, core }: Plan): FaultStep[] {
  return core === undefined ? [...faults] : [...faults, ...majoritySteps(core)];
}

/** How many nodes may lie in this plan. No limit if none does. */
function liarsMaxOf(plan: Plan, system: ResolvedSystem | undefined): number {
  return Math.min(...allFaultSteps(plan).flatMap(({ kind }) => system?.catalog.faults?.[kind]?.liarsMax?.(plan.system.nodes.length) ?? []));
}

/** The largest possible number of nodes that suffer faults of the kinds that count: a role may be a different node each time. */
function affectedCount(plan: Plan, counts: (kind: string) => boolean): number {
  const { system } = plan;
  const named = new Set<NodeId>();
  let others = 0;
  for (const step of allFaultSteps(plan)) {
    if (!counts(step.kind) || !('target' in step)) continue;
    const { target = [] } = step;
    if (typeof target !== 'string') for (const node of target) named.add(node);
    else if (system.nodes.includes(target)) named.add(target);
    else if (target === 'minority') others += minorityOf(system.nodes.length);
    else others += oneNode.has(target) ? 1 : system.nodes.length;
  }
  return named.size + others;
}

const oneNode: ReadonlySet<string> = new Set(['one', 'leader', 'follower', 'trigger']);

/** A system that converges with a fast network and disk may not do so with slow ones. */
function isSlower(now: SimulationPlan = defaultSimulation, before: SimulationPlan = defaultSimulation): boolean {
  const paces = ({ network, disk }: SimulationPlan): number[] => [
    network.minLatencyMs,
    network.meanLatencyMs,
    network.clientLatencyMs,
    ...disk.writeMs,
    ...disk.syncMs,
  ];
  const earlier = paces(before);
  return paces(now).some((ms, i) => ms > (earlier[i] ?? 0));
}
