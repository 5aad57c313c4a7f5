import { isJsonObject, type Json } from './json.ts';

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

/** `(id 7, room "b")`: a row, or the values of a call. Anything but an object is JSON text. */
export function readableFields(value: Json): string {
  if (!isJsonObject(value)) return readableJson(value);
  const fields = Object.entries(value).map(([name, field]) => `${readable(name)} ${readableJson(field)}`);
  return `(${fields.join(', ')})`;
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

/** `; did you mean "x"?`, or an empty text if no name is within `editsMax` edits. Case does not count. */
export function didYouMean(name: string, names: readonly string[], editsMax: number = Math.max(2, Math.floor(name.length / 3))): string {
  let best: string | undefined;
  let bestDistance = editsMax + 1;
  for (const candidate of names) {
    const distance = editDistance(name.toLowerCase(), candidate.toLowerCase());
    if (distance < bestDistance && distance < candidate.length) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best === undefined ? '' : `; did you mean "${best}"?`;
}

/** Counts insertions, deletions, replacements and swaps of neighbouring characters. */
function editDistance(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i += 1) {
    const row = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const same = a[i - 1] === b[j - 1];
      let cost = Math.min((last[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1, (last[j - 1] ?? 0) + (same ? 0 : 1));
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]) cost = Math.min(cost, (beforeLast[j - 2] ?? 0) + 1);
      row.push(cost);
    }
    beforeLast = last;
    last = row;
  }
  return last[b.length] ?? 0;
}
