import { hash } from 'node:crypto';
import { crc32 as zlibCrc32 } from 'node:zlib';

/** Longest text that is decoded here. `Buffer` decodes longer ones: for a few units its call costs more than the decoding. */
const MAX_SHORT_TEXT = 8;
/** Longer texts are written by native code, and longer texts and arrays are hashed by it. For shorter ones, its calls cost more than a loop. */
const MAX_WRITE_LOOP = 128;
const MAX_HASH_LOOP = 400;

/** Reads what a `ByteWriter` wrote, and never throws. A missing value, or one in another encoding, is read as 0 or '' and sets `failed`. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #at = 0;
  failed = false;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Whether everything was read, and all of it was well-formed. */
  get done(): boolean {
    return !this.failed && this.#at === this.#bytes.length;
  }

  byte(): number {
    const value = this.#bytes[this.#at];
    if (value === undefined) return this.#fail();
    this.#at += 1;
    return value;
  }

  /** A whole number from 0 to 2^53-1. An encoding with more bytes than necessary is an error. */
  count(): number {
    const first = this.byte();
    if (first < 0x80) return first;
    let value = first & 0x7f;
    for (let scale = 0x80; scale <= 0x2_0000_0000_0000; scale *= 0x80) {
      const next = this.byte();
      value += (next & 0x7f) * scale;
      if (next < 0x80) return next === 0 || value > Number.MAX_SAFE_INTEGER ? this.#fail() : value;
    }
    return this.#fail();
  }

  text(): string {
    const header = this.count();
    const wide = header % 2 === 1;
    const length = (header - (header % 2)) / 2;
    const begin = this.#at;
    const end = begin + (wide ? 2 * length : length);
    if (this.failed || end > this.#bytes.length) {
      this.#fail();
      return '';
    }
    this.#at = end;
    if (!wide && length <= MAX_SHORT_TEXT) return this.#shortText(begin, end);
    const { buffer, byteOffset } = this.#bytes;
    return Buffer.from(buffer, byteOffset + begin, end - begin).toString(wide ? 'utf16le' : 'latin1');
  }

  /** Valid as long as the bytes of the reader. */
  bytes(): Uint8Array {
    const length = this.count();
    const begin = this.#at;
    if (this.failed || begin + length > this.#bytes.length) {
      this.#fail();
      return new Uint8Array();
    }
    this.#at = begin + length;
    return this.#bytes.subarray(begin, this.#at);
  }

  #shortText(begin: number, end: number): string {
    let text = '';
    for (let at = begin; at < end; at += 1) text += String.fromCharCode(this.#bytes[at] ?? 0);
    return text;
  }

  #fail(): number {
    this.failed = true;
    this.#at = this.#bytes.length;
    return 0;
  }
}

/** Consecutive messages share a block of memory, because allocating one for each message costs more than writing the message. */
const FIRST_BLOCK_BYTES = 16 * 1024;
/** A varint of seven bits a byte: whole numbers up to 2^53-1 take eight bytes at the most. */
const MAX_COUNT_BYTES = 8;

const utf8 = new TextEncoder();

/** Writes numbers, texts and single bytes compactly, for `ByteReader`. Everything since the last `take` or `drop` is one message. */
export class ByteWriter {
  #block: Uint8Array = new Uint8Array(FIRST_BLOCK_BYTES);
  #start = 0;
  #at = 0;

  /** Bytes written since the last `take` or `drop`. */
  get length(): number {
    return this.#at - this.#start;
  }

  /** 0 to 255. */
  byte(value: number): void {
    this.#reserve(1);
    this.#block[this.#at] = value;
    this.#at += 1;
  }

  /** A whole number, 0 to 2^53-1; anything else is an error of the caller. Small numbers take fewer bytes. */
  count(value: number): void {
    if (!(Number.isSafeInteger(value) && value >= 0)) throw new RangeError(`expected a whole number from 0 to 2^53-1, got ${value}`);
    this.#reserve(MAX_COUNT_BYTES);
    const block = this.#block;
    let rest = value;
    let at = this.#at;
    for (; rest >= 0x1000_0000; rest = Math.floor(rest / 0x80), at += 1) block[at] = 0x80 | (rest % 0x80);
    for (; rest >= 0x80; rest >>>= 7, at += 1) block[at] = 0x80 | (rest & 0x7f);
    block[at] = rest;
    this.#at = at + 1;
  }

  /**
   * Writes the text's UTF-16 units, so `ByteReader` returns exactly the same text, even with lone surrogates. Each unit takes one byte if
   * all of them fit, otherwise two.
   */
  text(text: string): void {
    const { length } = text;
    const lengthAt = this.#at - this.#start;
    this.count(length * 2);
    this.#reserve(length);
    const block = this.#block;
    const at = this.#at;
    // A text fits into as many bytes of UTF-8 as it has units only if it is ASCII.
    if (length > MAX_WRITE_LOOP && utf8.encodeInto(text, block.subarray(at, at + length)).read === length) {
      this.#at = at + length;
      return;
    }
    for (let i = 0; i < length; i += 1) {
      const unit = text.charCodeAt(i);
      if (unit > 0xff) return this.#wideText(text, lengthAt);
      block[at + i] = unit;
    }
    this.#at = at + length;
  }

