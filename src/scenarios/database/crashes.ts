/** Scenarios that stop a node at a moment at which its files matter. */

import type {
  FullScenario,
  FullScenarioContext,
  InjectedFault,
  NodeId,
  ScenarioCluster,
  ScenarioSteps,
  ServiceView,
} from '../../system/index.ts';
import { replicaNodes } from '../faults.ts';
import type { FaultShape } from '../registration.ts';
import { Situation, unless } from '../situation.ts';
import { crashKindOf, type FaultPlace, placesOfFaults, slowSyncs, unlessAllowed } from './purposes.ts';

const DOWN_MS = 20;
/** A power cut may keep what was not synced, and a crash may come too late. So each scenario has several. */
const CRASH_COUNT = 3;
/** Longer than it takes to cut the power, and shorter than the timeout of a client. */
const HELD_SYNC_MS = 300;
/** An election needs several syncs in a row, so slower ones would leave a cluster without a leader. */
const SYNCS_PER_FAILOVER = 4;
/** Stretches a compaction, so that a crash can fall between two of its syncs. */
const SLOW_SYNC_MS = 40;
const MISSED_WRITES = 10;
/** Slow syncs can overload a correct system. It then answers no write while they last, and all that time is its downtime. */
const SLOW_WRITE_WAIT_MS = 4000;

export const unsyncedAck: FullScenario<ServiceView> = {
  name: 'unsynced-ack',
  description:
    'While syncs are slow, all nodes lose power just after a write was acknowledged. Its key is read before any further write. Shows answers that come before the disk, also on a single node.',
  situation: 'a sync is delayed, and a write is acknowledged, before the power is cut',
  uses: [],
  usesAnyFault: true,
  unavailable(_service, view) {
    if (view.allows('power-cut-all')) return undefined;
    if (view.isDurable === undefined) return 'If writes are on disk before they are acknowledged, declare `durable: true`';
    if (!view.isDurable || !view.tolerates('power-cut')) return 'The system does not declare that it keeps its writes in a power cut';
    return 'Use --world namespaces; if you name the faults, also add power-cut-all';
  },
  *run({ nodes, failoverMs = Infinity }, context) {
    const { view } = context;
    const situation = new Situation(context);
    const slowDisks: (InjectedFault | undefined)[] = [];
    const latencyMs = nodes.length === 1 ? HELD_SYNC_MS : Math.min(HELD_SYNC_MS, Math.ceil(failoverMs / SYNCS_PER_FAILOVER));
    let hasWrittenSlowly = false;
    for (let count = 0; count < CRASH_COUNT; count += 1) {
      const calmMs = view.nowMs();
      yield* context.until(() => view.hasWrittenSince(calmMs));
      const slow = yield* slowSyncs('all', latencyMs, context);
      slowDisks.push(slow);
      if (yield* awaitSlowWrite(nodes, context, situation)) hasWrittenSlowly = true;
      const pause = view.allows('pause-load')
        ? yield* context.inject({ kind: 'pause-load', target: 'all' }, { mayBeIdle: true })
        : undefined;
      const cut = yield* context.inject({ kind: 'power-cut', target: 'all' });
      if (slow !== undefined) yield* context.heal(slow);
      yield* context.heal(cut);
      yield* context.readBack();
      if (pause !== undefined) yield* context.heal(pause);
    }
    situation.require(situation.met(slowDisks, 'no sync was delayed'));
    situation.require(unless(() => hasWrittenSlowly, 'no write was acknowledged while syncs were slow'));
    return situation.result;
  },
};

/** Returns whether a write was acknowledged. At a low rate, the first one may be long in coming, so its time counts from then. */
function* awaitSlowWrite(nodes: readonly NodeId[], context: FullScenarioContext, situation: Situation): ScenarioSteps<boolean> {
  const sinceMs = context.view.nowMs();
  const hasWritten = (): boolean => context.view.hasWrittenSince(sinceMs);
  const sentCount = situation.counter('writes', nodes);
  yield* context.until(() => hasWritten() || sentCount() > 0);
  return hasWritten() || (yield* context.waitFor(hasWritten, SLOW_WRITE_WAIT_MS));
}

export function faultsOfUnsyncedAck({ mayStopAll, canCutPower }: FaultShape): string[] {
  return mayStopAll && canCutPower ? ['slow-disk', 'power-cut-all', 'pause-load'] : [];
}

export const laggingVoter: FullScenario<ServiceView> = {
  name: 'lagging-voter',
  description:
    'Followers that are behind elect a leader while their syncs are slow, and crash. The old leader then replaces the new one. Shows a vote or an entry that is answered before it is stored. The crash comes once at the election, and once at the first acknowledged write.',
  situation: 'the voters have missed several writes, and their syncs are delayed during the election',
  uses: ['partition', 'kill', 'kill-all'],
  usesAnyFault: true,
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    yield* crashLaggingVoters(cluster.awaitLeader, cluster, context, situation);
    yield* cluster.rest(0.6, 0.8);
    yield* cluster.awaitWrite();
    yield* crashLaggingVoters(cluster.awaitSuccessor, cluster, context, situation);
    return situation.result;
  },
};

