import type {
  FullScenario,
  FullScenarioContext,
  InjectedFault,
  NodeId,
  ScenarioCluster,
  ScenarioSteps,
  ServiceView,
} from '../../system/index.ts';
import { allOf, type Evidence, Situation, unless } from '../situation.ts';

/** A transport may send again only after a timeout of its own, which is often a second or two. */
const RESEND_WITHIN_MS = 3000;
const OVERTAKING_WRITES = 10;
/** The first message may be one of another connection than that of the writes. */
const HOLDS_PER_FOLLOWER_MAX = 6;

interface Tools {
  readonly cluster: ScenarioCluster;
  readonly context: FullScenarioContext;
  readonly situation: Situation;
}

export const lateAppend: FullScenario<ServiceView> = {
  name: 'late-append',
  description:
    'Writes from the leader to each follower are held until the leader has sent them again, and newer ones too. They are released when the leader is paused. Shows old messages that undo newer ones.',
  situation: 'each follower gets newer writes of the same epoch while earlier messages of the leader are held',
  uses: ['partition', 'hold', 'pause'],
  needs: ['reordering', 'failover'],
  places: (view) => view.clusters,
  *run(service, context) {
    const { view } = context;
    const cluster = yield* context.cluster(service);
    const situation = new Situation(context, cluster);
    const tools = { cluster, context, situation };
    const allAdvance = (): Evidence => allOf(...cluster.nodes.map((node) => situation.advances(node)));
    const hasStreams = situation.isSought && view.losesMessages !== true;
    if (hasStreams) yield* situation.try(allAdvance());
    const leader = cluster.leader();
    const epoch = view.epochOf(leader);
    const holds = hasStreams ? yield* holdWrites(leader, tools) : [yield* holdMessages(leader, service.target(), 2, tools)];

    const isReplaced = (): boolean => (view.leaderOf(service) ?? leader) !== leader || view.epochOf(leader) !== epoch;
    const resent = allAdvance();
    yield* situation.try(() => (isReplaced() ? undefined : resent()), { withinMs: Math.max(RESEND_WITHIN_MS, cluster.longMs) });
    // A held connection also has the writes that were sent into it later. These come after all of them.
    const overtaken = situation.acknowledged(cluster.nodes, OVERTAKING_WRITES);
    const isHopeless = isReplaced() || resent() !== undefined;
    yield* situation.try(() => (isHopeless ? undefined : overtaken()), { orRest: [0.6, 1] });
    const sameEpoch = unless(() => !isReplaced(), `the epoch of ${leader} ended while its messages were held`);
    situation.require(allOf(situation.met(holds, 'no message was held'), sameEpoch, resent, overtaken));

    yield* context.inject({ kind: 'pause', target: cluster.targetOf([leader]) });
    yield* cluster.rest(0.05, 0.1);
    for (const held of holds) yield* context.heal(held);
    yield* cluster.awaitSuccessor(cluster.without([leader]));
    return situation.result;
  },
};

/**
 * Holds just the connections that carry the writes, so that heartbeats on others keep the leader in its epoch. A hold has met the
 * right one if its follower stands still. Otherwise the next hold replaces it, and meets another connection while the first one waits.
 */
function* holdWrites(leader: NodeId, tools: Tools): ScenarioSteps<InjectedFault[]> {
  const { cluster, context, situation } = tools;
  const holds = new Map<NodeId, InjectedFault>();
  let moving = cluster.without([leader]);
  for (let count = 0; count < HOLDS_PER_FOLLOWER_MAX && moving.length > 0; count += 1) {
    for (const node of moving) {
      const earlier = holds.get(node);
      holds.set(node, yield* holdMessages(leader, [node], 1, tools));
      if (earlier !== undefined) yield* context.heal(earlier);
    }
    const watched = moving.map((node) => ({ node, goesOn: situation.advances(node) }));
    yield* situation.try(allOf(...watched.map(({ goesOn }) => goesOn)), { withinMs: cluster.shortMs });
    moving = watched.filter(({ goesOn }) => goesOn() === undefined).map(({ node }) => node);
  }
  situation.require(unless(() => moving.length === 0, `no hold met the connection that carries the writes to ${moving.join(', ')}`));
  return [...holds.values()];
}

/** Holds the next messages of the leader. On a stream, each stalls its whole connection. */
function* holdMessages(leader: NodeId, to: string | readonly NodeId[], count: number, tools: Tools): ScenarioSteps<InjectedFault> {
  const { cluster, context, situation } = tools;
  const held = yield* context.inject({ kind: 'hold', from: cluster.targetOf([leader]), to, count });
  yield* situation.try(situation.met([held], 'no message was held'), { withinMs: cluster.shortMs / 4 });
  return held;
}
