import { draw32, type Json, type NodeId, type TraceItem } from '../../../src/core/index.ts';
import type { DurableRecord, RaftTraceBody, Role, SentMessage } from '../trace.ts';

/** An entry of a scenario, with a text for its command. */
export interface ScenarioEntry {
  readonly term: number;
  readonly hash: string;
  readonly command: string;
}

/** The content of a node's disk. */
export interface Found {
  readonly log: readonly ScenarioEntry[];
  readonly term: number;
  readonly votedFor: NodeId | null;
  /** Entries up to here exist only in a snapshot. `log` contains them anyway. */
  readonly snapshotIndex?: number;
}

/** Whether applying this command has an effect. */
type Effect = (command: string) => boolean;

type SnapshotChanges = Partial<Omit<Extract<RaftTraceBody, { event: 'compact' }>, 'event'>>;

const EMPTY_LOG_HASH = '0000000000000000';

/** Builds the trace of a cluster step by step, for tests of the rules. A node writes the events that the test asks for, right or wrong. */
export class Scenario {
  readonly items: TraceItem[] = [];
  readonly nodes: readonly ScenarioNode[];

  constructor(...names: readonly NodeId[]) {
    this.nodes = names.map((name) => new ScenarioNode(name, names, this.items));
  }
}

/** One node of a scenario. Its memory and disk follow the events that it writes, so that the next step needs few arguments. */
export class ScenarioNode {
  readonly name: NodeId;
  readonly #voters: readonly NodeId[];
  readonly #items: TraceItem[];
  boot = 0;
  seq = 0;
  term = 0;
  votedFor: NodeId | null = null;
  role: Role = 'follower';
  log: ScenarioEntry[] = [];
  /** The durable entries, term and vote. */
  disk: Found = { log: [], term: 0, votedFor: null };
  commitIndex = 0;
  appliedIndex = 0;
  snapshotIndex = 0;

  constructor(name: NodeId, voters: readonly NodeId[], items: TraceItem[]) {
    this.name = name;
    this.#voters = voters;
    this.#items = items;
  }

  emit(body: RaftTraceBody): void {
    this.seq += 1;
    const event = {
      node: this.name,
      boot: this.boot,
      seq: this.seq,
      at: this.#items.length,
      ...(body as { event: string } & { [field: string]: Json }),
    };
    this.#items.push({ kind: 'event', event });
  }

  send(to: ScenarioNode, message: SentMessage): void {
    this.emit({ event: 'send', to: to.name, ...message });
  }

  persist(...records: readonly DurableRecord[]): void {
    this.emit({ event: 'persist', file: 'wal', length: this.seq, records });
  }

  /** Restarts the node with the content of its disk. */
  start(found: Found = this.disk): void {
    this.beginBoot();
    this.recover(found);
  }

  beginBoot(): void {
    this.boot += 1;
    this.seq = 0;
  }

