/** Scenarios in which a node catches up by a snapshot. Each counts only if the snapshot is seen to arrive. */
import type {
  FullScenario,
  FullScenarioContext,
  FullScenarioView,
  NodeId,
  ScenarioCluster,
  ScenarioSteps,
  ServiceView,
  SystemFaultView,
} from '../../system/index.ts';
import { Situation, unless } from '../situation.ts';
import { crashKindOf, faultsFor, nodesWithSnapshot, slowSyncs, snapshotFaultOf, unlessAllowed } from './purposes.ts';

const DOWN_MS = 20;
/** By whether the scenario looks for its situation. */
const REQUESTS_MAX = { sought: 6, unsought: 3 } as const;
/** Stretches the installation of a snapshot, so that a crash can fall between two of its syncs. */
const SLOW_SYNC_MS = 150;
/** How long a snapshot may take to arrive, in the longest failovers. It is less likely to come if no fault has forced it. */
const AWAITED_FAILOVERS = { forced: 8, unforced: 2 } as const;
/** Without a fault for snapshots, the load gets this long to pass the system's own threshold. */
const FILLING_MS = 1500;
const FILLING_OPERATIONS_MAX = 3000;
const NEWER_WRITES = 20;

const common = {
  usesAnyFault: true,
  needs: ['failover'],
  places: (view: FullScenarioView) => view.clusters,
  unavailable: (_service: ServiceView, view: FullScenarioView) => unlessSnapshotsArrive(view),
} as const;

/** The remedy if no node can be made to catch up by a snapshot. */
export function unlessSnapshotsArrive(view: FullScenarioView): string | undefined {
  const remedies = faultsFor('snapshot', view).map((fault) => unlessAllowed(fault, view));
  if (remedies.length > 0) return remedies.includes(undefined) ? undefined : remedies[0];
  return view.reportsSnapshots() ? undefined : "If nodes catch up by snapshots, declare a fault with `purpose: 'snapshot'`";
}

export const snapshotCatchUp: FullScenario<ServiceView> = {
  ...common,
  name: 'snapshot-catch-up',
  description:
    'A leader is partitioned with unreplicated writes while the others compact their logs. It returns by a snapshot, and then gets the first chance to lead. If the cluster can spare another node, that one returns only then. Run alone, the leader first returns after a brief absence. Shows what a snapshot lacks, conflicts that stay behind it, and gaps that are passed on.',
  situation: 'the node has missed dozens of writes and a delete, and installs a snapshot',
  uses: ['partition'],
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    if (situation.isSought && context.view.isAlone) yield* returnWithLongerLog(cluster, context, situation);
    const node = cluster.leader();
    const latecomers = cluster.minorityWith(node).slice(1, 2);
    yield* cluster.partition(latecomers);
    const absence = yield* leaveBehind(node, cluster, context, situation, latecomers);
    const slow = yield* cluster.delay(0.25, [node]);
    yield* cluster.heal(absence.cut);
    yield* awaitSnapshot(absence, cluster, context);
    yield* cluster.rest(0.3, 0.4);
    yield* cluster.heal(slow);
    yield* offerLead(node, cluster, latecomers);
    return situation.result;
  },
};

export const snapshotRestart: FullScenario<ServiceView> = {
  ...common,
  name: 'snapshot-restart',
  description:
    'A follower with slow syncs gets a snapshot, loses power or is killed as soon as that is seen, and then gets the first chance to lead. Shows a snapshot that is not stored, or that disagrees with the log beside it.',
  situation: 'the node has missed dozens of writes and a delete, and installs a snapshot while its syncs are delayed',
  uses: ['partition', 'kill', 'kill-all'],
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const node = cluster.oneOf(cluster.without([cluster.leader()]));
    const crash = { kind: crashKindOf(context.view), target: [node] };
    // A node may treat a snapshot differently if it is the first thing that it gets after its start.
    if (situation.isSought && (context.turn ?? 0) % 2 === 1) {
      yield* context.start(crash, { forMs: DOWN_MS });
      yield* context.awaitEnd();
    }
    const absence = yield* leaveBehind(node, cluster, context, situation);
    const slow = yield* slowSyncs([node], SLOW_SYNC_MS, context);
    yield* cluster.heal(absence.cut);
    yield* awaitSnapshot(absence, cluster, context);
    yield* cluster.rest(0, cluster.oneOf([0, 0, 0.3]));
    yield* context.start(crash, { forMs: DOWN_MS });
    if (slow !== undefined) yield* context.heal(slow);
    yield* context.awaitEnd();
    situation.require(situation.met([slow], `no sync of ${node} was delayed`));
    yield* cluster.rest(0.6, 0.8);
    yield* offerLead(node, cluster);
    return situation.result;
  },
};

