/**
 * Parses the usual line of a history from its bytes, several times faster than decoding it for `JSON.parse`: an object whose values are
 * integers, ASCII strings without escapes, null, true, and arrays and objects of these. Any other line is left to the caller.
 */
import { exactInteger } from '../formats/json.ts';

/** The fields that order and describe an event. */
export interface EventFields {
  process: unknown;
  type: unknown;
  f: unknown;
  value: unknown;
  index: unknown;
  time: unknown;
  key: unknown;
  node: unknown;
  error: unknown;
  final: unknown;
}

const space = 0x20;
const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;
const colon = 0x3a;
const newline = 0x0a;
const carriageReturn = 0x0d;
const zero = 0x30;
const openArray = 0x5b;
const closeArray = 0x5d;
const openObject = 0x7b;
const closeObject = 0x7d;
const minus = 0x2d;
const exactDigits = 15;
const depthLimit = 8;
const cacheSlots = 2 ** 14;
const cachedLength = 40;
/** As literals, these are compared by identity. They stay in the cache. */
const commonWords = [
  'process',
  'type',
  'f',
  'value',
  'index',
  'time',
  'key',
  'node',
  'invoke',
  'ok',
  'fail',
  'info',
  'txn',
  'r',
  'w',
  'append',
];

export class LineParser {
  /** After a line was parsed: the offset of the next one. */
  at = 0;
  /** Whether that line has a field besides those of `EventFields`. */
  hasFurtherField = false;
  private bytes: Buffer = Buffer.alloc(0);
  /** Recent strings by their hash. Histories repeat them, and making a string costs more than comparing one. */
  private readonly strings: string[] = new Array(cacheSlots).fill('');
  /** The items of the arrays that are open. An array that grew item by item would keep several times the memory that it needs. */
  private readonly items: unknown[] = [];
  private itemCount = 0;
  private readonly isPinned = new Uint8Array(cacheSlots);

  constructor() {
    for (const word of commonWords) {
      const slot = Buffer.from(word).reduce(nextHash, 0) & (cacheSlots - 1);
      this.strings[slot] = word;
      this.isPinned[slot] = 1;
    }
  }

  /** The line must end with a newline. Undefined if it is not of the usual form. */
  parse(bytes: Buffer, from: number): EventFields | undefined {
    this.bytes = bytes;
    this.at = from;
    this.itemCount = 0;
    this.hasFurtherField = false;
    const event: EventFields = {
      process: undefined,
      type: undefined,
      f: undefined,
      value: undefined,
      index: undefined,
      time: undefined,
      key: undefined,
      node: undefined,
      error: undefined,
      final: undefined,
    };
    if (this.next() !== openObject) return undefined;
    for (let separator = comma; separator !== closeObject; separator = this.next()) {
      const name = separator === comma && this.next() === quote ? this.string() : undefined;
      const value = name !== undefined && this.next() === colon ? this.value(0) : undefined;
      if (name === undefined || value === undefined) return undefined;
      if (name === 'process') event.process = value;
      else if (name === 'type') event.type = value;
      else if (name === 'f') event.f = value;
      else if (name === 'value') event.value = value;
      else if (name === 'index') event.index = value;
      else if (name === 'time') event.time = value;
      else if (name === 'key') event.key = value;
      else if (name === 'node') event.node = value;
      else if (name === 'error') event.error = value;
      else if (name === 'final') event.final = value;
      else if (name === '__proto__') return undefined;
      else {
        (event as object as Record<string, unknown>)[name] = value;
        this.hasFurtherField = true;
      }
    }
    const end = this.next();
    return (end === carriageReturn ? this.next() : end) === newline ? event : undefined;
  }

  /** Consumes the next byte that is no blank. */
  private next(): number {
    let byte = this.bytes[this.at++] as number;
    while (byte === space) byte = this.bytes[this.at++] as number;
    return byte;
  }

