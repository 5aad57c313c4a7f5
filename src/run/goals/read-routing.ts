/**
 * Learns from the load whether followers serve reads. If only a leader does, or only the owners of a
 * shard, `not-leader` is a correct answer to a final read. Otherwise the node has not recovered.
 *
 * The first fault may come before each node was asked. So the observation goes on until a node refers
 * a read after that fault, which may mean that roles have changed.
 */
import { getOrInsert, isFaultlinesKind, type Json, type NodeId } from '../../core/index.ts';

/** A failover explains why the answers to a read change their node once without a referral. */
const NODE_CHANGES_MIN = 2;

interface Read {
  readonly f: string;
  readonly key?: string | undefined;
  readonly value?: Json | undefined;
}

/** What was observed of one read. */
interface Servers {
  /** The nodes that have answered it. */
  readonly nodes: Set<NodeId>;
  last: NodeId | undefined;
  /** How often `last` has changed since the last referral. */
  changeCount: number;
  /** Whether several nodes have served it side by side. */
  isShared: boolean;
}

export class ReadRouting {
  readonly #servers = new Map<string, Servers>();
  /** The nodes that have answered any read during the observation. */
  readonly #served = new Set<NodeId>();
  /** The nodes that have referred a read at any time. */
  readonly #referrers = new Set<NodeId>();
  /** By node: the reads that it was referring when the faults began. */
  readonly #referredAtFirst = new Map<NodeId, Set<string>>();
  #haveFaultsBegun = false;
  #isObserving = true;

  /** A fault that the system defines may move data on purpose. Then only what was seen of each read before it counts. */
  faultBegan(kind: string): void {
    this.#haveFaultsBegun = true;
    if (isFaultlinesKind(kind)) return;
    this.#isObserving = false;
    this.#served.clear();
  }

  loadEnded(): void {
    this.#isObserving = false;
  }

  servedRead(node: NodeId, read: Read): void {
    if (!this.#isObserving) return;
    this.#served.add(node);
    if (!this.#haveFaultsBegun) this.#referredAtFirst.get(node)?.delete(readRequestKey(read));
    const servers = getOrInsert(this.#servers, readRequestKey(read), () => ({
      nodes: new Set<NodeId>(),
      last: node,
      changeCount: 0,
      isShared: false,
    }));
    if (servers.last !== undefined && servers.last !== node) servers.changeCount += 1;
    servers.nodes.add(node);
    servers.last = node;
    servers.isShared ||= servers.changeCount >= NODE_CHANGES_MIN;
  }

  referredRead(node: NodeId, read: Read): void {
    this.#referrers.add(node);
    if (this.#haveFaultsBegun) {
      this.#isObserving = false;
      return;
    }
    getOrInsert(this.#referredAtFirst, node, () => new Set()).add(readRequestKey(read));
    const servers = this.#servers.get(readRequestKey(read));
    if (servers === undefined) return;
    servers.last = undefined;
    servers.changeCount = 0;
  }

  /** Whether the node must itself answer a final read, which `answerers` have answered. `nodeCount` nodes were asked. */
  mustServe(node: NodeId, read: Read, answerers: readonly NodeId[], nodeCount: number): boolean {
    const all = [node, ...answerers];
    // An answerer that did not serve this read before may have taken the node's place.
    if (all.some((each) => (this.#referredAtFirst.get(each)?.size ?? 0) > 0)) return false;
    const servers = this.#servers.get(readRequestKey(read));
    if (servers?.isShared === true && all.every((each) => servers.nodes.has(each))) return true;
    // The load may never have made this read. Then the node stands out only if all others serve every read.
    const isOnlyReferrer = all.length === nodeCount && !answerers.some((each) => this.#referrers.has(each));
    return answerers.length > 1 && isOnlyReferrer && all.every((each) => this.#served.has(each));
  }
}

/** A transaction has its keys in its value. */
function readRequestKey({ f, key, value }: Read): string {
  return `${f} ${key ?? JSON.stringify(value)}`;
}
