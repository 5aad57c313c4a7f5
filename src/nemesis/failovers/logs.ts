/** Scenarios in which the logs of the nodes differ when an election comes. */
import { inject, type NodeId, type Script } from '../../core/index.ts';
import type { Replicas } from './replicas.ts';
import type { FailoverScenario } from './scenario.ts';

export const deposedLeader: FailoverScenario = {
  name: 'deposed-leader',
  description:
    'The leader is partitioned with a minority until its successor has taken writes, and returns while its own writes are still open. Shows stale reads, commits without a majority, and acknowledgements of replaced writes.',
  uses: [],
  *run(cluster) {
    const minority = cluster.minorityWith(cluster.leader());
    const majority = cluster.without(minority);
    yield* cluster.partition(minority);
    if ((yield* cluster.awaitSuccessor(majority)) === undefined) return false;
    yield* cluster.rest(0.6, 1);
    return true;
  },
};

export const freshCommit: FailoverScenario = {
  name: 'fresh-commit',
  description:
    'On slow links, the leader is partitioned just after it has acknowledged a write, before its followers learn of the commit. Shows a new leader that answers reads too early.',
  uses: ['hold', 'delay'],
  *run(cluster) {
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
    return (yield* cluster.awaitSuccessor(followers)) !== undefined;
  },
};

export const unansweredLeader: FailoverScenario = {
  name: 'unanswered-leader',
  description:
    'The followers store writes, but the leader is partitioned before their answers reach it. Shows writes that are refused or repeated although they take effect.',
  uses: ['hold'],
  *run(cluster) {
    const leader = cluster.leader();
    const followers = cluster.without([leader]);
    const answers = yield* cluster.hold(followers, [leader]);
    yield* cluster.rest(0.5, 0.8);
    yield* cluster.partition([leader]);
    yield* cluster.heal(answers);
    return (yield* cluster.awaitSuccessor(followers)) !== undefined;
  },
};

export const laggingCandidate: FailoverScenario = {
  name: 'lagging-candidate',
  description:
    'A follower misses some writes, and then gets the first chance to replace the leader. Shows votes that ignore or misjudge the log.',
  uses: [],
  *run(cluster) {
    const leader = cluster.leader();
    const lagging = cluster.oneOf(cluster.without([leader]));
    const cut = yield* cluster.partition([lagging]);
    yield* cluster.rest(0.8, 1.2);
    if (!(yield* cluster.awaitWrite(cluster.without([lagging])))) return false;
    yield* cluster.partition([leader]);
    yield* cluster.heal(cut);
    return yield* electPreferring(lagging, cluster.without([leader]), cluster);
  },
};

export const staleLeaderReturns: FailoverScenario = {
  name: 'stale-leader-returns',
  description:
    'A leader that was partitioned with many unreplicated writes returns just when its successor, with few writes, is partitioned. Shows votes for the longer log, and conflicts that are overlooked or kept.',
  uses: [],
  *run(cluster) {
    const first = cluster.leader();
    const others = cluster.without([first]);
    const cut = yield* cluster.partition([first]);
    const second = yield* cluster.awaitSuccessor(others);
    if (second === undefined) return false;
    yield* cluster.partition([second]);
    yield* cluster.heal(cut);
    return yield* electPreferring(first, cluster.without([second]), cluster);
  },
};

export const thirdLeader: FailoverScenario = {
  name: 'third-leader',
  description:
    'A partitioned leader returns only after its successor has taken many writes and has failed too, so a third leader must repair a log that is both short and wrong. Shows mistakes in the search for the common part of two logs.',
  uses: [],
  *run(cluster) {
    const first = cluster.leader();
    const cut = yield* cluster.partition([first]);
    const second = yield* cluster.awaitSuccessor(cluster.without([first]));
    if (second === undefined) return false;
    yield* cluster.rest(1.5, 2);
    yield* cluster.partition([second]);
    yield* cluster.heal(cut);
    return (yield* cluster.awaitSuccessor(cluster.without([second]))) !== undefined;
  },
};

