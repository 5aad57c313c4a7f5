import type { ComponentChildren, VNode } from 'preact';
import type { Json } from '../../core/index.ts';
import { Panel, State, stateName } from '../../report/html/page/index.ts';
import { brief, formatCount, formatDuration, formatMs, groupBy, plural, readableJson, titleOfChecker } from '../../report/index.ts';
import type { Comparison } from '../compare-runs.ts';
import type { ShownFinding, ShownVerdict } from '../runs/read-run.ts';
import { type ListedRun, listedRunStatus, type RunStatus } from '../runs/run-index.ts';
import { diffAddress, formatStart, Layout, runAddress } from './layout.tsx';
import { type Column, More, quantiles, renderVerdictBadge, Table } from './table.tsx';

const VALUE_CHARS_MAX = 160;
/** Smaller changes of a number are usually noise, and are not marked. */
const NOTABLE_RATIO = 1.2;

/** Shows two runs side by side. Differences are marked; equal values are omitted or pale. */
export function diffPage(comparison: Comparison): VNode {
  const { before, after, findings, latency, checkers, plan } = comparison;
  const { changes = [], omitted = 0 } = plan ?? {};
  const noChanges = plan === undefined ? 'One of the two plans cannot be read.' : 'The plans are identical, including the seed.';
  return (
    <Layout title={`${before.name} and ${after.name}`} name="compare two runs">
      <h1>{comparisonHeadline(comparison)}</h1>
      <p class="lede">{describeDifferences(comparison)}</p>
      <a href={diffAddress(after, before)}>Swap the runs</a>
      <Panel id="figures" title="Results" isWide>
        {figures(comparison)}
      </Panel>
      {findingList('Only in the second', findings.after, 'violation')}
      {findingList('Only in the first', findings.before, 'expected')}
      {findingList('In both', findings.both)}
      <div class="two">
        <Panel id="latency" title="Latency" isWide>
          <Table rows={latency} columns={latencyColumns} none="Not measured." />
        </Panel>
        <Panel id="checkers" title="Checkers" isWide>
          <Table rows={checkers} columns={checkerColumns} classOf={(row) => (row.before === row.after ? 'same' : 'differs')} />
        </Panel>
      </div>
      <Panel id="plan" title="Plan" isWide>
        <Table rows={changes} columns={planColumns} none={noChanges} />
        <More count={omitted}>{plural(omitted, 'more difference')} not shown.</More>
      </Panel>
    </Layout>
  );
}

const sameOutcomes: Readonly<Record<RunStatus, string>> = {
  pass: 'Both runs passed',
  expected: 'Both runs found the expected bug',
  violation: 'Both runs found a violation',
  inconclusive: 'Both runs were inconclusive',
  broken: 'Both runs broke',
  skipped: 'Both runs were skipped',
  running: 'Both runs are in progress',
  unfinished: 'Neither run has a verdict',
};

function comparisonHeadline({ before, after }: Comparison): string {
  if (listedRunStatus(before) === listedRunStatus(after)) return sameOutcomes[listedRunStatus(after)];
  return `The outcome changed from “${stateName(listedRunStatus(before))}” to “${stateName(listedRunStatus(after))}”`;
}

function describeDifferences({ plan, findings }: Comparison): string {
  const found = `The second run has ${plural(findings.after.length, 'new finding')}, and lacks ${formatCount(findings.before.length)} of the first.`;
  if (plan === undefined) return `${found} One of the plans cannot be read.`;
  const count = plan.changes.length + plan.omitted;
  return `${found} ${count === 0 ? 'Their plans are the same' : `Their plans differ in ${plural(count, 'value')}`}.`;
}

