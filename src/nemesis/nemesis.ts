import { type Cluster, disksOf, type NodeDeath, type StartOptions } from '../cluster/index.ts';
import {
  addTo,
  type CorePlan,
  type Done,
  damagedBy,
  type FaultReport,
  type FaultStep,
  type Json,
  lateCopiesMsOf,
  type Ms,
  majority,
  majoritySteps,
  type NemesisEventName,
  type NodeId,
  type NodeObservation,
  nodesNeededBy,
  type OperationClass,
  type Plan,
  type ServiceFault,
  servicesOf,
  stateUnder,
  type TraceEvent,
  type WhoServes,
} from '../core/index.ts';
import { createClockSkews, type Proof } from './active-fault.ts';
import { checkSchedule } from './check-schedule.ts';
import { holdOf, isControl } from './cluster-fault.ts';
import { LateNodes } from './late-nodes.ts';
import { Leaderships } from './leadership.ts';
import { LoadGate } from './load-gate.ts';
import { acceptExit, OF_MISSING_VOTER } from './member-fault.ts';
import { Membership, type MissingVoter } from './membership.ts';
import { createNodeKeeper, type NodeKeeper } from './node-keeper.ts';
import { RequestCosts } from './repeated-fault.ts';
import { ReplicaReports } from './replica-reports.ts';
import { createSeenOperations } from './seen-operations.ts';
import { isByLeader } from './service-fault.ts';
import { Step, type StepContext } from './step.ts';
import { resolveTarget } from './targets.ts';
import { TaskAnswers } from './task-answers.ts';
import { createTriggers } from './trigger.ts';

export interface NemesisOptions {
  readonly plan: Plan;
  readonly cluster: Cluster;
  /** The options with which a node is restarted. */
  readonly startOptions: (node: NodeId) => StartOptions;
  /** Writes `fault-begin` and `fault-end` into the history. A step that never began has only a `fault-end`, with the state `missing`. */
  readonly record: (f: NemesisEventName, value: Json) => void;
  /** Called when the world cannot start or resume a node that should run: a failure of the harness. */
  readonly failed: (error: Error) => void;
  /**
   * The longest time that a failover takes. A leader that is unreachable for several times as long must be replaced, or its fault is
   * `missing`. Absent: this is not checked.
   */
  readonly failoverMaxMs?: Ms;
  /** The system's name for an epoch. Default: `epoch`. */
  readonly epochName?: string;
  /** Decides whether the other nodes must replace an unreachable leader. Default: a majority must. */
  readonly whoServes?: WhoServes;
  /** The kinds of faults that the system defines. Default: none. */
  readonly faults?: Readonly<Record<string, ServiceFault>>;
  readonly isNodeSilent?: StepContext['isNodeSilent'];
  /** Whether a fault is only latency for the whole load, or repeated snapshots. Default: none is. */
  readonly isBackground?: (id: string) => boolean;
  /** When a write was last answered. Default: never. */
  readonly servedAtMs?: () => Ms;
}

