/**
 * The dependencies of lists. The longest read of a key gives the order of its appends. Committed appends that nobody read come after it, in
 * an unknown order.
 */
import { addTo } from '../../src/core/index.ts';
import { Column, NONE } from './columns.ts';
import { addDependency, connectAll, type Graph, RW, WW, WW_PRESUMED } from './graph.ts';
import { FAIL, OK } from './history.ts';
import { type Analysis, noteFutureRead, type Reads } from './reads.ts';

export interface ListOrder {
  /** For each key: its longest version. */
  readonly longest: Column;
  /** For each element: its position in the longest version, from 1; 0 if it is not in it. */
  readonly position: Column;
  /** The number of keys with appends of several committed transactions that nobody read. */
  readonly unorderedKeys: number;
}

export function addListDependencies(analysis: Analysis, reads: Reads, graph: Graph): ListOrder {
  const { history } = analysis;
  const { steps, versions, elements } = history;
  const longest = new Column(history.roots.length);
  const position = new Column(elements.write.length);
  /** For each prefix of a longest version: the next longer one. */
  const following = new Column(versions.parent.length, NONE);
  const unread = unreadAppends(analysis, reads);
  const path = new VersionPath(analysis, reads);
  for (let key = 0; key < longest.length; key += 1) {
    longest.set(key, path.walk(history.roots.get(key)));
    for (let version = longest.get(key); versions.parent.get(version) !== NONE; version = versions.parent.get(version)) {
      following.set(versions.parent.get(version), version);
      position.set(versions.element.get(version), versions.length.get(version));
    }
    addWriteOrder(analysis, reads, graph, { root: history.roots.get(key), following, position, unread: unread.get(key) ?? [] });
  }

  const readsOfLongest = new Map<number, number[]>();
  for (let step = 0; step < steps.key.length; step += 1) {
    const version = steps.version.get(step);
    const key = steps.key.get(step);
    if (version === NONE) {
      if (steps.element.get(step) !== NONE) checkEarlierReads(analysis, step, position.get(steps.element.get(step)), following, longest);
    } else if (version === reads.seen.get(step)) {
      // A read that ends with its own append adds nothing to that append's write dependency.
      if (version === longest.get(key) && unread.has(key)) addTo(readsOfLongest, key, step);
      const next = following.get(version);
      const write = next === NONE ? NONE : elements.write.get(versions.element.get(next));
      if (write === NONE || position.get(versions.element.get(next)) !== versions.length.get(next)) continue;
      if (reads.isCommitted[steps.transaction.get(write)] === 1) addDependency(graph, history, RW, step, write);
    }
  }
  for (const [key, keyReads] of readsOfLongest) connectAll(graph, history, RW, keyReads, unread.get(key) ?? []);
  return { longest, position, unorderedKeys: [...unread.values()].filter((writes) => writes.length > 1).length };
}

/** By key, the first append of each committed transaction that nobody read. */
function unreadAppends({ history }: Analysis, { isCommitted, ownWrite }: Reads): Map<number, number[]> {
  const { steps, elements } = history;
  const isUnread = (write: number): boolean => write !== NONE && elements.version.get(steps.element.get(write)) === NONE;
  const unread = new Map<number, number[]>();
  for (let step = 0; step < steps.key.length; step += 1) {
    if (steps.element.get(step) === NONE || !isUnread(step) || isCommitted[steps.transaction.get(step)] === 0) continue;
    let earlier = ownWrite.get(step);
    while (earlier !== NONE && !isUnread(earlier)) earlier = ownWrite.get(earlier);
    if (earlier === NONE) addTo(unread, steps.key.get(step), step);
  }
  return unread;
}

interface KeyOrder {
  readonly root: number;
  readonly following: Column;
  readonly position: Column;
  readonly unread: readonly number[];
}

/** Transactions that ended `ok` are also connected past those of unknown outcome, because read uncommitted knows only about the former. */
function addWriteOrder({ history }: Analysis, { isCommitted }: Reads, graph: Graph, { root, following, position, unread }: KeyOrder): void {
  const { steps, versions, elements, transactions } = history;
  const isOk = (write: number): boolean => transactions.outcome.get(steps.transaction.get(write)) === OK;
  let last = NONE;
  let lastOk = NONE;
  const connect = (write: number): void => {
    if (lastOk !== NONE && isOk(write)) addDependency(graph, history, WW, lastOk, write);
    if (last !== NONE && !(last === lastOk && isOk(write))) addDependency(graph, history, WW_PRESUMED, last, write);
  };
  for (let version = following.get(root); version !== NONE; version = following.get(version)) {
    const element = versions.element.get(version);
    const write = elements.write.get(element);
    if (write === NONE || isCommitted[steps.transaction.get(write)] === 0 || position.get(element) !== versions.length.get(version))
      continue;
    connect(write);
    last = write;
    if (isOk(write)) lastOk = write;
  }
  for (const write of unread) connect(write);
}

