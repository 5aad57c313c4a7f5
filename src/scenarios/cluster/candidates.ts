/** A leader that has won its election, and whose victory nobody hears of. The links of the candidates must be slow. */
import type { FullScenarioContext, NodeId, ScenarioCluster, ScenarioSteps } from '../../system/index.ts';
import type { Situation } from '../situation.ts';

/** Slow links often cause a split vote. */
const ELECTIONS_MAX = 3;
/** An election may also begin late, as when voters still trust their leader. */
const AWAITED_FAILOVERS = 2;

interface UnheardLeader {
  readonly node: NodeId;
  /** Holds what it sends. */
  readonly unsent: readonly string[];
}

export function* electUnheard(
  nodes: readonly NodeId[],
  cluster: ScenarioCluster,
  context: FullScenarioContext,
  situation: Situation,
): ScenarioSteps<UnheardLeader> {
  for (let count = 1; ; count += 1) {
    const first = yield* cluster.awaitCandidate(nodes);
    // Its requests for votes leave within this time, and no answer arrives.
    if (!situation.isSought) yield* cluster.rest(0.03, 0.05);
    const node = situation.isSought ? yield* awaitVotes(first, nodes, cluster, context) : first;
    const unsent = yield* cluster.hold([node], cluster.without([node]));
    const mayRetry = situation.isSought && count < ELECTIONS_MAX;
    if (mayRetry && !(yield* context.waitFor(() => context.view.leaderOf() === node, cluster.shortMs / 2))) {
      yield* cluster.heal(unsent);
      const rival = context.view.leaderOf();
      if (rival !== undefined && nodes.includes(rival)) yield* context.giveUp('the candidate did not win its election');
      continue;
    }
    yield* cluster.awaitLeader([node], cluster.shortMs);
    return { node, unsent };
  }
}

/** Returns the node that was the first in the epoch that a majority has entered. Their answers are then on the way. */
function* awaitVotes(
  first: NodeId,
  nodes: readonly NodeId[],
  cluster: ScenarioCluster,
  context: FullScenarioContext,
): ScenarioSteps<NodeId> {
  const epochOf = (node: NodeId): number => context.view.epochOf(node) ?? 0;
  let candidate = first;
  let epoch = epochOf(first);
  const hasMajority = (): boolean => {
    candidate = nodes.find((node) => epochOf(node) > epoch) ?? candidate;
    epoch = epochOf(candidate);
    return nodes.filter((node) => epochOf(node) === epoch).length > cluster.nodes.length / 2;
  };
  yield* context.waitFor(hasMajority, AWAITED_FAILOVERS * cluster.longMs);
  return candidate;
}
