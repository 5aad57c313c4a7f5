import {
  type Env,
  isJsonObject,
  type Json,
  type JsonObject,
  type NodeId,
  type ProtocolNode,
  type Request,
  type RequestId,
} from '../../src/runtime/index.ts';
import {
  type ClientCommand,
  errorResponse,
  KeyValueStore,
  parseRequest,
  type StateMachine,
  writeResponse,
} from '../../src/state-machine/index.ts';
import { MAX_PENDING_WRITES, type RaftConfig } from './config.ts';
import { Election } from './election.ts';
import { Follower } from './follower.ts';
import { Leader } from './leader.ts';
import { MemberChanges, type WantedMembers } from './member-changes.ts';
import { readMembers } from './members.ts';
import type { AppendMessage, Message, SnapshotMessage } from './messages.ts';
import { Reads } from './reads.ts';
import type { Rules } from './rules.ts';
import { reached } from './situations.ts';
import { Snapshots } from './snapshots.ts';
import { RaftState, type Role } from './state.ts';

/** A client's write that waits for its entry to be applied. */
interface PendingWrite {
  readonly request: RequestId;
  readonly term: number;
}

/** One Raft node, which replicates a key-value store or another state machine: a plain class over Env. */
export class RaftNode implements ProtocolNode<Message> {
  readonly #env: Env<Message>;
  readonly #state: RaftState;
  readonly #election: Election;
  readonly #leader: Leader;
  readonly #follower: Follower;
  readonly #reads: Reads;
  readonly #snapshots: Snapshots;
  readonly #memberChanges: MemberChanges;
  readonly #pending = new Map<number, PendingWrite>();
  #draining = false;
  /** Called when a transfer of leadership has ended. */
  #transferred: { readonly term: number; readonly ended: (success: boolean) => void } | undefined;

