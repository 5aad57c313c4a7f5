/**
 * Carries out the commands of scripts, in every world. It alone begins and heals the faults of a
 * run, and it logs each decision. Before a restart could repair a service that an earlier fault has
 * left stuck, it checks the recovery. If that check fails, no further fault follows, unless the
 * finding is known.
 */

import { isDeepStrictEqual } from 'node:util';
import {
  type Bound,
  brokenLinksOf,
  type ClientRequest,
  type Clock,
  CONDITION_POLL_MS,
  type Command,
  type CorePlan,
  Deadline,
  type Done,
  defined,
  drawInteger,
  type FaultSpec,
  type FaultStep,
  fromCallback,
  hasGroup,
  type Injection,
  type Ms,
  type NodeId,
  type OperationClass,
  restartsNodes,
  roundMs,
  type Script,
  type ServicePlan,
  type Span,
  servicePlanOf,
  type Task,
  TaskScope,
  toError,
  waitMs,
} from '../core/index.ts';
import { aimedAtReplicas } from './aim-at-replicas.ts';
import type { DecisionLog } from './decision-log.ts';
import type { Nemesis } from './nemesis.ts';
import { majorityThatOwes } from './owed-writes.ts';
import { dials, type RunView } from './run-view.ts';

/** How long all nodes get to work again. After that, probes and queries decide whether they have recovered. */
export const WORK_BOUND: Bound = { ms: 3000 };
/** The rest after a fault. A fixed one would always meet the same phase of a worker's loop. */
export const REST_MIN_MS: Ms = 100;
const REST_MAX_MS: Ms = 300;
const EFFECT_POLL_MS: Ms = 2;
const READ_BACK_POLL_MS: Ms = 5;
/** A script that computes for less than this hardly delays a client. */
const BUSY_MIN_MS: Ms = 5;

export interface ExecutorOptions {
  readonly view: RunView;
  readonly clock: Clock;
  readonly nemesis: Nemesis;
  readonly decisions: DecisionLog;
  readonly readBack: { begin(): void; isDone(): boolean };
  /**
   * Interrupts the load to probe and query the services. Returns whether all have recovered.
   * `isSilent`: the load gets no answers now, so its earlier writes prove nothing.
   */
  judgeRecovery(isSilent: boolean): Task<boolean>;
  /** Interrupts the load to probe the nodes that `core` leaves. Returns whether the faults may go on. Default: they may. */
  judgeMajority?(core: CorePlan, isStillOwed: () => boolean, awaitedMs?: Ms): Task<boolean>;
  readonly clients?: { request(request: ClientRequest): void; endRequests(): void } | undefined;
  /** Whether a node with a known hang may be restarted soon. That ends by itself. Default: no. */
  awaitsKnownHang?(): boolean;
  /** A script has thrown. The caller must end the run with `healAll`. */
  failed(error: Error): void;
}

interface ActiveFault {
  readonly step: FaultStep;
  readonly injectedAtMs: Ms;
  readonly waiters: (() => void)[];
  isInEffect(): boolean;
  end(): void;
}

export class Executor {
  readonly #options: ExecutorOptions;
  /** The injected faults that have not ended, except those of the background. */
  readonly #active = new Map<string, ActiveFault>();
  /** The nodes that did not work in time, although nothing was wrong with them. */
  readonly #quiet = new Set<NodeId>();
  /** Since the last check of the recovery: the restarted services, and whether there was any other fault. */
  readonly #restarted = new Set<ServicePlan>();
  readonly #busySpans: Span[] = [];
  readonly #scope = new TaskScope();
  #hasBrokenLinks = false;
  #backgroundCount = 0;
  #lastEndMs: Ms = 0;
  #stuckNodes: readonly NodeId[] | undefined;
  #hasFailedWait = false;

  constructor(options: ExecutorOptions) {
    this.#options = options;
  }

  /** Defined if the system has not recovered from a fault: the nodes that are known to have stopped working. */
  get stuckNodes(): readonly NodeId[] | undefined {
    return this.#stuckNodes;
  }

