import type { VNode } from 'preact';
import { Panel, stateName } from '../../report/html/page/index.ts';
import { formatCount, formatDuration, formatMs, groupBy, plural } from '../../report/index.ts';
import { type ListedRun, listedRunStatus, type RunQuery, runTableUrl } from '../runs/run-index.ts';
import { formatStart, runAddress } from './layout.tsx';
import { type Column, More, Table } from './table.tsx';

/** Maximum number of runs in a trend. Only the newest runs of a plan are drawn. */
const RUNS_MAX = 120;
/** Maximum number of plans with trends. The most recently used plans are shown; a search finds the others. */
const PLANS_MAX = 5;

const metrics = [
  { name: 'duration', of: ({ durationMs }: ListedRun) => durationMs, format: formatDuration },
  { name: 'operations', of: ({ ops }: ListedRun) => ops && ops.ok + ops.fail + ops.info, format: formatCount },
  { name: 'p99', of: ({ p99 }: ListedRun) => p99?.ms, format: formatMs },
  { name: 'downtime', of: ({ downtimeMs }: ListedRun) => downtimeMs, format: formatMs },
] as const;

type Metric = (typeof metrics)[number];

/** Trends of the runs: outcome, duration, operations, p99 and downtime, with a row for each plan. If there is only one plan, its charts are large. */
export function Trends({ runs, query }: { readonly runs: readonly ListedRun[]; readonly query: RunQuery }): VNode | null {
  const plans = [...groupBy(runs, ({ plan }) => plan)].map(([name, all]) => ({ name, all, newest: all.slice(0, RUNS_MAX).toReversed() }));
  const [first] = plans;
  if (first === undefined) return null;
  if (plans.length === 1) return onePlan(first.name, first.newest, first.all.length - RUNS_MAX);
  const linkTo = (plan: string) => <a href={runTableUrl(query, { text: `plan:${/\s/.test(plan) ? `"${plan}"` : plan}` })}>{plan}</a>;
  const columns: Column<typeof first>[] = [
    { title: 'plan', kind: 'entry', cell: ({ name }) => linkTo(name) },
    { title: 'runs', kind: 'number', cell: ({ all }) => formatCount(all.length) },
    { title: 'outcomes, newest right', cell: ({ newest }) => outcomes(newest) },
    ...metrics.map((metric) => ({ title: metric.name, cell: ({ newest }: typeof first) => smallTrend(newest, metric) })),
  ];
  const omitted = plans.length - PLANS_MAX;
  return (
    <Panel id="plans" title="Plans over time" isWide>
      <Table rows={plans.slice(0, PLANS_MAX)} columns={columns} />
      <More count={omitted}>{plural(omitted, 'more plan is', 'more plans are')} not shown: search for one to see it.</More>
    </Panel>
  );
}

/** A small chart has no axis, so its last value and its range stand below it. */
function smallTrend(runs: readonly ListedRun[], metric: Metric): VNode {
  const known = runs.flatMap((run) => metric.of(run) ?? []);
  const last = known.at(-1);
  if (last === undefined) return chart(runs, metric, false);
  const lowest = metric.format(Math.min(...known));
  const highest = metric.format(Math.max(...known));
  return (
    <>
      {chart(runs, metric, false)}
      <div class="values">
        last <b>{metric.format(last)}</b>
        {lowest !== highest && <div class="dim">{`${lowest} to ${highest}`}</div>}
      </div>
    </>
  );
}

function onePlan(plan: string, runs: readonly ListedRun[], omitted: number): VNode {
  const figure = (metric: Metric) => {
    const last = runs.map(metric.of).findLast((value) => value !== undefined);
    return (
      <figure>
        <figcaption class="caption">{last === undefined ? metric.name : `${metric.name}, last ${metric.format(last)}`}</figcaption>
        {chart(runs, metric, true)}
      </figure>
    );
  };
  return (
    <Panel id="plans" title={`${plan} over time`}>
      <p class="caption">outcome</p>
      {outcomes(runs)}
      <div class="tiles charts">{metrics.map(figure)}</div>
      <More count={omitted}>{`The newest ${RUNS_MAX} runs are shown, ${formatCount(omitted)} older ones are not.`}</More>
    </Panel>
  );
}

