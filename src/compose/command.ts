import { show } from '../suite/index.ts';

/**
 * Splits a `command` or `entrypoint` into words as Compose does, which differs from a shell: `\n` and `\t` are escapes, nothing is expanded,
 * and the command ends at the first of `;&|<>` outside quotes. Throws a plain error.
 */
export function splitCommand(text: string): string[] {
  const part = /([ \t\r\n]+)|([;&|<>])|'([^']*)'|(`[^`\\]*`|\$\([^()\\]*\))|"((?:[^"\\]|\\.)*)"|(\\.|[^'"`()\\])/sy;
  const words: string[] = [];
  let word: string | undefined;
  while (part.lastIndex < text.length) {
    const rest = text.slice(part.lastIndex);
    const [whole, space, operator, single, substitution, double, other = ''] = part.exec(text) ?? [];
    if (whole === undefined) throw new Error(`expected closed quotes, and parentheses only inside quotes, got ${show(rest)}`);
    // The digits in 2>file belong to the operator.
    if (operator === '>' && /^\d+$/.test(word ?? '')) return words;
    if (operator !== undefined) break;
    if (space !== undefined && word !== undefined) words.push(word);
    const piece = single ?? substitution ?? (double ?? other).replace(/\\(.)/gs, (_, code: string) => ({ n: '\n', t: '\t' })[code] ?? code);
    word = space === undefined ? (word ?? '') + piece : undefined;
  }
  return word === undefined ? words : [...words, word];
}
