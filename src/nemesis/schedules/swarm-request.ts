/**
 * What the schedules of a swarm plan share: the request, the faults that it allows, and the way to
 * draw a setting. The labels of all draws are hashed with the seed, so another word would change
 * every plan.
 */
import { draw32, drawItem, type FaultStep, type Ms, type NodeId, type RandomFault, type Timing } from '../../core/index.ts';
import { type FaultSupport, unmetByRandomFault } from '../fault-needs.ts';
import { servedMs } from './steps.ts';

export interface SwarmRequest {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  readonly kept: KeptFaults;
  readonly timing: Timing;
  readonly timeLimitMs: Ms;
  readonly operationTimeoutMs: Ms;
  /**
   * At most one random fault that affects the network, and faults half as long: for plans that
   * themselves disturb the order of messages.
   */
  readonly calmNetwork: boolean;
  /** What faults can do to the system. A fault that needs more is not drawn. */
  readonly support: FaultSupport;
  /** The result of `possibleRandomFaults`. */
  readonly possible: readonly (readonly [name: string, randomFault: RandomFault])[];
}

export interface KeptFaults {
  /** The plan uses the fault steps of the entry: a schedule written by hand, or no faults. */
  readonly steps: boolean;
  /** Only these random faults; undefined: all. */
  readonly only: readonly string[] | undefined;
  /** Use all random faults of `only`, not a subset. */
  readonly every: boolean;
  readonly intervalMs?: Ms;
  readonly durationMs?: Ms;
}

/**
 * Draws one setting of a swarm plan from a table. The draw depends on the seed and the setting's
 * name only, so adding or fixing one setting does not change the others. A value that should be
 * drawn more often is listed more often.
 */
export function drawFromTable<T>(seed: number, name: string, table: readonly T[]): T {
  return drawItem(table, seed, 'swarm', name);
}

/** Whether the user has chosen how often faults come, or how long they last. */
export function hasFixedPace({ intervalMs, durationMs }: KeptFaults): boolean {
  return intervalMs !== undefined || durationMs !== undefined;
}

/** Whether the user has chosen neither the faults nor their pace. */
export function isLeftOpen(kept: KeptFaults): boolean {
  return kept.only === undefined && !hasFixedPace(kept);
}

/**
 * The smallest cluster on which at least one of the requested random faults is possible; with
 * `every`, on which all of them are.
 */
export function leastNodes({ only, every }: KeptFaults, support: FaultSupport): number {
  const counts = possibleRandomFaults(only, support).map(([, { minNodes }]) => minNodes);
  if (counts.length === 0) return 1;
  return every ? Math.max(...counts) : Math.min(...counts);
}

/**
 * The requested random faults that can take effect. Without `only`: all random faults that the
 * system promises to survive.
 */
export function possibleRandomFaults(
  only: readonly string[] | undefined,
  support: FaultSupport,
): [name: string, randomFault: RandomFault][] {
  const isRequested = (name: string, { draw, isOnRequest, isBurst }: RandomFault): boolean => {
    if (only !== undefined) return only.includes(name);
    if (isOnRequest === true || (isBurst === true && support.isSimulated)) return false;
    const sample = draw(1, 'sample', ['n1', 'n2', 'n3'], support.leader);
    const losesAnswers = sample.kind === 'drop' && 'to' in sample && sample.to === 'clients';
    if (losesAnswers && support.clientStreams) return false;
    return support.tolerates(sample.kind) && !support.dependsOnMachine(sample.kind);
  };
  return [...support.randomFaults].filter(
    ([name, randomFault]) => isRequested(name, randomFault) && unmetByRandomFault(name, support) === undefined,
  );
}

export function isPossible(randomFault: string, { possible }: SwarmRequest): boolean {
  return possible.some(([name]) => name === randomFault);
}

/**
 * Each random fault draws its own rank, and the lowest ranks are used. So a new random fault does
 * not change the order of the others.
 */
export function rankRandomFaults({ seed, nodes, possible }: SwarmRequest): RankedFault[] {
  return possible
    .filter(([, { minNodes }]) => minNodes <= nodes.length)
    .map(([name, randomFault]) => ({ name, randomFault, rank: draw32(seed, 'swarm', 'flavour', name) }))
    .sort((a, b) => a.rank - b.rank || (a.name < b.name ? -1 : 1));
}

export interface RankedFault {
  readonly name: string;
  readonly randomFault: RandomFault;
  readonly rank: number;
}

/**
 * A fault that accompanies the others ends after this share of the phase, because it may keep the
 * cluster from serving.
 */
export const longEndShare = 0.75;

/**
 * Duration of a fault, as a multiple of the longest failover. Below 1, the nodes may not notice it;
 * above 3, they surely react.
 */
export const durationFactors: readonly number[] = [0.5, 1, 2, 3, 5];
const durationMinMs = 150;
/** No fault takes more than this share of the load phase. */
const durationShareMax = 0.35;

/** A duration that is long enough to matter, times `stretch`, if the phase has room for it. */
export function boundedDurationMs(preferredMs: Ms, timeLimitMs: Ms, stretch: number = 1): Ms {
  const stretchedMs = Math.max(durationMinMs, preferredMs) * stretch;
  return Math.round(Math.min(timeLimitMs * durationShareMax, stretchedMs));
}

/**
 * If a majority can serve for less than this in total while faults are at work, the run proves
 * nothing.
 */
const servedMinMs = 2000;

export function servesLongEnough(steps: readonly FaultStep[], request: SwarmRequest): boolean {
  const { nodes, timing, support } = request;
  return servedMs(steps, nodes.length, timing, support.faults) >= servedMinMs;
}