/** A bar for each run, with the newest at the right. */
function outcomes(runs: readonly ListedRun[]): VNode {
  const summary = [...groupBy(runs, listedRunStatus)].map(([status, all]) => `${all.length} ${status}`).join(', ');
  const width = Math.max(runs.length, 12);
  return (
    <svg class="strip" preserveAspectRatio="none" viewBox={`${runs.length - width} 0 ${width} 1`} aria-label={`Outcomes: ${summary}`}>
      {runs.map((run, i) => mark(run, <rect x={i} width={0.92} height={1} />))}
    </svg>
  );
}

/** Draws a line through the values, on an axis from zero. A run without a value is a gap. Points have the colour of the outcome. */
function chart(runs: readonly ListedRun[], { name, of, format }: Metric, isLarge: boolean): VNode {
  const known = runs.flatMap((run) => of(run) ?? []);
  if (known.length === 0) return <span class="dim">none</span>;
  const top = Math.max(...known) || 1;
  const { width, height, left, margin, bottom } = isLarge ? largeChart : smallChart;
  const x = (i: number) => Math.round(left + (width - left - margin) * (runs.length === 1 ? 1 : i / (runs.length - 1)));
  const y = (value: number) => Math.round(height - bottom - (value / top) * (height - bottom - margin));
  const values = runs.map(of);
  const line = values.map((value, i) => (value === undefined ? '' : `${values[i - 1] === undefined ? 'M' : 'L'}${x(i)},${y(value)}`));
  const point = (run: ListedRun, i: number) => {
    const value = of(run);
    // A small chart marks only the last run and runs that did not pass.
    if (value === undefined || (!isLarge && listedRunStatus(run) === 'pass' && i < runs.length - 1)) return null;
    return mark(run, <circle cx={x(i)} cy={y(value)} r={isLarge ? 3.5 : 2.2} />, `: ${format(value)}`);
  };
  const level = (value: number, text: string) => (
    <g transform={`translate(${left} ${y(value)})`}>
      <line x2={width} stroke="var(--line)" />
      <text x={-8} y={4} text-anchor="end">
        {text}
      </text>
    </g>
  );
  const date = (i: number) => {
    const run = runs[i];
    return (
      <text x={x(i)} y={height - 3} text-anchor={i === runs.length - 1 ? 'end' : 'start'}>
        {run && formatStart(run).replace(/:\d\d UTC$/, '')}
      </text>
    );
  };
  const label = `${name} of ${known.length} runs, from ${format(Math.min(...known))} to ${format(Math.max(...known))}`;
  return (
    <svg class="diagram" viewBox={`0 0 ${width} ${height}`} aria-label={label}>
      {isLarge && [
        level(0, '0'),
        level(top / 2, format(top / 2)),
        level(top, format(top)),
        date(0),
        runs.length > 1 && date(runs.length - 1),
      ]}
      <path d={line.join('')} fill="none" stroke="var(--dim)" opacity={0.6} />
      {runs.map(point)}
    </svg>
  );
}

const smallChart = { width: 150, height: 30, left: 4, margin: 4, bottom: 4 };
const largeChart = { width: 310, height: 130, left: 58, margin: 10, bottom: 22 };

/** A shape in the colour of a run's outcome, which links to the run. */
function mark(run: ListedRun, shape: VNode, detail = ''): VNode {
  return (
    <a href={runAddress(run)} tabindex={-1} class={`standing ${listedRunStatus(run)}`}>
      <title>{`${run.plan}, seed ${run.seed}, ${formatStart(run)}, ${stateName(listedRunStatus(run))}${detail}`}</title>
      {shape}
    </a>
  );
}