/** The executor's hold on a cluster: it resolves, applies, undoes and proves single steps, and chooses none. It uses no promises, and no time but the cluster's. */
export interface Nemesis {
  /** Arms these steps of the plan. Called once, at time zero: the beginning of the load phase. */
  begin(scheduled: readonly FaultStep[]): void;
  /** Begins one more step now, and calls `done` when it is over and the nodes that it had kept from starting are back. Only between `begin` and the next phase. */
  add(step: FaultStep, done: () => void, scenario?: string): Pick<Step, 'state' | 'report' | 'end'>;
  /** The nodes that lead their services now. */
  leaders(): NodeId[];
  isUp(node: NodeId): boolean;
  /** The epoch that this node has reported last. */
  epochOf(node: NodeId): number | undefined;
  /** Must be called for every trace event of the run, including those before `begin`: some events start faults. */
  trace(event: TraceEvent): void;
  /** Must be called for every observation of a node, including those before `begin`. */
  observe(observation: NodeObservation): void;
  /**
   * Must be called when a node ends by itself. It stays down until the heal phase, or until the end of the fault that made its disk fail.
   */
  died(node: NodeId, diskFailed?: true): void;
  /** Must be called when something else has replaced a killed or paused process. Ends those faults, so that they record the outage that was seen. */
  returned(node: NodeId): void;
  /** Takes the place of `died` if it returns true: the node may have been removed from the voters, and has exited on purpose. */
  acceptsExit(death: NodeDeath): boolean;
  /** Such a node need not answer. */
  mayBeRemoved(node: NodeId): boolean;
  missingVoters(): MissingVoter[];
  readonly replicas: ReplicaReports;
  readonly tasks: Pick<TaskAnswers, 'failing'>;
  /** The nodes that a target like `leader` means now. */
  resolve(target: string): readonly NodeId[];
  /** What the node has done to its FUSE disk so far, also in its starts. Empty on other disks. */
  fileOperationsOf(node: NodeId, done: (classes: readonly OperationClass[]) => void): void;
  /** Starts such a node before the heal phase. */
  revive(node: NodeId): void;
  /** Restarts these nodes gracefully after `endAll`, as no fault of the run. Calls `done` when they are up, or cannot be started. */
  restart(nodes: readonly NodeId[], done: () => void): void;
  /** Each operation of the load must pass it. */
  readonly loadGate: Pick<LoadGate, 'pass' | 'isAtFullSpeed'>;
  /** To be called when a node has stopped serving because a fault made its disk fail. It is restarted once its disk works again. */
  halted(node: NodeId): void;
  /**
   * Begins the majority phase: ends every fault, gives up the steps that have not begun, begins the stops and cuts of the phase, and starts
   * every other node that is not lost. If a node does not come up, the error names it. Called at most once, before `endAll`.
   * `core` replaces the plan's, if the run has chosen its nodes.
   */
  beginMajorityPhase(done: Done, core?: CorePlan): void;
  /**
   * Ends every fault and the stops of the majority phase, gives up the steps that have not begun, and starts every node that is not lost.
   * If a node does not come up, the error names it. Called once.
   */
  endAll(done: Done): void;
  /**
   * One report for each step, in plan order, followed by one for each stop and cut of the majority phase once that has begun. `beganAtMs`
   * and `endedAtMs` are on the cluster's clock. Final after `endAll`.
   */
  reports(isWanted?: (id: string) => boolean): FaultReport[];
  /** The faults that are active now, for the progress display: `kill n2`. */
  active(): string[];
  /** The leader, according to the nodes' reports. */
  leader(): { readonly node: NodeId; readonly epoch: number | undefined } | undefined;
}

/** An added step waits this long for a leader, and then affects another node. */
const ADDED_WAIT_MS: Ms = 5000;