  constructor(env: Env<Message>, config: RaftConfig, rules: Rules, createMachine: () => StateMachine = () => new KeyValueStore()) {
    this.#env = env;
    this.#state = new RaftState(env, config, rules, createMachine, (role, from) => this.#roleChanged(role, from));
    this.#election = new Election(this.#state, (votes) => this.#lead(votes));
    this.#follower = new Follower(this.#state, (index, leader) => this.#commit(index, null, leader));
    this.#leader = new Leader(this.#state, {
      beat: () => this.#memberChanges.advance(),
      committed: (index, matches) => this.#commit(index, matches, null),
      confirmed: (round) => this.#reads.onConfirmed(round),
      transferFailed: () => this.#endTransfer(false),
      readSnapshot: (snapshot, part, done) => this.#snapshots.readForPeer(snapshot, part, done),
    });
    this.#snapshots = new Snapshots(this.#state, () => this.#reads.onApplied());
    this.#memberChanges = new MemberChanges(this.#state, this.#leader, () => this.#leave());
    this.#reads = new Reads(this.#state, this.#leader, {
      value: (request, key) => env.reply(request, { status: 200, body: this.#valueOf(key) }),
      failed: (request, error) =>
        env.reply(request, errorResponse(503, error, 'the read could not be confirmed by a leader; nothing was done')),
    });
  }

  start(ready: (error?: Error) => void): void {
    this.#state.storage.recover(this.#state.members, (error, recovered) => {
      if (recovered === undefined) return ready(error ?? new Error('nothing was recovered'));
      const begin = (): void => {
        this.#state.adopt(recovered);
        this.#election.restartTimer();
        ready();
      };
      const { snapshot } = recovered;
      if (snapshot === undefined) return begin();
      this.#snapshots.restore(snapshot, (damaged, machine) => {
        if (damaged !== undefined) return ready(damaged);
        this.#state.install(snapshot, machine);
        begin();
      });
    });
  }

  message(from: NodeId, message: Message): void {
    if (!this.#env.peers.includes(from)) return;
    this.#state.statistics.messagesIn += 1;
    switch (message.type) {
      case 'pre-vote':
        return this.#election.onPreVote(from, message);
      case 'vote':
        return this.#election.onVote(from, message);
      case 'pre-vote-reply':
        return this.#election.onPreVoteReply(from, message);
      case 'vote-reply':
        return this.#election.onVoteReply(from, message);
      case 'append':
        return this.#onAppend(from, message);
      case 'timeout-now':
        if (message.term === this.#state.term && this.#state.leader === from && !this.#draining) this.#election.replaceLeader();
        return;
      case 'snapshot':
        return this.#onSnapshot(from, message);
      case 'snapshot-reply':
        return this.#state.followsNewerTerm(message) ? undefined : this.#leader.onSnapshotReply(from, message);
      case 'append-reply':
        return this.#state.followsNewerTerm(message) ? undefined : this.#leader.onReply(from, message);
      case 'read-index':
        return this.#reads.onReadIndex(from, message);
      case 'read-index-reply':
        return this.#reads.onReadIndexReply(message);
    }
  }

  request(id: RequestId, request: Request): void {
    if (request.path.startsWith('/admin/')) return this.#administer(id, request);
    const call = parseRequest(request, this.#env);
    switch (call.kind) {
      case 'bad':
        return this.#env.reply(id, call.response);
      case 'read':
        if (this.#draining) return this.#env.reply(id, errorResponse(503, 'temporarily-unavailable', 'the node is stopping'));
        if (call.stale) return this.#env.reply(id, { status: 200, body: { ...this.#valueOf(call.key), stale: true } });
        return call.after === undefined ? this.#reads.read(id, call.key) : this.#reads.readAfter(id, call.key, call.after);
      case 'write':
        return this.#write(id, call.command);
    }
  }

  cancelled(id: RequestId): void {
    this.#reads.cancelled(id);
  }

  /** A leader hands over first, so that the others need not wait for an election timeout. */
  drain(done: () => void): void {
    this.#draining = true;
    if (this.#transfer(undefined, done) === undefined) done();
  }

  /**
   * `POST /admin/transfer` with `{"to": "n2"}` or `{}`, `POST /admin/snapshot`, and `POST /admin/members` with all members that the cluster
   * shall have, like `{"voters": ["n1", "n2", "n3"], "learners": ["n4"]}`. They answer when it is done. `GET /admin/members` shows the members,
   * and on the leader those that are far `behind`. A change that repeats the `index` shown there is refused if somebody else has changed
   * them since. A snapshot with `{"dropLog": true}` keeps none of its entries for followers that are behind.
   */
  #administer(id: RequestId, { method, path, body }: Request): void {
    const answer = (status: number, content: JsonObject) => this.#env.reply(id, { status, body: content });
    const refuse = (status: number, error: string, message: string) => this.#env.reply(id, errorResponse(status, error, message));
    if (path === '/admin/members' && method === 'GET') {
      const behind = this.#leader.peersFarBehind();
      return answer(200, { ...this.#members(), ...(behind.length > 0 ? { behind } : {}) });
    }
    if (method !== 'POST') return refuse(405, 'method-not-allowed', `${method} ${path}: use POST`);
    if (path === '/admin/members') {
      const wanted = this.#readWanted(body);
      if (typeof wanted === 'string') return refuse(400, 'bad-request', wanted);
      if (this.#state.role !== 'leader') return refuse(503, 'not-leader', 'only the leader can change the members; nothing was done');
      const { index } = this.#state.members;
      if (isJsonObject(body) && (body['index'] ?? index) !== index)
        return refuse(409, 'precondition-failed', `the members have changed at index ${index}; nothing was done`);
      const began = this.#memberChanges.begin(wanted, (error) =>
        error === undefined ? answer(200, this.#members()) : refuse(503, 'temporarily-unavailable', error),
      );
      return began ? undefined : refuse(503, 'temporarily-unavailable', 'the members are changing already; nothing was done');
    }
    if (path === '/admin/snapshot') {
      const began = this.#snapshots.begin(
        (index) =>
          index === undefined ? refuse(503, 'temporarily-unavailable', 'the snapshot of a leader replaced it') : answer(200, { index }),
        { dropsLog: isJsonObject(body) && body['dropLog'] === true },
      );
      return began ? undefined : refuse(503, 'temporarily-unavailable', 'another snapshot is being written, or there is nothing new');
    }
    if (path !== '/admin/transfer')
      return refuse(404, 'not-found', `${path}: known are /admin/members, /admin/transfer and /admin/snapshot`);
    const to = isJsonObject(body) ? body['to'] : undefined;
    if (to !== undefined && !this.#env.peers.some((peer) => peer === to))
      return refuse(400, 'bad-request', `to: expected one of ${this.#env.peers.join(', ')}, got ${JSON.stringify(to)}`);
    if (this.#state.role !== 'leader') return refuse(503, 'not-leader', 'only the leader can hand over; nothing was done');
    const successor = this.#transfer(to as NodeId | undefined, (success) =>
      success ? answer(200, { to: successor ?? null }) : refuse(503, 'temporarily-unavailable', `${successor} did not take over in time`),
    );
    if (successor === undefined) refuse(503, 'temporarily-unavailable', 'no other node can lead');
  }

  #members(): JsonObject {
    const { members, commitIndex } = this.#state;
    const { index, voters, formerVoters, learners } = members;
    const isChanging = formerVoters !== null || index > commitIndex;
    return { voters, ...(formerVoters === null ? {} : { formerVoters }), learners, index, ...(isChanging ? { isChanging } : {}) };
  }

  /** Returns a sentence if the request is invalid. */
  #readWanted(body: Json | undefined): WantedMembers | string {
    const wanted = readMembers(isJsonObject(body) ? { learners: [], ...body, formerVoters: null } : undefined, 0);
    if (wanted === undefined) return 'the body must be like {"voters": ["n1", "n2", "n3"], "learners": []}, with at least one voter';
    const { voters, learners } = wanted;
    const unknown = [...voters, ...learners].find((name) => name !== this.#env.node && !this.#env.peers.includes(name));
    if (unknown !== undefined) return `${unknown}: this node knows no address of it, only of ${this.#env.peers.join(', ')}`;
    const both = voters.find((name) => learners.includes(name));
    return both === undefined ? { voters, learners } : `${both} cannot be a voter and a learner`;
  }

  /** This node leads, but is no longer a voter: another one takes over. */
  #leave(): void {
    reached(this.#env, 'leaderRemoved');
    const stepDown = () => {
      if (this.#state.role === 'leader') this.#state.follow(this.#state.term, null, 'removed');
    };
    if (this.#transfer(undefined, stepDown) === undefined) stepDown();
  }

  /** Returns the next leader; undefined if this node does not lead, or if there is no other. Then `ended` is never called. */
  #transfer(to: NodeId | undefined, ended: (success: boolean) => void): NodeId | undefined {
    const successor = this.#state.role === 'leader' ? this.#leader.transfer(to) : undefined;
    if (successor === undefined) return undefined;
    this.#endTransfer(false);
    this.#transferred = { term: this.#state.term, ended };
    return successor;
  }

  #endTransfer(success: boolean): void {
    const transferred = this.#transferred;
    this.#transferred = undefined;
    transferred?.ended(success);
  }

  /** The leader that this node knows of. */
  get leader(): NodeId | undefined {
    return this.#state.leader ?? undefined;
  }

  get appliedIndex(): number {
    return this.#state.appliedIndex;
  }

  /** The state machine that holds the applied state. A snapshot replaces it by another one from `createMachine`. */
  get machine(): StateMachine {
    return this.#state.machine.inner;
  }

  status(): JsonObject {
    const { term, role, leader, commitIndex, appliedIndex, machine, log, snapshot, statistics } = this.#state;
    const { missingParts } = this.#snapshots;
    return {
      node: this.#env.node,
      role,
      term,
      leader,
      commitIndex,
      appliedIndex,
      stateHash: machine.hash,
      keys: machine.size,
      log: { entries: log.lastIndex, bytes: log.bytes, lastTerm: log.lastTerm, first: log.base.index + 1, latest: log.latest(5) },
      snapshotIndex: snapshot?.index ?? 0,
      ...(missingParts === undefined ? {} : { missingSnapshotParts: missingParts }),
      members: this.#members(),
      ...statistics,
      ...(role === 'leader' ? { peers: this.#leader.peers() } : {}),
    };
  }

  #valueOf(key: string): { value: Json; index: number } {
    return { value: this.#state.machine.read(key), index: this.#state.appliedIndex };
  }

  #write(request: RequestId, command: ClientCommand): void {
    const { role, leader, term } = this.#state;
    const refuse = (error: string, message: string, more: JsonObject = {}) =>
      this.#env.reply(request, errorResponse(503, error, message, more));
    if (this.#draining) return refuse('temporarily-unavailable', 'the node is stopping');
    if (role !== 'leader') {
      if (leader === null) return refuse('no-leader', 'no leader is known; nothing was done');
      return refuse('not-leader', `${leader} leads; nothing was done`, { leader });
    }
    if (this.#leader.successor !== undefined)
      return refuse('temporarily-unavailable', `${this.#leader.successor} is about to lead; nothing was done`);
    if (this.#pending.size >= MAX_PENDING_WRITES) return refuse('temporarily-unavailable', `${MAX_PENDING_WRITES} writes wait already`);
    const index = this.#leader.propose(this.#state.rules.proposal(command, (key) => this.#state.machine.read(key)));
    if (this.#state.rules.isAnsweredAtOnce(command.kind)) this.#env.reply(request, writeResponse({ ok: true, value: null }, index));
    else this.#pending.set(index, { request, term });
  }

  #onAppend(from: NodeId, message: AppendMessage): void {
    const state = this.#state;
    if (message.entries.length === 0) state.statistics.heartbeatsIn += 1;
    if (state.rules.isFromOldLeader(message.term, state.term)) {
      const { term, rules } = state;
      const reply = {
        type: 'append-reply',
        term,
        success: false,
        matchIndex: 0,
        previousIndex: 0,
        conflictTerm: null,
        conflictIndex: 0,
        round: rules.roundOfRefusal(message.round),
      } as const;
      state.whenAllDurable(() => state.send(from, reply));
      return;
    }
    if (this.#follow(from, message.term)) this.#follower.onAppend(from, message);
  }

  #onSnapshot(from: NodeId, message: SnapshotMessage): void {
    const { term } = this.#state;
    if (message.term >= term) {
      if (this.#follow(from, message.term)) this.#snapshots.receive(from, message);
      return;
    }
    reached(this.#env, 'snapshotOfFormerLeader');
    const reply = { type: 'snapshot-reply', term, index: message.last.index, nextPart: 1, matchIndex: 0 } as const;
    this.#state.whenAllDurable(() => this.#state.send(from, reply));
  }

  /** Follows the sender of a leader's message. Returns false if this node leads that term itself. */
  #follow(leader: NodeId, term: number): boolean {
    const state = this.#state;
    // A term never has two leaders, so a message from another leader is invalid and ignored.
    if (term === state.term && state.role === 'leader') return false;
    state.follow(term, leader, term > state.term ? 'higher-term' : 'leader-heard');
    state.leaderHeardAt = this.#env.now();
    if (state.rules.heartbeatRestartsTimer) this.#election.restartTimer();
    return true;
  }

  #lead(votes: readonly NodeId[]): void {
    const state = this.#state;
    state.leader = this.#env.node;
    state.setRole('leader', 'elected');
    this.#env.trace('lead', { term: state.term, votes, lastIndex: state.log.lastIndex, lastHash: state.log.lastHash });
    if (state.members.formerVoters !== null) reached(this.#env, 'electedInChange');
    if (!state.members.voters.includes(this.#env.node)) reached(this.#env, 'electedThoughRemoved');
    this.#leader.start();
  }

  #roleChanged(role: Role, from: Role): void {
    if (from === 'leader') this.#stepDown();
    if (role === 'follower') this.#election.restartTimer();
  }

  #stepDown(): void {
    this.#leader.stop();
    this.#memberChanges.stop();
    this.#reads.onStepDown();
    // Without a newer term, the node has only lost its majority.
    this.#endTransfer(this.#state.term > (this.#transferred?.term ?? 0));
    const { errorWhenDeposed } = this.#state.rules;
    if (errorWhenDeposed === undefined) return;
    // Another leader may still commit these entries: this node cannot know.
    for (const { request } of this.#pending.values()) {
      this.#env.reply(
        request,
        errorResponse(503, errorWhenDeposed, 'the node no longer leads; whether the write takes effect is not known'),
      );
    }
    this.#pending.clear();
  }

  #commit(index: number, matches: Readonly<Record<NodeId, number>> | null, leader: NodeId | null): void {
    const state = this.#state;
    if (index <= state.commitIndex) return;
    state.commitIndex = index;
    const { term, role, log } = state;
    const { term: entryTerm, hash } = log.entryAt(index);
    this.#env.trace('commit', { term, role, index, entryTerm, hash, matches, leader });
    while (state.appliedIndex < state.commitIndex) this.#apply(state.appliedIndex + 1);
    this.#reads.onApplied();
    this.#snapshots.onApplied();
    if (role !== 'leader') return;
    this.#reads.onCommit();
    this.#memberChanges.advance();
  }

  #apply(index: number): void {
    const { log, machine, term } = this.#state;
    const { term: entryTerm, command, hash } = log.entryAt(index);
    const { result, effect } = machine.apply(command);
    this.#state.appliedIndex = index;
    const by = 'by' in command ? command.by : null;
    const session = by?.session ?? null;
    const sequence = by?.sequence ?? null;
    this.#env.trace('apply', { term, index, entryTerm, hash, session, sequence, effect, stateHash: machine.hash });
    const pending = this.#pending.get(index);
    if (pending === undefined) return;
    this.#pending.delete(index);
    if (!this.#state.rules.isOwnEntry(pending.term, entryTerm))
      return this.#env.reply(pending.request, errorResponse(503, 'leadership-lost', 'another entry took the place'));
    this.#env.trace('reply', { term, index, entryTerm, session, sequence });
    this.#env.reply(pending.request, writeResponse(result, index));
  }
}
