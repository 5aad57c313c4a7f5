import type { Cluster, ClusterObserver, NodeDeath } from '../../cluster/index.ts';
import { disksOf } from '../../cluster/index.ts';
import {
  all,
  brief,
  CONDITION_POLL_MS,
  Deadline,
  defined,
  describeExit,
  Elections,
  errorIn,
  explainLog,
  FaultlineError,
  formatDuration,
  fromCallback,
  leadingService,
  type Ms,
  type NodeId,
  type NodeObservation,
  nodesNeededBy,
  type Plan,
  type ResolvedSystem,
  readsStatus,
  roundMs,
  serviceOf,
  servicePlanOf,
  servicesOf,
  type Task,
  type TaskScope,
  waitMs,
} from '../../core/index.ts';
import { knownReasonOf } from '../../findings/index.ts';
import type { Nemesis } from '../../nemesis/index.ts';
import { type Crash, checkCrashes } from '../checks/crash-check.ts';
import type { Recorder } from '../clients/recorder.ts';
import { type Activity, seesLinks } from '../goals/activity.ts';
import { checkersWithoutBoots } from '../planned-restarts.ts';
import type { KnownFailure } from '../record/unable-to-serve.ts';
import { FatalCrashes } from './fatal-crashes.ts';
import { LateStarts } from './late-starts.ts';
import type { Outage, Outages } from './outages.ts';
import { StuckNodes } from './recovery/stuck-nodes.ts';
import { answersIn, askNodes, describeException, type StatusResponses } from './statuses.ts';

/** Time between two status requests. */
const STATUS_INTERVAL_MS = 200;
/** How long the start of a worker is taken to last if its links pass no proxy. */
const UNSEEN_START_MS: Ms = 5000;
const QUOTED_CHARS_MAX = 120;

export interface NodeWatchOptions {
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly system: ResolvedSystem;
  readonly recorder: Recorder;
  /** The time on the clock of trace events when the run's time is zero. */
  readonly monotonicStartMs: Ms;
  /** Receives what nodes report about themselves, in the order in which it becomes known. */
  readonly observed: (observation: NodeObservation) => void;
}

/** Follows the roles, deaths and late starts of the nodes, and tells the nemesis of each. Roles come from traces or statuses. */
export class NodeWatch {
  /** Without the deaths that a disk fault excuses. */
  readonly deaths: Crash[] = [];
  readonly fatalCrashes: FatalCrashes;
  readonly stuckNodes: StuckNodes;
  /** From each known crash until the node was ready again. */
  readonly knownCrashSpans: KnownFailure[] = [];
  /** A sentence about the first exit in an outage that may have been deliberate, or a crash. */
  unclearExit: string | undefined;
  /** The first mistake of the system's `status` during the load. */
  statusException: string | undefined;
  readonly late: LateStarts = new LateStarts();
  /** When each new leader was seen. */
  readonly electedAtMs: Ms[] = [];
  readonly #options: NodeWatchOptions;
  readonly #nemesis: Nemesis;
  readonly #activity: Activity;
  readonly #scope: TaskScope;
  readonly #excused: NodeId[] = [];
  readonly #outages: Outages;
  /** For each node that an outage has made exit: a sentence about the first time. */
  readonly #gaveUp = new Map<string, string>();
  readonly #revivedAtMs = new Map<NodeId, Ms>();
  readonly #halted = new Set<NodeId>();
  /** The nodes that have exited after their removal from the voters. */
  readonly #removed = new Set<NodeId>();
  readonly #unstarted = new Set<NodeId>();
  /** The deaths, after a fault, of programs that may be meant to run only once. */
  readonly #ofPossibleJobs = new Set<NodeDeath>();
  readonly #elections = new Elections();
  readonly #knowsBoots: boolean;
  #isJudging = true;

  constructor(options: NodeWatchOptions, nemesis: Nemesis, scope: TaskScope, activity: Activity, outages: Outages) {
    this.fatalCrashes = new FatalCrashes(options.cluster);
    this.stuckNodes = new StuckNodes(options.plan.system);
    this.#knowsBoots = checkersWithoutBoots(options.plan, options.system).length === 0;
    this.#outages = outages;
    this.#activity = activity;
    this.#options = options;
    this.#nemesis = nemesis;
    this.#scope = scope;
  }

  /** The number of leaders that were elected so far, and when the last one was seen. */
  get elections(): { readonly count: number; readonly lastAtMs: Ms } {
    return { count: this.electedAtMs.length, lastAtMs: this.electedAtMs.at(-1) ?? 0 };
  }

  /** The nodes that are expected to serve once every fault has ended. */
  fitNodes(): NodeId[] {
    const { plan, cluster } = this.#options;
    const removed = this.#nemesis.missingVoters().map(({ node }) => node);
    return plan.system.nodes.filter((node) => cluster.lost(node) === undefined && !this.late.isGone(node) && !removed.includes(node));
  }

