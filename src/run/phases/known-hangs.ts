/**
 * A node that hangs ends the faults of a run, because a restart would erase the evidence. If the plan accepts the finding, the evidence is
 * kept and the node is restarted, so that the run can go on to find other bugs.
 *
 * A replica of an application may hang after nearly every fault. So it is watched, as by a liveness probe: the first hang needs a long wait
 * to become a finding, and later ones only a short one.
 */
import type { Cluster } from '../../cluster/index.ts';
import {
  type CheckerResult,
  CONDITION_POLL_MS,
  type FaultStep,
  type Finding,
  isBackgroundLatency,
  isTolerated,
  type Json,
  type Ms,
  type NodeId,
  type Plan,
  plural,
  possibleFaults,
  type ResolvedSystem,
  serviceOf,
} from '../../core/index.ts';
import { knownReasonOf } from '../../findings/index.ts';
import type { DecisionLog, Nemesis } from '../../nemesis/index.ts';
import type { Recorder } from '../clients/recorder.ts';
import type { Activity } from '../goals/activity.ts';
import { durabilityOf } from '../plan/scenarios.ts';
import type { KnownFailure } from '../record/unable-to-serve.ts';
import { type LivenessEvidence, livenessOf } from './liveness.ts';
import { ATTEMPTS, type Probed, recoveryFindings } from './recovery.ts';
import { type Stall, StalledWrites } from './stalled-writes.ts';
import { silentNodes } from './statuses.ts';

/** The short wait for the first hang of a node, unless `convergence` is shorter still. It follows the time for a backoff. */
const FIRST_WAIT_MS: Ms = 10_000;
/** The wait for later hangs, unless the action may take longer than half of it. */
const LATER_WAIT_MS: Ms = 500;
const RECENT_MS: Ms = 1000;
/** The restarts are faults in the record of the run, but no steps of its plan: a run of that plan makes them anew. */
export const HANG_ID_PREFIX = 'known-hang-';

export interface KnownHangsOptions {
  readonly plan: Plan;
  readonly system: ResolvedSystem;
  readonly cluster: Cluster;
  readonly recorder: Recorder;
  readonly decisions: DecisionLog;
  readonly nemesis: Nemesis;
  readonly activity: Activity;
  /** Whether the plan accepts all findings of this result. They are then kept for the verdict. */
  accepts(liveness: CheckerResult): boolean;
  isReadOnly(f: string, value: Json): boolean;
  backoffLeftMs(): Ms;
  /** Whether the nodes are to serve now. They are not before the load, nor in the majority phase. */
  mustServe(): boolean;
  /** Whether the load has not ended yet. */
  isLoaded(): boolean;
  timeoutFactor(): number;
  isOver(): boolean;
}

export class KnownHangs {
  /** From the beginning of each hang to the end of its restart. */
  readonly spans: KnownFailure[] = [];
  readonly #options: KnownHangsOptions;
  /** The ids of the restarts of each node. */
  readonly #restarts = new Map<NodeId, string[]>();
  /** The nodes that have hung, but must not be restarted. */
  readonly #left = new Set<NodeId>();
  /** Undefined unless replicas are watched. */
  #writes: StalledWrites | undefined;

  constructor(options: KnownHangsOptions) {
    this.#options = options;
  }

