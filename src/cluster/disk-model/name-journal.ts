import type { Ms, System } from '../../core/index.ts';
import { type CutDraw, drawKeptCount, WRITE_BACK_MS } from './file-model.ts';

/** With more changes of names than this, the oldest become durable without an fsync, as when a kernel commits its journal. */
const NAME_CHANGES_MAX = 256;
/** ext4 commits its journal after this time (the mount option `commit`). Other file systems wait as long as for the bytes of files. */
const COMMIT_MS: Ms = 5000;

/** The changes of names (creating, linking, renaming, removing) that are not durable. They become durable in order, each as a whole. */
export class NameJournal<Change> {
  readonly #committed: (change: Change) => void;
  readonly #now: () => Ms;
  readonly #commitMs: Ms;
  #changes: Change[] = [];
  /** The time of each change. */
  #times: Ms[] = [];
  #changeCount = 0;
  #keptMarkMax = Number.POSITIVE_INFINITY;

  /** `committed` is called for each change that has become durable. */
  constructor(committed: (change: Change) => void, now: () => Ms, fileSystem: System['fileSystem']) {
    this.#now = now;
    this.#commitMs = fileSystem === 'posix' ? WRITE_BACK_MS : COMMIT_MS;
    this.#committed = committed;
  }

  /** The number of the latest change. */
  get mark(): number {
    return this.#changeCount;
  }

  /** The number of the latest durable change. */
  get durableMark(): number {
    return this.#changeCount - this.#changes.length;
  }

  /** Oldest first. */
  get pending(): readonly Change[] {
    return this.#changes;
  }

  add(change: Change): void {
    this.#changes.push(change);
    this.#times.push(this.#now());
    this.#changeCount += 1;
    this.commit(this.#changeCount - NAME_CHANGES_MAX);
  }

  /** Makes the changes durable, up to the one with this number. */
  commit(mark: number): void {
    const count = mark - this.durableMark;
    if (count <= 0) return;
    this.#times.splice(0, count);
    for (const change of this.#changes.splice(0, count)) this.#committed(change);
  }

  /** The next call of `takeLost` keeps no change after this mark, unless it is durable. */
  keepAtMost(mark: number): void {
    this.#keptMarkMax = Math.min(this.#keptMarkMax, mark);
  }

  /** Removes the changes that a power cut loses, and returns them, oldest first. The caller undoes them, and then commits the rest. */
  takeLost(draw: CutDraw): Change[] {
    const dueMs = this.#now() - this.#commitMs;
    this.commit(this.durableMark + this.#times.findLastIndex((atMs) => atMs <= dueMs) + 1);
    const keptCount = Math.min(drawKeptCount(this.#changes.length, draw), Math.max(0, this.#keptMarkMax - this.durableMark));
    this.#keptMarkMax = Number.POSITIVE_INFINITY;
    this.#times.length = keptCount;
    return this.#changes.splice(keptCount);
  }

  clear(): void {
    this.#changes = [];
    this.#times = [];
  }
}