  private value(depth: number): unknown {
    const byte = this.next();
    if (byte >= zero && byte <= zero + 9) return this.number(byte - zero);
    if (byte === quote) return this.string();
    if (byte === minus) return this.negative();
    if (byte === openArray) return depth < depthLimit ? this.array(depth + 1) : undefined;
    if (byte === openObject) return this.object(depth);
    const { bytes, at } = this;
    this.at += 3;
    if (byte === 0x74) return bytes[at] === 0x72 && bytes[at + 1] === 0x75 && bytes[at + 2] === 0x65 ? true : undefined;
    return byte === 0x6e && bytes[at] === 0x75 && bytes[at + 1] === 0x6c && bytes[at + 2] === 0x6c ? null : undefined;
  }

  private array(depth: number): unknown[] | undefined {
    if (this.next() === closeArray) return [];
    this.at -= 1;
    const first = this.itemCount;
    for (let separator = comma; separator !== closeArray; separator = this.next()) {
      const item = separator === comma ? this.value(depth) : undefined;
      if (item === undefined) return undefined;
      this.items[this.itemCount++] = item;
    }
    const items = this.items.slice(first, this.itemCount);
    this.itemCount = first;
    return items;
  }

  /** Finds the end of the object, and leaves the rest to `JSON.parse`, which stores numbers as field names more compactly than a program can. */
  private object(depth: number): unknown {
    const { bytes } = this;
    const from = this.at - 1;
    let open = 1;
    let digits = 0;
    let isInString = false;
    while (open > 0) {
      const byte = bytes[this.at++] as number;
      // A number with an exponent may be an integer that is not exact.
      if (digits > 0 && !isInString && (byte | 0x20) === 0x65) return undefined;
      digits = byte >= zero && byte <= zero + 9 ? digits + 1 : 0;
      if (!(byte >= space && byte < 0x80) || byte === backslash || digits > exactDigits || depth + open > depthLimit) return undefined;
      if (byte === quote) isInString = !isInString;
      else if (isInString) continue;
      else if (byte === openObject || byte === openArray) open += 1;
      else if (byte === closeObject || byte === closeArray) open -= 1;
    }
    try {
      return JSON.parse(bytes.toString('latin1', from, this.at));
    } catch {
      return undefined;
    }
  }

  private negative(): number | undefined {
    const first = (this.bytes[this.at++] as number) - zero;
    const size = first >= 1 && first <= 9 ? this.number(first) : undefined;
    return typeof size === 'number' ? -size : undefined;
  }

  private number(first: number): number | string | undefined {
    const { bytes, at: from } = this;
    let number = first;
    let at = from;
    for (let digit = (bytes[at] as number) - zero; digit >= 0 && digit <= 9; digit = (bytes[++at] as number) - zero)
      number = number * 10 + digit;
    this.at = at;
    if (first === 0 && at > from) return undefined;
    return at - from < exactDigits ? number : exactInteger(bytes.toString('latin1', from - 1, at));
  }

  private string(): string | undefined {
    const { bytes, at: from } = this;
    let hash = 0;
    let end = from;
    for (let byte = bytes[end] as number; byte !== quote; byte = bytes[++end] as number) {
      if (!(byte >= space && byte < 0x80) || byte === backslash) return undefined;
      hash = nextHash(hash, byte);
    }
    this.at = end + 1;
    const slot = hash & (cacheSlots - 1);
    const known = this.strings[slot] as string;
    let same = 0;
    if (known.length === end - from) while (same < known.length && known.charCodeAt(same) === bytes[from + same]) same += 1;
    if (known.length === end - from && same === known.length) return known;
    const text = bytes.toString('latin1', from, end);
    if (this.isPinned[slot] === 0 && text.length <= cachedLength) this.strings[slot] = text;
    return text;
  }
}

function nextHash(hash: number, byte: number): number {
  return (Math.imul(hash, 131) + byte) | 0;
}
