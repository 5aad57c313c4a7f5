/** Scenarios of processes, and of the faults that the user has named. */
import type { FullScenario, RecordedFault, ScenarioCluster, ScenarioSteps, ServiceView } from '../../system/index.ts';
import { Situation, unless } from '../situation.ts';

const MIXED_COUNT_MAX = 5;
const DOWN_MS = 20;

export const restartAfterFailovers: FullScenario<ServiceView> = {
  name: 'restart-after-failovers',
  description:
    'All nodes lose power at once, or are killed, after failovers have replaced parts of their logs. Shows writes and truncations that are not stored.',
  situation: 'a failover has left a write without an answer before all nodes stop',
  uses: ['partition', 'kill', 'kill-all'],
  usesAnyFault: true,
  places: (view) => view.clusters,
  *run(service, context) {
    const { view, clients } = context;
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    if (view.isAlone) yield* replaceUnreplicatedWrites(cluster);
    const openCount = clients?.count({ of: 'writes', sinceMs: 0, outcome: 'unanswered' }) ?? 0;
    situation.require(unless(() => view.activity.failovers.size > 0 && openCount > 0, 'no failover had left a write without an answer'));
    const kind = view.allows('power-cut-all') ? 'power-cut' : 'kill';
    yield* context.start({ kind, target: service.target('all') }, { forMs: DOWN_MS });
    return situation.result;
  },
};

export const mixedFaults: FullScenario<ServiceView> = {
  name: 'mixed-faults',
  description: 'Up to five of the chosen faults follow each other quickly and often overlap, on links of unequal latency.',
  situation: 'two of the chosen faults are active at once',
  uses: [],
  usesAnyFault: true,
  places: (view) => view.clusters,
  *run(service, context) {
    const { view } = context;
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    yield* cluster.delay(0.2, cluster.minorityWith(cluster.oneOf(cluster.nodes)));
    const earlierCount = view.faults().length;
    const activeCount = (): number => view.faults().slice(earlierCount).filter(isActive).length;
    let haveOverlapped = false;
    for (const fault of cluster.shuffled(view.chosenFaults).slice(0, MIXED_COUNT_MAX)) {
      yield* cluster.startBriefly(fault);
      haveOverlapped ||= activeCount() > 1;
      // No fault is over after the shorter rest.
      yield* situation.isSought && !haveOverlapped ? cluster.rest(0.2, 0.4) : cluster.rest(0.5, 1.2);
    }
    situation.require(unless(() => haveOverlapped, 'each fault had ended when the next one began'));
    return situation.result;
  },
};

function isActive({ report }: RecordedFault): boolean {
  return report.beganAtMs !== undefined && report.endedAtMs === undefined;
}

/** A minority stores writes of its partitioned leader, and must drop them when it returns. */
function* replaceUnreplicatedWrites(cluster: ScenarioCluster): ScenarioSteps {
  const minority = cluster.minorityWith(cluster.leader());
  const cut = yield* cluster.partition(minority);
  yield* cluster.awaitSuccessor(cluster.without(minority));
  yield* cluster.heal(cut);
  yield* cluster.rest(0.6, 0.8);
  yield* cluster.awaitWrite();
}
