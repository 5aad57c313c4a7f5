/** Makes a message or a log line fit to be stored: masked, printable and short. */
import { idPattern } from '../../core/index.ts';
import { Secrets } from '../../secrets/index.ts';

export const TEXT_CHARS_MAX = 1200;

/** Masking comes before cutting, which could leave a part of a secret. Each run of unprintable bytes becomes one `·`. */
export function shownText(text: string, id: number, secrets: Secrets | undefined): string {
  const masked = (secrets ?? new Secrets({})).maskMessage(text);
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
