import { createHash } from 'node:crypto';
import type { FrameDescription } from '../../core/index.ts';
import { crc32 } from '../../runtime/index.ts';

/** The kinds of events that the digest covers. In the event log, the name follows the time. */
const kinds = {
  deliver: 1,
  drop: 2,
  timer: 3,
  append: 4,
  sync: 5,
  replace: 6,
  read: 7,
  loss: 8,
  damage: 9,
  crash: 10,
  start: 11,
  pause: 12,
  resume: 13,
  clock: 14,
  request: 15,
  response: 16,
  history: 17,
  verdict: 18,
  stop: 19,
  failure: 20,
} as const;

export type JournalKind = keyof typeof kinds;

const NAME_CODE = 0;

/** Size of the buffer that collects events before they are hashed. */
const BUFFER_BYTES = 64 * 1024;
/** The header has five words: time (low), time (high) and kind, node or link, a number, and how many bytes follow. */
const HEADER_WORDS = 5;
/** Longer texts are encoded separately, not directly into the buffer. */
const SHORT_TEXT_LENGTH = 4096;
/** Maximum for one UTF-16 unit. */
const UTF8_BYTES_MAX = 3;

/**
 * Hashes all events of a run, in order, with SHA-256. To compare two runs, it can also write a line for each event. An event has its
 * virtual time, its kind, the node or link, a whole number (its meaning depends on the kind), and the bytes that were moved.
 */
export class Journal {
  readonly #hash = createHash('sha256');
  readonly #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  readonly #words = new Uint32Array(this.#buffer.buffer);
  readonly #names = new Map<string, number>();
  readonly #onLine: ((line: string) => void) | undefined;
  /** Always a multiple of four. */
  #used = 0;

  constructor(onLine?: (line: string) => void) {
    this.#onLine = onLine;
  }

  /** `described` is only in the line, not in the hash, because the bytes have the same content. */
  record(timeUs: number, kind: JournalKind, who: string, detail: number, bytes?: Uint8Array | string, described?: FrameDescription): void {
    const name = this.#names.get(who) ?? this.#name(who);
    if (typeof bytes === 'string' && bytes.length <= SHORT_TEXT_LENGTH) this.#addText(timeUs, kinds[kind], name, detail, bytes);
    else this.#add(timeUs, kinds[kind], name, detail, asBytes(bytes));
    if (this.#onLine !== undefined) this.#onLine(formatJournalLine(timeUs, kind, who, detail, bytes, described));
  }

  /** No event may be recorded after this call. */
  digest(): string {
    this.#flush();
    return this.#hash.digest('hex');
  }

  /** Encodes the text directly into the buffer. */
  #addText(timeUs: number, code: number, name: number, detail: number, text: string): void {
    if (this.#used + HEADER_WORDS * 4 + text.length * UTF8_BYTES_MAX > BUFFER_BYTES) this.#flush();
    const start = this.#used + HEADER_WORDS * 4;
    const byteCount = this.#buffer.write(text, start);
    this.#header(timeUs, code, name, detail, byteCount);
    this.#pad(start + byteCount);
  }

  #add(timeUs: number, code: number, name: number, detail: number, content: Uint8Array | undefined): void {
    const byteCount = content === undefined ? 0 : content.length;
    if (this.#used + HEADER_WORDS * 4 + byteCount > BUFFER_BYTES) this.#flush();
    this.#header(timeUs, code, name, detail, byteCount);
    if (content === undefined) return;
    if (HEADER_WORDS * 4 + byteCount > BUFFER_BYTES) {
      this.#flush();
      this.#hash.update(content);
      return;
    }
    this.#buffer.set(content, this.#used);
    this.#pad(this.#used + byteCount);
  }

  #header(timeUs: number, code: number, name: number, detail: number, byteCount: number): void {
    const at = this.#used >> 2;
    const words = this.#words;
    words[at] = timeUs;
    words[at + 1] = Math.floor(timeUs / 0x1_0000_0000) * 256 + code;
    words[at + 2] = name;
    words[at + 3] = detail;
    words[at + 4] = byteCount;
    this.#used += HEADER_WORDS * 4;
  }

  /** Fills the last word with zeros, so that older bytes in the buffer do not change the hash. */
  #pad(end: number): void {
    let at = end;
    while ((at & 3) !== 0) {
      this.#buffer[at] = 0;
      at += 1;
    }
    this.#used = at;
  }

  /** A name is hashed when it is first used. After that, its number replaces it. */
  #name(who: string): number {
    const number = this.#names.size;
    this.#names.set(who, number);
    this.#add(0, NAME_CODE, number, 0, Buffer.from(who));
    return number;
  }

  #flush(): void {
    this.#hash.update(this.#buffer.subarray(0, this.#used));
    this.#used = 0;
  }
}

function asBytes(content: Uint8Array | string | undefined): Uint8Array | undefined {
  return typeof content === 'string' ? Buffer.from(content) : content;
}

/** `1234.567 deliver n1>n2 append {"term":2} 3 61B #5f2a8c01` */
function formatJournalLine(
  timeUs: number,
  kind: JournalKind,
  who: string,
  detail: number,
  content: Uint8Array | string | undefined,
  described: FrameDescription | undefined,
): string {
  const frame = described === undefined ? '' : ` ${described.type} ${JSON.stringify(described.fields)}`;
  const head = `${formatTime(timeUs)} ${kind} ${who}${frame} ${detail}`;
  if (content === undefined) return head;
  if (kind === 'history' || kind === 'verdict') return `${head} ${Buffer.from(content).toString()}`;
  const bytes = typeof content === 'string' ? Buffer.from(content) : content;
  return `${head} ${bytes.length}B #${formatChecksum(crc32(bytes))}`;
}

/** Milliseconds with three decimals. Tables are faster than `toFixed` and `toString(16)`. */
function formatTime(timeUs: number): string {
  if (!Number.isInteger(timeUs)) return (timeUs / 1000).toFixed(3);
  return `${Math.floor(timeUs / 1000)}.${threeDigits[timeUs % 1000]}`;
}

function formatChecksum(sum: number): string {
  return `${hexDigits[sum >>> 24]}${hexDigits[(sum >>> 16) & 0xff]}${hexDigits[(sum >>> 8) & 0xff]}${hexDigits[sum & 0xff]}`;
}

const threeDigits = Array.from({ length: 1000 }, (_, number) => String(number).padStart(3, '0'));
const hexDigits = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));
