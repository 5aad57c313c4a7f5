import {
  always,
  type ByteReader,
  type ByteWriter,
  decodeRecords,
  encodeRecord,
  type NodeId,
  type RecordCodec,
} from '../../src/runtime/index.ts';
import type { ReplicatedMachine } from '../../src/state-machine/index.ts';
import type { SnapshotMessage } from './messages.ts';
import { reached } from './situations.ts';
import type { RaftState } from './state.ts';
import { type Compacted, partFile, type Snapshot } from './storage.ts';

const SMALL_SNAPSHOT_BYTES = 1024 * 1024;
const LONG_REPLAY_ENTRIES = 2500;
/** Parts of a snapshot that are read at once when the node starts, so that it does not wait for the disk. */
const PARALLEL_READS = 8;

interface SnapshotOptions {
  /** The last snapshot must be replaced, even if nothing was applied since. */
  readonly isDamaged?: boolean;
  /** No entry that the snapshot contains stays in the log. */
  readonly dropsLog?: boolean;
}

/** A leader's snapshot that is being received. The parts of another node's snapshot may have other contents, even of the same state. */
interface Receiving {
  readonly leader: NodeId;
  readonly index: number;
  readonly partCount: number;
  readonly slot: 0 | 1;
  readonly machine: ReplicatedMachine;
  nextPart: number;
  /** A part is being written. */
  isBusy: boolean;
}

/**
 * Writes, reads and receives snapshots of the state, so that the log does not grow forever (section 7). The state is written part by part,
 * while the node goes on. The parts of the snapshot before stay on disk until all parts of the new one are durable; then one atomic
 * replacement of the write-ahead log refers to the new parts, and removes the entries that they contain.
 */
export class Snapshots {
  readonly #state: RaftState;
  readonly #installed: () => void;
  /** The snapshot that this node writes of its own state. */
  #writing: Snapshot | undefined;
  #written: ((index: number | undefined) => void) | undefined;
  /** So many of its entries stay in the log. Followers that are a little behind then get entries, not the whole state. */
  #keptEntryCount = 0;
  #receiving: Receiving | undefined;
  /**
   * The log's file is being replaced. Until that is durable, the files of both snapshots are needed: a crash decides which of them the log
   * refers to.
   */
  #isCompacting = false;
  /** The end of the log when this process applied its first entry. */
  #replayedIndex: number | undefined;

  /** This node's place among all nodes: 0 for the first, below 1 for the last. */
  readonly #turn: number;

  /** `installed` is called after a leader's snapshot has replaced the state. */
  constructor(state: RaftState, installed: () => void) {
    this.#state = state;
    this.#installed = installed;
    const { node, peers } = state.env;
    this.#turn = [node, ...peers].sort().indexOf(node) / (peers.length + 1);
  }

