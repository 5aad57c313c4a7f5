/** The writes and reads with which a run finds out what the faults have left behind: at its end, and before a restart could hide it. */
import type { Cluster } from '../../cluster/index.ts';
import {
  type CheckerResult,
  type Completion,
  Deadline,
  type FinalQuery,
  finalOperations,
  forAll,
  type Ms,
  type NodeId,
  nodesForClients,
  nodesNeededBy,
  type Operation,
  type Plan,
  type QueryAnswer,
  type ResolvedSystem,
  type SilentLink,
  servicePlanOf,
  type Workload,
  withinBound,
} from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import type { ClientThread } from '../clients/client-thread.ts';
import type { Recorder } from '../clients/recorder.ts';
import { type Activity, seesLinks } from '../goals/activity.ts';
import { allowsStaleReads } from '../plan/key-level.ts';
import { ConvergenceWrites } from './convergence-writes.ts';
import { readUntilEqual } from './equal-reads.ts';
import { feedersOf } from './feeders.ts';
import { type FinalReadsResult, finalRounds, readEverywhere } from './final-reads.ts';
import type { KnownHangs } from './known-hangs.ts';
import type { LivenessEvidence } from './liveness.ts';
import { convergenceBound } from './majority-phase.ts';
import type { QueryControls } from './query-controls.ts';
import { recoveryFindings, WriteProbes } from './recovery.ts';

const POLL_MS: Ms = 50;

interface FinalChecksOptions {
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly system: ResolvedSystem;
  readonly workload: Workload;
  readonly recorder: Recorder;
  readonly threads: readonly ClientThread[];
  readonly activity: Activity;
  readonly controls: QueryControls;
  readonly hangs: KnownHangs;
  /** Receives the results. */
  readonly evidence: LivenessEvidence;
  /** Whether the faults go on although the services have not recovered. `liveness` judges their probes. Default: no. */
  readonly acceptsFailure?: (liveness: CheckerResult, silentLinks: readonly SilentLink[]) => boolean;
  fitNodes(): NodeId[];
  timeoutFactor(): number;
  /** For how much longer a correct service may still back off after an outage. */
  backoffLeftMs(): Ms;
  /** Whether the run has ended. No callback is called then. */
  isOver(): boolean;
}

export class FinalChecks {
  readonly remarks: Set<string> = new Set();
  readonly convergenceWrites: ConvergenceWrites;
  readonly #options: FinalChecksOptions;
  readonly #probes: WriteProbes;
  /** The workers that are not waited for again. */
  readonly #silent = new Set<NodeId>();
  /** The remarks about the latest reads. Later reads outdate them. */
  readonly #ofReads: string[] = [];
  /** The queries that have waited in vain for rows to come or to go. */
  readonly #overdue = new Set<string>();
  /** The workers whose restart has cleared a known backlog. Undefined until that was tried. */
  #hungWorkers: readonly NodeId[] | undefined;
  #mayLag: boolean | undefined;

  constructor(options: FinalChecksOptions) {
    this.#options = options;
    this.#probes = new WriteProbes({ ...options, clock: options.cluster.clock });
    const drawWrite = (thread: ClientThread): Operation | undefined => this.#probes.draw(thread);
    this.convergenceWrites = new ConvergenceWrites({ ...options, clock: options.cluster.clock, drawWrite });
  }

  /** Only where reads may be stale: true during the final reads, and false once the nodes have had their time to agree. */
  get mayLag(): boolean | undefined {
    return this.#mayLag;
  }

