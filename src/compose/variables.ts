/** Compose's variables: interpolation, and the dialect of `.env` and `env_file`. */
import { badInput, messageOf, type SourceLocation } from '../core/index.ts';
import { readInputText, show } from '../suite/index.ts';

const FILE_MIB_MAX = 4;
/** Each line of an env file can double a value. */
const VALUE_CHARS_MAX = 4 * 1024 * 1024;

export type Variables = ReadonlyMap<string, string>;
export type Lookup = (name: string) => string | undefined;

/** Replaces `$$`, `$NAME`, `${NAME}`, and `${NAME-word}` with its relatives `+`, `?`, `:-`, `:+` and `:?`. Throws a plain error. */
export function interpolate(text: string, lookup: Lookup): string {
  const reference = /\$(?:\$|([A-Za-z_]\w*)|\{(?:([A-Za-z_]\w*)(?:\}|(:?)([-+?])))?)/g;
  let result = '';
  let end = 0;
  for (let found = reference.exec(text); found !== null; found = reference.exec(text)) {
    const [whole, bare, name = bare, colon, operator] = found;
    const word = operator === undefined ? '' : readToClosingBrace(text.slice(reference.lastIndex));
    if (whole === '${' || word === undefined)
      throw new Error(`expected \${NAME} or \${NAME:-default}, got ${show(text.slice(found.index))}; write $$ for a dollar sign`);
    const value = name === undefined ? '$' : lookup(name);
    const isSet = value !== undefined && (value !== '' || colon !== ':');
    if (operator === '?' && !isSet) throw new Error(`expected a value for the variable ${name}${word && `: ${interpolate(word, lookup)}`}`);
    result += text.slice(end, found.index) + (operator === (isSet ? '+' : '-') ? interpolate(word, lookup) : (value ?? ''));
    if (result.length > VALUE_CHARS_MAX) throw new Error(`expected a value of at most ${VALUE_CHARS_MAX} characters, got more`);
    if (operator !== undefined) reference.lastIndex += word.length + 1;
    end = reference.lastIndex;
  }
  return result + text.slice(end);
}

/** The text up to the matching brace, or else the last one of the line. Like Compose, this skips the character after an opening brace. */
function readToClosingBrace(rest: string): string | undefined {
  const line = /^[^\n]*\}/.exec(rest)?.[0];
  let depth = 1;
  for (const brace of line?.matchAll(/\{.|\}/gs) ?? []) {
    depth += brace[0] === '}' ? -1 : 1;
    if (depth === 0) return rest.slice(0, brace.index);
  }
  return line?.slice(0, -1);
}

/** Adds the variables of an env file to `into`. In values, the variables of `outer` take precedence over those of `into`. */
export function readEnvFile(file: string, into: Map<string, string>, outer: Lookup): void {
  const text = readText(file);
  const lookup: Lookup = (name) => outer(name) ?? into.get(name);
  const statement =
    /[ \t\r\n]+|#[^\n]*|(?:export[ \t]+)?(?!export\s)([\p{L}\p{N}_.[\]-]+)[ \t]*(?:(\r?\n|$)|[=:][ \t]*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|(?![ \t"'\v\f\u0085\u00a0])([^\n]*)))/suy;
  const fail = (message: string, offset: number): never => {
    throw badInput('compose-env-file', message, placeAt(file, text, offset));
  };
  if (/\r(?!\n)/.test(text)) fail('expected lines that end with LF or CRLF, got a CR alone', text.search(/\r(?!\n)/));
  for (let offset = 0; offset < text.length; offset = statement.lastIndex) {
    // The line is not shown, because it may hold a password.
    const [, name, lineEnd, double, single, bare] = statement.exec(text) ?? fail('expected NAME=value, with every quote closed', offset);
    if (name === undefined) continue;
    if (lineEnd === '') fail('expected a value or a line end after this name, without which Compose misreads it', offset);
    try {
      const template =
        double?.replace(/\\(0\d{0,3}|.)/gs, unescaped) ?? bare?.split(' #')[0]?.replace(/(?<!\p{White_Space})\p{White_Space}+$/u, '');
      const value =
        template === undefined
          ? (single?.replace(/\\./gs, (pair) => (pair === "\\'" ? "'" : pair)) ?? outer(name))
          : interpolate(template, lookup);
      if (value !== undefined) into.set(name, value);
    } catch (error) {
      fail(`${name}: ${messageOf(error)}`, offset);
    }
  }
}

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  $: '$$',
  '"': '"',
  '\\': '\\',
};

function unescaped(sequence: string, code: string): string {
  if (!code.startsWith('0')) return escapes[code] ?? sequence;
  return /^0[0-3][0-7]{2}$/.test(code) ? String.fromCharCode(Number.parseInt(code, 8)) : `\\${code.slice(1)}`;
}

/** The text of a Compose file or an env file. Throws bad input. */
export function readText(file: string): string {
  let text: string;
  try {
    text = readInputText(file, FILE_MIB_MAX);
  } catch (error) {
    throw badInput('compose-unreadable', `expected a readable file, got: ${messageOf(error)}`, { file });
  }
  // Outside comments, bytes of another encoding would change a value unnoticed.
  const invalid = /^(?![ \t]*#).*\ufffd/m.exec(text);
  if (invalid === null) return text;
  throw badInput('compose-unreadable', 'expected UTF-8, got another encoding', placeAt(file, text, text.indexOf('\ufffd', invalid.index)));
}

function placeAt(file: string, text: string, offset: number): SourceLocation {
  const lines = text.slice(0, offset).split('\n');
  return { file, line: lines.length, column: (lines.at(-1)?.length ?? 0) + 1 };
}