  bytes(bytes: Uint8Array): void {
    this.count(bytes.length);
    this.#reserve(bytes.length);
    this.#block.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** Reserves zeroed bytes for a value that is known later. */
  skip(count: number): void {
    this.#reserve(count);
    this.#block.fill(0, this.#at, this.#at + count);
    this.#at += count;
  }

  /**
   * Returns the message and begins the next one. The bytes stay valid, but share memory with other messages: never write past their end.
   */
  take(): Uint8Array {
    const bytes = this.written();
    this.#start = this.#at;
    return bytes;
  }

  /** Returns the message so far. The bytes are valid only until the next call of this writer. */
  written(): Uint8Array {
    return new Uint8Array(this.#block.buffer, this.#start, this.#at - this.#start);
  }

  /** Discards the message so far. */
  drop(): void {
    this.#at = this.#start;
  }

  #wideText(text: string, lengthAt: number): void {
    this.#at = this.#start + lengthAt;
    this.count(text.length * 2 + 1);
    this.#reserve(text.length * 2);
    for (let i = 0; i < text.length; i += 1) {
      const unit = text.charCodeAt(i);
      this.#block[this.#at] = unit & 0xff;
      this.#block[this.#at + 1] = unit >>> 8;
      this.#at += 2;
    }
  }

  #reserve(count: number): void {
    if (this.#at + count <= this.#block.length) return;
    const { length } = this;
    const larger = new Uint8Array(Math.max(FIRST_BLOCK_BYTES, 2 * (length + count)));
    larger.set(this.#block.subarray(this.#start, this.#at));
    this.#block = larger;
    this.#start = 0;
    this.#at = length;
  }
}

const SHARED_BLOCK_BYTES = 64 * 1024;
/** Larger arrays get their own memory. Otherwise one of them would keep a whole shared block alive. */
const MAX_SHARED_BYTES = 4096;

let block = new ArrayBuffer(SHARED_BLOCK_BYTES);
let used = 0;

/**
 * Returns an array that the caller must overwrite completely. Small arrays share a block of memory, because a separate allocation costs
 * more than all other work on them.
 */
export function takeBytes(length: number): Uint8Array {
  if (length > MAX_SHARED_BYTES) return new Uint8Array(length);
  if (used + length > SHARED_BLOCK_BYTES) {
    block = new ArrayBuffer(SHARED_BLOCK_BYTES);
    used = 0;
  }
  const bytes = new Uint8Array(block, used, length);
  used += length;
  return bytes;
}

export function copyBytes(bytes: Uint8Array): Uint8Array {
  const copy = takeBytes(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Big endian. */
export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = (value >>> 16) & 0xff;
  bytes[at + 2] = (value >>> 8) & 0xff;
  bytes[at + 3] = value & 0xff;
}

/** CRC-32 as in zlib and Ethernet. A text is encoded as UTF-8. */
export function crc32(bytes: Uint8Array | string): number {
  return zlibCrc32(bytes);
}

/**
 * A 64-bit hash as 16 hex digits. It is not cryptographic: it only distinguishes states and logs, which nobody forges. A text is hashed by
 * its UTF-16 units, so its hash differs from that of its encoded bytes.
 */
export function hash64(data: string | Uint8Array): string {
  count = 0;
  if (typeof data === 'string') addText(data);
  else addBytes(data);
  mixWords();
  return hexOf(high, low);
}

/** Extends a chain of hashes. The result covers everything that went into `previous`, and the type, length and content of each part. */
export function chainHash(previous: string, ...parts: readonly (string | number | Uint8Array)[]): string {
  count = 0;
  addText(previous);
  for (const part of parts) addPart(part);
  mixWords();
  return hexOf(high, low);
}

/**
 * An incremental hash of a set: the sum of its members' hashes, so the order of insertion does not matter. Each member is hashed like the
 * parts of a `chainHash`.
 */
export class SetHash {
  #high = 0;
  #low = 0;

  /** Returns the value that `remove` needs to take the member out again. */
  add(kind: string, name: string, content: string | number): MemberHash {
    count = 0;
    addPart(kind);
    addPart(name);
    addPart(content);
    mixWords();
    this.#high = (this.#high + high) >>> 0;
    this.#low = (this.#low + low) >>> 0;
    return { high, low };
  }

  remove(member: MemberHash): void {
    this.#high = (this.#high - member.high) >>> 0;
    this.#low = (this.#low - member.low) >>> 0;
  }

  /** 16 hex digits. Equal sets have equal hashes. */
  get hex(): string {
    return hexOf(this.#high, this.#low);
  }
}

export interface MemberHash {
  readonly high: number;
  readonly low: number;
}

/**
 * Shared state of the hash functions: the input as 32-bit words, then the hash. It is valid until the function that started the hash
 * returns. Allocating objects for each hash would cost more than the hash itself.
 */
let words = new Int32Array(1024);
let count = 0;
let high = 0;
let low = 0;

const MAX_KEPT_WORDS = 1024 * 1024;

/** Type marks in front of each part, so that different lists of parts never produce the same words. */
const TEXT = 0x5e;
const COUNT = 0x6e;
const BYTES = 0x62;

function addPart(part: string | number | Uint8Array): void {
  if (typeof part === 'number') {
    if (!Number.isSafeInteger(part)) return addPart(String(part));
    reserve(3);
    words[count] = COUNT;
    words[count + 1] = part;
    words[count + 2] = Math.floor(part / 0x1_0000_0000);
    count += 3;
    return;
  }
  reserve(1);
  words[count] = typeof part === 'string' ? TEXT : BYTES;
  count += 1;
  if (typeof part === 'string') addText(part);
  else addBytes(part);
}

/** Adds the text's length, then its UTF-16 units, two per word; of a long text, their digest. */
function addText(text: string): void {
  const { length } = text;
  reserve(length + 1);
  if (length > MAX_HASH_LOOP) {
    const units = Buffer.from(words.buffer, 4 * (count + 1), 2 * length);
    units.write(text, 'utf16le');
    return addLong(length, units);
  }
  const into = words;
  let at = count;
  into[at++] = length;
  let i = 0;
  for (; i + 1 < length; i += 2) into[at++] = text.charCodeAt(i) | (text.charCodeAt(i + 1) << 16);
  if (i < length) into[at++] = text.charCodeAt(i);
  count = at;
}

/** Adds the array's length, then its bytes, four per word; of a long array, their digest. */
function addBytes(bytes: Uint8Array): void {
  const { length } = bytes;
  if (length > MAX_HASH_LOOP) return addLong(length, bytes);
  reserve(length + 1);
  const into = words;
  let at = count;
  into[at++] = length;
  let i = 0;
  for (; i + 3 < length; i += 4)
    into[at++] = byteAt(bytes, i) | (byteAt(bytes, i + 1) << 8) | (byteAt(bytes, i + 2) << 16) | (byteAt(bytes, i + 3) << 24);
  for (; i < length; i += 1) into[at++] = byteAt(bytes, i);
  count = at;
}

/**
 * Adds the length and 64 bits of the SHA-1. A CRC-32 would be faster, but files and messages already have one: damage that it does not show
 * must not escape the hash too.
 */
function addLong(length: number, bytes: Uint8Array): void {
  const digest = hash('sha1', bytes);
  reserve(3);
  words[count] = length;
  words[count + 1] = Number.parseInt(digest.slice(0, 8), 16);
  words[count + 2] = Number.parseInt(digest.slice(8, 16), 16);
  count += 3;
}

function byteAt(bytes: Uint8Array, at: number): number {
  return bytes[at] ?? 0;
}

function reserve(more: number): void {
  if (count + more <= words.length) return;
  const longer = new Int32Array(2 * (count + more));
  longer.set(words.subarray(0, count));
  words = longer;
}

/** Computes the hash in two 32-bit lanes. Each lane mixes in every word differently. */
function mixWords(): void {
  const from = words;
  const end = count;
  let a = 0x9e3779b9 | 0;
  let b = 0x85ebca6b | 0;
  for (let i = 0; i < end; i += 1) {
    const word = from[i] ?? 0;
    const first = Math.imul(word, 0xcc9e2d51);
    const second = Math.imul(word, 0x1b873593);
    a ^= (first << 15) | (first >>> 17);
    b ^= (second << 16) | (second >>> 16);
    a = (Math.imul((a << 13) | (a >>> 19), 5) + 0xe6546b64) | 0;
    b = (Math.imul((b << 17) | (b >>> 15), 5) + 0x38495ab5) | 0;
  }
  // Free the memory of a long input: the short inputs that follow do not need it.
  if (from.length > MAX_KEPT_WORDS) words = new Int32Array(1024);
  // Each half depends on both lanes, so a difference in the input affects all 64 bits.
  high = avalanche(a ^ Math.imul(b, 0x27d4eb2f));
  low = avalanche(b ^ Math.imul(high, 0x165667b1));
}

function avalanche(word: number): number {
  let x = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
  return (x ^ (x >>> 16)) >>> 0;
}

/** Builds the string digit by digit: `toString(16)` with padding costs twenty times as much. */
function hexOf(a: number, b: number): string {
  return String.fromCharCode(
    digit(a >>> 28),
    digit(a >>> 24),
    digit(a >>> 20),
    digit(a >>> 16),
    digit(a >>> 12),
    digit(a >>> 8),
    digit(a >>> 4),
    digit(a),
    digit(b >>> 28),
    digit(b >>> 24),
    digit(b >>> 20),
    digit(b >>> 16),
    digit(b >>> 12),
    digit(b >>> 8),
    digit(b >>> 4),
    digit(b),
  );
}

function digit(word: number): number {
  const nibble = word & 15;
  return nibble < 10 ? 48 + nibble : 87 + nibble;
}
