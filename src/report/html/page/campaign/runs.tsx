import type { RefObject, VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { CampaignPage, RunRow } from '../../../campaign/page-data.ts';
import { formatCount, plural, type RunState, readable, runStates } from '../../../words/index.ts';
import { Copy } from '../parts/tree.tsx';
import { columns } from './columns.tsx';
import { defaultSelection, type RunSelection, searchTexts, selectRows } from './selection.ts';
import { stateName } from './state-sign.tsx';

/** Number of rows shown at first and added by each press of the button: a browser needs long to lay out ten thousand rows. */
const ROWS_SHOWN = 200;
/** "Show all" is offered up to this number of rows; more would take seconds. */
const ROWS_AT_ONCE_MAX = 2000;

interface RunsProps {
  readonly page: CampaignPage;
  readonly selection: RunSelection;
  readonly setSelection: (change: (now: RunSelection) => RunSelection) => void;
  readonly element: RefObject<HTMLElement | null>;
  readonly search: RefObject<HTMLInputElement | null>;
}

/** Every run in a table that can be searched, filtered and sorted; failed runs come first. */
export function Runs({ page, selection, setSelection, element, search }: RunsProps): VNode {
  const { rows, groups, unlisted } = page;
  const texts = useMemo(() => searchTexts(rows), [rows]);
  const selected = useMemo(() => selectRows(rows, texts, selection), [rows, texts, selection]);
  const [room, setRoom] = useState(ROWS_SHOWN);
  useEffect(() => setRoom(ROWS_SHOWN), [selection]);
  const shown = selected.slice(0, room).flatMap((i): RunRow[] => {
    const row = rows[i];
    return row === undefined ? [] : [row];
  });
  const group = selection.group === undefined ? undefined : groups[selection.group];
  return (
    <section aria-labelledby="runs" class="runs" ref={element} tabIndex={-1}>
      <h2 id="runs">All runs</h2>
      <div class="search">
        <input
          ref={search}
          type="search"
          value={selection.text}
          placeholder="Search: stale k3 !seed:7"
          aria-label="Search runs; every word must be found, ! before a word means not, seed:7 and entry:name are exact"
          autocomplete="off"
          spellcheck={false}
          onInput={({ currentTarget: { value } }) => setSelection((now) => ({ ...now, text: value }))}
        />
        <span class="key">
          <kbd>/</kbd>
        </span>
        <Filters page={page} state={selection.state} select={(state) => setSelection((now) => withState(now, state))} />
        <p class="found" role="status">
          {selected.length === rows.length
            ? plural(rows.length, 'run')
            : `${formatCount(selected.length)} of ${plural(rows.length, 'run')}`}
          {group === undefined ? '' : `: ${readable(group.title)}`}
        </p>
        {selected.length === rows.length ? null : (
          <button type="button" onClick={() => setSelection(({ sort, down }) => ({ ...defaultSelection, sort, down }))}>
            show all
          </button>
        )}
      </div>
      <div class="panel wide rows">
        {shown.length === 0 ? (
          <p class="none">No run matches.</p>
        ) : (
          <RunTable rows={shown} selection={selection} setSelection={setSelection} />
        )}
      </div>
      {selected.length > shown.length ? (
        <p class="more">
          {formatCount(shown.length)} of {formatCount(selected.length)} are shown.{' '}
          <button type="button" onClick={() => setRoom(room + ROWS_SHOWN)}>
            Show {formatCount(Math.min(ROWS_SHOWN, selected.length - shown.length))} more
          </button>{' '}
          {selected.length > ROWS_AT_ONCE_MAX ? null : (
            <button type="button" onClick={() => setRoom(selected.length)}>
              Show all {formatCount(selected.length)}
            </button>
          )}
        </p>
      ) : null}
      {unlisted > 0 ? (
        <p class="more">
          {plural(unlisted, 'more run')} {unlisted === 1 ? 'is' : 'are'} counted above but not listed.
        </p>
      ) : null}
    </section>
  );
}

interface FiltersProps {
  readonly page: CampaignPage;
  readonly state: RunState | undefined;
  readonly select: (state: RunState | undefined) => void;
}

function Filters({ page: { counts }, state, select }: FiltersProps): VNode {
  const present = runStates.filter((each) => counts[each] > 0 || each === state);
  return (
    <fieldset class="filters">
      <legend class="spoken">Only runs of one outcome</legend>
      <button type="button" aria-pressed={state === undefined} onClick={() => select(undefined)}>
        all
      </button>
      {present.map((each) => (
        <button
          key={each}
          type="button"
          class={each}
          aria-pressed={state === each}
          onClick={() => select(state === each ? undefined : each)}
        >
          {stateName(each)} {formatCount(counts[each])}
        </button>
      ))}
    </fieldset>
  );
}

function withState({ state: _before, ...rest }: RunSelection, state: RunState | undefined): RunSelection {
  return state === undefined ? rest : { ...rest, state };
}

interface TableProps {
  readonly rows: readonly RunRow[];
  readonly selection: RunSelection;
  readonly setSelection: (change: (now: RunSelection) => RunSelection) => void;
}

function RunTable({ rows, selection, setSelection }: TableProps): VNode {
  return (
    <table>
      <caption class="spoken">Runs. The buttons in the header sort them.</caption>
      <thead>
        <tr>
          {columns.map(({ key, title, isNumber }) => {
            const isCurrent = selection.sort === key;
            return (
              <th
                key={key}
                scope="col"
                class={isNumber === true ? 'number' : ''}
                aria-sort={isCurrent ? (selection.down ? 'descending' : 'ascending') : 'none'}
              >
                <button type="button" onClick={() => setSelection((now) => ({ ...now, sort: key, down: now.sort === key && !now.down }))}>
                  {title}
                  <span aria-hidden="true">{isCurrent ? (selection.down ? ' ↓' : ' ↑') : ''}</span>
                </button>
              </th>
            );
          })}
          <th scope="col">run it again</th>
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <Row key={`${row.entry} ${row.seed} ${row.link ?? row.reproduce}`} row={row} />
        ))}
      </tbody>
    </table>
  );
}

function Row({ row }: { readonly row: RunRow }): VNode {
  const command = readable(row.reproduce);
  const name = `${readable(row.entry)} seed ${row.seed}${row.repeat ?? ''}`.trim();
  return (
    <tr class={row.state}>
      {columns.map(({ cell }) => cell(row))}
      <td class="again">
        <code>{command}</code>
        <Copy text={command} label={`Copy the command that runs ${name} again`} title={command} />
      </td>
    </tr>
  );
}
