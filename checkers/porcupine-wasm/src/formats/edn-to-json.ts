/**
 * Rewrites the usual EDN map as JSON, in one pass and without creating its values, so that EDN can take the fast paths of JSON. The usual
 * map has keywords, strings, decimal numbers, nil, booleans, vectors, lists and maps, and at most one set: its `:value`, or the second item
 * of that. Anything else, wrong or merely rare, is left to the class `Edn`, which defines the result.
 */
import { parseExactJson } from './json.ts';

/** The kind of each ASCII character: 1 within a word, 2 a blank, 3 a closing bracket, and 0 for all others. */
const kinds = new Uint8Array(256).fill(1, 33, 127);
for (const [characters, kind] of [
  ['"#([{;\\', 0],
  ['\t\n\r ,', 2],
  [')]}', 3],
] as const)
  for (const character of characters) kinds[character.charCodeAt(0)] = kind;

const depthLimit = 32;
const digitsLimit = 40;
const exactDigits = 15;
/** The keys of a longer map are compared in a Set. */
const comparedKeysLimit = 32;
/** Returned if the buffer is too small. */
const full = -2;
const encoder = new TextEncoder();
const recordTag = /#(?!object\{)[A-Za-z][\w./-]*(?=\{)/y;
const words = [
  ['nil', 'null'],
  ['true', 'true'],
  ['false', 'false'],
] as const;

export type SetPlace = 'value' | 'second' | undefined;

/** A text with a byte for each character, because bytes are read faster: 128 for all beyond ASCII, and 0 after the last. */
export class EdnText {
  text = '';
  codes: Uint8Array = new Uint8Array(1);

  set(text: string): this {
    this.text = text;
    if (this.codes.length <= text.length) this.codes = new Uint8Array(text.length + (text.length >> 2) + 1);
    const { codes } = this;
    const { read, written } = encoder.encodeInto(text, codes);
    if (read !== text.length || written !== read) for (let i = 0; i < text.length; i += 1) codes[i] = Math.min(text.charCodeAt(i), 128);
    codes[text.length] = 0;
    return this;
  }
}

export class EdnToJson {
  /** The last map as a line of JSON, from 0 to `length`, where a newline follows. */
  bytes: Uint8Array = new Uint8Array(2 ** 16);
  length = 0;
  /** Where that map has a set, whose items are in the order of the text. */
  setPlace: SetPlace;
  /** Whether the text of that map has a newline. */
  hasNewline = false;
  private readonly closers = new Int32Array(depthLimit + 1);
  private readonly collections = new Uint8Array(depthLimit + 1);
  private readonly counts = new Int32Array(depthLimit + 1);
  /** For each open map, hashes of its keys. */
  private readonly keys = new Int32Array((depthLimit + 1) * comparedKeysLimit);
  private readonly manyKeys: Set<number>[] = [];
  private readonly decoder = new TextDecoder();

  /** Translates the map that begins at `from`, and returns the offset after it; -1 if it is unusual or incomplete. */
  translate(source: EdnText, from: number): number {
    const { text } = source;
    let start = from;
    if (source.codes[from] !== 0x7b) {
      recordTag.lastIndex = from;
      if (!recordTag.test(text)) return -1;
      start = recordTag.lastIndex;
    }
    for (;;) {
      this.setPlace = undefined;
      this.hasNewline = false;
      const end = this.map(source, start);
      if (end !== full) return end;
      this.bytes = new Uint8Array(4 * this.bytes.length);
    }
  }

  /** The last map, with its set still in the order of the text. */
  record(): Record<string, unknown> {
    return parseExactJson(this.decoder.decode(this.bytes.subarray(0, this.length))) as Record<string, unknown>;
  }

