/** The overview in a terminal, which has less room than a page. */
import { type OverviewRow, oneLine, plural, readable } from '../words/index.ts';
import { labeled, type TerminalOptions } from './progress.ts';
import { type Block, block } from './screen.ts';

/** Known findings have no such limit, because a pass always prints them. */
const FINDINGS_MAX = 12;

export function overviewBlocks(rows: readonly OverviewRow[], { verbose = false }: TerminalOptions): Block[] {
  return rows.flatMap(({ label, lines: all }) => {
    const lines = all.map((line) => readable(oneLine(line)));
    if (label === 'not tested')
      return block(
        'notes',
        splitListItems(lines).flatMap((item) => labeled(label, [item])),
      );
    if (label === 'downtime') {
      // A violation always has room for the figure, but its explanation matters more than the other lines.
      const [figure = '', ...others] = labeled(label, lines);
      return [block('downtime', [figure]), block('detail', others)];
    }
    if (label === 'known' || label === 'may hide') return block('known', labeled(label, lines));
    if (label === 'to accept') {
      return block(
        'entries',
        labeled(label, ['give a reason, and pass the entry to --known or list it under `known` in a suite:', ...lines]),
      );
    }
    const shown = verbose ? lines : lines.slice(0, FINDINGS_MAX);
    const more = shown.length < lines.length ? [`and ${plural(lines.length - shown.length, 'more line')} with --verbose`] : [];
    return block(label === 'found' ? 'otherKinds' : 'notes', labeled(label === 'found' ? 'also found' : label, [...shown, ...more]));
  });
}

/** Each gets a line with the label, so that a search of a log finds it. */
function splitListItems(lists: readonly string[]): string[] {
  return lists.flatMap((list) => list.split('; '));
}
