import { always, type EnvTimer, type JsonObject, type NodeId } from '../../src/runtime/index.ts';
import type { Command } from '../../src/state-machine/index.ts';
import { LEASE_SHARE } from './config.ts';
import type { LogEntry } from './log.ts';
import { allOf, isMajority, isVoter } from './members.ts';
import type { AppendReply, SnapshotReply } from './messages.ts';
import { Peer } from './peer.ts';
import type { RaftState } from './state.ts';
import type { Snapshot } from './storage.ts';

const noEntries: readonly never[] = [];
/** A peer that lacks more entries than this needs many round trips before it can help to commit a new one. */
const FAR_BEHIND_ENTRIES = 1000;

/** Callbacks for the progress of a leader. */
export interface LeaderListener {
  /** Called with every heartbeat. */
  beat(): void;
  /** The node still leads, because the peer that should replace it did not. */
  transferFailed(): void;
  /** Reads a part of this node's snapshot; undefined if there is a newer one. */
  readSnapshot(snapshot: Snapshot, part: number, done: (bytes: Uint8Array | undefined) => void): void;
  /** The leader may commit up to this index. */
  committed(index: number, matches: Readonly<Record<NodeId, number>>): void;
  /** A majority has answered this round. This proves that the node was the leader when the round began. */
  confirmed(round: number): void;
}

/** A leader's side of replication: sends entries and heartbeats, counts acknowledgements, and steps down if a majority is silent. */
export class Leader {
  readonly #state: RaftState;
  readonly #listener: LeaderListener;
  readonly #peers = new Map<NodeId, Peer>();
  /** The round in which each removed peer left. It may return without its log, so its replies up to that round say nothing any more. */
  readonly #leftInRound = new Map<NodeId, number>();
  #heartbeat: EnvTimer | undefined;
  #round = 0;
  /** When the rounds began that a majority has not answered yet; the first is `#confirmedRound` + 1. */
  #roundsBeganAt: number[] = [];
  #confirmedRound = 0;
  /** When the newest round began that a majority has answered. Since then nobody else can have been elected. */
  #confirmedAt = Number.NEGATIVE_INFINITY;
  #hasAskedForElection = false;
  #durableIndex = 0;
  /** The peer that shall replace this leader. */
  #successor: NodeId | undefined;
  #timeout: EnvTimer | undefined;

  constructor(state: RaftState, listener: LeaderListener) {
    this.#state = state;
    this.#listener = listener;
  }

