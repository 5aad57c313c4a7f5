import type { VNode } from 'preact';
import { worldNamed } from '../../core/index.ts';
import { Banner, Chips, Command, Panel, stateName } from '../../report/html/page/index.ts';
import { describeOps, describeTarget, formatCount, formatDuration, formatMs, plural, titleOfChecker } from '../../report/index.ts';
import type { LiveView } from '../live/live-state.ts';
import type { Latency, ShownFinding, ShownVerdict } from '../runs/read-run.ts';
import { RUN_FILES_MAX, type RunFiles } from '../runs/run-files.ts';
import { type ListedRun, listedRunStatus } from '../runs/run-index.ts';
import { diffAddress, formatStart, Layout, runAddress } from './layout.tsx';
import { Live, type LiveProps } from './live.tsx';
import { type Column, More, quantiles, renderVerdictBadge, Table } from './table.tsx';

/** Maximum number of files on the page. The archive contains all files. */
const FILES_SHOWN_MAX = 100;
const FINDINGS_SHOWN_MAX = 20;
const FAULTS_SHOWN_MAX = 60;
/** How often the browser loads the live view again if scripts are disabled. */
const RELOAD_SECONDS = 2;

/** The page of one run: a short summary of the result, with links to its report, its files and the previous run of its plan. */
export function runPage(run: ListedRun, verdict: ShownVerdict | undefined, files: RunFiles, previous: ListedRun | undefined): VNode {
  const address = runAddress(run);
  const status = listedRunStatus(run);
  const word = status === 'expected' ? 'violation, expected by the suite' : stateName(status);
  const missing = run.outcome === undefined ? 'This run has no verdict' : 'The verdict of this run cannot be read';
  const [headline, lede] = run.running
    ? ['This run is in progress', 'Its live view shows the current state.']
    : [missing, 'It ended early. “faultline check” checks what was recorded.'];
  const plan = <a href={`/?q=${encodeURIComponent(`plan:${run.plan}`)}`}>{run.plan}</a>;
  return (
    <Layout title={`${run.plan}, seed ${run.seed}`} parent={plan} name={run.name} aside={formatStart(run)}>
      <Banner tone={status} word={word} headline={verdict?.headline ?? headline}>
        <p class="lede">{verdict?.lede ?? run.trouble ?? lede}</p>
        <Chips label="Facts" items={listedRunFacts(run)} />
        <div id="command">{verdict?.reproduce !== undefined && <Command text={verdict.reproduce} />}</div>
      </Banner>
      <nav class="tiles" aria-label="This run">
        {run.running && tile(`${address}/live`, 'Live view', 'the current state')}
        {files.files.some(({ path }) => path === 'report.html')
          ? tile(`${address}/report`, 'Report', 'timeline, findings, faults, nodes')
          : tile(undefined, 'No report', run.running ? 'it is created when the run ends' : '“faultline report” creates one')}
        {tile(`${address}/download`, 'Download', 'the whole run as one .tar.gz')}
        {previous !== undefined && tile(diffAddress(previous, run), 'Compare', `with the previous run, of ${formatStart(previous)}`)}
      </nav>
      {verdict !== undefined && results(verdict)}
      {fileTable(address, files)}
    </Layout>
  );
}

/** The page of a run in progress. main.tsx starts `Live` in the browser, with the same properties. */
export function livePage(run: ListedRun, view: LiveView): VNode {
  const props: LiveProps = { title: `${run.plan}, seed ${run.seed}`, address: runAddress(run), first: view };
  const parent = <a href={props.address}>{run.plan}</a>;
  return (
    <Layout title={`Live: ${run.plan}`} parent={parent} name="live" aside={formatStart(run)} reloadSeconds={RELOAD_SECONDS}>
      <div id="live" data-props={JSON.stringify(props)}>
        <Live {...props} />
      </div>
    </Layout>
  );
}

function listedRunFacts({ world, system, workload, bugs, seed, durationMs, ops, faultCount }: ListedRun): string[] {
  return [
    system === undefined ? '' : `system ${system}`,
    workload === undefined ? '' : `workload ${workload}`,
    worldNamed(world).realProcesses ? '' : 'simulated',
    ...bugs.map((bug) => `bug ${bug}`),
    `seed ${seed}`,
    durationMs === undefined ? '' : formatDuration(durationMs),
    ops === undefined ? '' : describeOps(ops),
    faultCount === undefined ? '' : plural(faultCount, 'fault'),
  ].filter((fact) => fact !== '');
}

