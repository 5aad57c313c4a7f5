/** Orders the first seeds of a search by their cost. Many bugs show in almost any seed, and a failing seed runs twice. */
import { orUndefined, timingOf } from '../../core/index.ts';
import type { Expansion } from '../../run/index.ts';

/** Drawing more plans in advance would take longer than it saves. */
export const ORDERED_SEED_COUNT = 10;
/** After its time limit, a run goes on for about this many of its longest failovers. */
const CLOSING_FAILOVERS = 6;

/** The first seeds in the order of their cost. `plansOf`: the plan of each entry. */
export function cheapFirst(seeds: readonly number[], plansOf: (seed: number) => readonly Expansion[]): number[] {
  // A seed whose plan cannot be drawn is reported by its run.
  const costOf = (seed: number): number =>
    (orUndefined(() => plansOf(seed)) ?? []).reduce((sum, expansion) => sum + estimateMessages(expansion), 0);
  const costs = seeds.slice(0, ORDERED_SEED_COUNT).map((seed) => ({ seed, cost: costOf(seed) }));
  return costs.sort((a, b) => a.cost - b.cost).map(({ seed }) => seed);
}

/** Each operation and each round of heartbeats reaches every node. */
function estimateMessages({ plan, system }: Expansion): number {
  const { nodes, config } = plan.system;
  const { roundMs, failoverMs } = timingOf(system, config);
  const operationCount = (plan.load.ratePerSecond * plan.phases.safetyMs) / 1000;
  const roundCount = (plan.phases.safetyMs + CLOSING_FAILOVERS * failoverMs[1]) / roundMs;
  return (2 * operationCount + roundCount) * nodes.length;
}
