/**
 * The anti-dependencies of registers. A read does not show what its value overwrote, so the order of a key's values is known only in part:
 *
 * - the empty state comes first;
 * - a value that a transaction read comes before the one that it then wrote;
 * - a value that a transaction left or saw comes before a different one that a later transaction finds or writes. "Later" means in the same
 *   client or in real time, so this holds only at the levels that promise that order. The edges that follow from it have kinds of their own.
 */
import { addTo } from '../../src/core/index.ts';
import type { Witness } from './anomalies.ts';
import { Column, NONE, PairTable } from './columns.ts';
import { Components } from './components.ts';
import { connectAll, Graph, type Link, PROCESS, REALTIME, RW, RW_BY_PROCESS, RW_BY_REALTIME, WR } from './graph.ts';
import { OK } from './history.ts';
import type { Analysis, Reads } from './reads.ts';
import { shortestCycle } from './shortest-path.ts';

/** How many concurrent values of a key are ordered before those of a later transaction. More would make the graph quadratic. */
const CONCURRENT_VALUES_MAX = 16;

/** For each reason why one value precedes another: the kind of the anti-dependencies that follow. */
const antiDependencies: ReadonlyMap<number, number> = new Map([
  [WR, RW],
  [PROCESS, RW_BY_PROCESS],
  [REALTIME, RW_BY_REALTIME],
]);

export class RegisterOrder {
  private readonly analysis: Analysis;
  private readonly reads: Reads;
  /** The vertices are elements. An edge has the two steps that show the order, and the kind WR if they are of one transaction. */
  private readonly order: Graph;
  /** The pairs of elements, numbered like the edges. */
  private readonly pairs = new PairTable();
  /** For each step: see `findElement`. */
  private readonly elements: Column;

  constructor(analysis: Analysis, reads: Reads) {
    this.analysis = analysis;
    this.reads = reads;
    this.order = new Graph(analysis.history.elements.write.length, 2 * analysis.history.steps.key.length);
    this.elements = new Column(analysis.history.steps.key.length);
    for (let step = 0; step < this.elements.length; step += 1) this.elements.set(step, this.findElement(step));
    // The weakest assumption comes first, because only the first reason for a pair is kept.
    this.orderWithinTransactions();
    this.orderByProcess();
    this.orderByRealTime();
    this.checkAcyclic();
  }

  addDependencies(graph: Graph): void {
    const { history } = this.analysis;
    const { steps, elements, versions, roots } = history;
    const { order, reads } = this;
    /** The reads of each version are a linked list. */
    const firstRead = new Column(versions.parent.length, NONE);
    const nextRead = new Column(steps.key.length);
    for (let read = steps.key.length - 1; read >= 0; read -= 1) {
      if (reads.seen.get(read) === NONE) continue;
      nextRead.set(read, firstRead.get(reads.seen.get(read)));
      firstRead.set(reads.seen.get(read), read);
    }
    const readsOf = (version: number): number[] => {
      const found: number[] = [];
      for (let read = firstRead.get(version); read !== NONE; read = nextRead.get(read)) found.push(read);
      return found;
    };
    const writesOfKey = new Map<number, number[]>();
    for (let step = 0; step < steps.key.length; step += 1)
      if (steps.element.get(step) !== NONE && this.elements.get(step) !== NONE) addTo(writesOfKey, steps.key.get(step), step);
    for (const [key, writes] of writesOfKey) connectAll(graph, history, RW, readsOf(roots.get(key)), writes);
    for (let element = 0; element < order.size; element += 1) {
      const version = elements.version.get(element);
      if (version === NONE) continue;
      const readers = readsOf(version);
      // The edges of one reason follow each other.
      for (let edge = order.firstEdge.get(element); edge !== NONE; ) {
        const reason = order.kind.get(edge);
        const writes: number[] = [];
        for (; edge !== NONE && order.kind.get(edge) === reason; edge = order.nextEdge.get(edge))
          writes.push(elements.write.get(order.target.get(edge)));
        connectAll(graph, history, antiDependencies.get(reason) ?? RW, readers, writes);
      }
    }
  }

  /** Why the value that was read comes before the written one: a clause, and the steps that show it. Undefined for the empty state. */
  reasonFor(read: number, write: number): { readonly clause: string; readonly steps: readonly number[] } | undefined {
    const { order } = this;
    const edge = this.pairs.find(this.elements.get(read), this.elements.get(write));
    if (edge === NONE) return undefined;
    const steps = [order.fromStep.get(edge), order.toStep.get(edge)] as const;
    return { clause: this.clauseOf(order.kind.get(edge), ...steps), steps };
  }

  /** The element that a step shows to other transactions or has from them: a committed transaction's last write to the key. Or NONE. */
  private findElement(step: number): number {
    const { steps } = this.analysis.history;
    const { source, nextWrite, isCommitted } = this.reads;
    const write = steps.element.get(step) === NONE ? source.get(step) : step;
    return write !== NONE && nextWrite.get(write) === NONE && isCommitted[steps.transaction.get(write)] === 1
      ? steps.element.get(write)
      : NONE;
  }

