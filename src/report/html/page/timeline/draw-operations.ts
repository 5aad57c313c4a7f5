import { type Run, shades, weightAt } from '../../../story/run.ts';
import { formatCount, formatMs, formatNumber } from '../../../words/index.ts';
import { describeShare } from '../parts/figures.ts';
import {
  label,
  labelWithin,
  monoFont,
  noteOver,
  paint,
  pixelOf,
  type Stage,
  shadeColors,
  smallFont,
  visiblePixelSpan,
  xOf,
} from './layout.ts';

/** Up to this many operations in view are drawn one by one; more are combined by pixel. */
const SINGLE_MAX = 1500;
const LANE_LABEL_HEIGHT_MIN = 9;
const CALL_LABEL_HEIGHT_MIN = 11;

/** One lane per client. Where operations share a pixel the worst outcome is drawn, so that no failure is hidden by a success. */
export function drawOperations(stage: Stage): void {
  const { layout, run, theme } = stage;
  const { top, lane } = layout.panels.clients;
  const step = Math.ceil(LANE_LABEL_HEIGHT_MIN / lane);
  for (let i = 0; i < run.laneCount; i += step)
    label(stage, `client ${i}`, 0, top + i * lane + lane / 2, lane * step >= 11 ? theme.ink : theme.dim);
  if (stage.rows.length <= SINGLE_MAX) drawSingle(stage);
  else drawBinned(stage);
  drawPinned(stage);
  const share = shareInView(stage);
  if (share === 1) return;
  const where = run.findings.length === 0 ? '' : 'away from findings, ';
  noteOver(stage, `${where}${describeShare(share)} of the operations are drawn`, top + layout.panels.clients.height - 6);
}

/** The smallest share of the operations that the page has at any time in view. */
function shareInView({ run, view }: Stage): number {
  const { sampling } = run.data.operations;
  if (sampling === undefined) return 1;
  return sampling.complete.some(({ fromMs, toMs }) => fromMs <= view.fromMs && view.toMs <= toMs) ? 1 : sampling.share;
}

function drawSingle(stage: Stage): void {
  const { context, layout, run, theme, rows } = stage;
  const { top, lane } = layout.panels.clients;
  const colors = shadeColors(theme);
  const height = lane >= 5 ? lane - 2 : lane;
  // The worst outcome is drawn last, so that it is on top.
  for (const row of [...rows].sort((a, b) => run.shade(a) - run.shade(b))) {
    const seen = visiblePixelSpan(stage, run.startMs(row), run.endMs(row));
    if (seen === undefined) continue;
    const y = top + run.lane(row) * lane + (lane - height) / 2;
    const shade = run.shade(row);
    context.fillStyle = colors[shade] ?? theme.info;
    context.globalAlpha = shade === shades.open ? 0.45 : 1;
    context.beginPath();
    context.roundRect(seen.x, y, Math.max(1.5, seen.width), height, Math.min(2, seen.width / 2));
    context.fill();
    context.globalAlpha = 1;
    if (lane < CALL_LABEL_HEIGHT_MIN || seen.width <= 30) continue;
    const { call, result } = run.describe(row);
    const text = result === 'ok' ? call : `${call} → ${result}`;
    labelWithin(stage, text, seen.x + 4, y + height / 2 + 0.5, seen.width - 6, theme.barInk, monoFont);
  }
}

function drawBinned(stage: Stage): void {
  const { context, layout, run, theme, ratio, view, rows } = stage;
  const { top, height, lane } = layout.panels.clients;
  const { startMs, endMs, shade, lane: laneOf } = run.columns;
  const columns = Math.round(layout.plotWidth * ratio);
  const perMs = columns / (view.toMs - view.fromMs);
  // 0 for an empty pixel; otherwise the highest shade plus one.
  const worst = new Uint8Array(columns * run.laneCount);
  for (const row of rows) {
    const code = (shade[row] ?? 0) + 1;
    const start = (laneOf[row] ?? 0) * columns;
    const from = Math.max(0, Math.floor(((startMs[row] ?? 0) - view.fromMs) * perMs));
    const to = Math.min(columns - 1, Math.floor(((endMs[row] ?? 0) - view.fromMs) * perMs));
    for (let at = start + from; at <= start + to; at += 1) if ((worst[at] ?? 0) < code) worst[at] = code;
  }
  const pixels = shadeColors(theme).map((color) => pixelOf(color, 255));
  const image = new ImageData(columns, Math.ceil(height * ratio));
  const target = new Uint32Array(image.data.buffer);
  for (let i = 0; i < run.laneCount; i += 1) {
    const y0 = Math.round((i * lane + (lane >= 5 ? 1 : 0)) * ratio);
    const y1 = Math.min(image.height, Math.max(y0 + 1, Math.round(((i + 1) * lane - (lane >= 5 ? 1 : 0)) * ratio)));
    for (let x = 0; x < columns; x += 1) {
      const code = worst[i * columns + x] ?? 0;
      if (code === 0) continue;
      const pixel = pixels[code - 1] ?? 0;
      for (let y = y0; y < y1; y += 1) target[y * columns + x] = pixel;
    }
  }
  paint(context, image, layout.plotLeft, top, layout.plotWidth, image.height / ratio);
}

