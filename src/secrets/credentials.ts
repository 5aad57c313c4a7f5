/**
 * Finds secrets that nobody has told us, by the name before them or by their form: `password: x`, `<Password>x</Password>`,
 * `postgres://user:x@host`. A value without a name or a form stays.
 */
import { isCounter, looksGenerated, NAME_STEMS, type NameRating, rateName } from './names.ts';

export const MASK = '***';
/** Unlike `***`, this word is a valid value in YAML, URLs and shells, so a masked description still runs. */
export const REDACTED = 'REDACTED';

/**
 * - `message`: traffic for a story. Nothing depends on it, so a doubt is decided for masking
 * - `log`: what a run has recorded
 * - `settings`, `code`: what must still run. In code, a value without quotes is an expression
 */
export type TextKind = 'message' | 'log' | 'settings' | 'code';

export interface Span {
  readonly from: number;
  readonly to: number;
}

/** Where a value that begins at `from` ends at the latest. Undefined if that place is syntax. */
export type ValueLimit = (from: number) => number | undefined;

/** The text without its secrets, each of which is passed to `found`. */
export function maskCredentials(text: string, kind: TextKind, found?: (secret: string) => void): string {
  return replaceSpans(text, findCredentials(text, kind), kind === 'message' ? MASK : REDACTED, found);
}

/** A quick test that most texts fail. Nothing is found in those. */
export function hasSignOfCredential(text: string): boolean {
  return anyStem.test(text) || anySign.test(text);
}

/** The secrets in a command or a setting. */
export function findSecrets(text: string): string[] {
  return findCredentials(text, 'settings').map(({ from, to }) => text.slice(from, to));
}

export function findCredentials(text: string, kind: TextKind, limit: ValueLimit = () => text.length): Span[] {
  const search = { text, kind, limit };
  return [...findByName(search), ...findByForm(search)];
}

/** Spans may overlap. */
export function replaceSpans(text: string, spans: readonly Span[], mask: string, found?: (secret: string) => void): string {
  let masked = '';
  let end = 0;
  for (const { from, to } of spans.toSorted((a, b) => a.from - b.from)) {
    found?.(text.slice(from, to));
    if (from >= end) masked += text.slice(end, from) + mask;
    end = Math.max(end, to);
  }
  return masked + text.slice(end);
}

interface Search {
  readonly text: string;
  readonly kind: TextKind;
  readonly limit: ValueLimit;
}

/**
 * A notation that may follow a name. Its two groups are what stands between the name and the value, and the value with its quotes.
 * `name`: what must stand before the separator, if not every name can have this notation.
 */
function after(separator: string, value: string, name = ''): RegExp {
  return new RegExp(`(?<=${name})(${separator})(${value})`, 'iuy');
}

const anyName = String.raw`[\w.%\[\]\-]{1,120}`;
const openingTag = String.raw`<(?:\w{1,40}:)?${anyName}`;
const quoted = String.raw`"(?:[^"\\\n]|\\.)+"|'(?:[^'\n]|'')+'|\x60[^\x60\n]+\x60`;
/** A string of JSON inside another one. */
const quotedTwice = String.raw`\\"(?:\\\\\\.|(?!\\").)*(?:\\")?`;
const word = String.raw`[^\s"'\x60\\,;&\{\}\(\)\[\]=>\|][^\s"'\x60\\,;&\{\}\(\)\[\]]*(?![^\s"'\x60\\,;&\}\)\]])`;
const restOfEntry = String.raw`[^\s"'\{\[\|>&\*](?:(?:[^\r\n,\}]|,(?=\S))*[^\s,\}])?`;
/** A message may be cut off within a value. */
const valueInMessage = [
  quotedTwice,
  String.raw`"(?:[^"\\]|\\.)*"?`,
  `'(?:[^']|'')*'?`,
  String.raw`\[[^\]]*\]?`,
  String.raw`\{[^\}]*\}?`,
  String.raw`(?:(?:Basic|Bearer|Token) +)?[^\s&"\}\p{Cc}]+`,
].join('|');
const fieldSeparator = String.raw`\\?["']?\s{0,4}(?:=>|[=:])[ \t]{0,4}`;

