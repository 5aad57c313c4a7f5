/**
 * Holds a program just before one of its file operations, or makes that operation fail. File triggers, slow disks and crash searches use
 * this. A watch sees only nodes that are up: a fault would wait for a node that starts or stops, and the harness changes the files of a
 * node that is down. Only a watch that holds its operation alone also sees a node that starts.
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
  /** Only this operation is held, and at most for this time. The node's other threads go on. */
  readonly aloneForMs?: Ms;
}

/**
 * The node's processes were spawned, are ready, have got a signal (`paused`: SIGSTOP, `stopping`: its stop signal, `killed`: SIGKILL), or
 * have ended.
 */
export type NodeChange = 'starting' | 'up' | 'paused' | 'stopping' | 'killed' | 'ended';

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

interface Hold {
  /** The kernel's id of the held request. */
  readonly request: bigint;
  readonly isAlone: boolean;
  readonly expiry: NodeJS.Timeout | undefined;
}

export class WatchedDisk {
  readonly #options: WatchedDiskOptions;
  /** By the id of the watch. */
  readonly #holds = new Map<string, Hold>();
  /** The requests that a watch has met and held. They are not counted again when they go on. */
  readonly #counted = new Set<bigint>();
  readonly #classes = { up: new OperationCounts(), starting: new OperationCounts() };
  #phase: 'starting' | 'up' | undefined;
  #isRefusing = false;

  constructor(options: WatchedDiskOptions) {
    this.#options = options;
  }

  /** What the node has done while it was up. */
  get classes(): OperationClass[] {
    return this.#classes.up.list();
  }

  get classesOfStarts(): OperationClass[] {
    return this.#classes.starting.list();
  }

  /** Whether every operation fails, because the node was killed while it was held. */
  get isRefusing(): boolean {
    return this.#isRefusing;
  }

  /** Counts the operation of this request, and returns what happens to it. Undefined if it is carried out. */
  meet(operation: FileOperation, request: bigint): Watch['effect'] | undefined {
    if (this.#isRefusing) return 'EIO';
    if (this.#isHeld(request)) return 'hold';
    if (this.#counted.delete(request) || this.#phase === undefined) return undefined;
    this.#classes[this.#phase].add(operation);
    const error = this.#meetWatches(operation, request);
    return this.#isHeld(request) ? 'hold' : error;
  }

  /** The operation goes on once no other watch holds it. */
  release(id: string): void {
    if (this.#drop(id)) this.#options.retryHeld();
  }

  /** A held thread can neither stop nor end, so each signal ends the hold. After SIGKILL all operations fail until the node has ended. */
  async change(change: NodeChange): Promise<void> {
    if (change !== 'paused') this.#phase = change === 'starting' || change === 'up' ? change : undefined;
    if (change === 'killed' && this.#holds.size > 0) {
      for (const id of this.#holds.keys()) this.#drop(id);
      this.#counted.clear();
      this.#isRefusing = true;
      this.#options.retryHeld();
    } else if (change === 'ended' && this.#isRefusing) {
      // The kernel may have cached the bytes of a refused write.
      await this.#options.dropCaches();
      this.#isRefusing = false;
    } else if (change !== 'up') this.#passEarly([...this.#holds.keys()]);
  }

  #isHeld(request: bigint): boolean {
    for (const hold of this.#holds.values()) if (!hold.isAlone || hold.request === request) return true;
    return false;
  }

  /** Returns the error of a watch that makes the operation fail. */
  #meetWatches(operation: FileOperation, request: bigint): DiskError | undefined {
    const { node, armed, report } = this.#options;
    let error: DiskError | undefined;
    for (const [id, waiting] of armed) {
      const { watch } = waiting;
      const seesNode = watch.nodes.includes(node) && (this.#phase === 'up' || watch.aloneForMs !== undefined);
      if (!seesNode || !matchesOperation(watch, operation)) continue;
      waiting.left -= 1;
      if (waiting.left > 0) continue;
      armed.delete(id);
      if (watch.effect === 'hold') this.#hold(id, request, watch.aloneForMs);
      else error = watch.effect;
      report({ event: 'reached', node, id, operation });
    }
    return error;
  }

  #hold(id: string, request: bigint, aloneForMs: Ms | undefined): void {
    const maxMs = aloneForMs ?? this.#options.holdMaxMs;
    const expiry = maxMs === undefined ? undefined : setTimeout(() => this.#passEarly([id]), maxMs);
    this.#holds.set(id, { request, isAlone: aloneForMs !== undefined, expiry });
    this.#counted.add(request);
  }

  /** Returns whether the watch was holding an operation of this disk. */
  #drop(id: string): boolean {
    clearTimeout(this.#holds.get(id)?.expiry);
    return this.#holds.delete(id);
  }

  #passEarly(ids: readonly string[]): void {
    if (ids.length === 0) return;
    for (const id of ids) {
      this.#drop(id);
      this.#options.report({ event: 'passed', id });
    }
    this.#options.retryHeld();
  }
}

/** The classes are in the order of their first operations. */
class OperationCounts {
  readonly #classes = new Map<string, OperationClass>();

  add({ call, file: path }: FileOperation): void {
    const file = patternOfFile(path);
    const count = (this.#classes.get(`${call} ${file}`)?.count ?? 0) + 1;
    if (count > 1 || this.#classes.size < CLASSES_MAX) this.#classes.set(`${call} ${file}`, { call, file, count });
  }

  list(): OperationClass[] {
    return [...this.#classes.values()];
  }
}
