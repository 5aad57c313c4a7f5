/** Scenarios in which the logs of the nodes differ when an election comes. */
import type { FullScenario, ServiceView } from '../../system/index.ts';

export const deposedLeader: FullScenario<ServiceView> = {
  name: 'deposed-leader',
  description:
    'The leader is partitioned with a minority until its successor has taken writes, and returns while its own writes are still open. Shows stale reads, commits without a majority, and acknowledgements of replaced writes.',
  uses: ['partition'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const minority = cluster.minorityWith(cluster.leader());
    const majority = cluster.without(minority);
    yield* cluster.partition(minority);
    yield* cluster.awaitSuccessor(majority);
    yield* cluster.rest(0.6, 1);
  },
};

export const freshCommit: FullScenario<ServiceView> = {
  name: 'fresh-commit',
  description:
    'On slow links, the leader is partitioned just after it has acknowledged a write, before its followers learn of the commit. Shows a new leader that answers reads too early.',
  uses: ['partition', 'hold', 'delay'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const leader = cluster.leader();
    const followers = cluster.without([leader]);
    // The followers store some writes, and the leader learns that only when it can no longer reach them.
    const answers = yield* cluster.hold(followers, [leader]);
    yield* cluster.rest(0.2, 0.4);
    yield* cluster.hold([leader], followers);
    yield* cluster.heal(answers);
    yield* cluster.delay(0.2, followers);
    yield* cluster.rest(0.2, 0.3);
    yield* cluster.partition([leader]);
    yield* cluster.awaitSuccessor(followers);
  },
};

export const unansweredLeader: FullScenario<ServiceView> = {
  name: 'unanswered-leader',
  description:
    'The followers store writes, but the leader is partitioned before their answers reach it. Shows writes that are refused or repeated although they take effect.',
  uses: ['partition', 'hold'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const leader = cluster.leader();
    const followers = cluster.without([leader]);
    const answers = yield* cluster.hold(followers, [leader]);
    yield* cluster.rest(0.5, 0.8);
    yield* cluster.partition([leader]);
    yield* cluster.heal(answers);
    yield* cluster.awaitSuccessor(followers);
  },
};

export const laggingCandidate: FullScenario<ServiceView> = {
  name: 'lagging-candidate',
  description:
    'A follower misses some writes, and then gets the first chance to replace the leader. Shows votes that ignore or misjudge the log.',
  uses: ['partition'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const leader = cluster.leader();
    const lagging = cluster.oneOf(cluster.without([leader]));
    const cut = yield* cluster.partition([lagging]);
    yield* cluster.rest(0.8, 1.2);
    yield* cluster.awaitWrite(cluster.without([lagging]));
    yield* cluster.partition([leader]);
    yield* cluster.heal(cut);
    yield* cluster.awaitElection(lagging, cluster.without([leader]));
    yield* cluster.awaitWrite(cluster.without([leader]));
  },
};

export const staleLeaderReturns: FullScenario<ServiceView> = {
  name: 'stale-leader-returns',
  description:
    'A leader that was partitioned with many unreplicated writes returns just when its successor, with few writes, is partitioned. Shows votes for the longer log, and conflicts that are overlooked or kept.',
  uses: ['partition'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const first = cluster.leader();
    const others = cluster.without([first]);
    const cut = yield* cluster.partition([first]);
    const second = yield* cluster.awaitSuccessor(others);
    yield* cluster.partition([second]);
    yield* cluster.heal(cut);
    yield* cluster.awaitElection(first, cluster.without([second]));
    yield* cluster.awaitWrite(cluster.without([second]));
  },
};

export const thirdLeader: FullScenario<ServiceView> = {
  name: 'third-leader',
  description:
    'A partitioned leader returns only after its successor has taken many writes and has failed too, so a third leader must repair a log that is both short and wrong. Shows mistakes in the search for the common part of two logs.',
  uses: ['partition'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const first = cluster.leader();
    const cut = yield* cluster.partition([first]);
    const second = yield* cluster.awaitSuccessor(cluster.without([first]));
    yield* cluster.rest(1.5, 2);
    yield* cluster.partition([second]);
    yield* cluster.heal(cut);
    yield* cluster.awaitSuccessor(cluster.without([second]));
  },
};

export const figureEight: FullScenario<ServiceView> = {
  name: 'figure-eight',
  description:
    'Two leaders in a row take writes that reach nobody. The first returns and replicates its own while new requests are held, and then the second returns, as in Figure 8 of the Raft paper. Shows writes of an earlier epoch that are committed by counting their copies.',
  uses: ['partition', 'hold', 'delay'],
  needs: ['epochs', 'failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const first = cluster.leader();
    const followers = cluster.without([first]);
    const firstCut = yield* cluster.partition([first]);
    const slow = yield* cluster.delay(0.15, followers);
    const second = yield* cluster.awaitCandidate(followers);
    // Its requests for votes leave within this time, and no answer arrives.
    yield* cluster.rest(0.03, 0.05);
    const unsent = yield* cluster.hold([second], cluster.without([second]));
    yield* cluster.awaitLeader([second], cluster.shortMs);
    const secondCut = yield* cluster.partition([second]);

    // A write of its new epoch would make the older ones safe.
    const requests = yield* cluster.holdClients(first);
    yield* cluster.heal(slow, firstCut);
    const third = yield* cluster.awaitElection(first, cluster.without([second]));
    if (third !== first) yield* context.giveUp('the first leader was not elected again');
    yield* cluster.tryWrite([first], cluster.shortMs);
    yield* cluster.partition([first]);
    yield* cluster.heal(requests, unsent, secondCut);
    yield* cluster.awaitElection(second, followers);
    yield* cluster.awaitWrite(followers);
  },
};

export const lateAppend: FullScenario<ServiceView> = {
  name: 'late-append',
  description:
    'Up to two connections from the leader to each follower are held while newer ones work, and are released when the leader is paused. Shows old messages that undo newer ones.',
  uses: ['partition', 'hold', 'pause'],
  needs: ['reordering', 'failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const leader = cluster.leader();
    const followers = cluster.without([leader]);
    const held = yield* context.inject({ kind: 'hold', from: cluster.targetOf([leader]), to: service.target(), count: 2 });
    yield* cluster.rest(0.6, 1);
    yield* context.inject({ kind: 'pause', target: cluster.targetOf([leader]) });
    yield* cluster.rest(0.05, 0.1);
    yield* context.heal(held);
    yield* cluster.awaitSuccessor(followers);
  },
};

export const slowCatchUp: FullScenario<ServiceView> = {
  name: 'slow-catch-up',
  description:
    'Followers miss some writes, and return on slow links to the same leader. Shows reads of a follower that is behind, and one that stays behind.',
  uses: ['partition'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const leader = cluster.leader();
    const lagging = cluster.minorityWith(cluster.oneOf(cluster.without([leader])), [leader]);
    const cut = yield* cluster.partition(lagging);
    yield* cluster.rest(0.4, 0.6);
    yield* cluster.delay(0.15, lagging);
    yield* cluster.heal(cut);
    yield* cluster.rest(0.6, 0.8);
    yield* cluster.awaitWrite();
  },
};
