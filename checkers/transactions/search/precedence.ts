/**
 * What must happen before what, at one level: a graph of the starts and commits of transactions. A transaction reads at its start and writes
 * at its commit. Only snapshot isolation tells the two apart; at the other levels they are one vertex. Further vertices are junctions.
 */
import type { Order } from '../anomalies.ts';
import { Column, NONE } from '../columns.ts';
import { OK } from '../history.ts';
import type { Accesses } from './accesses.ts';
import type { Effort } from './effort.ts';
import { OrderGraph } from './order-graph.ts';

/**
 * Which earlier writes a transaction must not miss. `cursor`: those to a key that it reads and writes. `update`: all writes of the
 * transactions that it reads from or overwrites. `parallel`: the same, transitively. `snapshot`: all up to its start, and no transaction that
 * it overwrites commits later. `serial`: all.
 */
export type Visibility = 'cursor' | 'update' | 'parallel' | 'snapshot' | 'serial';

export interface Demands {
  readonly visibility: Visibility;
  readonly order: Order;
  /** Writers commit in this order, however stale reads are. No level demands that, but most stores do it. */
  readonly guess?: Guess;
}

export interface Guess {
  readonly order: Exclude<Order, 'data'>;
  /** A writer may commit this many events after its completion. */
  readonly slack: number;
  /** Transactions for which an earlier guess was wrong. */
  readonly exempt: ReadonlySet<number>;
}

const ACCESS_BYTES = 64;

export class Precedence {
  readonly accesses: Accesses;
  readonly visibility: Visibility;
  readonly graph: OrderGraph;
  /** The first edges are those of time. They are transitive, so a proof does not need the transactions along a path of them. */
  readonly timeEdgeCount: number;
  /** 1 if starts and commits are separate vertices. */
  private readonly shift: number;
  private vertexCount: number;

  /** Adds the edges that need no inference. */
  constructor(accesses: Accesses, { visibility, order, guess }: Demands, effort: Effort) {
    effort.allocate(accesses.weight * ACCESS_BYTES);
    effort.spend(accesses.weight * 8);
    this.accesses = accesses;
    this.visibility = visibility;
    this.shift = visibility === 'snapshot' ? 1 : 0;
    this.vertexCount = accesses.size << this.shift;
    const ends = new Column();
    const connect: Connect = (from, to) => {
      ends.push(from);
      ends.push(to);
    };
    if (this.shift === 1) for (let each = 0; each < accesses.size; each += 1) connect(this.start(each), this.commit(each));
    if (order !== 'data') this.connectByTime(order, connect);
    if (guess !== undefined) this.connectByTime(guess.order, connect, guess);
    this.timeEdgeCount = ends.length / 2;
    this.connectByData(connect);
    this.graph = new OrderGraph(this.vertexCount, effort);
    for (let i = 0; i < ends.length; i += 2) this.graph.add(ends.get(i), ends.get(i + 1));
  }

  start(transaction: number): number {
    return transaction << this.shift;
  }

  commit(transaction: number): number {
    return (transaction << this.shift) + this.shift;
  }

  /** NONE for a junction. */
  transactionAt(vertex: number): number {
    return vertex >> this.shift < this.accesses.size ? vertex >> this.shift : NONE;
  }

  /** Whether the read must return the latest version at the start of its transaction. */
  isFresh(read: number): boolean {
    return this.shift === 1 || this.visibility === 'serial' || this.accesses.reads.ownWrite.get(read) !== NONE;
  }

  /** Only a transaction that ended `ok` precedes others. Real time is a chain of junctions, one for each series of completions. */
  private connectByTime(order: Order, connect: Connect, guess?: Guess): void {
    const { transactions, size, writes, observed } = this.accesses;
    const { invocation, completion, outcome, client } = observed.history.transactions;
    const events = new Float64Array(2 * size);
    let count = 0;
    for (let each = 0; each < size; each += 1) {
      const transaction = transactions[each] as number;
      if (guess !== undefined && (writes.first.get(each) === writes.first.get(each + 1) || guess.exempt.has(transaction))) continue;
      events[count++] = invocation.get(transaction) * size + each;
      if (outcome.get(transaction) === OK) events[count++] = (completion.get(transaction) + (guess?.slack ?? 0)) * size + each;
    }
    const lastOfClient = new Map<number, number>();
    let junction = NONE;
    let hasSuccessor = true;
    for (const event of events.subarray(0, count).sort()) {
      const position = Math.floor(event / size);
      const each = (event - position * size) | 0;
      const transaction = transactions[each] as number;
      if (position === invocation.get(transaction)) {
        const before = order === 'realtime' ? junction : (lastOfClient.get(client.get(transaction)) ?? NONE);
        if (before !== NONE) connect(before, guess === undefined ? this.start(each) : this.commit(each));
        hasSuccessor = true;
      } else if (order === 'realtime') {
        if (hasSuccessor && junction !== NONE) connect(junction, this.vertexCount);
        if (hasSuccessor) junction = this.vertexCount++;
        hasSuccessor = false;
        connect(this.commit(each), junction);
      } else lastOfClient.set(client.get(transaction), this.commit(each));
    }
  }

  private connectByData(connect: Connect): void {
    const { accesses } = this;
    const { reads } = accesses;
    for (let read = 0; read < reads.owner.length; read += 1) {
      const writer = accesses.writerOf(reads.version.get(read));
      if (writer !== NONE) connect(this.commit(writer), this.start(reads.owner.get(read)));
    }
    for (const [key, writes] of accesses.writesByKey().entries()) {
      this.connectInitialReads(key, writes, connect);
      if (accesses.observed.lists !== undefined) this.connectAppends(writes, connect);
    }
  }

  /** A junction would lead a reader that also writes back to itself, so that one gets edges of its own. The search finds a second one. */
  private connectInitialReads(key: number, ofKey: readonly number[], connect: Connect): void {
    const { reads, writes, versions } = this.accesses;
    let junction = NONE;
    let updater = NONE;
    for (let read = versions.firstRead.get(this.accesses.initialOf(key)); read !== NONE; read = reads.nextOfVersion.get(read)) {
      if (reads.ownWrite.get(read) !== NONE) updater = reads.owner.get(read);
      else if (this.isFresh(read)) {
        if (junction === NONE) junction = this.vertexCount++;
        connect(this.start(reads.owner.get(read)), junction);
      }
    }
    for (const write of ofKey) {
      const writer = writes.owner.get(write);
      if (junction !== NONE) connect(junction, this.commit(writer));
      if (updater !== NONE && updater !== writer) connect(this.commit(updater), this.start(writer));
    }
  }

  private connectAppends(ofKey: readonly number[], connect: Connect): void {
    const { accesses } = this;
    const shown = ofKey.filter((write) => accesses.placeOf(write) > 0).sort((a, b) => accesses.placeOf(a) - accesses.placeOf(b));
    let last = NONE;
    for (const write of [...shown, ...ofKey.filter((each) => accesses.placeOf(each) === 0)]) {
      if (last !== NONE) connect(this.commit(last), this.start(accesses.writerOf(write)));
      if (accesses.placeOf(write) > 0) last = accesses.writerOf(write);
    }
  }
}

type Connect = (from: number, to: number) => void;