function drawPinned(stage: Stage): void {
  const { context, layout, run, theme, pinned } = stage;
  if (pinned?.kind !== 'operation') return;
  const seen = visiblePixelSpan(stage, run.startMs(pinned.row), run.endMs(pinned.row));
  if (seen === undefined) return;
  const { top, lane } = layout.panels.clients;
  context.strokeStyle = theme.red;
  context.lineWidth = 1.6;
  context.strokeRect(seen.x - 2, top + run.lane(pinned.row) * lane - 1, seen.width + 4, lane + 1);
  context.lineWidth = 1;
}

/** From this many operations in view on, the cells of the density are as small as a pixel. */
const FINE_FROM = 20_000;
/** Width in pixels of the buckets for quantiles, and the fewest operations for which a bucket shows one. */
const BUCKET_WIDTH = 8;
const BUCKET_OPERATIONS_MIN = 8;
const quantiles = [0.5, 0.99] as const;

/**
 * Latency of each operation by the time of its call, on a logarithmic scale: as dots, or as a density if there are many. Also the median
 * and the 99th percentile.
 */
export function drawLatency(stage: Stage): void {
  const { context, layout, run, theme } = stage;
  const { top, height } = layout.panels.latency;
  const scale = latencyScale(run);
  label(stage, 'latency', 0, top + height / 2 - 7);
  label(stage, 'p50, p99', 0, top + height / 2 + 6, theme.dim, smallFont);
  context.textAlign = 'right';
  for (const decade of scale.decades) {
    const y = top + scale.y(decade) * height;
    context.fillStyle = theme.line;
    context.fillRect(layout.plotLeft, Math.round(y), layout.plotWidth, 1);
    if (y > top + 5) label(stage, formatMs(decade), layout.plotLeft - 6, y, theme.dim, smallFont);
  }
  context.textAlign = 'left';
  if (stage.rows.length <= SINGLE_MAX) drawDots(stage, scale);
  else drawDensity(stage);
  drawQuantiles(stage);
}

function drawDots(stage: Stage, scale: LatencyScale): void {
  const { context, layout, run, theme, rows, view } = stage;
  const { top, height } = layout.panels.latency;
  const colors = shadeColors(theme);
  const size = rows.length < 200 ? 2.4 : 1.6;
  context.globalAlpha = rows.length < 200 ? 0.9 : 0.7;
  for (const row of rows) {
    if (run.shade(row) === shades.open || run.startMs(row) < view.fromMs) continue;
    context.fillStyle = colors[run.shade(row)] ?? theme.info;
    context.beginPath();
    context.arc(xOf(stage, run.startMs(row)), top + scale.y(run.endMs(row) - run.startMs(row)) * height, size, 0, 7);
    context.fill();
  }
  context.globalAlpha = 1;
}

function drawDensity(stage: Stage): void {
  const { context, layout, run, theme, view, rows } = stage;
  const { top, height } = layout.panels.latency;
  const { startMs, shade } = run.columns;
  const at = latencyHeights(run);
  const cellSize = rows.length < FINE_FROM ? 2 : 1;
  const columns = Math.round(layout.plotWidth / cellSize);
  const lines = Math.round(height / cellSize);
  const perMs = columns / (view.toMs - view.fromMs);
  const counts = new Uint32Array(columns * lines);
  const worst = new Uint8Array(columns * lines);
  for (const row of rows) {
    const start = startMs[row] ?? 0;
    const code = shade[row] ?? 0;
    const x = Math.floor((start - view.fromMs) * perMs);
    if (x < 0 || x >= columns || code === shades.open) continue;
    const cell = Math.min(lines - 1, Math.floor((at[row] ?? 0) * lines)) * columns + x;
    counts[cell] = (counts[cell] ?? 0) + 1;
    if ((worst[cell] ?? 0) < code) worst[cell] = code;
  }
  const image = new ImageData(columns, lines);
  const target = new Uint32Array(image.data.buffer);
  const colors = shadeColors(theme);
  for (let cell = 0; cell < counts.length; cell += 1) {
    const count = counts[cell] ?? 0;
    if (count > 0) target[cell] = pixelOf(colors[worst[cell] ?? 0] ?? theme.info, Math.min(235, 80 + 40 * Math.log2(count + 1)));
  }
  paint(context, image, layout.plotLeft, top, layout.plotWidth, height);
}