  /** Begins with an entry of the new term, which makes earlier entries committable. */
  start(): void {
    const { log, env } = this.#state;
    always(env, 'a new leader knows nothing about the logs of others', this.#peers.size === 0);
    this.#round = 0;
    this.#roundsBeganAt = [];
    this.#confirmedRound = 0;
    this.#confirmedAt = Number.NEGATIVE_INFINITY;
    this.#hasAskedForElection = false;
    this.#durableIndex = 0;
    this.replicateTo(allOf(log.members));
    const { voters, formerVoters, learners } = log.members;
    const isServed = (node: NodeId): boolean => !env.peers.includes(node) || this.#peers.has(node);
    always(env, 'a new leader replicates to every member', [...voters, ...(formerVoters ?? []), ...learners].every(isServed));
    this.propose({ kind: 'noop' });
    this.#beat();
  }

  /** Replicates to these nodes from now on. Others get the latest entries and the commit index once more, so that they know of their removal. */
  replicateTo(nodes: readonly NodeId[]): void {
    const { env, log } = this.#state;
    for (const node of env.peers) {
      const peer = this.#peers.get(node);
      if (peer === undefined && nodes.includes(node)) this.#peers.set(node, new Peer(log.lastIndex + 1, env.now()));
      if (peer === undefined || nodes.includes(node)) continue;
      if (!this.#sendEntries(node, peer)) this.#sendHeartbeat(node, peer);
      this.#peers.delete(node);
      this.#leftInRound.set(node, this.#round);
    }
    // A round may have waited only for peers that have left.
    this.#confirm();
  }

  /** The peer's log is known to match up to this index. */
  matchIndexOf(peer: NodeId): number {
    return this.#peers.get(peer)?.matchIndex ?? 0;
  }

  /** The peers that need a snapshot, or more than `FAR_BEHIND_ENTRIES` entries that were not sent yet. */
  peersFarBehind(): NodeId[] {
    const { log } = this.#state;
    const limit = Math.max(log.base.index, log.lastIndex - FAR_BEHIND_ENTRIES);
    return [...this.#peers].filter(([, peer]) => peer.nextIndex <= limit).map(([node]) => node);
  }

  /** Whether the peer has answered within the longest election timeout. */
  hearsFrom(peer: NodeId): boolean {
    const { env, config } = this.#state;
    return env.now() - (this.#peers.get(peer)?.heardAt ?? Number.NEGATIVE_INFINITY) <= config.electionTimeoutMs[1];
  }

  stop(): void {
    if (this.#heartbeat !== undefined) this.#state.env.cancel(this.#heartbeat);
    this.#heartbeat = undefined;
    this.#peers.clear();
    this.#leftInRound.clear();
    this.#endTransfer();
  }

  /** The peer that shall replace this leader. Until it has, the leader takes no writes. */
  get successor(): NodeId | undefined {
    return this.#successor;
  }

  /**
   * Makes `to`, or the peer that has most of the log, the next leader (thesis 3.10). It gets the rest of the log first, so it can win the
   * election that it then begins at once. Returns undefined if there is no such peer.
   */
  transfer(to: NodeId | undefined): NodeId | undefined {
    const { env, config, members } = this.#state;
    const voters = [...this.#peers].filter(([peer]) => isVoter(members, peer));
    const recent = voters.filter(([, { heardAt }]) => env.now() - heardAt <= 2 * config.heartbeatMs);
    const [best] = recent.sort(([, a], [, b]) => b.matchIndex - a.matchIndex);
    const successor = to ?? best?.[0];
    if (config.protocolVersion === 1 || successor === undefined || !voters.some(([peer]) => peer === successor)) return undefined;
    this.#endTransfer();
    this.#successor = successor;
    this.#timeout = env.timer(config.electionTimeoutMs[0], () => {
      this.#endTransfer();
      this.#listener.transferFailed();
    });
    this.#handOver();
    return successor;
  }

  /**
   * Whether no other node can lead now: a majority has heard from this leader so recently that it protects it (thesis 6.4.1). A leader that has
   * asked for an election gives this up for the rest of its term, because that message may arrive at any time.
   */
  hasLease(): boolean {
    return this.#leaseMs() > 0;
  }

  /** How long the lease lasts from now on; 0 or less: there is none. */
  #leaseMs(): number {
    const { env, config, rules } = this.#state;
    if (!config.leaseReads || (this.#hasAskedForElection && !rules.leaseOutlastsTransfer)) return 0;
    return this.#confirmedAt + LEASE_SHARE * config.electionTimeoutMs[0] - env.now();
  }

  #traceLease(): void {
    const { env, term, config } = this.#state;
    if (config.leaseReads) env.trace('lease', { term, leaseMs: Math.max(0, this.#leaseMs()) });
  }

  /** What this leader knows of each peer, for its status. */
  peers(): JsonObject {
    const now = this.#state.env.now();
    const peers = [...this.#peers].map(([peer, { matchIndex, heardAt, timeouts }]) => [
      peer,
      { matchIndex, heardAgoMs: Math.round(now - heardAt), timeouts },
    ]);
    return Object.fromEntries(peers);
  }

  /** Asks the successor to take over, once every entry is committed and it has all of them. */
  #handOver(): void {
    const { log, commitIndex, term } = this.#state;
    const peer = this.#successor === undefined ? undefined : this.#peers.get(this.#successor);
    if (this.#successor === undefined || peer?.matchIndex !== log.lastIndex || commitIndex !== log.lastIndex) return;
    this.#hasAskedForElection = true;
    this.#traceLease();
    this.#state.send(this.#successor, { type: 'timeout-now', term });
  }

  #endTransfer(): void {
    if (this.#timeout !== undefined) this.#state.env.cancel(this.#timeout);
    this.#timeout = undefined;
    this.#successor = undefined;
  }

  /** Appends a command to the log and returns its index. A peer with unanswered entries gets the command later, in a batch. */
  propose(command: Command): number {
    const { log, term, env, storage } = this.#state;
    const entry = log.push(term, command, storage.lastWrite + 1);
    const index = log.lastIndex;
    env.trace('append', { term, role: 'leader', firstIndex: index, terms: [term], hashes: [entry.hash] });
    this.#state.reportMembers();
    const write = storage.write({ kind: 'entries', firstIndex: index, entries: [{ term, command }] }, [entry.hash]);
    if (this.#state.rules.ownEntriesDurableBeforeCommit) storage.whenDurable(write, () => this.#ownEntriesAreSafe(term));
    else env.timer(0, () => this.#ownEntriesAreSafe(term));
    for (const [node, peer] of this.#peers) this.#sendEntries(node, peer);
    return index;
  }

  /** Starts a round of messages and returns its number. Answers from a majority prove that the node still leads. */
  startRound(): number {
    this.#beginRound();
    for (const [node, peer] of this.#peers) this.#sendHeartbeat(node, peer);
    return this.#round;
  }

  onReply(from: NodeId, reply: AppendReply): void {
    const peer = this.#peers.get(from);
    if (peer === undefined || !this.#state.rules.isCurrentReply(reply.term, this.#state.term)) return;
    if (reply.round <= (this.#leftInRound.get(from) ?? -1)) return;
    peer.heard(this.#state.env.now());
    peer.round = Math.max(peer.round, Math.min(reply.round, this.#round));
    if (reply.success) this.#onSuccess(peer, reply);
    else this.#onRefusal(peer, reply);
    this.#sendEntries(from, peer);
    this.#confirm();
    if (this.#successor !== undefined) this.#handOver();
  }

  onSnapshotReply(from: NodeId, reply: SnapshotReply): void {
    const peer = this.#peers.get(from);
    if (peer === undefined || reply.term !== this.#state.term) return;
    // This reply has no round. It is from before a removal if the peer has got no part since.
    if (!peer.wasSentPart) return;
    peer.heard(this.#state.env.now());
    peer.answeredPart(reply.index, reply.nextPart);
    this.#state.snapshotAnsweredAt = peer.heardAt;
    if (reply.matchIndex > 0) this.#onSuccess(peer, reply);
    this.#sendEntries(from, peer);
  }

  #onSuccess(peer: Peer, { matchIndex }: Pick<AppendReply, 'matchIndex'>): void {
    const { log, config, statistics, env } = this.#state;
    // No peer can hold more of this leader's log than the leader, so such a reply is invalid.
    if (matchIndex > log.lastIndex) return;
    const known = peer.matchIndex;
    peer.matches(matchIndex, config.appendWindow, env.now());
    if (matchIndex <= known) return;
    statistics.entriesReplicated += matchIndex - known;
    this.#advanceCommit();
  }

  #onRefusal(peer: Peer, reply: AppendReply): void {
    if (!peer.isRefusedAt(reply.previousIndex)) return;
    const { log, rules } = this.#state;
    const { conflictTerm } = reply;
    peer.matchIndex = rules.matchIndexAfterRefusal(peer.matchIndex, reply.conflictIndex - 1);
    const sharedUpTo = conflictTerm === null ? 0 : log.lastIndexOfTermAtMost(conflictTerm);
    const hasTerm = conflictTerm !== null && log.termAt(sharedUpTo) === conflictTerm;
    peer.searchFrom(hasTerm ? Math.min(sharedUpTo + 1, reply.previousIndex) : Math.min(reply.conflictIndex, reply.previousIndex));
  }

  #beat(): void {
    const { env, config } = this.#state;
    this.#heartbeat = env.timer(config.heartbeatMs, () => this.#beat());
    if (this.#state.role !== 'leader' || !this.#hasQuorum()) return;
    this.#beginRound();
    for (const [node, peer] of this.#peers) if (!this.#sendEntries(node, peer)) this.#sendHeartbeat(node, peer);
    this.#listener.beat();
  }

  /** Whether a majority still answers. If not, the leader becomes a follower. */
  #hasQuorum(): boolean {
    const { env, members } = this.#state;
    if (isMajority(members, (node) => node === env.node || this.hearsFrom(node))) return true;
    this.#state.follow(this.#state.term, null, 'quorum-lost');
    return false;
  }

  /** Sends entries that the peer lacks, unless too many are unanswered. Returns whether it sent any. */
  #sendEntries(to: NodeId, peer: Peer): boolean {
    const { env, log, config, rules } = this.#state;
    const [shortMs, longMs] = config.electionTimeoutMs;
    // A part of a snapshot may be large, and its receiver writes it to disk before it answers. So the leader gets more patient each time.
    const timeoutMs = peer.nextIndex <= log.base.index ? Math.min(2 * longMs, shortMs * 2 ** peer.repeats) : 2 * config.heartbeatMs;
    if (!peer.isReady(env.now(), rules.sendsAgainAfterMs(timeoutMs)) || peer.nextIndex > log.lastIndex) return false;
    if (peer.nextIndex <= log.base.index) return this.#sendSnapshot(to, peer);
    const entries = log.batch(peer.nextIndex, config.maxBatchEntries, config.maxBatchBytes);
    this.#sendAppend(to, peer.nextIndex - 1, entries);
    peer.sent(peer.nextIndex + entries.length - 1, env.now());
    return true;
  }

  /** Reads and sends one part. Returns false, because it is no heartbeat. */
  #sendSnapshot(to: NodeId, peer: Peer): false {
    const { snapshot, term, env } = this.#state;
    if (snapshot === undefined) return false;
    peer.sentPart(env.now());
    const part = peer.part?.index === snapshot.index && peer.part.next <= snapshot.partCount ? peer.part.next : 1;
    this.#listener.readSnapshot(snapshot, part, (bytes) => {
      if (bytes === undefined || this.#peers.get(to) !== peer || this.#state.term !== term) return;
      const { index, term: lastTerm, hash, members, stateHash, partCount } = snapshot;
      this.#state.send(to, { type: 'snapshot', term, last: { index, term: lastTerm, hash, members }, stateHash, part, partCount, bytes });
    });
    return false;
  }

  #sendHeartbeat(to: NodeId, peer: Peer): void {
    // A peer that needs the snapshot refuses the heartbeat, and that is an answer too.
    this.#sendAppend(to, Math.max(peer.previousIndex, this.#state.log.base.index), noEntries);
  }

  #sendAppend(to: NodeId, previousIndex: number, entries: readonly LogEntry[]): void {
    const { log, term, commitIndex } = this.#state;
    const previousTerm = log.termAt(previousIndex);
    this.#state.send(to, { type: 'append', term, previousIndex, previousTerm, entries, commitIndex, round: this.#round });
  }

  #ownEntriesAreSafe(term: number): void {
    const { log, storage, rules } = this.#state;
    if (this.#state.role !== 'leader' || this.#state.term !== term) return;
    this.#durableIndex = rules.ownEntriesDurableBeforeCommit
      ? log.lastIndexWrittenBy(storage.durableWrite, this.#durableIndex)
      : log.lastIndex;
    this.#advanceCommit();
  }

  #advanceCommit(): void {
    const { log, term, rules, commitIndex } = this.#state;
    const index = this.#heldByMajority(this.#durableIndex, matchOf);
    if (index <= commitIndex) return;
    if (rules.mayCommit(log.termAt(index), term)) this.#listener.committed(index, this.#matches());
  }

  #matches(): Record<NodeId, number> {
    const matches: Record<NodeId, number> = {};
    matches[this.#state.env.node] = this.#durableIndex;
    for (const [peer, { matchIndex }] of this.#peers) matches[peer] = matchIndex;
    return matches;
  }

  #beginRound(): void {
    this.#round += 1;
    this.#roundsBeganAt.push(this.#state.env.now());
  }

  #confirm(): void {
    const confirmed = this.#heldByMajority(this.#round, roundOf);
    if (confirmed <= this.#confirmedRound) return;
    const beganAt = this.#roundsBeganAt.splice(0, confirmed - this.#confirmedRound).at(-1) ?? this.#confirmedAt;
    this.#confirmedAt = this.#state.rules.leaseBegins(beganAt, this.#state.env.now());
    this.#confirmedRound = confirmed;
    this.#traceLease();
    this.#listener.confirmed(confirmed);
  }

  /** The highest number that a majority has reached; this node has reached `own`. This runs for every reply, so it allocates nothing. */
  #heldByMajority(own: number, reached: (peer: Peer) => number): number {
    const { members, rules } = this.#state;
    const { formerVoters } = members;
    const held = this.#heldByMajorityOf(rules.electorate(members), own, reached);
    return formerVoters === null ? held : Math.min(held, this.#heldByMajorityOf(formerVoters, own, reached));
  }

  #heldByMajorityOf(voters: readonly NodeId[], own: number, reached: (peer: Peer) => number): number {
    const quorum = this.#state.rules.quorum(voters.length);
    let highest = 0;
    for (const voter of voters) {
      const number = this.#reachedBy(voter, own, reached);
      if (number <= highest) continue;
      let count = 0;
      for (const other of voters) if (this.#reachedBy(other, own, reached) >= number) count += 1;
      if (count >= quorum) highest = number;
    }
    return highest;
  }

  #reachedBy(node: NodeId, own: number, reached: (peer: Peer) => number): number {
    if (node === this.#state.env.node) return own;
    const peer = this.#peers.get(node);
    return peer === undefined ? 0 : reached(peer);
  }
}

function matchOf({ matchIndex }: Peer): number {
  return matchIndex;
}

function roundOf({ round }: Peer): number {
  return round;
}