/** Throws `FaultlineError` if the schedule refers to steps or nodes that do not exist. */
export function createNemesis(options: NemesisOptions): Nemesis {
  const { plan, cluster, faults = {} } = options;
  const { nodes } = plan.system;
  let majorityFaults = plan.core === undefined ? [] : majoritySteps(plan.core);
  checkSchedule([...plan.faults, ...majorityFaults], nodes, undefined, plan.system.roles);
  const leaderships = new Leaderships(plan.system);
  const steps: Step[] = [];
  const waiting = new Waiters();
  const schedule: FaultStep[] = [];
  const whenDone = new Map<Step, () => void>();
  let phaseAtMs: Ms = 0;
  /** The heal in progress: the one that begins the majority phase, or the last one. */
  let healing: Healing | undefined;

  const { keeper, lateNodes } = keepNodes(options, leaderships, steps, retryAll);
  const tasks = new TaskAnswers(faults);
  const context: StepContext = {
    ...worldOfSteps(options, leaderships, keeper, steps),
    noteAnswer: (kind, node, error) => tasks.note(kind, node, error, cluster.clock.now()),
    whenBegun(after, begun, never) {
      const earlier = steps.find(({ id }) => id === after);
      waiting.add(earlier, phaseAtMs, { begun, never });
    },
    ...(plan.faultsDrawn === true ? { endOfDrawn: () => phaseAtMs + plan.phases.safetyMs } : {}),
    seenOperations: createSeenOperations(plan, disksOf(cluster).files),
    begun(step) {
      context.triggers.stepBegan();
      for (const other of steps) if (other !== step) other.disturb();
      for (const waiter of waiting.take(step)) waiter.begun(step.beganAtMs ?? phaseAtMs);
      retryAll();
    },
    becameActive: reportHealed,
    done(step) {
      if (step.beganAtMs === undefined) for (const waiter of waiting.take(step)) waiter.never(neverBegan(step));
      reportHealed();
      lateNodes.startFreed(() => whenDone.get(step)?.());
    },
  };

  return {
    begin(scheduled) {
      phaseAtMs = cluster.clock.now();
      schedule.push(...scheduled);
      for (const step of scheduled) steps.push(new Step(step, steps.length, forTargetOf(step, context)));
      for (const step of steps) step.arm();
    },
    add(added, done, scenario) {
      const endMs = cluster.clock.now() + (added.forMs ?? 0) + ADDED_WAIT_MS;
      const step = new Step(added, steps.length, forTargetOf(added, { ...context, scenario, endOfDrawn: () => endMs }));
      schedule.push(added);
      steps.push(step);
      whenDone.set(step, done);
      step.inject();
      return step;
    },
    ...rolesIn(leaderships, plan),
    ...nodesIn(context),
    tasks,
    observe(observation) {
      context.replicas.observe(observation);
      const leadership = leaderships.ofNode(observation.node);
      const before = leadership.leader();
      leadership.observe(observation);
      if (leadership.leader() !== before) retryAll();
    },
    trace: (event) => context.triggers.trace(event),
    died(node, diskFailed) {
      for (const step of steps) step.disturb();
      keeper.died(node, diskFailed);
    },
    returned(node) {
      const state = cluster.state(node);
      for (const step of steps) if (stateUnder(step.report().kind) === state && step.affected?.includes(node) === true) step.end();
    },
    restart: (targets, done) => keeper.restart('control', targets, {}, () => done()),
    loadGate: context.loadGate,
    beginMajorityPhase(done, core) {
      lateNodes.stop();
      if (core !== undefined) majorityFaults = majoritySteps(core);
      if (steps.every((step, i) => isDone(step) || !needsAllNodes(faults[schedule[i]?.kind ?? '']))) injectStops(done);
      else endAll((error) => (error === undefined && context.membership.missingVoters().length === 0 ? injectStops(done) : done(error)));
    },
    endAll,
    reports: (isWanted = () => true) => steps.filter(({ id }) => isWanted(id)).map((step) => step.report()),
    active: () => steps.filter(isAtWork).map((step) => step.title),
  };

  function injectStops(done: Done): void {
    const ended = [...steps];
    // Whether the majority elects a leader is checked for the whole phase, not for the stop that affected the leader.
    const stopContext: StepContext = { ...context, failoverMaxMs: Infinity, correctProof: checkMajorityProof, ofMajorityPhase: true };
    const stops = majorityFaults.map((step, i) => new Step(step, schedule.length + i, stopContext));
    steps.push(...stops);
    // The stops begin before the other faults end, so that a node that must stay down is not started in between.
    for (const step of ended) step.giveUp();
    context.triggers.close();
    for (const stop of stops) stop.inject();
    for (const step of ended) step.end();
    heal(
      majorityFaults.map(({ id }) => id),
      () => ended.every(isDone) && stops.every((stop) => stop.state === 'active' || isDone(stop)),
      done,
    );
  }

  function endAll(done: Done): void {
    lateNodes.stop();
    for (const step of steps) step.giveUp();
    context.triggers.close();
    for (const step of steps) step.end();
    const ownHolds = steps.filter(isAtWork).flatMap(({ id }) => nodes.map((node) => holdOf(id, node)));
    heal([...ownHolds, OF_MISSING_VOTER], () => steps.every(isDone), done);
  }

  function retryAll(): void {
    for (const step of steps) step.retry();
  }

  /**
   * Finishes when all nodes are up that no fault of `kept` holds, and all steps have settled: ended, or begun if they belong to the
   * majority phase.
   */
  function heal(kept: readonly string[], stepsSettled: () => boolean, done: Done): void {
    const own: Healing = { stepsSettled, done, nodes: undefined };
    healing = own;
    keeper.heal(kept, (error) => {
      own.nodes = { error };
      reportHealed();
    });
  }

  function reportHealed(): void {
    if (healing?.nodes === undefined || !healing.stepsSettled()) return;
    const { done: finished, nodes: healed } = healing;
    healing = undefined;
    finished(healed.error);
  }
}

