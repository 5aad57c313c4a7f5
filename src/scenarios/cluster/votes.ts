/** Scenarios in which several candidates compete for the same votes. */
import type { FullScenario, FullScenarioContext, NodeId, ScenarioCluster, ScenarioSteps, ServiceView } from '../../system/index.ts';
import { Situation, unless } from '../situation.ts';
import { electUnheard } from './candidates.ts';

const BURST_WRITES = 25;

export const splitVote: FullScenario<ServiceView> = {
  name: 'split-vote',
  description:
    'The links between the followers of a partitioned leader are held until they compete as candidates, and are slow afterwards. In a cluster without services, each of two rivals then reaches only half of the other followers. Shows nodes that vote twice or miscount votes.',
  situation: 'two followers have sent messages to the others, and none has arrived',
  uses: ['partition', 'hold', 'delay'],
  needs: ['failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const leader = cluster.leader();
    const followers = cluster.without([leader]);
    yield* cluster.partition([leader]);
    const { holds, rivals } = yield* situation.isSought
      ? holdUntilRivals(followers, cluster, situation)
      : holdForFailover(followers, cluster, context);
    const divided = yield* divideVoters(rivals, followers, cluster);
    const slow = yield* cluster.delay(0.25, followers);
    yield* cluster.heal(...holds);
    yield* cluster.rest(1.2, 1.5);
    yield* cluster.heal(slow, ...divided);
    yield* cluster.awaitLeader(followers);
    return situation.result;
  },
};

type Holds = readonly (readonly string[])[];

interface HeldElection {
  readonly holds: Holds;
  /** The followers that were seen to ask for votes. */
  readonly rivals: readonly NodeId[];
}

/** A hold for each sender shows who has begun an election. */
function* holdUntilRivals(followers: readonly NodeId[], cluster: ScenarioCluster, situation: Situation): ScenarioSteps<HeldElection> {
  const holds = new Map<NodeId, readonly string[]>();
  for (const sender of followers) holds.set(sender, yield* cluster.hold([sender], followers));
  const senders = (): NodeId[] => followers.filter((node) => situation.affectedCount(holds.get(node) ?? []) > 0);
  yield* situation.await(unless(() => senders().length >= 2, 'fewer than two followers asked for votes'));
  return { holds: [...holds.values()], rivals: senders() };
}

function* holdForFailover(
  followers: readonly NodeId[],
  cluster: ScenarioCluster,
  context: FullScenarioContext,
): ScenarioSteps<HeldElection> {
  const held = yield* cluster.hold(followers, followers);
  yield* context.sleep(cluster.longMs - cluster.drawMs(0.2, 0.3));
  return { holds: [held], rivals: [] };
}

/** Each of two rivals reaches only half of the other followers. Otherwise the faster one mostly gets all their votes. */
function* divideVoters([first, second]: readonly NodeId[], followers: readonly NodeId[], cluster: ScenarioCluster): ScenarioSteps<Holds> {
  if (first === undefined || second === undefined) return [];
  const voters = followers.filter((node) => node !== first && node !== second);
  const half = Math.floor(voters.length / 2);
  return [yield* cluster.hold([first], voters.slice(half)), yield* cluster.hold([second], voters.slice(0, half))];
}

export const lateVotes: FullScenario<ServiceView> = {
  name: 'late-votes',
  description: 'The answers to a candidate are held until it has begun its next election. Shows votes that count in the wrong epoch.',
  situation: 'answers to the candidate are still held when its next election begins',
  uses: ['partition', 'kill', 'kill-all', 'hold', 'delay'],
  needs: ['epochs', 'failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    yield* awaitSteadyLoad(cluster, situation);
    const leader = cluster.leader();
    const slow = yield* cluster.delay(0.15, cluster.without([leader]));
    // A leader that was only partitioned would have the longest log, and refuse every candidate.
    yield* context.start({ kind: 'kill', target: [leader] }, { forMs: cluster.shortMs });
    const candidate = yield* cluster.awaitCandidate(cluster.without([leader]));
    const voters = cluster.without([candidate]);
    const early = cluster.minorityWith(leader, [candidate]);
    const late = cluster.without([candidate], early);
    const lateAnswers = yield* cluster.hold(late, [candidate]);
    const earlyLinks = [yield* cluster.hold(early, [candidate]), yield* cluster.hold([candidate], early)];
    const betweenVoters = yield* cluster.hold(voters, voters);
    // A candidate may store its own vote before it asks for others.
    yield* cluster.rest(0.3, 0.4);
    yield* cluster.hold([candidate], late);
    if ((yield* cluster.tryCandidate([candidate], cluster.longMs)) === undefined) {
      // Some candidates begin an election only if a majority answers.
      yield* cluster.heal(...earlyLinks);
      yield* cluster.awaitCandidate([candidate], cluster.longMs);
      yield* cluster.hold(early, [candidate]);
    }
    situation.require(situation.met(lateAnswers, `no answer to ${candidate} was held`));
    yield* cluster.heal(slow, lateAnswers, betweenVoters);
    yield* cluster.awaitWrite();
    return situation.result;
  },
};

export const voterRestarts: FullScenario<ServiceView> = {
  name: 'voter-restarts',
  description:
    'A new leader is partitioned before it can send anything, its voters restart, and a node that has missed the election asks them. Shows votes that are not stored.',
  situation: 'the first messages of the new leader are held, so its voters restart without having heard of its victory',
  uses: ['partition', 'kill', 'kill-all', 'hold', 'delay'],
  needs: ['epochs', 'failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    yield* awaitSteadyLoad(cluster, situation);
    const absent = cluster.minorityWith(cluster.leader());
    const present = cluster.without(absent);
    const slow = yield* cluster.delay(0.15, present);
    const down = yield* context.inject({ kind: 'kill', target: absent });
    const { node: candidate, unsent } = yield* electUnheard(present, cluster, context, situation);
    const others = cluster.without([candidate]);
    yield* situation.await(situation.met(unsent, `no message of ${candidate} was held`), { withinMs: 0.2 * cluster.shortMs });
    yield* cluster.partition([candidate]);
    // The voters start a little later, so that their own election comes second.
    const voters = cluster.without(absent, [candidate]);
    yield* context.start({ kind: 'kill', target: voters }, { forMs: cluster.drawMs(0.6, 0.8) });
    yield* cluster.heal(slow);
    yield* context.heal(down);
    yield* cluster.awaitWrite(others);
    return situation.result;
  },
};

/** The writes that have waited for the last scenario come at once. The logs would differ then, and voters would refuse the candidate. */
function awaitSteadyLoad(cluster: ScenarioCluster, situation: Situation): ScenarioSteps {
  return situation.try(situation.acknowledged(cluster.nodes, BURST_WRITES), { withinMs: cluster.shortMs });
}
