import type { NodeId } from '../../src/core/index.ts';
import type { Declaration } from './declaration.ts';
import { cut, type Entry, emptyLog, entryAt, type LogChain, lacks, type TraceLocation } from './ledger.ts';
import type { Acknowledgement, DurableRecord, RaftTraceEvent } from './trace.ts';
import { isAcknowledgement } from './trace.ts';

/** Promises of a node in its messages. The node must keep them in every later boot. */
interface Promises {
  /** Highest term of a message that contains a promise. */
  term: number;
  termLocation: TraceLocation | undefined;
  /** Highest term in which the node acknowledged a leader. */
  acknowledgedTerm: number;
  /** Votes by term, including a candidate's vote for itself. */
  readonly votes: Map<number, { readonly candidate: NodeId; readonly location: TraceLocation }>;
  /** The longest log that the node acknowledged and has not truncated since. */
  log: { last: Entry; readonly to: NodeId; readonly term: number; readonly location: TraceLocation } | undefined;
}

/** Elections and commits need a majority of `voters` and, during a change, of `formerVoters`. */
export interface Members {
  /** Index of the entry that decided them. */
  readonly index: number;
  readonly voters: readonly NodeId[];
  readonly formerVoters: readonly NodeId[] | null;
}

/** What a restart must find on disk, as known at the end of the previous boot. */
interface Expectation {
  readonly durableTerm: number;
  readonly kept: Entry | undefined;
  /** Index of the newest durable snapshot; 0 if there is none. */
  readonly snapshotIndex: number;
}

/**
 * The state of one node according to its trace, up to the current event. `undefined` means that events are missing: the value is unknown
 * until the next boot, or until the next event that contains it.
 */
export class NodeView {
  readonly node: NodeId;
  boot = 0;
  members: Members | undefined;
  /** Current term; a lower bound if events are missing. */
  term = 0;
  termLocation: TraceLocation | undefined;
  /** The term in which the node is leader now. */
  leads: number | undefined;
  log: Entry | undefined;
  commitIndex: number | undefined = 0;
  /** The event that last contained the commit index, in this boot. */
  commitLocation: TraceLocation | undefined;
  appliedIndex: number | undefined = 0;
  /** The last entry that the node's snapshot covers. */
  snapshot: Entry | undefined;
  /** What the node acknowledged to the leader of its current term, in this boot. */
  ackedInTerm: { term: number; index: number; location: TraceLocation } | undefined;
  durable: DurableState;
  promises: Promises = noPromises();
  /** The votes from before a fault deleted its data. They bind it no more, but leaders have counted them. */
  readonly formerVotes: Promises['votes'] = new Map();
  /** Undefined in the first boot of the trace, and if nothing is known about the previous boot. */
  expectation: Expectation | undefined;
  /** Whether events of the node are missing. If so, the absence of an event proves nothing. */
  isPartial = false;
  /** The highest term of the node in any boot. */
  reachedTerm = 0;
  /** The newest commit in any boot, and its term. */
  lastCommit: { readonly term: number; readonly index: number } = { term: 0, index: 0 };
  #hasEvents = false;
  /** The file with the node's votes and entries. */
  #logFile: string | undefined;

  readonly #declaration: Declaration;
  /** Whether the node was the only voter at its start. Such a node may lead before its term is durable. */
  #isAlone = false;

  constructor(node: NodeId, declaration: Declaration) {
    this.node = node;
    this.#declaration = declaration;
    this.durable = emptyDisk(declaration);
  }