  /**
   * A worker has no port that shows when it has started. So this waits until each one has sent a request to another node since its last
   * start, for at most the time that a start may take.
   */
  awaitWorkers(done: () => void): void {
    const { plan, cluster, activity, isOver } = this.#options;
    const { system, phases } = plan;
    const isWorker = (node: NodeId): boolean => servicePlanOf(system, node)?.runs === 'worker' && nodesNeededBy(system, node).length > 0;
    const workers = plan.hasGoals === true && seesLinks(plan) ? system.nodes.filter(isWorker) : [];
    const awaitOne = (node: NodeId, begun: () => void): void => {
      const service = servicePlanOf(system, node)?.name ?? '';
      const ms = phases.readyTimeoutMsOf?.[service] ?? phases.readyTimeoutMs;
      poll(node, new Deadline(cluster.clock, { setting: 'readyTimeout', ms }), begun);
    };
    const poll = (node: NodeId, deadline: Deadline, begun: () => void): void => {
      if (isOver()) return;
      if (this.#silent.has(node) || cluster.state(node) === 'down' || activity.hasDialledSinceStart(node)) return begun();
      if (deadline.elapsedMs() < deadline.limitMs) return void cluster.clock.timer(POLL_MS, () => poll(node, deadline, begun));
      this.#silent.add(node);
      this.remarks.add(`${node} dialled none of the services that it needs ${withinBound(deadline.bound)}`);
      begun();
    };
    forAll(workers, awaitOne, done);
  }

  /** Makes the checks of the end in the middle of a run, whose clients must be idle. Without invariants, only writes are probed. */
  judgeRecovery(done: (hasRecovered: boolean) => void): void {
    const hasReads = this.#options.plan.workload.invariants !== undefined || this.#mayHaveKnownSilence();
    const conclude = (): void => this.#conclude(done);
    this.#overdue.clear();
    this.restartHungWorkers(() => this.awaitWorkers(() => this.probeWrites(() => (hasReads ? this.read(conclude) : conclude()))));
  }

  /** Only reads show that one node of a cluster has stopped answering. Those that consume what they read must wait until the end. */
  #mayHaveKnownSilence(): boolean {
    const { plan, workload, recorder, activity, hangs } = this.#options;
    const isSuspect = [...activity.awaitingRecovery.keys()].some((node) => hangs.isKnown('no-answer', node));
    return isSuspect && plan.system.services === undefined && finalOperations(workload, recorder.keys).every(({ readOnly }) => readOnly);
  }

