/** The tasks in which `file-points` looks for points, and what happens beside an operation that it holds. */
import type {
  FullScenarioContext,
  FullScenarioView,
  InjectedFault,
  NodeId,
  ScenarioCluster,
  ScenarioSteps,
  ServiceView,
  SystemFaultView,
} from '../../system/index.ts';
import { replicaNodes } from '../faults.ts';
import { faultsWithIds, Situation } from '../situation.ts';
import { failOver } from './overlapping-tasks.ts';
import { startTimed } from './purposes.ts';
import { leaveBehind, resetLinks, unlessSnapshotsArrive } from './snapshots.ts';

const ELECTION = 'an election';
const INSTALLATION = 'the installation of a snapshot';
const MISSED_WRITES = 10;
const AWAITED_FAILOVERS = 4;
/** The fault at the point must be in place before the node starts again. */
const DOWN_BEFORE_START_MS = 300;
/** The duration of a fault of the system, like the time for which a member stays removed. */
const TASK_MS = 200;
/** Bursts of the load give a compaction something to do. They end at a count, because a slow machine also takes longer for the snapshot. */
const BACKLOG = { writes: 1200, burstMs: 1000, burstsMax: 20, operationsPerBurstMax: 3000 } as const;
const TASK_MAX_MS = 30_000;
/** A second task may well wait for the held operation, so it gets only this long, or one failover. */
const SECOND_TASK_MS = 1000;

export interface PointTask {
  readonly name: string;
  readonly service: ServiceView;
  /** Whether an operation may be held for long. A start would miss its `readyTimeout`. */
  readonly mayHold: boolean;
  /** The node also takes part in the load, so the operations that other tasks have too may have nothing to do with this one. */
  readonly isUnderLoad?: true;
  /** Whether the node can begin a compaction that is still at work during the task. */
  readonly canMeetCompaction?: boolean;
  /** Brings the cluster to the moment just before the task. */
  prepare(context: FullScenarioContext, meetsCompaction: boolean): ScenarioSteps<TaskRun>;
}

export interface TaskRun {
  /** The node whose file operations count. */
  readonly node: NodeId;
  readonly cluster: ScenarioCluster | undefined;
  readonly withinMs: number;
  /** Does not wait for the end of the task. */
  begin(): ScenarioSteps;
  isOver(): boolean;
  beforeCrash(): ScenarioSteps;
  /** Follows in any case: after a crash, after a hold, or after the undisturbed task. */
  finish(): ScenarioSteps;
}

export function tasksOf(view: FullScenarioView): PointTask[] {
  return view.services.flatMap((service) => {
    const task = (name: string, prepare: PointTask['prepare']): PointTask => ({ name, service, mayHold: true, prepare });
    const failsOver = view.clusters.includes(service) && view.allows('partition');
    const ofSystem = systemTasks(view).filter(({ purpose }) => purpose !== undefined && purpose !== 'leadership');
    // Faults that change the members differ in what happens to the removed node, and the points are on another one.
    const membership = ofSystem.find(({ purpose }) => purpose === 'membership');
    const faults = ofSystem.filter((fault) => fault.purpose !== 'membership' || (failsOver && fault === membership));
    const installation = task(INSTALLATION, (context, meetsCompaction) => prepareInstallation(service, meetsCompaction, context));
    return [
      ...(failsOver ? [task(ELECTION, (context) => prepareElection(service, context))] : []),
      ...(failsOver && canInstall(view) ? [{ ...installation, canMeetCompaction: compactionsOf(view).length > 0 }] : []),
      ...faults.map((fault) => ({ ...task(fault.name, (context) => prepareFault(fault, service, context)), isUnderLoad: true as const })),
      startOf(service),
    ];
  });
}

export function startOf(service: ServiceView): PointTask {
  return { name: 'a start', service, mayHold: false, prepare: (context) => prepareStart(service, context) };
}

