/**
 * A node that misses its `readyTimeout` during a fault may only have lacked what the fault took away. So it is started again when the
 * faults of that time have ended, and later scenarios get the whole cluster. A node that misses it without a fault stays down until the
 * heal at the end of the load, whose start is the one that is judged.
 */
import { type Ms, type NodeId, restartsNodes, roundMs } from '../core/index.ts';
import type { NodeKeeper } from './node-keeper.ts';
import type { Step } from './step.ts';

/** A node is started again at most this often without becoming ready, because each start may take a whole `readyTimeout`. */
const RETRIES_MAX = 2;

interface LateNodesOptions {
  readonly steps: readonly Step[];
  readonly startAgain: NodeKeeper['startAgain'];
  /** Whether a fault goes on beside the others, so that no node should wait for its end. */
  isBackground(id: string): boolean;
}

export class LateNodes {
  readonly #options: LateNodesOptions;
  /** For each node that is to be started again: the faults that were active during its start. */
  readonly #obstacles = new Map<NodeId, readonly Step[]>();
  readonly #retryCounts = new Map<NodeId, number>();
  #isStopped = false;

  constructor(options: LateNodesOptions) {
    this.#options = options;
  }

  /** The start of the node that began at `fromMs` has just failed. */
  missedStart(node: NodeId, fromMs: Ms): void {
    const obstacles = this.#options.steps.filter((step) => this.#mayHaveObstructed(step, node, fromMs));
    const retryCount = this.#retryCounts.get(node) ?? 0;
    if (this.#isStopped || obstacles.length === 0 || retryCount >= RETRIES_MAX) return;
    this.#retryCounts.set(node, retryCount + 1);
    this.#obstacles.set(node, obstacles);
    this.startFreed(() => undefined);
  }

  started(node: NodeId): void {
    this.#retryCounts.delete(node);
  }

  /** Starts the nodes whose obstacles have all ended. Calls `done` when they are up or cannot be started, and at once if there are none. */
  startFreed(done: () => void): void {
    const freed = [...this.#obstacles].filter(([, steps]) => steps.every(({ state }) => state === 'done')).map(([node]) => node);
    if (freed.length === 0) return done();
    for (const node of freed) this.#obstacles.delete(node);
    this.#options.startAgain(freed, done);
  }

  /** To be called when the load ends. Each later heal starts the nodes itself. */
  stop(): void {
    this.#isStopped = true;
    this.#obstacles.clear();
  }

  /** The fault that restarts the node lasts until the end of its start, but does not hinder it. */
  #mayHaveObstructed(step: Step, node: NodeId, fromMs: Ms): boolean {
    const { id, kind, beganAtMs, endedAtMs = Number.POSITIVE_INFINITY } = step.report();
    if (beganAtMs === undefined || endedAtMs <= roundMs(fromMs) || this.#options.isBackground(id)) return false;
    return !restartsNodes(kind) || step.affected?.includes(node) !== true;
  }
}
