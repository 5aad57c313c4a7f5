import { constants } from 'node:fs';
import { firstIndex } from '../../core/index.ts';

/** ext4's usual block size. Space is allocated in whole blocks. */
export const BLOCK_BYTES = 4096;

/** The longest target of a symbolic link that fits into an inode of ext4. */
const INLINE_TARGET_BYTES_MAX = 59;

/** Whether creating a file of this type fails on a full disk. An empty file needs only an inode. `target`: of a symbolic link. */
export function needsBlock(mode: number, target: string): boolean {
  return (mode & constants.S_IFMT) === constants.S_IFDIR || target.length > INLINE_TARGET_BYTES_MAX;
}

/** The offsets of the pages that have a byte in this range. A page of the kernel's cache is one block. */
export function pagesOf(from: number, to: number): number[] {
  const pages: number[] = [];
  for (let page = from - (from % BLOCK_BYTES); page < to && from < to; page += BLOCK_BYTES) pages.push(page);
  return pages;
}

/** The free blocks of a disk. A full disk has only those that files have given up since it became full. */
export class Space {
  #freeCount = Number.POSITIVE_INFINITY;

  get freeCount(): number {
    return this.#freeCount;
  }

  setFull(isFull: boolean): void {
    if (isFull !== Number.isFinite(this.#freeCount)) this.#freeCount = isFull ? 0 : Number.POSITIVE_INFINITY;
  }

  /** A negative count takes blocks. */
  give(count: number): void {
    this.#freeCount = Math.max(0, this.#freeCount + count);
  }
}

/** A set of the blocks of one file. All arguments are offsets of bytes. */
export class Blocks {
  /** Sorted. The first block of a range, the block after it, the first block of the next range, and so on. */
  #bounds: number[] = [];
  #count = 0;

  get count(): number {
    return this.#count;
  }

  copy(): Blocks {
    const copy = new Blocks();
    copy.#bounds = [...this.#bounds];
    copy.#count = this.#count;
    return copy;
  }

  /** Adds each block that has a byte in this range. */
  add(from: number, to: number): void {
    if (to > from && this.endFrom(from) < to) this.#set(Math.floor(from / BLOCK_BYTES), Math.ceil(to / BLOCK_BYTES), true);
  }

  /** Removes the blocks that are wholly in this range. */
  remove(from: number, to: number): void {
    this.#set(Math.ceil(from / BLOCK_BYTES), Math.floor(to / BLOCK_BYTES), false);
  }

  /** The first byte from this one on whose block is not in the set, even if `moreCount` blocks are added. */
  endFrom(offset: number, moreCount = 0): number {
    let block = Math.floor(offset / BLOCK_BYTES);
    let left = moreCount;
    for (let i = this.#countUpTo(block); ; i += 1) {
      const bound = this.#bounds[i];
      if (bound === undefined || (i % 2 === 0 && bound - block > left)) return Math.max(offset, (block + left) * BLOCK_BYTES);
      if (i % 2 === 0) left -= bound - block;
      block = bound;
    }
  }

  #set(first: number, end: number, isIn: boolean): void {
    if (end <= first) return;
    const before = this.#countUpTo(first - 1);
    const upToEnd = this.#countUpTo(end);
    const differs = (count: number): boolean => (count % 2 === 1) !== isIn;
    const added = [...(differs(before) ? [first] : []), ...(differs(upToEnd) ? [end] : [])];
    const removed = this.#bounds.splice(before, upToEnd - before, ...added);
    const sum = (bounds: number[]): number => bounds.reduce((total, bound, i) => total + ((before + i) % 2 === 0 ? -bound : bound), 0);
    this.#count += sum(added) - sum(removed);
  }

  /** Number of bounds that are not after this block. It is odd if the block is in the set. */
  #countUpTo(block: number): number {
    return firstIndex(this.#bounds.length, (i) => (this.#bounds[i] ?? 0) > block);
  }
}
