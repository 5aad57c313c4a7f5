/** Scenarios in which the logs of the nodes differ when an election comes. */
import type { FullScenario, ServiceView } from '../../system/index.ts';
import { allOf, Situation, unless } from '../situation.ts';
import { electUnheard } from './candidates.ts';

/** The numbers of writes that the steps wait for. */
const FEW = 3;
const SEVERAL = 10;
const MANY = 40;

export const deposedLeader: FullScenario<ServiceView> = {
  name: 'deposed-leader',
  description:
    'The leader is partitioned with a minority until its successor has taken writes, and returns while its own writes are still open. Shows stale reads, commits without a majority, and acknowledgements of replaced writes.',
  situation: 'the old leader has a write open, and is asked to read after its successor has taken writes',
  uses: ['partition'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const leader = cluster.leader();
    const minority = cluster.minorityWith(leader);
    const majority = cluster.without(minority);
    const openWrite = situation.unanswered(leader);
    yield* cluster.partition(minority);
    yield* cluster.awaitSuccessor(majority);
    yield* situation.await(allOf(situation.acknowledged(majority, SEVERAL), situation.askedToRead([leader])), { orRest: [0.6, 1] });
    situation.require(openWrite);
    return situation.result;
  },
};

export const freshCommit: FullScenario<ServiceView> = {
  name: 'fresh-commit',
  description:
    'On slow links, the leader is partitioned just after it has acknowledged a write, before its followers learn of the commit. Shows a new leader that answers reads too early.',
  situation: 'the leader acknowledges a write whose commit its followers never learn, and they are asked to read',
  uses: ['partition', 'hold', 'delay'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const leader = cluster.leader();
    const followers = cluster.without([leader]);
    // The followers store some writes, and the leader learns that only when it can no longer reach them.
    const answers = yield* cluster.hold(followers, [leader]);
    yield* situation.try(situation.unanswered(leader, FEW), { orRest: [0.2, 0.4], withinMs: 0.4 * cluster.shortMs });
    yield* cluster.hold([leader], followers);
    const lateCommit = situation.acknowledges(leader);
    yield* cluster.heal(answers);
    yield* cluster.delay(0.2, followers);
    yield* situation.await(lateCommit, { orRest: [0.2, 0.3], withinMs: cluster.shortMs });
    yield* cluster.partition([leader]);
    const earlyRead = situation.askedToRead(followers);
    yield* cluster.awaitSuccessor(followers);
    situation.require(earlyRead);
    return situation.result;
  },
};

export const unansweredLeader: FullScenario<ServiceView> = {
  name: 'unanswered-leader',
  description:
    'The followers store writes, but the leader is partitioned before their answers reach it. Shows writes that are refused or repeated although they take effect.',
  situation: 'the leader has writes open whose answers from the followers are held',
  uses: ['partition', 'hold'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const leader = cluster.leader();
    const followers = cluster.without([leader]);
    const answers = yield* cluster.hold(followers, [leader]);
    const openWrite = situation.unanswered(leader);
    yield* situation.try(situation.unanswered(leader, SEVERAL), { orRest: [0.5, 0.8], withinMs: 0.8 * cluster.shortMs });
    situation.require(allOf(openWrite, situation.met(answers, 'no answer of a follower was held')));
    yield* cluster.partition([leader]);
    yield* cluster.heal(answers);
    yield* cluster.awaitSuccessor(followers);
    return situation.result;
  },
};

export const laggingCandidate: FullScenario<ServiceView> = {
  name: 'lagging-candidate',
  description:
    'A follower misses some writes, and then gets the first chance to replace the leader. Shows votes that ignore or misjudge the log.',
  situation: 'the follower has missed several acknowledged writes when the leader goes',
  uses: ['partition'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const leader = cluster.leader();
    const lagging = cluster.oneOf(cluster.without([leader]));
    const cut = yield* cluster.partition([lagging]);
    yield* situation.await(situation.acknowledged(cluster.without([lagging]), SEVERAL), { orRest: [0.8, 1.2] });
    yield* cluster.awaitWrite(cluster.without([lagging]));
    yield* cluster.partition([leader]);
    yield* cluster.heal(cut);
    yield* cluster.awaitElection(lagging, cluster.without([leader]));
    yield* cluster.awaitWrite(cluster.without([leader]));
    return situation.result;
  },
};