/** Lets a failover or a second task finish while an operation of the node is held. */
export function* interfere({ name }: PointTask, { node, cluster }: TaskRun, context: FullScenarioContext): ScenarioSteps {
  const { view } = context;
  // During an election, the old leader is already away.
  if (name === ELECTION) return yield* context.sleep(cluster?.longMs ?? SECOND_TASK_MS);
  const isChangingMembers = view.systemFaults.some((fault) => fault.name === name && fault.takesNode === true);
  const mayTakeNode = cluster !== undefined && !isChangingMembers && view.allows('partition');
  const tasks = systemTasks(view).filter(({ purpose, mayOverlap }) => mayOverlap === true || purpose === 'leadership');
  const ways = tasks
    .filter(({ takesNode }) => takesNode !== true || (mayTakeNode && view.spareNodes.includes(node)))
    .map((fault) => () => runSecondTask(fault, node, cluster?.longMs ?? SECOND_TASK_MS, context));
  if (mayTakeNode) ways.push(() => failOver(cluster, context));
  if (mayTakeNode && name !== INSTALLATION && canInstall(view)) ways.push(() => sendSnapshot(node, cluster, context));
  yield* ways.length === 0 ? context.sleep(SECOND_TASK_MS) : view.random.item(ways, 'second', view.steps().length)();
}

/** The faults of the system during which another node may fail. */
function systemTasks(view: FullScenarioView): SystemFaultView[] {
  return view.systemFaults.filter(({ name, controlsCluster, mayOverlap }) => view.allows(name) && (controlsCluster !== true || mayOverlap));
}

function compactionsOf(view: FullScenarioView): SystemFaultView[] {
  return systemTasks(view).filter(({ purpose, isTask }) => purpose === 'compaction' && isTask);
}

/** A status counts snapshots from the start, but a trace says nothing of them before the first one is installed. */
function canInstall(view: FullScenarioView): boolean {
  return unlessSnapshotsArrive(view) === undefined && (view.reportsSnapshots() || view.plan.system.traced === true);
}

/**
 * A follower that has missed writes helps to elect a new leader. Then that leader fails, and the old one returns. So whatever the follower
 * has told the new leader, or has stored about it, decides the next election.
 */
function* prepareElection(service: ServiceView, context: FullScenarioContext): ScenarioSteps<TaskRun> {
  const cluster = yield* context.cluster(service);
  const situation = new Situation(context, cluster);
  const oldLeader = cluster.leader();
  const node = cluster.oneOf(cluster.without([oldLeader]));
  const voters = cluster.minorityWith(node, [oldLeader]);
  const lag = yield* cluster.partition(voters);
  yield* situation.try(situation.acknowledged(cluster.without(voters), MISSED_WRITES));
  // A connection that outlasts the partition would still deliver the missed writes, so it is reset, or gets the time to expire.
  if (context.view.allows('reset')) yield* resetLinks(node, cluster.without([node]), context);
  else yield* cluster.rest(1, 1.1);
  const oldSide = yield* context.inject({ kind: 'kill', target: cluster.minorityWith(oldLeader, voters) });
  const candidates = cluster.without(voters, oldSide.nodes);
  const fromMs = context.view.nowMs();
  let newLeader: InjectedFault | undefined;
  return {
    node,
    cluster,
    withinMs: AWAITED_FAILOVERS * cluster.longMs,
    begin: () => cluster.heal(lag),
    isOver: () => context.view.hasWrittenSince(fromMs),
    *beforeCrash() {
      const target = candidates.find((each) => each === context.view.leaderOf(service)) ?? cluster.oneOf(candidates);
      newLeader = yield* context.inject({ kind: 'kill', target: [target] });
    },
    *finish() {
      yield* context.heal(oldSide);
      if (newLeader !== undefined) yield* cluster.tryWrite(cluster.without(newLeader.nodes), AWAITED_FAILOVERS * cluster.longMs);
    },
  };
}

/** A compaction may go on in the background long after its answer, so the node begins it before it falls behind. */
function* prepareInstallation(service: ServiceView, meetsCompaction: boolean, context: FullScenarioContext): ScenarioSteps<TaskRun> {
  const { activity, replicas } = context.view;
  const cluster = yield* context.cluster(service);
  const node = cluster.oneOf(cluster.without([cluster.leader()]));
  if (meetsCompaction) yield* beginCompactions(node, context);
  const { cut, snapshotCount } = yield* leaveBehind(node, cluster, context, new Situation(context, cluster));
  const sender = cluster.leader();
  return {
    node,
    cluster,
    withinMs: AWAITED_FAILOVERS * cluster.longMs,
    begin: () => cluster.heal(cut),
    isOver: () => replicas.snapshotCountOf(node) > snapshotCount && !activity.lacksProgress(node),
    *beforeCrash() {},
    finish: () => restart(sender, context),
  };
}