const anywhere: readonly RegExp[] = [
  // An option, also in a list of arguments.
  after(`(?: +|["']?, *)(?!["']?-)`, `${quoted}|${word}`, `--${anyName}`),
  // A statement, and a line of the configuration of Redis.
  after(' ', String.raw`'[\w!#%*+\-][^'\s]*'`, 'password'),
  after(' ', word, 'requirepass|masterauth'),
  // An element of XML.
  after(String.raw`(?: [^<>]{0,400})?(?<!/)>\s*<!\[CDATA\[`, String.raw`(?:(?!\]\]>)[^])+`, openingTag),
  after(String.raw`(?: [^<>]{0,400})?(?<!/)>\s*`, String.raw`[^<\s](?:[^<]*[^<\s])?(?=\s*(?:</|$))`, openingTag),
  after(`["'][^<>]{0,400}(?<!/)>`, '[^<]+(?=</)', `=["']${anyName}`),
  // A name and its value in fields or attributes of their own.
  after(String.raw`\\?["'],?\s{0,40}\\?["']?value${fieldSeparator}`, `${quotedTwice}|${quoted}`),
  // A part of a multipart form, also with its line breaks escaped.
  after(String.raw`"?(?:;.*)?(?:\r?\n[\w\-]+:.*)*\r?\n\r?\n`, String.raw`(?:(?!\r?\n--)[^])+`, `name="?${anyName}`),
  after(String.raw`\\?"(?:\\r)?\\n(?:\\r)?\\n`, String.raw`(?:(?!(?:\\r)?\\n--).)+`),
];

const assigned: readonly RegExp[] = [
  after(String.raw`["'\]]{0,2} *(?:=>|[:=]|\?\?|\|\|) *`, quoted),
  after(String.raw`\\"\s*: *`, quotedTwice),
  after('=|:-', word),
];
const entry = after(String.raw`["']?(?:: +(?:&\w+ +)?| += +|: *[\|>]-?\s+)`, restOfEntry);
const field = after(fieldSeparator, valueInMessage);
/** How a finding quotes a row: `(id 7, password "x")`. */
const column = after(' ', String.raw`"(?:[^"\\]|\\.)*"?`, String.raw`(?:\(|, )${anyName}`);

const notations: Readonly<Record<TextKind, readonly RegExp[]>> = {
  message: [
    // A header.
    after(': ', '.+', String.raw`(?:^|\n)${anyName}`),
    after(': ?', '.+', 'cookie|authorization'),
    ...anywhere,
    field,
    after(String.raw`["']?\s*:\s+`, quoted),
    // The arguments after such a word, in a list of lines with their lengths.
    after(String.raw`\r?\n`, String.raw`(?:\$\d+\r?\n.*(?:\r?\n)?){1,2}`),
    // A binary format that writes a name, a length and a text. The last byte of the length may be printable.
    after(String.raw`[\0-\x09\x0b\x0c\x0e-\x1f\ufffd·]{1,9}`, String.raw`(?:[^\p{Cc}\ufffd·][\0·]+)?[^\p{Cc}\ufffd·]+`),
  ],
  log: [...anywhere, ...assigned, entry, field, column],
  settings: [...anywhere, ...assigned, entry],
  code: [...anywhere, ...assigned],
};

/** This `pass` is no password. */
const outcome = /\b(?:a|not) pass$/;

const NAME_CHARS_MAX = 60;
const DOUBTFUL_CHARS_MAX = 2048;
const nameCharacter = /[\w.%[\]-]/;
const stems = new RegExp(NAME_STEMS, 'gi');
const anyStem = new RegExp(NAME_STEMS, 'i');

function findByName(search: Search): Span[] {
  const { text } = search;
  const spans: Span[] = [];
  stems.lastIndex = 0;
  for (let stem = stems.exec(text); stem !== null; stem = stems.exec(text)) {
    let from = stem.index;
    let to = stems.lastIndex;
    while (stem.index - from < NAME_CHARS_MAX && nameCharacter.test(text.charAt(from - 1))) from -= 1;
    while (to - stem.index < NAME_CHARS_MAX && nameCharacter.test(text.charAt(to))) to += 1;
    const found = valuesAfter(search, { from, to });
    spans.push(...found);
    stems.lastIndex = found.at(-1)?.to ?? to;
  }
  return spans;
}

function valuesAfter(search: Search, name: Span): Span[] {
  const { text, kind } = search;
  const placedName = text.slice(Math.max(0, name.from - 2), name.from).padStart(2, '\n') + text.slice(name.from, name.to);
  const rating = ratePlacedName(placedName, kind);
  if (rating === undefined) return [];
  if (kind === 'log' && outcome.test(text.slice(Math.max(0, name.from - 5), name.to))) return [];
  // A value that is rejected is searched again from its beginning, so a long line would take quadratic time.
  const searched = rating === 'secret' ? text : text.slice(0, name.to + DOUBTFUL_CHARS_MAX);
  for (const pattern of notations[kind]) {
    pattern.lastIndex = name.to;
    const [, separator = '', value] = pattern.exec(searched) ?? [];
    if (value === undefined) continue;
    const from = name.to + separator.length;
    const { length } = kind === 'log' && pattern === entry ? valueInSentence(text, name, value) : value;
    return secretsInValue(search, { from, to: from + length }, rating, placedName.slice(2));
  }
  return [];
}

