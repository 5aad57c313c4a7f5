import type { FullScenario, ServiceView } from '../../system/index.ts';
import { slowSyncs } from '../database/purposes.ts';
import { Situation } from '../situation.ts';

/** A sync lasts this share of the shortest failover, so that the leader stays. */
const SYNC_SHARE = 0.25;
/** A power cut may keep a part of what was not synced, so one write is often too few. */
const EXPOSED_WRITES = 5;

export const unsyncedLeader: FullScenario<ServiceView> = {
  name: 'unsynced-leader',
  description:
    'A leader with slow syncs acknowledges writes that only a bare majority has, and loses power. It returns among the nodes that lack them. Shows a leader that counts its own copy before that is on disk.',
  situation: 'the leader acknowledges several writes while its syncs are delayed',
  uses: ['partition', 'power-cut'],
  usesAnyFault: true,
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const leader = cluster.leader();
    const behind = cluster.minorityWith(cluster.oneOf(cluster.without([leader])), [leader]);
    const holders = cluster.minorityWith(cluster.oneOf(cluster.without([leader], behind)), [leader, ...behind]);
    const cut = yield* cluster.partition(behind);
    const slow = yield* slowSyncs([leader], Math.ceil(SYNC_SHARE * cluster.shortMs), context);
    yield* situation.await(situation.acknowledged(cluster.without(behind), EXPOSED_WRITES));
    const down = yield* context.inject({ kind: 'power-cut', target: [leader] });
    yield* cluster.partition(holders);
    yield* cluster.heal(cut);
    if (slow !== undefined) yield* context.heal(slow);
    situation.require(situation.met([slow], `no sync of ${leader} was delayed`));
    yield* context.heal(down);
    yield* cluster.awaitSuccessor(cluster.without(holders));
    return situation.result;
  },
};
