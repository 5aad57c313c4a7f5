/**
 * Writes for nodes that differ until somebody writes, as in a Raft whose new leader appends no entry of its own. They are ordinary
 * operations of the history. The final reads come later and must still show a lost write, so these go to keys that nothing has used.
 */

import {
  type Clock,
  finalOperations,
  type Ms,
  type NodeId,
  type Operation,
  otherKeys,
  type Plan,
  type ResolvedSystem,
  servicePlanOf,
  type Task,
  type Workload,
} from '../../../core/index.ts';
import type { ClientThread } from '../../clients/client-thread.ts';
import type { Recorder } from '../../clients/recorder.ts';
import { perform } from '../../clients/thread-tasks.ts';

/** So many writes are drawn in search of one whose keys are unused. */
const DRAWS_MAX = 8;
/** The time that nodes get to agree after a write. It doubles, so that slow nodes are not kept apart by the writes themselves. */
const FIRST_PAUSE_MS: Ms = 500;

/** A check runs this each time that it has found these nodes apart. */
export type WhenApart = (nodes: readonly NodeId[]) => Task;

interface ConvergenceWritesOptions {
  readonly plan: Plan;
  readonly system: ResolvedSystem;
  readonly workload: Workload;
  readonly recorder: Recorder;
  readonly clock: Clock;
  readonly threads: readonly ClientThread[];
  readonly rules: { readonly writesReachReplicas: boolean };
  /** Draws a write that no other operation of the run repeats. */
  drawWrite(thread: ClientThread): Operation | undefined;
}

export class ConvergenceWrites {
  readonly #options: ConvergenceWritesOptions;
  #attemptCount = 0;

  constructor(options: ConvergenceWritesOptions) {
    this.#options = options;
  }

  get arePossible(): boolean {
    return this.#options.rules.writesReachReplicas;
  }

  get areDeclared(): boolean {
    return this.arePossible && this.#options.system.services.some(({ probes }) => probes.convergesAfterWrite === true);
  }

  /**
   * The writes of one check; undefined unless the system declares that it needs them. A leader may be replaced just after a write, so one
   * may not be enough. All clients must be idle.
   */
  forCheck(): WhenApart | undefined {
    if (!this.areDeclared) return undefined;
    const { clock } = this.#options;
    const attempt = this.attempt.bind(this);
    let pauseMs = FIRST_PAUSE_MS;
    let dueAtMs: Ms = 0;
    return function* (nodes) {
      if (clock.now() < dueAtMs || !(yield* attempt(nodes))) return;
      dueAtMs = clock.now() + pauseMs;
      pauseMs *= 2;
    };
  }

  /** Tries one write, and returns whether it has succeeded. Each attempt begins at another of those nodes that take clients. */
  *attempt(among: readonly NodeId[]): Task<boolean> {
    const nodes = among.filter((node) => servicePlanOf(this.#options.plan.system, node)?.takesClients !== false);
    const node = nodes[this.#attemptCount % nodes.length];
    this.#attemptCount += 1;
    const thread = node === undefined ? undefined : this.#threadFor(node);
    const write = thread === undefined ? undefined : this.#chooseWrite(thread);
    if (thread === undefined || write === undefined) return false;

    for (const read of this.#readsBefore(write)) {
      for (const reader of nodes) yield* perform(this.#threadFor(reader) ?? thread, read, reader);
    }
    return (yield* perform(thread, write, node)).type === 'ok';
  }

  #threadFor(node: NodeId): ClientThread | undefined {
    const { threads } = this.#options;
    return threads.find(({ home }) => home === node) ?? threads[0];
  }

  /** The key is the workload's own choice, because a client or a checker may not understand any other. */
  #chooseWrite(thread: ClientThread): Operation | undefined {
    let write: Operation | undefined;
    for (let draw = 0; draw < DRAWS_MAX; draw += 1) {
      write = this.#options.drawWrite(thread);
      if (write === undefined || this.#usedKeysOf(write).length === 0) break;
    }
    return write;
  }

  /** A workload with fixed keys has no unused one. If the write could replace a lost value there, each node is asked for that first. */
  #readsBefore(write: Operation): Operation[] {
    const { workload } = this.#options;
    const usedKeys = this.#usedKeysOf(write);
    if (workload.model === undefined || usedKeys.length === 0) return [];
    return finalOperations(workload, usedKeys).filter(({ readOnly }) => readOnly);
  }

  #usedKeysOf(write: Operation): string[] {
    const { workload, recorder } = this.#options;
    const own = [write.key, ...otherKeys(workload, write)];
    return recorder.keys.filter((key) => own.includes(key));
  }
}
