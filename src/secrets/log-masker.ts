/** Masks a log line by line. A secret may stand in a later line than its name, so a log is read with a memory. Lines keep their numbers. */
import { findCredentials, hasSignOfCredential, REDACTED, replaceSpans } from './credentials.ts';
import { looksGenerated } from './names.ts';

/** The beginning of a private key in PEM. A sentence that only mentions the heading goes on with words. */
const keyHeading = /-----BEGIN [A-Z ]*PRIVATE KEY(?: BLOCK)?-----(?! +[a-z]+\b)(?!.*-----END)/;
const base64Run = /[A-Za-z\d+/]+={0,2}/g;
/** All lines of a key but the last are at least this long. */
const KEY_LINE_CHARS_MIN = 32;

/** The end of a line whose value follows: an element of XML, a block of YAML, a list, or the name of a field in a form or in JSON. */
const opensValue = /(?:[>|[]-?|\bname"?[=:] ?"?[\w.-]{1,120}"?,?)\s{0,4}$/;
const OPENING_CHARS_MAX = 400;

/** Headers, empty lines or the lines of another thread may stand before a secret. */
const GAP_LINES_MAX = 4;

export class LogMasker {
  readonly #maskLine: (line: string) => string;
  /** Above 0 within a private key. */
  #keyLinesLeft = 0;
  /** The line that may have named a secret, and those after it. */
  #opening: string[] = [];

  /** `maskLine` masks what one line alone gives away. */
  constructor(maskLine: (line: string) => string) {
    this.#maskLine = maskLine;
  }

  next(line: string): string {
    return this.#maskLine(this.#withoutOpenValue(this.#withoutKey(line)));
  }

  #withoutKey(line: string): string {
    if (keyHeading.test(line)) {
      this.#keyLinesLeft = GAP_LINES_MAX + 1;
      return line;
    }
    if (this.#keyLinesLeft === 0) return line;
    const masked = line.replace(base64Run, (run) => (isPartOfKey(run, line) ? REDACTED : run));
    if (line.includes('-----END')) this.#keyLinesLeft = 0;
    else if (masked === line) this.#keyLinesLeft -= 1;
    else this.#keyLinesLeft = GAP_LINES_MAX + 1;
    return masked;
  }

  #withoutOpenValue(line: string): string {
    const masked = this.#opening.length === 0 ? line : withoutValueOf(`${this.#opening.join('\n')}\n`, line);
    const end = line.slice(-OPENING_CHARS_MAX);
    if (hasSignOfCredential(end) && opensValue.test(end)) this.#opening = [end];
    else if (this.#opening.length > GAP_LINES_MAX) this.#opening = [];
    else if (this.#opening.length > 0) this.#opening.push(end);
    return masked;
  }
}

/** Masks a text that consists of whole lines. */
export function maskLines(text: string, maskLine: (line: string) => string): string {
  const masker = new LogMasker(maskLine);
  return text
    .split('\n')
    .map((line) => masker.next(line))
    .join('\n');
}

function isPartOfKey(run: string, line: string): boolean {
  if (run.length >= KEY_LINE_CHARS_MIN || run.endsWith('==')) return true;
  return run.length % 4 === 0 && (looksGenerated(run) || run.endsWith('=') || run === line.trim());
}

/** Only a single word counts as the value, because the `<token>` of a usage text is never closed. */
function withoutValueOf(before: string, line: string): string {
  const indent = line.length - line.trimStart().length;
  const spans = findCredentials(before + line, 'log')
    .map(({ from, to }) => ({ from: Math.max(indent, from - before.length), to: to - before.length }))
    .filter(({ from, to }) => from < to && /^\S*\w\S*\s*$/.test(line.slice(from, Math.min(to, from + OPENING_CHARS_MAX))));
  return replaceSpans(line, spans, REDACTED);
}
