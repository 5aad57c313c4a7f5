import type { Json } from './json.ts';

/**
 * Makes text safe to display. Text from clients can contain control characters that steer a terminal, marks that reverse the direction of
 * the line, and lone surrogates: each is written as an escape such as `\u001b`. Line ends and tabs are kept if `lines` is set.
 */
export function readable(text: string, options: { readonly lines?: boolean } = {}): string {
  return text.replace(unreadable, (character) => {
    if (options.lines === true && (character === '\n' || character === '\t')) return character;
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}

/** A value as JSON text: strings in quotes, so that "1" and 1 differ. */
export function readableJson(value: Json): string {
  return readable(JSON.stringify(value) ?? 'null');
}

/** The text, shortened to this many characters. */
export function brief(text: string, chars: number): string {
  return text.length <= chars ? text : `${text.slice(0, chars - 1)}…`;
}

/** A key for a sentence. One that is a number would be read as a value, so it becomes `key 3`. */
export function nameKey(key: string): string {
  return /^-?\d+$/.test(key) ? `key ${key}` : key;
}

/** The text with a capital first letter, unless it begins with a name: a word with a digit, such as `n3`. */
export function capitalize(text: string): string {
  if (/^[\p{L}_-]*\d/u.test(text)) return text;
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** C0 and C1 controls, zero-width and bidirectional marks, line separators, byte order marks, and lone surrogates. */
const unreadable: RegExp = new RegExp(
  '[\\u0000-\\u001f\\u007f-\\u009f\\u061c\\u200b-\\u200f\\u2028-\\u202e\\u2060-\\u2069\\ufeff]' +
    '|[\\ud800-\\udbff](?![\\udc00-\\udfff])|(?<![\\ud800-\\udbff])[\\udc00-\\udfff]',
  'g',
);

/** `timeLimit` becomes `time-limit`. */
export function kebabCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
