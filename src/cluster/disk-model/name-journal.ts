import type { Ms, System } from '../../core/index.ts';
import { type CutDraw, drawKeptCount, isReordering } from './cut-draws.ts';
import { WRITE_BACK_MS } from './file-model.ts';

/** With more changes of names than this, the oldest become durable without an fsync, as when a kernel commits its journal. */
const NAME_CHANGES_MAX = 256;
/** ext4 commits its journal after this time (the mount option `commit`). Other file systems wait as long as for the bytes of files. */
const COMMIT_MS: Ms = 5000;

interface Node {
  readonly number: number;
  readonly isDirectory: boolean;
}

/** One name before and after a change. */
export interface NameEntry {
  readonly directory: Node;
  readonly name: string;
  readonly before: Node | undefined;
  readonly after: Node | undefined;
}

/** A change builds on an earlier one if it needs something that the earlier one gives. */
interface Order {
  readonly needs: readonly string[];
  readonly gives: readonly string[];
}

interface Pending<Change> extends Order {
  readonly change: Change;
  readonly atMs: Ms;
  readonly directories: readonly number[];
  /** It is durable, although an earlier change is not. */
  readonly isSynced?: true;
}

/**
 * The changes of names (creating, linking, renaming, removing) that are not durable. Each becomes durable as a whole. They do so in order,
 * except under `posix`, where only changes that build on each other stay in order.
 */
export class NameJournal<Change> {
  readonly #committed: (change: Change) => void;
  readonly #now: () => Ms;
  readonly #isPosix: boolean;
  readonly #pendingMax: number;
  #pending: Pending<Change>[] = [];
  #changeCount = 0;
  #keptMarkMax = Number.POSITIVE_INFINITY;
  readonly #chosen = new Set<number>();

  /** `committed` is called for each change that has become durable. */
  constructor(committed: (change: Change) => void, now: () => Ms, fileSystem: System['fileSystem'], pendingMax: number = NAME_CHANGES_MAX) {
    this.#pendingMax = pendingMax;
    this.#now = now;
    this.#isPosix = fileSystem === 'posix';
    this.#committed = committed;
  }

  /** The number of the latest change. */
  get mark(): number {
    return this.#changeCount;
  }

  /** The changes up to this number are durable. */
  get durableMark(): number {
    return this.#changeCount - this.#pending.length;
  }

  /** Oldest first. */
  get pending(): readonly Change[] {
    return this.#pending.map(({ change }) => change);
  }

  /** Undefined for a change up to `durableMark`. */
  at(mark: number): Change | undefined {
    return this.#pending[mark - this.durableMark - 1]?.change;
  }

  isDurable(mark: number): boolean {
    return mark <= this.durableMark || this.#pending[mark - this.durableMark - 1]?.isSynced === true;
  }

  /** Gives this empty journal the state of another one. */
  copyFrom(other: NameJournal<Change>, copy: (change: Change) => Change): void {
    this.#pending = other.#pending.map((each) => ({ ...each, change: copy(each.change) }));
    this.#changeCount = other.#changeCount;
  }

  add(change: Change, entries: readonly NameEntry[] = []): void {
    const directories = entries.flatMap(({ directory, before, after }) => (before === after ? [] : directory.number));
    this.#pending.push({ change, atMs: this.#now(), directories, ...orderingConstraints(this.#isPosix ? entries : []) });
    this.#changeCount += 1;
    this.commit(this.#changeCount - this.#pendingMax);
  }

  /** Makes the changes durable, up to the one with this number. */
  commit(mark: number): void {
    const count = mark - this.durableMark;
    if (count > 0) for (const { change } of this.#pending.splice(0, count)) this.#committed(change);
  }

  /** Like `commit`. Under `posix`, it commits only the changes in this directory, and those that they build on. */
  commitDirectory(directory: number, mark: number): void {
    if (!this.#isPosix) return this.commit(mark);
    const needed = new Set<string>();
    for (const [i, each] of [...this.#pending.entries()].slice(0, Math.max(0, mark - this.durableMark)).reverse()) {
      if (!each.directories.includes(directory) && !each.gives.some((key) => needed.has(key))) continue;
      for (const key of each.gives) needed.delete(key);
      for (const key of each.needs) needed.add(key);
      this.#pending[i] = { ...each, isSynced: true };
    }
    while (this.#pending[0]?.isSynced) this.commit(this.durableMark + 1);
  }

  /** The next call of `takeLost` keeps no change after this mark, unless it is durable. */
  keepAtMost(mark: number): void {
    this.#keptMarkMax = Math.min(this.#keptMarkMax, mark);
  }

  /** The next call of `takeLost` loses the change with this number, and those that must stay behind it. */
  lose(mark: number): void {
    if (this.#isPosix) this.#chosen.add(mark);
    else if (mark > this.durableMark) this.keepAtMost(mark - 1);
  }

  /**
   * Removes the changes that a power cut loses, and returns them, oldest first. The caller undoes them, except at names that a kept change
   * has given to another file since, and then commits the rest.
   */
  takeLost(draw: CutDraw): Change[] {
    const dueMs = this.#now() - (this.#isPosix ? WRITE_BACK_MS : COMMIT_MS);
    this.commit(this.durableMark + this.#pending.findLastIndex(({ atMs }) => atMs <= dueMs) + 1);
    const keptCount = Math.min(drawKeptCount(this.#pending.length, draw), Math.max(0, this.#keptMarkMax - this.durableMark));
    const isAnyOrder = this.#isPosix && isReordering(draw);
    const lostKeys = new Set<string>();
    const lost = this.#pending.filter(({ needs, gives, isSynced }, i) => {
      const isDrawn = isAnyOrder ? draw(`name ${i}`) < 0.5 : i >= keptCount;
      const isLost = !isSynced && (isDrawn || this.#chosen.has(this.durableMark + i + 1) || needs.some((key) => lostKeys.has(key)));
      for (const key of gives) lostKeys[isLost ? 'add' : 'delete'](key);
      return isLost;
    });
    const lostSet = new Set(lost);
    this.#pending = this.#pending.filter((each) => !lostSet.has(each));
    this.#keptMarkMax = Number.POSITIVE_INFINITY;
    this.#chosen.clear();
    return lost.map(({ change }) => change);
  }

  clear(): void {
    this.#pending = [];
  }
}

/**
 * A name is taken only from the file that has got it, and is given again only when its file has moved away. A move to another directory
 * stays in order with the creation and the removal of both. So no power cut leaves a renamed file without a name.
 */
function orderingConstraints(entries: readonly NameEntry[]): Order {
  const directories = [...new Set(entries.map(({ directory }) => directory.number))];
  const subdirectories = entries.flatMap(({ before, after }) => [before, after].flatMap((node) => (node?.isDirectory ? node.number : [])));
  const ofMove = directories.length < 2 ? [] : [...directories, ...(subdirectories.length > 0 ? ['tree'] : [])];
  const shared = [...subdirectories, ...ofMove].map(String);
  const needs = [...shared];
  const gives = [...shared];
  for (const { directory, name, before, after } of entries) {
    const filled = `filled ${directory.number}/${name}`;
    const vacated = `vacated ${directory.number}/${name}`;
    const isMoved = before !== undefined && entries.some((other) => other.after === before);
    if (isMoved || after === undefined) needs.push(filled);
    if (before === after) continue;
    if (isMoved) gives.push(vacated);
    if (after === undefined) continue;
    needs.push(vacated);
    gives.push(filled);
  }
  return { needs, gives };
}
