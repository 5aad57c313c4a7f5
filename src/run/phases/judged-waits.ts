/**
 * A scenario has waited in vain for a write of nodes that must serve. Its faults stay, the load stops, and these nodes get the deadline
 * of the majority phase. If they miss it, the finding stands whatever they do later.
 */
import type { Cluster } from '../../cluster/index.ts';
import {
  type CorePlan,
  forAll,
  formatSeconds,
  type Ms,
  type Plan,
  type ResolvedSystem,
  type Span,
  type Workload,
} from '../../core/index.ts';
import { knownReasonOf } from '../../findings/index.ts';
import type { ClientThread } from '../clients/client-thread.ts';
import { failedWaitFindings, type LivenessEvidence } from './liveness.ts';
import { majorityNodes, probeMajorityWrites, timeoutFactorOf } from './majority-phase.ts';

/** Between the numbers of the final checks and those of the controls. */
const FIRST_PROBE = 20_000;

interface JudgedWaitsOptions {
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly system: ResolvedSystem;
  readonly workload: Workload;
  readonly threads: readonly ClientThread[];
  /** Receives the failure. */
  readonly evidence: LivenessEvidence;
  /** Whether the load has not ended yet. */
  isLoaded(): boolean;
  violationFound(): boolean;
  /** Whether other programs have taken most of this time. Default: no. */
  wasStarved?(span: Span): boolean;
  failed(nodes: readonly string[]): void;
}

export class JudgedWaits {
  readonly remarks: string[] = [];
  readonly #options: JudgedWaitsOptions;
  #nextProbe = FIRST_PROBE;

  constructor(options: JudgedWaitsOptions) {
    this.#options = options;
  }

  /** `isStillOwed` is asked at the deadline, since a node may crash meanwhile. `done` gets whether the faults may go on. `awaitedMs`: how long the scenario has waited. */
  judge(core: CorePlan, isStillOwed: () => boolean, done: (goesOn: boolean) => void, awaitedMs?: Ms): void {
    const { plan, cluster, threads, evidence, isLoaded, violationFound } = this.#options;
    const coreMs = plan.phases.majorityWaitMs;
    // One finding is enough, and each further one would cost a whole deadline.
    if (coreMs === undefined || evidence.failedWait !== undefined) return done(true);
    const fromMs = cluster.clock.now();
    const check = {
      ...this.#options,
      plan: { ...plan, phases: { ...plan.phases, coreMs } },
      core,
      key: undefined,
      timeoutFactor: timeoutFactorOf(plan, violationFound()),
      isAbandoned: () => !isLoaded(),
    };
    this.#whenIdle(() =>
      probeMajorityWrites(check, this.#nextProbe, (result, probeCount) => {
        this.#nextProbe = probeCount;
        if (!isLoaded()) return;
        const span = { fromMs, toMs: cluster.clock.now() };
        if (result.state === 'served' && result.afterMs > coreMs) this.#noteSlow(core, span);
        if (result.state === 'stuck' && isStillOwed() && this.#failsRun({ core, result, span, awaitedMs })) return done(false);
        this.#whenIdle(() => {
          for (const thread of threads) thread.resume();
          done(true);
        });
      }),
    );
  }

  #noteSlow(core: CorePlan, { fromMs, toMs }: Span): void {
    const nodes = majorityNodes(this.#options.plan.system.nodes, core).join(', ');
    this.remarks.push(`slow: ${nodes}, a connected majority, served no write from ${formatSeconds(fromMs)} to ${formatSeconds(toMs)}`);
  }

  #failsRun(failedWait: NonNullable<LivenessEvidence['failedWait']>): boolean {
    const { plan, system, evidence, wasStarved, failed } = this.#options;
    const nodes = majorityNodes(plan.system.nodes, failedWait.core);
    if (wasStarved?.(failedWait.span) === true) {
      const since = formatSeconds(failedWait.span.fromMs);
      this.remarks.push(`${nodes.join(', ')} served no write after ${since}, which does not count, because the machine was starved`);
      return false;
    }
    evidence.failedWait = failedWait;
    failed(nodes);
    return failedWaitFindings(evidence, plan, system).some(
      (finding) => knownReasonOf({ checker: 'liveness', finding }, plan) === undefined,
    );
  }

  #whenIdle(next: () => void): void {
    const { threads, isLoaded } = this.#options;
    forAll(
      threads,
      (thread, idle) => thread.stop(idle),
      () => {
        if (isLoaded()) next();
      },
    );
  }
}
