import type { RunRow } from '../../../campaign/page-data.ts';
import { type RunState, readable, runStates, type SearchTerm, searchTerms } from '../../../words/index.ts';
import { columns } from './columns.tsx';

/** The search, filters and order of the table of runs. The page's address holds them, so that they can be shared. */
export interface RunSelection {
  readonly text: string;
  readonly state?: RunState;
  /** Index of a group of runs with the same result. */
  readonly group?: number;
  /** The key of a column. */
  readonly sort: string;
  readonly down: boolean;
}

/** All runs, the worst first. */
export const defaultSelection: RunSelection = { text: '', sort: 'outcome', down: false };

/** The searchable text of each row. */
export function searchTexts(rows: readonly RunRow[]): string[] {
  return rows.map(({ entry, seed, repeat = '', state, headline, explanation = '' }) =>
    readable(`${entry} seed ${seed}${repeat} ${state} ${headline} ${explanation}`).toLowerCase(),
  );
}

/**
 * The indexes of the selected rows in the selected order. Every word must match; `!word` must not match, `seed:7` and `entry:kv` match only
 * that seed and entry exactly, and quotes keep words together.
 */
export function selectRows(rows: readonly RunRow[], texts: readonly string[], { text, state, group, sort, down }: RunSelection): number[] {
  const terms = searchTerms(text, (name) => name === 'seed' || name === 'entry');
  const selected: number[] = [];
  for (const [i, row] of rows.entries()) {
    if (state !== undefined && row.state !== state) continue;
    if (group !== undefined && row.group !== group) continue;
    if (terms.every((term) => matches(row, texts[i] ?? '', term) !== term.negated)) selected.push(i);
  }
  const compare = columns.find(({ key }) => key === sort)?.compare ?? (() => 0);
  const sign = down ? -1 : 1;
  // Equal rows keep their order, whether the table is sorted up or down.
  return selected.sort((a, b) => {
    const left = rows[a];
    const right = rows[b];
    return left === undefined || right === undefined ? 0 : sign * compare(left, right) || a - b;
  });
}

function matches(row: RunRow, text: string, { field, value }: SearchTerm): boolean {
  if (field === 'seed') return String(row.seed) === value;
  if (field === 'entry') return readable(row.entry) === value;
  return text.includes(value.toLowerCase());
}

/** Reads the selection from the page's address. Invalid parts are ignored. */
export function readSelection(hash: string, groupCount: number): RunSelection {
  const fields = new URLSearchParams(hash.replace(/^#/, ''));
  const sort = columns.find(({ key }) => key === (fields.get('sort') ?? '').replace(/^-/, ''))?.key;
  const state = runStates.find((each) => each === fields.get('outcome'));
  const group = /^\d{1,6}$/.test(fields.get('group') ?? '') ? Number(fields.get('group')) - 1 : undefined;
  return {
    text: fields.get('q') ?? '',
    ...(state === undefined ? {} : { state }),
    ...(group === undefined || group < 0 || group >= groupCount ? {} : { group }),
    sort: sort ?? defaultSelection.sort,
    down: fields.get('sort')?.startsWith('-') === true,
  };
}

export function writeSelection({ text, state, group, sort, down }: RunSelection): string {
  const parts = [
    ...(text === '' ? [] : [`q=${encodeURIComponent(readable(text))}`]),
    ...(state === undefined ? [] : [`outcome=${state}`]),
    ...(group === undefined ? [] : [`group=${group + 1}`]),
    ...(sort === defaultSelection.sort && !down ? [] : [`sort=${down ? '-' : ''}${sort}`]),
  ];
  return parts.length === 0 ? '' : `#${parts.join('&')}`;
}