function tile(address: string | undefined, title: string, text: string): VNode {
  return (
    <div class="panel dim">
      <h3>{address === undefined ? title : <a href={address}>{title}</a>}</h3>
      {text}
    </div>
  );
}

const checkerColumns: readonly Column<ShownVerdict['checkers'][number]>[] = [
  { kind: 'entry', cell: ({ name }) => titleOfChecker(name) },
  { cell: ({ verdict }) => renderVerdictBadge(verdict) },
  { kind: 'reason', cell: ({ reason }) => reason },
];

const latencyColumns: readonly Column<Latency>[] = [
  { title: 'operation', kind: 'entry', cell: ({ f }) => f },
  { title: 'ok', kind: 'number', cell: ({ count }) => formatCount(count) },
  ...quantiles.map((title): Column<Latency> => ({ title, kind: 'number', cell: (row) => formatMs(row[`${title}Ms`]) })),
];

const faultColours = new Map(Object.entries({ missing: 'invalid', idle: 'unknown', unended: 'unknown' }));

const faultColumns: readonly Column<ShownVerdict['faults'][number]>[] = [
  { title: 'fault', kind: 'entry', cell: ({ id }) => id },
  { title: 'kind', cell: ({ kind }) => kind },
  { title: 'target', cell: ({ target }) => describeTarget(target) },
  { title: 'state', cell: ({ state }) => <span class={faultColours.get(state)}>{state === 'in-force' ? 'active' : state}</span> },
];

function results({ findings, checkers, faults, faultCount, latency }: ShownVerdict): VNode {
  return (
    <>
      {findings.length > 0 && <h2>{plural(findings.length, 'finding')}</h2>}
      {findings.slice(0, FINDINGS_SHOWN_MAX).map(findingPanel)}
      <More count={findings.length - FINDINGS_SHOWN_MAX}>{findings.length - FINDINGS_SHOWN_MAX} more are in the report.</More>
      <div class="two">
        <Panel id="checkers" title="Checkers" isWide>
          <Table rows={checkers} columns={checkerColumns} none="No checker has a result." />
        </Panel>
        <Panel id="latency" title="Latency" isWide>
          <Table rows={latency} columns={latencyColumns} none="Not measured." />
        </Panel>
      </div>
      {faults.length > 0 && (
        <Panel id="faults" title={plural(faultCount, 'fault')} isWide>
          <Table rows={faults.slice(0, FAULTS_SHOWN_MAX)} columns={faultColumns} />
          <More count={faultCount - FAULTS_SHOWN_MAX}>{faultCount - FAULTS_SHOWN_MAX} more are in verdict.json.</More>
        </Panel>
      )}
    </>
  );
}

function findingPanel({ title, checker, message }: ShownFinding, position: number): VNode {
  return (
    <details class="finding panel" open={position === 0}>
      <summary>
        <h3>{title}</h3>
        <span class="dim">{checker}</span>
      </summary>
      <p class="message">{message}</p>
    </details>
  );
}

function fileTable(address: string, { files, omitted, linkedCount }: RunFiles): VNode {
  const columns: Column<(typeof files)[number]>[] = [
    { kind: 'entry', cell: ({ path }) => <a href={`${address}/files/${path.split('/').map(encodeURIComponent).join('/')}`}>{path}</a> },
    { kind: 'number', cell: ({ bytes }) => formatBytes(bytes) },
  ];
  return (
    <div class="grid">
      <Panel id="files" title="Files" isWide>
        <Table rows={files.slice(0, FILES_SHOWN_MAX)} columns={columns} none="There are none." />
        <More count={files.length - FILES_SHOWN_MAX}>{files.length - FILES_SHOWN_MAX} more are in the download.</More>
        {omitted && (
          <p class="more">This folder contains more than {RUN_FILES_MAX} files: the others are neither listed nor in the download.</p>
        )}
        <More count={linkedCount}>
          {plural(linkedCount, 'file')} with a second name (hard links) are not served, because they may belong to another user.
        </More>
      </Panel>
    </div>
  );
}

function formatBytes(bytes: number): string {
  if (bytes < 1024) return `${bytes} B`;
  const units = ['kB', 'MB', 'GB', 'TB'];
  let value = bytes / 1024;
  let unit = 0;
  for (; value >= 1024 && unit < units.length - 1; unit += 1) value /= 1024;
  return `${value < 10 ? value.toFixed(1) : Math.round(value)} ${units[unit]}`;
}
