/** Follows, for each node and kind of write, for how long the node has served none although no fault was active. */
import {
  type ClientEvent,
  getOrInsert,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  type Json,
  type Ms,
  type NodeId,
} from '../../../core/index.ts';

export interface Stall {
  readonly node: NodeId;
  readonly f: string;
  /** When the first of the writes was sent that the node has not served. */
  readonly fromMs: Ms;
  /** The same, or the end of the last disturbance if that is later. */
  readonly calmSinceMs: Ms;
  /** Of the writes that have failed since then. */
  readonly errors: readonly string[];
  /** Also of those that failed during a disturbance. */
  readonly failedAtMs: Ms;
  /** When the oldest write was sent that is still waiting. Infinite if there is none. */
  readonly waitingSinceMs: Ms;
  /** The longest time that a write of this kind has taken without a disturbance. */
  readonly slowestMs: Ms;
}

interface StalledWritesOptions {
  isWrite(f: string, value: Json): boolean;
  isDeclined(f: string, error: string): boolean;
  isBackground(faultId: string): boolean;
}

interface Unserved {
  readonly fromMs: Ms;
  errors: string[];
  failedAtMs: Ms;
}

export class StalledWrites {
  readonly #options: StalledWritesOptions;
  /** By node and kind of write. */
  readonly #unserved = new Map<NodeId, Map<string, Unserved>>();
  /** By process, the oldest first. */
  readonly #open = new Map<number, { readonly node: NodeId; readonly f: string; readonly sentAtMs: Ms }>();
  /** By kind of write. */
  readonly #slowestMs = new Map<string, Ms>();
  readonly #activeFaults = new Set<string>();
  #disturbedAtMs: Ms = 0;

  constructor(options: StalledWritesOptions) {
    this.#options = options;
  }

  event(event: HistoryEvent): void {
    if (isClientEvent(event)) return this.#clientEvent(event);
    const id = isJsonObject(event.value) ? String(event.value['id']) : '';
    if (event.f === 'fault-begin' && !this.#options.isBackground(id)) this.#activeFaults.add(id);
    if (event.f === 'fault-end' && this.#activeFaults.delete(id)) this.disturbed(event.time / 1e6);
  }

  /** No node had to serve until this time. */
  disturbed(atMs: Ms): void {
    this.#disturbedAtMs = atMs;
    for (const ofNode of this.#unserved.values()) for (const unserved of ofNode.values()) unserved.errors = [];
  }

  /** To be called when the node is restarted: what its old process has not served says nothing about the new one. */
  forget(node: NodeId): void {
    this.#unserved.delete(node);
  }

  /** Empty while a fault is active. */
  stalls(): Stall[] {
    if (this.#activeFaults.size > 0) return [];
    const open = [...this.#open.values()];
    return [...this.#unserved].flatMap(([node, ofNode]) =>
      [...ofNode].map(([f, { fromMs, errors, failedAtMs }]) => ({
        node,
        f,
        fromMs,
        calmSinceMs: Math.max(fromMs, this.#disturbedAtMs),
        errors,
        failedAtMs,
        waitingSinceMs: open.find((write) => write.node === node && write.f === f)?.sentAtMs ?? Number.POSITIVE_INFINITY,
        slowestMs: this.#slowestMs.get(f) ?? 0,
      })),
    );
  }

  #clientEvent({ type, process, f, value, error, node, time }: ClientEvent): void {
    const atMs = time / 1e6;
    if (type === 'invoke') {
      if (node === undefined || !this.#options.isWrite(f, value)) return;
      this.#open.set(process, { node, f, sentAtMs: atMs });
      const ofNode = getOrInsert(this.#unserved, node, () => new Map<string, Unserved>());
      getOrInsert(ofNode, f, () => ({ fromMs: atMs, errors: [], failedAtMs: Number.NEGATIVE_INFINITY }));
      return;
    }
    const write = this.#open.get(process);
    if (write === undefined) return;
    this.#open.delete(process);
    const ofNode = this.#unserved.get(write.node);
    if (error !== undefined && !this.#options.isDeclined(f, error)) {
      const unserved = ofNode?.get(f);
      unserved?.errors.push(error);
      if (unserved !== undefined) unserved.failedAtMs = atMs;
      return;
    }
    ofNode?.delete(f);
    const wasCalm = this.#activeFaults.size === 0 && write.sentAtMs > this.#disturbedAtMs;
    if (wasCalm) this.#slowestMs.set(f, Math.max(this.#slowestMs.get(f) ?? 0, atMs - write.sentAtMs));
  }
}
