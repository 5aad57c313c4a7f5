/**
 * What a power cut keeps of one file. The kernel writes each page back by itself, and stores the length apart from the pages. So each page
 * and the length can be as they were after any unsynced change: a new length can come without its bytes, which are then zeros.
 */
import type { Ms } from '../../core/index.ts';
import { BLOCK_BYTES, Blocks, pagesOf, type Space } from './blocks.ts';
import { type CutDraw, drawFileCut, type FileCut } from './cut-draws.ts';

export interface Loss {
  readonly lostBytes: number;
  readonly torn: boolean;
}

export interface FileLoss extends Loss {
  /** Where the first lost change began, or where it was torn. Undefined if nothing was lost. */
  readonly offset: number | undefined;
  /** The page at `offset` was lost, and a later write survived. */
  readonly isReordered?: true;
  /** The file has kept a length without the bytes up to it. */
  readonly hasZeros?: true;
}

/** From the first offset up to the second. */
export type Range = readonly [from: number, to: number];
const everything: Range = [0, Number.POSITIVE_INFINITY];

/** Where the bytes of a file are stored. */
export interface FileBytes {
  readonly length: number;
  /** A copy of the bytes in this range that the file has. */
  read(from: number, to: number): Uint8Array;
  /** A write beyond the end leaves zeros in between. */
  write(offset: number, bytes: Uint8Array): void;
  /** Cuts the bytes off, or extends them with zeros. */
  setLength(length: number): void;
}

/** What the files of one disk share. */
export interface Device {
  readonly space: Space;
  /** Whether a power cut can lose a page and keep a later one. */
  readonly reorders?: true;
  /** Whether the rest of the page in which a truncation ends can come back if the file grows again, as on XFS. */
  readonly keepsCutBytes?: boolean;
  /** Default: `REPLACED_BYTES_MAX`. */
  readonly replacedBytesMax?: number;
  now(): Ms;
}

/** If changes that are not synced have replaced more bytes than this, the oldest become durable, as when a kernel writes back. */
export const REPLACED_BYTES_MAX: number = 4 * 1024 * 1024;
/** Changes of this age are durable without a sync: the default of Linux's `vm.dirty_expire_centisecs`. */
export const WRITE_BACK_MS: Ms = 30_000;

const ENDS_MAX = 16;

const noBytes = new Uint8Array();

/** A change that is not durable yet, with all that is needed to undo it. `fallocate` can `clear` whole blocks, or `punch` them out. */
interface Change {
  readonly type: 'write' | 'clear' | 'punch' | 'resize';
  readonly atMs: Ms;
  readonly offset: number;
  /** Number of bytes that were written, cleared or cut off. */
  readonly size: number;
  /** The length of the file if this change and all later ones are lost. */
  readonly lengthBefore: number;
  /** The bytes from `offset` on that the change has overwritten or cut off. */
  readonly replaced: Uint8Array;
  /** The offsets of the pages that had never been written. The disk needs a commit to find them. */
  readonly newPages: readonly number[];
}

/** One file: its bytes as a process reads them, and the changes that a power cut may undo. */
export class FileModel {
  readonly #bytes: FileBytes;
  readonly #sectorBytes: number;
  readonly #device: Device;
  /** The blocks that have space on the disk, and those of them that were written. */
  #allocated = new Blocks();
  #written = new Blocks();
  /** Oldest first. */
  #changes: Change[] = [];
  #changeCount = 0;
  #replacedBytes = 0;
  /** By the offset of a page: its changes up to this mark are durable, although earlier changes of other pages are not. */
  #pageMarks = new Map<number, number>();
  /** The truncations and clears up to this mark are durable. */
  #blocksMark = 0;
  /** See `mayEndAt`. */
  #ends: readonly number[] = [];
  #committedMarkMax = Number.POSITIVE_INFINITY;
  #chosen: FileCut | undefined;