/**
 * Quantiles of all operations that ended, by the time of the call. Latencies are counted by pixel of height, since finer differences are
 * invisible.
 */
function drawQuantiles(stage: Stage): void {
  const { layout, run, view, rows, theme } = stage;
  const { top, height } = layout.panels.latency;
  const { startMs, shade } = run.columns;
  const at = latencyHeights(run);
  const buckets = Math.max(1, Math.floor(layout.plotWidth / BUCKET_WIDTH));
  const perMs = buckets / (view.toMs - view.fromMs);
  const lines = Math.round(height);
  const counts = new Uint32Array(buckets * lines);
  const totals = new Uint32Array(buckets);
  for (const row of rows) {
    const start = startMs[row] ?? 0;
    const bucket = Math.floor((start - view.fromMs) * perMs);
    if (bucket < 0 || bucket >= buckets || shade[row] === shades.open) continue;
    const cell = bucket * lines + Math.min(lines - 1, Math.floor((at[row] ?? 0) * lines));
    counts[cell] = (counts[cell] ?? 0) + 1;
    totals[bucket] = (totals[bucket] ?? 0) + 1;
  }
  for (const quantile of quantiles) {
    const positions = Array.from(totals, (total, bucket) => {
      if (total < BUCKET_OPERATIONS_MIN) return undefined;
      // Counts from the top, where the slowest operations are.
      let above = total - Math.ceil(total * quantile);
      for (let line = 0; line < lines; line += 1) {
        above -= counts[bucket * lines + line] ?? 0;
        if (above < 0) return top + line + 0.5;
      }
      return top + lines;
    });
    drawLine(stage, positions, quantile === 0.5 ? theme.ink : theme.red);
  }
}

function drawLine({ context, layout }: Stage, positions: readonly (number | undefined)[], color: string): void {
  const width = layout.plotWidth / positions.length;
  context.strokeStyle = color;
  context.lineWidth = 1.2;
  context.globalAlpha = 0.85;
  context.beginPath();
  for (const [i, y] of positions.entries()) {
    if (y === undefined) continue;
    const x = layout.plotLeft + (i + 0.5) * width;
    if (positions[i - 1] === undefined) context.moveTo(x - width / 2, y);
    context.lineTo(x, y);
    if (positions[i + 1] === undefined) context.lineTo(x + width / 2, y);
  }
  context.stroke();
  context.globalAlpha = 1;
  context.lineWidth = 1;
}

const LOWEST_MS = 0.05;

interface LatencyScale {
  readonly decades: readonly number[];
  /** Position from the top, 0 to 1. */
  y(ms: number): number;
}

/** Logarithmic, over the range of the whole run, so that zooming moves dots only sideways. */
export function latencyScale(run: Run): LatencyScale {
  const known = scales.get(run);
  if (known !== undefined) return known;
  let low = Number.POSITIVE_INFINITY;
  let high = 1;
  for (let row = 0; row < run.data.operations.count; row += 1) {
    const us = run.data.operations.durationUs[row] ?? -1;
    if (us < 0) continue;
    low = Math.min(low, us / 1000);
    high = Math.max(high, us / 1000);
  }
  const bottom = Math.log10(Math.max(LOWEST_MS, Math.min(low, 1))) - 0.1;
  const range = Math.log10(high) + 0.1 - bottom;
  const decades = Array.from({ length: 8 }, (_, i) => 10 ** (i - 1)).filter((ms) => Math.log10(ms) > bottom && ms <= high * 1.2);
  const scale = {
    decades,
    y: (ms: number) => 1 - Math.min(1, Math.max(0, (Math.log10(Math.max(ms, LOWEST_MS)) - bottom) / range)),
  };
  scales.set(run, scale);
  return scale;
}

/** Position of each operation on the scale, from the top, 0 to 1, by row. Computed once, because logarithms are slow. */
function latencyHeights(run: Run): Float32Array {
  const known = heights.get(run);
  if (known !== undefined) return known;
  const { startMs, endMs } = run.columns;
  const scale = latencyScale(run);
  const found = new Float32Array(startMs.length);
  for (let row = 0; row < found.length; row += 1) found[row] = scale.y((endMs[row] ?? 0) - (startMs[row] ?? 0));
  heights.set(run, found);
  return found;
}

