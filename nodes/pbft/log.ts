import { type Env, type JsonObject, jsonRecords, type NodeId, type RecordCodec, WriteAheadLog } from '../../src/runtime/index.ts';
import type { Batch, Checkpoint, Message, NewView, Prepared, Proposal } from './messages.ts';
import { newestStable } from './view-change.ts';

const LOG_FILE = 'log';

/** A replica's vote for a batch. `signature` is empty in a commit, which is never shown to others. */
export interface Vote {
  readonly node: NodeId;
  readonly view: number;
  readonly digest: string;
  readonly signature: string;
}

/** What a replica knows of one sequence number. */
export interface Slot {
  readonly number: number;
  /** The newest proposal that this replica has accepted. */
  proposal: Proposal | undefined;
  /** A proposal that waits until its requests are known to come from clients. */
  offered: Proposal | undefined;
  prepares: Vote[];
  commits: Vote[];
  /** The newest proof that the batch of a proposal was prepared. */
  prepared: Prepared | undefined;
  /** The digest of the batch that this slot has for ever. */
  committed: string | undefined;
  /** Replicas that have executed this slot, with the digest of its batch. */
  readonly executedBy: Map<NodeId, string>;
  /** The batches themselves, by digest. */
  readonly batches: Map<string, Batch>;
}

type LogRecord =
  /** `proof` is null in view 0, and while the replica waits for the view's primary. */
  | { readonly kind: 'view'; readonly view: number; readonly isActive: boolean; readonly proof: NewView | null }
  | ({ readonly kind: 'proposal' } & Proposal)
  | ({ readonly kind: 'prepared' } & Prepared)
  | { readonly kind: 'batch'; readonly slot: number; readonly digest: string; readonly requests: Batch }
  /** Replaces everything up to its slot. */
  | ({ readonly kind: 'checkpoint'; readonly state: readonly string[] } & Checkpoint);

/** What a replica must still know after a crash: its view, its votes, and the state at its last stable checkpoint. */
export class ReplicaLog {
  readonly #file: WriteAheadLog<LogRecord>;
  readonly #emptyDigest: string;
  readonly #slots = new Map<number, Slot>();
  #view = 0;
  #isActive = true;
  #newView: NewView | undefined;
  #begunAfter = 0;
  #stable: Checkpoint = { slot: 0, digest: '', proof: [] };
  #state: readonly string[] = [];

  /** Number of compactions so far. Only the newest one counts: it replaces those that have not begun. */
  #compactions = 0;
  #isCompacting = false;
  readonly #afterCompaction: (() => void)[] = [];

  constructor(env: Env<Message>) {
    this.#emptyDigest = env.signatures.digest('[]');
    this.#file = new WriteAheadLog({ env, file: LOG_FILE, codec: jsonRecords as unknown as RecordCodec<LogRecord>, describe: describeAll });
  }