  /** Each item is written with a comma after it, which a bracket may replace. Keywords and brackets stay in the loop, for speed. */
  private map(source: EdnText, from: number): number {
    const { text, codes } = source;
    // V8 folds local constants, but not those of a bundled module.
    const newline = 10,
      quote = 34,
      hash = 35,
      openList = 40,
      closeList = 41,
      comma = 44,
      minus = 45,
      zero = 48,
      colon = 58;
    const openVector = 91,
      closeVector = 93,
      openMap = 123,
      closeMap = 125;
    const other = 0,
      inWord = 1,
      blank = 2,
      closing = 3;
    const isSequence = 0,
      isMap = 1,
      isSet = 2;
    const kindOf = kinds;
    const { bytes, closers, collections, counts } = this;
    let at = from + 1;
    let out = 1;
    let depth = 1;
    let collection = isMap;
    let count = 0;
    // Where the current key of the outermost map was written.
    let field = 0;
    bytes[0] = openMap;
    closers[1] = closeMap;
    for (;;) {
      let code = codes[at++] as number;
      const kind = kindOf[code];
      if (kind === blank) {
        if (code === newline) this.hasNewline = true;
        continue;
      }
      // A long word or string may have been cut off by the end of the buffer, and the next item finds that out.
      if (out + 2 > bytes.length) return full;
      const isKey = collection === isMap && (count & 1) === 0;
      const start = out;
      const isKeyword = code === colon;
      let sum = 0;
      if (isKeyword) {
        bytes[out++] = quote;
        for (; ; at += 1) {
          code = codes[at] as number;
          if (kindOf[code] !== inWord) break;
          bytes[out++] = code;
          sum = (Math.imul(sum, 31) + code) | 0;
        }
        if (out === start + 1 || bytes[start + 1] === colon || kindOf[code] === other) return -1;
        bytes[out++] = quote;
      } else if ((code >= zero && code <= zero + 9) || code === minus) {
        at = this.number(source, at - 1, out, isKey);
        if (at === -1) return -1;
        out = this.length;
        // Jepsen uses the index -1 for an operation that has no position in a history yet.
        if (depth === 1 && bytes[start] === minus && !isKey && this.isField(field, '"index"')) {
          if (out !== start + 2 || bytes[start + 1] !== zero + 1) return -1;
          out = field;
          count += 1;
          continue;
        }
      } else if (kind === closing) {
        if (code !== closers[depth] || (collection === isMap && !isKey)) return -1;
        if (bytes[out - 1] === comma) out -= 1;
        bytes[out++] = collection === isMap ? closeMap : closeVector;
        depth -= 1;
        if (depth === 0) {
          this.length = out;
          bytes[out] = newline;
          return at;
        }
        collection = collections[depth] as number;
        count = (counts[depth] as number) + 1;
        bytes[out++] = comma;
        continue;
      } else if (code === quote) {
        at = this.string(text, at, out);
        if (at === -1) return -1;
        out = this.length;
        if (out > bytes.length) return full;
        // A key with an escape may equal one without.
        if (isKey && bytes.subarray(start, out).includes(0x5c)) return -1;
      } else if (isKey) return -1;
      else if (code === openVector || code === openMap || code === openList || code === hash) {
        if (depth === depthLimit || collection === isSet) return -1;
        if (code === hash) {
          const isSecond = depth === 2 && collection === isSequence && count === 1;
          if (codes[at++] !== openMap || !(depth === 1 || isSecond) || !this.isField(field, '"value"')) return -1;
          this.setPlace = isSecond ? 'second' : 'value';
        }
        collections[depth] = collection;
        counts[depth] = count;
        depth += 1;
        collection = code === openMap ? isMap : code === hash ? isSet : isSequence;
        count = 0;
        closers[depth] = code === openList ? closeList : code === openVector ? closeVector : closeMap;
        bytes[out++] = code === openMap ? openMap : openVector;
        continue;
      } else {
        const word = words[code === 0x6e ? 0 : code === 0x74 ? 1 : 2];
        if (!text.startsWith(word[0], at - 1)) return -1;
        at += word[0].length - 1;
        if ((kindOf[codes[at] as number] as number) < blank) return -1;
        for (let i = 0; i < word[1].length; i += 1) bytes[out++] = word[1].charCodeAt(i);
      }
      if (isKey) {
        if (!this.isNewKey(depth, count >> 1, isKeyword ? sum : this.keyHash(start + 1, out - 1))) return -1;
        if (depth === 1) field = start;
      }
      bytes[out++] = isKey ? colon : comma;
      count += 1;
    }
  }

