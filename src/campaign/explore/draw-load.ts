/** Draws the clients and the workload of a swarm plan. */

import {
  BUSY_FACTOR,
  drawItem,
  type FaultStep,
  type JsonObject,
  type LoadPlan,
  type Ms,
  type NodeId,
  type PhasesPlan,
  type Plan,
  type ResolvedSystem,
  type Timing,
  type Workload,
  type WorkloadPlan,
  worldNamed,
} from '../../core/index.ts';
import { drawFromTable, latestStartOf } from '../../nemesis/index.ts';
import { demandsTooMuch, workloadNamed } from '../../run/index.ts';

const concurrencies = [1, 2, 3, 4, 4, 5, 6, 8, 12];
const rates = [20, 30, 40, 60];
/**
 * Attempt time-out, as a multiple of the longest failover. If it is short, an attempt is repeated while the first one may still take
 * effect.
 */
const attemptFactors = [0.5, 1, 2, 4];
const attemptMinMs = 100;
/** Operation time-out, as a multiple of the attempt time-out. */
const operationFactors = [1.5, 3, 5];
const operationMaxMs = 6000;
/**
 * In one plan in four, clients give up soon, but go on writing to a leader that is cut off: its log grows, and the others have little to do.
 * Many results are unknown then. So it needs a workload with long histories, which are those that are easy to check.
 */
const stayChoices = [true, false, false, false];
const keyCounts = [1, 1, 2, 3, 5];
/** Small, so that the history of a key stays short enough for a checker to decide it in one piece. */
const rotations = [8, 15, 30];
const weightFactors = [0.25, 1, 1, 2, 4];

/** A drawn time-out fits a fixed one: an attempt never lasts longer than its operation. */
export function drawLoad(seed: number, { failoverMs }: Timing, { operationsPerRotation }: Workload, kept: Partial<LoadPlan>): LoadPlan {
  const stays = operationsPerRotation === undefined && drawFromTable(seed, 'stay', stayChoices);
  const factor = Math.min(stays ? 1 : Infinity, drawFromTable(seed, 'attempt', attemptFactors));
  const drawnMs: Ms = Math.max(attemptMinMs, Math.round(failoverMs[1] * factor));
  const attemptTimeoutMs = kept.attemptTimeoutMs ?? Math.min(drawnMs, kept.operationTimeoutMs ?? drawnMs);
  const operationTimeoutMs = Math.round(attemptTimeoutMs * (stays ? 1.5 : drawFromTable(seed, 'operation', operationFactors)));
  return {
    concurrency: drawFromTable(seed, 'concurrency', concurrencies),
    ratePerSecond: drawFromTable(seed, 'rate', rates),
    attemptTimeoutMs,
    operationTimeoutMs: Math.max(attemptTimeoutMs, Math.min(operationMaxMs, operationTimeoutMs)),
    ...(stays ? { staysAfterTimeout: true } : {}),
    ...kept,
  };
}

/** If the cluster rarely serves, each client may complete only the one operation that it repeats until a fault is over. */
const harshConcurrencyMin = 8;

/**
 * Client i uses node i first. At least one client gets a node with an undamaged disk: otherwise no client might get an answer any more. On
 * real processes every node gets one, because a run in which some were never asked is inconclusive.
 */
export function withEnoughClients({ load, world, system: { nodes } }: Plan, damaged: readonly NodeId[], isHarsh: boolean): LoadPlan {
  const askedCount = worldNamed(world).virtualTime ? nodes.findIndex((node) => !damaged.includes(node)) + 1 : nodes.length;
  return { ...load, concurrency: Math.max(load.concurrency, askedCount, isHarsh ? harshConcurrencyMin : 1) };
}

/** A step written by hand may wait for its event for any time, or for ever. */
export function startIfKnown(step: FaultStep, faults: readonly FaultStep[], isDrawn: boolean): Ms[] {
  if (isDrawn) return [latestStartOf(step, faults)];
  return 'atMs' in step.when ? [step.when.atMs] : [];
}

/** In half of the plans, clients are busiest while the others react to the loss of a node: then a deposed leader still gets reads. */
const busyChoices = [true, false];
/** The busy times together take at most this share of the phase. */
const busyShareMax = 0.2;
/** Operations per second outside the busy times, at least. */
const calmRateMin = 15;

/** Moves operations of the load to the first moments after each loss of a node. Their number stays about the same. */
export function withBusyTimes(load: LoadPlan, seed: number, begins: Ms[], { failoverMs }: Timing, { safetyMs }: PhasesPlan): LoadPlan {
  if (begins.length === 0 || !drawFromTable(seed, 'busy', busyChoices)) return load;
  const forMs = Math.min(1.5 * failoverMs[1], (safetyMs * busyShareMax) / begins.length);
  const busy: [Ms, Ms][] = [];
  for (const atMs of begins.sort((a, b) => a - b)) if (atMs >= (busy.at(-1)?.[1] ?? 0)) busy.push([atMs, Math.round(atMs + forMs)]);
  const busyMs = busy.reduce((sum, [fromMs, toMs]) => sum + toMs - fromMs, 0);
  const ratePerSecond = Math.round(load.ratePerSecond / (1 + ((BUSY_FACTOR - 1) * busyMs) / safetyMs));
  return { ...load, ratePerSecond: Math.max(ratePerSecond, Math.min(load.ratePerSecond, calmRateMin)), busy };
}

/** One run in eight uses another workload than usual: some mistakes concern only locks, queues or transactions. */
const otherChoices = [true, ...Array.from({ length: 7 }, () => false)];

export function drawOther(seed: number, usual: string, system: ResolvedSystem, settings: JsonObject): string {
  const { otherWorkloads = [] } = system.catalog;
  const others = otherWorkloads.filter((name) => name !== usual && !demandsTooMuch(workloadNamed(name, system), system, settings));
  return others.length > 0 && drawFromTable(seed, 'other', otherChoices) ? drawFromTable(seed, 'workload', others) : usual;
}

/** Weights change, but no operation gets weight 0: a bug that only one operation shows would stay hidden without it. */
export function drawWorkload(seed: number, workload: Workload, kept: Partial<WorkloadPlan>): WorkloadPlan {
  const { name, operations } = workload;
  const mix = Object.entries(operations).map(([f, { weight }]): [string, number] => [
    f,
    weight * drawItem(weightFactors, seed, 'swarm', 'weight', f),
  ]);
  return {
    name,
    keyCount: drawFromTable(seed, 'keys', keyCounts),
    operationsPerRotation: drawFromTable(seed, 'rotation', rotations),
    mix: Object.fromEntries(mix),
    ...kept,
  };
}
