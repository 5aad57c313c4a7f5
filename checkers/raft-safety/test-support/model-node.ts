import type { NodeId } from '../../../src/core/index.ts';
import type { DurableRecord } from '../trace.ts';
import type { ModelMessage, ModelRules } from './model-rules.ts';
import { entry, type Found, type ScenarioEntry, type ScenarioNode } from './scenario.ts';

type Sent = ModelMessage extends infer M ? (M extends ModelMessage ? Omit<M, 'from' | 'to'> : never) : never;

/** One write to the model's write-ahead log. It survives a crash as a whole or not at all. */
interface Written {
  readonly records: readonly DurableRecord[];
  readonly entries: readonly ScenarioEntry[];
  /** What the file contains if this write replaced it. */
  readonly rewritten?: Found;
}

/** A small correct Raft whose disk syncs on command. The checker must never report a violation in its trace. */
export class ModelNode {
  readonly name: NodeId;
  readonly #node: ScenarioNode;
  readonly #peers: readonly ScenarioNode[];
  readonly #rules: ModelRules;
  readonly #post: (message: ModelMessage) => void;
  readonly #file: Written[] = [];
  #durableCount = 0;
  #waiting: (() => void)[] = [];
  #votes: NodeId[] = [];
  #next = new Map<NodeId, number>();
  #match = new Map<NodeId, number>();
  #applied = new Set<string>();

  constructor(node: ScenarioNode, all: readonly ScenarioNode[], rules: ModelRules, post: (message: ModelMessage) => void) {
    this.name = node.name;
    this.#node = node;
    this.#peers = all.filter((other) => other !== node);
    this.#rules = rules;
    this.#post = post;
  }

  /** Restarts after a crash with the durable records and this share of the rest, which is synced before `boot` if `syncsFirst`. */
  start(survivingShare: number, syncsFirst: boolean): void {
    this.#file.splice(this.#durableCount + Math.floor((this.#file.length - this.#durableCount) * survivingShare));
    this.#waiting = [];
    this.#node.beginBoot();
    if (syncsFirst) {
      this.#durableCount = this.#file.length;
      this.#node.persist();
    }
    this.#node.recover(this.#replay());
    this.#takeSnapshotState();
  }

