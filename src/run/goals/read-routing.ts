/**
 * Learns from the load whether followers serve reads. If only a leader does, or only the owners of a
 * shard, `not-leader` is a correct answer to a final read. Otherwise the node has not recovered.
 *
 * The first fault may come before each node was asked. So the observation goes on until a node refers
 * a read after that fault.
 */
import { type ClientEvent, getOrInsert, type NodeId } from '../../core/index.ts';

/** A failover explains why the answers to a read change their node once without a referral. */
const NODE_CHANGES_MIN = 2;

type Read = Pick<ClientEvent, 'f' | 'key' | 'value'>;

export class ReadRouting {
  readonly #served = new Set<NodeId>();
  /** By node: the reads that it has referred before the faults, and has not answered since. */
  readonly #referred = new Map<NodeId, Set<string>>();
  /** By read: its last answer's node, and how often that has changed since its last referral. */
  readonly #lastAnswers = new Map<string, { readonly node: NodeId; readonly changeCount: number }>();
  /** The kinds of reads that several nodes have served side by side. */
  readonly #sharedKinds = new Set<string>();
  #isObserving = true;

  servedWrite(node: NodeId): void {
    if (this.#isObserving) this.#served.add(node);
  }

  servedRead(node: NodeId, read: Read): void {
    if (!this.#isObserving) return;
    this.#served.add(node);
    this.#referred.get(node)?.delete(idOf(read));
    if (this.#sharedKinds.has(read.f)) return;
    const last = this.#lastAnswers.get(idOf(read));
    if (last?.node === node) return;
    const changeCount = last === undefined ? 0 : last.changeCount + 1;
    this.#lastAnswers.set(idOf(read), { node, changeCount });
    if (changeCount >= NODE_CHANGES_MIN) this.#sharedKinds.add(read.f);
  }

  referredRead(node: NodeId, read: Read, haveFaultsBegun: boolean): void {
    if (haveFaultsBegun) {
      this.#isObserving = false;
      return;
    }
    getOrInsert(this.#referred, node, () => new Set()).add(idOf(read));
    this.#lastAnswers.delete(idOf(read));
  }

  /** Whether the node must itself answer a final read of the kind `f`, which `answerers` have answered. */
  mustServe(node: NodeId, f: string, answerers: readonly NodeId[]): boolean {
    const hasSuccessor = answerers.some((answerer) => !this.#usedToServe(answerer));
    const doFollowersServe = answerers.length > 1 || this.#sharedKinds.has(f);
    return this.#usedToServe(node) && doFollowersServe && !hasSuccessor;
  }

  #usedToServe(node: NodeId): boolean {
    return this.#served.has(node) && (this.#referred.get(node)?.size ?? 0) === 0;
  }
}

/** A transaction has its keys in its value. */
function idOf({ f, key, value }: Read): string {
  return `${f} ${key ?? JSON.stringify(value)}`;
}
