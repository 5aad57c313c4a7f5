import { EdnText, type EdnToJson } from './edn-to-json.ts';
import { type Ending, errorAt, mustFit, nestingLimit, ParseError, type Splitter, tornLine, type Unit } from './event.ts';
import { endOfString, exactInteger } from './json.ts';

/** Deeper values are rejected, and so are comments nested deeper than this. An event is nested deeper than its value, hence the 10. */
const depthLimit = nestingLimit + 10;

/** A keyword, kept distinct from a string until the conversion to JSON. */
export class Keyword {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }
}

/** Clojure's output for an object that has no EDN: `#object[Name 0x1f "text"]`, and `#<Name text>` before Clojure 1.7. */
class Unreadable {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/**
 * EDN as Clojure prints it: nil, booleans, numbers, strings, characters, keywords, symbols (as their names), vectors, lists, sets, maps and
 * regular expressions. The tag of a tagged value is ignored: a `#jepsen.history.Op{...}` is read as its map, and an `#inst "2024"` as its
 * text.
 */
export class Edn {
  private readonly unit: Unit;
  private readonly text: string;
  private at: number;
  private depth = 0;

  constructor(unit: Unit, from = 0) {
    this.unit = unit;
    this.text = unit.text;
    this.at = from;
  }

  /** All remaining values. */
  all(): unknown[] {
    const values: unknown[] = [];
    for (this.space(); this.at < this.text.length; this.space()) values.push(this.value());
    return values;
  }

  /** The next value; `end` is the offset after it. Undefined if only blanks and comments remain. */
  first(): { readonly value: unknown; readonly end: number } | undefined {
    this.space();
    if (this.at >= this.text.length) return undefined;
    const value = this.value();
    return { value, end: this.at };
  }

  private value(): unknown {
    if (this.depth > depthLimit) throw this.expected(`values nested at most ${depthLimit} deep`);
    this.depth += 1;
    const value = this.valueHere();
    this.depth -= 1;
    return value;
  }

  private valueHere(): unknown {
    this.space();
    const first = this.text[this.at];
    if (first === '{') return this.map();
    if (first === '[') return this.sequence(']');
    if (first === '(') return this.sequence(')');
    if (first === '"') return this.string();
    if (first === '#') return this.dispatched();
    if (first === '^') return this.withMetadata();
    return this.token();
  }

  private map(): Map<unknown, unknown> {
    const start = this.at;
    const items = this.sequence('}');
    if (items.length % 2 !== 0) throw this.expected('a value for every key of the map before here');
    const map = new Map<unknown, unknown>();
    for (let i = 0; i < items.length; i += 2) {
      const key = items[i] instanceof Keyword ? (items[i] as Keyword).name : items[i];
      if (map.has(key)) throw errorAt(this.unit, start, 'malformed-edn', `expected the keys of a map to differ, got ${String(key)} twice`);
      map.set(key, items[i + 1]);
    }
    return map;
  }

  /** Skips metadata: `^{:line 3} x` is read as `x`. */
  private withMetadata(): unknown {
    this.at += 1;
    this.value();
    return this.value();
  }

  /** Reads a value that begins with `#`, except the comment `#_`. */
  private dispatched(): unknown {
    const start = this.at;
    this.at += 1;
    const next = this.text[this.at];
    if (next === '{') return inOrder(this.sequence('}'));
    if (next === '"') return this.quoted().slice(1, -1);
    if (next === '<') return this.unreadable(start);
    word.lastIndex = this.at;
    const tag = word.exec(this.text)?.[0];
    if (!tag) throw this.expected("a tag or '{' after '#'");
    this.at += tag.length;
    if (tag === 'object') {
      this.space();
      if (this.text[this.at] !== '[') throw this.expected("'[' after '#object'");
      this.skipBrackets();
      return new Unreadable(this.text.slice(start, this.at));
    }
    if (tag.startsWith("'")) return tag.slice(1);
    if (tag.startsWith('#')) return this.symbolic(tag, start);
    return tag.startsWith(':') ? this.ofNamespace(tag.slice(1)) : this.value();
  }

  /** `##Inf`, `##-Inf` and `##NaN`. */
  private symbolic(tag: string, start: number): number {
    const number = { '#Inf': Number.POSITIVE_INFINITY, '#-Inf': Number.NEGATIVE_INFINITY, '#NaN': Number.NaN }[tag];
    if (number !== undefined) return number;
    this.at = start;
    throw this.expected('##Inf, ##-Inf or ##NaN');
  }

