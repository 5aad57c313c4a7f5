import { hash } from 'node:crypto';
import { BLOCK_BYTES, type FileBytes } from '../cluster/disk-model/index.ts';
import { getOrInsert } from '../core/index.ts';

const zeros = Buffer.alloc(BLOCK_BYTES);
/** By the memory of a page and its offset there. Empty for a page of zeros. */
const pageHashes = new WeakMap<ArrayBufferLike, Map<number, string>>();

/**
 * A sparse file in memory. Pages never change, and a write of a whole page keeps the caller's memory, which must not change either. So the
 * states of one record share most of their pages, and each of these is hashed once.
 */
export class PagedBytes implements FileBytes {
  length = 0;
  #pages = new Map<number, Uint8Array>();
  /** Set while a copy has the same map of pages. */
  #shared: { digest?: string } | undefined;

  copy(): PagedBytes {
    const copy = new PagedBytes();
    this.#shared ??= {};
    copy.length = this.length;
    copy.#pages = this.#pages;
    copy.#shared = this.#shared;
    return copy;
  }

  read(from: number, to: number): Uint8Array {
    const bytes = new Uint8Array(Math.max(0, Math.min(to, this.length) - from));
    for (let at = from - (from % BLOCK_BYTES); at < from + bytes.length; at += BLOCK_BYTES) {
      const part = this.#pages.get(at)?.subarray(Math.max(0, from - at), from + bytes.length - at);
      if (part !== undefined) bytes.set(part, Math.max(0, at - from));
    }
    return bytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    this.#own();
    for (let at = offset - (offset % BLOCK_BYTES); at < offset + bytes.length; at += BLOCK_BYTES) {
      const part = bytes.subarray(Math.max(0, at - offset), at + BLOCK_BYTES - offset);
      if (part.length === BLOCK_BYTES) this.#pages.set(at, part);
      else this.#copy(at).set(part, Math.max(0, offset - at));
    }
    this.length = Math.max(this.length, offset + bytes.length);
  }

  setLength(length: number): void {
    if (length !== this.length) this.#own();
    if (length < this.length)
      for (const at of this.#pages.keys()) {
        if (at >= length) this.#pages.delete(at);
        else if (at + BLOCK_BYTES > length) this.#copy(at).fill(0, length - at);
      }
    this.length = length;
  }

  /** The pages that are not all zeros, by offset. The last one may reach beyond the length. */
  pages(): (readonly [offset: number, page: Uint8Array])[] {
    return [...this.#pages].filter(([, page]) => hashPage(page) !== '').sort(([a], [b]) => a - b);
  }

  /** Equal for equal contents. */
  digest(): string {
    const known = this.#shared ?? {};
    known.digest ??= hash('sha1', `${this.length} ${this.pages().map(([at, page]) => `${at}:${hashPage(page)}`)}`, 'base64');
    return known.digest;
  }

  #own(): void {
    if (this.#shared !== undefined) {
      this.#pages = new Map(this.#pages);
      this.#shared = undefined;
    }
  }

  #copy(at: number): Uint8Array {
    const page = new Uint8Array(this.#pages.get(at) ?? zeros);
    this.#pages.set(at, page);
    return page;
  }
}

function hashPage(page: Uint8Array): string {
  const known = getOrInsert(pageHashes, page.buffer, () => new Map<number, string>());
  return getOrInsert(known, page.byteOffset, () => (zeros.equals(page) ? '' : hash('sha1', page, 'base64')));
}