  private addOrder(earlier: number, later: number, reason: number): void {
    const from = this.elements.get(earlier);
    const to = this.elements.get(later);
    if (from === NONE || from === to || this.pairs.add(from, to) < this.order.target.length) return;
    this.order.add(from, to, reason, earlier, later);
  }

  private orderWithinTransactions(): void {
    const { steps } = this.analysis.history;
    for (let write = 0; write < steps.key.length; write += 1) {
      if (steps.element.get(write) === NONE || this.elements.get(write) === NONE) continue;
      for (let step = steps.previous.get(write); step !== NONE; step = steps.previous.get(step)) this.addOrder(step, write, WR);
    }
  }

  private orderByProcess(): void {
    const { history } = this.analysis;
    const { steps, transactions } = history;
    const clientKeys = new PairTable();
    const lastStep = new Column();
    for (let transaction = 0; transaction < history.size; transaction += 1) {
      for (let step = transactions.firstStep.get(transaction); step < transactions.endStep.get(transaction); step += 1) {
        if (this.elements.get(step) === NONE) continue;
        const pair = clientKeys.add(transactions.client.get(transaction), steps.key.get(step));
        if (pair === lastStep.length) lastStep.push(NONE);
        const last = lastStep.get(pair);
        if (last !== NONE && steps.transaction.get(last) !== transaction) this.addOrder(last, step, PROCESS);
        if (transactions.outcome.get(transaction) === OK) lastStep.set(pair, step);
      }
    }
  }

  private orderByRealTime(): void {
    const { events, steps, transactions } = this.analysis.history;
    /** By key: steps of completed transactions, after which no other transaction on that key has both begun and completed. */
    const latest = new Map<number, number[]>();
    for (let position = 0; position < events.transaction.length; position += 1) {
      const transaction = events.transaction.get(position);
      const invocation = transactions.invocation.get(transaction);
      if (invocation !== position && transactions.outcome.get(transaction) !== OK) continue;
      for (let step = transactions.firstStep.get(transaction); step < transactions.endStep.get(transaction); step += 1) {
        if (this.elements.get(step) === NONE) continue;
        const earlier = latest.get(steps.key.get(step)) ?? [];
        if (invocation === position) {
          for (const each of earlier) this.addOrder(each, step, REALTIME);
          continue;
        }
        const concurrent = earlier.filter((each) => transactions.completion.get(steps.transaction.get(each)) > invocation);
        if (!concurrent.some((each) => this.elements.get(each) === this.elements.get(step))) concurrent.push(step);
        if (concurrent.length > CONCURRENT_VALUES_MAX) concurrent.shift();
        latest.set(steps.key.get(step), concurrent);
      }
    }
  }

  /** A cycle within transactions alone is a cycle of reads, which is reported as G1c. */
  private checkAcyclic(): void {
    const { order } = this;
    const realtime = new Components(order, { kinds: WR | PROCESS | REALTIME });
    const process = new Components(order, { kinds: WR | PROCESS }, realtime);
    const cycle = shortestCycle(order, process.hasCycle ? process : realtime);
    if (cycle === undefined || cycle.every(({ kind }) => kind === WR)) return;
    const needs = process.hasCycle ? 'process' : 'realtime';
    this.analysis.anomalies.add({ rule: 'cyclic-versions', order: needs, presumesCommit: false, ...this.witnessOf(cycle) });
  }

  private witnessOf(cycle: readonly Link[]): Witness {
    const { history, words } = this.analysis;
    const owner = history.steps.transaction;
    const links = cycle.map(({ kind, from, to, fromStep, toStep }): Link => {
      const sentence = `${this.clauseOf(kind, fromStep, toStep)}, so ${words.element(from)} came before ${words.element(to)}.`;
      return { kind, from: owner.get(fromStep), to: owner.get(toStep), fromStep, toStep, sentence };
    });
    const within = links.filter(({ kind }) => kind === WR);
    const key = words.key(cycle[0]?.fromStep ?? 0);
    return {
      links: links.filter(({ kind }) => kind !== WR),
      steps: within.flatMap(({ fromStep, toStep }) => [fromStep, toStep]),
      conclusion: [...within.map(({ sentence }) => sentence), `No order of the values of ${key} satisfies all of this.`].join(' '),
    };
  }

  private clauseOf(reason: number, earlier: number, later: number): string {
    const { words } = this.analysis;
    if (reason === WR) return `${words.clause(earlier)} and then ${words.did(later)}`;
    if (reason === PROCESS) return `${words.clause(earlier)}, and later in the same client ${words.clause(later)}`;
    return `${words.clause(earlier)} and completed before ${words.owner(later)} began, which ${words.did(later)}`;
  }
}