  recover(done: (error?: Error) => void): void {
    this.#file.recover((error, records) => {
      for (const record of records) this.#take(record);
      done(error);
    });
  }

  get view(): number {
    return this.#view;
  }

  /** False from a view change until the new view begins. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /** Undefined in view 0. */
  get newView(): NewView | undefined {
    return this.#newView;
  }

  /**
   * The stable checkpoint after which the view began. The slots up to it are decided, even if this replica does not know how, so the view's
   * primary may propose nothing for them.
   */
  get begunAfter(): number {
    return this.#begunAfter;
  }

  get stable(): Checkpoint {
    return this.#stable;
  }

  /** The parts of the state at the stable checkpoint. */
  get state(): readonly string[] {
    return this.#state;
  }

  /** The slots after the stable checkpoint that this replica knows something of. */
  get slots(): readonly Slot[] {
    return [...this.#slots.values()];
  }

  find(number: number): Slot | undefined {
    return this.#slots.get(number);
  }

  slot(number: number): Slot {
    const known = this.#slots.get(number);
    if (known !== undefined) return known;
    const slot: Slot = {
      number,
      proposal: undefined,
      offered: undefined,
      prepares: [],
      commits: [],
      prepared: undefined,
      committed: undefined,
      executedBy: new Map(),
      batches: new Map([[this.#emptyDigest, []]]),
    };
    this.#slots.set(number, slot);
    return slot;
  }

  leaveView(view: number): void {
    this.#write({ kind: 'view', view, isActive: false, proof: null });
  }

  enterView(proof: NewView): void {
    this.#write({ kind: 'view', view: proof.view, isActive: true, proof });
  }

  accept(proposal: Proposal): void {
    this.#write({ kind: 'proposal', ...proposal });
  }

  prepared(certificate: Prepared): void {
    this.#write({ kind: 'prepared', ...certificate });
  }

  keepBatch(slot: number, digest: string, requests: Batch): void {
    if (this.slot(slot).batches.has(digest)) return;
    this.#write({ kind: 'batch', slot, digest, requests });
  }

  /** Forgets the slots up to the checkpoint: its state contains them. */
  compact(checkpoint: Checkpoint, state: readonly string[]): void {
    this.#take({ kind: 'checkpoint', ...checkpoint, state });
    this.#compactions += 1;
    const own = this.#compactions;
    this.#file.rewrite(
      () => {
        const records = [...this.#records()];
        return { records, about: describeAll(records) };
      },
      () => {
        if (own < this.#compactions) return;
        this.#isCompacting = false;
        for (const run of this.#afterCompaction.splice(0)) run();
      },
    );
    this.#isCompacting = true;
  }

  /** Runs `run` once a power cut could take away nothing that this replica knows now. */
  whenStored(run: () => void): void {
    if (this.#isCompacting) this.#afterCompaction.push(run);
    else this.#file.whenDurable(this.#file.lastWrite, run);
  }

  /** Runs `run` once everything written so far is durable, provided that the replica is still in the same view then. */
  whenDurable(run: () => void): void {
    const view = this.#view;
    const isActive = this.#isActive;
    this.#file.whenDurable(this.#file.lastWrite, () => {
      if (view === this.#view && isActive === this.#isActive) run();
    });
  }

  #write(record: LogRecord): void {
    this.#take(record);
    this.#file.write(record, describe(record));
  }

  #take(record: LogRecord): void {
    switch (record.kind) {
      case 'view':
        this.#view = record.view;
        this.#isActive = record.isActive;
        this.#newView = record.proof ?? undefined;
        this.#begunAfter = newestStable(record.proof?.changes ?? []).slot;
        return;
      case 'proposal': {
        const { kind: _, ...proposal } = record;
        this.slot(record.slot).proposal = proposal;
        return;
      }
      case 'prepared': {
        const { kind: _, ...certificate } = record;
        this.slot(record.slot).prepared = certificate;
        return;
      }
      case 'batch':
        this.slot(record.slot).batches.set(record.digest, record.requests);
        return;
      case 'checkpoint': {
        const { kind: _, state, ...checkpoint } = record;
        this.#stable = checkpoint;
        this.#state = state;
        for (const number of this.#slots.keys()) if (number <= checkpoint.slot) this.#slots.delete(number);
      }
    }
  }

  /** Records from which `recover` restores the present state. */
  *#records(): Generator<LogRecord> {
    yield { kind: 'checkpoint', ...this.#stable, state: this.#state };
    yield { kind: 'view', view: this.#view, isActive: this.#isActive, proof: this.#newView ?? null };
    for (const { number, proposal, prepared, batches } of this.#slots.values()) {
      if (proposal !== undefined) yield { kind: 'proposal', ...proposal };
      if (prepared !== undefined) yield { kind: 'prepared', ...prepared };
      for (const [digest, requests] of batches) yield { kind: 'batch', slot: number, digest, requests };
    }
  }
}

function describeAll(records: readonly LogRecord[]): JsonObject[] {
  return records.map(describe);
}

/** The trace entry of a record, written once the record is durable. */
function describe(record: LogRecord): JsonObject {
  if (record.kind === 'view') return { kind: record.kind, view: record.view, isActive: record.isActive };
  const { kind, slot, digest } = record;
  return 'view' in record ? { kind, view: record.view, slot, digest } : { kind, slot, digest };
}
