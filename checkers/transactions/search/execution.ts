/** Runs transactions in the order of the graph, and says what must change where the level does not allow a read or a commit. */
import { Column, NONE } from '../columns.ts';
import type { Effort } from './effort.ts';
import type { Precedence } from './precedence.ts';
import type { Clause, Rules } from './solver.ts';

export class Execution implements Rules {
  private readonly precedence: Precedence;
  private readonly effort: Effort;
  /** For each key: its present version. */
  private readonly latest: Int32Array;
  /** For each committed version: the one before it and, unless it is the present one, the one after it. */
  private readonly previous: Int32Array;
  private readonly following: Int32Array;
  /** For each transaction: the last walk that found it visible, and to which transaction. A complement means by being overwritten. */
  private readonly visibleIn: Int32Array;
  private readonly visibleTo: Int32Array;
  private readonly queue = new Column();
  private walks = 0;
  private writesOfKeys: number[][] | undefined;

  constructor(precedence: Precedence, effort: Effort) {
    const { accesses } = precedence;
    this.precedence = precedence;
    this.effort = effort;
    this.latest = new Int32Array(accesses.keyCount).map((_, key) => accesses.initialOf(key));
    this.previous = new Int32Array(accesses.versions.key.length);
    this.following = new Int32Array(accesses.versions.key.length);
    this.visibleIn = new Int32Array(accesses.size);
    this.visibleTo = new Int32Array(accesses.size);
  }

  apply(vertex: number): Clause | undefined {
    const { precedence, latest } = this;
    const { writes, versions } = precedence.accesses;
    const transaction = precedence.transactionAt(vertex);
    if (transaction === NONE) return undefined;
    const isStart = vertex === precedence.start(transaction);
    const broken = isStart ? (this.checkReads(transaction) ?? this.checkOpenReads(transaction)) : this.checkFirstCommitter(transaction);
    if (broken !== undefined || vertex !== precedence.commit(transaction)) return broken;
    for (let write = writes.first.get(transaction); write < writes.first.get(transaction + 1); write += 1) {
      const key = versions.key.get(write);
      this.previous[write] = latest[key] as number;
      this.following[latest[key] as number] = write;
      latest[key] = write;
    }
    return undefined;
  }

  undo(vertex: number): void {
    const { precedence } = this;
    const { writes, versions } = precedence.accesses;
    const transaction = precedence.transactionAt(vertex);
    if (transaction === NONE || vertex !== precedence.commit(transaction)) return;
    for (let write = writes.first.get(transaction); write < writes.first.get(transaction + 1); write += 1)
      this.latest[versions.key.get(write)] = this.previous[write] as number;
  }

  private checkReads(reader: number): Clause | undefined {
    const { precedence } = this;
    const { reads, writes, versions } = precedence.accesses;
    let stale: number[] | undefined;
    for (let read = reads.first.get(reader); read < reads.first.get(reader + 1); read += 1) {
      const version = reads.version.get(read);
      if (this.latest[versions.key.get(version)] === version) continue;
      if (precedence.isFresh(read)) {
        const missed = writes.owner.get(this.following[version] as number);
        return this.unlessOlder(missed, version, [precedence.start(reader), precedence.commit(missed)], []);
      }
      stale ??= [];
      stale.push(version);
    }
    if (stale === undefined || precedence.visibility === 'cursor') return undefined;
    return precedence.visibility === 'update' ? this.checkNeighbours(reader, stale) : this.checkAncestors(reader, stale);
  }

  /** If the present version does not fit, the reader starts before it is written, or one that fits is written between the two. */
  private checkOpenReads(reader: number): Clause | undefined {
    const { precedence, latest } = this;
    const { accesses, graph } = precedence;
    // Below snapshot isolation, other reads of the transaction may be stale, so the present version would not explain them together.
    if (accesses.openReads.size === 0 || !['snapshot', 'serial'].includes(precedence.visibility)) return undefined;
    const read = accesses.openReads.get(reader)?.find(({ key, fits }) => !fits(accesses.elementOf(latest[key] as number)));
    if (read === undefined) return undefined;
    const start = precedence.start(reader);
    const present = accesses.writerOf(latest[read.key] as number);
    const pairs = present === NONE ? [] : [start, precedence.commit(present)];
    this.writesOfKeys ??= accesses.writesByKey();
    const writes = this.writesOfKeys[read.key] ?? [];
    this.effort.spend(4 * writes.length);
    for (const write of writes) {
      const writer = accesses.writerOf(write);
      if (writer === reader || !read.fits(accesses.elementOf(write))) continue;
      const commit = precedence.commit(writer);
      const isOverwritten = (graph.positions[commit] as number) < (graph.positions[start] as number);
      if (isOverwritten) pairs.push(precedence.commit(present), commit);
      else pairs.push(commit, start);
    }
    return { pairs, support: [start] };
  }

