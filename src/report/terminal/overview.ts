/** The overview in a terminal, which has less room than a page. */
import { type OverviewRow, oneLine, plural, readable } from '../words/index.ts';
import { labeled, type TerminalOptions } from './progress.ts';

/** Known findings have no such limit, because they are always printed. */
const FINDINGS_MAX = 12;
const ENTRIES_MAX = 2;

export function overviewLines(rows: readonly OverviewRow[], { verbose = false }: TerminalOptions): string[] {
  return rows.flatMap(({ label, lines }) => {
    const max = label === 'to accept' ? ENTRIES_MAX : FINDINGS_MAX;
    const shown = (verbose || label === 'known' ? lines : lines.slice(0, max)).map((line) => readable(oneLine(line)));
    const more = shown.length < lines.length ? [`and ${plural(lines.length - shown.length, 'more line')} with --verbose`] : [];
    if (label !== 'to accept') return labeled(label === 'found' ? 'also found' : label, [...shown, ...more]);
    return labeled(label, ['give a reason, and pass the entry to --known or list it under `known` in a suite:', ...shown, ...more]);
  });
}
