/** Checks in the middle of a run whether the system has recovered, before the next fault could hide that it has not. */
import type { Cluster } from '../../cluster/index.ts';
import { type CheckerResult, forAll, type Ms, type Plan, type ResolvedSystem } from '../../core/index.ts';
import type { DecisionLog } from '../../nemesis/index.ts';
import type { ClientThread } from '../clients/client-thread.ts';
import type { Recorder } from '../clients/recorder.ts';
import type { FinalChecks } from './final-checks.ts';
import type { KnownHangs } from './known-hangs.ts';
import { type LivenessEvidence, livenessOf } from './liveness.ts';
import type { Convergence } from './majority-phase.ts';

interface RecoveryChecksOptions {
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly recorder: Recorder;
  readonly decisions: DecisionLog;
  readonly threads: readonly ClientThread[];
  readonly checks: FinalChecks;
  readonly hangs: KnownHangs;
  /** Receives the results of `checks`. */
  readonly evidence: LivenessEvidence;
  /** A service may turn out to be a job during the run. */
  currentSystem(): ResolvedSystem;
  /** Whether the load has not ended yet. */
  isLoaded(): boolean;
  awaitConvergence(done: (convergence: Convergence) => void): void;
  awaitHealth(done: () => void): void;
}

export class RecoveryChecks {
  /** When the load was stopped for a check that the system then failed. */
  loadStoppedAtMs: Ms | undefined;
  /** Whether a service has not recovered. Those checks then take the place of the final ones. */
  isFinal = false;
  /** Whether probes or queries are using the clients, which the next phase would need. */
  isProbing = false;
  readonly #options: RecoveryChecksOptions;
  /** The probes that a cluster has failed after a scenario. */
  #failedWrites: LivenessEvidence['writes'];

  constructor(options: RecoveryChecksOptions) {
    this.#options = options;
  }

  get hasFailedWrites(): boolean {
    return this.#failedWrites !== undefined;
  }

  /** Stops the load for the checks. If the system has not recovered, the load stays stopped. */
  judge(done: (hasRecovered: boolean) => void): void {
    const { plan, cluster, threads, checks, evidence, isLoaded, awaitConvergence, awaitHealth } = this.#options;
    if (plan.phases.finalReadsMs === 0) return done(true);
    const isCluster = plan.system.services === undefined;
    const judge = (convergence?: Convergence): void => {
      if (!isLoaded()) return;
      const stoppedAtMs = cluster.clock.now();
      this.isProbing = true;
      checks.judgeRecovery((hasRecovered) => {
        this.isProbing = false;
        if (this.repairKnownHang(convergence, judgeWhenHealthy)) return;
        if (!hasRecovered) this.loadStoppedAtMs = stoppedAtMs;
        this.isFinal = !hasRecovered && !isCluster;
        if (isCluster && !hasRecovered) this.#failedWrites = evidence.writes;
        if (isCluster) this.#forgetProbes();
        if (hasRecovered) for (const thread of threads) thread.resume();
        done(hasRecovered);
      });
    };
    // As in the final checks, a cluster first gets the time to converge, which grows while it makes progress.
    const judgeWhenHealthy = (): void => (isCluster ? awaitConvergence(judge) : awaitHealth(judge));
    forAll(threads, (thread, idle) => thread.stop(idle), judgeWhenHealthy);
  }

  /** Returns whether a cluster has a known hang, and `again` will repeat its check after a restart. */
  repairKnownHang(convergence: LivenessEvidence['convergence'], again: () => void): boolean {
    const { plan, recorder, hangs, evidence } = this.#options;
    if (plan.known === undefined || plan.system.services !== undefined || convergence === undefined) return false;
    const { majority: _, ...checked } = evidence;
    return hangs.repairCluster({ ...checked, convergence, okCount: recorder.tally.ok, hasActed: recorder.hasChanged }, () => {
      this.#forgetProbes();
      again();
    });
  }

  /**
   * A stuck cluster still gets the final checks, so a hang has the same findings as in a shrunk plan,
   * which has no scenarios. If it has come back by then, it has still missed its deadline.
   */
  liveness(atEnd: LivenessEvidence): CheckerResult {
    const { decisions, currentSystem } = this.#options;
    const result = livenessOf(atEnd, decisions.toPlan(), currentSystem());
    if (this.#failedWrites === undefined || result.verdict === 'invalid') return result;
    return livenessOf({ ...atEnd, writes: this.#failedWrites }, decisions.toPlan(), currentSystem());
  }

  #forgetProbes(): void {
    const { evidence } = this.#options;
    evidence.writes = [];
    evidence.answers = new Map();
  }
}
