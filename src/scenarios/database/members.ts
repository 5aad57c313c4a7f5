/** Scenarios in which the voters change. Each counts only if the nodes report the change. */
import type {
  FullScenario,
  FullScenarioContext,
  FullScenarioView,
  NodeId,
  ScenarioCluster,
  ScenarioSteps,
  ServiceView,
} from '../../system/index.ts';
import { allOf, Situation, unless } from '../situation.ts';
import { type FaultPlace, faultsFor, placesOfFaults, restartAll, unlessAllowed } from './purposes.ts';

const common = {
  usesAnyFault: true,
  places: (view: FullScenarioView) => placesOfFaults(view.clusters, faultsFor('membership', view)),
  unavailable({ service, fault }: FaultPlace, view: FullScenarioView): string | undefined {
    if (fault === undefined) return "If its voters can change, declare a fault with `purpose: 'membership'`";
    return unlessAllowed(fault, view) ?? unlessVotersAreNamed(service.nodes, view);
  },
} as const;

export const memberReturns: FullScenario<FaultPlace> = {
  ...common,
  name: 'member-returns',
  description:
    'A node, sometimes the leader, is removed from the voters under load. It is emptied if the system says so, and added again. Then all nodes restart. Shows learners that count, changes that overlap, state that a new member lacks, and members that are not stored.',
  situation: 'the removed node has missed dozens of writes and a delete when it is added again',
  uses: [],
  *run({ name: kind, service }, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    let node = cluster.oneOf(cluster.nodes);
    let removal = yield* context.inject({ kind, target: cluster.targetOf([node]) }, { mayBeIdle: true });
    // Many stores refuse to remove their leader.
    if (lastIdleReason(kind, context.view) !== undefined) {
      yield* context.heal(removal);
      node = cluster.oneOf(cluster.without([cluster.leader()]));
      removal = yield* context.inject({ kind, target: [node] });
    }
    yield* awaitRemoval(node, kind, cluster, context);
    yield* cluster.awaitWrite(cluster.without([node]));
    yield* situation.awaitAbsence(node, cluster.without([node]), { orRest: [0.2, 0.4] });
    if (!situation.isSought) return undefined;
    yield* context.heal(removal);
    yield* restartMembers(service, cluster, context);
    return situation.result;
  },
};

export const changeInPartition: FullScenario<FaultPlace> = {
  ...common,
  name: 'change-in-partition',
  description:
    'The leader is partitioned with a minority while it removes a voter. Later it is partitioned with a removed node, while it adds that node again. The partition and the change come first in turn, and all nodes restart at the end. Shows two majorities, and changes that a new leader loses or repeats.',
  situation: 'the partitioned leader has begun the removal, and takes a write',
  uses: ['partition'],
  *run({ name: kind, service }, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const isPartitionFirst = situation.isSought && (context.turn ?? 0) % 2 === 0;
    const change = { kind, isPartitionFirst, cluster, context };
    yield* removeInPartition(change, situation);
    yield* cluster.awaitWrite();
    yield* addInPartition(change);
    if (situation.isSought) yield* restartMembers(service, cluster, context);
    return situation.result;
  },
};

const NO_NEW_VOTERS = 'never reported `voters` without';

/** The leader shows a change only after its commit, or had not begun one. More load changes neither. */
export function adviceOnVoters(lack: string): string | undefined {
  return lack.includes(NO_NEW_VOTERS)
    ? 'Let `readStatus` return the new `voters` before they are committed. If it does, raise the time limit for more attempts'
    : undefined;
}

interface Change {
  readonly kind: string;
  readonly isPartitionFirst: boolean;
  readonly cluster: ScenarioCluster;
  readonly context: FullScenarioContext;
}

