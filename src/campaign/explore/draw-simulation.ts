/** Draws the network, the disks and the clocks of a simulated run. */

import {
  type ClockRule,
  drawItem,
  isTolerated,
  type JsonObject,
  type Ms,
  type NodeId,
  type ResolvedSystem,
  roundMs,
  type SimulatedDiskPlan,
  type SimulationPlan,
  type Timing,
  timingOf,
} from '../../core/index.ts';
import { drawFromTable } from '../../nemesis/index.ts';

/**
 * Latencies are shares of the time between two rounds of messages. If the shortest failover takes three rounds or more, a round trip with
 * its disk syncs fits well into it, whatever is drawn, and a new leader can be elected.
 */
const minLatencyShares = [0.002, 0.01, 0.05];
const meanLatencyShares = [0, 0.02, 0.05, 0.15];
const clientLatencyShares = [0.002, 0.01, 0.05, 0.2];
/** An election with seven nodes needs about a dozen messages: a loss of 5 % slows it down but does not stop it. */
const lossProbabilities = [0, 0, 0, 0.005, 0.01, 0.02, 0.05];
const duplicateProbabilities = [0, 0, 0.01, 0.05, 0.2];
/** How late the second copy may come, as a multiple of the longest failover: it may reach a node in another term, or after a restart. */
const duplicateFactors = [0, 1, 3, 10];
const writeShares: readonly (readonly [number, number])[] = [
  [0.0005, 0.002],
  [0.002, 0.01],
  [0.01, 0.05],
];
const syncShares: readonly (readonly [number, number])[] = [
  [0.002, 0.01],
  [0.01, 0.05],
  [0.05, 0.2],
  [0.1, 0.4],
];
const tornProbabilities = [0, 0.5, 0.9, 1];
/** Whether any clock is wrong in this run. */
const clockChoices = [false, false, true];
const offsets: readonly Ms[] = [0, 0, 0.5, 20, 300, 3000];
/** A quartz clock drifts by up to 200 ppm, a clock that is being slewed by more; 50,000 ppm is a broken clock. */
const driftsPpm = [0, 0, 50, -200, 500, -5000, 20_000, -50_000];

/**
 * Network, disk and clocks of the simulation while no fault is at work. The network loses, duplicates and reorders messages only if the system
 * tolerates that.
 */
export function drawSimulation(seed: number, nodes: readonly NodeId[], system: ResolvedSystem, config: JsonObject): SimulationPlan {
  const timing = timingOf(system, config);
  const tolerates = (kind: string): boolean => isTolerated(system, kind, config);
  const minLatencyMs = clampLatencyMs(timing.roundMs * drawFromTable(seed, 'min-latency', minLatencyShares));
  return {
    network: {
      minLatencyMs,
      meanLatencyMs: roundMs(minLatencyMs + timing.roundMs * drawFromTable(seed, 'mean-latency', meanLatencyShares)),
      clientLatencyMs: clampLatencyMs(timing.roundMs * drawFromTable(seed, 'client-latency', clientLatencyShares)),
      lossProbability: !tolerates('drop') ? 0 : drawFromTable(seed, 'loss', lossProbabilities),
      duplicateProbability: !tolerates('duplicate') ? 0 : drawFromTable(seed, 'duplicate', duplicateProbabilities),
      duplicateWithinMs: timing.failoverMs[1] * drawFromTable(seed, 'duplicate-within', duplicateFactors),
      ordered: !tolerates('reorder') || drawFromTable(seed, 'ordered', [true, false]),
    },
    disk: drawDisk(seed, timing),
    clocks: drawClocks(seed, nodes),
  };
}

/** At least 0.001 ms: with a latency of 0, virtual time would not advance. */
function clampLatencyMs(ms: Ms): Ms {
  return Math.max(0.001, roundMs(ms));
}

function drawDisk(seed: number, timing: Timing): SimulatedDiskPlan {
  const times = ([least, most]: readonly [number, number]): [Ms, Ms] => [roundMs(timing.roundMs * least), roundMs(timing.roundMs * most)];
  return {
    writeMs: times(drawFromTable(seed, 'disk-write', writeShares)),
    syncMs: times(drawFromTable(seed, 'disk-sync', syncShares)),
    tornProbability: drawFromTable(seed, 'torn', tornProbabilities),
  };
}

function drawClocks(seed: number, nodes: readonly NodeId[]): Record<NodeId, ClockRule> {
  const clocks: Record<NodeId, ClockRule> = {};
  if (!drawFromTable(seed, 'clocks', clockChoices)) return clocks;
  for (const node of nodes) {
    const offsetMs = drawItem(offsets, seed, 'swarm', 'clock-offset', node);
    const driftPpm = drawItem(driftsPpm, seed, 'swarm', 'clock-drift', node);
    if (offsetMs !== 0 || driftPpm !== 0) clocks[node] = { offsetMs, driftPpm };
  }
  return clocks;
}