  /** Whether the plan accepts the findings of `liveness` with this rule about this node. */
  isKnown(rule: string, node: NodeId): boolean {
    const finding: Finding = { rule, message: '', node };
    return knownReasonOf({ checker: 'liveness', finding }, this.#options.plan) !== undefined;
  }

  /** Watches the replicas of an application until the run ends. */
  watch(): void {
    const { plan, cluster, recorder, decisions, activity, isReadOnly, isOver } = this.#options;
    if (plan.workload.invariants === undefined || !plan.system.nodes.some((node) => this.isKnown('no-recovery', node))) return;
    const writes = new StalledWrites({
      isWrite: (f, value) => !isReadOnly(f, value),
      isDeclined: (f, error) => activity.isOwnRefusal(f, error),
      isBackground: (id) => isBackgroundLatency(decisions.toPlan(), id),
    });
    this.#writes = writes;
    recorder.listen((event) => writes.event(event));
    const poll = (): void => {
      if (isOver()) return;
      this.#restartIfHung(writes);
      cluster.clock.timer(CONDITION_POLL_MS, poll);
    };
    poll();
  }

  /**
   * Whether the watch is about to restart a replica, or has not finished that. The next fault must wait: it would test nothing, and the
   * hang would never last long enough without a fault. Other actions may still work, so the load does not show that.
   */
  isDeciding(): boolean {
    const { cluster, backoffLeftMs } = this.#options;
    if (this.#writes === undefined) return false;
    if (this.spans.at(-1)?.toMs === Number.POSITIVE_INFINITY) return true;
    const nowMs = cluster.clock.now();
    return this.#writes.stalls().some((stall) => {
      const { node, calmSinceMs, failedAtMs, waitingSinceMs } = stall;
      if (!this.isKnown('no-recovery', node) || this.#left.has(node)) return false;
      const isInTrouble = nowMs - failedAtMs < RECENT_MS || nowMs - waitingSinceMs > LATER_WAIT_MS;
      const mayBackOff = !this.#restarts.has(node) && backoffLeftMs() > 0;
      return isInTrouble && (mayBackOff || nowMs - calmSinceMs < this.#waitMsFor(stall) + RECENT_MS);
    });
  }

  /** For a cluster that has failed a check. Returns false, and does not call `done`, unless the plan accepts all findings. */
  repairCluster(evidence: LivenessEvidence, done: () => void): boolean {
    const { system, cluster, decisions, activity, accepts } = this.#options;
    const when = { fromMs: Math.min(activity.servedAtMs, activity.lastFaultEndMs), toMs: cluster.clock.now() };
    // What this check has left undecided is checked again after the restart.
    const findings = livenessOf(evidence, decisions.toPlan(), system).findings.map((finding) => ({ ...finding, when }));
    if (!accepts({ verdict: 'invalid', findings })) return false;
    const isBlamed = (node: NodeId): boolean => findings.some((finding) => finding.node === node);
    const hung = this.#chooseNodes((node) => isBlamed(node) || isSilent(node, evidence) || activity.lacksProgress(node));
    return this.restart(hung, when.fromMs, done);
  }

  /**
   * The suspects, or else all nodes. Data that is only in memory would not survive that. Such a cluster loses one node at a time, and
   * only while others work; the next check waits for it to catch up.
   */
  #chooseNodes(isSuspect: (node: NodeId) => boolean): NodeId[] {
    const { plan, system } = this.#options;
    const { nodes } = plan.system;
    const suspects = nodes.some(isSuspect) ? nodes.filter(isSuspect) : nodes;
    const untried = suspects.filter((node) => !this.#wasJustRestarted(node));
    if (durabilityOf(system, plan) === true || (nodes.length === 1 && hasKills(plan))) return untried;
    if (suspects.length < nodes.length) return untried.slice(0, 1);
    for (const node of nodes) this.#left.add(node);
    return [];
  }

  /** Whether no other fault has followed the last restart of the node. */
  #wasJustRestarted(node: NodeId): boolean {
    const ids = [...this.#options.activity.faultStarts.keys()];
    const since = ids.slice(ids.findLastIndex((id) => !id.startsWith(HANG_ID_PREFIX)) + 1);
    return this.#restarts.get(node)?.some((id) => since.includes(id)) === true;
  }

  /**
   * Restarts nodes that a check has found hung, one after the other. Returns false, and does not call `done`, if there are none or the
   * system would not survive it. `sinceMs`: when the hang began.
   */
  restart(nodes: readonly NodeId[], sinceMs: Ms, done: () => void): boolean {
    const { cluster, nemesis, activity, isOver } = this.#options;
    const left = nodes.filter((node) => !this.#toleratesRestart(node));
    for (const node of left) this.#left.add(node);
    if (nodes.length === 0 || left.length > 0) return false;

    const span = { nodes, fromMs: sinceMs, toMs: Number.POSITIVE_INFINITY };
    this.spans.push(span);
    const restartFrom = (position: number): void => {
      const node = nodes[position];
      if (isOver()) return;
      if (node === undefined) {
        span.toMs = cluster.clock.now();
        return done();
      }
      activity.noteKnownHang(node);
      nemesis.add(this.#nextStep(node), () => restartFrom(position + 1), 'known-hang');
    };
    restartFrom(0);
    return true;
  }

  remarks(): string[] {
    const restarted = [...this.#restarts].map(([node, ids]) => {
      const often = ids.length === 1 ? `once (${ids[0]})` : `${plural(ids.length, 'time')} (first by ${ids[0]})`;
      return `${node} was restarted ${often} after a known finding, so that the run could go on`;
    });
    if (this.#left.size === 0) return restarted;
    const why = 'because the system does not promise to survive that (`tolerates`, `durable`)';
    return [...restarted, `a known finding did not lead to a restart of ${[...this.#left].join(', ')}, ${why}`];
  }

  #restartIfHung(writes: StalledWrites): void {
    const { plan, cluster, activity, mustServe, accepts } = this.#options;
    const nowMs = cluster.clock.now();
    const areUp = plan.system.nodes.every((node) => cluster.state(node) === 'up' || cluster.lost(node) !== undefined);
    if (!areUp || !mustServe()) return writes.disturbed(nowMs);

    const stalls = writes.stalls();
    const hung = stalls.filter((stall) => this.#hasWaitedFor(stall, nowMs));
    if (hung.length === 0) return;
    // A node is not blamed while one that it needs has failed too.
    const failed = stalls.filter((stall) => hung.includes(stall) || stall.errors.length >= ATTEMPTS);
    const { findings } = recoveryFindings(
      [...new Set([...hung, ...failed])].map((stall) => asProbed(stall, nowMs)),
      plan,
    );
    for (const finding of findings) {
      const stall = hung.find(({ node }) => node === finding.node);
      if (stall === undefined || !this.isKnown(finding.rule, stall.node)) continue;
      const { node, fromMs } = stall;
      if (!this.#restarts.has(node)) accepts({ verdict: 'invalid', findings: [{ ...finding, when: { fromMs, toMs: nowMs } }] });
      const hasServedAgain = (activity.acknowledgedAtMs.get(node) ?? 0) > activity.lastFaultEndMs;
      if (this.#wasJustRestarted(node) && !hasServedAgain) continue;
      if (this.restart([node], fromMs, () => writes.forget(node))) return;
    }
  }

  #hasWaitedFor(stall: Stall, nowMs: Ms): boolean {
    const { node, calmSinceMs, errors, waitingSinceMs } = stall;
    const waitMs = this.#waitMsFor(stall);
    if (this.#left.has(node) || nowMs - calmSinceMs < waitMs) return false;
    const hasFailed = errors.length >= ATTEMPTS;
    if (this.#restarts.has(node)) return hasFailed || nowMs - waitingSinceMs >= waitMs;
    return hasFailed && this.#options.backoffLeftMs() === 0;
  }

  #waitMsFor({ node, slowestMs }: Stall): Ms {
    if (this.#restarts.has(node)) return Math.max(LATER_WAIT_MS, 2 * slowestMs);
    const { plan, isLoaded, timeoutFactor } = this.#options;
    const { convergenceMs, restartsHangsEarly } = plan.phases;
    // After the load, no recovery is measured any more, and the restart must end before the final checks give up.
    return restartsHangsEarly === true || !isLoaded() ? Math.min(FIRST_WAIT_MS, convergenceMs) : convergenceMs * timeoutFactor();
  }

  /** A node that does not stop in time is killed. */
  #toleratesRestart(node: NodeId): boolean {
    const { plan, system } = this.#options;
    const own = { services: [serviceOf(system, node)] } as const;
    return ['restart', 'kill'].every((kind) => isTolerated(own, kind, plan.system.config));
  }

  /** A hung process may ignore a request to stop. So it is killed, if the run has kills anyway. */
  #nextStep(node: NodeId): FaultStep {
    const { plan } = this.#options;
    const id = `${HANG_ID_PREFIX}${[...this.#restarts.values()].flat().length + 1}`;
    this.#restarts.set(node, [...(this.#restarts.get(node) ?? []), id]);
    return { id, kind: hasKills(plan) ? 'kill' : 'restart', target: node, when: { atMs: 0 }, forMs: 1 };
  }
}

function isSilent(node: NodeId, { convergence, answers }: LivenessEvidence): boolean {
  const hasNoStatus = convergence?.state === 'apart' && silentNodes(convergence.bodies).includes(node);
  return hasNoStatus || (answers?.get(node)?.unanswered.length ?? 0) > 0;
}

function hasKills(plan: Plan): boolean {
  return possibleFaults(plan).some(({ kind }) => kind === 'kill');
}

function asProbed({ node, f, calmSinceMs, errors }: Stall, nowMs: Ms): Probed {
  return { node, f, mustStay: true, state: 'failed', waitedMs: nowMs - calmSinceMs, errors: [...errors], isKnown: true };
}
