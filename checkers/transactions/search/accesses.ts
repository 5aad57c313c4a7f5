/**
 * What a search needs of some committed transactions: the version that each of them wrote last to a key, and the versions of others that it
 * read. A list is a register whose order of versions is partly known. A read of a transaction that is left out is left out too, so whatever
 * refutes a level for a part of a history refutes it for the whole.
 *
 * Transactions, keys, reads and versions have numbers of their own here. A write has the number of its version.
 */
import { addTo } from '../../../src/core/index.ts';
import { Column, NONE } from '../columns.ts';
import { OK, type OpenRead, type TransactionHistory } from '../history.ts';
import type { ListOrder } from '../list-order.ts';
import type { Reads } from '../reads.ts';

/** A history that satisfies read committed. */
export interface Observed {
  readonly history: TransactionHistory;
  readonly reads: Reads;
  /** Undefined for registers. */
  readonly lists: ListOrder | undefined;
}

/** If more than this share of the reads precede their writes, the events are not in the order of time. */
const EARLY_READS_SHARE = 0.05;

/**
 * The committed transactions in the order of their completions; one of unknown outcome stands at its invocation. If the clients' logs were
 * merely concatenated, the clients are assumed to have advanced at the same pace.
 */
export function likelyOrder({ history, reads }: Observed): { readonly likely: number[]; readonly isConcatenated: boolean } {
  const { events, steps, transactions } = history;
  const likely: number[] = [];
  for (let position = 0; position < events.transaction.length; position += 1) {
    const transaction = events.transaction.get(position);
    const event = transactions.outcome.get(transaction) === OK ? transactions.completion : transactions.invocation;
    if (reads.isCommitted[transaction] === 1 && event.get(transaction) === position) likely.push(transaction);
  }
  let sourced = 0;
  let early = 0;
  for (let read = 0; read < steps.key.length; read += 1) {
    const source = reads.source.get(read);
    if (source === NONE) continue;
    sourced += 1;
    if (transactions.completion.get(steps.transaction.get(read)) < transactions.invocation.get(steps.transaction.get(source))) early += 1;
  }
  if (early <= EARLY_READS_SHARE * sourced) return { likely, isConcatenated: false };
  const counts = new Int32Array(history.processes.length);
  const ordinals = new Int32Array(history.size);
  for (const transaction of likely) ordinals[transaction] = ++(counts[transactions.client.get(transaction)] as number);
  const progress = (transaction: number): number =>
    (ordinals[transaction] as number) / (counts[transactions.client.get(transaction)] as number);
  return { likely: likely.sort((a, b) => progress(a) - progress(b)), isConcatenated: true };
}

export class Accesses {
  readonly observed: Observed;
  /** The number of each transaction in the history. */
  readonly transactions: readonly number[];
  /** The reads and writes of transaction `t` begin at `first.get(t)`, and end before `first.get(t + 1)`. */
  readonly reads: Readonly<Record<'first' | 'owner' | 'step' | 'version' | 'nextOfVersion' | 'ownWrite', Column>> = {
    first: new Column(),
    owner: new Column(),
    step: new Column(),
    version: new Column(),
    /** Links the reads of a version. */
    nextOfVersion: new Column(),
    /** The write of the reader to the same key, or NONE. */
    ownWrite: new Column(),
  };
  readonly writes: Readonly<Record<'first' | 'owner' | 'step', Column>> = { first: new Column(), owner: new Column(), step: new Column() };
  /** After the written versions come the initial ones, one for each key. */
  readonly versions: Readonly<Record<'key' | 'firstRead', Column>> = { key: new Column(), firstRead: new Column() };
  /** By transaction. A part of a history has none, because it may lack the write that one of them saw. */
  readonly openReads: Map<number, OpenRead[]> = new Map();
  readonly keyCount: number;

  constructor(observed: Observed, transactions: readonly number[], isWhole = false) {
    this.observed = observed;
    this.transactions = transactions;
    const { history } = observed;
    const isSmall = transactions.length * 16 < history.size;
    const keys = numbering(isSmall ? undefined : history.roots.length);
    const versionOfStep = numbering(isSmall ? undefined : history.steps.key.length);
    const writtenKeyCount = this.addWrites(keys, versionOfStep);
    this.keyCount = isWhole && history.openReads.size > 0 ? this.addOpenReads(keys, writtenKeyCount) : writtenKeyCount;
    for (let key = 0; key < this.keyCount; key += 1) this.versions.key.push(key);
    for (let version = 0; version < this.versions.key.length; version += 1) this.versions.firstRead.push(NONE);
    this.addReads(keys, versionOfStep);
  }

  get size(): number {
    return this.transactions.length;
  }

  /** The number of transactions, reads and writes. */
  get weight(): number {
    return this.size + this.reads.owner.length + this.writes.owner.length;
  }

