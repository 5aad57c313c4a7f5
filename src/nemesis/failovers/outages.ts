/** Scenarios of processes, and of the faults that the user has named. */
import { awaitEnd, inject, restartsNodes, type Script } from '../../core/index.ts';
import { type AllowedFault, allowedFaults } from '../scenarios/allowed-faults.ts';
import type { Replicas } from './replicas.ts';
import type { FailoverScenario } from './scenario.ts';

const MIXED_COUNT_MAX = 5;

export const restartAfterFailovers: FailoverScenario = {
  name: 'restart-after-failovers',
  description:
    'All nodes lose power at once, or are killed, after failovers have replaced parts of their logs. Shows writes and truncations that are not stored.',
  uses: ['kill-all'],
  *run(cluster) {
    yield* cluster.restart('all', cluster.allows('power-cut-all') ? 'power-cut' : 'kill');
    return true;
  },
};

export const mixedFaults: FailoverScenario = {
  name: 'mixed-faults',
  description: 'Up to five of the chosen faults follow each other quickly and often overlap, on links of unequal latency.',
  uses: [],
  *run(cluster) {
    yield* cluster.delay(0.2, cluster.minorityWith(cluster.oneOf(cluster.nodes)));
    for (const fault of cluster.shuffled(allowedFaults(cluster.view)).slice(0, MIXED_COUNT_MAX)) {
      yield* injectBriefly(fault, cluster);
      yield* cluster.rest(0.5, 1.2);
    }
    return true;
  },
};

/** Without a promise of durability, a restart waits until the last one is over, so that some node keeps the data. */
export function* injectBriefly(fault: AllowedFault, cluster: Replicas): Script {
  const { view, nodes } = cluster;
  const key = `mixed-${view.decided().faults.length}`;
  const spec = fault.draw(view.plan.seed, key, nodes, view.leaders().length > 0);
  const id = yield* inject(spec, { forMs: cluster.drawMs(0.5, 2) });
  if (!restartsNodes(fault.kind) || cluster.allows('kill-all')) return;
  yield* awaitEnd(id);
  yield* cluster.settle();
}
