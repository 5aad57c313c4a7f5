/** Narrows a plan with all scenarios to a short run of one of them. Successive seeds take the scenarios in turn. */

import { registrationOf } from '../../agenda/index.ts';
import {
  type Agenda,
  type DynamicFaultsPlan,
  drawOrder,
  type Ms,
  type Plan,
  type ResolvedSystem,
  type SequencePlan,
  sequenceOf,
  timingOf,
} from '../../core/index.ts';
import { skippedPhases, withMajorityPhase, withOnlyScenario, workloadNamed } from '../../run/index.ts';
import type { Kept } from './kept.ts';
import { singleScenarioNumber } from './seed-shares.ts';

/**
 * The warm-up and the final reads cost more than one attempt, and attempts differ in their order and their snapshots. So the time limit
 * has room for two or three quick ones after the warm-up. A slow scenario gets one, which goes on to its end.
 */
const TIME_LIMIT = { warmUpMs: 1000, failovers: 5, attemptsMinMs: 2000 } as const;
/** Operations are most of a run's cost. With fewer than these in a second, several scenarios miss their situation. */
const RATE_MAX = 100;
/** A costly scenario runs in one of this many rounds. */
const COSTLY_ROUNDS = 4;

/** Undefined if the system can have none of the scenarios. Like a seed of a swarm, the run leaves its open goals to the others. */
export function withDrawnScenario(plan: Plan, system: ResolvedSystem, kept: Kept): Plan | undefined {
  const { aims, seed, load, phases } = plan;
  if (aims === undefined) return undefined;
  const drawnFrom = candidatesOf(aims.agenda);
  for (const name of orderOfSeed(drawnFrom, seed)) {
    const alone = narrowedTo(name, { ...plan, aims }, system);
    if (alone === undefined) continue;
    return {
      ...alone,
      load: { ...load, ratePerSecond: kept.load.ratePerSecond ?? Math.min(load.ratePerSecond || RATE_MAX, RATE_MAX) },
      phases: { ...alone.phases, safetyMs: kept.phases.safetyMs ?? Math.min(phases.safetyMs, timeLimitMsOf(name, plan, system)) },
      aims: { ...alone.aims, askedBy: 'search', drawnFrom, overtimeMs: 0 },
    };
  }
  return undefined;
}

/** The same for a scenario that needs a whole run. Undefined also if the entry leaves it out for another reason. */
export function withLongScenario(plan: Plan, name: string, system: ResolvedSystem): Plan | undefined {
  const { aims } = plan;
  const item = aims?.agenda.items.find(({ scenario }) => scenario === name);
  const isDue = item?.state === 'left-out' && item.reasons.every((reason) => reason === 'needs-own-run');
  const alone = aims !== undefined && isDue ? narrowedTo(name, { ...plan, aims }, system) : undefined;
  if (alone === undefined) return undefined;
  const safetyMs = registrationOf(name)?.ownSeedMs ?? alone.phases.safetyMs;
  return { ...alone, phases: { ...alone.phases, safetyMs }, aims: { ...alone.aims, askedBy: 'search', drawnFrom: [name], overtimeMs: 0 } };
}

type PlanWithDynamicFaults = Plan & { readonly aims: DynamicFaultsPlan };
type PlanOfSequence = Plan & { readonly aims: SequencePlan };

/** Undefined if the scenario is known to be skipped. */
function narrowedTo(name: string, plan: PlanWithDynamicFaults, system: ResolvedSystem): PlanOfSequence | undefined {
  const alone = withMajorityPhase(withOnlyScenario(plan, { name, isRequired: false }, system), system);
  const aims = sequenceOf(alone);
  const workload = workloadNamed(plan.workload.name, system);
  return aims === undefined || skippedPhases({ plan: alone, system, workload }) !== undefined ? undefined : { ...alone, aims };
}

function timeLimitMsOf(name: string, plan: Plan, system: ResolvedSystem): Ms {
  if (isCostly(name)) return TIME_LIMIT.warmUpMs;
  const { failoverMs } = timingOf(system, plan.system.config);
  return TIME_LIMIT.warmUpMs + Math.max(TIME_LIMIT.attemptsMinMs, Math.ceil(TIME_LIMIT.failovers * failoverMs[1]));
}

/** The swarm has the faults of the scenarios for coverage, and runs those of the module in every seed. */
function candidatesOf({ items }: Agenda): string[] {
  const selected = items.filter(({ state }) => state === 'selected').map(({ scenario }) => scenario);
  return selected.filter((name) => ['failover', 'database'].includes(registrationOf(name)?.group ?? ''));
}

/** The scenario that is due for this seed, and then those that stand in if it cannot run. */
function orderOfSeed(names: readonly string[], seed: number): string[] {
  const cheap = names.filter((name) => !isCostly(name));
  const rotation = [...Array.from({ length: COSTLY_ROUNDS - 1 }, () => cheap).flat(), ...names];
  const due = rotation[singleScenarioNumber(seed) % rotation.length];
  return due === undefined ? [] : [due, ...drawOrder(cheap, seed, 'deep', 'scenario')];
}

function isCostly(name: string): boolean {
  return registrationOf(name)?.isCostly === true;
}
