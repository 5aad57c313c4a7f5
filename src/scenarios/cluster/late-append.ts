import type {
  FullScenario,
  FullScenarioContext,
  InjectedFault,
  NodeId,
  ScenarioCluster,
  ScenarioSteps,
  ServiceView,
} from '../../system/index.ts';
import { allOf, Situation, unless } from '../situation.ts';

/** A transport may send again only after a timeout of its own, which is often a second or two. */
const RESEND_WITHIN_MS = 3000;
const OVERTAKING_WRITES = 10;
/** The first message may be one of another connection than that of the writes. */
const SINGLE_HOLDS_MAX = 8;

export const lateAppend: FullScenario<ServiceView> = {
  name: 'late-append',
  description:
    'Up to two connections from the leader to each follower are held until newer ones have carried writes, and are released when the leader is paused. Shows old messages that undo newer ones.',
  situation: 'several writes are acknowledged in the same epoch while earlier messages of the leader are held',
  uses: ['partition', 'hold', 'pause'],
  needs: ['reordering', 'failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const { view } = context;
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const leader = cluster.leader();
    const epoch = view.epochOf(leader);
    const tools = { service, leader, cluster, context, situation };
    const hasStreams = situation.isSought && view.losesMessages !== true;
    const held = (hasStreams ? yield* holdWrites(tools) : undefined) ?? (yield* holdMessages(2, tools));

    const isReplaced = (): boolean => (view.leaderOf(service) ?? leader) !== leader || view.epochOf(leader) !== epoch;
    const resent = situation.acknowledged(cluster.nodes, 1);
    yield* situation.try(() => (isReplaced() ? undefined : resent()), { withinMs: Math.max(RESEND_WITHIN_MS, cluster.longMs) });
    // A held connection also has the writes that were sent into it later. These come after all of them.
    const overtaken = situation.acknowledged(cluster.nodes, OVERTAKING_WRITES);
    const isHopeless = isReplaced() || resent() !== undefined;
    yield* situation.try(() => (isHopeless ? undefined : overtaken()), { orRest: [0.6, 1] });
    const sameEpoch = unless(() => !isReplaced(), `the epoch of ${leader} ended while its messages were held`);
    situation.require(allOf(situation.met([held], 'no message was held'), sameEpoch, overtaken));

    yield* context.inject({ kind: 'pause', target: cluster.targetOf([leader]) });
    yield* cluster.rest(0.05, 0.1);
    yield* context.heal(held);
    yield* cluster.awaitSuccessor(cluster.without([leader]));
    return situation.result;
  },
};

interface Tools {
  readonly service: ServiceView;
  readonly leader: NodeId;
  readonly cluster: ScenarioCluster;
  readonly context: FullScenarioContext;
  readonly situation: Situation;
}

/**
 * Holds just the connections that carry the writes, so that heartbeats on others keep the leader in its epoch. Writes then stall.
 * Undefined if they never do.
 */
function* holdWrites(tools: Tools): ScenarioSteps<InjectedFault | undefined> {
  const { cluster, context, situation } = tools;
  for (let count = 0; count < SINGLE_HOLDS_MAX; count += 1) {
    const held = yield* holdMessages(1, tools);
    const goesOn = situation.acknowledged(cluster.nodes, 1);
    yield* situation.try(goesOn, { withinMs: cluster.shortMs / 2 });
    if (goesOn() !== undefined) return held;
    yield* context.heal(held);
  }
  return undefined;
}

/** Holds the next messages from the leader to each follower. On a stream, each stalls its whole connection. */
function* holdMessages(count: number, { service, leader, cluster, context, situation }: Tools): ScenarioSteps<InjectedFault> {
  const held = yield* context.inject({ kind: 'hold', from: cluster.targetOf([leader]), to: service.target(), count });
  const isComplete = (): boolean => situation.affectedCount([held]) >= cluster.nodes.length - 1;
  yield* situation.try(unless(isComplete, 'not every follower has a message held'), { withinMs: cluster.shortMs });
  return held;
}