  /** A fault has deleted the node's data, so its next boot is like a first one. */
  forgetDisk(): void {
    for (const [term, vote] of this.promises.votes) if (!this.formerVotes.has(term)) this.formerVotes.set(term, vote);
    this.promises = noPromises();
    this.durable = emptyDisk(this.#declaration);
    this.#hasEvents = false;
  }

  /** Must be called for the first event of each boot, before the rules look at it. */
  beginBoot(boot: number): void {
    this.expectation = this.#hasEvents ? this.durable.expectation() : undefined;
    this.#hasEvents = true;
    this.boot = boot;
    this.term = 0;
    this.termLocation = undefined;
    this.leads = undefined;
    this.log = undefined;
    this.commitIndex = 0;
    this.commitLocation = undefined;
    this.appliedIndex = 0;
    this.snapshot = undefined;
    this.ackedInTerm = undefined;
    this.durable.beginBoot();
  }

  /** Records that events of the node are missing. */
  recordGap(): void {
    this.isPartial = true;
    this.members = undefined;
    this.#hasEvents = true;
    this.log = undefined;
    this.leads = undefined;
    this.commitIndex = undefined;
    this.appliedIndex = undefined;
    this.ackedInTerm = undefined;
    this.promises.log = undefined;
    this.durable.forget();
  }

  apply(event: RaftTraceEvent, chain: LogChain): void {
    if (event.event === 'send') return this.#promise(event);
    if (event.event !== 'persist' && event.term > this.term) {
      this.term = event.term;
      this.termLocation = pickTraceLocation(event);
      this.leads = undefined;
      this.reachedTerm = Math.max(this.reachedTerm, event.term);
    }
    switch (event.event) {
      case 'boot': {
        const last = this.#recover(event, chain);
        this.log = last;
        this.members = { index: 0, voters: event.voters, formerVoters: null };
        this.#isAlone = event.voters.length <= 1;
        this.durable.recover({ term: event.term, votedFor: event.votedFor, last, snapshotIndex: this.snapshot?.index ?? 0 });
        if (!this.#declaration.isReference) this.#recoverOtherNode(event);
        // Forgets a lost acknowledgement, so that it is reported only once.
        if (last === undefined || (this.promises.log !== undefined && lacks(last, this.promises.log.last))) this.promises.log = undefined;
        return;
      }
      case 'members':
        if (this.#declaration.has('members')) this.members = { index: event.index, voters: event.voters, formerVoters: event.formerVoters };
        else this.members = undefined;
        this.#isAlone = event.voters.length <= 1;
        return;
      case 'role':
        if (event.role !== 'leader') this.leads = undefined;
        else if (!this.#declaration.isReference) this.#leadOtherNode(event);
        return;
      case 'lead':
        this.leads = event.term;
        if (!this.#declaration.isReference) this.#leadOtherNode(event);
        return;
      case 'append': {
        if (this.log === undefined) return;
        if (event.firstIndex !== this.log.index + 1) {
          this.log = undefined;
          return;
        }
        this.log = chain.extendAll(this.log, event.terms, event.hashes, event);
        return;
      }
      case 'truncate': {
        const removed = this.log && entryAt(this.log, event.fromIndex);
        if (this.log !== undefined) this.log = cut(this.log, event.fromIndex);
        const { log } = this.promises;
        const promised = log && cut(log.last, event.fromIndex);
        if (log !== undefined && promised !== undefined) log.last = promised;
        else this.promises.log = undefined;
        this.durable.truncated(event.fromIndex, removed);
        return;
      }
      case 'commit':
        this.commitIndex = Math.max(this.commitIndex ?? 0, event.index);
        this.commitLocation = pickTraceLocation(event);
        this.lastCommit = { term: event.term, index: event.index };
        return;
      case 'apply':
        this.appliedIndex = event.index;
        return;
      case 'compact':
        this.snapshot = chain.endingIn({ index: event.index, term: event.entryTerm, hash: event.hash }, event);
        return;
      case 'install':
        return this.#install(event, chain);
      case 'persist':
        if (hasContent(event.records)) this.#logFile = event.file;
        // Other files, like the parts of a snapshot, say nothing about the log.
        if (event.file === (this.#logFile ?? event.file)) this.durable.persisted(event.records, chain, event);
        return;
      case 'term':
      case 'lease':
      case 'read-begin':
      case 'read':
      case 'reply':
        return;
      default:
        event satisfies never;
    }
  }

  /** The members at the start hold only for an empty log, unless every change of them is reported. */
  membersWith(lastIndex?: number): Members | undefined {
    return lastIndex === 0 || this.#declaration.has('members') ? this.members : undefined;
  }

  #recoverOtherNode(event: Extract<RaftTraceEvent, { event: 'boot' }>): void {
    // The node may have stored its commit index.
    if (event.lastIndex > (event.snapshot?.index ?? 0)) this.commitIndex = undefined;
    // What a later start finds may be only in the page cache.
    if (event.boot === 1) this.durable.vote(event.term, event.votedFor);
  }

  /** A leader that forgets its term can be elected in it again, and write other entries under the same indexes. */
  #leadOtherNode(event: Extract<RaftTraceEvent, { event: 'role' | 'lead' }>): void {
    const { promises } = this;
    this.leads = event.term;
    if (this.#isAlone) return;
    const location = pickTraceLocation(event);
    if (event.term > promises.term) {
      promises.term = event.term;
      promises.termLocation = location;
    }
    if (event.event === 'lead' && event.votes?.includes(this.node) && !promises.votes.has(event.term))
      promises.votes.set(event.term, { candidate: this.node, location });
  }

  /** The recovered log; undefined if it has a gap after its snapshot, or if the trace does not show how it changes. */
  #recover(event: Extract<RaftTraceEvent, { event: 'boot' }>, chain: LogChain): Entry | undefined {
    const { snapshot = null, terms, hashes } = event;
    const { knowsLog } = this.#declaration;
    if (snapshot === null) return knowsLog ? chain.extendAll(emptyLog, terms, hashes, event) : undefined;
    this.snapshot = chain.endingIn(snapshot, event);
    this.commitIndex = snapshot.index;
    this.appliedIndex = snapshot.index;
    return !knowsLog || event.lastIndex > snapshot.index + terms.length ? undefined : chain.extendAll(this.snapshot, terms, hashes, event);
  }

  #install(event: Extract<RaftTraceEvent, { event: 'install' }>, chain: LogChain): void {
    const { index, entryTerm: term, hash } = event;
    const snapshot = chain.endingIn({ index, term, hash }, event);
    const { log } = this.promises;
    // What conflicts with the snapshot was never committed.
    if (log !== undefined && log.last.index >= index && lacks(log.last, snapshot)) this.promises.log = undefined;
    if (this.log !== undefined && lacks(this.log, snapshot)) this.log = snapshot;
    this.snapshot = snapshot;
    this.commitIndex = Math.max(this.commitIndex ?? 0, index);
    this.commitLocation = pickTraceLocation(event);
    this.lastCommit = { term: event.term, index };
    this.appliedIndex = index;
  }

  #promise(event: Extract<RaftTraceEvent, { event: 'send' }>): void {
    const { promises } = this;
    const { term } = event;
    const acknowledges = isAcknowledgement(event);
    if (!acknowledges && !isVote(event, this.#declaration)) return;
    if (term > promises.term) {
      promises.term = term;
      promises.termLocation = pickTraceLocation(event);
    }
    if (acknowledges) return this.#acknowledge(event);
    const candidate = event.type === 'vote' ? this.node : event.to;
    if (!promises.votes.has(term)) promises.votes.set(term, { candidate, location: pickTraceLocation(event) });
  }

  #acknowledge(event: Acknowledgement): void {
    const { term, matchIndex: index, to } = event;
    if (term > this.promises.acknowledgedTerm) this.promises.acknowledgedTerm = term;
    if (this.ackedInTerm?.term !== term || index > this.ackedInTerm.index)
      this.ackedInTerm = { term, index, location: pickTraceLocation(event) };
    const entry = this.log === undefined ? undefined : entryAt(this.log, index);
    if (entry === undefined) return;
    const { log } = this.promises;
    if (log === undefined || entry.index > log.last.index)
      this.promises.log = { last: entry, to, term, location: pickTraceLocation(event) };
  }
}

function noPromises(): Promises {
  return { term: 0, termLocation: undefined, acknowledgedTerm: 0, votes: new Map(), log: undefined };
}

function emptyDisk(declaration: Declaration): DurableState {
  return new DurableState(declaration.knowsLog && declaration.has('persist'), !declaration.isReference);
}

/** A request for votes is a vote only for our node: others may ask first, and store their own vote before they count it. */
export function isVote(event: Extract<RaftTraceEvent, { event: 'send' }>, { isReference }: Declaration): boolean {
  return event.type === 'vote-reply' ? event.granted : event.type === 'vote' && isReference;
}

export function pickTraceLocation({ node, boot, seq, at }: TraceLocation): TraceLocation {
  return { node, boot, seq, at };
}

/** What a node found on its disk when it started. */
interface Recovered {
  readonly term: number;
  readonly votedFor: NodeId | null;
  /** Undefined if a part of the log is missing. */
  readonly last: Entry | undefined;
  readonly snapshotIndex: number;
}

/** A truncation of this boot whose record is not durable yet. */
interface OpenTruncation {
  readonly fromIndex: number;
  /** The first entry that it removed; undefined if it is unknown. */
  readonly removed: Entry | undefined;
}

/**
 * What a node would still have after a power cut now, as far as fsyncs prove it. Data that a node recovers after a kill may exist only in
 * the page cache. It counts as durable from the next fsync of that boot, because an fsync covers the whole file.
 */
class DurableState {
  /** The log according to the durable records; undefined if records are missing. */
  log: Entry | undefined = emptyLog;
  /** The part of `log` that a restart must find: without entries removed by a later truncation, even one that is not durable yet. */
  kept: Entry | undefined = emptyLog;
  /** Highest term of a durable vote record. */
  term = 0;
  /** Every vote that ever became durable, by term; null if the node entered the term without a vote. */
  readonly votes: Map<number, NodeId | null> = new Map();
  /** Index of the newest durable snapshot; 0 if there is none. */
  snapshotIndex = 0;
  #recovered: Recovered | undefined;
  #syncedInBoot = false;
  #openTruncations: OpenTruncation[] = [];
  readonly #knowsLog: boolean;
  readonly #trustsRecovery: boolean;

  /** `trustsRecovery`: a node may rely on what it has recovered, because the fsync of a store that is opened need not be in the trace. */
  constructor(knowsLog: boolean, trustsRecovery: boolean) {
    this.#knowsLog = knowsLog;
    this.#trustsRecovery = trustsRecovery;
    if (!knowsLog) this.forget();
  }

  /** What the node recovered in this boot, if it may rely on it without an fsync. */
  get trusted(): Recovered | undefined {
    return this.#trustsRecovery ? this.#recovered : undefined;
  }

  /** What the next boot must find. */
  expectation(): Expectation {
    return { durableTerm: this.term, kept: this.kept, snapshotIndex: this.snapshotIndex };
  }

  beginBoot(): void {
    this.#recovered = undefined;
    this.#syncedInBoot = false;
    this.#openTruncations = [];
  }

  recover(recovered: Recovered): void {
    this.#recovered = recovered;
    if (this.#trustsRecovery && this.#knowsLog) this.log = recovered.last;
    if (this.#syncedInBoot) this.#takeRecovered();
  }

  truncated(fromIndex: number, removed: Entry | undefined): void {
    this.#openTruncations.push({ fromIndex, removed });
    if (this.kept !== undefined) this.kept = cut(this.kept, fromIndex);
  }

  persisted(records: readonly DurableRecord[], chain: LogChain, location: TraceLocation): void {
    if (!this.#syncedInBoot) {
      this.#syncedInBoot = true;
      this.#takeRecovered();
    }
    // The whole file is durable now, but only the `boot` event says which part of it survived the crash.
    if (this.#recovered === undefined && !startsOver(records)) this.log = undefined;
    for (const record of records) if (this.#knowsLog || record.kind === 'vote') this.#take(record, chain, location);
    const { log } = this;
    if (log === undefined) return;
    this.kept = log;
    // A rewritten file has no record of the truncations before it: it lacks what they removed.
    if (this.#openTruncations.length > 0 && startsOver(records))
      this.#openTruncations = this.#openTruncations.filter(({ removed }) => removed === undefined || !lacks(log, removed));
    for (const { fromIndex } of this.#openTruncations) if (this.kept !== undefined) this.kept = cut(this.kept, fromIndex);
  }

  /** Called if events are missing: what is durable is unknown until an fsync of the next boot. Durable votes and terms remain known. */
  forget(): void {
    this.log = undefined;
    this.kept = undefined;
    this.#recovered = undefined;
    this.#openTruncations = [];
  }

  /** Takes over the recovered log. Before the `boot` event it is unknown, and the log stays as the records describe it. */
  #takeRecovered(): void {
    if (this.#recovered === undefined || !this.#knowsLog) return;
    const { term, votedFor, last, snapshotIndex } = this.#recovered;
    this.snapshotIndex = Math.max(this.snapshotIndex, snapshotIndex);
    this.log = last;
    this.kept = last;
    this.vote(term, votedFor);
  }

  #take(record: DurableRecord, chain: LogChain, location: TraceLocation): void {
    switch (record.kind) {
      case 'reset':
        this.log = emptyLog;
        this.term = 0;
        return;
      case 'vote':
        return this.vote(record.term, record.votedFor);
      case 'truncate':
        this.#closeTruncation(record.fromIndex);
        if (this.log !== undefined) this.log = cut(this.log, record.fromIndex);
        return;
      case 'entries':
        this.#append(record, chain, location);
        return;
      case 'snapshot': {
        const snapshot = chain.endingIn(record, location);
        if (this.log === undefined || lacks(this.log, snapshot)) this.log = snapshot;
        this.snapshotIndex = Math.max(this.snapshotIndex, record.index);
        return;
      }
      default:
        record satisfies never;
    }
  }

  vote(term: number, votedFor: NodeId | null): void {
    this.term = Math.max(this.term, term);
    if (votedFor !== null || !this.votes.has(term)) this.votes.set(term, votedFor);
  }

  #closeTruncation(fromIndex: number): void {
    const at = this.#openTruncations.findIndex((open) => open.fromIndex === fromIndex);
    if (at >= 0) this.#openTruncations.splice(0, at + 1);
  }

  #append({ firstIndex, terms, hashes }: Extract<DurableRecord, { kind: 'entries' }>, chain: LogChain, location: TraceLocation): void {
    if (this.log === undefined) return;
    // A gap between indexes means that records are missing.
    if (firstIndex < 1 || firstIndex > this.log.index + 1) {
      this.log = undefined;
      return;
    }
    const before = cut(this.log, firstIndex);
    this.log = before && chain.extendAll(before, terms, hashes, location);
  }
}

function hasContent(records: readonly DurableRecord[]): boolean {
  for (const { kind } of records) if (kind !== 'reset') return true;
  return false;
}

function startsOver(records: readonly DurableRecord[]): boolean {
  for (const { kind } of records) if (kind === 'reset') return true;
  return false;
}