  /** Workers with a known hang are restarted before each round of queries, which would otherwise wait for them in vain each time. */
  restartHungWorkers(done: () => void): void {
    const { hangs, cluster } = this.#options;
    if (!hangs.restart(this.#hungWorkers ?? [], cluster.clock.now(), done)) done();
  }

  #conclude(done: (hasRecovered: boolean) => void): void {
    const { evidence, hangs, cluster } = this.#options;
    if (this.#overdue.size === 0 && evidence.writes?.some(({ state }) => state === 'failed') !== true) return done(true);
    if (!this.#isKnownFailure()) return done(false);
    if (this.#overdue.size === 0 || this.#hungWorkers !== undefined) return done(true);

    // Only a restart shows whether the overdue effects were lost, or their workers hang.
    const workers = this.#workersOfOverdue();
    this.#hungWorkers = [];
    const concludeAgain = (): void => {
      if (this.#overdue.size === 0) this.#hungWorkers = workers;
      this.#conclude(done);
    };
    const readAgain = (): void => {
      this.#overdue.clear();
      this.awaitWorkers(() => this.read(concludeAgain));
    };
    if (!hangs.restart(workers, cluster.clock.now(), readAgain)) done(true);
  }

  /** The probes have just shown that the services with clients work. */
  #workersOfOverdue(): NodeId[] {
    const { plan, system, workload, activity } = this.#options;
    const queried = [...this.#overdue].flatMap((f) => workload.operations[f]?.service ?? []);
    const feeders = feedersOf(queried, plan.system, system, activity.links());
    return feeders.filter((node) => servicePlanOf(plan.system, node)?.takesClients !== true);
  }

  #isKnownFailure(): boolean {
    const { plan, evidence, controls, acceptsFailure } = this.#options;
    const { findings, doubt } = recoveryFindings(evidence.writes ?? [], plan);
    const liveness: CheckerResult = { verdict: findings.length > 0 ? 'invalid' : 'valid', findings };
    return doubt === undefined && acceptsFailure?.(liveness, controls.silentLinks() ?? []) === true;
  }

  /** Calls back with whether anything was sent. */
  probeWrites(done: (hasSent: boolean) => void): void {
    const { plan, evidence, fitNodes, timeoutFactor, isOver } = this.#options;
    const drawnBefore = this.#probes.drawnCount;
    const bound = { ...convergenceBound(plan, timeoutFactor()), extraMs: this.#options.backoffLeftMs() };
    this.#probes.probe(fitNodes(), bound, (probed) => {
      if (isOver()) return;
      evidence.writes = probed;
      done(this.#probes.drawnCount > drawnBefore);
    });
  }

  /** Reads every key at every node, or makes every query. */
  read(done: () => void): void {
    for (const remark of this.#ofReads.splice(0)) this.remarks.delete(remark);
    this.#options.controls.afterFaults(() => this.#readRound(done, 0));
  }

  #readRound(done: () => void, round: number): void {
    const { plan, cluster, workload, recorder, threads, activity, evidence, fitNodes, isOver } = this.#options;
    if (isOver()) return;
    const { rounds, boundMs: usualMs } = finalRounds(plan, workload, recorder.keys);
    const boundMs = usualMs + this.#options.backoffLeftMs();
    const again = (operation: Operation, completion: Completion): Operation | undefined => this.#continue(operation, completion);
    const reads = { threads, nodes: fitNodes(), operations: rounds[round] ?? [], again, clock: cluster.clock, boundMs };
    // More time changes nothing if the nodes have not converged, or if the module's client has never been answered.
    const isOpen = () => evidence.convergence?.state !== 'apart' && (recorder.tally.ok > 0 || plan.system.from === undefined);
    const mayRecover = (node: NodeId) => !isOver() && isOpen() && cluster.state(node) !== 'down';
    // The load does not show who must answer queries. A node that is gone may have taken the place of one that refers its readers.
    const servers = nodesForClients(plan.system);
    const areRolesKnown = plan.workload.invariants === undefined && servers.every((node) => reads.nodes.includes(node));
    const mustServe = (node: NodeId, read: Operation, answerers: readonly NodeId[]): boolean =>
      areRolesKnown && activity.readRouting.mustServe(node, read, answerers, servers.length);
    if (round === 0) evidence.unreadNodes = new Set();
    const conclude = ({ undone, answers, bypassed }: FinalReadsResult): void => {
      if (isOver()) return;
      this.#mayLag &&= false;
      evidence.bypassed = bypassed;
      // A node that ended in the meantime is reported for that instead.
      evidence.answers = new Map([...answers].filter(([node]) => cluster.state(node) === 'up' && cluster.lost(node) === undefined));
      for (const [node, { leftOutCount = 0 }] of evidence.answers) {
        if (leftOutCount > 0) evidence.unreadNodes?.add(node);
      }
      if (undone > 0) this.#ofReads.push(`${undone} final reads were left out after ${formatDuration(boundMs)} (\`finalReads\`)`);
      for (const remark of this.#ofReads) this.remarks.add(remark);
      if (round + 1 < rounds.length) this.#readRound(done, round + 1);
      else done();
    };
    if (!allowsStaleReads(plan.checkers)) return readEverywhere({ ...reads, mayRecover, mustServe }, conclude);
    this.#mayLag = true;
    const patience = { bound: convergenceBound(plan, this.#options.timeoutFactor()), mayAgree: () => !isOver() && isOpen() };
    readUntilEqual({ ...reads, mayRecover, mustServe }, patience, conclude);
  }

  #continue(operation: Operation, completion: Completion): Operation | undefined {
    const { plan, threads } = this.#options;
    const next = threads[0]?.continuation(operation, completion);
    const invariant = plan.workload.invariants?.find(({ f }) => f === operation.f);
    if (next !== undefined && invariant !== undefined && this.#options.backoffLeftMs() > 0) {
      // `within` begins after the backoff. A time of 0 would mark the first query of a wait.
      return { ...next, value: { ...(next.value as FinalQuery), waitedMs: 1 } };
    }
    if (next !== undefined || invariant === undefined || invariant.kind === 'always') return next;
    if (invariant.kind === 'eventually' && completion.type === 'ok' && (completion.value as QueryAnswer).count === 0) return undefined;
    // A query ends when nothing is left, or when its time is over. With the time set back, only the first reason remains.
    const { ids } = operation.value as FinalQuery;
    const earlier = { ...operation, value: { ...(ids && { ids }), waitedMs: -1 } };
    if (threads[0]?.continuation(earlier, completion) !== undefined) this.#overdue.add(operation.f);
    return undefined;
  }
}
