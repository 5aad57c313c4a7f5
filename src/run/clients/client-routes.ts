/**
 * A driver that discovers the cluster sends an operation where it likes, whichever node its thread names. The history must then not name
 * that node, or a finding would blame it for another node's answer. The connections of the clients show whether that happens.
 */
import type { Cluster } from '../../cluster/index.ts';
import { getOrInsert, type NodeId, type ThreadId } from '../../core/index.ts';

export class ClientRoutes {
  readonly #asked = new Map<ThreadId, Set<NodeId>>();
  /** The nodes that any client has talked to. Threads may share their connections. */
  readonly #connected = new Set<NodeId>();
  #hasStrayed = false;

  constructor(cluster: Pick<Cluster, 'observe'>) {
    cluster.observe({
      heard: (_thread, node) => this.#connected.add(node),
      dialled: (thread, node) => {
        this.#connected.add(node);
        if (this.#asked.get(thread)?.has(node) !== true) this.#hasStrayed = true;
      },
    });
  }

  /** To be called before the thread's client gets an attempt for the node. */
  ask(thread: ThreadId, node: NodeId): void {
    getOrInsert(this.#asked, thread, () => new Set()).add(node);
  }

  /** Whether an attempt for this node may have gone elsewhere. Clients whose connections nobody sees, such as commands, are believed. */
  isInDoubt(node: NodeId): boolean {
    return this.#hasStrayed || (this.#connected.size > 0 && !this.#connected.has(node));
  }
}
