/**
 * A client program that hangs looks like nodes that do not answer. The proxies tell the two apart: a program that waits for a node has sent
 * it something. This cannot see a program whose connections pass no proxy, or whose driver keeps sending heartbeats.
 */
import type { Cluster } from '../../cluster/index.ts';
import { type Finding, getOrInsert, type Ms, type NodeId, type Plan } from '../../core/index.ts';

type Traffic = Pick<Cluster, 'clock' | 'wasAskedSince'>;

/** `unanswered`: the program has asked the node, or may have. `unsent`: it has not. */
type Ending = 'answered' | 'unanswered' | 'unsent';

interface Attempt {
  readonly node: NodeId;
  readonly f: string;
  readonly ending: Ending;
}

export class UnsentRequests {
  readonly #cluster: Traffic;
  readonly #nodes: readonly NodeId[];
  /** How long a program must have left a node alone. A driver may pause between its own retries. */
  readonly #quietMs: Ms;
  /** By node and operation: the last attempt, with its place among all that have ended. */
  readonly #last = new Map<NodeId, Map<string, Attempt & { readonly order: number }>>();
  #endedCount = 0;
  /** When the last request was made that has succeeded. */
  #succeededFromMs: Ms | undefined;
  #hasSparedMajority = false;

  constructor({ system, phases, load }: Plan, cluster: Traffic) {
    this.#cluster = cluster;
    this.#nodes = system.nodes;
    const boundsMs = [phases.finalReadsMs, phases.convergenceMs, phases.coreMs].filter((ms) => ms > 0);
    this.#quietMs = Math.max(load.attemptTimeoutMs, Math.min(...boundsMs) / 2);
  }

  /** `fromMs`: when the program got the request. */
  answered(node: NodeId, f: string, isOk: boolean, fromMs: Ms): void {
    if (isOk) this.#succeededFromMs = fromMs;
    this.#note({ node, f, ending: 'answered' });
  }

  abandoned(node: NodeId, f: string, fromMs: Ms): void {
    const sinceMs = Math.min(fromMs, this.#cluster.clock.now() - this.#quietMs);
    const isUnsent = this.#passesProxies() && this.#cluster.wasAskedSince?.(node, sinceMs) === false;
    this.#note({ node, f, ending: isUnsent ? 'unsent' : 'unanswered' });
  }

  /** To be called when these nodes have not served in the majority phase. The program may come back to life after the heal. */
  majorityFailed(nodes: readonly NodeId[]): void {
    this.#hasSparedMajority = this.#hasSpared(nodes);
  }

  /** Whether this finding of liveness rests on requests that the program never sent. */
  explains({ rule, node, evidence }: Finding): boolean {
    const nodes = node === undefined ? this.#nodes : [node];
    if (rule === 'no-answer') return this.#hasSpared(nodes);
    if (rule === 'no-recovery') return this.#hasSpared(nodes, String(evidence?.['operation']));
    return rule === 'core-stuck' && evidence?.['waitedFor'] !== 'agreement' && this.#hasSparedMajority;
  }

  /** Whether the last attempt at these nodes was not sent, and the program waits for none of them. */
  #hasSpared(nodes: readonly NodeId[], f?: string): boolean {
    const lastOfEach = nodes.flatMap((node) => {
      const attempts = [...(this.#last.get(node)?.values() ?? [])].filter((attempt) => f === undefined || attempt.f === f);
      return attempts.sort((a, b) => a.order - b.order).slice(-1);
    });
    const last = lastOfEach.sort((a, b) => a.order - b.order).at(-1);
    return last?.ending === 'unsent' && lastOfEach.every(({ ending }) => ending !== 'unanswered');
  }

  /** Silence on the proxies proves something only if they have carried the last success. */
  #passesProxies(): boolean {
    const fromMs = this.#succeededFromMs;
    return fromMs !== undefined && this.#nodes.some((node) => this.#cluster.wasAskedSince?.(node, fromMs) === true);
  }

  #note(attempt: Attempt): void {
    this.#endedCount += 1;
    getOrInsert(this.#last, attempt.node, () => new Map()).set(attempt.f, { ...attempt, order: this.#endedCount });
  }
}
