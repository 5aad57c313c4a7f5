/**
 * A replica of an application may hang after nearly every fault. If the plan accepts that, the replica is watched, as by a liveness probe,
 * and restarted. Its first hang needs a long wait to become a finding, and later ones only a short one.
 */
import { CONDITION_POLL_MS, isBackgroundLatency, type Ms, type Task, waitMs } from '../../../core/index.ts';
import { recoveryFindings } from '../../phases/recovery/write-findings.ts';
import { ATTEMPTS, type Probed } from '../../phases/recovery/write-probes.ts';
import type { RunParts } from '../../phases/run-parts.ts';
import { readOnlyOperations } from '../../plan/systems.ts';
import { failedActions } from './action-probes.ts';
import { type Stall, StalledWrites } from './stalled-writes.ts';

/** The short wait for the first hang of a node, unless `convergence` is shorter still. It follows the time for a backoff. */
const FIRST_WAIT_MS: Ms = 10_000;
/** The wait for later hangs, unless the action may take longer than half of it. */
const LATER_WAIT_MS: Ms = 500;
const RECENT_MS: Ms = 1000;
/** Nodes need not serve before the load, in the majority phase, or during the heal. */
const servingPhases: readonly string[] = ['safety', 'convergence', 'final-reads'];

export class HangWatch {
  readonly #run: RunParts;
  readonly #writes: StalledWrites;

  /** Watches until the run ends or is interrupted. Undefined if the plan accepts no hang. */
  static begin(run: RunParts): HangWatch | undefined {
    if (!run.plan.system.nodes.some((node) => run.hangs.isKnown('no-recovery', node))) return undefined;
    const watch = new HangWatch(run);
    run.scope.run(watch.#poll());
    return watch;
  }

  private constructor(run: RunParts) {
    const isReadOnly = readOnlyOperations(run.plan, run.workload);
    this.#run = run;
    this.#writes = new StalledWrites({
      isWrite: (f, value) => !isReadOnly(f, value),
      isDeclined: (f, error) => run.activity.isOwnRefusal(f, error),
      isBackground: (id) => isBackgroundLatency(run.decisions.toPlan(), id),
    });
    run.recorder.listen((event) => this.#writes.event(event));
  }

  /**
   * Whether the watch is about to restart a replica, or has not finished that. The next fault must wait: it would test nothing, and the
   * hang would never last long enough without a fault. Other actions may still work, so the load does not show that.
   */
  isDeciding(): boolean {
    const { clock, hangs, outages } = this.#run;
    if (hangs.isRestarting) return true;
    const nowMs = clock.now();
    return this.#writes.stalls().some((stall) => {
      const { node, calmSinceMs, failedAtMs, waitingSinceMs } = stall;
      if (!hangs.isKnown('no-recovery', node) || hangs.leftAlone.has(node)) return false;
      const isInTrouble = nowMs - failedAtMs < RECENT_MS || nowMs - waitingSinceMs > LATER_WAIT_MS;
      const mayBackOff = !hangs.wasRestarted(node) && outages.backoffLeftMs() > 0;
      return isInTrouble && (mayBackOff || nowMs - calmSinceMs < this.#waitMsFor(stall) + RECENT_MS);
    });
  }

  *#poll(): Task {
    const run = this.#run;
    const { plan, cluster, clock } = run;
    while (run.interrupted === undefined) {
      const areUp = plan.system.nodes.every((node) => cluster.state(node) === 'up' || cluster.lost(node) !== undefined);
      // The polls go on during a restart, so that its time does not count against the other nodes.
      if (areUp && servingPhases.includes(run.phase)) run.scope.run(this.#restartFirstHung());
      else this.#writes.disturbed(clock.now());
      yield* waitMs(clock, CONDITION_POLL_MS);
    }
  }

  *#restartFirstHung(): Task {
    const { plan, clock, activity, hangs, options } = this.#run;
    const nowMs = clock.now();
    const stalls = this.#writes.stalls();
    const hung = stalls.filter((stall) => this.#hasWaitedFor(stall, nowMs));
    if (hung.length === 0) return;
    // A node is not blamed while one that it needs has failed too.
    const failed = new Set([...hung, ...stalls.filter(({ errors }) => errors.length >= ATTEMPTS)]);
    const probed = [...failed].map((stall) => asProbed(stall, nowMs));
    for (const finding of recoveryFindings(probed, plan, failedActions).findings) {
      const stall = hung.find(({ node }) => node === finding.node);
      if (stall === undefined || !hangs.isKnown(finding.rule, stall.node)) continue;
      const { node, fromMs } = stall;
      if (!hangs.wasRestarted(node))
        options.acceptsFailure?.({ verdict: 'invalid', findings: [{ ...finding, when: { fromMs, toMs: nowMs } }] });
      const hasServedAgain = (activity.acknowledgedAtMs.get(node) ?? 0) > activity.lastFaultEndMs;
      if (hangs.wasJustRestarted(node) && !hasServedAgain) continue;
      if (yield* hangs.restart([node], fromMs)) return this.#writes.forget(node);
    }
  }

  #hasWaitedFor(stall: Stall, nowMs: Ms): boolean {
    const { hangs, outages } = this.#run;
    const { node, calmSinceMs, errors, waitingSinceMs } = stall;
    const neededMs = this.#waitMsFor(stall);
    if (hangs.leftAlone.has(node) || nowMs - calmSinceMs < neededMs) return false;
    const hasFailed = errors.length >= ATTEMPTS;
    if (hangs.wasRestarted(node)) return hasFailed || nowMs - waitingSinceMs >= neededMs;
    return hasFailed && outages.backoffLeftMs() === 0;
  }

  #waitMsFor({ node, slowestMs }: Stall): Ms {
    const run = this.#run;
    if (run.hangs.wasRestarted(node)) return Math.max(LATER_WAIT_MS, 2 * slowestMs);
    const { convergenceMs, restartsHangsEarly } = run.plan.phases;
    // After the load, no recovery is measured any more, and the restart must end before the final checks give up.
    const isShort = restartsHangsEarly === true || run.phase !== 'safety';
    return isShort ? Math.min(FIRST_WAIT_MS, convergenceMs) : convergenceMs * run.timeoutFactor();
  }
}

function asProbed({ node, f, calmSinceMs, errors }: Stall, nowMs: Ms): Probed {
  return { node, f, mustStay: true, state: 'failed', waitedMs: nowMs - calmSinceMs, errors: [...errors], isKnown: true };
}
