/** Draws the priorities of links for the strategy `pct`. */

import { drawInteger, type LoadPlan, type Ms, type Plan, type PriorityPlan, roundMs, type Timing } from '../../core/index.ts';
import { drawFromTable } from '../../nemesis/index.ts';

/** Bug depth d that a plan is made for. The plan has d - 1 change points. */
const depths = [2, 3, 4, 5];
/** Delay of the link with the lowest priority, as a share of the shortest failover: short enough for a new leader to be elected. */
const latenessShares = [0.1, 0.2, 0.3];

/**
 * Probabilistic concurrency testing for messages: the chance to hit a bug that needs d ordered events falls with the (d-1)th power of the
 * run's length, whatever the timing of the network. The simulation draws the priority of each link from the plan's seed.
 */
export function drawPriorities(
  seed: number,
  { system: { nodes }, load, phases }: Pick<Plan, 'system' | 'load' | 'phases'>,
  timing: Timing,
): PriorityPlan {
  const links = Math.max(1, nodes.length * (nodes.length - 1));
  const lateMs = Math.min(timing.failoverMs[0] * drawFromTable(seed, 'lateness', latenessShares), maxDelayMs(timing, load));
  const last = messagesExpected(nodes.length, timing, phases);
  const depth = drawFromTable(seed, 'depth', depths);
  const changes = new Set<number>();
  for (let i = 1; i < depth; i += 1) changes.add(drawInteger(1, last, seed, 'swarm', 'change', i));
  return { stepMs: Math.max(0.001, roundMs(lateMs / links)), changes: [...changes].sort((a, b) => a - b) };
}

/**
 * The longest delay per message with which an attempt is still answered in time. The request is forwarded to the leader and waits for the
 * batches before its own, each with a round trip; half of the time is left for the network and the disks. With a longer delay, attempts
 * time out, are repeated and enter the log again, and small batches never work off the growing backlog.
 */
function maxDelayMs({ operationsPerRound = 1 }: Timing, { attemptTimeoutMs, concurrency }: LoadPlan): Ms {
  const roundTrips = 2 + Math.ceil(concurrency / operationsPerRound);
  return attemptTimeoutMs / (4 * roundTrips);
}

/** Estimated number of heartbeats and their answers in the load phase. Replication adds some messages, outages remove some. */
function messagesExpected(nodeCount: number, timing: Timing, { safetyMs }: Plan['phases']): number {
  return Math.max(10, Math.round((2 * (nodeCount - 1) * safetyMs) / timing.roundMs));
}
