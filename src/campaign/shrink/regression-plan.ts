/**
 * Turns the result of a search into a regression test. The search removes all that the failure does
 * not need, which includes what a run of the fixed program needs to pass.
 */
import { join } from 'node:path';
import { defined, type FaultReport, type HistoryEvent, type Plan, type ScriptedOperation } from '../../core/index.ts';
import { buildId, type Expansion } from '../../run/index.ts';
import { openRun, runFiles, writeAtomically } from '../../store/index.ts';
import { parsePlan, portablePlan } from '../../suite/index.ts';
import { keepSteps, withoutSkippedMajorityPhase, withPhases, withScript } from './plan-edits.ts';
import { type Timeline, timelineOf } from './search.ts';
import { shrunkName } from './shrink-result.ts';

/** The limit on operations during faults was chosen for the whole load and all its faults. */
export function asShrunk(plan: Plan): Plan {
  const limits = { ...plan.limits, minOkDuringFaults: 0 };
  return { ...plan, name: shrunkName(plan.name), build: buildId(), limits, isShrunk: true };
}

/** A search that ends early leaves operations behind the end of the load. `sent`: those that a run of the plan has sent. */
export function withoutUnsent(plan: Plan, sent: readonly ScriptedOperation[]): Plan {
  if (plan.load.script === undefined) return plan;
  const leftCounts = new Map<number, number>();
  for (const { client } of sent) leftCounts.set(client, (leftCounts.get(client) ?? 0) + 1);
  const script = plan.load.script.filter(({ client, atMs }) => {
    const leftCount = leftCounts.get(client) ?? 0;
    leftCounts.set(client, leftCount - 1);
    return leftCount > 0 && atMs <= plan.phases.safetyMs;
  });
  return withScript(plan, script);
}

/** Such a search also leaves faults that never begin or have no effect. Those would make each run without the bug inconclusive. */
export function withoutMissingFaults(plan: Plan, faults: readonly FaultReport[], timeline: Timeline): Plan {
  const begun = faults.filter(({ state, ofCore }) => state !== 'missing' && ofCore !== true);
  const kept = keepSteps(plan, new Set(begun.map(({ id }) => id)), timeline);
  const idleCount = begun.filter(({ state }) => state === 'idle').length;
  if (idleCount <= begun.length * (plan.limits.maxIdleFaults ?? 0.5)) return kept;
  const maxIdleFaults = Math.ceil((100 * idleCount) / begun.length) / 100;
  return { ...kept, limits: { ...kept.limits, maxIdleFaults } };
}

/** A scenario that runs alone may have any number of idle faults, because it must be triggered instead. Its fixed steps have no such goal. */
export function withIdleLimitOf({ limits: { maxIdleFaults } }: Plan, plan: Plan): Plan {
  const { maxIdleFaults: _ofScenario, ...limits } = plan.limits;
  return { ...plan, limits: { ...limits, ...defined({ maxIdleFaults }) } };
}

/** A model decides any history. Other checkers, like those of sets and invariants, need the final reads for a pass. */
export function withNeededFinalReads(plan: Plan, original: Expansion): Plan {
  if (original.workload.model !== undefined) return plan;
  return withPhases(plan, { finalReadsMs: original.plan.phases.finalReadsMs });
}

/** Rewrites the plan in the folder of a shrunk run, so that it works in another checkout. */
export function makePortable(dir: string): void {
  const { plan } = openRun(dir, parsePlan);
  if (plan.isShrunk !== true) return;
  writeAtomically(join(dir, runFiles.plan), `${JSON.stringify(portablePlan(plan), null, 2)}\n`);
}

/** For a run that ended early: the plan with at most this much load, and without the faults and phases that the run did not reach. */
export function withLoadCutAt(plan: Plan, loadMs: number, history: readonly HistoryEvent[]): Plan {
  if (loadMs >= plan.phases.safetyMs) return plan;
  const timeline = timelineOf(history);
  const reached = keepSteps(withoutSkippedMajorityPhase(plan, history), new Set(timeline.steps.keys()), timeline);
  return withPhases(reached, { safetyMs: Math.ceil(loadMs) });
}