export const figureEight: FailoverScenario = {
  name: 'figure-eight',
  description:
    'Two leaders in a row take writes that reach nobody. The first returns and replicates its own while new requests are held, and then the second returns, as in Figure 8 of the Raft paper. Shows writes of an earlier epoch that are committed by counting their copies.',
  uses: ['hold', 'delay'],
  needsEpochs: true,
  *run(cluster) {
    const first = cluster.leader();
    const followers = cluster.without([first]);
    const firstCut = yield* cluster.partition([first]);
    const slow = yield* cluster.delay(0.15, followers);
    const second = yield* cluster.awaitCandidate(followers);
    if (second === undefined) return false;
    // Its requests for votes leave within this time, and no answer arrives.
    yield* cluster.rest(0.03, 0.05);
    const unsent = yield* cluster.hold([second], cluster.without([second]));
    if ((yield* cluster.awaitLeader([second], cluster.shortMs)) === undefined) return false;
    const secondCut = yield* cluster.partition([second]);

    // A write of its new epoch would make the older ones safe.
    const requests = yield* cluster.holdClients(first);
    yield* cluster.heal(slow, firstCut);
    if ((yield* preferInElection(first, cluster.without([second]), cluster)) !== first) return false;
    yield* cluster.awaitWrite([first], cluster.shortMs);
    yield* cluster.partition([first]);
    yield* cluster.heal(requests, unsent, secondCut);
    return yield* electPreferring(second, followers, cluster);
  },
};

export const lateAppend: FailoverScenario = {
  name: 'late-append',
  description:
    'Up to two connections from the leader to each follower are held while newer ones work, and are released when the leader is paused. Shows old messages that undo newer ones.',
  uses: ['hold', 'pause'],
  reorders: true,
  *run(cluster) {
    const leader = cluster.leader();
    const followers = cluster.without([leader]);
    const held = yield* inject({ kind: 'hold', from: cluster.targetOf([leader]), to: 'nodes', count: 2 });
    yield* cluster.rest(0.6, 1);
    yield* inject({ kind: 'pause', target: cluster.targetOf([leader]) });
    yield* cluster.rest(0.05, 0.1);
    yield* cluster.heal(held);
    return (yield* cluster.awaitSuccessor(followers)) !== undefined;
  },
};

export const slowCatchUp: FailoverScenario = {
  name: 'slow-catch-up',
  description:
    'Followers miss some writes, and return on slow links to the same leader. Shows reads of a follower that is behind, and one that stays behind.',
  uses: [],
  *run(cluster) {
    const leader = cluster.leader();
    const lagging = cluster.minorityWith(cluster.oneOf(cluster.without([leader])), [leader]);
    const cut = yield* cluster.partition(lagging);
    yield* cluster.rest(0.4, 0.6);
    yield* cluster.delay(0.15, lagging);
    yield* cluster.heal(cut);
    yield* cluster.rest(0.6, 0.8);
    return yield* cluster.awaitWrite();
  },
};

/** Returns whether the winner then acknowledges a write. */
function* electPreferring(candidate: NodeId, nodes: readonly NodeId[], cluster: Replicas): Script<boolean> {
  const winner = yield* preferInElection(candidate, nodes, cluster);
  return winner !== undefined && (yield* cluster.awaitWrite(nodes));
}

/** At first the voters reach only the candidate. A correct cluster may refuse it, and then elects another node. Returns the winner. */
function* preferInElection(candidate: NodeId, nodes: readonly NodeId[], cluster: Replicas): Script<NodeId | undefined> {
  const voters = nodes.filter((node) => node !== candidate);
  const held = yield* cluster.hold(voters, voters);
  // Voters may ignore a candidate for as long as they expect to hear from their leader.
  const early = voters.length > 1 ? yield* cluster.hold([candidate], voters) : [];
  if (early.length > 0) yield* cluster.rest(1, 1.05);
  yield* cluster.heal(early);
  const preferred = yield* cluster.awaitLeader(nodes, early.length > 0 ? cluster.shortMs : cluster.longMs);
  yield* cluster.heal(held);
  return preferred ?? (yield* cluster.awaitLeader(nodes));
}
