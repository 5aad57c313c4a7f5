/** The last phase. It waits for nothing, so it also concludes a run that was cancelled in any other. */
import { type CheckerResult, defined, type FaultReport, type Finding, type Link, type NodeId, servicePlanOf } from '../../core/index.ts';
import { knownReasonOf } from '../../findings/index.ts';
import { reachOfCrash } from '../checks/crash-reach.ts';
import { seesLinks } from '../goals/activity.ts';
import { writeGoals } from '../goals/write-goals.ts';
import { hadEffect, type ServiceRecord } from '../record/figures.ts';
import { timesUnableToServe, timesWithoutLoad } from '../record/unable-to-serve.ts';
import type { LivenessEvidence } from './evidence.ts';
import { leaveUndecided, livenessOf, livenessRemarks } from './liveness.ts';
import type { LoadPhase } from './load-phase.ts';
import { markedIfOutside, type RunPhasesResult, remarksOnFaults } from './phases-result.ts';
import type { Run } from './run.ts';

/** Closes the clients, and judges the evidence. */
export function stop(run: Run, load: LoadPhase): RunPhasesResult {
  const { cluster, system, watch } = run;
  const plan = run.decisions.toPlan();
  const { counts, remarks: ofMessages = [] } = cluster.endMessages?.() ?? {};
  const ofChecks = new Set([...run.remarks, ...(run.evidence.leftOutReads ?? [])]);
  const remarks = [...ofChecks, ...ofMessages, ...watch.remarks(), ...run.hangs.remarks(), ...load.waits.remarks];
  const { load: steps } = run.steps;
  run.enter('stop', defined({ counts, silentLinks: steps.silentLinks?.(), recoveredAtMs: steps.recoveredAtMs?.(), mayLag: run.mayLag }));
  for (const thread of run.threads) thread.close();

  const faults = markedIfOutside(run.nemesis.reports(), plan, system);
  const evidence = { ...run.wholeEvidence(), faults };
  const liveness = withoutUnsent(run, judgeLiveness(run, evidence));
  const ofScenarios = load.faults.verdict(faults, majorityResult(run, load, liveness));
  const reach = { plan, system, faults, crashed: watch.deaths.map(({ node }) => node), dialled: dialledLinks(run) };
  const isWorker = (node: NodeId): boolean => servicePlanOf(plan.system, node)?.runs === 'worker';
  return {
    faults,
    liveness,
    goals: [...ofScenarios.goals, ...writeGoals(evidence.writes ?? [], plan)],
    scenarios: ofScenarios.results,
    deaths: watch.deaths.map((death) => ({ ...death, ...reachOfCrash(death.node, reach) })),
    // A worker counts as ready at once, so its scripts may still wait for a dependency during the set-up.
    lackedDependency: (node, life) => run.outages.coversLife(node, life) || (isWorker(node) && life.toMs < (load.span?.fromMs ?? 0)),
    service: recordService(run, load, faults),
    ...defined({ load: load.span, unclearExit: watch.unclearExit, loadEnd: load.end }),
    remarks: [
      ...livenessRemarks(evidence),
      ...ofScenarios.remarks,
      ...remarks,
      ...remarksOnFaults(faults, system, run.untoleratedLagCount),
    ],
  };
}

/** A cluster that has failed the probes after a scenario has missed its deadline, even if it has come back by the end. */
function judgeLiveness({ decisions, system, failedWrites }: Run, evidence: LivenessEvidence): CheckerResult {
  const result = livenessOf(evidence, decisions.toPlan(), system);
  if (failedWrites === undefined || result.verdict === 'invalid') return result;
  return livenessOf({ ...evidence, writes: failedWrites }, decisions.toPlan(), system);
}

function withoutUnsent({ unsent }: Run, liveness: CheckerResult): CheckerResult {
  const findings = liveness.findings.filter((finding) => !unsent.explains(finding));
  if (findings.length === liveness.findings.length) return liveness;
  const what = 'the client program stopped answering, and had not sent those requests to the nodes, so they are not blamed';
  return leaveUndecided(findings, `${what}. The program or its driver may hang: see logs/client-program.log`);
}

/** A majority that was not asked because the load was cut short, or that is known not to serve, cannot meet its goal. */
function majorityResult(run: Run, load: LoadPhase, liveness: CheckerResult): LivenessEvidence['majority'] {
  const { majority } = run.evidence;
  if (load.end !== undefined) return { state: 'unavailable', why: 'the load ended early' };
  if (run.interrupted !== undefined && majority === undefined) return { state: 'unavailable', why: 'the run was interrupted' };
  const plan = run.decisions.toPlan();
  const isKnown = (finding: Finding): boolean => knownReasonOf({ checker: 'liveness', finding }, plan) !== undefined;
  const isFailureKnown = liveness.findings.some((finding) => finding.rule === 'core-stuck' && isKnown(finding));
  return isFailureKnown ? { state: 'unavailable', why: 'its failure is known' } : majority;
}

/** What the figures of the run, or of its scenarios so far, need beside the history. */
export function recordService(run: Run, load: LoadPhase, faults: readonly FaultReport[]): ServiceRecord {
  const { system, workload, activity, threads } = run;
  const plan = run.decisions.toPlan();
  const ofLoad = faults.filter((fault) => hadEffect(fault) && fault.ofCore !== true);
  const { byFaults, byKnown } = timesUnableToServe(plan, system, {
    faults: ofLoad,
    knownCrashes: run.watch.knownCrashSpans,
    knownHangs: run.hangs.spans,
    dialled: dialledLinks(run),
  });
  const hasRate = plan.load.ratePerSecond > 0 && plan.load.script === undefined;
  return {
    excuses: {
      ...run.kind.topology.excuses(byFaults),
      known: byKnown,
      ofHarness: [...timesWithoutLoad(plan, ofLoad), ...load.faults.busySpans],
    },
    settling: { scenarios: load.faults.scenarioSpans, electedAtMs: run.watch.electedAtMs, withinMs: plan.phases.convergenceMs },
    calmFromMs: load.faults.calmFromMs,
    lookups: workload.lookups,
    isDeclined: (f, error) => error !== 'not-leader' && activity.isOwnRefusal(f, error),
    unsentCount: hasRate ? Math.round(threads.reduce((sum, thread) => sum + thread.unsentCount, 0)) : undefined,
  };
}

function dialledLinks({ decisions, cluster }: Run): readonly Link[] | undefined {
  return seesLinks(decisions.toPlan()) ? cluster.links.used() : undefined;
}
