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
} from '../../core/index.ts';

export interface Stall {
  readonly node: NodeId;
  readonly f: string;
  /** When the first of the writes was sent that the node has not served. */
  readonly fromMs: Ms;
  /** The same, or the end of the last disturbance if that is later. */
  readonly calmSinceMs: Ms;
  /** Of the writes that have failed since then. */
  readonly errors: readonly string[];
}

interface StalledWritesOptions {
  isWrite(f: string, value: Json): boolean;
  isDeclined(f: string, error: string): boolean;
  isBackground(faultId: string): boolean;
}

interface Unserved {
  readonly fromMs: Ms;
  errors: string[];
}

export class StalledWrites {
  readonly #options: StalledWritesOptions;
  /** By node and kind of write. */
  readonly #unserved = new Map<NodeId, Map<string, Unserved>>();
  /** The node of each open write, by process. */
  readonly #open = new Map<number, NodeId>();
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

  /** Empty while a fault is active. A stall needs a write that is waiting, or has failed since the last disturbance. */
  stalls(): Stall[] {
    if (this.#activeFaults.size > 0) return [];
    const waitedFor = new Set(this.#open.values());
    return [...this.#unserved].flatMap(([node, ofNode]) =>
      [...ofNode]
        .filter(([, { errors }]) => errors.length > 0 || waitedFor.has(node))
        .map(([f, { fromMs, errors }]) => ({ node, f, fromMs, calmSinceMs: Math.max(fromMs, this.#disturbedAtMs), errors })),
    );
  }

  #clientEvent({ type, process, f, value, error, node: asked, time }: ClientEvent): void {
    if (type === 'invoke') {
      if (asked === undefined || !this.#options.isWrite(f, value)) return;
      this.#open.set(process, asked);
      const ofNode = getOrInsert(this.#unserved, asked, () => new Map<string, Unserved>());
      getOrInsert(ofNode, f, () => ({ fromMs: time / 1e6, errors: [] }));
      return;
    }
    const node = this.#open.get(process);
    if (node === undefined) return;
    this.#open.delete(process);
    const ofNode = this.#unserved.get(node);
    if (error === undefined || this.#options.isDeclined(f, error)) ofNode?.delete(f);
    else ofNode?.get(f)?.errors.push(error);
  }
}
