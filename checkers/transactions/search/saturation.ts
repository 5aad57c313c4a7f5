/**
 * Infers the order of writes in polynomial time, as Cobra and PolySI prune their constraints. A write comes before another one of its key if
 * its transaction precedes the other writer, or a reader of the other. It then commits before the other writer starts (first committer
 * wins), and its readers start before the other commits. Those edges order further writes, so the inference runs in rounds.
 *
 * Each vertex knows its ancestors within a window of the order, as a set of bits, so a round is linear in the history. The window of a short
 * history covers all of it. What a narrow window misses, the search finds when it matters.
 */
import { Column, NONE, PairTable } from '../columns.ts';
import type { Effort } from './effort.ts';
import type { Precedence } from './precedence.ts';

/** The ancestors of all vertices take this many words of 32 bits, times the thoroughness. */
const WINDOW_WORDS_IN_ALL = 2 ** 21;
const WINDOW_WORDS_MIN = 4;
/** A look at the earlier writes of a key ends after this many that add nothing, times the thoroughness. */
const IDLE_WRITES_MAX = 6;
/** Rounds end when one adds less than an edge for this many transactions, times the thoroughness. */
const TRANSACTIONS_PER_NEW_EDGE = 20;
const PREMISE_BYTES = 64;

export class Saturation {
  private readonly precedence: Precedence;
  private readonly effort: Effort;
  private readonly thoroughness: number;
  /** The number of the first inferred edge. */
  private readonly firstInferred: number;
  /** The ends of each inferred edge, and those of the path from which it follows. */
  private readonly inferred = new PairTable();
  private readonly premiseStart = new Column();
  private readonly premiseEnd = new Column();
  /** A power of two. The row of a position has the word `w` of its ancestors' positions at `w % words`. */
  private words = 1;
  private ancestors = new Int32Array(0);
  /** The writes that have started, as a linked list for each key. */
  private readonly latest: Int32Array;
  private readonly previous: Int32Array;
  private readonly ordered = new Column();
  private steps = 0;

  /** `thoroughness` is at least 1. */
  constructor(precedence: Precedence, effort: Effort, thoroughness: number) {
    this.precedence = precedence;
    this.effort = effort;
    this.thoroughness = thoroughness;
    this.firstInferred = precedence.graph.edgeCount;
    this.latest = new Int32Array(precedence.accesses.keyCount);
    this.previous = new Int32Array(precedence.accesses.writes.owner.length);
  }

  /** Leaves the graph sorted, or returns the edges of a cycle. */
  run(): number[] | undefined {
    const { graph, accesses } = this.precedence;
    const { effort, thoroughness } = this;
    const wanted = Math.max(WINDOW_WORDS_MIN * thoroughness, (WINDOW_WORDS_IN_ALL * thoroughness) / graph.size);
    const allowed = Math.min(wanted, effort.freeBytes / 8 / graph.size, 2 ** 30 / graph.size);
    while (this.words * 2 <= allowed && this.words * 32 < graph.size) this.words *= 2;
    effort.allocate(4 * this.words * graph.size);
    this.ancestors = new Int32Array(this.words * graph.size);
    let cycle = graph.sort();
    for (let isWorthwhile = true; isWorthwhile && cycle === undefined; ) {
      const before = graph.edgeCount;
      this.round();
      if (graph.edgeCount > before) cycle = graph.sort();
      isWorthwhile = (graph.edgeCount - before) * TRANSACTIONS_PER_NEW_EDGE * thoroughness > accesses.size;
    }
    effort.allocate(-this.ancestors.byteLength);
    this.ancestors = new Int32Array(0);
    return cycle;
  }

  /** The ends of the path of older edges from which an edge follows. Undefined if the edge was not inferred. */
  premiseOf(edge: number): readonly [start: number, end: number] | undefined {
    const index = edge - this.firstInferred;
    return index < 0 || index >= this.inferred.size ? undefined : [this.premiseStart.get(index), this.premiseEnd.get(index)];
  }

