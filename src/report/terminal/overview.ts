/** The overview in a terminal, which has less room than a page. */
import { type OverviewRow, oneLine, plural, readable } from '../words/index.ts';
import { labeled, type TerminalOptions } from './progress.ts';
import { type Block, block } from './screen.ts';

/** Known findings have no such limit, because a pass always prints them. */
const FINDINGS_MAX = 12;

export function overviewBlocks(rows: readonly OverviewRow[], { verbose = false }: TerminalOptions): Block[] {
  return rows.flatMap(({ label, lines: all, briefly = all }) => {
    const lines = (verbose ? all : briefly).map((line) => readable(oneLine(line)));
    // Each line has the label, so that a search of a log finds it.
    if (label === 'not tested') return lines.map((line) => block('notes', labeled(label, [line])));
    if (label === 'downtime') return block('downtime', labeled(label, lines));
    if (label === 'known' || label === 'may hide') return block('known', labeled(label, lines));
    if (label === 'to accept') return block('entries', labeled(label, lines));
    const shown = verbose ? lines : lines.slice(0, FINDINGS_MAX);
    const more = shown.length < lines.length ? [`and ${plural(lines.length - shown.length, 'more line')} with --verbose`] : [];
    return block(label === 'found' ? 'otherKinds' : 'notes', labeled(label === 'found' ? 'also found' : label, [...shown, ...more]));
  });
}
