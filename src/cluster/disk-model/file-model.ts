import { drawUnit, type Ms, type NodeId, type System } from '../../core/index.ts';
import { BLOCK_BYTES, Blocks, type Space } from './blocks.ts';

/** Returns a number in [0, 1) for each question about one power cut. */
export type CutDraw = (what: string) => number;

export interface Loss {
  readonly lostBytes: number;
  readonly torn: boolean;
}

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
  /** Which unsynced pages a power cut can lose although it keeps a later one: see `reorderingOf`. Absent: none. */
  readonly reorders?: 'overwrites' | 'writes';
  now(): Ms;
}

/** Probabilities that a power cut loses all changes that were not synced, or keeps all of them. Otherwise it keeps the earlier ones. */
const LOSE_TAIL_PROBABILITY = 0.5;
const KEEP_TAIL_PROBABILITY = 0.15;
/** Probability that a power cut which keeps a part of the changes loses a single page instead, where that is possible. */
const REORDER_PROBABILITY = 0.3;
/** If changes that are not synced have replaced more bytes than this, the oldest become durable, as when a kernel writes back. */
export const REPLACED_BYTES_MAX: number = 4 * 1024 * 1024;
/** Changes of this age are durable without a sync: the default of Linux's `vm.dirty_expire_centisecs`. */
export const WRITE_BACK_MS: Ms = 30_000;

const noBytes = new Uint8Array();

/** A write or truncation that is not durable yet, with all that is needed to undo it. */
interface Change {
  readonly atMs: Ms;
  readonly offset: number;
  /** Number of bytes that were written; 0 for a truncation. */
  readonly size: number;
  readonly lengthBefore: number;
  /** The bytes from `offset` on that the change has overwritten or cut off. */
  readonly replaced: Uint8Array;
}

/** One file: its bytes as a process reads them, and the changes that a power cut may undo. */
export class FileModel {
  readonly #bytes: FileBytes;
  readonly #sectorBytes: number;
  readonly #device: Device;
  /** The blocks that have space on the disk, and those of them that were written. */
  readonly #allocated = new Blocks();
  readonly #written = new Blocks();
  /** Oldest first. */
  #changes: Change[] = [];
  #changeCount = 0;
  #replacedBytes = 0;
  #keptMarkMax = Number.POSITIVE_INFINITY;
  /** How many bytes of the change after that mark are kept. */
  #tornBytes = 0;
  #lostPage: number | undefined;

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

  /** A copy of all bytes, or of those in a range that the file has. */
  content(from = 0, to: number = this.length): Uint8Array {
    return this.#bytes.read(from, to);
  }