  /** A write is torn only at a multiple of `sectorBytes`. */
  constructor(bytes: FileBytes, sectorBytes: number, device: Device) {
    this.#device = device;
    this.#bytes = bytes;
    this.#sectorBytes = sectorBytes;
  }

  get length(): number {
    return this.#bytes.length;
  }

  get durableLength(): number {
    return this.#changes[0]?.lengthBefore ?? this.length;
  }

  /** Stands for the changes so far. A sync covers only the changes that were made before it was requested. */
  get mark(): number {
    return this.#changeCount;
  }

  /** Stands for the changes that are durable. */
  get durableMark(): number {
    return this.#changeCount - this.#changes.length;
  }

  /** Number of changes that are not durable. */
  get unsyncedCount(): number {
    return this.#changes.length;
  }

  /** Number of bytes that are kept to undo these changes. */
  get replacedBytes(): number {
    return this.#replacedBytes;
  }

  /** Gives this empty file the state of another one, whose bytes it has already. */
  copyFrom(other: FileModel): void {
    this.#allocated = other.#allocated.copy();
    this.#written = other.#written.copy();
    this.#changes = [...other.#changes];
    this.#pageMarks = new Map(other.#pageMarks);
    this.#ends = other.#ends;
    this.#changeCount = other.#changeCount;
    this.#replacedBytes = other.#replacedBytes;
    this.#blocksMark = other.#blocksMark;
  }

  /** A copy of all bytes, or of those in a range that the file has. */
  content(from = 0, to: number = this.length): Uint8Array {
    return this.#bytes.read(from, to);
  }

