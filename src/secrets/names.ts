/** What a name, or the look of a value, says about a secret. */
import { existsSync } from 'node:fs';
import { unescape as percentDecoded } from 'node:querystring';

/**
 * - `secret`: the name ends in a word for one, like `dbPass` or `DB_PW`
 * - `mention`: it has such a word elsewhere, or one that often stands for a secret, like `TOKEN_TTL` or `sessionId`
 * - `doubtful`: it is mostly harmless, like `stripeKey`, so only the value can tell
 */
export type NameRating = 'secret' | 'mention' | 'doubtful';

/** Every name with a rating has one of these. A search for them keeps long logs fast, so it skips the `"key"` of every operation. */
export const NAME_STEMS = 'pass|pw|secret|token|key(?<!"key(?="))|cred|auth|cookie|pin|otp|sid|sig|session|[cx]srf|jwt|salt|pepper';

/** These count even if they are run together with another word, as in `csrfmiddlewaretoken`. */
const longWords = [
  'pass(?:word|wd|phrase|code)|requirepass|masterauth|secret|token|credentials?|authorization|cookie|jwt|[cx]srf',
  '(?:api|access|secret|private|license|signing|encryption|master|auth|app|subscription)key',
].join('|');
/** These also occur within ordinary words, like `shipping`. */
const shortWords = 'pass|pwd?|pin|otp|creds?|salt|pepper';

const endsInLongWord = new RegExp(`(?:${longWords})$`);
const endsInShortWord = new RegExp(` (?:${shortWords}) $`);
const hasLongWord = new RegExp(`${longWords}|authentication|session|signature`);
const hasShortWord = new RegExp(` (?:${shortWords}|sid|sig|auth) `);
/** Names in capitals need not show where a word ends: `PGPASS`. */
const secretInCapitals = /(?:(?<!BY)PASS|PW|CREDS?|[A-Z\d]_(?:KEY|AUTH))$/;

/** A log repeats few names very often. */
const ratings = new Map<string, NameRating | undefined>();
const RATINGS_MAX = 1000;

/** A plain `key` has no rating, and neither has an idempotency key: these explain many findings. */
export function rateName(name: string): NameRating | undefined {
  if (ratings.size >= RATINGS_MAX) ratings.clear();
  if (!ratings.has(name)) ratings.set(name, rateWords(name));
  return ratings.get(name);
}

function rateWords(name: string): NameRating | undefined {
  const words = ` ${splitNameWords(name).join(' ')} `;
  const letters = words.replaceAll(' ', '');
  if (endsInLongWord.test(letters) || endsInShortWord.test(words) || secretInCapitals.test(name)) return 'secret';
  if (hasLongWord.test(letters) || hasShortWord.test(words)) return 'mention';
  if (letters.includes('idempoten') || words === ' key ' || words === ' keys ') return undefined;
  return / keys? |(?:pass|pwd?) $/.test(words) || name.includes('KEY') ? 'doubtful' : undefined;
}

const stems = new RegExp(NAME_STEMS, 'i');

export function isSecretName(name: string): boolean {
  return stems.test(name) && rateName(name) === 'secret';
}

/** Whether a field of data holds a secret, by its name and its value. */
export function isSecretField(name: string, value: string): boolean {
  const rating = stems.test(name) ? rateName(name) : undefined;
  return rating === 'secret' || (rating !== undefined && !/\s/.test(value) && looksGenerated(value));
}

/** A fencing token is evidence, a number for a salt is its length, and a compaction counts its passes. */
export function isCounter(name: string, value: string): boolean {
  if (/^token$|fenc/i.test(name)) return /^\d+\b/.test(value);
  return /token|salt/i.test(name) ? /^\d{1,7}\b/.test(value) : /^pass$/i.test(name) && /^\d{1,3}\b/.test(value);
}

function splitNameWords(name: string): string[] {
  const words = name.replace(/%5[BD]/gi, ' ').match(/[A-Z]+(?![a-z])|[A-Z]?[a-z]+/g) ?? [];
  return words.map((word) => word.toLowerCase());
}

/** Shorter values are parts of too many others. */
const GENERATED_CHARS_MIN = 8;