  /** How many of these bytes, from the first one on, fit on the disk. */
  roomAt(offset: number, size: number): number {
    if (this.#device.space.freeCount > size) return size;
    return Math.min(size, this.#allocated.endFrom(offset, this.#device.space.freeCount) - offset);
  }

  /** Whether this write would change only bytes that were written before. */
  overwrites(offset: number, size: number): boolean {
    return offset + size <= Math.min(this.length, this.#written.endFrom(offset));
  }

  /** A write beyond the end leaves zeros in between. */
  write(offset: number, bytes: Uint8Array): void {
    this.#remember(offset, bytes.length, offset + bytes.length);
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
    this.#remember(length, 0, this.length);
    this.#bytes.setLength(length);
  }

  /** The end of the file is gone for good. */
  truncate(length: number): void {
    this.#bytes.setLength(length);
    this.free(length);
    this.#changeCount += 1;
    this.synced(this.mark);
  }

  synced(mark: number): void {
    const count = this.#changes.length - (this.#changeCount - mark);
    if (count > 0) for (const { replaced } of this.#changes.splice(0, count)) this.#replacedBytes -= replaced.length;
  }

  /** Makes the changes durable that the kernel has written back because of their age. Returns whether there were any. */
  writeBackOld(): boolean {
    const dueMs = this.#device.now() - WRITE_BACK_MS;
    const count = this.#changes.findLastIndex(({ atMs }) => atMs <= dueMs) + 1;
    this.synced(this.durableMark + count);
    return count > 0;
  }

  /** The next call of `loseUnsynced` keeps no change after this mark, except the first `tornBytes` of the next one. */
  keepAtMost(mark: number, tornBytes = 0): void {
    if (mark <= this.#keptMarkMax) [this.#keptMarkMax, this.#tornBytes] = [mark, tornBytes];
  }

  /** The next call of `loseUnsynced` loses the page at this offset, if `losablePages` has it then. */
  losePage(offset: number): void {
    this.#lostPage = offset;
  }

  /** The offsets of the pages that can be lost while later ones survive, if `count` changes are kept. The oldest come first. */
  losablePages(count: number = this.#changes.length): number[] {
    const { reorders } = this.#device;
    const writes = reorders === undefined ? [] : this.#lastWrites(count);
    const endMax = reorders === 'writes' ? Number.POSITIVE_INFINITY : (writes[0]?.lengthBefore ?? 0);
    const ends = new Map<number, number>();
    for (const { offset, size } of writes)
      for (let page = offset - (offset % BLOCK_BYTES); page < offset + size; page += BLOCK_BYTES) {
        const end = Math.max(ends.get(page) ?? 0, Math.min(offset + size, page + BLOCK_BYTES));
        ends.delete(page);
        ends.set(page, end);
      }
    return [...ends].slice(0, -1).flatMap(([page, end]) => (end <= endMax ? [page] : []));
  }

  /**
   * Loses all changes that were not synced, the later ones, or those of one page. Those that remain are durable. `offset` is where the
   * first lost change began, or where it was torn; undefined if nothing was lost.
   */
  loseUnsynced(draw: CutDraw, tornProbability: number): Loss & { readonly offset: number | undefined; readonly isReordered?: true } {
    this.writeBackOld();
    const wholeMax = Math.min(this.#changes.length, Math.max(0, this.#keptMarkMax - this.durableMark));
    const page = this.#drawPage(draw, wholeMax);
    const drawn = page === undefined ? this.#drawKept(draw, tornProbability) : undefined;
    const tornMax = page === undefined && this.#keptMarkMax >= this.durableMark ? this.#tornBytes : 0;
    const { whole, tornBytes } = drawn !== undefined && drawn.whole < wholeMax ? drawn : { whole: wholeMax, tornBytes: tornMax };
    [this.#keptMarkMax, this.#tornBytes, this.#lostPage] = [Number.POSITIVE_INFINITY, 0, undefined];
    const lost = this.#changes.slice(whole);
    const tornAt = lost[0]?.offset ?? 0;
    for (const change of lost.slice(1).reverse()) this.#undo(change);
    const part = this.content(tornAt, tornAt + tornBytes);
    if (lost[0] !== undefined) this.#undo(lost[0]);
    if (tornBytes > 0) this.write(tornAt, part);
    const pageBytes = page === undefined ? 0 : this.#undoPage(page, whole);
    this.synced(this.mark);
    if (page !== undefined) return { lostBytes: sizeOf(lost) + pageBytes, torn: false, offset: page, isReordered: true };
    return { lostBytes: sizeOf(lost) - tornBytes, torn: tornBytes > 0, offset: lost.length === 0 ? undefined : tornAt + tornBytes };
  }

  /** Loses the unsynced writes since the last change of the length by `resize`. Earlier changes are durable. */
  dropWrites(): void {
    this.writeBackOld();
    const kept = this.#changes.findLastIndex(({ size }) => size === 0) + 1;
    for (const change of this.#changes.slice(kept).reverse()) this.#undo(change);
    this.synced(this.mark);
  }

  /** Of the first `count` changes, the writes since the last change of the length by `resize`. */
  #lastWrites(count: number): Change[] {
    const changes = this.#changes.slice(0, count);
    return changes.slice(changes.findLastIndex(({ size }) => size === 0) + 1);
  }

  #drawPage(draw: CutDraw, count: number): number | undefined {
    const isDrawn = this.#device.reorders !== undefined && fateOf(draw) === 'part' && draw('reorder') < REORDER_PROBABILITY;
    if (!isDrawn && this.#lostPage === undefined) return undefined;
    const pages = this.losablePages(count);
    return isDrawn ? pages[Math.floor(draw('page') * pages.length)] : pages.find((page) => page === this.#lostPage);
  }

  /** Gives a page the bytes that it had before its writes, or zeros. Returns how many written bytes that undoes. */
  #undoPage(page: number, count: number): number {
    let undone = 0;
    for (const { offset, size, replaced } of this.#lastWrites(count).reverse()) {
      const [from, to] = [Math.max(page, offset), Math.min(page + BLOCK_BYTES, offset + size)];
      if (from >= to) continue;
      const before = new Uint8Array(to - from);
      before.set(replaced.subarray(from - offset, to - offset));
      this.#bytes.write(from, before);
      undone += before.length;
    }
    return undone;
  }

  /** How many changes are kept whole, and how many bytes of the next one. */
  #drawKept(draw: CutDraw, tornProbability: number): { whole: number; tornBytes: number } {
    const changes = this.#changes;
    const size = sizeOf(changes);
    if (size === 0 || fateOf(draw) !== 'part' || draw('torn') >= tornProbability)
      return { whole: drawKeptCount(changes.length, draw), tornBytes: 0 };
    let whole = 0;
    let tornBytes = Math.floor(draw('cut') * size);
    for (const change of changes) {
      if (tornBytes < change.size) break;
      tornBytes -= change.size;
      whole += 1;
    }
    const inSector = ((changes[whole]?.offset ?? 0) + tornBytes) % this.#sectorBytes;
    return { whole, tornBytes: Math.max(0, tornBytes - inSector) };
  }

  #remember(offset: number, size: number, replacedEnd: number): void {
    const replaced = offset < this.length ? this.content(offset, replacedEnd) : noBytes;
    while (this.#replacedBytes > REPLACED_BYTES_MAX) this.synced(this.#changeCount - this.#changes.length + 1);
    this.#changes.push({ atMs: this.#device.now(), offset, size, lengthBefore: this.length, replaced });
    this.#changeCount += 1;
    this.#replacedBytes += replaced.length;
  }

  #undo({ offset, lengthBefore, replaced }: Change): void {
    if (lengthBefore < this.length) this.#written.remove(lengthBefore, Number.POSITIVE_INFINITY);
    this.#bytes.setLength(lengthBefore);
    if (replaced.length > 0) this.#bytes.write(offset, replaced);
    this.occupy(offset, offset + replaced.length);
  }
}

/** The draws of a node's power cut with this number, for one file or for something else that it affects. */
export function drawsOfCut(seed: number, node: NodeId, cut: number, name: string): CutDraw {
  return (what) => drawUnit(seed, 'power-cut', node, cut, name, what);
}

/**
 * The kernel writes pages back in any order. ext4 and XFS store a new length only after the bytes up to it, so an append leaves no gap
 * there. POSIX does not promise that.
 */
export function reorderingOf(fileSystem: System['fileSystem']): NonNullable<Device['reorders']> {
  return fileSystem === 'posix' ? 'writes' : 'overwrites';
}

/** Draws that lose nothing, except what `keepAtMost` and `losePage` have chosen. */
export const keepingAll: CutDraw = () => LOSE_TAIL_PROBABILITY;

/** The same draws, except that they never keep all changes. */
export function alwaysLosing(draw: CutDraw): CutDraw {
  return (what) => (what === 'tail' && fateOf(draw) === 'kept' ? 0 : draw(what));
}

/** How many of `count` changes that were not synced a power cut keeps. */
export function drawKeptCount(count: number, draw: CutDraw): number {
  const fate = fateOf(draw);
  if (fate === 'part') return Math.floor(draw('write') * count);
  return fate === 'kept' ? count : 0;
}

function fateOf(draw: CutDraw): 'lost' | 'kept' | 'part' {
  const unit = draw('tail');
  if (unit < LOSE_TAIL_PROBABILITY) return 'lost';
  return unit < LOSE_TAIL_PROBABILITY + KEEP_TAIL_PROBABILITY ? 'kept' : 'part';
}

function sizeOf(changes: readonly Change[]): number {
  return changes.reduce((sum, { size }) => sum + size, 0);
}