/** Words for a secret that also end the first half of an error, as in `cannot renew the token: connection refused`. */
const noun = /^[a-z] (?:pass|secret)$|(?:token|key|credentials?|authorization|cookie|jwt|pin|salt)$/i;
const plainWord = /^(?:[A-Z]?[a-z]{1,14}|[A-Z]{2,14})[:;.)]?$/;

/** In a log, the words after `name: value` often explain a failure. Returns the beginning of `rest` that may be secret. */
function valueInSentence(text: string, { from, to }: Span, rest: string): string {
  const name = text.slice(Math.max(0, from - 2), to);
  const [first = '', second] = rest.split(' ', 2);
  if (/^(?:Bearer|Basic|Token)$/.test(first)) return rest;
  if (/^(?:true|false|yes|no|expected)\W*$/i.test(first)) return '';
  const isCredential = /cookie|authorization/i.test(name);
  // A scheme like `Digest` is a plain word too.
  const hasScheme = isCredential && second !== undefined && !plainWord.test(second);
  const isSentence = second === undefined ? /^[a-z] token$/i.test(name) : noun.test(name) && !hasScheme;
  if (isSentence && plainWord.test(first)) return '';
  return looksGenerated(first) && !isCredential ? first : rest;
}

/** A plain key counts in a query string, and any key in a header of its own. */
function ratePlacedName(placedName: string, kind: TextKind): NameRating | undefined {
  if (/^.[?&]key$/is.test(placedName)) return 'doubtful';
  if (kind === 'message' && /^.\nx-(?!.*idempoten).*key$/is.test(placedName)) return 'secret';
  const rating = rateName(placedName.slice(2));
  return rating === 'mention' && kind === 'message' ? 'secret' : rating;
}

/** Switches, references to a value elsewhere, paths, and what is masked already. */
const noSecret = /^(?:true|false|null|none|yes|no|on|off|undefined|\*\*\*|\$[A-Z_]+|\$\d|\?|)$|^(?:\.{1,2}\/|process\.env|REDACTED)/;
/** The sources of a `capture`. */
const source = /^\$(?:$|[.[])|^(?:header|cookie) +\S+(?: +decoded)?$/;
const placeholder = /\$\{[^}]*\}?|\{[A-Za-z][\w.-]*(?:\}(?![A-Za-z\d])|$)/g;
/** Advice quotes such parts of a description or a command. */
const template = /^(?:\$?\{[A-Za-z][A-Za-z_.-]*\}|\$\.[\w.]+|VALUE|<[a-z]+>)(?:$|[\s`'"])/;
/** What stands between two strings of code, as in `'token: ' + token + '.'`. */
const betweenStrings = /^\s*[+,)].*[+,(:]\s*$/;

/** The part of a value that is secret: without its quotes, its scheme and its placeholders. */
export function secretsInValue({ text, kind, limit }: Search, written: Span, rating: NameRating, name: string): Span[] {
  const end = limit(written.from);
  if (end === undefined) return [];
  const whole = text.slice(written.from, written.to);
  if (kind === 'message' && rating === 'secret') return [written];
  const [opening = '', quote] = /^(\\?["'`])?(?:(?:Bearer|Basic|Token) +)?/.exec(whole) ?? [];
  const from = written.from + opening.length;
  const to = quote !== undefined && whole.endsWith(quote) ? written.to - quote.length : written.to;
  let value = text.slice(from, Math.min(to, end));
  if (quote === undefined) value = value.replace(rating === 'secret' ? /\s+#.*/ : /\s.*/s, '');
  if (isCounter(name, value) || noSecret.test(value)) return [];
  if (kind === 'log' && template.test(value)) return [];
  if (kind === 'code' && betweenStrings.test(value)) return [];
  if (kind === 'code' || kind === 'settings') {
    if (source.test(value)) return [];
    if (value.search(placeholder) >= 0) return generatedParts(value, from);
  }
  const isSecret = rating === 'secret' || (looksGenerated(value) && !value.startsWith('/'));
  return isSecret ? [{ from, to: from + value.length }] : [];
}