/** The reads of a transaction just before one of its appends must not contain the appended element, which is at `position`. */
function checkEarlierReads(analysis: Analysis, write: number, position: number, following: Column, longest: Column): void {
  const { steps, versions } = analysis.history;
  if (position === 0) return;
  for (let read = steps.previous.get(write); read !== NONE && steps.version.get(read) !== NONE; read = steps.previous.get(read)) {
    const version = steps.version.get(read);
    const isPrefix = following.get(version) !== NONE || version === longest.get(steps.key.get(read));
    if (isPrefix && versions.length.get(version) >= position) noteFutureRead(analysis, read, write);
  }
}

/** Walks the tree of a key's versions, and checks each version against its ancestors and siblings. */
class VersionPath {
  private readonly analysis: Analysis;
  private readonly reads: Reads;
  /** For each element: how often the current version contains it. */
  private readonly occurrences: Column;
  /** The appends of failed transactions in the current version. */
  private readonly failed = new Column();

  constructor(analysis: Analysis, reads: Reads) {
    this.analysis = analysis;
    this.reads = reads;
    this.occurrences = new Column(analysis.history.elements.write.length);
  }

  /** Returns the longest version. */
  walk(root: number): number {
    const { parent, firstChild, nextSibling, length } = this.analysis.history.versions;
    let longest = root;
    for (let version = firstChild.get(root); version !== NONE; ) {
      this.enter(version);
      if (length.get(version) > length.get(longest)) longest = version;
      let next = firstChild.get(version);
      for (; next === NONE && version !== root; version = parent.get(version)) {
        this.leave(version);
        next = nextSibling.get(version);
        if (next !== NONE) this.noteDivergence(version, next);
      }
      version = next;
    }
    return longest;
  }

  private enter(version: number): void {
    const { steps, versions, elements, transactions } = this.analysis.history;
    const { occurrences, failed } = this;
    const element = versions.element.get(version);
    const write = elements.write.get(element);
    const read = versions.read.get(version);
    occurrences.set(element, occurrences.get(element) + 1);
    if (write === NONE) return;
    if (occurrences.get(element) > 1) this.noteDuplicate(write, read);
    const outcome = transactions.outcome.get(steps.transaction.get(write));
    if (outcome === FAIL) return void failed.push(write);
    if (outcome === OK && failed.length > 0) this.noteDirtyUpdate(failed.get(failed.length - 1), write, read);
    const earlier = this.reads.ownWrite.get(write);
    if (earlier !== NONE && occurrences.get(steps.element.get(earlier)) === 0) this.noteReordering(earlier, write, read, outcome !== OK);
  }

  private leave(version: number): void {
    const { versions, elements } = this.analysis.history;
    const { occurrences, failed } = this;
    const element = versions.element.get(version);
    occurrences.set(element, occurrences.get(element) - 1);
    if (failed.length > 0 && failed.get(failed.length - 1) === elements.write.get(element)) failed.pop();
  }

  private noteDivergence(version: number, sibling: number): void {
    const { anomalies, words, history } = this.analysis;
    const { read, element, length } = history.versions;
    anomalies.note('incompatible-order', () => {
      const has = (each: number): string => `${words.owner(read.get(each))} read ${words.element(element.get(each))}`;
      const where = `At position ${length.get(version)} of ${words.key(read.get(version))}`;
      return {
        steps: [read.get(version), read.get(sibling)],
        conclusion: `${where}, ${has(version)} and ${has(sibling)}. A list only grows, so one of two reads must be a prefix of the other.`,
      };
    });
  }

  private noteDuplicate(write: number, read: number): void {
    const { anomalies, words } = this.analysis;
    anomalies.note('duplicate-elements', () => ({
      steps: [write, read],
      conclusion: `${words.clause(write)} once, but ${words.clause(read)}, which holds it twice.`,
    }));
  }

  private noteDirtyUpdate(failed: number, write: number, read: number): void {
    const { anomalies, words } = this.analysis;
    anomalies.note('dirty-update', () => ({
      steps: [failed, write, read],
      conclusion: `${words.clause(failed)} and failed, but ${words.clause(read)}, where the committed ${words.written(write)} of ${words.owner(write)} comes after it.`,
    }));
  }

  private noteReordering(earlier: number, write: number, read: number, presumesCommit: boolean): void {
    const { anomalies, words } = this.analysis;
    const first = words.written(earlier);
    const second = words.written(write);
    const conclusion = (): string =>
      `${words.clause(earlier)} and then ${second}, but ${words.clause(read)}, without ${first} before ${second}.`;
    anomalies.note('cyclic-versions', () => ({ steps: [earlier, write, read], conclusion: conclusion() }), presumesCommit);
  }
}
