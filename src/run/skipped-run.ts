/** A run that starts no cluster, because its scenario is known to be skipped. It has a folder and a verdict, but no checker has a result. */
import { isSkipped, type Plan, type RunVerdict, sequenceOf } from '../core/index.ts';
import { judgeKnownSkip } from '../nemesis/index.ts';
import { lastingServicesOf } from './goals/places.ts';
import { createPlannedView, type PlannedViewOptions } from './goals/planned-view.ts';
import type { RunPhasesResult } from './phases/phases-result.ts';

const NO_CLUSTER = 'no cluster was started, because the scenario cannot run';

/** What stands for the phases of such a run. Undefined if the run needs its cluster. */
export function skippedPhases(options: PlannedViewOptions): RunPhasesResult | undefined {
  const { plan } = options;
  const verdict = maySkip(plan) ? judgeKnownSkip(createPlannedView(options), lastingServicesOf(plan)) : undefined;
  if (verdict === undefined) return undefined;
  return {
    isSkipped: true,
    faults: [],
    deaths: [],
    liveness: { verdict: 'unknown', reason: NO_CLUSTER, findings: [] },
    goals: verdict.goals,
    scenarios: verdict.results,
    remarks: [NO_CLUSTER, ...verdict.remarks],
  };
}

/** Whether the run has nothing to do but a scenario of `all`. A scenario that the user has named is never skipped. */
function maySkip(plan: Plan): boolean {
  const { faults, core, phases } = plan;
  const hasMajorityPhase = core !== undefined && phases.coreMs > 0;
  return sequenceOf(plan)?.askedBy === 'all' && faults.length === 0 && !hasMajorityPhase;
}

/** Whether this is the verdict of such a run. */
export function hadNoCluster(verdict: RunVerdict): boolean {
  return isSkipped(verdict) && Object.keys(verdict.results).length === 0;
}