  /** Writes the number that begins at `from` to `start`, sets `length` to its end there, and returns the offset after it, or -1. */
  private number({ text, codes }: EdnText, from: number, start: number, isKey: boolean): number {
    const { bytes } = this;
    const first = codes[from] === 0x2d ? from + 1 : from;
    let at = from + 1;
    let out = start;
    if (isKey) bytes[out++] = 0x22;
    bytes[out++] = codes[from] as number;
    let code = codes[at] as number;
    for (; code >= 0x30 && code <= 0x39; code = codes[++at] as number) bytes[out++] = code;
    const digits = at - first;
    if (digits === 0 || digits > (isKey ? exactDigits : digitsLimit)) return -1;
    // JSON has no leading zeros, and the integer -0 would become another value.
    if (codes[first] === 0x30 && (digits > 1 || (first > from && code !== 0x2e))) return -1;
    if (isKey) bytes[out++] = 0x22;
    if ((kinds[code] as number) < 2) {
      const after = isKey ? -1 : endOfNumber(text, at);
      if (after === -1) return -1;
      for (; at < after; at += 1) if ((codes[at] as number) <= 0x39) bytes[out++] = codes[at] as number;
    }
    this.length = out;
    return at;
  }

  /** The same hash as that of a keyword with these bytes. */
  private keyHash(from: number, to: number): number {
    let sum = 0;
    for (let i = from; i < to; i += 1) sum = (Math.imul(sum, 31) + (this.bytes[i] as number)) | 0;
    return sum;
  }

  private isField(from: number, quotedName: string): boolean {
    for (let i = 0; i < quotedName.length; i += 1) if (this.bytes[from + i] !== quotedName.charCodeAt(i)) return false;
    return true;
  }

  /** False also for another key with the same hash. */
  private isNewKey(depth: number, count: number, sum: number): boolean {
    const { keys, manyKeys } = this;
    const first = depth * comparedKeysLimit;
    if (count < comparedKeysLimit) {
      for (let i = first; i < first + count; i += 1) if (keys[i] === sum) return false;
      keys[first + count] = sum;
      return true;
    }
    if (count === comparedKeysLimit) manyKeys[depth] = new Set(keys.subarray(first, first + count));
    return (manyKeys[depth] as Set<number>).add(sum).size > count;
  }

  /** Writes the string that continues at `from` to `start`, sets `length` to its end there, and returns the offset after it, or -1. */
  private string(text: string, from: number, start: number): number {
    const { bytes } = this;
    let out = start;
    bytes[out++] = 0x22;
    for (let at = from; at < text.length; at += 1) {
      const code = text.charCodeAt(at);
      if (code < 0x20) return -1;
      if (code < 0x80) bytes[out++] = code;
      else for (const byte of encodeUtf8Character(code)) bytes[out++] = byte;
      if (code === 0x22) {
        this.length = out;
        return at + 1;
      }
      if (code !== 0x5c) continue;
      at += 1;
      if (!'"\\/ntrbf'.includes(text[at] ?? 'none')) return -1;
      bytes[out++] = text.charCodeAt(at);
    }
    return -1;
  }
}

const restOfNumber = /(?:N|\.\d{1,40}M?)(?=[ \t\r\n,)\]}])/y;

/** The offset after the fraction or the suffix at `from`, or -1. */
function endOfNumber(text: string, from: number): number {
  restOfNumber.lastIndex = from;
  return restOfNumber.test(text) ? restOfNumber.lastIndex : -1;
}

/** A character beyond ASCII in UTF-8. Half of a surrogate pair has no such form, and becomes an escape. */
function encodeUtf8Character(code: number): number[] {
  if (code < 0x800) return [0xc0 | (code >> 6), 0x80 | (code & 63)];
  if (code < 0xd800 || code > 0xdfff) return [0xe0 | (code >> 12), 0x80 | ((code >> 6) & 63), 0x80 | (code & 63)];
  return [...`\\u${code.toString(16)}`].map((character) => character.charCodeAt(0));
}
