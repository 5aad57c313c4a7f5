import type { FullScenario, FullScenarioContext, ScenarioCluster, ScenarioSteps, ServiceView } from '../../system/index.ts';
import { type Evidence, Situation, unless } from '../situation.ts';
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
    const snapshots = yield* awaitedSnapshots(cluster, context);
    for (let count = 0; count < BURST_COUNT_MAX && (snapshots() ?? writes()) !== undefined; count += 1) {
      yield* view.allowsFullSpeed ? context.atFullSpeed(BURST_MS, BURST_OPERATIONS_MAX) : context.sleep(BURST_MS);
    }
    yield* context.awaitEnd();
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

/** The runner repeats a cheap snapshot on every node. Any other may take seconds, and comes too rarely, so it is requested here. */
function* awaitedSnapshots(cluster: ScenarioCluster, context: FullScenarioContext): ScenarioSteps<Evidence> {
  const { view } = context;
  const fault = snapshotFaultOf(view);
  const fromMs = view.nowMs();
  if (fault === undefined || fault.isTask) {
    // A node may refuse for now.
    return unless(() => nodesWithSnapshot(fromMs, view).length > cluster.nodes.length / 2, 'too few nodes took a snapshot in time');
  }
  yield* context.start({ kind: fault.name, target: fault.target === 'leader' ? 'leader' : 'all' }, { forMs: 1 });
  const isDone = (): boolean => {
    const { state, endedAtMs } = view.faults(fault.name).at(-1)?.report ?? {};
    return state === 'in-force' && endedAtMs !== undefined;
  };
  return unless(isDone, `the fault ${fault.name} had no effect`);
}