export const interruptedTransfer: FullScenario<ServiceView> = {
  ...common,
  name: 'interrupted-transfer',
  description:
    'A follower that needs a snapshot returns on slow links, which are cut again and again, and the leader is replaced meanwhile. Shows snapshots that are half installed, or joined from the parts of two.',
  situation: 'the follower has missed dozens of writes, and its links are cut again before it installs a snapshot',
  uses: ['partition', 'hold', 'delay'],
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const leader = cluster.leader();
    const node = cluster.oneOf(cluster.without([leader]));
    const absence = yield* leaveBehind(node, cluster, context, situation);
    const slow = yield* cluster.delay(0.2, [leader, node]);
    const isWaiting = (): boolean => context.view.replicas.snapshotCountOf(node) === absence.snapshotCount;
    let { cut } = absence;
    for (let count = 0; count < 2; count += 1) {
      yield* cluster.heal(cut);
      yield* cluster.rest(0.1, 0.6);
      cut = yield* cluster.partition([node]);
      if (count === 0) situation.require(unless(isWaiting, `${node} had installed the snapshot before its links were cut`));
      // A partition only stalls a stream.
      if (situation.isSought) yield* resetLinks(node, cluster.without([node]), context);
      yield* cluster.rest(0.1, 0.3);
    }
    yield* cluster.heal(cut);
    yield* cluster.rest(0.1, 0.6);
    // What the leader has sent arrives only after the snapshot of its successor.
    yield* cluster.hold([leader], cluster.without([leader]));
    yield* cluster.heal(slow);
    yield* cluster.awaitLeader(cluster.without([leader]));
    yield* awaitSnapshot(absence, cluster, context);
    yield* cluster.rest(0.3, 0.5);
    return situation.result;
  },
};

export const outdatedSnapshot: FullScenario<ServiceView> = {
  ...common,
  name: 'outdated-snapshot',
  description:
    'The first transfer of a snapshot is held until the follower has caught up by another one. Shows a snapshot that replaces newer state.',
  situation: 'the follower installs a snapshot and gets newer writes while earlier messages of the leader are held',
  uses: ['partition', 'hold'],
  needs: ['reordering', 'failover'],
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const leader = cluster.leader();
    const node = cluster.oneOf(cluster.without([leader]));
    const absence = yield* leaveBehind(node, cluster, context, situation);
    // The leader begins the transfer when it hears from the follower.
    const answers = yield* cluster.hold([node], [leader]);
    yield* cluster.heal(absence.cut);
    yield* situation.try(situation.met(answers, `${node} did not answer`), { orRest: [0.3, 0.4] });
    const transfer = yield* context.inject({ kind: 'hold', from: cluster.targetOf([leader]), to: [node], count: 2 });
    yield* cluster.heal(answers);
    yield* awaitSnapshot(absence, cluster, context);
    situation.require(situation.met([transfer], `no message to ${node} was held`));
    yield* situation.await(situation.acknowledged(cluster.nodes, NEWER_WRITES), { orRest: [0.4, 0.6] });
    yield* context.heal(transfer);
    yield* cluster.rest(0.4, 0.6);
    return situation.result;
  },
};

export interface Absence {
  readonly node: NodeId;
  readonly cut: readonly string[];
  readonly snapshotCount: number;
}

/**
 * After a long absence, the snapshot covers the whole log of the old leader. So it first returns after a brief one, when its unreplicated
 * writes reach beyond the snapshot. A store that keeps some entries behind a snapshot may not need to send one then.
 */
function* returnWithLongerLog(cluster: ScenarioCluster, context: FullScenarioContext, situation: Situation): ScenarioSteps {
  const fault = snapshotFaultOf(context.view);
  if (fault === undefined) return;
  const node = cluster.leader();
  const others = cluster.without([node]);
  const cut = yield* cluster.partition([node]);
  yield* cluster.awaitSuccessor(others);
  yield* compact(fault, others, cluster, context, situation);
  yield* resetLinks(node, others, context);
  yield* cluster.heal(cut);
  yield* situation.awaitCatchUp(node, 1, 1.2);
  yield* cluster.awaitWrite();
}