  recover(found: Found, changes: Partial<Extract<RaftTraceBody, { event: 'boot' }>> = {}): void {
    const { snapshotIndex = 0 } = found;
    this.role = 'follower';
    this.snapshotIndex = snapshotIndex;
    this.commitIndex = snapshotIndex;
    this.appliedIndex = snapshotIndex;
    this.term = found.term;
    this.votedFor = found.votedFor;
    this.log = [...found.log];
    const lastHash = this.log.at(-1)?.hash ?? EMPTY_LOG_HASH;
    this.emit({
      event: 'boot',
      term: this.term,
      votedFor: this.votedFor,
      lastIndex: this.log.length,
      lastHash,
      ...columns(this.log.slice(snapshotIndex)),
      voters: this.#voters,
      ...(snapshotIndex > 0 && { snapshot: { ...this.#position(snapshotIndex), stateHash: this.#stateAt(snapshotIndex) } }),
      ...changes,
    });
  }

  enterTerm(term: number, votedFor: NodeId | null = null): void {
    const from = this.term;
    this.term = term;
    this.votedFor = votedFor;
    if (term !== from) this.emit({ event: 'term', term, from });
  }

  become(role: Role, why = 'scenario'): void {
    if (role === this.role) return;
    this.emit({ event: 'role', term: this.term, role, from: this.role, why });
    this.role = role;
  }

  persistVote(): void {
    this.disk = { ...this.disk, term: this.term, votedFor: this.votedFor };
    this.persist({ kind: 'vote', term: this.term, votedFor: this.votedFor });
  }

  /** Becomes a candidate of `term`, makes its own vote durable, and asks the others for theirs. */
  campaign(term: number, ...others: readonly ScenarioNode[]): void {
    this.enterTerm(term, this.name);
    this.become('candidate');
    this.persistVote();
    for (const other of others) this.askVote(other);
  }

  askVote(other: ScenarioNode): void {
    this.send(other, { type: 'vote', term: this.term, lastIndex: this.log.length, lastTerm: this.log.at(-1)?.term ?? 0 });
  }

  /** Votes for the candidate in its term, and makes the vote durable. */
  voteFor(candidate: ScenarioNode): void {
    this.enterTerm(candidate.term, candidate.name);
    this.become('follower');
    this.persistVote();
    this.grant(candidate);
  }

  grant(candidate: ScenarioNode): void {
    this.send(candidate, { type: 'vote-reply', term: this.term, granted: true });
  }

  lead(...voters: readonly ScenarioNode[]): void {
    this.leadBy(voters.map(({ name }) => name));
  }

  leadBy(votes: readonly NodeId[]): void {
    this.become('leader');
    this.emit({ event: 'lead', term: this.term, votes, lastIndex: this.log.length, lastHash: this.log.at(-1)?.hash ?? EMPTY_LOG_HASH });
  }

  /** As leader: appends an entry of the current term. */
  propose(command: string): void {
    this.append(entry(this.log.at(-1), this.term, command));
  }

  append(...entries: readonly ScenarioEntry[]): void {
    const firstIndex = this.log.length + 1;
    this.log.push(...entries);
    this.emit({ event: 'append', term: this.term, role: this.role, firstIndex, ...columns(entries) });
  }

  truncate(fromIndex: number): void {
    this.emit({ event: 'truncate', term: this.term, fromIndex, lastIndex: this.log.length });
    this.log.splice(fromIndex - 1);
  }

  /** Replaces the file by a snapshot up to `index` and what follows it, and drops these entries. */
  compact(index: number = this.appliedIndex, changes: SnapshotChanges = {}): void {
    this.persistSnapshot(index);
    this.dropUpTo(index, changes);
  }

  dropUpTo(index: number, changes: SnapshotChanges = {}): void {
    this.snapshotIndex = index;
    this.emit({ event: 'compact', term: this.term, ...this.#snapshotAt(index), ...changes });
  }

  /** As follower: replaces the state by a leader's snapshot, which covers these entries. */
  install(leader: ScenarioNode, covered: readonly ScenarioEntry[], changes: SnapshotChanges = {}): void {
    const index = covered.length;
    if (this.log[index - 1]?.hash !== covered.at(-1)?.hash) this.log = [...covered];
    this.snapshotIndex = index;
    this.commitIndex = index;
    this.appliedIndex = index;
    this.emit({ event: 'install', term: this.term, ...this.#snapshotAt(index), leader: leader.name, ...changes });
  }

  persistSnapshot(index: number = this.snapshotIndex): void {
    this.disk = { log: [...this.log], term: this.term, votedFor: this.votedFor, snapshotIndex: index };
    this.persist(...this.rewritten(index));
  }

  /** The records of a file that begins with a snapshot up to `index`. */
  rewritten(index: number): DurableRecord[] {
    const entries = this.log.slice(index);
    return [
      { kind: 'reset' },
      { kind: 'snapshot', ...this.#position(index) },
      { kind: 'vote', term: this.term, votedFor: this.votedFor },
      ...(entries.length === 0 ? [] : [{ kind: 'entries', firstIndex: index + 1, ...columns(entries) } as const]),
    ];
  }

  /** Makes the log in memory durable. */
  sync(): void {
    const shared = this.log.findIndex(({ hash }, i) => this.disk.log[i]?.hash !== hash);
    const keep = shared === -1 ? this.log.length : shared;
    const records: DurableRecord[] = [];
    if (keep < this.disk.log.length) records.push({ kind: 'truncate', fromIndex: keep + 1 });
    if (keep < this.log.length) records.push({ kind: 'entries', firstIndex: keep + 1, ...columns(this.log.slice(keep)) });
    this.disk = { ...this.disk, log: [...this.log] };
    this.persist(...records);
  }

  acknowledge(leader: ScenarioNode, matchIndex: number = this.log.length): void {
    this.send(leader, { type: 'append-reply', term: this.term, success: true, matchIndex, round: 1 });
  }

  /** Copies the leader's log: removes conflicting entries, adds missing ones, makes them durable, and acknowledges them. */
  follow(leader: ScenarioNode): void {
    if (this.term < leader.term) {
      this.enterTerm(leader.term);
      this.persistVote();
    }
    this.become('follower');
    const conflict = this.log.findIndex(({ hash }, i) => leader.log[i]?.hash !== hash);
    if (conflict !== -1) this.truncate(conflict + 1);
    const missing = leader.log.slice(this.log.length);
    if (missing.length > 0) this.append(...missing);
    this.sync();
    this.acknowledge(leader);
  }

  /** As leader: commits and applies up to `index`, which this node and these followers hold. */
  commit(index: number, ...holders: readonly ScenarioNode[]): void {
    this.commitCounting(index, Object.fromEntries([this, ...holders].map((node) => [node.name, node.disk.log.length])));
  }

  commitCounting(index: number, matches: Readonly<Record<NodeId, number>>, effect?: Effect): void {
    this.#commit(index, 'leader', matches, null, effect);
  }

  /** As follower: commits and applies up to `index`. */
  commitFrom(leader: ScenarioNode, index: number = leader.commitIndex, effect?: Effect): void {
    this.#commit(index, 'follower', null, leader.name, effect);
  }

  apply(index: number, changes: Partial<Extract<RaftTraceBody, { event: 'apply' }>> = {}): void {
    const { term: entryTerm = 0, hash = '', command = '' } = this.log[index - 1] ?? {};
    this.appliedIndex = index;
    const by = clientOf(command);
    const stateHash = this.#stateAt(index);
    this.emit({ event: 'apply', term: this.term, index, entryTerm, hash, ...by, effect: by.session !== null, stateHash, ...changes });
  }

  read(readIndex: number | null): void {
    this.emit({ event: 'read', term: this.term, role: this.role, key: 'k', readIndex, appliedIndex: this.appliedIndex, id: null });
  }

  #position(index: number): { index: number; term: number; hash: string } {
    const { term = 0, hash = '' } = this.log[index - 1] ?? {};
    return { index, term, hash };
  }

  #snapshotAt(index: number): { index: number; entryTerm: number; hash: string; stateHash: string } {
    const { term: entryTerm, hash } = this.#position(index);
    return { index, entryTerm, hash, stateHash: this.#stateAt(index) };
  }

  #stateAt(index: number): string {
    return `state after ${this.#position(index).hash}`;
  }

  #commit(index: number, role: Role, matches: Readonly<Record<NodeId, number>> | null, leader: NodeId | null, effect?: Effect): void {
    const { term: entryTerm = 0, hash = '' } = this.log[index - 1] ?? {};
    this.commitIndex = index;
    this.emit({ event: 'commit', term: this.term, role, index, entryTerm, hash, matches, leader });
    while (this.appliedIndex < index) {
      const command = this.log[this.appliedIndex]?.command ?? '';
      this.apply(this.appliedIndex + 1, effect && { effect: effect(command) });
    }
  }
}

/** Creates an entry after another one (undefined: the first of a log). A command `s:3` is the third write of session s. */
export function entry(before: ScenarioEntry | undefined, term: number, command: string): ScenarioEntry {
  const parent = before?.hash ?? EMPTY_LOG_HASH;
  const hash = [0, 1].map((half) => draw32(half, parent, term, command).toString(16).padStart(8, '0')).join('');
  return { term, command, hash };
}

function clientOf(command: string): { session: string | null; sequence: number | null } {
  const [session = '', sequence] = command.split(':');
  return sequence === undefined ? { session: null, sequence: null } : { session, sequence: Number(sequence) };
}

function columns(entries: readonly ScenarioEntry[]): { terms: number[]; hashes: string[] } {
  return { terms: entries.map(({ term }) => term), hashes: entries.map(({ hash }) => hash) };
}