/** The parts of a template or a URL that look like tokens. `offset`: where the value begins. */
export function generatedParts(value: string, offset: number): Span[] {
  const literal = value.replace(placeholder, (name) => ' '.repeat(name.length));
  const parts = [...literal.matchAll(/[\w+~-]+/g)].filter(([part]) => looksGenerated(part));
  return parts.map(({ index, 0: part }) => ({ from: offset + index, to: offset + index + part.length }));
}

/** Each pattern has two groups: what announces a secret, and the secret. It is tried only on a text that has its `sign`. */
interface Form {
  readonly sign: RegExp;
  readonly pattern: RegExp;
  readonly rating: NameRating;
  readonly kind?: TextKind;
}

const forms: readonly Form[] = [
  { sign: /-----BEGIN/, pattern: /(-----BEGIN [A-Z ]*PRIVATE KEY-----(?! +[a-z]+\b)\s*)([^-]*[^-\s])/g, rating: 'secret' },
  { sign: /eyJ/, pattern: /((?<![\w-])|\\[nt])(eyJ[\w-]+\.[\w-]+\.[\w-]*)/g, rating: 'secret' },
  { sign: /Bearer |Basic /, pattern: /(\b(?:Bearer|Basic) )(?![a-z]+\b(?![.~+/=-]\w))([\w.~+/=-]{8,})/g, rating: 'secret' },
  { sign: /[Bb]earer |BEARER /, pattern: /(\bBearer )([\w.~+/=-]+)/gi, rating: 'secret', kind: 'message' },
  { sign: /identified |IDENTIFIED /, pattern: /(identified by )('[\w!#%*+-][^'\s]*')/gi, rating: 'secret' },
  // Even in code, this is rather a line of a template than an expression.
  {
    sign: /PASSWORD|SECRET|TOKEN|KEY/,
    pattern: /((?:PASSWORD|SECRET|TOKEN|KEY)\w{0,40} *[:=] *)([\w+/=-]{12,})(?![\w.(])/g,
    rating: 'doubtful',
  },
  // The option of curl.
  { sign: /-u |--user/, pattern: /((?<!\S)(?:-u|--user)[ =]['"]?[\w.@-]{1,64}:)(?!\d+\b)([^\s'"]+)/g, rating: 'doubtful' },
  // The password and the user of a URL.
  { sign: /@/, pattern: /(:\/\/[^\s:/@]{0,200}:)([^\s/"']+)(?=@)/g, rating: 'secret' },
  { sign: /@/, pattern: /(:\/\/[^\s:/@]{0,200}:)([^\s/]{1,400})(?=@)/g, rating: 'secret', kind: 'message' },
  // A password in base64 may have a slash that nobody has escaped. A port or a placeholder before a path is none.
  { sign: /@/, pattern: /(:\/\/[\w.%+-]{1,200}:)(?!\d+[/?#]|[{$])([^\s"'@]{1,400})(?=@[\w{])/g, rating: 'secret' },
  // A finding may have cut the quotation of a URL or of a JSON Web Token before the part that gives it away.
  { sign: /…|\.\.\./, pattern: /(:\/\/[\w.%+-]{0,200}:)(?!\d*[….])([^\s/"'@…]{1,400})(?=…|\.\.\.)/g, rating: 'secret', kind: 'log' },
  { sign: /eyJ/, pattern: /((?<![\w-]))(eyJ[\w-]+\.?[\w-]*)(?=…|\.\.\.)/g, rating: 'secret', kind: 'log' },
  { sign: /@/, pattern: /(:\/\/)([\w+=-]+)(?=@)/g, rating: 'doubtful' },
  // The same without a scheme, as in `user:x@tcp(host)/db`. An image with a tag and a digest looks alike.
  { sign: /@/, pattern: /((?<![\w:/.-])[\w.-]{1,64}:)([^\s/"']{1,200})(?=@(?!sha\d+:)(?:[\w.{}-]*[(/]|[\w.-]+:\d))/g, rating: 'secret' },
  { sign: /@/, pattern: /((?<![\w:/.-])[\w.-]{1,64}:)([^\s/"']{1,200})(?=@(?!sha\d+:))/g, rating: 'doubtful' },
];
const anySign = new RegExp([...new Set(forms.map(({ sign }) => sign.source))].join('|'));

function findByForm(search: Search): Span[] {
  const { text, kind } = search;
  if (!anySign.test(text)) return [];
  const tried = forms.filter((form) => (form.kind ?? kind) === kind && form.sign.test(text));
  return tried.flatMap(({ pattern, rating }) =>
    [...text.matchAll(pattern)].flatMap(({ index, 0: whole, 1: before = '' }) =>
      secretsInValue(search, { from: index + before.length, to: index + whole.length }, rating, ''),
    ),
  );
}
