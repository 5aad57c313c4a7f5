/** Scenarios in which the voters change. Each counts only if the nodes report the change. */
import type { FullScenario, FullScenarioContext, FullScenarioView, NodeId, ScenarioCluster, ScenarioSteps } from '../../system/index.ts';
import { type FaultPlace, faultsFor, placesOfFaults, unlessAllowed } from './purposes.ts';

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
    'A node, sometimes the leader, is removed from the voters under load. It is emptied if the system says so, and added again. Shows learners that count, changes that overlap, and state that a new member lacks.',
  uses: [],
  *run({ name: kind, service }, context) {
    const cluster = yield* context.cluster(service);
    let node = cluster.oneOf(cluster.nodes);
    const first = yield* context.inject({ kind, target: cluster.targetOf([node]) }, { mayBeIdle: true });
    // Many stores refuse to remove their leader.
    if (lastIdleReason(kind, context.view) !== undefined) {
      yield* context.heal(first);
      node = cluster.oneOf(cluster.without([cluster.leader()]));
      yield* context.inject({ kind, target: [node] });
    }
    yield* awaitRemoval(node, kind, cluster, context);
    yield* cluster.awaitWrite(cluster.without([node]));
    yield* cluster.rest(0.2, 0.4);
  },
};

export const changeInPartition: FullScenario<FaultPlace> = {
  ...common,
  name: 'change-in-partition',
  description:
    'The leader is partitioned with a minority while it removes a voter. Later it is partitioned with a removed node, while it adds that node again. Shows two majorities, and changes that a new leader loses or repeats.',
  uses: ['partition'],
  *run({ name: kind, service }, context) {
    const cluster = yield* context.cluster(service);
    const minority = cluster.minorityWith(cluster.leader());
    const slow = yield* cluster.delay(0.15, cluster.nodes);
    yield* context.start({ kind, target: [cluster.oneOf(cluster.without(minority))] }, { forMs: cluster.longMs });
    yield* cluster.rest(0, 0.6);
    yield* partitionForFailover(minority, slow, cluster, context);
    yield* cluster.awaitWrite();

    const node = cluster.oneOf(cluster.without([cluster.leader()]));
    yield* context.start({ kind, target: [node] }, { forMs: cluster.drawMs(0.4, 0.8) });
    yield* awaitRemoval(node, kind, cluster, context);
    yield* cluster.rest(0.1, 0.4);
    yield* partitionForFailover([...new Set([cluster.leader(), node])], [], cluster, context);
  },
};

/** No write is awaited: the others may be no majority of the voters that are in effect. */
function* partitionForFailover(
  nodes: readonly NodeId[],
  slow: readonly string[],
  cluster: ScenarioCluster,
  context: FullScenarioContext,
): ScenarioSteps {
  const cut = yield* cluster.partition(nodes);
  yield* cluster.heal(slow);
  yield* context.sleep(cluster.longMs + cluster.drawMs(0.8, 1.2));
  yield* cluster.heal(cut);
  yield* context.awaitEnd();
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
