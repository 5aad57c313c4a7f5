/**
 * Holds a program just before one of its file operations, or makes that operation fail. File triggers and crash searches use this. A watch
 * sees only nodes that are up: no fault can affect a node that starts or stops, and the harness changes the files of a node that is down.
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
import type { DiskError } from '../disk-model/index.ts';

/** Further classes of operations of one disk are not counted. */
const CLASSES_MAX = 1000;

/** Acts once, on the n-th matching operation of these nodes together, counted from 1. */
export interface Watch extends FilePattern {
  readonly nodes: readonly NodeId[];
  readonly occurrence: number;
  /** `hold`: the operation, and all later ones on its disk, wait until the watch is removed or the node gets a signal. */
  readonly effect: 'hold' | DiskError;
}

/** The node is ready, its processes have got a signal (`paused`: SIGSTOP, `stopping`: its stop signal, `killed`: SIGKILL), or they have ended. */
export type NodeChange = 'up' | 'paused' | 'stopping' | 'killed' | 'ended';

/** `reached`: the watch has met its operation. `passed`: a held operation has gone on before the watch was removed. */
export type WatchEvent =
  | { readonly event: 'reached'; readonly node: NodeId; readonly id: string; readonly operation: FileOperation }
  | { readonly event: 'passed'; readonly id: string };

/** The watches that wait for their operation, by id. All disks share them. */
export type ArmedWatches = Map<string, { readonly watch: Watch; left: number }>;

interface WatchedDiskOptions {
  readonly node: NodeId;
  readonly armed: ArmedWatches;
  /** A held operation goes on after this time. Default: never. */
  readonly holdMaxMs: Ms | undefined;
  report(event: WatchEvent): void;
  /** Receives the held requests again. */
  retryHeld(): void;
  dropCaches(): Promise<void>;
}

export class WatchedDisk {
  readonly #options: WatchedDiskOptions;
  /** The watches for which the disk is held. */
  readonly #holders = new Set<string>();
  readonly #classes = new Map<string, OperationClass>();
  #expiry: NodeJS.Timeout | undefined;
  #isUp = false;
  #isRefusing = false;
  /** The next operation is the one that was held, and has been counted. */
  #isRepeated = false;

  constructor(options: WatchedDiskOptions) {
    this.#options = options;
  }

  get classes(): OperationClass[] {
    return [...this.#classes.values()];
  }

  /** Whether every operation fails, because the node was killed while it was held. */
  get isRefusing(): boolean {
    return this.#isRefusing;
  }

  /** Counts the operation, and returns what happens to it. Undefined if it is carried out. */
  meet(operation: FileOperation): Watch['effect'] | undefined {
    const { node, armed, holdMaxMs, report } = this.#options;
    if (this.#isRefusing) return 'EIO';
    if (this.#holders.size > 0) return 'hold';
    const isRepeated = this.#isRepeated;
    this.#isRepeated = false;
    if (isRepeated || !this.#isUp) return undefined;
    this.#count(operation);
    let error: DiskError | undefined;
    for (const [id, waiting] of armed) {
      const { watch } = waiting;
      if (!watch.nodes.includes(node) || !matchesOperation(watch, operation)) continue;
      waiting.left -= 1;
      if (waiting.left > 0) continue;
      armed.delete(id);
      if (watch.effect === 'hold') this.#holders.add(id);
      else error = watch.effect;
      report({ event: 'reached', node, id, operation });
    }
    if (this.#holders.size === 0) return error;
    if (holdMaxMs !== undefined) this.#expiry = setTimeout(() => this.#passEarly(), holdMaxMs);
    return 'hold';
  }

  /** The operation goes on once no other watch holds it. */
  release(id: string): void {
    if (this.#holders.delete(id) && this.#holders.size === 0) this.#pass();
  }

  /** A held thread can neither stop nor end, so each signal ends the hold. After SIGKILL all operations fail until the node has ended. */
  async change(change: NodeChange): Promise<void> {
    if (change !== 'paused') this.#isUp = change === 'up';
    if (change === 'killed' && this.#holders.size > 0) {
      clearTimeout(this.#expiry);
      this.#holders.clear();
      this.#isRefusing = true;
      this.#options.retryHeld();
    } else if (change === 'ended' && this.#isRefusing) {
      // The kernel may have cached the bytes of a refused write.
      await this.#options.dropCaches();
      this.#isRefusing = false;
    } else this.#passEarly();
  }

  #count({ call, file: path }: FileOperation): void {
    const file = patternOfFile(path);
    const count = (this.#classes.get(`${call} ${file}`)?.count ?? 0) + 1;
    if (count > 1 || this.#classes.size < CLASSES_MAX) this.#classes.set(`${call} ${file}`, { call, file, count });
  }

  #passEarly(): void {
    if (this.#holders.size === 0) return;
    for (const id of this.#holders) this.#options.report({ event: 'passed', id });
    this.#holders.clear();
    this.#pass();
  }

  #pass(): void {
    clearTimeout(this.#expiry);
    this.#isRepeated = true;
    this.#options.retryHeld();
    this.#isRepeated = false;
  }
}