/** Partitions the node, and has the others drop the entries that it misses. The nodes `away` are partitioned already. */
export function* leaveBehind(
  node: NodeId,
  cluster: ScenarioCluster,
  context: FullScenarioContext,
  situation: Situation,
  away: readonly NodeId[] = [],
): ScenarioSteps<Absence> {
  const { view } = context;
  const others = cluster.without([node], away);
  const wasLeader = cluster.leader() === node;
  const cut = yield* cluster.partition([node]);
  if (wasLeader) yield* cluster.awaitLeader(others);
  else if (!situation.isSought) yield* cluster.rest(0.3, 0.5);
  yield* cluster.awaitWrite(others);
  yield* situation.awaitAbsence(node, others);

  const fault = snapshotFaultOf(view);
  if (fault !== undefined) yield* compact(fault, others, cluster, context, situation);
  else if (view.allowsFullSpeed) yield* context.atFullSpeed(FILLING_MS, FILLING_OPERATIONS_MAX);
  else yield* context.sleep(FILLING_MS);
  // A connection that outlasts the partition would still deliver the entries that were sent into it.
  yield* resetLinks(node, others, context);
  return { node, cut, snapshotCount: view.replicas.snapshotCountOf(node) };
}

export function* resetLinks(node: NodeId, others: readonly NodeId[], context: FullScenarioContext): ScenarioSteps {
  if (!context.view.allows('reset')) return;
  yield* context.heal(yield* context.inject({ kind: 'reset', from: [node], to: others, bothWays: true }, { mayBeIdle: true }));
}

/** A node may refuse for a while, for example because it is still sending its last snapshot. */
function* compact(
  fault: SystemFaultView,
  nodes: readonly NodeId[],
  cluster: ScenarioCluster,
  context: FullScenarioContext,
  situation: Situation,
): ScenarioSteps {
  const { view } = context;
  const fromMs = view.nowMs();
  let left = nodes;
  const haveAnother = unless(() => left.every((node) => nodesWithSnapshot(fromMs, view).includes(node)), 'a node took no snapshot');
  for (let count = 0; count < REQUESTS_MAX[situation.isSought ? 'sought' : 'unsought'] && left.length > 0; count += 1) {
    if (count > 0) yield* situation.try(haveAnother, { orRest: [1, 1.2], withinMs: cluster.shortMs });
    if (count > 0 && haveAnother() === undefined) return;
    if (fault.target === 'leader') {
      // A new leader may acknowledge writes before its status has been polled.
      yield* context.waitFor(() => nodes.includes(view.leaderOf() ?? ''), cluster.longMs);
      left = [nodes.find((node) => node === view.leaderOf()) ?? (yield* cluster.awaitLeader(nodes))];
    }
    yield* context.heal(yield* context.inject({ kind: fault.name, target: cluster.targetOf(left) }, { mayBeIdle: true }));
    const { state, effect } = view.faults(fault.name).at(-1)?.report ?? {};
    const { answers } = Object(effect);
    if (state === 'missing' || (state === 'in-force' && answers === undefined)) return;
    left = left.filter((node) => !Object.hasOwn(Object(answers), node));
  }
}

function* awaitSnapshot({ node, snapshotCount }: Absence, cluster: ScenarioCluster, context: FullScenarioContext): ScenarioSteps {
  const { view } = context;
  const isForced = faultsFor('snapshot', view).length > 0;
  const withinMs = cluster.longMs * (isForced ? AWAITED_FAILOVERS.forced : AWAITED_FAILOVERS.unforced);
  if (yield* context.waitFor(() => view.replicas.snapshotCountOf(node) > snapshotCount, withinMs)) return;
  const advice = view.reportsSnapshots()
    ? "Let a fault with `purpose: 'snapshot'` drop the entries that a follower has missed, and allow the fault `reset`"
    : 'Let `readStatus` return `installedSnapshots`, or on real processes give `snapshotPattern`';
  yield* context.giveUp(`${node} was not seen to install a snapshot`, advice);
}

/** The leader reaches only this node for a moment, so that no other has a longer log. Then it is partitioned. */
function* offerLead(node: NodeId, cluster: ScenarioCluster, away: readonly NodeId[] = []): ScenarioSteps {
  const leader = cluster.leader();
  if (leader === node) return;
  const followers = cluster.without([leader], away);
  yield* cluster.hold([leader], cluster.without([leader, node], away));
  yield* cluster.rest(0.2, 0.3);
  yield* cluster.partition([leader]);
  yield* cluster.awaitElection(node, followers);
  yield* cluster.awaitWrite(followers);
}