function* removeInPartition({ kind, isPartitionFirst, cluster, context }: Change, situation: Situation): ScenarioSteps {
  const leader = cluster.leader();
  const minority = cluster.minorityWith(leader);
  const earlyCut = isPartitionFirst ? yield* cluster.partition(minority) : undefined;
  const slow = isPartitionFirst ? [] : yield* cluster.delay(0.15, cluster.nodes);
  const node = cluster.oneOf(cluster.without(minority));
  yield* context.start({ kind, target: [node] }, { forMs: cluster.longMs });
  // During a joint configuration, the leader may still report the old voters.
  let hasBegun = false;
  const begun = unless(() => {
    hasBegun ||= context.view.replicas.votersOf(leader)?.includes(node) === false;
    return hasBegun;
  }, `${leader} ${NO_NEW_VOTERS} ${node}`);
  if (!isPartitionFirst) yield* cluster.rest(0, 0.6);
  const cut = earlyCut ?? (yield* cluster.partition(minority));
  const writeCount = situation.counter('writes', [leader]);
  yield* cluster.heal(slow);
  yield* outlastFailover(cluster, context);
  situation.require(
    allOf(
      begun,
      unless(() => writeCount() > 0, `${leader} got no write in its partition`),
    ),
  );
  yield* cluster.heal(cut);
  yield* context.awaitEnd();
}

function* addInPartition({ kind, isPartitionFirst, cluster, context }: Change): ScenarioSteps {
  const node = cluster.oneOf(cluster.without([cluster.leader()]));
  // The end of the fault adds the node.
  const forMs = isPartitionFirst ? cluster.shortMs / 2 : cluster.drawMs(0.4, 0.8);
  yield* context.start({ kind, target: [node] }, { forMs });
  yield* awaitRemoval(node, kind, cluster, context);
  if (!isPartitionFirst) yield* cluster.rest(0.1, 0.4);
  const cut = yield* cluster.partition([...new Set([cluster.leader(), node])]);
  yield* outlastFailover(cluster, context);
  yield* cluster.heal(cut);
  yield* context.awaitEnd();
}

/** No write is awaited: the others may be no majority of the voters that are in effect. */
function outlastFailover(cluster: ScenarioCluster, context: FullScenarioContext): ScenarioSteps {
  return context.sleep(cluster.longMs + cluster.drawMs(0.8, 1.2));
}

/** Only a restart shows whether the nodes have stored their members. A node that is still catching up would only repeat that. */
function* restartMembers(service: ServiceView, cluster: ScenarioCluster, context: FullScenarioContext): ScenarioSteps {
  const { replicas, activity } = context.view;
  const isBack = (node: NodeId): boolean => cluster.nodes.every((voter) => replicas.votersOf(node)?.includes(voter) !== false);
  if (!(yield* context.waitFor(() => cluster.nodes.every((node) => isBack(node) && !activity.lacksProgress(node))))) return;
  yield* cluster.awaitWrite();
  yield* restartAll(service, context);
}

function* awaitRemoval(node: NodeId, kind: string, cluster: ScenarioCluster, context: FullScenarioContext): ScenarioSteps {
  const { view } = context;
  const isRemovedAt = (other: NodeId): boolean => {
    const voters = view.replicas.votersOf(other) ?? [];
    return voters.includes(other) && !voters.includes(node);
  };
  const isRemoved = (): boolean => cluster.without([node]).some(isRemovedAt);
  const refusal = (): string | undefined => lastIdleReason(kind, view);
  yield* context.waitFor(() => isRemoved() || refusal() !== undefined);
  if (isRemoved()) return;
  const lack = refusal() === undefined ? `no node reported \`voters\` without ${node}` : `the removal of ${node} failed (${refusal()})`;
  yield* context.giveUp(lack, `Check the fault ${kind} with \`faultline doctor\``);
}

function unlessVotersAreNamed(nodes: readonly NodeId[], { replicas }: FullScenarioView): string | undefined {
  if (nodes.some((node) => replicas.votersOf(node)?.includes(node))) return undefined;
  const reported = nodes.map((node) => replicas.votersOf(node)).find((voters) => voters !== undefined);
  const advice = `Let \`readStatus\` return the names of the \`voters\`, like ${JSON.stringify(nodes)}`;
  return reported === undefined ? advice : `${advice}; it returned ${JSON.stringify(reported)}`;
}

/** Why the last fault of this kind had no effect, if it had none. */
function lastIdleReason(kind: string, view: FullScenarioView): string | undefined {
  const report = view.faults(kind).at(-1)?.report;
  return report?.state === 'idle' ? report.reason : undefined;
}
