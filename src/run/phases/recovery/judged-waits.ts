/**
 * A scenario has waited in vain for a write of nodes that must serve. Its faults stay, the load stops, and these nodes get the deadline
 * of the majority phase. If they miss it, the finding stands whatever they do later.
 */
import { type CorePlan, formatSeconds, type Ms, type Span, type Task } from '../../../core/index.ts';
import { knownReasonOf } from '../../../findings/index.ts';
import { stopThreads } from '../../clients/thread-tasks.ts';
import type { LivenessEvidence } from '../evidence.ts';
import { failedWaitFindings } from '../liveness.ts';
import { probeMajorityWrites } from '../majority-check.ts';
import type { Run } from '../run.ts';
import { majorityNodes } from '../unavailable.ts';
import { timeoutFactorOf } from './convergence.ts';

/** Between the numbers of the final checks and those of the controls. */
const FIRST_PROBE = 20_000;

export class JudgedWaits {
  readonly remarks: string[] = [];
  readonly #run: Run;
  #nextProbe = FIRST_PROBE;

  constructor(run: Run) {
    this.#run = run;
  }

  /**
   * Returns whether the faults may go on. `isStillOwed` is asked at the deadline, since a node may crash meanwhile. `awaitedMs`: how long
   * the scenario has waited.
   */
  *judge(core: CorePlan, isStillOwed: () => boolean, awaitedMs?: Ms): Task<boolean> {
    const { plan, cluster, clock, system, workload, threads, evidence, options } = this.#run;
    const coreMs = plan.phases.majorityWaitMs;
    // One finding is enough, and each further one would cost a whole deadline.
    if (coreMs === undefined || evidence.failedWait !== undefined) return true;
    const fromMs = clock.now();
    const timeoutFactor = timeoutFactorOf(plan, options.violationFound());
    const check = {
      plan: { ...plan, phases: { ...plan.phases, coreMs } },
      cluster,
      system,
      workload,
      threads,
      core,
      key: undefined,
      timeoutFactor,
    };

    yield* stopThreads(threads);
    const { service: result, nextProbe } = yield* probeMajorityWrites(check, this.#nextProbe);
    this.#nextProbe = nextProbe;
    const span = { fromMs, toMs: clock.now() };
    if (result.state === 'served' && result.afterMs > coreMs) this.#noteSlow(core, span);
    if (result.state === 'stuck' && isStillOwed() && this.#failsRun({ core, result, span, awaitedMs })) return false;

    // The last probe may still be open.
    yield* stopThreads(threads);
    for (const thread of threads) thread.resume();
    return true;
  }

  #noteSlow(core: CorePlan, { fromMs, toMs }: Span): void {
    const nodes = majorityNodes(this.#run.plan.system.nodes, core).join(', ');
    this.remarks.push(`slow: ${nodes}, a connected majority, served no write from ${formatSeconds(fromMs)} to ${formatSeconds(toMs)}`);
  }

  #failsRun(failedWait: NonNullable<LivenessEvidence['failedWait']>): boolean {
    const { plan, system, evidence, unsent, options } = this.#run;
    const nodes = majorityNodes(plan.system.nodes, failedWait.core);
    if (options.wasStarved?.(failedWait.span) === true) {
      const since = formatSeconds(failedWait.span.fromMs);
      this.remarks.push(`${nodes.join(', ')} served no write after ${since}, which does not count, because the machine was starved`);
      return false;
    }
    evidence.failedWait = failedWait;
    unsent.majorityFailed(nodes);
    return failedWaitFindings(evidence, plan, system).some(
      (finding) => knownReasonOf({ checker: 'liveness', finding }, plan) === undefined,
    );
  }
}