  /**
   * Begins a snapshot every `snapshotEntries` entries. The nodes take turns, because a node is slow while it replaces its log. A large state is
   * written less often: only once the log has half its size (thesis 5.1.2). A node that has replayed a long log after its start also
   * begins one, so that it does not replay the same entries after each restart.
   */
  onApplied(): void {
    const { appliedIndex, snapshot, config, log } = this.#state;
    this.#replayedIndex ??= log.lastIndex;
    const snapshotBytes = (snapshot?.partCount ?? 0) * config.snapshotPartBytes;
    if (snapshotBytes > SMALL_SNAPSHOT_BYTES && log.bytes < snapshotBytes / 2) return;
    const turn = config.snapshotEntries * this.#turn;
    const countAt = (index: number): number => Math.floor((index + turn) / config.snapshotEntries);
    const snapshotIndex = snapshot?.index ?? 0;
    const hasReplayedMuch = Math.min(appliedIndex, this.#replayedIndex) - snapshotIndex >= LONG_REPLAY_ENTRIES;
    if (hasReplayedMuch || countAt(appliedIndex) > countAt(snapshotIndex)) this.begin(() => {});
  }

  /**
   * Begins a snapshot. Returns false if another one is being written or sent, or if nothing was applied since the last one. `done` gets the
   * index of the snapshot once it is durable, or undefined if the snapshot of a leader replaces it.
   */
  begin(done: (index: number | undefined) => void, { isDamaged = false, dropsLog = false }: SnapshotOptions = {}): boolean {
    const { appliedIndex, snapshot, config, machine, log } = this.#state;
    if (this.#writing !== undefined || this.#isCompacting || this.#state.isSendingSnapshot()) return false;
    if (appliedIndex === (snapshot?.index ?? 0) && !isDamaged && !(dropsLog && log.base.index < appliedIndex)) return false;
    const parts = machine.snapshot(config.snapshotPartBytes);
    if (parts === undefined) return false;
    // The node has applied newer entries than an unfinished snapshot of a leader.
    this.#receiving = undefined;
    const last = {
      index: appliedIndex,
      term: log.termAt(appliedIndex),
      hash: log.hashAt(appliedIndex),
      members: log.membersAt(appliedIndex),
    };
    if (log.members.index > appliedIndex) reached(this.#state.env, 'snapshotBeforeChange');
    this.#writing = { ...last, stateHash: machine.hash, slot: this.#freeSlot(), partCount: 0 };
    this.#written = done;
    this.#keptEntryCount = dropsLog ? 0 : Math.floor(config.snapshotEntries / 2);
    this.#writeNext(this.#writing, parts);
    return true;
  }

  /** Reads a part of the node's own snapshot for a follower. If the disk has damaged it, the node writes another snapshot. */
  readForPeer(snapshot: Snapshot, part: number, done: (bytes: Uint8Array | undefined) => void): void {
    this.read(snapshot, part, (bytes) => {
      if (bytes === undefined && this.#state.snapshot === snapshot) this.begin(() => {}, { isDamaged: true });
      done(bytes);
    });
  }

  /** Reads a part of the node's own snapshot. `done` gets undefined if the file is damaged, or if another snapshot has replaced it. */
  read(snapshot: Snapshot, part: number, done: (bytes: Uint8Array | undefined) => void): void {
    const file = partFile(snapshot.slot, part);
    this.#state.env.disk.read(file, (_error, bytes) =>
      done(bytes === undefined ? undefined : decodeSnapshotPart(file, bytes, snapshot.index, part)),
    );
  }

  /** Reads the whole snapshot when the node starts. The parts may come in any order. */
  restore(snapshot: Snapshot, done: (error: Error | undefined, machine: ReplicatedMachine) => void): void {
    const machine = this.#state.emptyMachine();
    const { partCount, slot, index, stateHash } = snapshot;
    let asked = 0;
    let loaded = 0;
    let isDamaged = false;
    const next = (): void => {
      if (loaded === partCount)
        return done(machine.hash === stateHash ? undefined : new Error('the snapshot has another state than its log says'), machine);
      if (asked === partCount) return;
      asked += 1;
      const part = asked;
      this.read(snapshot, part, (bytes) => {
        if (isDamaged) return;
        isDamaged = bytes === undefined || !machine.load(bytes);
        if (isDamaged)
          return done(new Error(`${partFile(slot, part)}: expected part ${part} of the snapshot up to index ${index}`), machine);
        loaded += 1;
        next();
      });
    };
    for (let i = 0; i < PARALLEL_READS; i += 1) next();
  }

  /** How many parts of a leader's snapshot are still to come; undefined if none is being received. */
  get missingParts(): number | undefined {
    const receiving = this.#receiving;
    return receiving === undefined ? undefined : receiving.partCount - receiving.nextPart + 1;
  }

  /** Handles a part of the snapshot of the current leader. */
  receive(leader: NodeId, message: SnapshotMessage): void {
    const { last, part, partCount, bytes } = message;
    const { commitIndex, storage, log, env, rules, term } = this.#state;
    always(env, 'a snapshot is taken only from the leader of the current term', message.term === term);
    // Committed entries are the same on every node, so the follower already has this part of the leader's log.
    if (rules.isOldSnapshot(last.index, commitIndex))
      return storage.whenDurable(log.writeOf(last.index), () => this.#reply(leader, message, partCount + 1, last.index));
    // The leader sends the part again.
    if (this.#isCompacting) return;
    const receiving = this.#receivingOf(leader, message);
    if (receiving.isBusy) return;
    if (part !== receiving.nextPart) return this.#reply(leader, message, receiving.nextPart, 0);
    always(env, 'the parts that a node joins are of one snapshot', receiving.leader === leader && receiving.index === last.index);
    if (!receiving.machine.load(bytes)) {
      this.#receiving = undefined;
      return;
    }
    receiving.isBusy = true;
    this.#writePart(receiving.slot, { index: last.index, part, bytes }, () => {
      receiving.isBusy = false;
      if (this.#receiving !== receiving) return;
      receiving.nextPart = part + 1;
      if (part < partCount) this.#reply(leader, message, receiving.nextPart, 0);
      else this.#install(leader, message, receiving);
    });
  }

  #receivingOf(leader: NodeId, { last: { index }, partCount }: SnapshotMessage): Receiving {
    const known = this.#receiving;
    if (known !== undefined && known.leader === leader && known.index === index && known.partCount === partCount) return known;
    if (known !== undefined && known.leader !== leader) reached(this.#state.env, 'snapshotOfNextLeader');
    if (this.#writing !== undefined) reached(this.#state.env, 'snapshotReplacesOwn');
    this.#endWriting(undefined);
    this.#receiving = { leader, index, partCount, slot: this.#freeSlot(), machine: this.#state.emptyMachine(), nextPart: 1, isBusy: false };
    return this.#receiving;
  }

  #install(leader: NodeId, message: SnapshotMessage, { machine, slot }: Receiving): void {
    const state = this.#state;
    const { last, stateHash, partCount } = message;
    this.#receiving = undefined;
    if (machine.hash !== stateHash) return;
    this.#compact(
      () => {
        const { log, term, votedFor, storage, rules, env } = state;
        if (last.index <= state.commitIndex) reached(env, 'snapshotOutdated');
        if (rules.isOldSnapshot(last.index, state.commitIndex)) return undefined;
        const { lastIndex } = log;
        const agrees = log.has(last.index) && log.termAt(last.index) === last.term;
        if (log.has(last.index)) reached(env, agrees ? 'snapshotContinued' : 'snapshotConflicts');
        if (last.members.formerVoters !== null) reached(env, 'snapshotInChange');
        // Entries after the snapshot stay if the log agrees with it.
        if (log.has(last.index) && rules.continuesSnapshot(log.hashAt(last.index), last.hash)) log.compactTo(last.index, storage.lastWrite);
        else log.replaceBy(last, storage.lastWrite);
        const snapshot = { ...last, stateHash, slot, partCount };
        state.install(snapshot, machine);
        env.trace('install', { term, index: last.index, entryTerm: last.term, hash: last.hash, stateHash, leader });
        const continues = log.base.hash === last.hash && log.lastIndex === (agrees ? lastIndex : last.index);
        always(env, 'after a snapshot, the log has exactly the entries that continue it', continues, { index: last.index });
        state.checkMembers();
        state.reportMembers();
        this.#installed();
        return { term, votedFor, log, snapshot };
      },
      () => this.#reply(leader, message, partCount + 1, last.index),
    );
  }

  #reply(leader: NodeId, { term, last }: SnapshotMessage, nextPart: number, matchIndex: number): void {
    if (this.#state.term === term) this.#state.send(leader, { type: 'snapshot-reply', term, index: last.index, nextPart, matchIndex });
  }

  #writeNext(writing: Snapshot, parts: Iterator<Uint8Array>): void {
    const next = parts.next();
    if (next.done === true) return this.#finish(writing);
    const part = writing.partCount + 1;
    this.#writePart(writing.slot, { index: writing.index, part, bytes: next.value }, () => {
      if (this.#writing !== writing) return;
      this.#writing = { ...writing, partCount: part };
      this.#writeNext(this.#writing, parts);
    });
  }

  #writePart(slot: 0 | 1, part: Part, done: () => void): void {
    const { env, snapshot } = this.#state;
    always(env, 'a part never overwrites a snapshot that a restart may need', slot !== snapshot?.slot && !this.#isCompacting);
    always(env, 'a node writes one snapshot at a time', (this.#writing === undefined) !== (this.#receiving === undefined));
    env.disk.replace(partFile(slot, part.part), encodePart(part), [], done);
  }

  #finish(snapshot: Snapshot): void {
    const state = this.#state;
    const { index, term: entryTerm, hash, stateHash } = snapshot;
    this.#compact(
      () => {
        if (this.#writing !== snapshot) return undefined;
        const { log, term, votedFor, storage } = state;
        log.compactTo(Math.max(log.base.index, index - this.#keptEntryCount), storage.lastWrite);
        state.snapshot = snapshot;
        state.checkMembers();
        return { term, votedFor, log, snapshot };
      },
      () => {
        state.env.trace('compact', { term: state.term, index, entryTerm, hash, stateHash });
        this.#endWriting(index);
      },
    );
  }

  #endWriting(index: number | undefined): void {
    this.#writing = undefined;
    this.#written?.(index);
    this.#written = undefined;
  }

  #compact(state: () => Compacted | undefined, done: () => void): void {
    this.#isCompacting = true;
    this.#state.storage.compact(
      () => {
        const compacted = state();
        this.#isCompacting = compacted !== undefined;
        return compacted;
      },
      () => {
        this.#isCompacting = false;
        done();
      },
    );
  }

  #freeSlot(): 0 | 1 {
    return this.#state.snapshot?.slot === 0 ? 1 : 0;
  }
}

/** The contents of a part's file. Index and number show that a disk did not write it to a wrong place. */
interface Part {
  readonly index: number;
  readonly part: number;
  readonly bytes: Uint8Array;
}

const partCodec: RecordCodec<Part> = {
  write(writer: ByteWriter, { index, part, bytes }) {
    writer.count(index);
    writer.count(part);
    writer.bytes(bytes);
  },
  read(reader: ByteReader) {
    return { index: reader.count(), part: reader.count(), bytes: reader.bytes() };
  },
};

function encodePart(part: Part): Uint8Array {
  return encodeRecord(partCodec, part, 0);
}

/** Undefined if the file is damaged, or belongs to another snapshot. */
function decodeSnapshotPart(file: string, bytes: Uint8Array, index: number, part: number): Uint8Array | undefined {
  const decoded = decodeRecords(file, partCodec, bytes);
  const record = 'error' in decoded || decoded.records.length !== 1 ? undefined : decoded.records[0];
  return record?.index === index && record.part === part ? record.bytes : undefined;
}
