import { nothing, StringTable, typeFail, typeOk } from './columns.ts';

/** Known fields, by number; the values of other fields are skipped. */
const fieldNames = ['process', 'type', 'f', 'key', 'value', 'time', 'index', 'error', 'seen', 'node'];
const fields = fieldNames.map((name) => ({ bytes: new TextEncoder().encode(name), hash: hashWord(name) }));
const fieldProcess = 0;
const fieldType = 1;
const fieldF = 2;
const fieldKey = 3;
const fieldValue = 4;
const fieldTime = 5;
const fieldIndex = 6;
const fieldError = 7;
const fieldSeen = 8;
const fieldNode = 9;
const typeWords = ['invoke', 'ok', 'fail', 'info'].map((name) => ({ bytes: new TextEncoder().encode(name), hash: hashWord(name) }));

const quote = 34;
const comma = 44;
const colon = 58;
const backslash = 92;
const openBrace = 123;
const closeBrace = 125;
const openBracket = 91;
const closeBracket = 93;
const minus = 45;
/** Maximum number of digits of a number that is read here; all such numbers are exact. */
const digitsLimit = 15;

export const absent = -1;

/**
 * Reads lines of the usual form: one flat object of short numbers, plain strings and null. For any other line, wrong or merely rare, `scan`
 * returns false, and the fields are meaningless: the caller then uses a real parser.
 */
export class LineScanner {
  process = 0;
  type = 0;
  f = 0;
  key: number = absent;
  /** An integer of 32 bits, `nothing`, or a position in `strings` if `valueIsString`. */
  value: number = nothing;
  valueIsString = false;
  hasValue = false;
  /** The names of all unknown fields so far. */
  readonly otherFields: StringTable = new StringTable();
  /** The positions in `otherFields` of those in the last line. */
  readonly othersOfLine: number[] = [];
  time: number = absent;
  index: number = absent;
  /** A position in `nodes`. */
  node: number = absent;
  /** Whether values are pairs `[key, value]`. The kinds of keys are then noted, because 1 and "1" would get one name. */
  hasPairs = false;
  hasNumberKey = false;
  hasStringKey = false;
  private readonly functions: StringTable;
  private readonly keys: StringTable;
  private readonly strings: StringTable;
  private readonly nodes: StringTable;
  private at = 0;
  private hash = 0;

  constructor(functions: StringTable, keys: StringTable, strings: StringTable, nodes: StringTable) {
    this.functions = functions;
    this.keys = keys;
    this.strings = strings;
    this.nodes = nodes;
  }

  /** `to` is the end of the line, exclusive. */
  scan(bytes: Uint8Array, from: number, to: number): boolean {
    this.at = from;
    this.process = absent;
    this.type = absent;
    this.f = absent;
    this.key = absent;
    this.value = nothing;
    this.valueIsString = false;
    this.time = absent;
    this.index = absent;
    this.node = absent;
    this.hasValue = false;
    if (this.othersOfLine.length > 0) this.othersOfLine.length = 0;
    let hasDetails = false;
    let hasFilledDetails = false;
    if (!this.take(bytes, to, openBrace)) return false;
    for (;;) {
      if (!this.take(bytes, to, quote)) return false;
      const start = this.at;
      if (!this.skipString(bytes, to)) return false;
      const field = wordIn(fields, bytes, start, this.at - 1, this.hash);
      if (field === fieldValue) this.hasValue = true;
      else if (field === absent) this.othersOfLine.push(this.otherFields.ofBytes(bytes, start, this.at - 1, this.hash));
      if (!this.take(bytes, to, colon)) return false;
      if (this.hasPairs && field === fieldKey) return false;
      if (!(this.hasPairs && field === fieldValue ? this.readPair(bytes, to) : this.readField(bytes, to, field))) return false;
      if (field === fieldError || field === fieldSeen) {
        hasDetails = true;
        // Go writes `"error": ""` into every line.
        hasFilledDetails ||= bytes[this.at - 2] !== quote;
      }
      this.skipSpace(bytes, to);
      const next = bytes[this.at];
      this.at += 1;
      if (next === comma && this.at <= to) continue;
      if (next !== closeBrace || this.at > to) return false;
      break;
    }
    this.skipSpace(bytes, to);
    // `seen` or `error` of a failure may change what it proves, and those of a success may contradict it.
    if (hasDetails && (this.type === typeFail || (this.type === typeOk && hasFilledDetails))) return false;
    return this.at === to && (!this.hasPairs || this.hasValue) && this.process >= 0 && this.type >= 0 && this.f >= 0;
  }

  private readField(bytes: Uint8Array, to: number, field: number): boolean {
    this.skipSpace(bytes, to);
    const first = bytes[this.at] as number;
    if (this.at >= to) return false;
    if (first === quote) {
      this.at += 1;
      const start = this.at;
      if (!this.skipString(bytes, to)) return false;
      return this.keepString(bytes, start, this.at - 1, field);
    }
    if (first === 110) return this.takeNull(bytes, to) && this.keepNull(field);
    return this.readNumber(bytes, to, first === minus, field);
  }

  private readPair(bytes: Uint8Array, to: number): boolean {
    if (!this.take(bytes, to, openBracket)) return false;
    if (bytes[this.at] === quote) {
      this.hasStringKey = true;
      if (!this.readField(bytes, to, fieldKey)) return false;
    } else {
      const start = this.at;
      let hash = 0;
      for (; this.at < to && (bytes[this.at] as number) >= 48 && (bytes[this.at] as number) <= 57; this.at += 1)
        hash = (Math.imul(hash, 31) + (bytes[this.at] as number)) | 0;
      if (this.at === start || this.at - start > digitsLimit) return false;
      this.hasNumberKey = true;
      this.key = this.keys.ofBytes(bytes, start, this.at, hash);
    }
    return this.take(bytes, to, comma) && this.readField(bytes, to, fieldValue) && this.take(bytes, to, closeBracket);
  }

