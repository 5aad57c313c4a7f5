/**
 * Finds out whether the only scenario of a run is skipped whatever its nodes would do. The scenario is asked as in a run, but through a view
 * that throws for everything that only running nodes can show. So an answer holds for every course of the run, and is never a guess.
 */
import { type ResolvedSystem, readsStatus, type ServicePlan } from '../core/index.ts';
import { ReplicaReports } from './replica-reports.ts';
import { judgeScenarios, type ScenarioVerdict } from './results.ts';
import type { PlannedView, RunView } from './run-view.ts';
import { ScenarioRunner } from './runner.ts';
import { ownChecks } from './scenario-call.ts';
import type { ScenarioCase } from './scenario-case.ts';

class NeedsNodes extends Error {}

/** For a plan without steps and without a majority phase. Undefined if the scenario can run, or if only its run can tell. */
export function judgeKnownSkip(planned: PlannedView, services: readonly ServicePlan[]): ScenarioVerdict | undefined {
  try {
    const runner = new ScenarioRunner(viewWithoutNodes(planned, services), () => ownChecks);
    if (runner.cases.some(mayRun)) return undefined;
    const verdict = judgeScenarios(runner);
    return verdict.results.every(({ state }) => state === 'unavailable') ? verdict : undefined;
  } catch (error) {
    if (error instanceof NeedsNodes) return undefined;
    throw error;
  }
}

/** The functions of a module's scenario may look at anything, like a file, so only its `uses` counts. */
function mayRun(own: ScenarioCase): boolean {
  if (own.registration === undefined) return own.scenario.uses.every((fault) => own.view.allows(fault));
  return own.openPlaces().length > 0;
}

/** A scenario that cannot run injects nothing, so the record of faults stays empty. */
function viewWithoutNodes(planned: PlannedView, services: readonly ServicePlan[]): RunView {
  const hasReports = reportsStates(planned.system);
  return {
    ...planned,
    activity: unknownObject(),
    counts: unknownObject(),
    replicas: hasReports ? unknownObject() : new ReplicaReports(),
    epochOf: hasReports ? needsNodes : () => undefined,
    elapsedMs: needsNodes,
    links: needsNodes,
    leaders: needsNodes,
    isUp: needsNodes,
    services: () => services,
    decided: () => planned.plan,
    reports: () => [],
    hasViolation: () => false,
    isStuck: () => false,
    majorityOutcome: () => undefined,
  };
}

/** Otherwise no node ever reports an epoch, its voters or a snapshot. */
function reportsStates(system: ResolvedSystem): boolean {
  const hasOtherSource = system.services.some(({ observation }) => (observation.observe ?? observation.snapshotPattern) !== undefined);
  return readsStatus(system) || hasOtherSource;
}

function unknownObject<Shape extends object>(): Shape {
  return new Proxy({} as Shape, { get: needsNodes });
}

function needsNodes(): never {
  throw new NeedsNodes();
}
