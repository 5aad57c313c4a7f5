/** Checks in the middle of a run whether the system has recovered, before the next fault could hide that it has not. */
import type { CheckerResult, Ms, Task } from '../../../core/index.ts';
import { stopThreads } from '../../clients/thread-tasks.ts';
import type { Overdue } from '../../kinds/run-kind.ts';
import type { LivenessEvidence } from '../evidence.ts';
import type { Run } from '../run.ts';
import { prepareChecks, probeWrites, readAll, repeatAfterKnownHangs } from './checks.ts';
import { recoveryFindings } from './write-findings.ts';

/**
 * Stops the load for the check, and returns whether the faults may go on. If not, the load stays stopped. `isSilent`: the load gets no
 * answers now, so its earlier writes prove nothing.
 */
export function* checkAfterScenario(run: Run, isSilent: boolean): Task<boolean> {
  const { clock, activity, threads } = run;
  const isComplete = run.kind.topology.isScenarioCheckComplete;
  if (isSilent) activity.silentAtMs = clock.now();
  if (run.plan.phases.finalReadsMs > 0) {
    // The final checks replace what an incomplete check finds.
    const evidence = isComplete ? run.evidence : { ...run.evidence };
    let checkedAtMs: Ms = 0;
    let hasRecovered = false;
    yield* stopThreads(threads);
    yield* repeatAfterKnownHangs(run, evidence, function* () {
      const convergence = yield* run.steps.topology.awaitReady();
      checkedAtMs = clock.now();
      hasRecovered = yield* whileProbing(run, checkRecovery(run, evidence));
      return convergence;
    });
    if (!hasRecovered) {
      run.failedCheckAtMs = checkedAtMs;
      if (!isComplete) run.failedWrites = evidence.writes;
      return false;
    }
    for (const thread of threads) thread.resume();
  }
  if (isComplete) activity.allRecovered();
  return true;
}

function* whileProbing(run: Run, check: Task<boolean>): Task<boolean> {
  run.isProbing = true;
  try {
    return yield* check;
  } finally {
    run.isProbing = false;
  }
}

/** Returns whether the system has recovered, or has failed only in ways that the plan accepts. */
function* checkRecovery(run: Run, evidence: LivenessEvidence): Task<boolean> {
  const { load, topology } = run.steps;
  const hasReads = run.kind.load.readsAfterScenarios || topology.suspectsKnownSilence?.() === true;
  function* read(): Task<Overdue> {
    const reads = yield* readAll(run);
    Object.assign(evidence, reads.evidence);
    return reads.overdue;
  }
  function* readAgain(): Task<Overdue> {
    yield* topology.awaitWorkers?.() ?? [];
    return yield* read();
  }

  yield* prepareChecks(run);
  const writes = yield* probeWrites(run);
  evidence.writes = writes;
  const hasFailedWrites = writes.some(({ state }) => state === 'failed');
  let overdue: Overdue | undefined = hasReads ? yield* read() : new Set();
  while (overdue !== undefined && (overdue.size > 0 || hasFailedWrites)) {
    if (!isKnownFailure(run, evidence)) return false;
    overdue = load.retryOverdue === undefined ? undefined : yield* load.retryOverdue(overdue, readAgain);
  }
  return true;
}

function isKnownFailure({ plan, kind, steps, options }: Run, { writes = [] }: LivenessEvidence): boolean {
  const { findings, doubt } = recoveryFindings(writes, plan, kind.load.failedWrites);
  const liveness: CheckerResult = { verdict: findings.length > 0 ? 'invalid' : 'valid', findings };
  return doubt === undefined && options.acceptsFailure?.(liveness, steps.load.silentLinks?.() ?? []) === true;
}
