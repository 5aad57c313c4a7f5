import type { VNode } from 'preact';
import { Panel, State } from '../../report/html/page/index.ts';
import { formatCount } from '../../report/index.ts';
import type { CampaignFacts } from '../runs/read-run.ts';
import { Layout } from './layout.tsx';
import { type Column, More, Table } from './table.tsx';

/** How many campaigns the page of runs shows. The page of campaigns shows up to `LISTED_MAX`. */
const NEWEST_SHOWN = 6;
const LISTED_MAX = 1000;
/** The list shows results only for this many of the newest campaigns. The results of older ones are on their own pages. */
const RESULTS_MAX = 100;

export interface ListedCampaign {
  readonly suite: string;
  /** Name of the file, such as `20261121T063725.123Z-shard-2-of-3.campaign.html`. */
  readonly name: string;
}

const columns: readonly Column<ListedCampaign & CampaignFacts>[] = [
  { title: 'outcome', cell: ({ outcome }) => outcome && <State state={outcome} /> },
  { title: 'campaign', kind: 'entry', cell: (row) => [linkTo(row), row.part !== undefined && partTag(row.part)] },
  { title: 'runs', kind: 'number', cell: countRuns },
  { title: 'result', kind: 'came', cell: ({ resultLine }) => resultLine },
];

/** Lists the pages of all campaigns, newest first. */
export function campaignsPage(root: string, all: readonly ListedCampaign[], factsOf: (campaign: ListedCampaign) => CampaignFacts): VNode {
  const rows = all.slice(0, LISTED_MAX).map((campaign, i) => ({ ...(i < RESULTS_MAX && factsOf(campaign)), ...campaign }));
  const omitted = all.length - rows.length;
  return (
    <Layout title="Campaigns" name="campaigns" aside={root}>
      <h1>Campaigns</h1>
      <Panel id="campaigns" title="Newest first" isWide>
        <Table rows={rows} columns={columns} none="There are no campaigns: a command with a single run creates no page for several runs." />
      </Panel>
      <More count={rows.length - RESULTS_MAX}>Results are shown only for the newest {RESULTS_MAX}; each campaign has its own page.</More>
      <More
        count={omitted}
      >{`Only the newest ${formatCount(rows.length)} are listed; ${formatCount(omitted)} older ones are left out.`}</More>
    </Layout>
  );
}

/** The newest campaigns in one line, for the page of runs. */
export function NewestCampaigns({ campaigns }: { readonly campaigns: readonly ListedCampaign[] }): VNode | null {
  if (campaigns.length === 0) return null;
  return (
    <nav class="legend" aria-label="Campaigns">
      <b>Campaigns</b>
      {campaigns.slice(0, NEWEST_SHOWN).map(linkTo)}
      {campaigns.length > NEWEST_SHOWN && <a href="/campaigns">all {formatCount(campaigns.length)}</a>}
    </nav>
  );
}

function partTag(part: string): VNode {
  return (
    <span class="tag dim" title="Only a part of the suite, or a changed suite">
      {part}
    </span>
  );
}

function countRuns({ runCount, plannedCount }: CampaignFacts): string {
  if (runCount === undefined) return '';
  return plannedCount === undefined ? formatCount(runCount) : `${formatCount(runCount)} of ${formatCount(plannedCount)}`;
}

function linkTo({ suite, name }: ListedCampaign): VNode {
  return <a href={`/campaigns/${encodeURIComponent(suite)}/${encodeURIComponent(name)}`}>{`${suite}, ${describeFile(name)}`}</a>;
}

/** Describes a campaign's file as `2026-11-21 06:37:25 UTC, shard 2 of 3`. If the file was renamed, returns its name. */
function describeFile(name: string): string {
  const parts = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)\.\d+Z(?:-shard-(\d+)-of-(\d+))?(?:-\d+)?\.campaign\.html$/.exec(name);
  if (parts === null) return name;
  const [, year, month, day, hour, minute, second, index, count] = parts;
  const shard = index === undefined ? '' : `, shard ${index} of ${count}`;
  return `${year}-${month}-${day} ${hour}:${minute}:${second} UTC${shard}`;
}