  private keepString(bytes: Uint8Array, start: number, end: number, field: number): boolean {
    switch (field) {
      case fieldType:
        this.type = wordIn(typeWords, bytes, start, end, this.hash);
        return this.type >= 0;
      case fieldF:
        this.f = this.functions.ofBytes(bytes, start, end, this.hash);
        return true;
      case fieldKey:
        this.key = this.keys.ofBytes(bytes, start, end, this.hash);
        return true;
      case fieldValue:
        this.value = this.strings.ofBytes(bytes, start, end, this.hash);
        this.valueIsString = true;
        return true;
      case fieldNode:
        this.node = this.nodes.ofBytes(bytes, start, end, this.hash);
        return true;
      default:
        return field === fieldError || field === fieldSeen || field === absent;
    }
  }

  private keepNull(field: number): boolean {
    if (field !== fieldValue) return field === fieldSeen || field === absent;
    this.value = nothing;
    this.valueIsString = false;
    return true;
  }

  private readNumber(bytes: Uint8Array, to: number, negative: boolean, field: number): boolean {
    if (negative) this.at += 1;
    const start = this.at;
    let number = 0;
    while (this.at < to) {
      const digit = (bytes[this.at] as number) - 48;
      if (digit < 0 || digit > 9) break;
      number = number * 10 + digit;
      this.at += 1;
    }
    const digits = this.at - start;
    if (digits === 0 || digits > digitsLimit || (digits > 1 && bytes[start] === 48)) return false;
    const next = bytes[this.at] as number;
    // A fraction or an exponent.
    if (this.at < to && next !== comma && next !== closeBrace && next !== closeBracket && next > 32) return false;
    if (field === fieldValue) {
      this.value = negative ? -number : number;
      this.valueIsString = false;
      return this.value > nothing && this.value <= 0x7fffffff;
    }
    if (negative) return field === fieldSeen || field === absent;
    if (field === fieldProcess) this.process = number;
    else if (field === fieldTime) this.time = number;
    else if (field === fieldIndex) this.index = number;
    else return field === fieldSeen || field === absent;
    return number <= 0x7fffffff || field !== fieldProcess;
  }

  private take(bytes: Uint8Array, to: number, expected: number): boolean {
    if (bytes[this.at] !== expected) this.skipSpace(bytes, to);
    if (this.at >= to || bytes[this.at] !== expected) return false;
    this.at += 1;
    return true;
  }

  private takeNull(bytes: Uint8Array, to: number): boolean {
    const at = this.at;
    this.at += 4;
    return this.at <= to && bytes[at + 1] === 117 && bytes[at + 2] === 108 && bytes[at + 3] === 108;
  }

  /** Skips from after the opening quote to after the closing one. Returns false for a string with escapes. */
  private skipString(bytes: Uint8Array, to: number): boolean {
    let hash = 0;
    for (let at = this.at; at < to; at += 1) {
      const byte = bytes[at] as number;
      if (byte === quote) {
        this.at = at + 1;
        this.hash = hash;
        return true;
      }
      if (byte === backslash || byte < 32) return false;
      hash = (Math.imul(hash, 31) + byte) | 0;
    }
    return false;
  }

  private skipSpace(bytes: Uint8Array, to: number): void {
    while (this.at < to && (bytes[this.at] === 32 || bytes[this.at] === 9)) this.at += 1;
  }
}

function wordIn(words: typeof fields, bytes: Uint8Array, start: number, end: number, hash: number): number {
  for (let word = 0; word < words.length; word += 1) {
    const known = words[word];
    if (known !== undefined && known.hash === hash && sameWord(known.bytes, bytes, start, end)) return word;
  }
  return absent;
}

function sameWord(word: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (word.length !== end - start) return false;
  for (let i = 0; i < word.length; i += 1) if (word[i] !== bytes[start + i]) return false;
  return true;
}

function hashWord(word: string): number {
  let hash = 0;
  for (let i = 0; i < word.length; i += 1) hash = (Math.imul(hash, 31) + word.charCodeAt(i)) | 0;
  return hash;
}

/** Checks whether bytes that come in pieces are UTF-8. While all are ASCII, as nearly always, it only tests their highest bits. */
export class Utf8Check {
  private readonly decoder = new TextDecoder('utf-8', { fatal: true });
  private isAscii = true;

  /** False if the bytes so far cannot be UTF-8; the check must not be used afterwards. */
  allows(bytes: Uint8Array): boolean {
    this.isAscii &&= holdsAsciiOnly(bytes);
    return this.isAscii || this.decodes(() => this.decoder.decode(bytes, { stream: true }));
  }

  /** Whether the last character is complete. */
  ends(): boolean {
    return this.isAscii || this.decodes(() => this.decoder.decode());
  }

  private decodes(decode: () => string): boolean {
    try {
      decode();
      return true;
    } catch (error) {
      if (error instanceof TypeError) return false;
      throw error;
    }
  }
}

function holdsAsciiOnly(chunk: Uint8Array): boolean {
  const wordsFrom = chunk.byteOffset % 4 === 0 ? 0 : chunk.length;
  const words = new Int32Array(chunk.buffer, wordsFrom === 0 ? chunk.byteOffset : 0, wordsFrom === 0 ? chunk.length >> 2 : 0);
  for (let i = 0; i < words.length; i += 1) if (((words[i] as number) & 0x80808080) !== 0) return false;
  for (let i = words.length * 4; i < chunk.length; i += 1) if ((chunk[i] as number) > 127) return false;
  return true;
}