/** A number, words in any style of capitals, or a letter before a number, like the key `k1000001`. */
const readablePart = /^(?:[A-Za-z]?\d+|[A-Z]{1,14}|[a-z]{0,14}(?:(?:[A-Z]{2,5})?[A-Z][a-z]{1,14})*(?:[A-Z]{2,5})?)$/;
/** Random letters also alternate between cases, but in shorter pieces than words do. */
const LETTERS_PER_WORD_MIN = 3;
const READABLE_CHARS_MAX = 64;

/** Whether a part of the value is neither words nor a number, as in a random token. */
export function looksGenerated(value: string): boolean {
  return value.split(/[^A-Za-z\d]+/).some((part) => part.length >= GENERATED_CHARS_MIN && !isReadable(part));
}

/** An id or an address, which programs print as a number of up to 64 bits. */
const hexNumber = /^0x[\da-f]{1,16}$/i;

function isReadable(part: string): boolean {
  if (hexNumber.test(part)) return true;
  return part.length <= READABLE_CHARS_MAX && readablePart.test(part) && part.length >= splitNameWords(part).length * LETTERS_PER_WORD_MIN;
}

const identifier = /^[a-z]{0,16}(?:[A-Z][a-z]{0,14}|\d{1,2}[a-z]?){0,5}$/;

/** A value like `debug`, `read-only` or `write skew (G2)`, which code may also use as a name. */
export function isEverydayWord(value: string): boolean {
  return /^[A-Za-z]/.test(value) && value.split(/[ ()-]/).every((part) => identifier.test(part)) && !looksGenerated(value);
}

/** A password like `postgres` also names programs and users, so it is masked only where it stands as a password. */
export function isCommonWord(value: string): boolean {
  return /^(?:[a-z]{1,12}|.{1,5})$/.test(value);
}

/** A variable has no fields of a workload in its name, so more endings count. */
export function isSecretVariable(name: string): boolean {
  return isSecretName(name) || /(?:pass|pw|key|creds?|auth|pin)$/i.test(name);
}

/** The password of a URL, or of a connection string or option like `password=...`. */
const embeddedSecret = /:\/\/[^\s:/@]*:([^\s/]+)@|(?:pass(?:word)?|pwd|secret|token)"?\s*[=:]\s*(?:"([^"]+)"|'([^']+)'|([^\s;&,]+))/gi;
/** Options, numbers and local addresses. */
const plainSetting = /^-{1,2}\w|^[\d.,: -]+$|127\.0\.0\.1|localhost/;

/**
 * A module's variables also hold paths, ports and switches, and masking those would hide why a node failed. So a value counts as a secret if
 * its name says so, or if it is long and not recognisable as such a setting.
 */
export function secretsInVariable(name: string, value: string, isPlain: (value: string) => boolean): string[] {
  const embedded = [...value.matchAll(embeddedSecret)]
    .map((match) => match.slice(1).join(''))
    .flatMap((text) => [text, percentDecoded(text)]);
  const [topFolder] = /^\.{0,2}\/[^/:]+/.exec(value) ?? [];
  const isPath = topFolder !== undefined && existsSync(topFolder);
  if (isPath || /^(?:true|false|none)$/i.test(value)) return embedded;
  const isSecret = isSecretVariable(name) || (value.length >= GENERATED_CHARS_MIN && !isPlain(value) && !plainSetting.test(value));
  return isSecret ? [value, ...embedded] : embedded;
}

/** A word in lower case, in capitals or capitalized, or a number like a port. Random tokens are longer, or mix these. */
const plainPart = /^(?:[A-Z]?[a-z]{0,14}|[A-Z]{1,14}|\d{1,5})$/;

/** Whether the value consists of some of these names, addresses and folders, and otherwise only of words and ports: `rabbit@n1`. */
export function consistsOfPlaces(value: string, places: ReadonlySet<string>): boolean {
  const escaped = [...places].sort((a, b) => b.length - a.length).map((place) => place.replace(/\W/g, '\\$&'));
  const rest =
    escaped.length === 0 ? value : value.replace(new RegExp(`(?<![A-Za-z\\d])(?:${escaped.join('|')})(?![A-Za-z\\d])`, 'g'), ' ');
  return rest !== value && rest.split(/[^A-Za-z\d]+/).every((part) => plainPart.test(part));
}