export const staleLeaderReturns: FullScenario<ServiceView> = {
  name: 'stale-leader-returns',
  description:
    'A leader that was partitioned with many unreplicated writes returns just when its successor, with few writes, is partitioned with a minority. Shows votes for the longer log, and conflicts that are overlooked or kept.',
  situation: 'the first leader returns with more open writes than its successor has acknowledged',
  uses: ['partition'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const first = cluster.leader();
    const others = cluster.without([first]);
    const cut = yield* cluster.partition([first]);
    const openCount = situation.counter('writes', [first], 'unanswered');
    const laterCount = situation.counter('writes', others, 'ok');
    // The writes that wait for the successor would make its log the longer one, so it gets only a few.
    yield* situation.try(situation.unanswered(first, SEVERAL), { withinMs: 0.8 * cluster.shortMs });
    const requests = situation.isSought && cluster.holdMostClients !== undefined ? yield* cluster.holdMostClients(others) : [];
    const second = yield* situation.isSought ? cluster.awaitLeader(others) : cluster.awaitSuccessor(others);
    yield* situation.try(situation.acknowledged(others, 1), { withinMs: cluster.shortMs });
    // In a bare majority, each election needs the vote of the first leader.
    const away = situation.isSought ? cluster.minorityWith(second, [first]) : [second];
    yield* cluster.partition(away);
    situation.require(unless(() => openCount() > laterCount(), `${first} kept no more writes open than ${second} acknowledged`));
    yield* cluster.heal(cut, requests);
    yield* cluster.awaitElection(first, cluster.without(away));
    yield* cluster.awaitWrite(cluster.without(away));
    return situation.result;
  },
};

export const thirdLeader: FullScenario<ServiceView> = {
  name: 'third-leader',
  description:
    'A partitioned leader returns only after its successor has taken many writes and has failed too, so a third leader must repair a log that is both short and wrong. Shows mistakes in the search for the common part of two logs.',
  situation: 'the first leader returns with an open write, and has missed dozens of its successor',
  uses: ['partition'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const first = cluster.leader();
    const others = cluster.without([first]);
    const openWrite = situation.unanswered(first);
    const cut = yield* cluster.partition([first]);
    const second = yield* cluster.awaitSuccessor(others);
    yield* situation.await(situation.acknowledged(others, MANY), { orRest: [1.5, 2] });
    situation.require(openWrite);
    yield* cluster.partition([second]);
    yield* cluster.heal(cut);
    yield* cluster.awaitSuccessor(cluster.without([second]));
    return situation.result;
  },
};

export const figureEight: FullScenario<ServiceView> = {
  name: 'figure-eight',
  description:
    'Two leaders in a row take writes that reach nobody. The first returns and replicates its own while new requests are held, and then the second returns, as in Figure 8 of the Raft paper. Shows writes of an earlier epoch that are committed by counting their copies.',
  situation: 'the first leader is elected again with a write of its earlier epoch that had reached nobody',
  uses: ['partition', 'hold', 'delay'],
  needs: ['epochs', 'failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const first = cluster.leader();
    const followers = cluster.without([first]);
    const firstCut = yield* cluster.partition([first]);
    const openWrite = situation.unanswered(first);
    const slow = yield* cluster.delay(0.15, followers);
    const { node: second, unsent } = yield* electUnheard(followers, cluster, context, situation);
    const secondCut = yield* cluster.partition([second]);
    situation.require(openWrite);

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
    return situation.result;
  },
};

export const slowCatchUp: FullScenario<ServiceView> = {
  name: 'slow-catch-up',
  description:
    'Followers miss some writes, and return on slow links to the same leader. Shows reads of a follower that is behind, and one that stays behind.',
  situation: 'the followers have missed dozens of writes, and are asked to read as they return',
  uses: ['partition'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const leader = cluster.leader();
    const lagging = cluster.minorityWith(cluster.oneOf(cluster.without([leader])), [leader]);
    const cut = yield* cluster.partition(lagging);
    yield* situation.await(situation.acknowledged(cluster.without(lagging), MANY), { orRest: [0.4, 0.6] });
    yield* cluster.delay(0.15, lagging);
    yield* cluster.heal(cut);
    const earlyRead = situation.askedToRead(lagging);
    yield* cluster.rest(0.6, 0.8);
    situation.require(earlyRead);
    yield* cluster.awaitWrite();
    return situation.result;
  },
};