function* beginCompactions(node: NodeId, context: FullScenarioContext): ScenarioSteps {
  const { view } = context;
  const compactions = compactionsOf(view);
  if (compactions.length === 0) return;
  const writeCount = new Situation(context).counter('writes', view.plan.system.nodes, 'ok');
  for (let count = 0; view.allowsFullSpeed && count < BACKLOG.burstsMax && writeCount() < BACKLOG.writes; count += 1) {
    yield* context.atFullSpeed(BACKLOG.burstMs, BACKLOG.operationsPerBurstMax);
  }
  for (const { name: kind } of compactions) yield* context.heal(yield* context.inject({ kind, target: [node] }, { mayBeIdle: true }));
}

function* prepareStart(service: ServiceView, context: FullScenarioContext): ScenarioSteps<TaskRun> {
  const { view } = context;
  const cluster = view.clusters.includes(service) ? yield* context.cluster(service) : undefined;
  const node = cluster === undefined ? drawReplica(service, view) : cluster.oneOf(cluster.without([cluster.leader()]));
  const hasEnded = yield* stop('kill', node, DOWN_BEFORE_START_MS, context);
  // A node may be ready before it has joined the others.
  const isBack = (): boolean => !view.activity.awaitingRecovery.has(node);
  return {
    node,
    cluster,
    withinMs: view.plan.phases.readyTimeoutMs,
    *begin() {},
    isOver: () => hasEnded() && isBack(),
    *beforeCrash() {},
    *finish() {},
  };
}

/** The points of a change of members are on a node that stays. */
function* prepareFault(fault: SystemFaultView, service: ServiceView, context: FullScenarioContext): ScenarioSteps<TaskRun> {
  const { view } = context;
  const cluster = view.clusters.includes(service) ? yield* context.cluster(service) : undefined;
  const node = (fault.target === 'leader' ? view.leaderOf(service) : undefined) ?? drawReplica(service, view);
  const other = fault.purpose === 'membership' ? cluster?.oneOf(cluster.without([node, cluster.leader()])) : undefined;
  let hasEnded = (): boolean => false;
  return {
    node,
    cluster,
    withinMs: TASK_MAX_MS,
    *begin() {
      hasEnded = yield* startTimed({ kind: fault.name, target: [other ?? node] }, TASK_MS, context);
    },
    isOver: () => hasEnded(),
    *beforeCrash() {},
    *finish() {
      if (other === undefined || cluster === undefined) return;
      // Only a restart shows whether the members are stored.
      yield* context.awaitEnd();
      yield* restart(cluster.leader(), context);
    },
  };
}

function* runSecondTask(fault: SystemFaultView, node: NodeId, withinMs: number, context: FullScenarioContext): ScenarioSteps {
  const hasEnded = yield* startTimed({ kind: fault.name, target: fault.target === 'one' ? [node] : fault.target }, TASK_MS, context);
  yield* context.waitFor(hasEnded, withinMs);
}

function* sendSnapshot(node: NodeId, cluster: ScenarioCluster, context: FullScenarioContext): ScenarioSteps {
  const { cut, snapshotCount } = yield* leaveBehind(node, cluster, context, new Situation(context, cluster));
  const sender = cluster.leader();
  yield* cluster.heal(cut);
  yield* context.waitFor(() => context.view.replicas.snapshotCountOf(node) > snapshotCount, AWAITED_FAILOVERS * cluster.longMs);
  yield* restart(sender, context);
}

/** After the sender of a snapshot has failed, the others depend on what its receiver has stored. */
function* restart(node: NodeId, context: FullScenarioContext): ScenarioSteps {
  yield* context.start({ kind: 'kill', target: [node] }, { forMs: TASK_MS });
}

/** Goes on when the node is down. It starts again by itself, and the returned function then says whether it is ready. */
export function* stop(kind: 'kill' | 'power-cut', node: NodeId, forMs: number, context: FullScenarioContext): ScenarioSteps<() => boolean> {
  const { view } = context;
  const hasEnded = yield* startTimed({ kind, target: [node] }, forMs, context);
  const { id = '' } = view.steps().at(-1) ?? {};
  yield* context.waitFor(() => hasEnded() || faultsWithIds([id], view)[0]?.report.state === 'in-force');
  return hasEnded;
}

function drawReplica(service: ServiceView, view: FullScenarioView): NodeId {
  return view.random.item(replicaNodes(service, view), 'point-node', view.steps().length);
}
