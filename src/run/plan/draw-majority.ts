/** Whether a plan has a majority phase, in which a majority must serve, and for how long. */
import { attachedCapabilities } from '../../cluster/attached/index.ts';
import {
  declaresWhoServes,
  hasGroup,
  type Ms,
  type Plan,
  possibleFaults,
  pursuesGoals,
  type ResolvedSystem,
  soleScenarioOf,
  type Timing,
  timingOf,
} from '../../core/index.ts';
import { drawMajority, spareNodes } from '../../nemesis/index.ts';
import { majorityServes } from '../../scenarios/index.ts';

/**
 * The time within which a majority of real processes must serve. Less than in a simulation, where waiting costs nothing: it is a violation
 * only after three times this long.
 */
export function localMajorityPhaseMs({ failoverMs }: Timing): Ms {
  return 2000 + 4 * failoverMs[1];
}

/**
 * A run that pursues its goals has a majority phase if its system promises to serve without some nodes, and its faults can take them away.
 */
export function withDefaultMajorityPhase(plan: Plan, system: ResolvedSystem): Plan {
  const canTakeAway = possibleFaults(plan).some(({ kind }) => kind === 'kill' || kind === 'partition');
  if (!pursuesGoals(plan) || !canTakeAway || !declaresWhoServes(system) || spareNodes(plan, system).length === 0) return plan;
  return { ...plan, phases: { ...plan.phases, coreMs: localMajorityPhaseMs(timingOf(system, plan.system.config)) } };
}

/** A scenario's waits have the deadline of the majority phase, also in a run without that phase. `statedMs`: the suite's `core`. */
export function withJudgedWaits(plan: Plan, system: ResolvedSystem, statedMs: Ms | undefined): Plan {
  const isCluster = plan.system.services === undefined && plan.workload.invariants === undefined;
  if (!isCluster || !hasGroup(plan, 'failover') || !declaresWhoServes(system) || statedMs === 0) return plan;
  const majorityWaitMs = statedMs ?? localMajorityPhaseMs(timingOf(system, plan.system.config));
  return { ...plan, phases: { ...plan.phases, majorityWaitMs } };
}

/** Draws the majority phase of a plan. A suite can switch it off; `coreMs` is 0 then. */
export function withMajorityPhase({ core: _, ...plan }: Plan, system: ResolvedSystem): Plan {
  // The majority is probed with a read, and a query that fails is never a violation.
  if (plan.workload.invariants !== undefined || isOfAnotherScenario(plan)) return { ...plan, phases: { ...plan.phases, coreMs: 0 } };
  if (plan.phases.coreMs === 0) return plan;
  const core = drawMajority(plan.seed, plan.system, plan.faults, system);
  // The scenario stops nodes in a way that the cluster allows, but a cut has no substitute.
  const canCut = system.attachment === undefined || attachedCapabilities(system.attachment).can('partition') === true;
  return { ...plan, core: canCut ? core : { ...core, cuts: [] } };
}

/** The majority phase is a scenario, so a run of any other one has none. */
function isOfAnotherScenario(plan: Plan): boolean {
  const sole = soleScenarioOf(plan);
  return sole !== undefined && sole.name !== majorityServes.name;
}
