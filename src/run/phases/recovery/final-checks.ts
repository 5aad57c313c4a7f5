/** The phases after the heal: the nodes must converge, answer the final reads, and take writes again. */
import { Deadline, finalOperations, requiredScriptOf, type Task, waitForExpiry, whoServesWith } from '../../../core/index.ts';
import type { Run } from '../run.ts';
import { describeOverlooked } from '../statuses.ts';
import { lostNodes, whyNoRecovery } from '../unavailable.ts';
import { prepareChecks, probeWrites, readAll, repeatAfterKnownHangs } from './checks.ts';
import type { Convergence } from './convergence.ts';
import { explainConvergence } from './divergence.ts';
import { retryTasks } from './task-retries.ts';

export function* finalChecks(run: Run): Task {
  const { plan, system, workload, recorder, evidence, watch } = run;
  const convergence = yield* converge(run);
  if (convergence === undefined) return;
  evidence.convergence = convergence;
  if (convergence.bodies !== undefined) watch.noteProgress(convergence.bodies);
  if (plan.system.from !== undefined) evidence.overlooked = describeOverlooked(system, convergence.bodies);
  evidence.convergence = yield* explainConvergence(run, convergence);

  if (run.failedCheckAtMs !== undefined && run.kind.topology.isScenarioCheckComplete) return yield* retryActions(run);
  if (plan.phases.finalReadsMs === 0) {
    if (isScriptVacuous(run)) yield* finalWrites(run);
    return;
  }
  yield* prepareChecks(run);
  // A write to a register could replace a lost one, so it follows the reads. Any other write comes first, so that the reads show it.
  const drains = finalOperations(workload, recorder.keys).some(({ readOnly }) => !readOnly);
  const isWriteLast = workload.model !== undefined && !drains;
  // A checker of a module may expect every write in a final read.
  const hasOwnChecks = plan.system.from !== undefined && (plan.workload.readOnly !== undefined || system.catalog.checkers.length > 0);
  if (isWriteLast) yield* finalReads(run);
  const hasSent = yield* finalWrites(run);
  if (!isWriteLast || (hasSent && hasOwnChecks)) yield* finalReads(run);
}

/** Undefined if so many nodes are lost that the others cannot converge. */
function* converge(run: Run): Task<Convergence | undefined> {
  let result: Convergence | undefined;
  yield* repeatAfterKnownHangs(run, run.evidence, function* () {
    result = undefined;
    if (noteIfUnavailable(run) || run.watch.fitNodes().length === 0) return undefined;
    if (run.phase !== 'convergence') run.enter('convergence');
    const convergence = yield* run.awaitConvergence();
    if (convergence.state !== 'apart' || !noteIfUnavailable(run)) result = convergence;
    return result;
  });
  return result;
}

function noteIfUnavailable({ plan, cluster, system, evidence }: Run): boolean {
  const { nodes, config } = plan.system;
  const why = whyNoRecovery({ nodes, lost: lostNodes(cluster, nodes) }, whoServesWith(system, config));
  if (why !== undefined) evidence.convergence = { state: 'unavailable', why };
  return why !== undefined;
}

function finalReads(run: Run): Task {
  const { clock, evidence } = run;
  const { settleMs = 0 } = run.plan.phases;
  return repeatAfterKnownHangs(run, evidence, function* (isRepeated) {
    if (isRepeated) yield* run.awaitConvergence();
    if (settleMs > 0) yield* waitForExpiry(new Deadline(clock, { setting: 'settle', ms: settleMs }));
    if (run.phase !== 'final-reads') run.enter('final-reads');
    const reads = yield* readAll(run);
    Object.assign(evidence, reads.evidence);
    return evidence.convergence;
  });
}

/** Also repeats what has failed during the run. Returns whether anything was sent. The nodes must then converge again. */
function* finalWrites(run: Run): Task<boolean> {
  const { evidence, probes } = run;
  let hasSent = false;
  yield* repeatAfterKnownHangs(run, evidence, function* (isRepeated) {
    if (isRepeated) yield* run.awaitConvergence();
    hasSent = false;
    if (!areWritesOwed(run)) return undefined;
    const drawnBefore = probes.drawnCount;
    evidence.writes = yield* probeWrites(run);
    hasSent = probes.drawnCount > drawnBefore;
    return evidence.convergence;
  });
  yield* retryActions(run);
  if (hasRecovered(run) && (yield* retryTasks(run))) hasSent = true;
  if (!hasSent || !run.kind.load.writesReachReplicas) return hasSent;
  const convergence = yield* run.awaitConvergence();
  if (convergence.state === 'apart') evidence.convergence = convergence;
  return true;
}

function* retryActions(run: Run): Task {
  if (run.evidence.convergence?.state !== 'apart' && !run.isDecided()) yield* run.steps.load.retryFailed?.() ?? [];
}

function hasRecovered({ evidence: { convergence, writes = [] } }: Run): boolean {
  return convergence?.state !== 'apart' && writes.every(({ state }) => state !== 'failed');
}

/** Nodes that have already failed a check are not asked. */
function areWritesOwed(run: Run): boolean {
  const { plan, evidence } = run;
  const isDrawn = plan.hasGoals === true && plan.load.script === undefined;
  if (!run.kind.load.alwaysProbesWrites && !isDrawn && !isScriptVacuous(run)) return false;
  const answers = [...(evidence.answers?.values() ?? [])];
  const isSilent = run.phase === 'final-reads' && answers.some(({ okCount, unanswered }) => okCount === 0 && unanswered.length > 0);
  return evidence.convergence?.state !== 'apart' && !isSilent;
}

/** A shrunk script may be empty, or a fixed program may refuse all of it. Only a probe then shows that the program works. */
function isScriptVacuous(run: Run): boolean {
  return requiredScriptOf(run.plan) !== undefined && run.recorder.tally.ok === 0 && !run.isDecided();
}
