import type { EnvTimer, NodeId, RequestId } from '../../src/runtime/index.ts';
import { MAX_PENDING_READS } from './config.ts';
import type { Message } from './messages.ts';
import type { RaftState } from './state.ts';

/** A client's read on this node. */
interface LocalRead {
  readonly request: RequestId;
  readonly key: string;
  readonly id: string;
  readonly timer: EnvTimer;
  /** Known once the leader has confirmed it. */
  readIndex: number | undefined;
  /** The index is the client's, and no leader has confirmed it. The trace has only linearizable reads. */
  readonly isOfSession?: true;
}

/** A request for a read index that waits on the leader. It comes from this node or from a follower. */
interface IndexWait {
  readonly answer: (readIndex: number | null) => void;
  /** The commit index at the time of the request. */
  readonly readIndex: number;
  /** Confirmed once a majority has answered this round. */
  readonly round: number;
}

/** Callbacks for the result of a read. */
export interface ReadAnswers {
  value(request: RequestId, key: string): void;
  failed(request: RequestId, error: 'no-leader' | 'temporarily-unavailable'): void;
}

/**
 * Linearizable reads on every node with ReadIndex (thesis 6.4). The leader notes its commit index, and proves by a round of messages that
 * it still leads. The node that received the read answers once it has applied the log up to that index. Each request has its own id, so
 * that a late reply never confirms another read (etcd#20418).
 */
export class Reads {
  readonly #state: RaftState;
  readonly #answers: ReadAnswers;
  readonly #startRound: () => number;
  readonly #hasLease: () => boolean;
  readonly #local = new Map<string, LocalRead>();
  /** Requests from before the first commit of this term: until then the leader does not know the commit index. */
  #early: ((readIndex: number | null) => void)[] = [];
  /** Requests that wait for the next round. */
  #next: { readonly readIndex: number; readonly answer: (readIndex: number | null) => void }[] = [];
  #confirming: IndexWait[] = [];
  #count = 0;

  constructor(state: RaftState, leader: { startRound(): number; hasLease(): boolean }, answers: ReadAnswers) {
    this.#state = state;
    this.#startRound = () => leader.startRound();
    this.#hasLease = () => leader.hasLease();
    this.#answers = answers;
  }