/** The crash comes when `awaitLeader` returns. The new leader is then partitioned, because it has all that its voters may have lost. */
function* crashLaggingVoters(
  awaitLeader: (nodes: readonly NodeId[]) => ScenarioSteps<NodeId>,
  cluster: ScenarioCluster,
  context: FullScenarioContext,
  situation: Situation,
): ScenarioSteps {
  const oldLeader = cluster.leader();
  const voters = cluster.minorityWith(cluster.oneOf(cluster.without([oldLeader])), [oldLeader]);
  const lag = yield* cluster.partition(voters);
  yield* situation.await(situation.acknowledged(cluster.without(voters), MISSED_WRITES), { orRest: [0.3, 0.5] });
  yield* cluster.awaitWrite(cluster.without(voters));

  const oldSide = cluster.minorityWith(oldLeader, voters);
  const oldSideCut = yield* cluster.partition(oldSide);
  const slow = yield* slowSyncs(voters, Math.ceil(cluster.shortMs / SYNCS_PER_FAILOVER), context);
  yield* cluster.heal(lag);
  const newLeader = yield* awaitLeader(cluster.without(oldSide));

  let areVotersBack = false;
  const onEnd = (): void => {
    areVotersBack = true;
  };
  yield* context.start({ kind: crashKindOf(context.view), target: voters }, { forMs: DOWN_MS, onEnd });
  const newLeaderCut = yield* cluster.partition([newLeader]);
  if (slow !== undefined) yield* context.heal(slow);
  situation.require(situation.met([slow], `no sync of ${voters.join(', ')} was delayed`));
  yield* cluster.heal(oldSideCut);
  // Some programs are ready only with a leader, and would miss their `readyTimeout`.
  if (!(yield* context.waitFor(() => areVotersBack, context.view.plan.phases.readyTimeoutMs / 2))) {
    yield* context.giveUp(`without ${newLeader}, its voters did not become ready again`, 'Raise `readyTimeout`');
  }
  yield* cluster.awaitWrite(cluster.without([newLeader]));
  yield* cluster.heal(newLeaderCut);
}

export const interruptedCompaction: FullScenario<FaultPlace> = {
  name: 'interrupted-compaction',
  description:
    'A node loses power or is killed while it writes a snapshot or compacts its files. Shows files that disagree after the restart.',
  situation: 'a crash comes during the task, which then runs again to its end',
  uses: ['kill'],
  usesAnyFault: true,
  places: (view) =>
    placesOfFaults(
      view.services,
      view.systemFaults.filter(({ purpose, isTask }) => isTask && purpose !== undefined),
    ),
  unavailable: ({ fault }, view) =>
    fault === undefined
      ? "If a request makes a node rewrite its files, declare it as a fault with `purpose: 'compaction'`"
      : unlessAllowed(fault, view),
  *run({ name: kind, service }, context) {
    const { view } = context;
    const target = [view.random.item(replicaNodes(service, view), 'compacts', view.steps().length)];
    yield* slowSyncs(target, SLOW_SYNC_MS, context);
    // The first task runs to its end, which shows that it works and how long it takes.
    const fromMs = view.nowMs();
    yield* context.heal(yield* context.inject({ kind, target }));
    const taskMs = Math.ceil(view.nowMs() - fromMs);

    let wasInterrupted = false;
    for (let count = 0; count < CRASH_COUNT; count += 1) {
      const calmMs = view.nowMs();
      yield* context.until(() => view.hasWrittenSince(calmMs));
      yield* context.awaitWork();
      yield* context.start({ kind, target }, { forMs: DOWN_MS });
      yield* context.sleep(view.random.integer(1, Math.max(1, taskMs), 'compaction', view.steps().length));
      // Until its answer, a request is reported like one whose node has ended.
      const hadAnswered = view.faults(kind).at(-1)?.report.state !== 'merged';
      yield* context.start({ kind: count === 0 ? 'kill' : crashKindOf(view), target }, { forMs: DOWN_MS });
      yield* context.awaitEnd();
      wasInterrupted ||= !hadAnswered && view.faults(kind).at(-1)?.report.state !== 'in-force';
    }
    if (!wasInterrupted)
      yield* context.giveUp(`each ${kind} was answered before its node stopped`, 'Let the fault answer only when its work is done');
    const situation = new Situation(context);
    if (!situation.isSought) return undefined;

    // The next task may take over what the interrupted one has left, and only a restart reads the result.
    const calmMs = view.nowMs();
    yield* context.until(() => view.hasWrittenSince(calmMs));
    yield* context.heal(yield* context.inject({ kind, target }, { mayBeIdle: true }));
    situation.require(unless(() => view.faults(kind).at(-1)?.report.state === 'in-force', `the ${kind} after the crashes did not succeed`));
    yield* context.start({ kind: crashKindOf(view), target }, { forMs: DOWN_MS });
    return situation.result;
  },
};

export function faultsOfCompactions({ ownFaults, mayStopAll }: FaultShape): string[] {
  const compactions = ownFaults.filter(({ purpose }) => purpose === 'compaction').map(({ name }) => name);
  return [...compactions, 'slow-disk', ...(mayStopAll ? ['power-cut-all'] : [])];
}
