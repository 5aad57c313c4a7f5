import type { FullScenario, FullScenarioView, ServiceView } from '../../system/index.ts';
import { Situation, unless } from '../situation.ts';
import { faultsFor, restartAll, slowSyncs, unlessAllowed } from './purposes.ts';

/** Writes are applied between the syncs of a snapshot, and still succeed at a good rate. */
const SLOW_SYNC_MS = 5;
/** The load runs in bursts until each node has taken a snapshot in one. */
const BURST_MS = 300;
const BURST_COUNT_MAX = 5;
const BURST_OPERATIONS_MAX = 500;

export const busySnapshots: FullScenario<ServiceView> = {
  name: 'busy-snapshots',
  description:
    'The nodes take snapshots with slow syncs and the load at full speed, and then all lose power or are killed. With `appliesOnce`, a call from before the snapshots is repeated after the restart. Shows a snapshot that is not of one moment, is not synced, or lacks the sessions.',
  situation: 'snapshots are taken while dozens of writes succeed, and all nodes restart',
  uses: ['kill', 'kill-all'],
  usesAnyFault: true,
  places: (view) => view.clusters,
  unavailable(_service, view) {
    const [first, ...others] = faultsFor('snapshot', view).map((fault) => unlessAllowed(fault, view));
    if (faultsFor('snapshot', view).length === 0) return "If nodes catch up by snapshots, declare a fault with `purpose: 'snapshot'`";
    return others.includes(undefined) ? undefined : first;
  },
  *run(service, context) {
    const { view } = context;
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    yield* situation.withholdReplies();
    const slow = yield* slowSyncs('all', SLOW_SYNC_MS, context);
    const writes = situation.acknowledged(cluster.nodes, 30);
    const countBefore = snapshotCount(view);
    const snapshots = unless(() => snapshotCount(view) >= countBefore + cluster.nodes.length, 'too few snapshots were taken in time');
    for (let count = 0; count < BURST_COUNT_MAX && (snapshots() ?? writes()) !== undefined; count += 1) {
      yield* view.allowsFullSpeed ? context.atFullSpeed(BURST_MS, BURST_OPERATIONS_MAX) : context.sleep(BURST_MS);
    }
    situation.require(snapshots);
    situation.require(writes);
    if (slow !== undefined) yield* context.heal(slow);
    yield* restartAll(service, context);
    yield* context.readBack();
    yield* cluster.awaitWrite();
    yield* situation.repeatCalls();
    return situation.result;
  },
};

/** The snapshots that the runner has had taken so far. */
function snapshotCount(view: FullScenarioView): number {
  return view.faults().flatMap(({ report }) => Object.values(Object(report.effect).doneAtMs ?? {}).flat()).length;
}
