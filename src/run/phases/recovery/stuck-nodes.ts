/**
 * Finds the moment at which a node got stuck: its reported progress has stood still since, while the others of its service went on. A check
 * notices that only much later, after scenarios that had no part in it.
 */
import {
  type FaultReport,
  getOrInsert,
  type Ms,
  type NodeId,
  type NodeObservation,
  type Span,
  type SystemPlan,
  servicePlanOf,
} from '../../../core/index.ts';
import { type Counter, counters } from '../../goals/catch-up.ts';

/** A healthy follower may stand still for a shorter time, and a status shows its progress only at the next poll. */
const STILL_MS: Ms = 500;

export interface StuckNode {
  readonly node: NodeId;
  readonly counter: Counter;
  /** The highest value that it has reported. */
  readonly value: number;
  /** From its first report of that value until the others had clearly gone on without it. */
  readonly when: Span;
  /** The node that has got furthest. */
  readonly ahead: { readonly node: NodeId; readonly value: number };
}

/** The highest value of one counter at one node. A restarted node that climbs back to it has made no progress. */
interface Peak {
  readonly node: NodeId;
  readonly value: number;
  readonly atMs: Ms;
  leftBehindAtMs?: Ms;
}

export class StuckNodes {
  readonly #system: SystemPlan;
  readonly #peaks = new Map<Counter, Map<NodeId, Peak>>();

  constructor(system: SystemPlan) {
    this.#system = system;
  }

  observe({ node, atMs, progress }: Pick<NodeObservation, 'node' | 'atMs' | 'progress'>): void {
    if (progress === undefined) return;
    for (const counter of counters) {
      const peaks = getOrInsert(this.#peaks, counter, () => new Map());
      const value = progress[counter] ?? 0;
      if (value <= (peaks.get(node)?.value ?? 0)) continue;
      peaks.set(node, { node, value, atMs });
      for (const other of peaks.values()) {
        const isLeftBehind = other.leftBehindAtMs === undefined && other.value < value && atMs - other.atMs >= STILL_MS;
        if (isLeftBehind && this.#nodesOfService(node).includes(other.node)) other.leftBehindAtMs = atMs;
      }
    }
  }

  /** Of these nodes, the one that got stuck first. */
  first(nodes: readonly NodeId[], faults: readonly FaultReport[]): StuckNode | undefined {
    const stuck = nodes.flatMap((node) => this.#asStuck(node, faults) ?? []);
    return stuck.toSorted((a, b) => a.when.fromMs - b.when.fromMs)[0];
  }

  #asStuck(node: NodeId, faults: readonly FaultReport[]): StuckNode | undefined {
    const counter = counters.find((each) => this.#peaks.get(each)?.has(node));
    if (counter === undefined) return undefined;
    const peaks = this.#peaksInService(node, counter);
    const own = peaks.find((peak) => peak.node === node);
    const [highest] = peaks.toSorted((a, b) => b.value - a.value || a.atMs - b.atMs);
    if (own?.leftBehindAtMs === undefined || highest === undefined) return undefined;

    const when = { fromMs: own.atMs, toMs: own.leftBehindAtMs };
    // A fault may have held the node back. If the others stopped when that fault ended, the whole service is stuck, and not this node.
    if (highest.atMs < heldBackUntilMs(node, when, faults) + STILL_MS) return undefined;
    return { node, counter, value: own.value, when, ahead: { node: highest.node, value: highest.value } };
  }

  #peaksInService(node: NodeId, counter: Counter): Peak[] {
    return this.#nodesOfService(node).flatMap((each) => this.#peaks.get(counter)?.get(each) ?? []);
  }

  #nodesOfService(node: NodeId): readonly NodeId[] {
    return servicePlanOf(this.#system, node)?.nodes ?? [node];
  }
}

/** The end of the faults that began when the node stopped, and of those on the node that followed without a rest. */
function heldBackUntilMs(node: NodeId, { fromMs, toMs }: Span, faults: readonly FaultReport[]): Ms {
  let untilMs: Ms = 0;
  const inOrder = faults.toSorted((a, b) => (a.beganAtMs ?? 0) - (b.beganAtMs ?? 0));
  for (const { target, beganAtMs, endedAtMs = Number.POSITIVE_INFINITY } of inOrder) {
    if (beganAtMs === undefined || beganAtMs < fromMs - STILL_MS) continue;
    if (beganAtMs <= toMs || (target.includes(node) && beganAtMs <= untilMs)) untilMs = Math.max(untilMs, endedAtMs);
  }
  return untilMs;
}
