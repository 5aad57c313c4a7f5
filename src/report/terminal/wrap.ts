/** Lines as the rows of a terminal: how many they take, and where they break. Colour codes take no columns. */
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { getOrInsert, packageUrl } from '../../core/index.ts';

const LABEL_COLUMNS = 14;
const MEASURED_RUNS_MAX = 10_000;
// biome-ignore lint/suspicious/noControlCharactersInRegex: colour codes begin with one.
const codesAndCharacters = /\u001b\[\d+m|./gsu;
/** The runs are bounded, because the time that `string-width` takes grows faster than their length. */
const runsBeyondAscii = /[^ -~]{1,256}/gu;
/** A time stays with its unit. */
const words = / *[^ ]+(?:(?<=\d) m?s\b[^ ]*)?/g;
/** A terminal breaks these lines itself, so that they can be copied whole: commands, and entries of `known`. */
const toBeCopied = /^ +(?:[a-z ]{12})?(?:npx faultline |\{ checker: )/;

/** Breaks the lines of a text between words. Further rows of a line begin at the column `hangingIndent`, or below the line's text. */
export function wrapText(text: string, width: number, hangingIndent?: number): string {
  return text
    .split('\n')
    .flatMap((line) => wrapLine(line, width, hangingIndent))
    .join('\n');
}

/** The rows that `wrapText` gives the line on a terminal of this width. A word that is longer than a row takes several. */
export function countRows(line: string, width: number): number {
  return wrapLine(line, width).reduce((sum, row) => sum + rowsOfUnbroken(row, width), 0);
}

/** As much of the line as fits into these rows. If something is left out, it ends with an ellipsis. */
export function cutLine(line: string, rowCount: number, width: number): string {
  // No row holds more, even with colour codes and spaces at its end. So a huge value costs no time.
  const charsMax = 2 * rowCount * width;
  if (line.length <= charsMax && countRows(line, width) <= rowCount) return line;
  const characters: string[] = line.slice(0, charsMax).match(codesAndCharacters) ?? [];
  const reset = line.includes('\u001b') ? '\u001b[0m' : '';
  const cutAt = (count: number): string => `${characters.slice(0, count).join('')}…${reset}`;
  let fitting = 0;
  let tooMany = characters.length;
  while (tooMany - fitting > 1) {
    const middle = Math.floor((fitting + tooMany) / 2);
    if (countRows(cutAt(middle), width) <= rowCount) fitting = middle;
    else tooMany = middle;
  }
  // A long word is cut within, because it may be all that the line has.
  const lastSpace = characters.lastIndexOf(' ', fitting);
  return cutAt(lastSpace > 0 && fitting - lastSpace < width / 4 ? lastSpace : fitting);
}

function wrapLine(withTabs: string, width: number, hangingIndent?: number): string[] {
  const line = withTabs.replaceAll('\t', '  ');
  const plain = stripVTControlCharacters(line);
  if (widthOf(plain) <= width || toBeCopied.test(plain)) return [line];
  const indent = ' '.repeat(Math.min(hangingIndent ?? hangingIndentOf(plain), Math.floor(width / 2)));
  const rows: string[] = [];
  let row = '';
  for (const word of line.match(words) ?? []) {
    if (widthOf(row) > indent.length && widthOf(row + word) > width) {
      rows.push(row);
      row = indent + word.trimStart();
    } else row += word;
  }
  return [...rows, row];
}

/** Further rows begin below the text that follows a label or the number of a step. */
function hangingIndentOf(plain: string): number {
  if (/^ {2}(?:[a-z]+(?: [a-z]+)? {2,}|not checked |usual cause )/.exec(plain)?.[0].length === LABEL_COLUMNS) return LABEL_COLUMNS;
  return Math.max(2, /^ *(?:\d+\. )?/.exec(plain)?.[0].length ?? 0);
}

/** A wide character that does not fit into the last column moves to the next row. */
function rowsOfUnbroken(row: string, width: number): number {
  const columns = widthOf(row);
  if (columns <= width) return 1;
  const hasWideCharacter = [...new Set(row)].some((character) => widthOf(character) === 2);
  return Math.ceil(columns / (hasWideCharacter ? width - 1 : width));
}

function widthOf(text: string): number {
  const plain = stripVTControlCharacters(text);
  let width = plain.length;
  for (const [run] of plain.matchAll(runsBeyondAscii)) width += widthOfRun(run) - run.length;
  return width;
}

const measuredRuns = new Map<string, number>();

/** Cutting a line measures each of its runs hundreds of times, and the library is slow, so the widths are remembered. */
function widthOfRun(run: string): number {
  if (measuredRuns.size >= MEASURED_RUNS_MAX) measuredRuns.clear();
  return getOrInsert(measuredRuns, run, () => stringWidth(run));
}

let library: typeof import('string-width') | undefined;

/** The library loads Unicode data, which would delay the start of every command. Text in ASCII does not need it. */
function stringWidth(text: string): number {
  library ??= createRequire(import.meta.url)(fileURLToPath(packageUrl('dist/string-width.cjs'))) as typeof import('string-width');
  return library.default(text);
}