function figures({ before, after, verdicts: [a, b] }: Comparison): VNode {
  const row = (name: string, x: number | undefined, y: number | undefined, format: (value: number) => string = formatCount) => [
    name,
    x !== undefined && format(x),
    y !== undefined && format(y),
    change(x, y),
  ];
  const activeCount = (verdict: ShownVerdict | undefined) => verdict?.faults.filter(({ state }) => state === 'in-force').length;
  const rows = [
    ['started', formatStart(before), formatStart(after)],
    ['outcome', <State state={listedRunStatus(before)} />, <State state={listedRunStatus(after)} />],
    ['result', before.headline, after.headline],
    row('duration', before.durationMs, after.durationMs, formatDuration),
    row('ok', before.ops?.ok, after.ops?.ok),
    row('fail', before.ops?.fail, after.ops?.fail),
    row('unknown', before.ops?.info, after.ops?.info),
    row('ok during faults', a?.okDuringFaults, b?.okDuringFaults),
    row('downtime', a?.downtimeMs, b?.downtimeMs, formatMs),
    row('longest time without an ok', a?.longestGapMs, b?.longestGapMs, formatMs),
    row('faults', a?.faults.length, b?.faults.length),
    row('faults that took effect', activeCount(a), activeCount(b)),
  ];
  const linkTo = (run: ListedRun) => <a href={runAddress(run)}>{`${run.plan}, seed ${run.seed}`}</a>;
  const columns: Column<ComponentChildren[]>[] = [
    { kind: 'entry', cell: (cells) => cells[0] },
    { title: linkTo(before), kind: 'came', cell: (cells) => cells[1] },
    { title: linkTo(after), kind: 'came', cell: (cells) => cells[2] },
    { title: 'change', kind: 'number', cell: (cells) => cells[3] },
  ];
  return <Table rows={rows} columns={columns} />;
}

/** Shows a change as a ratio, because the numbers of two runs are rarely equal. Large changes are marked. */
function change(before: number | undefined, after: number | undefined): VNode | null {
  if (before === undefined || after === undefined || before === after) return null;
  if (before === 0 || after === 0) return <b class="unknown">{after === 0 ? 'now zero' : 'new'}</b>;
  const ratio = after / before;
  const percent = Math.abs(ratio - 1) * 100;
  const isLarge = ratio >= 3 || ratio <= 0.1;
  const text = isLarge
    ? `× ${ratio >= 10 ? formatCount(ratio) : ratio.toFixed(ratio >= 3 ? 1 : 2)}`
    : `${ratio > 1 ? '+' : '−'}${percent.toFixed(percent < 10 ? 1 : 0)} %`;
  return ratio >= NOTABLE_RATIO || ratio <= 1 / NOTABLE_RATIO ? <b class="unknown">{text}</b> : <span class="dim">{text}</span>;
}

/** Findings with the same checker, rule and key are listed once. */
function findingList(title: string, findings: readonly ShownFinding[], colour = ''): VNode | null {
  if (findings.length === 0) return null;
  const groups = groupBy(findings, ({ checker, rule, key }) => JSON.stringify([checker, rule, key ?? null]));
  return (
    <section class="groups">
      <h2>{`${title}: ${findings.length}`}</h2>
      {[...groups.values()].map(([first, ...others]) => (
        <div class={`panel group ${colour}`}>
          <p>
            <b>{first?.title}</b> {others.length > 0 && `× ${others.length + 1}`} <span class="dim">{first?.checker}</span>
          </p>
        </div>
      ))}
    </section>
  );
}

type LatencyRow = Comparison['latency'][number];

const latencyColumns: readonly Column<LatencyRow>[] = [
  { title: 'operation', kind: 'entry', cell: ({ f }) => f },
  ...quantiles.map((title): Column<LatencyRow> => ({ title, kind: 'number', cell: (row) => latencyCell(row, `${title}Ms`) })),
];

function latencyCell({ before, after }: LatencyRow, field: `${(typeof quantiles)[number]}Ms`): ComponentChildren {
  const x = before?.[field];
  const y = after?.[field];
  return [`${x === undefined ? '–' : formatMs(x)} → ${y === undefined ? '–' : formatMs(y)}`, <br />, change(x, y)];
}

const checkerColumns: readonly Column<Comparison['checkers'][number]>[] = [
  { kind: 'entry', cell: ({ name }) => titleOfChecker(name) },
  { cell: ({ before }) => renderVerdictBadge(before) },
  { cell: ({ after }) => renderVerdictBadge(after) },
];

const planColumns: readonly Column<NonNullable<Comparison['plan']>['changes'][number]>[] = [
  { title: 'where', kind: 'entry', cell: ({ path }) => <code>{brief(path, VALUE_CHARS_MAX)}</code> },
  { title: 'first', cell: ({ before }) => planValue(before) },
  { title: 'second', cell: ({ after }) => planValue(after) },
];

function planValue(json: Json | undefined): VNode {
  return json === undefined ? <span class="dim">nothing</span> : <code>{brief(readableJson(json), VALUE_CHARS_MAX)}</code>;
}
