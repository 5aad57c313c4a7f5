/** A stored plan with some scenarios in place of its faults. Its system, load and checks stay. */
import { agendaOf, chooseAgenda, earlierFieldsOf, narrowAgenda } from '../../agenda/index.ts';
import {
  type DynamicFaultsPlan,
  defined,
  type Plan,
  type ResolvedSystem,
  type ScenarioRef,
  type ScenarioSelection,
} from '../../core/index.ts';
import { majorityServes } from '../../scenarios/index.ts';
import { faultSupport } from './expand.ts';
import { agendaSubjectOf, dynamicFaultsOfAgenda, neededTimeMs, withLightLoadIfNeeded } from './scenarios.ts';
import { workloadNamed } from './systems.ts';

type PlanWithDynamicFaults = Plan & { readonly aims: DynamicFaultsPlan };

/** The scenario gets the faults that it has without a stored plan, beside those of the plan. Throws bad input for an unknown name. */
export function withOnlyScenario(plan: PlanWithDynamicFaults, only: ScenarioSelection, system: ResolvedSystem): PlanWithDynamicFaults {
  const { turns: _turns, intervalMs: _intervalMs, ...stored } = plan.aims;
  const subject = subjectOf(plan, system);
  const timeLimitMs = plan.phases.safetyMs;
  const request = {
    scenarios: only,
    randomFaults: stored.randomFaults,
    hasDefaultFaults: agendaOf(subject).hasDefaultFaults,
    isFromOption: false,
    hasInterval: false,
    timeLimitMs,
  };
  const { agenda, scenarioFaults } = chooseAgenda(request, subject);
  const allFaults = [...new Set([...(stored.scenarioFaults ?? []), ...scenarioFaults])];
  const chosen = dynamicFaultsOfAgenda(agenda, allFaults, subject.support, timeLimitMs);
  return withLightLoadIfNeeded(alone(plan, { ...stored, ...chosen, ...defined({ outagesMs: stored.outagesMs }), only }, system), system);
}

/** For `shrink`: with these scenarios of its run in a row, and a majority phase only if it is the last. Undefined if the run had none. */
export function withScenarioSequence(original: Plan, sequence: readonly ScenarioRef[], system: ResolvedSystem): Plan | undefined {
  const { core, aims, ...plan } = original;
  const last = sequence.at(-1);
  if (aims === undefined || last === undefined) return undefined;
  const names = sequence.map(({ name }) => name);
  const agenda = narrowAgenda(agendaOf(subjectOf(original, system)), names);
  const { minOk: _minOk, ...limits } = plan.limits;
  const only = { name: last.name, isRequired: true };
  const once = alone({ ...plan, limits }, { ...earlierFieldsOf(agenda), ...aims, only, turns: sequence, agenda }, system);
  const phases = { ...once.phases, safetyMs: sequence.length * once.phases.safetyMs };
  if (last.name === majorityServes.name) return { ...once, phases, ...defined({ core }) };
  return { ...once, phases: { ...phases, coreMs: 0 } };
}

function alone(
  plan: Plan,
  { drawnFrom: _drawnFrom, endsAtEvidence: _endsAtEvidence, ...aims }: DynamicFaultsPlan,
  system: ResolvedSystem,
): PlanWithDynamicFaults {
  const timeLimitMs = neededTimeMs({ ...plan, aims }, system);
  return {
    ...plan,
    faults: [],
    aims: { ...aims, added: [], overtimeMs: Math.max(aims.overtimeMs, timeLimitMs) },
    phases: { ...plan.phases, safetyMs: timeLimitMs },
    limits: { ...plan.limits, minOkDuringFaults: 0, maxIdleFaults: 1 },
  };
}

function subjectOf(plan: Plan, system: ResolvedSystem) {
  const support = faultSupport(system, plan.world, plan.system.config, plan);
  return agendaSubjectOf(plan, system, workloadNamed(plan.workload.name, system), support);
}
