/** Scenarios of processes, and of the faults that the user has named. */
import type { FullScenario, ScenarioCluster, ScenarioSteps, ServiceView } from '../../system/index.ts';

const MIXED_COUNT_MAX = 5;
const DOWN_MS = 20;

export const restartAfterFailovers: FullScenario<ServiceView> = {
  name: 'restart-after-failovers',
  description:
    'All nodes lose power at once, or are killed, after failovers have replaced parts of their logs. Shows writes and truncations that are not stored.',
  uses: ['partition', 'kill', 'kill-all'],
  usesAnyFault: true,
  places: (view) => view.clusters,
  *run(service, context) {
    const { view } = context;
    const cluster = yield* context.cluster(service);
    if (view.isAlone) yield* replaceUnreplicatedWrites(cluster);
    const kind = view.allows('power-cut-all') ? 'power-cut' : 'kill';
    yield* context.start({ kind, target: service.target('all') }, { forMs: DOWN_MS });
  },
};

export const mixedFaults: FullScenario<ServiceView> = {
  name: 'mixed-faults',
  description: 'Up to five of the chosen faults follow each other quickly and often overlap, on links of unequal latency.',
  uses: [],
  usesAnyFault: true,
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    yield* cluster.delay(0.2, cluster.minorityWith(cluster.oneOf(cluster.nodes)));
    for (const fault of cluster.shuffled(context.view.chosenFaults).slice(0, MIXED_COUNT_MAX)) {
      yield* cluster.startBriefly(fault);
      yield* cluster.rest(0.5, 1.2);
    }
  },
};

/** A minority stores writes of its partitioned leader, and must drop them when it returns. */
function* replaceUnreplicatedWrites(cluster: ScenarioCluster): ScenarioSteps {
  const minority = cluster.minorityWith(cluster.leader());
  const cut = yield* cluster.partition(minority);
  yield* cluster.awaitSuccessor(cluster.without(minority));
  yield* cluster.heal(cut);
  yield* cluster.rest(0.6, 0.8);
  yield* cluster.awaitWrite();
}