  /** Makes a snapshot of what is applied, and drops the log before it once the snapshot is durable. */
  compact(): void {
    const node = this.#node;
    const index = this.#rules.snapshotsAreApplied ? node.appliedIndex : node.log.length;
    if (index <= node.snapshotIndex) return;
    this.#rewrite(index);
    this.#waiting.push(() => {
      if (index > node.snapshotIndex) node.dropUpTo(index);
    });
  }

  /** Makes everything written durable. */
  sync(): void {
    this.#node.persist(...this.#file.slice(this.#durableCount).flatMap(({ records }) => records));
    this.#durableCount = this.#file.length;
    const ready = this.#waiting;
    this.#waiting = [];
    for (const run of ready) run();
  }

  timeOut(): void {
    const node = this.#node;
    if (node.role === 'leader') return node.become('follower');
    this.#enterTerm(node.term + 1, this.name);
    node.become('candidate');
    this.#votes = [];
    this.#whenDurable(this.#rules.voteDurable, () => {
      if (node.role !== 'candidate') return;
      this.#votes = [this.name];
      for (const peer of this.#peers)
        this.#send(peer, { type: 'vote', term: node.term, lastIndex: node.log.length, lastTerm: node.log.at(-1)?.term ?? 0 });
      this.#countVotes();
    });
  }

  propose(command: string, batchSize: number): void {
    const node = this.#node;
    if (node.role !== 'leader') return;
    const added = entry(node.log.at(-1), node.term, command);
    node.append(added);
    this.#write({ kind: 'entries', firstIndex: node.log.length, terms: [added.term], hashes: [added.hash] }, [added]);
    const index = node.log.length;
    this.#whenDurable(this.#rules.entriesDurable, () => {
      if (node.role !== 'leader') return;
      this.#match.set(this.name, Math.max(this.#match.get(this.name) ?? 0, index));
      this.#advance();
    });
    this.replicate(batchSize);
  }

  /** As leader: sends each node the next entries of the log, up to `batchSize`; none until it is known where the logs agree. */
  replicate(batchSize: number): void {
    const node = this.#node;
    if (node.role !== 'leader') return;
    for (const peer of this.#peers) {
      const previousIndex = (this.#next.get(peer.name) ?? 1) - 1;
      if (previousIndex < node.snapshotIndex) {
        this.#send(peer, { type: 'snapshot', term: node.term, covered: node.log.slice(0, node.snapshotIndex) });
        continue;
      }
      const entries = node.log.slice(previousIndex, previousIndex + (this.#match.has(peer.name) ? batchSize : 0));
      const previousTerm = node.log[previousIndex - 1]?.term ?? 0;
      this.#send(peer, { type: 'append', term: node.term, previousIndex, previousTerm, entries, commitIndex: node.commitIndex });
    }
  }

  read(): void {
    this.#node.read(this.#node.appliedIndex);
  }

  receive(message: ModelMessage): void {
    const node = this.#node;
    if (message.term > node.term) {
      this.#enterTerm(message.term, null);
      node.become('follower');
    }
    const from = this.#peers.find(({ name }) => name === message.from);
    if (from === undefined) return;
    if (message.type === 'vote') this.#onVote(from, message);
    else if (message.type === 'append') this.#onAppend(from, message);
    else if (message.type === 'snapshot') this.#onSnapshot(from, message);
    else if (message.term !== node.term) return;
    else if (message.type === 'vote-reply' && message.granted && node.role === 'candidate') {
      if (!this.#rules.countsVotersOnce || !this.#votes.includes(message.from)) this.#votes.push(message.from);
      this.#countVotes();
    } else if ((message.type === 'append-reply' || message.type === 'snapshot-reply') && node.role === 'leader') this.#onReply(message);
  }

  #onVote(from: ScenarioNode, message: Extract<ModelMessage, { type: 'vote' }>): void {
    const node = this.#node;
    const lastTerm = node.log.at(-1)?.term ?? 0;
    const isCurrent = message.lastTerm > lastTerm || (message.lastTerm === lastTerm && message.lastIndex >= node.log.length);
    if (
      message.term !== node.term ||
      (node.votedFor !== null && node.votedFor !== message.from) ||
      (this.#rules.comparesLogs && !isCurrent)
    )
      return;
    if (node.votedFor === null) {
      node.votedFor = message.from;
      this.#write({ kind: 'vote', term: node.term, votedFor: message.from });
    }
    this.#whenDurable(this.#rules.voteDurable, () => this.#send(from, { type: 'vote-reply', term: node.term, granted: true }));
  }

  #onAppend(from: ScenarioNode, message: Extract<ModelMessage, { type: 'append' }>): void {
    const node = this.#node;
    if (message.term !== node.term || node.role === 'leader') return;
    node.become('follower');
    const { previousIndex, entries } = message;
    if (previousIndex > node.log.length || (node.log[previousIndex - 1]?.term ?? 0) !== message.previousTerm)
      return this.#send(from, { type: 'append-reply', term: node.term, success: false, matchIndex: 0 });
    const isConflict = (old: ScenarioEntry, i: number) =>
      i < previousIndex + entries.length && old.term !== entries[i - previousIndex]?.term;
    const conflict = node.log.findIndex((old, i) => i >= previousIndex && (!this.#rules.removesConflictsOnly || isConflict(old, i)));
    if (conflict !== -1) {
      node.truncate(conflict + 1);
      this.#write({ kind: 'truncate', fromIndex: conflict + 1 });
    }
    const missing = entries.slice(Math.max(0, node.log.length - previousIndex));
    const firstIndex = node.log.length + 1;
    if (missing.length > 0) {
      node.append(...missing);
      this.#write(
        { kind: 'entries', firstIndex, terms: missing.map(({ term }) => term), hashes: missing.map(({ hash }) => hash) },
        missing,
      );
    }
    const matchIndex = previousIndex + entries.length;
    this.#whenDurable(this.#rules.entriesDurable, () =>
      this.#send(from, { type: 'append-reply', term: node.term, success: true, matchIndex }),
    );
    const commit = Math.min(message.commitIndex, this.#rules.bindsCommitToLog ? matchIndex : node.log.length);
    if (commit > node.commitIndex) node.commitFrom(from, commit, (command) => this.#takesEffect(command));
  }

  #onSnapshot(from: ScenarioNode, { term, covered }: Extract<ModelMessage, { type: 'snapshot' }>): void {
    const node = this.#node;
    if (term !== node.term || node.role === 'leader') return;
    node.become('follower');
    const matchIndex = covered.length;
    if (matchIndex > node.commitIndex || !this.#rules.installsOnlyNewer) {
      node.install(from, covered);
      this.#takeSnapshotState();
      this.#rewrite(matchIndex);
    }
    this.#whenDurable(this.#rules.entriesDurable, () => this.#send(from, { type: 'snapshot-reply', term, success: true, matchIndex }));
  }

  #onReply({ from, success, matchIndex }: Extract<ModelMessage, { success: boolean }>): void {
    if (!success) {
      this.#next.set(from, Math.max((this.#match.get(from) ?? 0) + 1, (this.#next.get(from) ?? 1) - 1));
      return;
    }
    this.#match.set(from, Math.max(this.#match.get(from) ?? 0, matchIndex));
    this.#next.set(from, Math.max(this.#next.get(from) ?? 1, matchIndex + 1));
    this.#advance();
  }

  #advance(): void {
    const node = this.#node;
    const held = [node, ...this.#peers].map(({ name }) => this.#match.get(name) ?? 0).sort((a, b) => b - a);
    const index = held[Math.floor(held.length / 2)] ?? 0;
    if (index <= node.commitIndex || (this.#rules.countsOwnTermOnly && node.log[index - 1]?.term !== node.term)) return;
    const matches = Object.fromEntries([node, ...this.#peers].map(({ name }) => [name, this.#match.get(name) ?? 0]));
    node.commitCounting(index, matches, (command) => this.#takesEffect(command));
  }

  #countVotes(): void {
    const node = this.#node;
    if (node.role !== 'candidate' || this.#votes.length * 2 <= this.#peers.length + 1) return;
    node.leadBy(this.#votes);
    this.#next = new Map(this.#peers.map(({ name }) => [name, node.log.length + 1]));
    this.#match = new Map();
    this.propose('noop', 1);
  }

  #takesEffect(command: string): boolean {
    if (command === 'noop') return false;
    const isNew = !this.#rules.knowsDuplicates || !this.#applied.has(command);
    this.#applied.add(command);
    return isNew;
  }

  #enterTerm(term: number, votedFor: NodeId | null): void {
    this.#node.enterTerm(term, votedFor);
    this.#write({ kind: 'vote', term, votedFor });
  }

  #write(record: DurableRecord, entries: readonly ScenarioEntry[] = []): void {
    this.#file.push({ records: [record], entries });
  }

  /** Replaces the file by a snapshot up to this index and all that follows it. */
  #rewrite(snapshotIndex: number): void {
    const { log, term, votedFor } = this.#node;
    this.#file.push({
      records: this.#node.rewritten(snapshotIndex),
      entries: [],
      rewritten: { log: [...log], term, votedFor, snapshotIndex },
    });
  }

  /** A snapshot contains which requests had an effect. */
  #takeSnapshotState(): void {
    const { log, snapshotIndex } = this.#node;
    this.#applied = new Set(log.slice(0, this.#rules.snapshotsHaveSessions ? snapshotIndex : 0).map(({ command }) => command));
  }

  #replay(): Found {
    let log: ScenarioEntry[] = [];
    let vote: Pick<Found, 'term' | 'votedFor'> = { term: 0, votedFor: null };
    let snapshotIndex = 0;
    for (const { records, entries, rewritten } of this.#file) {
      const [record] = records;
      if (rewritten !== undefined) {
        log = [...rewritten.log];
        vote = rewritten;
        snapshotIndex = rewritten.snapshotIndex ?? 0;
      } else if (record?.kind === 'vote') vote = record;
      else if (record?.kind === 'truncate') log.splice(record.fromIndex - 1);
      else log.push(...entries);
    }
    return { log, term: vote.term, votedFor: vote.votedFor, snapshotIndex };
  }

  /**
   * Runs the callback at the next sync if the term is still the same; that sync also makes recovered data durable. If the rule is broken,
   * runs it at once.
   */
  #whenDurable(isKept: boolean, run: () => void): void {
    const { term } = this.#node;
    if (isKept) this.#waiting.push(() => (this.#node.term === term ? run() : undefined));
    else run();
  }

  #send(to: ScenarioNode, message: Sent): void {
    const node = this.#node;
    if (message.type === 'append') {
      const { term, previousIndex, previousTerm, commitIndex, entries } = message;
      node.send(to, { type: 'append', term, previousIndex, previousTerm, commitIndex, count: entries.length, round: 0 });
    } else if (message.type === 'append-reply') node.send(to, { ...message, round: 0 });
    else if (message.type === 'snapshot') node.send(to, { type: 'snapshot', term: message.term });
    else node.send(to, message);
    this.#post({ ...message, from: this.name, to: to.name } as ModelMessage);
  }
}