  /** Whether the faults have ended in the middle of a scenario, because a majority did not serve. */
  get hasFailedWait(): boolean {
    return this.#hasFailedWait;
  }

  /** The times in which a script was computing. Clients and proxies share its thread, so they stood still. */
  get busySpans(): readonly Span[] {
    return this.#busySpans;
  }

  /** Calls `done` when the script has ended or the system is stuck, unless `stop` was called. */
  run(script: Script, done?: () => void): void {
    this.#scope.run(this.#execute(script), done, (error) => {
      this.stop();
      this.#options.failed(toError(error));
    });
  }

  /** Cancels the scripts, and a check that one of them waits for. Their faults stay active until `beginMajorityPhase` or `healAll`. */
  stop(): void {
    if (this.#scope.isCancelled) return;
    this.#scope.cancel();
    this.#options.clients?.endRequests();
    for (const fault of this.#withoutDuration()) this.#logDuration(fault);
  }

  /** Heals every fault, and takes away the nodes that the majority does without. */
  beginMajorityPhase(done: Done): void {
    const { nemesis, view } = this.#options;
    nemesis.beginMajorityPhase(done, view.decided().core);
  }

  healAll(done: Done): void {
    this.#options.nemesis.endAll(done);
  }

  *#execute(script: Script): Task {
    for (let next = this.#nextCommand(script); next.done !== true; ) {
      const result = yield* this.#carryOut(next.value);
      // Without one of its voters, the cluster need not survive the next fault.
      const missing = this.#options.nemesis.missingVoters();
      if (missing.length > 0) this.#stuckNodes ??= missing.map(({ node }) => node);
      if (this.#stuckNodes !== undefined || this.#scope.isCancelled) return;
      next = this.#nextCommand(script, result);
    }
  }

  #nextCommand(script: Script, result?: unknown): ReturnType<Script['next']> {
    const { clock } = this.#options;
    const fromMs = clock.now();
    const next = script.next(result);
    const toMs = clock.now();
    if (toMs - fromMs >= BUSY_MIN_MS) this.#busySpans.push({ fromMs, toMs });
    return next;
  }

  *#carryOut(command: Command): Task<unknown> {
    switch (command.type) {
      case 'schedule':
        return this.#options.nemesis.begin(command.steps);
      case 'inject':
        return yield* this.#inject(command);
      case 'heal':
        return yield* this.#heal(command.id);
      case 'sleep':
        return yield* this.#sleep(command.ms);
      case 'wait':
        return yield* this.#waitFor(command.condition, command.bound, command.pollMs);
      case 'await-end':
        return yield* command.id === undefined ? this.#awaitTimedFaults() : this.#awaitEnd(command.id);
      case 'await-work':
        return yield* this.#awaitWork();
      case 'check-recovery':
        return yield* this.#checkRecovery();
      case 'demand-service':
        return yield* this.#demandService();
      case 'demand-catch-up':
        return yield* this.#demandCatchUp(command.needsStatus);
      case 'demand-writes':
        return yield* this.#demandWrites(command.nodes, command.awaitedMs);
      case 'clients':
        return command.request === 'end-requests' ? this.#options.clients?.endRequests() : this.#options.clients?.request(command.request);
      case 'read-back':
        return yield* this.#readBack();
      case 'begin-read-back':
        return this.#options.readBack.begin();
      case 'full-speed':
        return yield* this.#atFullSpeed(command.ms, command.operationsMax);
      case 'file-operations':
        return yield* this.#fileOperationsOf(command.node);
      case 'core':
        return yield* this.#prepareMajorityPhase(command.core);
      default:
        return command satisfies never;
    }
  }

  *#inject(injection: Injection): Task<string | undefined> {
    const { view, decisions } = this.#options;
    const { spec, forMs, everyMs, inPairs, isBackground = false } = injection;
    if (this.#couldHideStuckService(spec)) yield* this.#checkRecovery();
    if (this.#stuckNodes !== undefined) return undefined;

    const id = injection.id ?? decisions.nextId(spec.kind);
    const when = { atMs: Math.round(view.elapsedMs()) };
    const aimed = injection.scenario === undefined ? spec : aimedAtReplicas(spec, id, view);
    const step: FaultStep = { ...aimed, id, ...defined({ forMs, everyMs, inPairs }), when };
    decisions.injected(step);
    if (isBackground) this.#beginInBackground(step, injection);
    else this.#begin(step, injection);
    // The script decides what happens during such a fault, so it must be able to rely on its effect.
    while (forMs === undefined && this.#active.get(id)?.isInEffect() === false) yield* this.#sleep(EFFECT_POLL_MS);
    return id;
  }

  #beginInBackground(step: FaultStep, { scenario }: Injection): void {
    this.#backgroundCount += 1;
    const ended = (): void => {
      this.#backgroundCount -= 1;
    };
    this.#options.nemesis.add(step, ended, scenario);
  }

  #begin(step: FaultStep, { onEnd, scenario }: Injection): void {
    const { view, nemesis, clock } = this.#options;
    if (restartsNodes(step.kind)) {
      for (const service of this.#servicesOf(step)) this.#restarted.add(service);
    } else {
      this.#hasBrokenLinks = true;
    }

    const waiters = onEnd === undefined ? [] : [onEnd];
    this.#active.set(step.id, {
      step,
      injectedAtMs: view.elapsedMs(),
      waiters,
      isInEffect: () => running.state === 'active',
      end: () => running.end(),
    });
    const ended = (): void => {
      this.#active.delete(step.id);
      this.#lastEndMs = clock.now();
      for (const waiter of waiters) waiter();
    };
    const running = nemesis.add(step, ended, scenario);
    if (step.kind !== 'reset' || step.loses === undefined || step.forMs === undefined) return;

    // A reset that waits for requests ends as soon as it has broken all its connections.
    const endIfSpent = (): void => {
      if (!this.#active.has(step.id)) return;
      const broken = brokenLinksOf(running.report().effect);
      const brokenCount = broken.reduce((sum, { connections }) => sum + connections, 0);
      if (brokenCount >= (step.count ?? 1)) running.end();
      else clock.timer(CONDITION_POLL_MS, endIfSpent);
    };
    endIfSpent();
  }

  *#heal(id: string | undefined): Task {
    const faults = this.#withoutDuration().filter(({ step }) => id === undefined || step.id === id);
    for (const fault of faults) {
      this.#logDuration(fault);
      fault.end();
    }
    for (const { step } of faults) yield* this.#awaitEnd(step.id);
  }

  #withoutDuration(): ActiveFault[] {
    return [...this.#active.values()].filter(({ step }) => step.forMs === undefined);
  }

  #logDuration({ step, injectedAtMs }: ActiveFault): void {
    const { decisions, view } = this.#options;
    decisions.healed(step, view.elapsedMs() - injectedAtMs);
  }

  *#sleep(ms: Ms): Task {
    if (ms > 0) yield* waitMs(this.#options.clock, roundMs(ms));
  }

  *#waitFor(condition: () => boolean, bound: Bound, pollMs: Ms = CONDITION_POLL_MS): Task<boolean> {
    const deadline = new Deadline(this.#options.clock, bound);
    while (!condition()) {
      if (deadline.isExpired()) return false;
      yield* this.#sleep(pollMs);
    }
    return true;
  }

  *#awaitEnd(id: string): Task {
    const fault = this.#active.get(id);
    if (fault !== undefined) yield* fromCallback((ended) => fault.waiters.push(ended));
  }

  /** This needs no bound, because each of these faults ends by itself. */
  *#awaitTimedFaults(): Task {
    while (this.#active.size > this.#withoutDuration().length) yield* this.#sleep(CONDITION_POLL_MS);
  }

  *#awaitWork(): Task {
    const { view, clock } = this.#options;
    const { plan, activity } = view;
    yield* this.#awaitTimedFaults();
    while (this.#options.awaitsKnownHang?.() === true) yield* this.#sleep(CONDITION_POLL_MS);
    const sinceMs = Math.max(this.#lastEndMs, activity.lastFaultEndMs, activity.loadFromMs);
    const idleNodes = (): NodeId[] => plan.system.nodes.filter((node) => activity.workedAtMs(node) <= sinceMs);
    const allWork = (): boolean => idleNodes().every((node) => this.#quiet.has(node));
    yield* this.#sleep(sinceMs + this.#drawRestMs('rest') - clock.now());
    if (allWork()) return;
    if (yield* this.#waitFor(allWork, WORK_BOUND)) {
      // The first request of a node that has just started is only its greeting.
      return yield* this.#sleep(this.#drawRestMs('start'));
    }

    yield* this.#checkRecovery();
    // A node that was only slow, or has waited for a slow one, has worked during the check.
    const stillIdle = idleNodes();
    for (const node of stillIdle) this.#quiet.add(node);
    if (this.#stuckNodes !== undefined) this.#stuckNodes = stillIdle.filter((node) => this.#hasOwnWork(node));
  }

  /** A node that only other nodes dial, like a database, is idle whenever they are. */
  #hasOwnWork(node: NodeId): boolean {
    const { plan, activity } = this.#options.view;
    return servicePlanOf(plan.system, node)?.takesClients === true || activity.hasDialled(node);
  }

  /** The restart of a service has also broken the links of those that dial it. */
  #couldHideStuckService(spec: FaultSpec): boolean {
    if (!restartsNodes(spec.kind)) return false;
    if (this.#hasBrokenLinks) return true;
    const links = this.#options.view.links();
    const restarted = [...this.#restarted];
    return this.#servicesOf(spec).some((service) => restarted.some((other) => dials(service, other, links)));
  }

  /** The services that the target of a fault may mean. */
  #servicesOf(spec: FaultSpec): readonly ServicePlan[] {
    const services = this.#options.view.services();
    const targets = 'target' in spec ? [spec.target ?? []].flat() : [];
    const isNamed = ({ name, nodes }: ServicePlan): boolean =>
      targets.some((target) => target.split('.')[0] === name || nodes.includes(target));
    return services.some(isNamed) ? services.filter(isNamed) : services;
  }

  /**
   * A system without services shows its recovery under load, so a restart needs no check. And
   * while a fault is active, no system has to recover.
   */
  *#checkRecovery(): Task {
    if (this.#options.view.plan.system.services !== undefined && this.#active.size === 0) yield* this.#judgeRecovery(false);
  }

  /** A node that has ended by itself stays down until the final checks, and the others need not serve without it. */
  *#demandService(): Task<boolean> {
    const { view, nemesis } = this.#options;
    const isCalm = nemesis.active().length <= this.#backgroundCount && view.plan.system.nodes.every(view.isUp);
    if (isCalm) yield* this.#judgeRecovery(true);
    return isCalm;
  }

  /** The final checks then judge the node as it is. One that is down is the business of another check. */
  *#demandCatchUp(needsStatus: boolean): Task {
    const { plan, activity, replicas, isUp } = this.#options.view;
    const countOf = (node: NodeId): number => replicas.statusCountOf?.(node) ?? 0;
    const countsBefore = new Map(plan.system.nodes.map((node) => [node, countOf(node)]));
    const isSilent = (node: NodeId): boolean => needsStatus && countOf(node) > 0 && countOf(node) === countsBefore.get(node);
    const behind = (): NodeId[] => plan.system.nodes.filter((node) => isUp(node) && (activity.lacksProgress(node) || isSilent(node)));
    const bound = { setting: 'convergence', ms: plan.phases.convergenceMs + plan.phases.coreMs };
    if (!(yield* this.#awaitRecovery(() => behind().length === 0, bound))) this.#stuckNodes = behind();
  }

  *#demandWrites(nodes: readonly NodeId[], awaitedMs: Ms | undefined): Task {
    const { view, nemesis, judgeMajority, clients } = this.#options;
    const owing = (): CorePlan | undefined => (nemesis.missingVoters().length === 0 ? majorityThatOwes(nodes, view) : undefined);
    if (judgeMajority === undefined || view.plan.phases.majorityWaitMs === undefined || owing() === undefined) return;
    // Repeated requests are a fault of these nodes too.
    for (const { step } of this.#withoutDuration()) if (step.everyMs !== undefined) yield* this.#heal(step.id);
    clients?.endRequests();
    const core = owing();
    if (core === undefined) return;
    const isStillOwed = (): boolean => isDeepStrictEqual(owing(), core);
    const goesOn = yield* judgeMajority(core, isStillOwed, awaitedMs);
    this.#hasFailedWait = !goesOn;
    if (!goesOn) this.#stuckNodes = [];
  }

  /** The reads go on beside the next scenario if they are slow. */
  *#readBack(): Task {
    const { readBack, view } = this.#options;
    readBack.begin();
    yield* this.#waitFor(() => readBack.isDone(), { ms: view.plan.load.attemptTimeoutMs }, READ_BACK_POLL_MS);
  }

  *#atFullSpeed(ms: Ms, operationsMax: number): Task<number> {
    const { nemesis, view } = this.#options;
    const countBefore = view.counts.okInLoad;
    const okCount = (): number => view.counts.okInLoad - countBefore;
    nemesis.loadGate.isAtFullSpeed = true;
    yield* this.#waitFor(() => okCount() >= operationsMax, { ms });
    nemesis.loadGate.isAtFullSpeed = false;
    return okCount();
  }

  #fileOperationsOf(node: NodeId): Task<readonly OperationClass[]> {
    return fromCallback((done) => this.#options.nemesis.fileOperationsOf(node, done));
  }

  *#judgeRecovery(isSilent: boolean): Task {
    const { judgeRecovery, clients } = this.#options;
    clients?.endRequests();
    const hasRecovered = yield* judgeRecovery(isSilent);
    if (!hasRecovered) this.#stuckNodes = [];
    if (this.#stuckNodes !== undefined) return;
    this.#restarted.clear();
    this.#hasBrokenLinks = false;
    // The next fault must meet work in progress.
    yield* this.#sleep(REST_MAX_MS + this.#drawRestMs('judged'));
  }

  /** The majority phase kills no node that may be stuck. The final checks judge that node instead. */
  *#prepareMajorityPhase(core: CorePlan): Task {
    const { decisions, view } = this.#options;
    const { plan, activity } = view;
    decisions.choseMajority(core);
    const killed = core.stops.filter(({ node, how }) => how === 'dead' && activity.hasAnswered(node));
    // A new leader may also repair a follower that the failover scenarios have left behind.
    const isAnyBehind = (): boolean => hasGroup(plan, 'failover') && activity.behind.size > 0;
    const haveRecovered = (): boolean => !isAnyBehind() && killed.every(({ node }) => !activity.awaitingRecovery.has(node));
    const bound = { setting: 'convergence', ms: plan.phases.convergenceMs + plan.phases.coreMs };
    if (!(yield* this.#awaitRecovery(haveRecovered, bound))) this.#stuckNodes = [];
  }

  /** If the plan accepts the failure, the check of the recovery restarts the nodes that hang. */
  *#awaitRecovery(haveRecovered: () => boolean, bound: Bound): Task<boolean> {
    if (yield* this.#waitFor(haveRecovered, bound)) return true;
    if (this.#options.view.plan.known === undefined || !(yield* this.#demandService())) return false;
    return this.#stuckNodes === undefined && haveRecovered();
  }

  #drawRestMs(purpose: string): Ms {
    const { view } = this.#options;
    return drawInteger(REST_MIN_MS, REST_MAX_MS, view.plan.seed, purpose, view.decided().faults.length);
  }
}
