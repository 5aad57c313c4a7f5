import { closeSync, openSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { firstIndex, type GrowingSequence } from '../core/index.ts';
import { temporaryBeside, writeAll } from './files.ts';

/** The default run fits into this many items, so it never needs the file. */
const IN_MEMORY_MAX = 16_384;
/** A quarter of the items in memory is written at a time. */
const BLOCKS_IN_MEMORY = 4;
/** Ordinary events fill less than half of this. With longer ones, like the reads of a large set, fewer items stay in memory. */
const BLOCK_BYTES = 2 * 2 ** 20;
const SEPARATOR = ',\n';
const NEWLINE = 0x0a;

/** Items in the file: JSON, with `SEPARATOR` between them. */
interface Block {
  /** The index of its first item. */
  readonly start: number;
  readonly position: number;
  /** Where each item ends, in bytes from `position`. */
  readonly ends: Uint32Array;
}

/**
 * A sequence of JSON values that keeps only its newest items in memory. The older ones are in a file without a name, so nothing is
 * left behind after a kill, and no reader of the folder sees values that are not masked. If that file cannot be written, the items
 * stay in memory.
 */
export class SpilledSequence<Item> implements GrowingSequence<Item> {
  readonly #dir: string;
  readonly #inMemoryMax: number;
  readonly #blockBytes: number;
  readonly #blocks: Block[] = [];
  #recent: Item[] = [];
  /** How many items may be in memory at the size of those that were last written. */
  #recentMax: number;
  #spilledCount = 0;
  #fd: number | undefined;
  #fileBytes = 0;
  #canSpill = true;

  /** `dir`: a folder on the disk that is to hold the file. */
  constructor(dir: string, inMemoryMax: number = IN_MEMORY_MAX, blockBytes: number = BLOCK_BYTES) {
    this.#dir = dir;
    this.#inMemoryMax = inMemoryMax;
    this.#blockBytes = blockBytes;
    this.#recentMax = inMemoryMax;
  }

  get length(): number {
    return this.#spilledCount + this.#recent.length;
  }

  /** All items, unless some are in the file. */
  inMemory(): readonly Item[] | undefined {
    return this.#blocks.length === 0 ? this.#recent : undefined;
  }

  push(item: Item): void {
    this.#recent.push(item);
    while (this.#recent.length > this.#recentMax && this.#canSpill) this.#spill();
  }

  at(index: number): Item | undefined {
    const position = index < 0 ? this.length + index : index;
    if (position >= this.#spilledCount) return this.#recent[position - this.#spilledCount];
    const following = firstIndex(this.#blocks.length, (i) => (this.#blocks[i]?.start ?? 0) > position);
    const block = this.#blocks[following - 1];
    if (block === undefined) return undefined;
    const inBlock = position - block.start;
    const from = inBlock === 0 ? 0 : (block.ends[inBlock - 1] ?? 0) + SEPARATOR.length;
    return JSON.parse(this.#read(block.position + from, (block.ends[inBlock] ?? 0) - from));
  }

  find(matches: (item: Item) => boolean): Item | undefined {
    for (const item of this) if (matches(item)) return item;
    return undefined;
  }

  findLast(matches: (item: Item) => boolean): Item | undefined {
    let found = this.#recent.findLast(matches);
    for (const block of this.#blocks.toReversed()) found ??= this.#itemsOf(block).findLast(matches);
    return found;
  }

  filter(matches: (item: Item) => boolean): Item[] {
    const found: Item[] = [];
    for (const item of this) if (matches(item)) found.push(item);
    return found;
  }

  [Symbol.iterator](): Iterator<Item> {
    return this.#blocks.length === 0 ? this.#recent.values() : this.#allItems();
  }

  /** Frees the file. The items in it cannot be read any more. */
  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
    this.#canSpill = false;
  }

  *#allItems(): Generator<Item> {
    for (const block of this.#blocks) yield* this.#itemsOf(block);
    yield* this.#recent;
  }

  #spill(): void {
    const count = Math.ceil(this.#recentMax / BLOCKS_IN_MEMORY);
    const lines = this.#recent.slice(0, count).map((item) => JSON.stringify(item));
    const bytes = Buffer.from(lines.join(SEPARATOR));
    try {
      this.#fd ??= openWithoutName(this.#dir);
      writeAll(this.#fd, bytes);
    } catch {
      this.#canSpill = false;
      return;
    }
    this.#blocks.push({ start: this.#spilledCount, position: this.#fileBytes, ends: findEnds(bytes, count) });
    this.#spilledCount += count;
    this.#fileBytes += bytes.length;
    this.#recent = this.#recent.slice(count);
    const itemsInBlock = Math.ceil((count * this.#blockBytes) / bytes.length);
    this.#recentMax = Math.min(this.#inMemoryMax, itemsInBlock * BLOCKS_IN_MEMORY);
  }

  #itemsOf({ position, ends }: Block): Item[] {
    return JSON.parse(`[${this.#read(position, ends.at(-1) ?? 0)}]`);
  }

  #read(position: number, byteCount: number): string {
    if (this.#fd === undefined) throw new Error('a sequence was read after it was closed');
    const bytes = Buffer.allocUnsafe(byteCount);
    const readCount = readSync(this.#fd, bytes, 0, byteCount, position);
    if (readCount !== byteCount) throw new Error(`expected ${byteCount} bytes of a temporary file in ${this.#dir}, got ${readCount}`);
    return bytes.toString();
  }
}

function openWithoutName(dir: string): number {
  const path = temporaryBeside(join(dir, 'sequence'));
  const fd = openSync(path, 'wx+', 0o600);
  rmSync(path);
  return fd;
}

/** JSON has no line break of its own, so each one is the end of a separator. */
function findEnds(bytes: Buffer, count: number): Uint32Array {
  const ends = new Uint32Array(count).fill(bytes.length);
  let lineStart = 0;
  for (let item = 0; item < count - 1; item += 1) {
    lineStart = bytes.indexOf(NEWLINE, lineStart) + 1;
    ends[item] = lineStart - SEPARATOR.length;
  }
  return ends;
}