  private round(): void {
    const { precedence, latest, previous } = this;
    const { graph, accesses, visibility } = precedence;
    const { reads, writes, versions } = accesses;
    const edgeLimit = graph.edgeCount;
    this.ancestors.fill(0);
    latest.fill(NONE);
    for (let position = 0; position < graph.size; position += 1) {
      const vertex = graph.vertices[position] as number;
      this.collectAncestors(vertex, position, edgeLimit);
      const transaction = precedence.transactionAt(vertex);
      if (transaction === NONE) continue;
      const firstWrite = writes.first.get(transaction);
      const endWrite = writes.first.get(transaction + 1);
      if (vertex === precedence.start(transaction)) {
        // Below snapshot isolation all edges are dependencies, so at `parallel` every ancestor is visible.
        for (let read = reads.first.get(transaction); read < reads.first.get(transaction + 1); read += 1)
          if (reads.version.get(read) < writes.owner.length && (visibility === 'parallel' || precedence.isFresh(read)))
            this.orderBefore(reads.version.get(read), vertex, true);
        for (let write = firstWrite; write < endWrite; write += 1) {
          previous[write] = latest[versions.key.get(write)] as number;
          latest[versions.key.get(write)] = write;
        }
      }
      if (vertex === precedence.commit(transaction))
        for (let write = firstWrite; write < endWrite; write += 1) this.orderBefore(write, vertex, false);
      this.effort.spend(this.steps);
      this.steps = 0;
    }
  }

  private collectAncestors(vertex: number, position: number, edgeLimit: number): void {
    const { ancestors, words } = this;
    const { firstEdge, nextEdge, from, positions } = this.precedence.graph;
    const mask = words - 1;
    const row = position * words;
    const firstWord = Math.max(0, (position >> 5) - mask);
    for (let edge = firstEdge[vertex] as number; edge !== NONE; edge = nextEdge.get(edge)) {
      const parent = positions[from.get(edge)] as number;
      const lastWord = parent >> 5;
      this.steps += 1;
      if (edge >= edgeLimit || lastWord < firstWord) continue;
      const own = row + (lastWord & mask);
      if (((ancestors[own] as number) & (1 << parent)) !== 0) continue;
      const parentRow = parent * words;
      for (let word = firstWord; word <= lastWord; word += 1)
        (ancestors[row + (word & mask)] as number) |= ancestors[parentRow + (word & mask)] as number;
      (ancestors[own] as number) |= 1 << parent;
      this.steps += (lastWord - firstWord) >> 2;
    }
  }

  /** False if the window does not show it. */
  private precedes(earlier: number, later: number): boolean {
    const { positions } = this.precedence.graph;
    const from = positions[earlier] as number;
    const to = positions[later] as number;
    if (from >= to || (to >> 5) - (from >> 5) >= this.words) return false;
    return ((this.ancestors[to * this.words + ((from >> 5) & (this.words - 1))] as number) & (1 << from)) !== 0;
  }

  /** Finds the writes that come before `write`, because they precede `vertex`: the start of a reader of it, or its commit. */
  private orderBefore(write: number, vertex: number, isRead: boolean): void {
    const { precedence, ordered, previous } = this;
    const { writes, versions } = precedence.accesses;
    ordered.length = 0;
    if (isRead) ordered.push(precedence.commit(writes.owner.get(write)));
    let idle = IDLE_WRITES_MAX * this.thoroughness;
    for (let other = this.latest[versions.key.get(write)] as number; other !== NONE && idle > 0; other = previous[other] as number) {
      if (other === write) continue;
      const commit = precedence.commit(writes.owner.get(other));
      const premise = isRead ? commit : precedence.start(writes.owner.get(other));
      // The order of writes is transitive, so a write before an ordered one needs no edges.
      let isNew = this.precedes(premise, vertex);
      for (let i = 0; isNew && i < ordered.length; i += 1) isNew = !this.precedes(commit, ordered.get(i));
      this.steps += 1 + ordered.length;
      if (isNew) {
        ordered.push(commit);
        this.addOrder(other, write, premise, vertex);
      } else idle -= 1;
    }
  }

  private addOrder(earlier: number, later: number, premiseStart: number, premiseEnd: number): void {
    const { precedence } = this;
    const { reads, writes, versions } = precedence.accesses;
    const writer = writes.owner.get(later);
    this.addEdge(precedence.commit(writes.owner.get(earlier)), precedence.start(writer), premiseStart, premiseEnd);
    for (let read = versions.firstRead.get(earlier); read !== NONE; read = reads.nextOfVersion.get(read))
      if (reads.owner.get(read) !== writer && precedence.isFresh(read))
        this.addEdge(precedence.start(reads.owner.get(read)), precedence.commit(writer), premiseStart, premiseEnd);
  }

  private addEdge(from: number, to: number, premiseStart: number, premiseEnd: number): void {
    this.steps += 1;
    if (this.precedes(from, to) || this.inferred.add(from, to) < this.premiseStart.length) return;
    this.effort.allocate(PREMISE_BYTES);
    this.premiseStart.push(premiseStart);
    this.premiseEnd.push(premiseEnd);
    this.precedence.graph.add(from, to);
  }
}