function keepNodes(options: NemesisOptions, leaderships: Leaderships, steps: readonly Step[], changed: () => void) {
  const { plan, cluster, isBackground = () => false } = options;
  const keeper = createNodeKeeper(cluster, plan.system.nodes, options.startOptions, {
    neededBy: (node) => nodesNeededBy(plan.system, node),
    down: (node) => leaderships.ofNode(node).down(node),
    started(node, boot) {
      leaderships.ofNode(node).started(node, boot);
      lateNodes.started(node);
    },
    missedStart(node, fromMs) {
      lateNodes.missedStart(node, fromMs);
    },
    killedHalted(node) {
      for (const step of steps) step.disturb();
      options.record('node-died', { node, boot: cluster.boot(node), how: 'halted after a disk error' });
    },
    changed,
    failed: options.failed,
  });
  const lateNodes = new LateNodes({ steps, startAgain: keeper.startAgain, isBackground });
  return { keeper, lateNodes };
}

function nodesIn(context: StepContext) {
  const { membership, replicas, keeper, disks } = context;
  return {
    isUp: context.up,
    revive: keeper.revive,
    halted: keeper.halted,
    acceptsExit: (death) => acceptExit(death, context),
    mayBeRemoved: (node) => membership.mayBeRemoved(node),
    missingVoters: () => membership.missingVoters(),
    replicas,
    resolve(target) {
      const resolution = resolveTarget(target, context, 'resolve');
      return 'ends' in resolution ? resolution.ends : [];
    },
    fileOperationsOf: (node, done) => (disks.files === undefined ? done([]) : disks.files.classes([node], done, true)),
  } satisfies Partial<Nemesis>;
}

function rolesIn(leaderships: Leaderships, { system }: Plan): Pick<Nemesis, 'leader' | 'leaders' | 'epochOf'> {
  return {
    leader: () => leaderWithEpoch(leaderships),
    leaders: () => servicesOf(system).flatMap(({ name }) => leaderships.of(name).leader() ?? []),
    epochOf: (node) => leaderships.ofNode(node).epochOf(node),
  };
}

function leaderWithEpoch(leaderships: Leaderships): ReturnType<Nemesis['leader']> {
  const leadership = leaderships.of();
  const node = leadership.leader();
  return node === undefined ? undefined : { node, epoch: leadership.highestEpoch() };
}

/**
 * Whether a fault must end before the majority phase begins. The leader may need nodes to undo it that the majority does without. A
 * function that controls the cluster may too, and only that function may start the nodes that it holds down.
 */
function needsAllNodes(fault: ServiceFault | undefined): boolean {
  return isByLeader(fault?.end) || isControl(fault?.begin) || fault?.purpose === 'membership';
}

/** A fault that kills one program of a node ends at once. The program starts again after a second, and needs some time to listen. */
const ISOLATION_OUTLASTS_MS = 3000;

