/** A fault of a module's scenario gets the checks of a step in plan.json, and its errors name the module. */
import { type FaultSpec, messageOf, type Plan, type ResolvedSystem, targetsOf } from '../../core/index.ts';
import { checkSchedule, type ScenarioChecks } from '../../nemesis/index.ts';
import { parseFault } from '../../suite/index.ts';
import { Guard, isJson, shown } from '../../system/resolve.ts';
import { faultSupport } from '../plan/expand.ts';

/** A scenario gets this long at each place, or the time limit if that is longer. */
const DURATION_MAX_MS = 120_000;

export function scenarioChecks(scenario: string, plan: Plan, system: ResolvedSystem): ScenarioChecks {
  const { from = system.name, nodes, config } = plan.system;
  const guard = new Guard(from);
  return {
    durationMaxMs: Math.max(DURATION_MAX_MS, plan.phases.safetyMs),
    guard: (name, act) => guard.callOrThrow(`\`${name}\` of the scenario ${scenario}`, act),
    unexpected,
    parseFault(fault): FaultSpec {
      if (!isJson(fault)) throw unexpected('a fault whose fields are all defined, like { kind: "kill", target: "n1" }', fault);
      const spec = parseFault(fault);
      const step = { ...spec, id: spec.kind, when: { atMs: 0 } };
      try {
        checkSchedule([step], nodes, faultSupport(system, plan.world, config), targetsOf(system));
      } catch (error) {
        throw new TypeError(messageOf(error));
      }
      return spec;
    },
  };
}

function unexpected(expected: string, actual: unknown): Error {
  return new TypeError(`expected ${expected}, got ${shown(actual)}`);
}
