/** Orders the first seeds of a search by their cost. Many bugs show in almost any seed, and a failing seed runs twice. */
import { orUndefined, runsPrograms, timingOf } from '../../core/index.ts';
import type { Expansion } from '../../run/index.ts';

/** Drawing more plans in advance would take longer than it saves. */
export const ORDERED_SEED_COUNT = 10;
/** After its time limit, a run goes on for about this many of its longest failovers. */
const CLOSING_FAILOVERS = 6;
/** A run with so many messages takes a few seconds, in which its thread can show no progress and take no signal. */
const MAIN_THREAD_MESSAGES_MAX = 100_000;

export interface FirstSeeds {
  /** In the order of their cost. */
  readonly seeds: readonly number[];
  /** Whether their runs are short, and have no code of the user, which might print, end the process, or keep state between seeds. */
  readonly suitMainThread: boolean;
}

/** `plansOf`: the plan of each entry. */
export function cheapFirst(seeds: readonly number[], plansOf: (seed: number) => readonly Expansion[]): FirstSeeds {
  const drawn = seeds.slice(0, ORDERED_SEED_COUNT).map((seed) => {
    // A seed whose plan cannot be drawn is reported by its run.
    const plans = orUndefined(() => plansOf(seed));
    const cost = (plans ?? []).reduce((sum, expansion) => sum + estimateMessages(expansion), 0);
    return { seed, cost, suitsMainThread: plans?.every(suitsMainThread) === true };
  });
  return {
    seeds: drawn.toSorted((a, b) => a.cost - b.cost).map(({ seed }) => seed),
    suitMainThread: drawn.every((each) => each.suitsMainThread),
  };
}

function suitsMainThread(expansion: Expansion): boolean {
  const isOwnCode = expansion.plan.system.from === undefined && !runsPrograms(expansion.system);
  return isOwnCode && estimateMessages(expansion) <= MAIN_THREAD_MESSAGES_MAX;
}

/** Each operation and each round of heartbeats reaches every node. */
function estimateMessages({ plan, system }: Expansion): number {
  const { nodes, config } = plan.system;
  const { roundMs, failoverMs } = timingOf(system, config);
  const operationCount = (plan.load.ratePerSecond * plan.phases.safetyMs) / 1000;
  const roundCount = (plan.phases.safetyMs + CLOSING_FAILOVERS * failoverMs[1]) / roundMs;
  return (2 * operationCount + roundCount) * nodes.length;
}
