/**
 * Makes a message or a log line fit to be stored: masked, printable and short. Services also exchange credentials that the run has never
 * been told, so those are recognized by their names and forms. Like `Secrets`, this prevents accidents: a value without a name stays.
 */
import { idPattern } from '../../core/index.ts';
import { MASK, type Secrets } from '../record/secrets.ts';

export const TEXT_CHARS_MAX = 1200;

/** `key` alone is no such word: idempotency keys and the keys of a store explain many findings. */
const credentialWord = [
  'pass(?:word|wd|phrase|code)|(?<![a-z])(?:pass|pwd?|pin|otp|sid|sig|auth)(?![a-z])',
  'authorization|authentication|secret|token|credential|cookie|session|signature|[cx]srf|jwt',
  '(?:api|access|private|auth|app|subscription)[_-]?key',
].join('|');
const name = String.raw`(?:${credentialWord})[\w.%\]-]{0,40}`;
const values = [
  // A string of JSON inside another one.
  String.raw`\\"(?:\\\\\\.|(?!\\").)*(?:\\")?`,
  String.raw`"(?:[^"\\]|\\.)*"?`,
  `'(?:[^']|'')*'?`,
  String.raw`\[[^\]]*\]?`,
  String.raw`\{[^}]*\}?`,
  String.raw`(?:(?:Basic|Bearer|Token) +)?[^\s&"}\p{Cc}]+`,
].join('|');

/** The first group of each pattern stays, and the rest is masked. */
const credentialPatterns: readonly RegExp[] = [
  // A header.
  new RegExp(String.raw`^((?:[\w-]{0,40}${name}|x-(?![\w-]*idempoten)[\w-]{0,40}key): ).+`, 'gim'),
  /(\b(?:cookie|authorization): ?)[^\r\n]+/gi,
  // The password of a URL.
  /(:\/\/[^\s:/@]{0,200}:)[^\s/]{1,400}(?=@)/g,
  // A field of JSON, a form, a query string or a statement.
  new RegExp(String.raw`(${name}\\?["']? {0,4}[=:] {0,4})(?:${values})`, 'giu'),
  // The arguments after such a word, in a list of lines with their lengths.
  new RegExp(String.raw`(${name}\r\n)(?:\$\d+\r\n.*(?:\r\n)?){1,2}`, 'gi'),
  /(\bBearer )[\w.~+/=-]+/gi,
  // A JSON Web Token.
  /((?<![\w-]))eyJ[\w-]+\.[\w-]+\.[\w-]*/g,
];

/** Masking comes before cutting, which could leave a part of a secret. Each run of unprintable bytes becomes one `·`. */
export function shownText(text: string, id: number, secrets: Pick<Secrets, 'mask'> | undefined): string {
  let masked = secrets?.mask(text) ?? text;
  for (const pattern of credentialPatterns) masked = masked.replace(pattern, `$1${MASK}`);
  const printable = masked.replaceAll('\r\n', '\n').replace(/(?:(?!\n)[\p{C}\ufffd])+/gu, '·');
  // A copy, because a slice would keep the whole text in memory.
  return Buffer.from(excerpt(printable.trim(), id)).toString();
}

/** The beginning of a long text, and the surroundings of the id. */
function excerpt(text: string, id: number): string {
  if (text.length <= TEXT_CHARS_MAX) return text;
  const ending = `… (${text.length} characters)`;
  const quarter = TEXT_CHARS_MAX / 4;
  const idAt = text.search(idPattern(id));
  if (idAt <= 3 * quarter) return text.slice(0, TEXT_CHARS_MAX) + ending;
  return `${text.slice(0, 2 * quarter)} … ${text.slice(idAt - quarter, idAt + quarter)}${ending}`;
}
