/**
 * What ext4 keeps beyond POSIX, with its default options (`data=ordered`, `auto_da_alloc`). It has one journal for names, lengths and
 * allocated blocks, and a sync that needs a commit commits all of it.
 *
 * Where ext4 keeps something only most of the time, these rules keep it. So a loss that they allow is possible on ext4.
 *
 * Sources: fs/ext4/fsync.c and Documentation/admin-guide/ext4.rst of Linux.
 */
import { BLOCK_BYTES } from './blocks.ts';
import type { CutDraw, FileModel } from './file-model.ts';
import type { NameJournal } from './name-journal.ts';

const EDGES_MAX = 64;

/** Relates the changes of a file up to the mark `bytes` to the entry of the journal with the mark `entry`. */
interface Tie {
  readonly entry: number;
  readonly file: FileModel;
  readonly bytes: number;
}

export class Ext4Journal<Change> {
  readonly #names: NameJournal<Change>;
  readonly #blank: Change;
  /** If the entry is durable, so are these changes. */
  #flushed: Tie[] = [];
  /** If the entry is lost, so are the file's later changes. */
  #followers: Tie[] = [];
  /** By file: the entry of its latest tie in `#followers`. */
  readonly #followed = new WeakMap<FileModel, number>();
  /** The files whose next fsync commits the journal, and those whose next fdatasync does. */
  readonly #modified = new WeakSet<FileModel>();
  readonly #allocated = new WeakSet<FileModel>();
  /** The files that were truncated to zero, and not closed since. */
  readonly #emptied = new WeakSet<FileModel>();

  /** By file: the offsets at which entries up to this one have zeroed a part of a block. Their commit writes these blocks as they are then. */
  readonly #edges = new WeakMap<FileModel, { readonly entry: number; readonly offsets: readonly number[] }>();

  /** `blank`: an entry of the journal that changes no name. */
  constructor(names: NameJournal<Change>, blank: Change) {
    this.#names = names;
    this.#blank = blank;
  }

  /** The file's times, permissions or number of links change. */
  touch(file: FileModel): void {
    this.#modified.add(file);
  }

  /** The file is about to get a name. If that replaces another file, its bytes reach the disk first. */
  name(file: FileModel, replaces: boolean): void {
    this.#modified.add(file);
    this.#allocated.add(file);
    if (replaces) this.flush(file);
  }

  /** Calls `change`, which writes. A write that makes the file longer, or is the first to a block, survives only with a commit. */
  write(file: FileModel, offset: number, size: number, change: () => void): void {
    this.#modified.add(file);
    if (!file.overwrites(offset, size)) this.#follow(file);
    change();
    const isWritten = (block: number): boolean => block < offset + size && offset < block + BLOCK_BYTES;
    if (this.#edgesOf(file).some((edge) => isWritten(edge - (edge % BLOCK_BYTES)))) this.flush(file);
  }

  /** Calls `change`, which truncates the file or allocates or frees its blocks. That is an entry of the journal. `cleared`: the ends of a range that gets zeros. */
  resize(file: FileModel, change: () => void, cleared: readonly number[] = []): void {
    const { length } = file;
    this.#names.add(this.#blank);
    this.#modified.add(file);
    this.#follow(file);
    change();
    this.#flushed.push({ entry: this.#names.mark, file, bytes: file.mark });
    const edges = [...cleared, Math.min(length, file.length)].filter((offset) => offset % BLOCK_BYTES !== 0);
    this.#edges.set(file, { entry: this.#names.mark, offsets: [...this.#edgesOf(file), ...edges].slice(-EDGES_MAX) });
    if (file.length === 0) this.#emptied.add(file);
  }

  close(file: FileModel): void {
    if (this.#emptied.delete(file)) this.flush(file);
  }

  /** The file's changes so far are sent to the disk, so the next commit or sync makes them durable. */
  flush(file: FileModel): void {
    if (file.unsyncedCount === 0) return;
    this.#names.add(this.#blank);
    this.#flushed.push({ entry: this.#names.mark, file, bytes: file.mark });
    this.#settle();
  }

  /** Whether a sync of this regular file commits the journal. That of a directory always does. */
  commits(file: FileModel, isDataOnly: boolean): boolean {
    return (isDataOnly ? this.#allocated : this.#modified).has(file);
  }

  /** To be called after a sync, which also empties the cache of the disk. */
  synced(file: FileModel, isDataOnly: boolean): void {
    for (const tie of this.#flushed.splice(0)) tie.file.synced(tie.bytes);
    if (file.unsyncedCount > 0) return;
    this.#allocated.delete(file);
    if (!isDataOnly) this.#modified.delete(file);
  }

  /** Like `takeLost` of the names. The files must lose their changes afterwards. */
  takeLost(draw: CutDraw): Change[] {
    for (const { entry, file, bytes } of this.#followers) if (file.durableMark > bytes) this.#names.commit(entry);
    const lost = this.#names.takeLost(draw);
    const lastKept = this.#names.mark - lost.length;
    for (const { entry, file, bytes } of this.#flushed) if (entry <= lastKept) file.synced(bytes);
    for (const { entry, file, bytes } of this.#followers) if (entry > lastKept) file.keepAtMost(bytes);
    this.#flushed = [];
    this.#followers = [];
    return lost.filter((change) => change !== this.#blank);
  }

  #edgesOf(file: FileModel): readonly number[] {
    const edges = this.#edges.get(file);
    return edges !== undefined && edges.entry > this.#names.durableMark ? edges.offsets : [];
  }

  #follow(file: FileModel): void {
    const entry = this.#names.mark;
    this.#allocated.add(file);
    if (this.#followed.get(file) === entry) return;
    this.#followed.set(file, entry);
    this.#followers.push({ entry, file, bytes: file.mark });
    this.#settle();
  }

  /** Drops the ties of durable entries, which bounds their number. */
  #settle(): void {
    const isDurable = (tie: Tie | undefined): tie is Tie => tie !== undefined && tie.entry <= this.#names.durableMark;
    while (isDurable(this.#followers[0])) this.#followers.shift();
    for (let tie = this.#flushed[0]; isDurable(tie); tie = this.#flushed[0]) {
      tie.file.synced(tie.bytes);
      this.#flushed.shift();
    }
  }
}