  /** How many of these bytes, from the first one on, fit on the disk. */
  roomAt(offset: number, size: number): number {
    if (this.#device.space.freeCount > size) return size;
    return Math.min(size, this.#allocated.endFrom(offset, this.#device.space.freeCount) - offset);
  }

  /** A write beyond the end leaves zeros in between. */
  write(offset: number, bytes: Uint8Array, type: 'write' | 'clear' | 'punch' = 'write'): void {
    this.#remember(type, offset, bytes.length);
    this.#bytes.write(offset, bytes);
    this.occupy(offset, offset + bytes.length);
  }

  /** Notes that this range has space on the disk. `isWritten`: it has data too, unlike after `fallocate`. */
  occupy(from: number, to: number, isWritten = true): void {
    const { count } = this.#allocated;
    this.#allocated.add(from, to);
    this.#device.space.give(count - this.#allocated.count);
    if (isWritten) this.#written.add(from, to);
  }

  /** Gives up the space of the blocks that are wholly in this range. */
  free(from: number, to: number = Number.POSITIVE_INFINITY): void {
    const { count } = this.#allocated;
    this.#allocated.remove(from, to);
    this.#written.remove(from, to);
    this.#device.space.give(count - this.#allocated.count);
  }

  /** The file has lost its last name, so other files can use its space. It keeps its blocks, because a power cut may bring it back. */
  unlinked(): void {
    this.#device.space.give(this.#allocated.count);
  }

  /** Cuts the file off, or extends it with zeros. */
  resize(length: number): void {
    if (length <= this.length) this.free(length);
    if (length === this.length) return;
    this.#remember('resize', length, Math.max(0, this.length - length));
    this.#bytes.setLength(length);
  }

  /** `fallocate` up to this offset can store it as the length, while an unsynced write has made the file longer still. */
  mayEndAt(length: number): void {
    if (length < this.length && this.#changes.length > 0) this.#ends = [...this.#ends, length].slice(-ENDS_MAX);
  }

  /** The end of the file is gone for good. */
  truncate(length: number): void {
    this.#bytes.setLength(length);
    this.free(length);
    this.#changeCount += 1;
    this.synced(this.mark);
  }

  /** The changes up to this mark are durable: all of them, or those in a range, with the length that is needed to read them. */
  synced(mark: number, range?: Range): void {
    if (range === undefined) return this.#forget(mark - this.durableMark);
    const pages = pagesOf(...range);
    // ext4 stores the length only for a new block or an append, and so not for an overwrite behind the length that it has stored.
    const stores = ({ type, offset, size, lengthBefore, newPages }: Change, i: number): boolean =>
      i < mark - this.durableMark &&
      (offset + size > lengthBefore && type === 'write' ? pagesOf(offset, offset + size) : newPages).some((page) => pages.includes(page));
    const storing = this.#changes.findLastIndex(stores);
    this.lengthSynced(mark, storing < 0 ? 0 : Math.min((pages.at(-1) ?? 0) + BLOCK_BYTES, this.#lengthAfter(storing + 1)));
    this.pagesSynced(mark, range);
  }

  /** The pages of this range are on the disk as they were at this mark. */
  pagesSynced(mark: number, [from, to]: Range): void {
    if (mark <= this.durableMark) return;
    for (const page of pagesOf(from, to)) this.#pageMarks.set(page, Math.max(mark, this.#pageMarks.get(page) ?? 0));
    while (this.#changes.length > 0 && this.isDurable(this.durableMark)) this.#forget(1);
  }

  /** The truncations and clears up to this mark are durable, and so is the length at this mark, as far as `lengthMax`. */
  lengthSynced(mark: number, lengthMax: number): void {
    const count = mark - this.durableMark;
    const length = Math.min(lengthMax, this.#lengthAfter(count));
    this.#blocksMark = Math.max(this.#blocksMark, mark);
    for (let i = count - 1, change = this.#changes[i]; change !== undefined && change.type !== 'resize'; i -= 1, change = this.#changes[i])
      if (change.lengthBefore < length) this.#changes[i] = { ...change, lengthBefore: length };
  }

  /** Whether no power cut can undo any part of the change that was made at this mark. */
  isDurable(mark: number): boolean {
    const change = this.#changes[mark - this.durableMark];
    if (change === undefined) return true;
    const { type, offset, size, lengthBefore } = change;
    if (type !== 'write')
      return mark < this.#blocksMark && (!this.#leavesRest(change) || this.#isPageSynced(offset - (offset % BLOCK_BYTES), mark));
    return offset + size <= lengthBefore && pagesOf(offset, offset + size).every((page) => this.#isPageSynced(page, mark));
  }

  /** The mark after the last write that a reader of this range sees only with a commit: it has made the file longer, or taken a new block. */
  allocationMark([from, to]: Range = everything): number {
    const isNeeded = ({ type, offset, size, lengthBefore, newPages }: Change, i: number): boolean =>
      (type === 'write' && lengthBefore < Math.min(to, offset + size)) ||
      newPages.some((page) => page < to && from < page + BLOCK_BYTES && !this.#isPageSynced(page, this.durableMark + i));
    return this.durableMark + this.#changes.findLastIndex(isNeeded) + 1;
  }

  /** Makes the changes durable that the kernel has written back because of their age. Returns whether there were any. */
  writeBackOld(): boolean {
    const dueMs = this.#device.now() - WRITE_BACK_MS;
    const count = this.#changes.findLastIndex(({ atMs }) => atMs <= dueMs) + 1;
    this.synced(this.durableMark + count);
    return count > 0;
  }

  /** The next call of `loseUnsynced` keeps no length and no new block from after this mark. */
  commitAtMost(mark: number): void {
    this.#committedMarkMax = Math.min(this.#committedMarkMax, mark);
  }

  /** The next call of `loseUnsynced` makes this cut instead of drawing one, as far as the durable changes allow it. */
  choose(cut: FileCut): void {
    this.#chosen = cut;
  }

  /** The lengths that the disk can have on the way through the write at this mark: at the end of a page, or of a `fallocate`. */
  lengthsWithin(mark: number): number[] {
    const { type, lengthBefore = 0, offset = 0, size = 0 } = this.#changes[mark - this.durableMark] ?? {};
    // Of the pages of a hole, only the first and the last one can matter.
    const ends = [lengthBefore + BLOCK_BYTES - (lengthBefore % BLOCK_BYTES), ...pagesOf(offset, offset + size), ...this.#ends];
    return type === 'write' ? ends.filter((length) => length > lengthBefore && length < offset + size) : [];
  }

  /** The offsets of the pages with unsynced writes. The page that was written last comes last. */
  unsyncedPages(): number[] {
    const pages = new Set<number>();
    for (const [i, { type, offset, size }] of this.#changes.entries())
      for (const page of type === 'resize' ? [] : pagesOf(offset, offset + size)) {
        pages.delete(page);
        if (!this.#isPageSynced(page, this.durableMark + i)) pages.add(page);
      }
    return [...pages];
  }

  /** Loses some of the changes that were not synced. Those that remain are durable. */
  loseUnsynced(draw: CutDraw, tornProbability: number): FileLoss {
    this.writeBackOld();
    const writes = this.#changes.map(({ type, offset, size }) => ({ offset, size: type === 'resize' ? 0 : size }));
    const pages = this.#device.reorders ? this.unsyncedPages() : undefined;
    const file = {
      durableMark: this.durableMark,
      writes,
      pages,
      sectorBytes: this.#sectorBytes,
      lengthsWithin: this.lengthsWithin.bind(this),
    };
    return this.#cut(this.#chosen ?? drawFileCut(file, draw, tornProbability));
  }

  /** Loses the unsynced writes since the last change of the length by `resize`. Earlier changes are durable. */
  dropWrites(): void {
    this.writeBackOld();
    this.#cut({ mark: this.durableMark + this.#changes.findLastIndex(({ type }) => type === 'resize') + 1 });
  }

  #cut(cut: FileCut): FileLoss {
    const changes = this.#changes;
    const countAt = (mark: number): number => Math.min(changes.length, Math.max(0, mark - this.durableMark));
    const committed = countAt(this.#committedMarkMax);
    const blocks = countAt(this.#blocksMark);
    const kept = countAt(cut.mark);
    const tornAt = kept + this.durableMark === cut.mark && cut.tornBytes ? (changes[kept]?.offset ?? 0) + cut.tornBytes : 0;
    const resized = changes.findLastIndex(({ type }, i) => type === 'resize' && i < blocks) + 1;
    const lengthCount = Math.max(resized, Math.min(countAt(cut.lengthMark ?? cut.mark), committed));
    const longer = lengthCount === kept && kept < committed ? (cut.length ?? tornAt) : 0;
    const length = Math.max(this.#lengthAfter(lengthCount), longer);
    // The disk finds no block that a lost commit has allocated, and after a lost truncation it finds the old ones.
    const countsMax = new Map<number, number>();
    for (const [i, { type, offset, size, newPages }] of changes.entries()) {
      const isLost = type === 'resize' ? i >= lengthCount : i >= committed;
      const pages = type === 'write' ? newPages : pagesOf(offset, offset + size).filter((page) => page >= offset);
      // Cleared blocks stay where they are, so later writes show in them.
      for (const page of isLost ? pages : []) if (!countsMax.has(page)) countsMax.set(page, type === 'clear' ? changes.length : i);
    }
    const keptUpTo = (i: number, page: number): number => {
      const own = cut.pageMarks?.get(page);
      if (this.#isPageSynced(page, this.durableMark + i)) return Number.POSITIVE_INFINITY;
      if (i >= (countsMax.get(page) ?? changes.length)) return 0;
      if (i < (own === undefined ? kept : countAt(own))) return Number.POSITIVE_INFINITY;
      return i === kept && own === undefined ? tornAt : 0;
    };
    const isKeptClear = ({ type }: Change, i: number): boolean => type !== 'write' && i < Math.max(lengthCount, blocks);
    const loss = this.#undo(length, keptUpTo, isKeptClear);
    this.#forget(changes.length);
    this.#committedMarkMax = Number.POSITIVE_INFINITY;
    this.#chosen = undefined;
    return loss;
  }

  /** `keptUpTo`: the offset up to which the change with this index survives in a page. */
  #undo(length: number, keptUpTo: (i: number, page: number) => number, isKeptClear: (change: Change, i: number) => boolean): FileLoss {
    let loss: FileLoss = { lostBytes: 0, torn: false, offset: undefined };
    let hasKeptLater = false;
    const cleared: Range[] = [];
    if (length < this.length) this.#written.remove(length, Number.POSITIVE_INFINITY);
    this.#bytes.setLength(length);
    for (const [i, change] of [...this.#changes.entries()].reverse()) {
      const { type, offset, size, replaced, lengthBefore } = change;
      if (type === 'resize' && !isKeptClear(change, i)) loss = { ...loss, offset };
      for (const page of pagesOf(offset, offset + size).reverse()) {
        const start = Math.max(offset, page);
        const end = Math.min(offset + size, page + BLOCK_BYTES);
        const from = Math.max(start, Math.min(end, keptUpTo(i, page)));
        const to = Math.max(from, Math.min(end, length));
        if (from < to && isKeptClear(change, i) && !(page < offset && this.#leavesRest(change))) cleared.push([from, to]);
        else if (from < to) {
          const before = new Uint8Array(to - from);
          before.set(replaced.subarray(from - offset, to - offset));
          this.#bytes.write(from, before);
          if (from < offset + replaced.length) this.occupy(from, to);
        }
        if (type === 'resize' || isKeptClear(change, i)) continue;
        const lostFrom = Math.max(start, Math.min(from, length));
        if (lostFrom < end) {
          const hasZeros = from < to && to > lengthBefore;
          const where = hasKeptLater
            ? { offset: page, torn: false, isReordered: true as const }
            : { offset: lostFrom, torn: lostFrom > offset };
          loss = { ...loss, ...where, lostBytes: loss.lostBytes + end - lostFrom, ...(hasZeros && { hasZeros }) };
        }
        hasKeptLater ||= lostFrom > start;
      }
    }
    for (const [from, to] of cleared) this.#bytes.write(from, new Uint8Array(to - from));
    return loss;
  }

  /** The length if only so many of the unsynced changes are kept. */
  #lengthAfter(count: number): number {
    return this.#changes[Math.max(0, count)]?.lengthBefore ?? this.length;
  }

  #leavesRest({ type, offset, size }: Change): boolean {
    return this.#device.keepsCutBytes === true && type === 'resize' && size > 0 && offset % BLOCK_BYTES !== 0;
  }

  #isPageSynced(page: number, mark: number): boolean {
    return mark < (this.#pageMarks.get(page) ?? 0);
  }

  #remember(type: Change['type'], offset: number, size: number): void {
    const replaced = offset < this.length ? this.content(offset, offset + size) : noBytes;
    const newPages = type === 'write' ? pagesOf(offset, offset + size).filter((page) => this.#written.endFrom(page) === page) : [];
    while (this.#replacedBytes > (this.#device.replacedBytesMax ?? REPLACED_BYTES_MAX)) this.#forget(1);
    this.#changes.push({ type, atMs: this.#device.now(), offset, size, lengthBefore: this.length, replaced, newPages });
    this.#changeCount += 1;
    this.#replacedBytes += replaced.length;
  }

  /** So many of the oldest changes are durable. */
  #forget(count: number): void {
    if (count > 0) for (const { replaced } of this.#changes.splice(0, count)) this.#replacedBytes -= replaced.length;
    if (this.#changes.length > 0) return;
    if (this.#pageMarks.size > 0) this.#pageMarks.clear();
    if (this.#ends.length > 0) this.#ends = [];
  }
}
