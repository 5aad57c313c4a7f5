/**
 * Finds the writes in the causal past of each read. The transactions are split into chains, in which each precedes the next; the
 * transactions of a client are one. The past of a transaction contains a prefix of each chain, and only the prefix's last write to a key
 * matters. One pass for each chain finds these prefixes. This costs as much time as vector clocks, but needs only one number per transaction.
 */

import { addTo } from '../../src/core/index.ts';
import { Column, NONE } from './columns.ts';
import { Components } from './components.ts';
import type { Cycles } from './cycles.ts';
import type { Graph } from './graph.ts';
import { PROCESS } from './graph.ts';
import type { ListOrder } from './list-order.ts';
import type { Analysis, Reads } from './reads.ts';
import { lastWritesOf } from './reads.ts';

interface Causality {
  /** The edges that make a transaction precede another. They have no cycle. */
  readonly kinds: number;
  readonly isRelevant: (transaction: number) => boolean;
  /** How many steps and edges may be looked at. */
  readonly budget: number;
}

export interface Dependencies extends Analysis {
  readonly reads: Reads;
  readonly graph: Graph;
  readonly cycles: Cycles;
  /** Undefined for registers. */
  readonly lists: ListOrder | undefined;
}

/** Takes a write that is visible to a read of its key. Returns true to end the search. */
export type Visit = (write: number, read: number) => boolean;

/** Visits the writes that precede a read, except those that also precede the write that it saw. Returns false if the budget ran out. */
export function visitCausalPast(dependencies: Dependencies, causality: Causality, visit: Visit): boolean {
  const { history, reads, graph } = dependencies;
  const { steps, transactions } = history;
  const { kinds, budget } = causality;
  const { sorted, rank } = topologicalOrder(dependencies, causality);
  const lastReadOfKey = new Column(history.roots.length, NONE);
  for (let step = 0; step < steps.key.length; step += 1) {
    const key = steps.key.get(step);
    if (reads.seen.get(step) !== NONE) lastReadOfKey.set(key, Math.max(lastReadOfKey.get(key), rank.get(steps.transaction.get(step))));
  }
  const rankOf = (write: number): number => rank.get(steps.transaction.get(write));
  /** For each transaction: the rank of the chain's last transaction that precedes it. */
  const past = new Column(history.size, NONE);
  let work = 0;

  for (const chain of chainsOf(dependencies, kinds, sorted, rank)) {
    const writesOfKey = new Map<number, number[]>();
    for (const writer of chain) for (const write of lastWritesOf(history, reads, writer)) addTo(writesOfKey, steps.key.get(write), write);
    const start = rank.get(chain[0] ?? 0);
    let end = NONE;
    for (const key of writesOfKey.keys()) end = Math.max(end, lastReadOfKey.get(key));
    for (let at = start, member = 0; at <= end; at += 1) {
      const transaction = sorted.get(at);
      const isMember = transaction === chain[member];
      if (isMember) member += 1;
      const known = past.get(transaction);
      work += 1;
      if (known === NONE && !isMember) continue;
      for (let read = transactions.firstStep.get(transaction); read < transactions.endStep.get(transaction); read += 1) {
        work += 1;
        if (reads.seen.get(read) === NONE) continue;
        const source = reads.source.get(read);
        const knownToSource = source === NONE ? NONE : past.get(steps.transaction.get(source));
        const write = knownToSource === known ? NONE : lastUpTo(writesOfKey.get(steps.key.get(read)) ?? [], rankOf, known);
        if (write !== NONE && rankOf(write) > knownToSource && visit(write, read)) return true;
      }
      for (let edge = graph.firstEdge.get(transaction); edge !== NONE; edge = graph.nextEdge.get(edge)) {
        work += 1;
        const next = graph.target.get(edge);
        if ((graph.kind.get(edge) & kinds) === 0 || rank.get(next) <= at || rank.get(next) > end) continue;
        past.set(next, Math.max(past.get(next), isMember ? at : known));
      }
    }
    for (let at = start; at <= end; at += 1) past.set(sorted.get(at), NONE);
    if (work > budget) return false;
  }
  return true;
}

/** The relevant transactions in an order that agrees with the edges, and the position of each in it; NONE for the others. */
function topologicalOrder({ graph }: Dependencies, { kinds, isRelevant }: Causality): { sorted: Column; rank: Column } {
  const components = new Components(graph, { kinds });
  const byNumber = new Column(graph.vertexCount + 1, NONE);
  for (let transaction = 0; transaction < graph.size; transaction += 1)
    if (isRelevant(transaction)) byNumber.set(components.numberOf(transaction), transaction);
  const sorted = new Column();
  const rank = new Column(graph.size, NONE);
  for (let number = byNumber.length - 1; number > 0; number -= 1)
    if (byNumber.get(number) !== NONE) rank.set(byNumber.get(number), sorted.push(byNumber.get(number)));
  return { sorted, rank };
}

/** Covers the transactions that precede another. A chain continues with its client if that order counts, and else with the nearest reader. */
function* chainsOf({ graph }: Dependencies, kinds: number, sorted: Column, rank: Column): Generator<number[]> {
  const isCovered = new Uint8Array(graph.size);
  const chainKind = (kinds & PROCESS) === 0 ? kinds : PROCESS;
  const successorOf = (transaction: number, among: number, mayBeCovered: boolean): number => {
    let nearest = NONE;
    for (let edge = graph.firstEdge.get(transaction); edge !== NONE; edge = graph.nextEdge.get(edge)) {
      const next = graph.target.get(edge);
      if ((graph.kind.get(edge) & among) === 0 || rank.get(next) === NONE || (!mayBeCovered && isCovered[next] === 1)) continue;
      if (nearest === NONE || rank.get(next) < rank.get(nearest)) nearest = next;
    }
    return nearest;
  };
  for (let at = 0; at < sorted.length; at += 1) if (successorOf(sorted.get(at), kinds, true) === NONE) isCovered[sorted.get(at)] = 1;
  for (let at = 0; at < sorted.length; at += 1) {
    if (isCovered[sorted.get(at)] === 1) continue;
    const chain: number[] = [];
    for (let next = sorted.get(at); next !== NONE; next = successorOf(next, chainKind, false)) {
      isCovered[next] = 1;
      chain.push(next);
    }
    yield chain;
  }
}

/** The last of the writes whose rank is at most `limit`, or NONE. Their ranks increase. */
function lastUpTo(writes: readonly number[], rankOf: (write: number) => number, limit: number): number {
  let low = 0;
  let high = writes.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (rankOf(writes[middle] as number) <= limit) low = middle + 1;
    else high = middle;
  }
  return low === 0 ? NONE : (writes[low - 1] as number);
}
