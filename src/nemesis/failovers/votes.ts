/** Scenarios in which several candidates compete for the same votes. */
import { inject, sleep } from '../../core/index.ts';
import type { FailoverScenario } from './scenario.ts';

export const splitVote: FailoverScenario = {
  name: 'split-vote',
  description:
    'The links between the followers of a partitioned leader are held for about a failover, so that they compete as candidates, and are slow afterwards. Shows nodes that vote twice or miscount votes.',
  uses: ['hold', 'delay'],
  *run(cluster) {
    const leader = cluster.leader();
    const followers = cluster.without([leader]);
    yield* cluster.partition([leader]);
    const held = yield* cluster.hold(followers, followers);
    yield* sleep(cluster.longMs - cluster.drawMs(0.2, 0.3));
    const slow = yield* cluster.delay(0.25, followers);
    yield* cluster.heal(held);
    yield* cluster.rest(1.2, 1.5);
    yield* cluster.heal(slow);
    return (yield* cluster.awaitLeader(followers)) !== undefined;
  },
};

export const lateVotes: FailoverScenario = {
  name: 'late-votes',
  description: 'The answers to a candidate are held until it has begun its next election. Shows votes that count in the wrong epoch.',
  uses: ['kill-all', 'hold', 'delay'],
  needsEpochs: true,
  *run(cluster) {
    const leader = cluster.leader();
    const slow = yield* cluster.delay(0.15, cluster.without([leader]));
    // A leader that was only partitioned would have the longest log, and refuse every candidate.
    yield* cluster.restart([leader], 'kill', cluster.shortMs);
    const candidate = yield* cluster.awaitCandidate(cluster.without([leader]));
    if (candidate === undefined) return false;
    const voters = cluster.without([candidate]);
    const early = cluster.minorityWith(leader, [candidate]);
    const late = cluster.without([candidate], early);
    const lateAnswers = yield* cluster.hold(late, [candidate]);
    const earlyLinks = [yield* cluster.hold(early, [candidate]), yield* cluster.hold([candidate], early)];
    const betweenVoters = yield* cluster.hold(voters, voters);
    // A candidate may store its own vote before it asks for others.
    yield* cluster.rest(0.3, 0.4);
    yield* cluster.hold([candidate], late);
    if ((yield* cluster.awaitCandidate([candidate], cluster.longMs)) === undefined) {
      // Some candidates begin an election only if a majority answers.
      yield* cluster.heal(...earlyLinks);
      if ((yield* cluster.awaitCandidate([candidate], cluster.longMs)) === undefined) return false;
      yield* cluster.hold(early, [candidate]);
    }
    yield* cluster.heal(slow, lateAnswers, betweenVoters);
    return yield* cluster.awaitWrite();
  },
};

export const voterRestarts: FailoverScenario = {
  name: 'voter-restarts',
  description:
    'A new leader is partitioned before it can send anything, its voters restart, and a node that has missed the election asks them. Shows votes that are not stored.',
  uses: ['kill-all', 'hold', 'delay'],
  needsEpochs: true,
  *run(cluster) {
    const absent = cluster.minorityWith(cluster.leader());
    const present = cluster.without(absent);
    const slow = yield* cluster.delay(0.15, present);
    const down = yield* inject({ kind: 'kill', target: absent });
    const candidate = yield* cluster.awaitCandidate(present);
    if (candidate === undefined) return false;
    const others = cluster.without([candidate]);
    // Its requests leave within this time, and no answer arrives.
    yield* cluster.rest(0.03, 0.05);
    yield* cluster.hold([candidate], others);
    if ((yield* cluster.awaitLeader([candidate], cluster.shortMs)) === undefined) return false;
    yield* cluster.partition([candidate]);
    // The voters start a little later, so that their own election comes second.
    yield* cluster.restart(cluster.without(absent, [candidate]), 'kill', cluster.drawMs(0.6, 0.8));
    yield* cluster.heal(slow, down);
    return yield* cluster.awaitWrite(others);
  },
};
