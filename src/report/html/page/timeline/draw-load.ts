/** Latency and throughput over time, as in Jepsen's plots: by outcome, and with the faults behind them. */
import { shades } from '../../../story/run.ts';
import { formatCount, formatMs, formatNumber } from '../../../words/index.ts';
import { drawFindings, drawGrid } from './draw.ts';
import { shareInView } from './draw-operations.ts';
import { label, labelWithin, type Panel, roundUp, type Stage, shadeColors, smallFont, visiblePixelSpan, xOf } from './layout.ts';
import { type Bucket, fillBuckets, highestUsualRate, latencyScale, quantilesOf } from './load-series.ts';

/** Points in the same square of this many pixels are drawn once, with the worst outcome. */
const CELL = 2;
const LARGE_POINTS_MAX = 1000;
const BUCKET_WIDTH_MIN = 8;
const BUCKET_MIN_MS = 50;
const RATE_STEPS_MAX = 4;
/** Room for the number of a bar that exceeds the scale. */
const BURST_LABEL_WIDTH = 40;

export function drawLoad(stage: Stage, current: number): void {
  const { run, view, layout, rows } = stage;
  // A sample needs longer buckets for as many operations.
  const bucketMs = roundUp(Math.max(((view.toMs - view.fromMs) / layout.plotWidth) * BUCKET_WIDTH_MIN, BUCKET_MIN_MS / shareInView(stage)));
  const buckets = fillBuckets(run, rows, view, bucketMs);
  drawGrid(stage);
  drawFaultsByKind(stage);
  drawLatency(stage, buckets, bucketMs);
  drawRates(stage, buckets, bucketMs);
  drawFindings(stage, current);
}

/** A lane for each kind of fault, and one shade behind both plots while any fault is active. */
function drawFaultsByKind(stage: Stage): void {
  const { context, layout, run, theme } = stage;
  const { faults, latency, rate } = layout.panels;
  for (const [i, name] of layout.faultLaneNames.entries())
    labelWithin(stage, name, 0, faults.top + (i + 0.5) * faults.lane, layout.plotLeft - 4, theme.dim);
  const shade = new Path2D();
  context.fillStyle = theme.fault;
  for (const [i, { span, isBackground }] of run.data.faults.entries()) {
    const lane = layout.faultLanes[i];
    const seen = span && visiblePixelSpan(stage, span.fromMs, span.toMs);
    if (lane === undefined || seen === undefined) continue;
    context.fillRect(seen.x, faults.top + lane * faults.lane + 2, Math.max(CELL, seen.width), faults.lane - 4);
    if (isBackground !== true) for (const { top, height } of [latency, rate]) shade.rect(seen.x, top, seen.width, height);
  }
  context.fillStyle = theme.band;
  context.fill(shade);
}

/** A point for each operation at the time of its call, and the quantiles of each bucket. */
function drawLatency(stage: Stage, buckets: readonly Bucket[], bucketMs: number): void {
  const { context, layout, run, theme, view, rows } = stage;
  const { top, height } = layout.panels.latency;
  const scale = latencyScale(run);
  const levels = scale.decadesMs.map((ms) => [scale.y(ms), formatMs(ms)] as const);
  drawAxis(stage, layout.panels.latency, 'latency, logarithmic', levels);
  const columns = Math.ceil(layout.width / CELL);
  // By cell, the worst shade.
  const cells = new Map<number, number>();
  for (const row of rows) {
    const startMs = run.startMs(row);
    if (run.shade(row) === shades.open || startMs < view.fromMs) continue;
    const cell = Math.round((scale.y(run.endMs(row) - startMs) * height) / CELL) * columns + Math.floor(xOf(stage, startMs) / CELL);
    cells.set(cell, Math.max(cells.get(cell) ?? 0, run.shade(row)));
  }
  const colors = shadeColors(theme);
  const size = rows.length > LARGE_POINTS_MAX ? CELL : 2 * CELL;
  for (const [cell, shade] of cells) {
    context.fillStyle = colors[shade] ?? theme.info;
    context.fillRect((cell % columns) * CELL, top + Math.floor(cell / columns) * CELL - size / 2, size, size);
  }
  for (const bucket of buckets) {
    const seen = visiblePixelSpan(stage, bucket.fromMs, bucket.fromMs + bucketMs);
    for (const [i, ms] of quantilesOf(bucket).entries()) {
      context.fillStyle = i === 0 ? theme.ink : theme.red;
      if (seen !== undefined) context.fillRect(seen.x, Math.round(top + scale.y(ms) * height) - 1, seen.width, 2);
    }
  }
}

/** A bar for each bucket, with the outcomes on top of each other. A bar that exceeds the scale is cut, and has its number. */
function drawRates(stage: Stage, buckets: readonly Bucket[], bucketMs: number): void {
  const { context, layout, theme } = stage;
  const { top, height } = layout.panels.rate;
  const totals = buckets.map(({ rates }) => rates.reduce((sum, rate) => sum + rate));
  const usual = highestUsualRate(totals);
  const step = roundUp(usual / RATE_STEPS_MAX);
  const stepCount = Math.ceil(usual / step);
  const highest = step * stepCount;
  const levels = Array.from({ length: stepCount + 1 }, (_, i) => [1 - i / stepCount, `${formatNumber(i * step)}/s`] as const);
  drawAxis(stage, layout.panels.rate, `operations a second, in steps of ${formatMs(bucketMs)}`, levels);
  const colors = shadeColors(theme);
  let labelledUntilX = 0;
  for (const [i, { fromMs, rates }] of buckets.entries()) {
    const seen = visiblePixelSpan(stage, fromMs, fromMs + bucketMs);
    if (seen === undefined) continue;
    const total = totals[i] ?? 0;
    let y = top + height;
    for (const [shade, rate] of rates.entries()) {
      // A single failure among many successes is still visible.
      const barHeight = rate === 0 ? 0 : Math.max(1, (rate / Math.max(highest, total)) * height);
      y -= barHeight;
      context.fillStyle = colors[shade] ?? theme.info;
      context.fillRect(seen.x, y, seen.width - 1, barHeight);
    }
    if (Math.round(total) <= highest || seen.x < labelledUntilX) continue;
    label(stage, `↑${formatCount(total)}`, Math.min(seen.x, layout.width - BURST_LABEL_WIDTH), top - 6, theme.dim, smallFont);
    labelledUntilX = seen.x + BURST_LABEL_WIDTH;
  }
}

/** The title above a panel, and a line with its number for each level. A level's position is from the top, 0 to 1. */
function drawAxis(stage: Stage, { top, height }: Panel, title: string, levels: readonly (readonly [number, string])[]): void {
  const { context, layout, theme } = stage;
  label(stage, title, 0, top - 20, theme.ink);
  context.textAlign = 'right';
  for (const [position, text] of levels) {
    const y = Math.round(top + position * height);
    context.fillStyle = theme.line;
    context.fillRect(layout.plotLeft, y, layout.plotWidth, 1);
    label(stage, text, layout.plotLeft - 6, y);
  }
  context.textAlign = 'left';
}