  /** One of the pairs holds, or the writer commits before the version was written. */
  private unlessOlder(writer: number, version: number, pairs: number[], support: readonly number[]): Clause {
    const { precedence } = this;
    const source = precedence.accesses.writerOf(version);
    if (source !== NONE) pairs.push(precedence.commit(writer), precedence.commit(source));
    return { pairs, support };
  }

  /** Of two transactions that write one key, one commits before the other starts. */
  private checkFirstCommitter(writer: number): Clause | undefined {
    const { precedence } = this;
    const { accesses, graph } = precedence;
    const { writes, versions } = accesses;
    const start = precedence.start(writer);
    for (let write = writes.first.get(writer); write < writes.first.get(writer + 1); write += 1) {
      const other = accesses.writerOf(this.latest[versions.key.get(write)] as number);
      if (other !== NONE && (graph.positions[precedence.commit(other)] as number) > (graph.positions[start] as number))
        return { pairs: [precedence.commit(other), start, precedence.commit(writer), precedence.start(other)], support: [] };
    }
    return undefined;
  }

  /** Update atomic: the reader must not have read from a newer writer of a stale version's key, nor overwrite one. */
  private checkNeighbours(reader: number, stale: readonly number[]): Clause | undefined {
    const { accesses } = this.precedence;
    const { reads, writes, versions } = accesses;
    const sources = new Set<number>();
    const written = new Set<number>();
    for (let read = reads.first.get(reader); read < reads.first.get(reader + 1); read += 1)
      sources.add(accesses.writerOf(reads.version.get(read)));
    for (let write = writes.first.get(reader); write < writes.first.get(reader + 1); write += 1) written.add(versions.key.get(write));
    for (const version of stale) {
      for (let newer = version; newer !== this.latest[versions.key.get(version)]; ) {
        newer = this.following[newer] as number;
        const writer = writes.owner.get(newer);
        this.effort.spend(4 + writes.first.get(writer + 1) - writes.first.get(writer));
        if (sources.has(writer)) return this.unlessOlder(writer, version, [], [reader, writer]);
        for (let write = writes.first.get(writer); write < writes.first.get(writer + 1); write += 1)
          if (written.has(versions.key.get(write))) return this.unlessOlder(writer, version, [reader, writer], []);
      }
    }
    return undefined;
  }

  /** Parallel snapshot isolation: no path of reads and overwrites may lead from a newer writer of a stale version's key to the reader. */
  private checkAncestors(reader: number, stale: readonly number[]): Clause | undefined {
    const { queue, visibleIn, visibleTo } = this;
    const { accesses, graph } = this.precedence;
    const { reads, writes, versions } = accesses;
    const positionOf = (version: number): number => graph.positions[accesses.writerOf(version)] ?? NONE;
    const oldest = new Map(stale.toSorted((a, b) => positionOf(b) - positionOf(a)).map((version) => [versions.key.get(version), version]));
    const floor = stale.reduce((least, version) => Math.min(least, positionOf(this.following[version] as number)), graph.size);
    const walk = ++this.walks;
    const reach = (version: number, to: number): void => {
      const writer = accesses.writerOf(version);
      if (positionOf(version) < floor || visibleIn[writer] === walk) return;
      visibleIn[writer] = walk;
      visibleTo[writer] = to;
      queue.push(writer);
    };
    queue.length = 0;
    queue.push(reader);
    for (let head = 0; head < queue.length; head += 1) {
      const visible = queue.get(head);
      const firstRead = reads.first.get(visible);
      const endRead = reads.first.get(visible + 1);
      this.effort.spend(4 + endRead - firstRead + writes.first.get(visible + 1) - writes.first.get(visible));
      for (let read = firstRead; read < endRead; read += 1) reach(reads.version.get(read), visible);
      for (let write = writes.first.get(visible); write < writes.first.get(visible + 1); write += 1) {
        const key = versions.key.get(write);
        const missed = visible === reader ? undefined : oldest.get(key);
        if (missed !== undefined && positionOf(write) > positionOf(missed)) return this.unlessInvisible(visible, reader, missed);
        reach((visible === reader ? this.latest[key] : this.previous[write]) as number, ~visible);
      }
    }
    return undefined;
  }

  private unlessInvisible(writer: number, reader: number, version: number): Clause {
    const pairs: number[] = [];
    const path = [writer];
    for (let at = writer; at !== reader; path.push(at)) {
      const next = this.visibleTo[at] as number;
      if (next < 0) pairs.push(~next, at);
      at = next < 0 ? ~next : next;
    }
    return this.unlessOlder(writer, version, pairs, path);
  }
}
