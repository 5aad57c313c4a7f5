/**
 * Notices when processes below a node's programs end. The harness is not their parent, so it has to look. A look reads only the processes
 * that are new on the machine and those of the node, so it costs much less than the search of a `ProcessTree`.
 */
import type { Ms } from '../../core/index.ts';
import { listPids, readProcess } from './procfs.ts';

export class Descendants {
  readonly #firstPids: () => readonly number[];
  /** By pid: when each was first seen. */
  readonly #seenAtMs = new Map<number, Ms>();
  #onMachine = new Set(listPids());

  /** `firstPids`: the processes that the harness has spawned. `pids`: all processes of the node, and `sinceMs`: when it was started. */
  constructor(firstPids: () => readonly number[], pids: readonly number[], sinceMs: Ms) {
    this.#firstPids = firstPids;
    for (const pid of pids) if (!firstPids().includes(pid)) this.#seenAtMs.set(pid, sinceMs);
  }

  findNew(nowMs: Ms): void {
    const all = listPids();
    const firstPids = this.#firstPids();
    const isOfNode = (pid: number): boolean => firstPids.includes(pid) || this.#seenAtMs.has(pid);
    for (const pid of all) {
      const entry = this.#onMachine.has(pid) || isOfNode(pid) ? undefined : readProcess(pid);
      if (entry !== undefined && (isOfNode(entry.parent) || isOfNode(entry.session))) this.#seenAtMs.set(pid, nowMs);
    }
    this.#onMachine = new Set(all);
  }

  /** Forgets the processes that have ended, and returns when the oldest of them was first seen. Undefined if none has ended. */
  takeEnded(): Ms | undefined {
    const ended = [...this.#seenAtMs].filter(([pid]) => readProcess(pid)?.isZombie !== false);
    for (const [pid] of ended) this.#seenAtMs.delete(pid);
    return ended.length === 0 ? undefined : Math.min(...ended.map(([, atMs]) => atMs));
  }
}
