/** Collects the starts of nodes that took too long. Only a start after the last fault counts against the system. */
import type { LateStart, NodeDeath } from '../../cluster/index.ts';
import { type FaultReport, faultKindOf, type Ms, type NodeId, roundMs, stateUnder } from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';

export interface LateEvidence {
  readonly start: LateStart;
  /**
   * Every fault had ended when the node was started. A node that was started earlier may have waited for something that a fault took away.
   */
  readonly isHealed: boolean;
  /** No fault was active during the start, although more were to come. */
  readonly isCalm?: boolean;
  /** Why the node had to be started again. */
  readonly why: string;
}

export class LateStarts {
  readonly all: LateEvidence[] = [];
  #healAtMs = Number.POSITIVE_INFINITY;

  /** Called when every fault has been asked to end: nothing obstructs nodes that are started from now on. */
  heal(atMs: Ms): void {
    this.#healAtMs = atMs;
  }

  get isHealed(): boolean {
    return Number.isFinite(this.#healAtMs);
  }

  add(start: LateStart, faults: readonly FaultReport[], deaths: readonly NodeDeath[]): void {
    const why = whyStarted(start, faults, new Set(deaths.map(({ node }) => node)));
    const isCalm = faults.every(({ beganAtMs, endedAtMs = Infinity }) => beganAtMs === undefined || endedAtMs <= roundMs(start.fromMs));
    this.all.push({ start, isHealed: start.fromMs >= this.#healAtMs, isCalm, why });
  }

  isGone(node: NodeId): boolean {
    return this.all.some((late) => isFinding(late) && late.start.node === node);
  }
}

/** Why a node was down: the last fault that stopped it before this start, or its own end. */
function whyStarted({ node, fromMs }: LateStart, faults: readonly FaultReport[], died: ReadonlySet<NodeId>): string {
  const stoppedBy = faults
    .filter(({ kind, target, state }) => stateUnder(kind) === 'down' && state !== 'missing' && target.includes(node))
    .filter(({ beganAtMs = Number.POSITIVE_INFINITY }) => beganAtMs <= fromMs)
    .sort((a, b) => (a.beganAtMs ?? 0) - (b.beganAtMs ?? 0));
  const last = stoppedBy.at(-1);
  if (died.has(node) || last?.beganAtMs === undefined) return died.has(node) ? 'had ended by itself' : 'had ended';
  return `${faultKindOf(last.kind)?.befell?.one ?? 'was stopped'} at ${formatDuration(last.beganAtMs)} (fault ${last.id})`;
}

export function isFinding({ start, isHealed }: LateEvidence): boolean {
  return isHealed && !start.isReady;
}
