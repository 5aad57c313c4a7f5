import type { FullScenario, ServiceView } from '../../system/index.ts';
import { Situation, unless } from '../situation.ts';
import { faultsFor, nodesWithSnapshot, restartAll, slowSyncs, snapshotFaultOf, unlessAllowed } from './purposes.ts';

/** Writes are applied between the syncs of a snapshot, and still succeed at a good rate. */
const SLOW_SYNC_MS = 5;
/** The load runs in bursts until the nodes have taken snapshots in them. */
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
    const fromMs = view.nowMs();
    // A system may let only its leader take snapshots, or have a node that refuses for now.
    const wantedCount = snapshotFaultOf(view)?.target === 'leader' ? 1 : Math.floor(cluster.nodes.length / 2) + 1;
    const snapshots = unless(() => nodesWithSnapshot(fromMs, view).length >= wantedCount, 'too few nodes took a snapshot in time');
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