/** The part of a step's context that does not depend on the course of the schedule. */
function worldOfSteps(options: NemesisOptions, leaderships: Leaderships, keeper: NodeKeeper, steps: readonly Step[]) {
  const { plan, cluster, faults = {} } = options;
  const { nodes } = plan.system;
  const resolved = (step: string): readonly NodeId[] | undefined => steps.find(({ id }) => id === step)?.affected;
  const replicas = new ReplicaReports();
  const leaderOf = (node: NodeId): NodeId | undefined => leaderships.ofNode(node).leader();
  return {
    replicas,
    membership: new Membership({ system: plan.system, clock: cluster.clock, replicas, leaderOf }),
    rebuild(node, done) {
      options.record('node-rebuilt', { node, boot: cluster.boot(node) });
      disksOf(cluster).rebuild(node, done);
    },
    seed: plan.seed,
    nodes,
    doomed: damagedBy(plan.faults),
    faults,
    config: plan.system.config,
    threads: Array.from({ length: plan.load.concurrency }, (_, thread) => `c${thread}`),
    clock: cluster.clock,
    links: cluster.links,
    keeper,
    clocks: createClockSkews(cluster, plan.simulation?.clocks ?? {}),
    disks: { ...disksOf(cluster), lost: (node) => cluster.lost(node) },
    loadGate: new LoadGate(),
    requestCosts: new RequestCosts(),
    cluster,
    failed: options.failed,
    isNodeSilent: options.isNodeSilent,
    leadership: leaderships.of(),
    services: plan.system.services,
    triggers: createTriggers(cluster, { nodes, resolved }),
    failoverMaxMs: options.failoverMaxMs ?? Number.POSITIVE_INFINITY,
    lateCopiesMs: lateCopiesMsOf(plan),
    epochName: options.epochName ?? 'epoch',
    whoServes: options.whoServes ?? majority,
    up: (node) => cluster.state(node) === 'up',
    leader: (service) => leaderships.of(service).leader(),
    inRole: (role, service) => leaderships.of(service).inRole(role),
    resolved,
    can: (kind) => (Object.hasOwn(faults, kind) ? (cluster.capabilities.canOwn?.(kind) ?? true) : cluster.capabilities.can(kind)),
    record(f, value) {
      if (f === 'fault-begin' || f === 'fault-end') cluster.noteFault?.(String(Object(value).id), f === 'fault-begin');
      options.record(f, value);
    },
    disturbed: (id) => steps.some((other) => other.id !== id && isAtWork(other)) || nodes.some((node) => cluster.state(node) !== 'up'),
    isHealthySince(sinceMs) {
      const disturbs = (step: Step): boolean => !step.isRepeated && (isAtWork(step) || (step.report().endedAtMs ?? 0) > sinceMs);
      const hasServed = (options.servedAtMs?.() ?? 0) > sinceMs;
      return hasServed && !steps.some(disturbs) && nodes.every((node) => cluster.state(node) === 'up');
    },
    isIsolated: (node, id) =>
      steps.some((other) => {
        if (other.id === id || faults[other.kind]?.isolates !== true || other.affected?.includes(node) !== true) return false;
        const { endedAtMs = Infinity } = other.report();
        return cluster.clock.now() < endedAtMs + ISOLATION_OUTLASTS_MS;
      }),
  } satisfies Partial<StepContext>;
}

/** A fault that asks the leader means the leader of the service that it targets. */
function forTargetOf(step: FaultStep, context: StepContext): StepContext {
  const [name] = 'target' in step && typeof step.target === 'string' ? step.target.split('.') : [];
  const isOfService = servicesOf(context).some((service) => service.name === name);
  return isOfService ? { ...context, leader: (service = name) => context.leader(service) } : context;
}

type Waiter = { begun(fromMs: Ms): void; never(reason: string): void };

/** The triggers that wait for another step to begin. */
class Waiters {
  readonly #byStep = new Map<Step, Waiter[]>();

  /** Without a step, the waiter's times count from `phaseAtMs`. */
  add(step: Step | undefined, phaseAtMs: Ms, waiter: Waiter): void {
    if (step === undefined) waiter.begun(phaseAtMs);
    else if (step.beganAtMs !== undefined) waiter.begun(step.beganAtMs);
    else if (step.state === 'done') waiter.never(neverBegan(step));
    else addTo(this.#byStep, step, waiter);
  }

  take(step: Step): Waiter[] {
    const waiters = this.#byStep.get(step) ?? [];
    this.#byStep.delete(step);
    return waiters;
  }
}

interface Healing {
  readonly stepsSettled: () => boolean;
  readonly done: Done;
  /** Set once the keeper has finished with the nodes. */
  nodes: { readonly error: Error | undefined } | undefined;
}

function isDone({ state }: Step): boolean {
  return state === 'done';
}

function isAtWork({ state }: Step): boolean {
  return state === 'beginning' || state === 'active' || state === 'ending';
}

function neverBegan({ id, reason }: Step): string {
  return `step ${id} never began${reason === undefined ? '' : `: ${reason}`}`;
}

/**
 * A cut of the majority phase is active once its rules are, even if no message met it: a node that has given up on a silent peer, or a
 * short phase, does not mean that nothing was tested. The phase is checked by what the majority does, and the effect lists what was cut.
 * That does not hold if there is a reason why it had no effect.
 */
function checkMajorityProof(proof: Proof): Proof {
  return proof.state === 'idle' && proof.reason === undefined ? { ...proof, state: 'in-force' } : proof;
}