const heights: WeakMap<Run, Float32Array> = new WeakMap();
const scales: WeakMap<Run, LatencyScale> = new WeakMap();

const BUCKET_WIDTH_MIN = 5;
const BUCKET_MIN_MS = 50;
/** This share of the buckets defines the usual rate; the scale ends at most at the usual rate times `BURST_FACTOR`. */
const USUAL_SHARE = 0.98;
const BURST_FACTOR = 1.5;
const bucketSteps: readonly number[] = [1, 2, 5, 10];

/** Operations per second by the time they ended: `ok` as a filled line, and failed or unknown ones as a second line if there are any. */
export function drawRate(stage: Stage): void {
  const { layout, run, theme, view, context } = stage;
  const { top, height } = layout.panels.rate;
  // A sample needs longer buckets for as many operations.
  const bucketMs = bucketOf(
    Math.max(((view.toMs - view.fromMs) / layout.plotWidth) * BUCKET_WIDTH_MIN, BUCKET_MIN_MS / shareInView(stage)),
  );
  const first = Math.floor(view.fromMs / bucketMs);
  const count = Math.ceil(view.toMs / bucketMs) - first + 1;
  const ok = new Float64Array(count);
  const others = new Float64Array(count);
  const { shade: shadeOf, endMs } = run.columns;
  for (const row of stage.rows) {
    const shade = shadeOf[row];
    if (shade === shades.open || shade === shades.no) continue;
    const bucket = Math.floor((endMs[row] ?? 0) / bucketMs) - first;
    const series = shade === shades.ok ? ok : others;
    if (bucket >= 0 && bucket < count) series[bucket] = (series[bucket] ?? 0) + (1000 * weightAt(run, run.startMs(row))) / bucketMs;
  }
  const highest = scaleTop([...ok, ...others]);
  label(stage, 'rate', 0, top + height / 2);
  context.textAlign = 'right';
  label(
    stage,
    `${highest < 10 ? formatNumber(Math.round(highest * 10) / 10) : formatCount(highest)}/s`,
    layout.plotLeft - 6,
    top + 6,
    theme.dim,
    smallFont,
  );
  label(stage, '0', layout.plotLeft - 6, top + height - 3, theme.dim, smallFont);
  context.textAlign = 'left';
  context.fillStyle = theme.line;
  context.fillRect(layout.plotLeft, top + height, layout.plotWidth, 1);
  steps(stage, ok, first, bucketMs, highest, theme.ok, true);
  if (others.some((rate) => rate > 0)) steps(stage, others, first, bucketMs, highest, theme.info, false);
}

/** The highest rate on the scale. A burst, such as final reads, may exceed the scale, so that it does not flatten everything else. */
function scaleTop(rates: readonly number[]): number {
  const sorted = [...rates].sort((a, b) => a - b);
  const usual = sorted[Math.floor((sorted.length - 1) * USUAL_SHARE)] ?? 0;
  return Math.max(1, Math.min(sorted.at(-1) ?? 0, usual * BURST_FACTOR || Number.POSITIVE_INFINITY));
}

/** A round duration that is wide enough to be visible as a step. */
function bucketOf(leastMs: number): number {
  const power = 10 ** Math.floor(Math.log10(leastMs));
  return power * (bucketSteps.find((step) => step * power >= leastMs) ?? 10);
}

function steps(stage: Stage, series: Float64Array, first: number, bucketMs: number, highest: number, color: string, filled: boolean): void {
  const { context, layout } = stage;
  const { top, height } = layout.panels.rate;
  context.save();
  context.beginPath();
  context.rect(layout.plotLeft, top - 1, layout.plotWidth, height + 2);
  context.clip();
  context.beginPath();
  context.moveTo(xOf(stage, first * bucketMs), top + height);
  for (const [i, rate] of series.entries()) {
    const y = top + height - (rate / highest) * (height - 2);
    const from = xOf(stage, (first + i) * bucketMs);
    const to = xOf(stage, (first + i + 1) * bucketMs);
    // The line is interrupted while the rate stays zero, because it would only underline the panel.
    if (!filled && rate === 0 && (series[i - 1] ?? 0) === 0) context.moveTo(to, y);
    else context.lineTo(from, y);
    context.lineTo(to, y);
  }
  context.strokeStyle = color;
  context.lineWidth = 1.3;
  context.stroke();
  if (filled) {
    context.lineTo(layout.plotLeft + layout.plotWidth, top + height);
    context.globalAlpha = 0.14;
    context.fillStyle = color;
    context.fill();
  }
  context.restore();
}