  observer(isSettingUp: () => boolean, failed: (error: Error) => void): ClusterObserver {
    const { plan, cluster, system, recorder, monotonicStartMs } = this.#options;
    return {
      trace: (item) => {
        if (item.kind !== 'event') return;
        const { event } = item;
        const observation = serviceOf(system, event.node).observation.observe?.(event);
        if (observation !== undefined)
          this.#observed(Object.assign({ node: event.node, boot: event.boot, atMs: roundMs(event.at - monotonicStartMs) }, observation));
        this.#nemesis.trace(event);
      },
      died: (death) => {
        if (!this.#isJudging) return this.#nemesis.died(death.node, death.diskFailed);
        if (this.#nemesis.acceptsExit(death)) return void this.#removed.add(death.node);
        // Many programs exit if they cannot connect at their start. The node must start once the faults have ended.
        const isStarting = death.isStarting === true || this.#isWorkerStarting(death.node);
        const outage = this.#hasNewOutage(death.node) ? this.#outages.causeOf(death) : undefined;
        const uncaught = outage === undefined || isStarting ? undefined : this.#uncaughtErrorDuring(outage, death);
        const excuse = uncaught === 'certain' ? undefined : outage;
        if (excuse === undefined && death.restartRefusal !== undefined) return failed(death.restartRefusal);
        if (isSettingUp() && servicePlanOf(plan.system, death.node)?.runs === 'worker') return failed(failedStart(death));
        const lackedNeed = isStarting && nodesNeededBy(plan.system, death.node).length > 0 && !this.late.isHealed;
        if (excuse !== undefined) this.#noteGivingUp(death, excuse, uncaught === 'possible' && death.diskFailed !== true);
        else if (lackedNeed) this.#unstarted.add(death.node);
        else if (cluster.lost(death.node) === undefined && death.diskFailed !== true) this.#noteCrash(death, outage);
        else this.#excused.push(death.node);
        const crash = this.deaths.find(({ node, boot }) => node === death.node && boot === death.boot);
        if (crash !== undefined && this.#mayBeDisturbedJob(death.node)) this.#ofPossibleJobs.add(crash);
        else if (crash !== undefined && !this.#isKnownCrash(crash)) this.fatalCrashes.add(crash);
        recorder.nemesis('node-died', { node: death.node, boot: death.boot, how: death.how });
        this.#nemesis.died(death.node, death.diskFailed);
        if (excuse !== undefined || lackedNeed) this.#scope.run(this.#reviveAfterOutage(death.node));
        else if (crash !== undefined && !isStarting && this.#isKnownCrash(crash)) {
          this.#scope.run(this.#timeKnownCrash(death.node));
          this.#scope.run(this.#reviveAfterCrash(death.node));
        }
      },
      late: (start) => {
        if (this.#isJudging && !this.#nemesis.mayBeRemoved(start.node)) this.late.add(start, this.#nemesis.reports(), this.deaths);
      },
    };
  }

  /** An outage excuses a deliberate exit, but no uncaught error, unless the node has `restart` or is still in its start. */
  #uncaughtErrorDuring(outage: Outage, { node, uncaught, restartRefusal }: NodeDeath): NodeDeath['uncaught'] {
    if (restartRefusal !== undefined) return undefined;
    // A server may listen before it connects. Whether a probe sees it ready in between is a matter of luck.
    const startedAtMs = this.#outages.startDuring(outage, node);
    return startedAtMs !== undefined && !this.#activity.hasRespondedSince(node, startedAtMs) ? undefined : uncaught;
  }

  #noteCrash(death: NodeDeath, outage: Outage | undefined): void {
    this.deaths.push({ ...death, ...defined({ afterOutage: outage && this.#describeOutage(outage) }) });
  }

  /** Whether a node has crashed, and the plan does not accept that. */
  hasNewCrash(): boolean {
    return this.deaths.some((death) => !this.#isKnownCrash(death));
  }

  #isKnownCrash(death: NodeDeath): boolean {
    const { plan } = this.#options;
    if (plan.known === undefined) return false;
    return checkCrashes([death], [], []).findings.every((finding) => knownReasonOf({ checker: 'crashes', finding }, plan) !== undefined);
  }

  *#timeKnownCrash(node: NodeId): Task {
    const { cluster } = this.#options;
    const span = { nodes: [node], fromMs: cluster.clock.now(), toMs: Number.POSITIVE_INFINITY };
    this.knownCrashSpans.push(span);
    do yield* waitMs(cluster.clock, CONDITION_POLL_MS);
    while (cluster.state(node) !== 'up');
    span.toMs = cluster.clock.now();
  }

  /** After a known crash the faults go on, and they need the node. It is started again once its dependencies are back. */
  *#reviveAfterCrash(node: NodeId): Task {
    const { cluster } = this.#options;
    do {
      yield* waitMs(cluster.clock, STATUS_INTERVAL_MS);
      if (cluster.state(node) !== 'down') return;
    } while (!Number.isFinite(this.#outages.lastAwayMs(node)));
    this.#revive(node);
  }

  #revive(node: NodeId): void {
    this.#activity.revived(node);
    this.#nemesis.revive(node);
  }

  #noteGivingUp({ node, how, lastLines }: NodeDeath, outage: Outage, mayHaveCrashed: boolean): void {
    const error = errorIn(lastLines);
    const log = error === undefined ? '' : ` (its log ends with "${brief(error, QUOTED_CHARS_MAX)}")`;
    const exit = `${node} ${describeExit(how)}, ${this.#describeOutage(outage)}${log}`;
    if (mayHaveCrashed) this.unclearExit ??= exit;
    else if (!this.#gaveUp.has(node))
      this.#gaveUp.set(node, `${exit}, and was started again, which is no violation unless \`logPatterns\` names it`);
  }

  #describeOutage({ id, kind, fromMs }: Outage): string {
    return `${formatDuration(this.#options.cluster.clock.now() - fromMs)} after ${id} (${kind}) took a dependency away`;
  }

  /** A node is started again only once for each outage, since the next exit must have another cause. */
  #hasNewOutage(node: NodeId): boolean {
    return this.#outages.lastAwayMs(node) > (this.#revivedAtMs.get(node) ?? 0);
  }

  *#reviveAfterOutage(node: NodeId): Task {
    const { cluster } = this.#options;
    while (this.#hasNewOutage(node) && cluster.state(node) === 'down') {
      if (Number.isFinite(this.#outages.lastAwayMs(node))) {
        this.#revivedAtMs.set(node, cluster.clock.now());
        return this.#revive(node);
      }
      yield* waitMs(cluster.clock, CONDITION_POLL_MS);
    }
  }

  /** Waits until it is known of each node that has ended whether it has crashed. */
  *awaitExits(): Task {
    const { cluster } = this.#options;
    if (cluster.awaitExits !== undefined) yield* fromCallback((done) => cluster.awaitExits?.(done));
    yield* all([...this.#ofPossibleJobs].map(({ node }) => this.#awaitPossibleJob(node)));
  }

  /**
   * A script that runs once need not survive faults, but a worker must. So a program that may be either, and has failed, gets the time of a
   * job to finish after its restart.
   */
  *#awaitPossibleJob(node: NodeId): Task {
    const { plan, cluster, system } = this.#options;
    const ms = plan.phases.readyTimeoutMsOf?.[serviceOf(system, node).name] ?? plan.phases.readyTimeoutMs;
    const deadline = new Deadline(cluster.clock, { setting: 'readyTimeout', ms });
    while (cluster.state(node) !== 'down' && !deadline.isExpired()) yield* waitMs(cluster.clock, STATUS_INTERVAL_MS);
  }

  /** The node has ended with exit code 0, so its failures after faults are no proven crashes. */
  finished(node: NodeId): void {
    for (const death of this.#ofPossibleJobs) {
      if (death.node !== node) continue;
      this.deaths.splice(this.deaths.indexOf(death), 1);
      this.#ofPossibleJobs.delete(death);
    }
  }

  #mayBeDisturbedJob(node: NodeId): boolean {
    const hasFaultBegun = this.#nemesis.active().length > 0 || this.#nemesis.reports().some(({ beganAtMs }) => beganAtMs !== undefined);
    return hasFaultBegun && serviceOf(this.#options.system, node).layout.life?.mayFinish === true;
  }

  /** Reads the status of nodes until the run ends, for a system without a trace. */
  pollStatuses(): void {
    const { plan, cluster, system } = this.#options;
    watchSnapshotLines(cluster, system, () => this.#nemesis.replicas.loggedSnapshot());
    if (!readsStatus(system)) return;
    const { nodes } = plan.system;
    const { statusIntervalMs } = plan.phases;
    if (statusIntervalMs === undefined) return this.#scope.run(this.#poll(nodes, STATUS_INTERVAL_MS));
    // Scenarios react to a new leader at once, so a paused node must not hold up the answers of the others.
    for (const node of nodes) this.#scope.run(this.#poll([node], statusIntervalMs));
  }

  *#poll(nodes: readonly NodeId[], intervalMs: Ms): Task {
    for (;;) {
      yield* this.#readStatuses(nodes);
      yield* waitMs(this.#options.cluster.clock, intervalMs);
    }
  }

  *#readStatuses(nodes: readonly NodeId[]): Task {
    const { cluster, system } = this.#options;
    const { clock } = cluster;
    const askedAtMs = roundMs(clock.now());
    const boots = new Map(
      this.fitNodes()
        .filter((node) => nodes.includes(node) && serviceOf(system, node).observation.readStatus !== undefined)
        .map((node) => [node, cluster.boot(node)]),
    );
    const bodies = yield* askNodes(cluster, system, [...boots.keys()]);
    // A driver has its own errors for a node that a fault has affected. These classes are those of mistakes in code.
    const exception = describeException(bodies);
    if (/ threw (?:Type|Reference|Range)Error/.test(exception ?? '')) this.statusException ??= exception;
    for (const [node, body] of bodies) {
      const boot = cluster.boot(node);
      const polled = this.#knowsBoots && boot === boots.get(node) ? { askedAtMs, boot } : { askedAtMs };
      const observation = body === undefined ? undefined : serviceOf(system, node).observation.readStatus?.(body);
      if (observation !== undefined) this.#observed({ node, atMs: roundMs(clock.now()), ...observation, polled });
      if (observation?.halted === true && 'boot' in polled && disksOf(cluster).hasFailed?.(node) === true) {
        this.#halted.add(node);
        this.#nemesis.halted(node);
      }
    }
  }

  /** Takes the progress from the statuses of a final check, since the run may end before the next poll. */
  noteProgress(bodies: StatusResponses): void {
    for (const [node, body] of answersIn(bodies)) {
      const observation = { node, ...serviceOf(this.#options.system, node).observation.readStatus?.(body) };
      this.#activity.observe(observation);
      this.stuckNodes.observe({ ...observation, atMs: roundMs(this.#options.cluster.clock.now()) });
    }
  }

  /** Later deaths and late starts follow from a control, and do not count. */
  stopJudging(): void {
    this.#isJudging = false;
  }

  remarks(): string[] {
    const excused = this.#excused;
    const unfinished = new Set([...this.#ofPossibleJobs].map(({ node }) => node));
    const others = [
      ...[...unfinished].map((node) => `${node} never finished, so it counts as a worker; if it runs once, give it \`job: true\``),
      ...this.#gaveUp.values(),
      ...(this.#removed.size === 0
        ? []
        : [`${[...this.#removed].join(', ')} exited after being removed from the voters, which is no violation`]),
      ...[...this.#unstarted].map((node) => `${node} exited while it started during the faults, which is no violation`),
      ...[...this.#halted].map((node) => `${node} halted after a fault had made the disk fail and needed a restart, which is no violation`),
    ];
    if (excused.length === 0) return others;
    const often = excused.length === 1 ? 'once' : `${excused.length} times`;
    return [...others, `${[...new Set(excused)].join(', ')} exited ${often} after a fault had made the disk fail, which is no violation`];
  }

  /** A worker has no port that shows when it has started. After a restart, its start lasts until another node has answered it. */
  #isWorkerStarting(node: NodeId): boolean {
    const { plan, cluster } = this.#options;
    const restartedAtMs = this.#activity.unansweredSinceMs(node);
    if (restartedAtMs === undefined || servicePlanOf(plan.system, node)?.runs !== 'worker') return false;
    return cluster.clock.now() - restartedAtMs < (seesLinks(plan) ? plan.phases.readyTimeoutMs : UNSEEN_START_MS);
  }

  #observed(observation: NodeObservation): void {
    const isCounted = leadingService(servicesOf(this.#options.plan.system))?.nodes.includes(observation.node) !== false;
    if (isCounted && this.#elections.observe(observation)) this.electedAtMs.push(this.#options.cluster.clock.now());
    this.#activity.observe(observation);
    this.stuckNodes.observe(observation);
    this.#nemesis.observe(observation);
    this.#options.observed(observation);
  }
}

/** Calls `logged` for each line that matches the `snapshotPattern` of its node. */
export function watchSnapshotLines(cluster: Cluster, system: ResolvedSystem, logged: () => void): void {
  if (system.services.every(({ observation }) => observation.snapshotPattern === undefined)) return;
  cluster.watchLogs?.((node, line) => {
    const { snapshotPattern } = serviceOf(system, node).observation;
    if (snapshotPattern !== undefined && line.search(snapshotPattern) >= 0) logged();
  });
}

/** A worker counts as ready at once. If it exits before the load, it has failed to start, like a server that never listens. */
function failedStart({ node, how, lastLines, explanation = explainLog(lastLines), logFile }: NodeDeath): FaultlineError {
  const failedNode = { node, what: describeExit(how), ...explanation, ...defined({ logFile }) };
  return new FaultlineError('node-failed-to-start', `The worker ${node} ${failedNode.what} before the load began.`, { failedNode });
}
