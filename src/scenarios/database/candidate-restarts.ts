import type { FullScenario, FullScenarioContext, NodeId, ScenarioCluster, ScenarioSteps, ServiceView } from '../../system/index.ts';
import { Situation, unless } from '../situation.ts';
import { crashKindOf, snapshotFaultOf } from './purposes.ts';

const DOWN_MS = 20;

export const candidateRestarts: FullScenario<ServiceView> = {
  name: 'candidate-restarts',
  description:
    'A candidate loses power or is killed: once when it has lost to a rival, and once before anybody has heard of its election, while the old leader returns. Shows an epoch or a vote that is not stored, and a node that stays ahead of its leader.',
  situation: 'the second candidate is ahead of every other node when it crashes',
  uses: ['partition', 'kill', 'kill-all', 'hold', 'delay'],
  usesAnyFault: true,
  needs: ['epochs', 'failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const loser = yield* restartLoser(cluster, context, situation);
    yield* situation.awaitCatchUp(loser, 0.6, 0.8);
    yield* cluster.awaitWrite();
    yield* restartUnheard(cluster, context, situation);
    return situation.result;
  },
};

function* restartLoser(cluster: ScenarioCluster, context: FullScenarioContext, situation: Situation): ScenarioSteps<NodeId> {
  let election = yield* loseElection(cluster, context, situation);
  if (situation.isSought && election.wasRepeated) election = yield* loseElection(cluster, context, situation);
  const { candidate } = election;
  // A snapshot may rewrite the file that has the vote.
  const snapshot = snapshotFaultOf(context.view);
  if (snapshot?.isTask === true)
    yield* context.heal(yield* context.inject({ kind: snapshot.name, target: [candidate] }, { mayBeIdle: true }));
  yield* context.start({ kind: crashKindOf(context.view), target: [candidate] }, { forMs: DOWN_MS });
  yield* context.awaitEnd();
  return candidate;
}

interface LostElection {
  readonly candidate: NodeId;
  /** The others needed a later epoch than the candidate's, as after a split vote. Its vote for itself then no longer matters. */
  readonly wasRepeated: boolean;
}

function* loseElection(cluster: ScenarioCluster, context: FullScenarioContext, situation: Situation): ScenarioSteps<LostElection> {
  const epochOf = (node: NodeId): number => context.view.epochOf(node) ?? 0;
  const leader = cluster.leader();
  const followers = cluster.without([leader]);
  const slow = yield* cluster.delay(0.15, followers);
  const cut = yield* cluster.partition([leader]);
  const candidate = yield* cluster.awaitCandidate(followers);
  const others = cluster.without([candidate]);
  const unheard = yield* cluster.partition([candidate]);
  // Of three nodes, the rival needs the vote of the old leader.
  if (followers.length <= 3) yield* cluster.heal(cut);
  yield* cluster.heal(slow);
  yield* cluster.awaitWrite(others);
  const wasRepeated = others.some((node) => epochOf(node) > epochOf(candidate));
  yield* cluster.heal(cut, unheard);
  yield* situation.awaitCatchUp(candidate, 0.5, 0.7);
  return { candidate, wasRepeated };
}

function* restartUnheard(cluster: ScenarioCluster, context: FullScenarioContext, situation: Situation): ScenarioSteps {
  const leader = cluster.leader();
  const followers = cluster.without([leader]);
  const slow = yield* cluster.delay(0.15, followers);
  const heartbeats = yield* cluster.hold([leader], followers);
  const candidate = yield* cluster.awaitCandidate(followers);
  const unheard = yield* cluster.partition([candidate]);
  yield* cluster.heal(heartbeats, slow);
  yield* cluster.rest(0.1, 0.3);
  const epochOf = (node: string): number => context.view.epochOf(node) ?? 0;
  const isAhead = (): boolean => cluster.without([candidate]).every((node) => epochOf(node) < epochOf(candidate));
  situation.require(unless(isAhead, `another node had reached the epoch of ${candidate}`));
  yield* context.start({ kind: crashKindOf(context.view), target: [candidate] }, { forMs: DOWN_MS });
  yield* cluster.rest(0.3, 0.5);
  yield* cluster.heal(unheard);
  yield* context.awaitEnd();
  yield* cluster.awaitWrite();
}
