import type { ComponentChildren, VNode } from 'preact';
import { worldNamed } from '../../core/index.ts';
import { State, stateName } from '../../report/html/page/index.ts';
import { formatCount, formatDuration, formatMs, groupBy, plural } from '../../report/index.ts';
import type { ListedRun, Listing, RunQuery, SortKey } from '../runs/run-index.ts';
import { fieldNames, listedRunStatus, runStatuses, runTableUrl, search, sortRuns } from '../runs/run-index.ts';
import { type ListedCampaign, NewestCampaigns } from './campaigns.tsx';
import { formatStart, Layout, runAddress } from './layout.tsx';
import { type Column, More, Table } from './table.tsx';
import { Trends } from './trends.tsx';

/** Number of rows on one page of the table. */
const PAGE_RUNS = 100;

/** The table of runs, with search, filter, order, pages and trends. All of them are part of the URL, so that they work without a script. */
export function runsPage(root: string, { runs, unread, omitted }: Listing, query: RunQuery, campaigns: readonly ListedCampaign[]): VNode {
  const found = search(runs, query.text);
  const filtered = query.status === undefined ? found : found.filter((run) => listedRunStatus(run) === query.status);
  return (
    <Layout title="Runs" aside={root}>
      <h1 class="spoken">Runs</h1>
      {searchForm(query)}
      <p id="run-count" role="status" class="spoken" />
      <div id="results" data-running={runs.some(({ running }) => running) ? 'yes' : 'no'}>
        {filters(found, query)}
        <More count={unread}>
          Still reading: {formatCount(runs.length)} runs are read, {formatCount(unread)} are not yet. Load the page again for more.
        </More>
        <More count={omitted}>
          Only the newest {formatCount(runs.length)} runs are shown; {plural(omitted, 'older run is', 'older runs are')} left out.{' '}
          <code>faultline clean --keep N</code> removes old runs.
        </More>
        <NewestCampaigns campaigns={campaigns} />
        <Trends runs={filtered} query={query} />
        {filtered.length > 0 ? runTable(sortRuns(filtered, query), query) : noRuns(root, runs.length + unread)}
      </div>
    </Layout>
  );
}

function searchForm({ text, status, sort, ascending }: RunQuery): VNode {
  return (
    <search>
      <form class="search" action="/">
        <input
          type="search"
          name="q"
          value={text}
          placeholder="Search: smoke stale-read !seed:7"
          aria-label="Search runs"
          aria-describedby="search-help"
          autocomplete="off"
          spellcheck={false}
        />
        {status !== undefined && <input type="hidden" name="outcome" value={status} />}
        {sort !== 'started' && <input type="hidden" name="sort" value={sort} />}
        {ascending && <input type="hidden" name="order" value="up" />}
        <button type="submit">Search</button>
      </form>
      <details class="caption">
        <summary>How to search</summary>
        <p id="search-help">
          All words must match. <code>field:word</code> searches one field ({fieldNames.join(', ')}), <code>!</code> before a word excludes
          it, and quotes group words. <kbd>/</kbd> moves the cursor to the search.
        </p>
      </details>
    </search>
  );
}

function filters(found: readonly ListedRun[], query: RunQuery): VNode {
  const groups = groupBy(found, listedRunStatus);
  const present = runStatuses.filter((status) => groups.has(status) || query.status === status);
  const filter = (status: RunQuery['status'], name: string, count = 0) => (
    <li aria-current={query.status === status}>
      <a href={runTableUrl(query, { status })}>{`${name} ${formatCount(count)}`}</a>
    </li>
  );
  return (
    <ul class="chips" aria-label="Outcomes">
      {filter(undefined, 'all', found.length)}
      {present.map((status) => filter(status, stateName(status), groups.get(status)?.length))}
    </ul>
  );
}

function noRuns(root: string, knownCount: number): VNode {
  return knownCount > 0 ? (
    <p class="waiting">
      No run matches. <a href="/">Show all runs</a>
    </p>
  ) : (
    <p class="waiting">
      There are no runs in <code>{root}</code> yet. Start one with <code>npx faultline run</code>; it appears here immediately.
    </p>
  );
}

function runTable(runs: readonly ListedRun[], query: RunQuery): VNode {
  const pages = Math.ceil(runs.length / PAGE_RUNS);
  const page = Math.min(query.page, pages);
  return (
    <form class="runs" action="/diff">
      <div class="heading">
        <h2>{plural(runs.length, 'run')}</h2>
        <button type="submit" class="compare" title="Select two runs first">
          Compare two runs
        </button>
      </div>
      <div class="panel wide">
        <Table rows={runs.slice((page - 1) * PAGE_RUNS, page * PAGE_RUNS)} columns={runTableColumns(query)} classOf={listedRunStatus} />
      </div>
      <More count={pages - 1}>
        {page > 1 && <a href={runTableUrl(query, { page: page - 1 })}>← newer</a>} page {page} of {pages}, {PAGE_RUNS} runs each{' '}
        {page < pages && <a href={runTableUrl(query, { page: page + 1 })}>older →</a>}
      </More>
    </form>
  );
}

function runTableColumns(query: RunQuery): Column<ListedRun>[] {
  const sortable = (name: string, sort: SortKey): Pick<Column<ListedRun>, 'title' | 'order'> => {
    const address = runTableUrl(query, { sort, ascending: query.sort === sort && !query.ascending });
    const order = query.ascending ? 'ascending' : 'descending';
    return { title: <a href={address}>{name}</a>, order: query.sort === sort ? order : undefined };
  };
  return [
    { title: <span class="spoken">compare</span>, cell: checkbox },
    { title: 'outcome', cell: (run) => <State state={listedRunStatus(run)} /> },
    { ...sortable('plan', 'plan'), kind: 'entry', cell: renderPlanCell },
    { ...sortable('started, UTC', 'started'), kind: 'number', cell: (run) => formatStart(run).replace(' UTC', '') },
    { title: 'seed', kind: 'number', cell: ({ seed }) => seed },
    {
      ...sortable('duration', 'duration'),
      kind: 'number',
      cell: ({ durationMs }) => durationMs !== undefined && formatDuration(durationMs),
    },
    {
      ...sortable('ok / fail / unknown', 'ops'),
      kind: 'number',
      cell: ({ ops }) => ops && [ops.ok, ops.fail, ops.info].map(formatCount).join(' / '),
    },
    { ...sortable('p99', 'p99'), kind: 'number', cell: ({ p99 }) => p99 && [formatMs(p99.ms), <span class="dim"> {p99.f}</span>] },
    { title: 'result', kind: 'came', cell: renderResultCell },
  ];
}

function checkbox({ plan, name, seed }: ListedRun): VNode {
  return <input type="checkbox" name="run" value={`${plan}/${name}`} aria-label={`Compare ${plan}, seed ${seed}`} />;
}

function renderPlanCell(run: ListedRun): VNode {
  return (
    <>
      <a href={listedRunStatus(run) === 'running' ? `${runAddress(run)}/live` : runAddress(run)}>{run.plan}</a>
      {!worldNamed(run.world).realProcesses && <span class="tag dim">simulated</span>}
      {run.bugs.map((bug) => (
        <span class="tag unknown">{bug}</span>
      ))}
    </>
  );
}

function renderResultCell(run: ListedRun): ComponentChildren {
  if (run.headline !== undefined) return run.headline;
  if (run.running) return <a href={`${runAddress(run)}/live`}>watch it live</a>;
  return <span class="dim">{run.trouble ?? 'it ended early'}</span>;
}