  read(request: RequestId, key: string): void {
    const { env, rules, leader, role, config } = this.#state;
    if (!rules.asksForReadIndex(role === 'leader')) return this.#serve({ request, key, id: '', readIndex: undefined });
    if (this.#local.size >= MAX_PENDING_READS) return this.#answers.failed(request, 'temporarily-unavailable');
    if (role !== 'leader' && leader === null) return this.#answers.failed(request, 'no-leader');
    this.#count += 1;
    const id = rules.readId(env.node, env.boot, this.#count);
    env.trace('read-begin', { term: this.#state.term, id });
    const timer = env.timer(config.electionTimeoutMs[1], () => this.#giveUp(id));
    this.#local.set(id, { request, key, id, timer, readIndex: undefined });
    if (role === 'leader') this.#askForIndex((readIndex) => this.#onIndex(id, readIndex));
    else if (leader !== null) this.#state.send(leader, { type: 'read-index', term: this.#state.term, id });
  }

  /** A sequentially consistent read (thesis 6.4): it may be stale, but not older than the last index that its client has seen. */
  readAfter(request: RequestId, key: string, index: number): void {
    const { env, appliedIndex, config } = this.#state;
    if (index <= appliedIndex) return this.#answers.value(request, key);
    if (this.#local.size >= MAX_PENDING_READS) return this.#answers.failed(request, 'temporarily-unavailable');
    this.#count += 1;
    const id = `session:${this.#count}`;
    const timer = env.timer(config.electionTimeoutMs[1], () => this.#giveUp(id));
    this.#local.set(id, { request, key, id, timer, readIndex: index, isOfSession: true });
  }

  cancelled(request: RequestId): void {
    for (const read of this.#local.values()) if (read.request === request) this.#forget(read);
  }

  /** Handles a follower's request for a read index. */
  onReadIndex(from: NodeId, message: Extract<Message, { type: 'read-index' }>): void {
    const { term } = this.#state;
    const answer = (readIndex: number | null) => this.#state.send(from, { type: 'read-index-reply', term, id: message.id, readIndex });
    if (this.#state.role !== 'leader' || message.term !== term) answer(null);
    else this.#askForIndex(answer);
  }

  onReadIndexReply(message: Extract<Message, { type: 'read-index-reply' }>): void {
    this.#onIndex(message.id, message.readIndex);
  }

  /** Called when the leader's commit index has advanced. Reads that came too early in the term can now continue. */
  onCommit(): void {
    if (this.#early.length === 0 || !this.#knowsCommitIndex()) return;
    const early = this.#early;
    this.#early = [];
    for (const answer of early) this.#askForIndex(answer);
  }

  onApplied(): void {
    const { rules, appliedIndex } = this.#state;
    for (const read of this.#local.values())
      if (read.readIndex !== undefined && rules.mayAnswer(read.readIndex, appliedIndex)) this.#serve(read);
  }

  onConfirmed(round: number): void {
    const confirmed = this.#confirming.filter((wait) => wait.round <= round);
    this.#confirming = this.#confirming.filter((wait) => wait.round > round);
    for (const wait of confirmed) wait.answer(wait.readIndex);
    this.#beginRound();
  }

  /** Called when this node stops leading: the waiting requests can no longer be confirmed. */
  onStepDown(): void {
    const answers = [...this.#early, ...this.#next.map((wait) => wait.answer), ...this.#confirming.map((wait) => wait.answer)];
    this.#early = [];
    this.#next = [];
    this.#confirming = [];
    for (const answer of answers) answer(null);
  }

  #askForIndex(answer: (readIndex: number | null) => void): void {
    if (!this.#knowsCommitIndex()) {
      this.#early.push(answer);
      return;
    }
    if (this.#hasLease()) return answer(this.#state.commitIndex);
    this.#next.push({ readIndex: this.#state.commitIndex, answer });
    this.#beginRound();
  }

  /** Starts a round unless one is in progress. Reads that arrive during a round share the next one. */
  #beginRound(): void {
    if (this.#confirming.length > 0 || this.#next.length === 0) return;
    const waits = this.#next;
    this.#next = [];
    // The only voter needs no answers, so it confirms its reads at once.
    const round = this.#state.isAlone() ? 0 : this.#startRound();
    this.#confirming = waits.map(({ readIndex, answer }) => ({ readIndex, answer, round }));
    if (round === 0) this.onConfirmed(0);
  }

  #knowsCommitIndex(): boolean {
    const { log, commitIndex, term, rules } = this.#state;
    return rules.knowsCommitIndex(log.termAt(commitIndex), term);
  }

  #onIndex(id: string, readIndex: number | null): void {
    const read = this.#local.get(id);
    if (read === undefined || read.readIndex !== undefined) return;
    if (readIndex === null) {
      this.#forget(read);
      this.#answers.failed(read.request, 'no-leader');
      return;
    }
    read.readIndex = readIndex;
    if (this.#state.rules.mayAnswer(readIndex, this.#state.appliedIndex)) this.#serve(read);
  }

  #serve(read: Pick<LocalRead, 'request' | 'key' | 'id' | 'readIndex'>): void {
    const { env, term, role, appliedIndex } = this.#state;
    const known = this.#local.get(read.id);
    if (known !== undefined) this.#forget(known);
    const { key, readIndex = null, id } = read;
    if (known?.isOfSession !== true) env.trace('read', { term, role, key, readIndex, appliedIndex, id: id === '' ? null : id });
    this.#answers.value(read.request, read.key);
  }

  #giveUp(id: string): void {
    const read = this.#local.get(id);
    if (read === undefined) return;
    this.#forget(read);
    this.#answers.failed(read.request, 'temporarily-unavailable');
  }

  #forget(read: LocalRead): void {
    this.#state.env.cancel(read.timer);
    this.#local.delete(read.id);
  }
}
