import type { VNode } from 'preact';
import type { RunRow } from '../../../campaign/page-data.ts';
import { formatCount, formatDuration, readable, runStates } from '../../../words/index.ts';
import { RunLink, State } from './state-sign.tsx';

/** A column of the table of runs. Its value is a field of `RunRow`, which `report/campaign/collect.ts` takes from the summary of the run. */
interface Column {
  /** Its name in the page's address. */
  readonly key: string;
  readonly title: string;
  readonly isNumber?: true;
  readonly compare: (a: RunRow, b: RunRow) => number;
  readonly cell: (row: RunRow) => VNode;
}

export const columns: readonly Column[] = [
  {
    key: 'outcome',
    title: 'outcome',
    compare: (a, b) => runStates.indexOf(a.state) - runStates.indexOf(b.state),
    cell: ({ state }) => (
      <td>
        <State state={state} />
      </td>
    ),
  },
  {
    key: 'entry',
    title: 'entry',
    compare: (a, b) => compareTexts(a.entry, b.entry),
    cell: (row) => (
      <th scope="row" class="entry">
        <RunLink row={row} text={row.entry === '' ? `seed ${row.seed}${row.repeat ?? ''}` : readable(row.entry)} />
      </th>
    ),
  },
  {
    key: 'seed',
    title: 'seed',
    isNumber: true,
    compare: (a, b) => a.seed - b.seed,
    cell: ({ seed, repeat = '' }) => (
      <td class="number">
        {seed}
        {repeat === '' ? null : <span class="dim">{repeat}</span>}
      </td>
    ),
  },
  {
    key: 'finding',
    title: 'result',
    // Rows without a finding come last.
    compare: (a, b) => Number(a.headline === '') - Number(b.headline === '') || compareTexts(a.headline, b.headline),
    cell: ({ headline, explanation }) => (
      <td class="came" title={explanation === undefined ? undefined : readable(explanation, { lines: true })}>
        {readable(headline)}
      </td>
    ),
  },
  numberColumn('ok', 'ok', ({ ops }) => ops[0]),
  numberColumn('fail', 'fail', ({ ops }) => ops[1]),
  numberColumn('info', 'unknown', ({ ops }) => ops[2]),
  numberColumn('faults', 'faults with effect', ({ faults }) => faults),
  numberColumn(
    'duration',
    'duration',
    ({ durationMs }) => durationMs ?? -1,
    ({ durationMs }) => (durationMs === undefined ? '' : formatDuration(durationMs)),
  ),
];

/** `text`: the value as shown; default: the number itself. */
function numberColumn(key: string, title: string, value: (row: RunRow) => number, text?: (row: RunRow) => string): Column {
  return {
    key,
    title,
    isNumber: true,
    compare: (a, b) => value(a) - value(b),
    cell: (row) => <td class="number">{text === undefined ? formatCount(value(row)) : text(row)}</td>,
  };
}

function compareTexts(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
