/** A stored plan with some scenarios in place of its faults. Its system, load and checks stay. */
import { chooseAgenda, narrowAgenda } from '../../agenda/index.ts';
import {
  type DynamicFaultsPlan,
  defined,
  type FaultChoice,
  type Plan,
  type ResolvedSystem,
  type ScenarioRef,
  type ScenarioSelection,
  type SequencePlan,
  turnOf,
} from '../../core/index.ts';
import { majorityServes } from '../../scenarios/index.ts';
import { faultSupport } from './expand.ts';
import { agendaSubjectOf, dynamicFaultsOfAgenda, neededTimeMs, withLightLoadIfNeeded } from './scenarios.ts';
import { workloadNamed } from './systems.ts';

type PlanWithDynamicFaults = Plan & { readonly aims: DynamicFaultsPlan };
type PlanOfSequence = Plan & { readonly aims: SequencePlan };

/** The scenario gets the faults that it has without a stored plan, beside those of the plan. Throws bad input for an unknown name. */
export function withOnlyScenario(plan: PlanWithDynamicFaults, only: ScenarioSelection, system: ResolvedSystem): PlanOfSequence {
  const stored = faultChoiceOf(plan.aims);
  const support = faultSupport(system, plan.world, plan.system.config);
  const subject = agendaSubjectOf(plan, system, workloadNamed(plan.workload.name, system), support);
  const timeLimitMs = plan.phases.safetyMs;
  const request = {
    scenarios: only,
    randomFaults: stored.randomFaults,
    hasDefaultFaults: stored.agenda.hasDefaultFaults,
    isFromOption: false,
    hasInterval: false,
    timeLimitMs,
  };
  const { agenda, scenarioFaults } = chooseAgenda(request, subject);
  const allFaults = [...new Set([...(stored.scenarioFaults ?? []), ...scenarioFaults])];
  const chosen = dynamicFaultsOfAgenda(agenda, allFaults, support, timeLimitMs);
  const aims = { ...turnOf(only), ...stored, ...chosen, ...defined({ outagesMs: stored.outagesMs }) };
  return withLightLoadIfNeeded(alone(plan, aims, system), system);
}

/** For `shrink`: with these scenarios of its run in a row, and a majority phase only if it is the last. Undefined if the run had none. */
export function withScenarioSequence(original: Plan, sequence: readonly ScenarioRef[], system: ResolvedSystem): Plan | undefined {
  const { core, aims, ...plan } = original;
  const last = sequence.at(-1);
  if (aims === undefined || last === undefined) return undefined;
  const agenda = { ...narrowAgenda(aims.agenda, sequence), checksRecovery: true };
  const { minOk: _minOk, endsCalmly: _endsCalmly, ...limits } = plan.limits;
  const once = alone({ ...plan, limits }, { kind: 'sequence', turns: sequence, askedBy: 'shrink', ...faultChoiceOf(aims), agenda }, system);
  const phases = { ...once.phases, safetyMs: sequence.length * once.phases.safetyMs };
  if (last.name === majorityServes.name) return { ...once, phases, ...defined({ core }) };
  return { ...once, phases: { ...phases, coreMs: 0 } };
}

/** What another sequence keeps: the faults to choose from, and the points that a search has tried. */
function faultChoiceOf(aims: DynamicFaultsPlan): FaultChoice & Pick<SequencePlan, 'triedPoints'> {
  if (aims.kind === 'rounds') {
    const { kind: _kind, intervalMs: _intervalMs, isMigrated: _isMigrated, ...choice } = aims;
    return choice;
  }
  const {
    kind: _kind,
    turns: _turns,
    askedBy: _askedBy,
    drawnFrom: _drawnFrom,
    endsAtEvidence: _ends,
    isMigrated: _isMigrated,
    ...choice
  } = aims;
  return choice;
}

function alone(plan: Plan, aims: SequencePlan, system: ResolvedSystem): PlanOfSequence {
  const timeLimitMs = neededTimeMs({ ...plan, aims }, system);
  return {
    ...plan,
    faults: [],
    aims: { ...aims, added: [], overtimeMs: Math.max(aims.overtimeMs, timeLimitMs) },
    phases: { ...plan.phases, safetyMs: timeLimitMs },
    limits: { ...plan.limits, minOkDuringFaults: 0, maxIdleFaults: 1 },
  };
}