  initialOf(key: number): number {
    return this.writes.owner.length + key;
  }

  /** NONE for an initial version. */
  writerOf(version: number): number {
    return version < this.writes.owner.length ? this.writes.owner.get(version) : NONE;
  }

  /** NONE for an initial version. */
  elementOf(version: number): number {
    return version < this.writes.owner.length ? this.observed.history.steps.element.get(this.writes.step.get(version)) : NONE;
  }

  /** For a list: the place of the write among those that reads show, from 1. Otherwise, and if no read shows it, 0. */
  placeOf(write: number): number {
    const { history, lists } = this.observed;
    return lists === undefined ? 0 : lists.position.get(history.steps.element.get(this.citedStepOf(write)));
  }

  /** The step that shows the place of a write: a transaction's last write to a register, and its first append to a list. */
  citedStepOf(write: number): number {
    const { reads, lists } = this.observed;
    let step = this.writes.step.get(write);
    while (lists !== undefined && reads.ownWrite.get(step) !== NONE) step = reads.ownWrite.get(step);
    return step;
  }

  /** The writes of each key. */
  writesByKey(): number[][] {
    const byKey = Array.from({ length: this.keyCount }, (): number[] => []);
    for (let write = 0; write < this.writes.owner.length; write += 1) byKey[this.versions.key.get(write)]?.push(write);
    return byKey;
  }

  /** Returns the number of keys. */
  private addWrites(keys: Numbering, versionOfStep: Numbering): number {
    const { writes, versions, transactions } = this;
    const { steps, transactions: all } = this.observed.history;
    const { nextWrite } = this.observed.reads;
    let keyCount = 0;
    for (let owner = 0; owner < transactions.length; owner += 1) {
      const transaction = transactions[owner] as number;
      writes.first.push(writes.owner.length);
      for (let step = all.firstStep.get(transaction); step < all.endStep.get(transaction); step += 1) {
        if (steps.element.get(step) === NONE || nextWrite.get(step) !== NONE) continue;
        if (keys.get(steps.key.get(step)) === NONE) keys.set(steps.key.get(step), keyCount++);
        versionOfStep.set(step, writes.owner.push(owner));
        writes.step.push(step);
        versions.key.push(keys.get(steps.key.get(step)));
      }
    }
    writes.first.push(writes.owner.length);
    return keyCount;
  }

  /** Returns the number of keys, with those that nobody wrote. */
  private addOpenReads(keys: Numbering, writtenKeyCount: number): number {
    let keyCount = writtenKeyCount;
    for (const [owner, transaction] of this.transactions.entries()) {
      for (const { key, fits } of this.observed.history.openReads.get(transaction) ?? []) {
        if (keys.get(key) === NONE) keys.set(key, keyCount++);
        addTo(this.openReads, owner, { key: keys.get(key), fits });
      }
    }
    return keyCount;
  }

  private addReads(keys: Numbering, versionOfStep: Numbering): void {
    const { reads, writes, versions, transactions } = this;
    const { steps, transactions: all } = this.observed.history;
    const { seen, source } = this.observed.reads;
    const lastWriteOfKey = new Column(this.keyCount, NONE);
    for (let owner = 0; owner < transactions.length; owner += 1) {
      const transaction = transactions[owner] as number;
      reads.first.push(reads.owner.length);
      for (let write = writes.first.get(owner); write < writes.first.get(owner + 1); write += 1)
        lastWriteOfKey.set(versions.key.get(write), write);
      for (let step = all.firstStep.get(transaction); step < all.endStep.get(transaction); step += 1) {
        const key = seen.get(step) === NONE ? NONE : keys.get(steps.key.get(step));
        if (key === NONE) continue;
        const version = source.get(step) === NONE ? this.initialOf(key) : versionOfStep.get(source.get(step));
        if (version === NONE) continue;
        const earlier = versions.firstRead.get(version);
        if (earlier !== NONE && reads.owner.get(earlier) === owner) continue;
        versions.firstRead.set(version, reads.owner.push(owner));
        reads.nextOfVersion.push(earlier);
        reads.step.push(step);
        reads.version.push(version);
        reads.ownWrite.push(lastWriteOfKey.get(key) >= writes.first.get(owner) ? lastWriteOfKey.get(key) : NONE);
      }
    }
    reads.first.push(reads.owner.length);
  }
}

type Numbering = Pick<Column, 'get' | 'set'>;

/** Without a length it is a map, so that a small part of a history costs little. */
function numbering(length: number | undefined): Numbering {
  if (length !== undefined) return new Column(length, NONE);
  const numbers = new Map<number, number>();
  return { get: (index) => numbers.get(index) ?? NONE, set: (index, value) => void numbers.set(index, value) };
}
