/**
 * What ext4 keeps beyond POSIX, with its default options (`data=ordered`, `delalloc`, `dioread_nolock`, `auto_da_alloc`). It has one journal
 * for names, lengths and allocated blocks. A commit does not wait for the bytes of new blocks, which read as zeros until a later commit.
 *
 * The kernel may write back and commit at any time. A sync then finds less to do, so it is only certain to commit the journal up to the
 * last change that it needs itself.
 *
 * Sources: fs/ext4/fsync.c and inode.c of Linux, and the states that `real-states.full.test.ts` finds.
 */
import type { CutDraw } from './cut-draws.ts';
import type { FileModel, Range } from './file-model.ts';
import type { NameJournal } from './name-journal.ts';

/** Relates the changes of a file up to the mark `bytes` to the entry of the journal with the mark `entry`. */
interface Tie {
  readonly entry: number;
  readonly file: FileModel;
  readonly bytes: number;
}

/** If the entry is durable, so are these pages of the file, and its truncations, clears and length as far as `lengthMax`. */
interface Flush extends Tie {
  readonly lengthMax?: number;
  readonly pages?: Range;
}

/** The entries that a file's fsync needs, that its fdatasync needs, and of its latest tie in `#followers`. */
interface Marks {
  readonly touched: number;
  readonly resized: number;
  readonly followed?: number;
  /** It was truncated to zero, and not closed since. */
  readonly isEmptied?: boolean;
}

export class Ext4Journal<Change> {
  readonly #names: NameJournal<Change>;
  readonly #blank: Change;
  #flushes: Flush[] = [];
  /** If the entry is lost, so are the file's later lengths and new blocks. */
  #followers: Tie[] = [];
  readonly #marks = new WeakMap<FileModel, Marks>();

  /** `blank`: an entry of the journal that changes no name. */
  constructor(names: NameJournal<Change>, blank: Change) {
    this.#names = names;
    this.#blank = blank;
  }

  /** Gives this empty journal the state of another one. `files`: the copy of each file of that one. */
  copyFrom(other: Ext4Journal<Change>, files: ReadonlyMap<FileModel, FileModel>): void {
    const copy = <Each extends Tie>(tie: Each): Each => ({ ...tie, file: files.get(tie.file) });
    this.#flushes = other.#flushes.filter(({ file }) => files.has(file)).map(copy);
    this.#followers = other.#followers.filter(({ file }) => files.has(file)).map(copy);
    for (const [file, copied] of files) this.#marks.set(copied, other.#marksOf(file));
  }

  /** The file's times, permissions or names have changed. */
  touch(file: FileModel): void {
    this.#note(file, { touched: this.#names.mark });
  }

  /** The file is about to replace another one. Its write-back begins, so the rename survives only with its length. */
  flush(file: FileModel): void {
    if (file.unsyncedCount > 0) this.#tie(file, { lengthMax: file.length });
  }

  /** Calls `change`, which writes. `direct`: the range of a write with `O_DIRECT`, which is in the disk's cache when it returns. */
  write(file: FileModel, change: () => void, direct?: Range): void {
    this.touch(file);
    this.#follow(file);
    change();
    if (direct === undefined) return;
    this.#tie(file, { pages: direct, ...(file.allocationMark(direct) > file.durableMark && { lengthMax: direct[1] }) });
  }

  /** Calls `change`, which truncates the file or allocates or frees its blocks. That is an entry of the journal. */
  resize(file: FileModel, change: () => void): void {
    const bytes = file.mark;
    change();
    this.#tie(file, { lengthMax: 0 });
    const entry = this.#names.mark;
    // A truncation that is too large to be undone is durable at once.
    if (file.durableMark > bytes && file.unsyncedCount === 0) this.#names.commit(entry);
    this.#followers.push({ entry, file, bytes });
    this.#note(file, { touched: entry, resized: entry, followed: entry, ...(file.length === 0 && { isEmptied: true }) });
  }

  close(file: FileModel): void {
    if (this.#marksOf(file).isEmptied !== true) return;
    this.#note(file, { isEmptied: false });
    this.flush(file);
  }

  /** The entry up to which a sync of this regular file commits the journal. That of a directory commits all of it. */
  markOfSync(file: FileModel, isDataOnly: boolean, range?: Range): number {
    this.#settle();
    const { touched, resized } = this.#marksOf(file);
    const needed = file.allocationMark(range);
    const allocated = needed > file.durableMark ? this.#followers.findLast((tie) => tie.file === file && tie.bytes < needed) : undefined;
    return Math.max(resized, allocated?.entry ?? 0, isDataOnly ? 0 : touched);
  }

  /** To be called after a sync, which also empties the cache of the disk. */
  synced(): void {
    for (const flush of this.#flushes) if (flush.lengthMax === undefined) apply(flush);
    this.#flushes = this.#flushes.filter(({ lengthMax }) => lengthMax !== undefined);
    this.#settle();
  }

  /** Like `takeLost` of the names. The files must lose their changes afterwards. */
  takeLost(draw: CutDraw): Change[] {
    const lost = this.#names.takeLost(draw);
    const lastKept = this.#names.mark - lost.length;
    for (const flush of this.#flushes) if (flush.entry <= lastKept) apply(flush);
    for (const { entry, file, bytes } of this.#followers) if (entry > lastKept) file.commitAtMost(bytes);
    this.#flushes = [];
    this.#followers = [];
    return lost.filter((change) => change !== this.#blank);
  }

  #marksOf(file: FileModel): Marks {
    return this.#marks.get(file) ?? { touched: 0, resized: 0 };
  }

  #note(file: FileModel, marks: Partial<Marks>): void {
    this.#marks.set(file, { ...this.#marksOf(file), ...marks });
  }

  #tie(file: FileModel, parts: Pick<Flush, 'lengthMax' | 'pages'>): void {
    this.#names.add(this.#blank);
    this.#flushes.push({ entry: this.#names.mark, file, bytes: file.mark, ...parts });
    this.#settle();
  }

  #follow(file: FileModel): void {
    const entry = this.#names.mark;
    if (this.#marksOf(file).followed === entry) return;
    this.#note(file, { followed: entry });
    this.#followers.push({ entry, file, bytes: file.mark });
    this.#settle();
  }

  /** Drops the ties of durable entries, which bounds their number. */
  #settle(): void {
    const isDurable = (tie: Tie | undefined): tie is Tie => tie !== undefined && tie.entry <= this.#names.durableMark;
    while (isDurable(this.#followers[0])) this.#followers.shift();
    for (let flush = this.#flushes[0]; isDurable(flush); flush = this.#flushes[0]) {
      apply(flush);
      this.#flushes.shift();
    }
  }
}

function apply({ file, bytes, lengthMax, pages }: Flush): void {
  if (lengthMax !== undefined) file.lengthSynced(bytes, lengthMax);
  if (pages !== undefined) file.pagesSynced(bytes, pages);
}
