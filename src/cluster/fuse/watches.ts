/**
 * The file triggers of a run. Unlike a trap, a watch counts the operations of several disks together, and sees only nodes that are up: a
 * node that starts or stops cannot be struck, and the files of a node that is down are changed by the controller.
 */
import {
  type FileOperation,
  type FilePattern,
  type Ms,
  matchesOperation,
  type NodeId,
  type OperationClass,
  patternOfFile,
} from '../../core/index.ts';
import type { Session } from './session.ts';

/** A held operation goes on after this time. Its fault, or the controller itself, may be waiting for the disk. */
const HOLD_MAX_MS: Ms = 2000;
/** Further classes of operations of one disk are not counted. */
const CLASSES_MAX = 1000;

/** Holds the n-th matching operation of these nodes, counted from 1. */
export interface Watch extends FilePattern {
  readonly nodes: readonly NodeId[];
  readonly occurrence: number;
}

/** The node is ready, its processes have got a signal (`paused`: SIGSTOP, `stopping`: its stop signal, `killed`: SIGKILL), or they have ended. */
export type NodeChange = 'up' | 'paused' | 'stopping' | 'killed' | 'ended';

/** `sprung`: the watch holds an operation. `passed`: that operation has gone on before the watch was removed. */
export type WatchEvent =
  | { readonly event: 'sprung'; readonly node: NodeId; readonly id: string; readonly operation: FileOperation }
  | { readonly event: 'passed'; readonly id: string };

/** The watches that wait for their operation, by id. All disks share them. */
export type ArmedWatches = Map<string, { readonly watch: Watch; left: number }>;

export class WatchedDisk {
  readonly #node: NodeId;
  readonly #armed: ArmedWatches;
  readonly #session: Session;
  readonly #report: (event: WatchEvent) => void;
  /** The watches for which the disk is held. */
  readonly #holders = new Set<string>();
  readonly #classes = new Map<string, OperationClass>();
  #expiry: NodeJS.Timeout | undefined;
  #isUp = false;
  #isRefusing = false;
  /** The next operation is the one that was held, and has been counted. */
  #isRepeated = false;

  constructor(node: NodeId, armed: ArmedWatches, session: Session, report: (event: WatchEvent) => void) {
    this.#node = node;
    this.#armed = armed;
    this.#session = session;
    this.#report = report;
  }

  get classes(): OperationClass[] {
    return [...this.#classes.values()];
  }

  /** Counts the operation, and returns whether it must wait. */
  holds(operation: FileOperation): boolean {
    const isRepeated = this.#isRepeated;
    this.#isRepeated = false;
    if (isRepeated || !this.#isUp) return false;
    this.#count(operation);
    for (const [id, armed] of this.#armed) {
      if (!armed.watch.nodes.includes(this.#node) || !matchesOperation(armed.watch, operation)) continue;
      armed.left -= 1;
      if (armed.left > 0) continue;
      this.#armed.delete(id);
      this.#holders.add(id);
      this.#report({ event: 'sprung', node: this.#node, id, operation });
    }
    if (this.#holders.size === 0) return false;
    this.#expiry = setTimeout(() => this.#passEarly(), HOLD_MAX_MS);
    return true;
  }

  /** The operation goes on once no other watch holds it. */
  release(id: string): void {
    if (this.#holders.delete(id) && this.#holders.size === 0) this.#pass();
  }

  /** A held thread can neither stop nor end, so each signal ends the hold. After SIGKILL the operation fails. */
  async change(change: NodeChange): Promise<void> {
    if (change !== 'paused') this.#isUp = change === 'up';
    if (change === 'killed' && this.#holders.size > 0) {
      clearTimeout(this.#expiry);
      this.#holders.clear();
      this.#isRefusing = true;
      this.#session.release('refuse');
    } else if (change === 'ended' && this.#isRefusing) {
      this.#isRefusing = false;
      await this.#session.withoutCaches(() => {});
      this.#session.release('pass');
    } else this.#passEarly();
  }

  #count({ call, file: path }: FileOperation): void {
    const file = patternOfFile(path);
    const count = (this.#classes.get(`${call} ${file}`)?.count ?? 0) + 1;
    if (count > 1 || this.#classes.size < CLASSES_MAX) this.#classes.set(`${call} ${file}`, { call, file, count });
  }

  #passEarly(): void {
    if (this.#holders.size === 0) return;
    for (const id of this.#holders) this.#report({ event: 'passed', id });
    this.#holders.clear();
    this.#pass();
  }

  #pass(): void {
    clearTimeout(this.#expiry);
    this.#isRepeated = true;
    this.#session.release('pass');
    this.#isRepeated = false;
  }
}