  /** `#:jepsen{:a 1, :_/b 2}` is `{:jepsen/a 1, :b 2}`. */
  private ofNamespace(namespace: string): unknown {
    this.space();
    if (this.text[this.at] !== '{') throw this.expected("'{' after the namespace of a map");
    const named = (key: unknown): unknown => {
      if (typeof key !== 'string') return key;
      if (key.startsWith('_/')) return key.slice(2);
      return key.includes('/') ? key : `${namespace}/${key}`;
    };
    return new Map([...this.map()].map(([key, value]) => [named(key), value]));
  }

  /** Class names and addresses are not EDN, so only brackets and strings are recognized. */
  private skipBrackets(): void {
    const part = /[()[\]{}]|[^"()[\]{}]*/y;
    let depth = 0;
    do {
      while (this.text[this.at] === '"') this.quoted();
      part.lastIndex = this.at;
      const found = part.exec(this.text)?.[0];
      if (!found) throw this.expected("']'");
      if ('([{'.includes(found)) depth += 1;
      if (')]}'.includes(found)) depth -= 1;
      this.at += found.length;
    } while (depth > 0);
  }

  private unreadable(start: number): Unreadable {
    let depth = 0;
    do {
      const character = this.text[this.at];
      if (character === undefined) throw this.expected("'>'");
      depth += unreadableDepth(character, this.text[this.at - 1]);
      this.at += 1;
    } while (depth > 0);
    return new Unreadable(this.text.slice(start, this.at));
  }

  private sequence(close: string): unknown[] {
    this.at += 1;
    const items: unknown[] = [];
    for (this.space(); this.text[this.at] !== close; this.space()) {
      if (this.at >= this.text.length) throw this.expected(`'${close}'`);
      items.push(this.value());
    }
    this.at += 1;
    return items;
  }

  private string(): string {
    const start = this.at;
    const text = this.quoted().slice(1, -1);
    if (!text.includes('\\')) return text;
    return text.replace(/\\(u[0-9a-fA-F]{4}|[0-7]{1,3}|[\s\S])/g, (_, code: string) => {
      const character = escapes[code] ?? characterOf(code);
      if (character !== undefined) return character;
      this.at = start;
      throw this.expected('a string with the escapes of EDN');
    });
  }

  /** A string with its quotes, unchanged. */
  private quoted(): string {
    const start = this.at;
    const end = endOfString(this.text, start);
    if (end === undefined) throw this.expected("a string that is closed by '\"'");
    this.at = end;
    return this.text.slice(start, end);
  }

  private token(): unknown {
    const literal = /\\.[^\s,"()[\]{};]*|[^\s,"()[\]{};]*/y;
    literal.lastIndex = this.at;
    const found = literal.exec(this.text)?.[0];
    if (!found) throw this.expected('a value');
    const value = readToken(found);
    if (value === undefined && /^[-+]?0\d/.test(found))
      throw this.expected('a number without a leading zero, which is octal in Clojure only');
    if (value === undefined) throw this.expected('nil, a boolean, a number, a string, a keyword, a symbol, a vector, a set or a map');
    this.at += found.length;
    return value;
  }

  /** Commas are blanks in EDN; `;` comments to the end of the line, `#_` comments a value. */
  private space(): void {
    const blank = /[\s,]*(?:;[^\n]*)?/y;
    for (;;) {
      blank.lastIndex = this.at;
      this.at += blank.exec(this.text)?.[0].length ?? 0;
      if (this.text[this.at] === '\n') continue;
      if (!this.text.startsWith('#_', this.at)) return;
      this.at += 2;
      this.value();
    }
  }

  private expected(what: string): ParseError {
    const got = this.at >= this.text.length ? 'the end' : JSON.stringify(this.text.slice(this.at, this.at + 30));
    return errorAt(this.unit, this.at, 'malformed-edn', `expected ${what}, got ${got}`);
  }
}

/** How a character of `#<...>` changes the number of open `<`. An arrow, as in `a -> b`, closes none. */
function unreadableDepth(character: string, before: string | undefined): number {
  if (character === '<') return 1;
  return character === '>' && before !== '-' && before !== '=' ? -1 : 0;
}

/** Sorts the items of a set, because equal sets may be printed in different orders. */
export function inOrder(items: readonly unknown[]): unknown[] {
  const numbers = items.filter((item) => typeof item === 'number');
  if (numbers.length === items.length) return numbers.sort((a, b) => a - b);
  const texts = new Map(items.map((item) => [item, JSON.stringify(asJson(item)) ?? '']));
  return [...items].sort((a, b) => ((texts.get(a) ?? '') < (texts.get(b) ?? '') ? -1 : 1));
}

/** EDN as JSON: keywords as their names, maps as objects. */
export function asJson(value: unknown): unknown {
  if (value instanceof Keyword) return value.name;
  if (value instanceof Unreadable) return value.text;
  if (value instanceof Map) return Object.fromEntries([...value].map(([key, item]) => [asText(key), asJson(item)]));
  return Array.isArray(value) ? value.map(asJson) : value;
}

/** The first object inside the value that has no EDN. */
export function unreadableIn(value: unknown): Unreadable | undefined {
  if (value instanceof Unreadable) return value;
  const items = value instanceof Map ? [...value].flat() : Array.isArray(value) ? value : [];
  for (const item of items) {
    const found = unreadableIn(item);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** A value as a name: strings and keywords as they are, anything else as JSON. */
export function asText(value: unknown): string {
  const json = asJson(value);
  return typeof json === 'string' ? json : JSON.stringify(json);
}

const escapes: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r', b: '\b', f: '\f', '"': '"', '\\': '\\', '/': '/' };

const namedCharacters: Readonly<Record<string, string>> = {
  newline: '\n',
  space: ' ',
  tab: '\t',
  return: '\r',
  backspace: '\b',
  formfeed: '\f',
};

/** `u0041` and the octal `101` are an A. */
function characterOf(code: string): string | undefined {
  if (/^u[0-9a-fA-F]{4}$/.test(code)) return String.fromCharCode(Number.parseInt(code.slice(1), 16));
  return /^[0-7]{1,3}$/.test(code) ? String.fromCharCode(Number.parseInt(code, 8)) : undefined;
}

function readToken(token: string): unknown {
  if (token === 'nil') return null;
  if (token === 'true' || token === 'false') return token === 'true';
  if (token.startsWith(':')) return /^:[^:]/.test(token) ? new Keyword(token.slice(1)) : undefined;
  if (token.startsWith('\\')) return readCharacter(token.slice(1));
  if (/^[-+]?(?:\d|\.\d)/.test(token)) return readNumber(token);
  return /^[\p{L}*!_?$%&=<>/.+-]/u.test(token) ? token : undefined;
}

function readCharacter(name: string): string | undefined {
  if (name.length === 1) return name;
  return namedCharacters[name] ?? characterOf(name.startsWith('o') ? name.slice(1) : name);
}

/** Longer numbers are refused, because converting them takes quadratic time. */
const digitsLimit = 1000;

/** A number that begins with a zero is octal in Clojure and decimal elsewhere, so it is rejected here. */
function readNumber(token: string): number | string | undefined {
  if (token.length > digitsLimit) return undefined;
  if (/^[-+]?[1-9]\d*N?$/.test(token)) return exactInteger(token.length < 16 ? token.replace('N', '') : token.replace(/[+N]/g, ''));
  const based = /^([-+]?)(?:0[xX]([\da-fA-F]+)N?|([1-9]\d?)[rR]([\da-zA-Z]+))$/.exec(token);
  if (based !== null) {
    const radix = Number(based[3] ?? 16);
    const digits = [...(based[2] ?? based[4] ?? '')].map((digit) => Number.parseInt(digit, radix));
    if (digits.some(Number.isNaN)) return undefined;
    const magnitude = digits.reduce((sum, digit) => sum * BigInt(radix) + BigInt(digit), 0n);
    return exactInteger(String(based[1] === '-' ? -magnitude : magnitude));
  }
  const ratio = /^([-+]?\d+)\/(\d+)$/.exec(token);
  if (ratio !== null) return Number(ratio[2]) === 0 ? undefined : Number(ratio[1]) / Number(ratio[2]);
  if (/^[-+]?0\d/.test(token)) return undefined;
  return /^[-+]?(?:\d+N?|\d*\.?\d+(?:[eE][-+]?\d+)?M?|\d+\.M?)$/.test(token) ? Number(token.replace(/[NM]$/, '')) : undefined;
}

/**
 * Splits a text into its maps, which follow each other or are in one vector or list, on any number of lines. JSON objects and arrays work
 * too.
 */
export class EdnForms implements Splitter {
  private text = '';
  private at = 0;
  private line = 1;
  private column = 1;
  /** The closing brackets that the current form still needs. */
  private expected: string[] = [];
  private depth = 0;
  /** The depth of the maps: 1 within a vector or a list. Undefined before the first form. */
  private base: number | undefined;
  /** The closing bracket of the vector or list that holds the maps. */
  private containerEnd = '';
  private closed = false;
  private within: 'code' | 'string' | 'escape' | 'comment' | 'character' | 'unreadable' = 'code';
  /** Number of open `<` of a `#<...>`. */
  private angles = 0;
  private start: { readonly at: number; readonly line: number; readonly column: number } | undefined;
  /** A complete form that waits for the newline after it. */
  private waiting: Unit | undefined;
  private readonly translator: EdnToJson | undefined;
  private readonly source = new EdnText();
  /** The form that the translator holds. */
  translated: Unit | undefined;

  /** `translator` finds the end of a usual map several times faster, and then holds it as JSON. */
  constructor(translator?: EdnToJson) {
    this.translator = translator;
  }

  /** The characters of the form that is not complete yet. */
  get openLength(): number {
    return this.text.length;
  }

  *push(chunk: string): Generator<Unit> {
    // Unlike `+`, this gives a flat string, which is sliced faster.
    this.text = [this.text, chunk].join('');
    if (this.translator !== undefined) this.source.set(this.text);
    while (this.at < this.text.length) {
      const usual = this.usualMap();
      if (usual !== undefined) {
        yield usual;
        continue;
      }
      if (this.skipPlain()) continue;
      const unit = this.step(this.text[this.at] as string);
      if (unit !== undefined) yield unit;
      this.advance();
    }
    const kept = this.start?.at ?? this.at;
    this.text = this.text.slice(kept);
    this.at -= kept;
    mustFit(this.text.length, this.start?.line ?? this.line);
    if (this.start !== undefined) this.start = { ...this.start, at: 0 };
  }

  end(): Ending {
    if (this.start !== undefined && /\n[ \t]*\{/.test(this.text.slice(this.start.at))) {
      const { line, column } = this.start;
      throw new ParseError('malformed-edn', 'expected the value that begins here to be closed before the next map begins', line, column);
    }
    // A vector that has its end was not cut off: a missing quote or bracket has swallowed the remaining maps.
    if (this.start !== undefined && this.base === 1 && /\}\s*[\])]$/.test(this.text.trimEnd().slice(-100)))
      throw new ParseError('malformed-edn', 'expected the value that begins here to be closed', this.start.line, this.start.column);
    if (this.start !== undefined) return { warning: tornLine(this.start.line) };
    if (this.waiting !== undefined) return { last: this.waiting };
    if (this.base === 1 && !this.closed) {
      const what = this.containerEnd === ')' ? 'list' : 'vector';
      return { warning: `the ${what} of operations is not closed: its writer was stopped, and the operations before were read` };
    }
    return {};
  }

  /** Takes the map that begins here, and the newline after it. Outside a vector, a map without that newline must wait, and is left to `step`. */
  private usualMap(): Unit | undefined {
    const { translator, text, at, line, column } = this;
    if (translator === undefined || this.start !== undefined || this.waiting !== undefined) return undefined;
    const { codes } = this.source;
    if (this.within !== 'code' || this.closed || this.depth !== this.base || (codes[at] !== 0x7b && codes[at] !== 0x23)) return undefined;
    const end = translator.translate(this.source, at);
    if (end === -1) return undefined;
    const next = codes[end] === 0x0d ? end + 1 : end;
    const endsLine = codes[next] === 0x0a;
    if (this.base === 0 && !endsLine) return undefined;
    mustFit(end - at, line);
    this.translated = { text: text.slice(at, end), line, column };
    if (translator.hasNewline) while (this.at < end) this.advance();
    this.column = endsLine ? 1 : this.column + next - this.at;
    this.line += endsLine ? 1 : 0;
    this.at = endsLine ? next + 1 : next;
    return this.translated;
  }

  /** Skips characters that end neither a form nor a line, which are nearly all; returns whether there were any. */
  private skipPlain(): boolean {
    const isBetween = this.within === 'code' && this.start === undefined;
    const plain = this.within === 'string' ? plainInString : isBetween ? spaces : plainInForm;
    const isWithin = this.within === 'string' || (this.within === 'code' && (isBetween || this.depth > (this.base ?? 0)));
    if (!isWithin) return false;
    plain.lastIndex = this.at;
    if (!plain.test(this.text) || plain.lastIndex === this.at) return false;
    this.column += plain.lastIndex - this.at;
    this.at = plain.lastIndex;
    return true;
  }

  private advance(): void {
    const newline = this.text[this.at] === '\n';
    this.at += 1;
    this.line += newline ? 1 : 0;
    this.column = newline ? 1 : this.column + 1;
  }

  /** Returns the form that this character completes, if any. */
  private step(character: string): Unit | undefined {
    switch (this.within) {
      case 'string':
        if (character === '\\') this.within = 'escape';
        else if (character === '"') this.within = 'code';
        return undefined;
      case 'escape':
        this.within = 'string';
        return undefined;
      case 'character':
        this.within = 'code';
        return undefined;
      case 'unreadable':
        this.angles += unreadableDepth(character, this.text[this.at - 1]);
        if (this.angles === 0) this.within = 'code';
        return undefined;
      case 'comment':
        if (character !== '\n') return undefined;
        this.within = 'code';
        return this.space(character);
      case 'code':
        return this.code(character);
      default:
        return this.within satisfies never;
    }
  }

  private code(character: string): Unit | undefined {
    if (character === ';') this.within = 'comment';
    if (character === ';' || character === ',' || /\s/.test(character)) return this.space(character);
    if (this.closed)
      throw new ParseError('after-the-end', `expected nothing after the vector of operations, got '${character}'`, this.line, this.column);
    if (this.base === undefined) {
      this.base = character === '[' || character === '(' ? 1 : 0;
      this.containerEnd = closingOf[character] ?? '';
    }
    if (this.start === undefined && this.opensOrCloses(character)) return undefined;
    const before = this.release();
    this.start ??= { at: this.at, line: this.line, column: this.column };
    if (character === '"') this.within = 'string';
    if (character === '\\') this.within = 'character';
    if (character === '<' && this.at > this.start.at && this.text[this.at - 1] === '#') {
      this.within = 'unreadable';
      this.angles = 1;
    }
    const closing = closingOf[character];
    if (closing !== undefined) {
      this.depth += 1;
      this.expected.push(closing);
      if (this.depth > 2 * depthLimit)
        throw new ParseError('malformed-edn', `expected values nested at most ${depthLimit} deep`, this.line, this.column);
    }
    if (!isClosing(character)) return before;
    const expectedBracket = this.expected.pop();
    if (expectedBracket !== character) {
      const what = expectedBracket === undefined ? 'a map' : `'${expectedBracket}'`;
      throw new ParseError('malformed-edn', `expected ${what}, got '${character}'`, this.line, this.column);
    }
    this.depth -= 1;
    if (this.depth > this.base) return before;
    this.depth = this.base;
    const finished = this.finish(this.at + 1);
    return before ?? finished;
  }

  /** Handles the brackets of the vector or list that holds the maps. */
  private opensOrCloses(character: string): boolean {
    if (this.base !== 1) return false;
    if (this.depth === 0) {
      this.depth = 1;
      return true;
    }
    this.closed = character === this.containerEnd && this.depth === 1;
    return this.closed;
  }

  private space(character: string): Unit | undefined {
    // Outside brackets, a blank ends a word; a blank after a tag does not, because the tag belongs to the next value.
    const isWord = this.start !== undefined && this.depth === (this.base ?? 0) && this.text[this.start.at] !== '#';
    if (isWord) return this.finish(this.at);
    return character === '\n' ? this.release() : undefined;
  }

  private finish(end: number): Unit | undefined {
    const { at, line, column } = this.start ?? { at: 0, line: this.line, column: this.column };
    mustFit(end - at, line);
    const unit = { text: this.text.slice(at, end), line, column };
    this.start = undefined;
    if (this.base === 1) return unit;
    this.waiting = unit;
    return this.text[end] === '\n' && end === this.at ? this.release() : undefined;
  }

  private release(): Unit | undefined {
    const unit = this.waiting;
    this.waiting = undefined;
    return unit;
  }
}

// A process with many regular expressions gets no optimized ones from V8, and there `x+` overflows the stack on a long run. `x*` does not.
const spaces = / */y;
const plainInString = /[^"\\\n]*/y;
const plainInForm = /[^"\\\n;#<()[\]{}]*/y;
const word = /[^\s,"()[\]{};]*/y;
const closingOf: Readonly<Record<string, string>> = { '{': '}', '[': ']', '(': ')' };

function isClosing(character: string): boolean {
  return character === '}' || character === ']' || character === ')';
}
