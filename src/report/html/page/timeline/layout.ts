import type { ScenarioResult, Span } from '../../../../core/index.ts';
import type { Run } from '../../../story/run.ts';
import { readable } from '../../../words/index.ts';

const GUTTER = 92;
const RIGHT_PAD = 14;
const AXIS_HEIGHT = 26;
/** Height of the findings' flags above the times, if there are findings. */
const FLAGS_HEIGHT = 14;
const PHASE_HEIGHT = 16;
const SCENARIO_LANE_HEIGHT = 18;
const SCENARIO_LANES_MAX = 4;
const FAULT_LANE_HEIGHT = 18;
const FAULT_LANES_MAX = 8;
const NODE_HEIGHT = 19;
const CLIENTS_HEIGHT = 168;
const CLIENT_HEIGHT_MIN = 2;
const CLIENT_HEIGHT_MAX = 15;
const LOWER_AXIS_HEIGHT = 14;
const KIND_LANE_HEIGHT = 12;
/** The last lane has all further kinds of faults. */
const KIND_LANES_MAX = 12;
const KIND_CHARACTER_WIDTH = 6.2;
const LOAD_GUTTER_MIN = 60;
const LOAD_GUTTER_MAX = 116;
const LATENCY_HEIGHT = 200;
const RATE_HEIGHT = 120;
/** Room above the plots of latency and throughput. */
const TITLE_HEIGHT = 26;
const APPLIED_HEIGHT = 48;
const SERVICE_HEIGHT = 14;
const CLOCKS_HEIGHT = 44;
const MESSAGES_HEIGHT_MAX = 150;
const MESSAGE_LANE_HEIGHT = 26;
/** Spans that follow each other may overlap this much, because their times are rounded. */
const TOUCHING_MS = 1;
const GAP = 12;
const closeToNext: readonly PanelName[] = ['axis', 'phases', 'scenarios', 'lowerAxis'];
const titled: readonly PanelName[] = ['latency', 'rate'];

/** Position of each panel from the top, in CSS pixels. All panels share one time axis. */
export interface Layout {
  readonly width: number;
  readonly height: number;
  readonly plotLeft: number;
  readonly plotWidth: number;
  readonly panels: Readonly<Record<PanelName, Panel>>;
  /** The lane of each fault of the run, by index; undefined for a fault that never began. */
  readonly faultLanes: readonly (number | undefined)[];
  /** Given if each lane has one kind of fault. */
  readonly faultLaneNames: readonly string[];
  /** When the next fault in the same lane begins, by index; undefined for the last one of a lane. */
  readonly nextFaultMs: readonly (number | undefined)[];
  readonly scenarioBars: readonly ScenarioBar[];
}

/** One of the times that a scenario ran. */
interface ScenarioBar {
  readonly result: ScenarioResult;
  readonly span: Span;
  readonly lane: number;
}

/** From top to bottom. */
const panelNames = [
  'axis',
  'phases',
  'scenarios',
  'faults',
  'nodes',
  'messages',
  'clients',
  'service',
  'applied',
  'clocks',
  'latency',
  'rate',
  'lowerAxis',
] as const;

export type PanelName = (typeof panelNames)[number];

export interface Panel {
  readonly top: number;
  readonly height: number;
  /** Height of one lane of the panel. */
  readonly lane: number;
}

/** The item at a point of the canvas. */
export type Hit =
  | { readonly kind: 'operation'; readonly row: number; readonly atMs: number }
  | { readonly kind: 'fault'; readonly fault: number; readonly atMs: number }
  | { readonly kind: 'scenario'; readonly result: ScenarioResult; readonly span: Span; readonly atMs: number }
  | { readonly kind: 'node'; readonly node: number; readonly atMs: number }
  | { readonly kind: 'message'; readonly message: number; readonly atMs: number }
  | { readonly kind: 'finding'; readonly finding: number; readonly atMs: number }
  | { readonly kind: 'time'; readonly atMs: number };

/** The layout of the timeline. */
export function layoutFor(run: Run, width: number): Layout {
  const { data, laneCount } = run;
  const { lanes: faultLanes, nextMs: nextFaultMs, count: faultLaneCount } = packSpans(data.faults, FAULT_LANES_MAX);
  const attempts = data.verdict.scenarios.flatMap((result) => result.spans.map((span) => ({ result, span })));
  const scenarios = packSpans(attempts, SCENARIO_LANES_MAX);
  const clientLane = Math.min(Math.max(CLIENTS_HEIGHT / Math.max(1, laneCount), CLIENT_HEIGHT_MIN), CLIENT_HEIGHT_MAX);
  const client = clientLane > 4 ? Math.floor(clientLane) : clientLane;
  const applied = data.nodes.some(({ applied: { value } }) => value.length > 0) ? APPLIED_HEIGHT : 0;
  const clocks = data.nodes.some(({ clock: { value } }) => value.length > 0) ? CLOCKS_HEIGHT : 0;
  const messageLaneCount = data.nodes.length + data.messages.services.length;
  const messageLane =
    data.messages.count === 0 ? 0 : Math.min(MESSAGE_LANE_HEIGHT, Math.floor(MESSAGES_HEIGHT_MAX / Math.max(1, messageLaneCount)) || 1);
  const lanes: Lanes = {
    phases: [Math.min(1, data.phases.length), PHASE_HEIGHT],
    scenarios: [scenarios.count, SCENARIO_LANE_HEIGHT],
    faults: [faultLaneCount, FAULT_LANE_HEIGHT],
    nodes: [data.nodes.length, NODE_HEIGHT],
    messages: [messageLaneCount, messageLane],
    clients: [laneCount, client],
    service: [1, SERVICE_HEIGHT],
    applied: [1, applied],
    clocks: [1, clocks],
  };
  return {
    ...stackPanels(run, width, GUTTER, lanes),
    faultLanes,
    nextFaultMs,
    scenarioBars: attempts.map((attempt, i) => ({ ...attempt, lane: scenarios.lanes[i] ?? 0 })),
  };
}

/** The layout of the plot of latency and throughput. It leaves out the faults that had no effect. */
export function layoutForLoad(run: Run, width: number): Layout {
  const kinds = run.data.faults.map(({ kind, state }) => (state === 'in-force' || state === 'unended' ? readable(kind) : undefined));
  const all = [...new Set(kinds)].filter((kind) => kind !== undefined);
  const names = all.length > KIND_LANES_MAX ? [...all.slice(0, KIND_LANES_MAX - 1), 'other faults'] : all;
  const gutter = Math.min(LOAD_GUTTER_MAX, Math.max(LOAD_GUTTER_MIN, ...names.map(({ length }) => length * KIND_CHARACTER_WIDTH + 4)));
  const lanes: Lanes = { faults: [names.length, KIND_LANE_HEIGHT], latency: [1, LATENCY_HEIGHT], rate: [1, RATE_HEIGHT] };
  return {
    ...stackPanels(run, width, Math.round(gutter), lanes),
    faultLanes: kinds.map((kind) => (kind === undefined ? undefined : Math.min(all.indexOf(kind), KIND_LANES_MAX - 1))),
    faultLaneNames: names,
  };
}

/** For each panel that a picture has: the number of its lanes, and the height of one. */
type Lanes = Partial<Record<PanelName, readonly [count: number, height: number]>>;

/** The panels below each other, between two time axes. */
function stackPanels(run: Run, width: number, plotLeft: number, between: Lanes): Layout {
  const axis = AXIS_HEIGHT + (run.findings.length > 0 ? FLAGS_HEIGHT : 0);
  const lanes: Lanes = { ...between, axis: [1, axis], lowerAxis: [1, LOWER_AXIS_HEIGHT] };
  let top = 0;
  const panels: Partial<Record<PanelName, Panel>> = {};
  for (const name of panelNames) {
    const [count, lane] = lanes[name] ?? [0, 0];
    const height = Math.ceil(count * lane);
    if (height > 0 && titled.includes(name)) top += TITLE_HEIGHT;
    panels[name] = { top, height, lane };
    top += height === 0 ? 0 : height + (closeToNext.includes(name) ? 4 : GAP);
  }
  return {
    width,
    height: top,
    plotLeft,
    plotWidth: Math.max(50, width - plotLeft - RIGHT_PAD),
    panels: panels as Record<PanelName, Panel>,
    faultLanes: [],
    faultLaneNames: [],
    nextFaultMs: [],
    scenarioBars: [],
  };
}

interface Packing {
  /** By item: its lane, and when the next item in that lane begins. */
  readonly lanes: readonly (number | undefined)[];
  readonly nextMs: readonly (number | undefined)[];
  /** Number of lanes. */
  readonly count: number;
}

/** Items that overlap in time get separate lanes; when no lane is left, the last is shared. */
function packSpans(items: readonly { readonly span?: Span }[], lanesMax: number): Packing {
  const lastInLane: number[] = [];
  const nextMs: (number | undefined)[] = items.map(() => undefined);
  const freeFrom: number[] = [];
  const lanes: (number | undefined)[] = items.map(() => undefined);
  const order = items.flatMap(({ span }, i) => (span === undefined ? [] : [{ i, span }])).sort((a, b) => a.span.fromMs - b.span.fromMs);
  for (const { i, span } of order) {
    const free = freeFrom.findIndex((ms) => ms <= span.fromMs + TOUCHING_MS);
    const lane = free >= 0 ? free : Math.min(freeFrom.length, lanesMax - 1);
    freeFrom[lane] = Math.max(freeFrom[lane] ?? 0, span.toMs);
    lanes[i] = lane;
    const previous = lastInLane[lane];
    if (previous !== undefined) nextMs[previous] = span.fromMs;
    lastInLane[lane] = i;
  }
  return { lanes, nextMs, count: freeFrom.length };
}

/** The time range that is drawn. Always within the run, never shorter than `SPAN_MIN_MS`. */
export interface View {
  readonly fromMs: number;
  readonly toMs: number;
}

export const SPAN_MIN_MS = 0.2;

export function wholeRun(endMs: number): View {
  return { fromMs: 0, toMs: endMs };
}

/** Makes the view `factor` times as long and keeps `atMs` at its position. */
export function zoomAt(view: View, atMs: number, factor: number, endMs: number): View {
  return clamp(atMs - (atMs - view.fromMs) * factor, atMs + (view.toMs - atMs) * factor, endMs);
}

export function panBy(view: View, ms: number, endMs: number): View {
  const shift = Math.min(Math.max(ms, -view.fromMs), endMs - view.toMs);
  return { fromMs: view.fromMs + shift, toMs: view.toMs + shift };
}

export function centerOn(atMs: number, spanMs: number, endMs: number): View {
  const half = Math.min(Math.max(spanMs, SPAN_MIN_MS), endMs) / 2;
  const middle = Math.min(Math.max(atMs, half), endMs - half);
  return { fromMs: middle - half, toMs: middle + half };
}

export function clamp(fromMs: number, toMs: number, endMs: number): View {
  const span = Math.min(endMs, toMs - fromMs);
  if (span < SPAN_MIN_MS) return centerOn((fromMs + toMs) / 2, SPAN_MIN_MS, endMs);
  const from = Math.min(Math.max(0, fromMs), endMs - span);
  return { fromMs: from, toMs: from + span };
}

export function isWhole(view: View, endMs: number): boolean {
  return view.fromMs <= 0 && view.toMs >= endMs;
}

/** Round times for the axis, about `count` of them, and the number of decimals needed to distinguish them. */
export function chooseAxisTicks({ fromMs, toMs }: View, count: number): { readonly ticks: readonly number[]; readonly decimals: number } {
  const step = roundUp((toMs - fromMs) / Math.max(1, count));
  const first = Math.ceil(fromMs / step - 1e-9);
  const ticks = Array.from({ length: Math.max(0, Math.floor(toMs / step + 1e-9) - first + 1) }, (_, i) => (first + i) * step);
  return { ticks, decimals: Math.max(0, Math.ceil(-Math.log10(step / 1000) - 1e-9)) };
}

/** The next number of the series 1, 2, 5, 10, 20 and so on, which also goes on below 1. */
export function roundUp(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 5].find((factor) => factor * power >= value) ?? 10);
}

/** The context that every panel needs for drawing. */
export interface Stage {
  readonly context: CanvasRenderingContext2D;
  /** Device pixels for each CSS pixel. */
  readonly ratio: number;
  readonly run: Run;
  readonly view: View;
  readonly layout: Layout;
  readonly theme: Theme;
  readonly pinned: Hit | undefined;
  /** Operations that are at least partly in view and match the filter. */
  readonly rows: Int32Array;
}

const sansFont = '11px system-ui, -apple-system, "Segoe UI", sans-serif';
export const smallFont = '10px system-ui, -apple-system, "Segoe UI", sans-serif';
export const monoFont = '10px ui-monospace, SFMono-Regular, Menlo, Consolas, monospace';

export function xOf({ view, layout }: Pick<Stage, 'view' | 'layout'>, ms: number): number {
  return layout.plotLeft + ((ms - view.fromMs) / (view.toMs - view.fromMs)) * layout.plotWidth;
}

export function msOf({ view, layout }: Pick<Stage, 'view' | 'layout'>, x: number): number {
  return view.fromMs + ((x - layout.plotLeft) / layout.plotWidth) * (view.toMs - view.fromMs);
}

/** The visible part of a time span, in CSS pixels; undefined if no part is visible. */
export function visiblePixelSpan(stage: Stage, fromMs: number, toMs: number): { readonly x: number; readonly width: number } | undefined {
  const { view, layout } = stage;
  if (toMs < view.fromMs || fromMs > view.toMs) return undefined;
  const left = Math.max(xOf(stage, fromMs), layout.plotLeft);
  const right = Math.min(xOf(stage, toMs), layout.plotLeft + layout.plotWidth);
  return { x: left, width: Math.max(1, right - left) };
}

/** A remark at the right edge of a panel. */
export function noteOver(stage: Stage, text: string, y: number): void {
  const { context, layout, theme } = stage;
  context.font = smallFont;
  const width = context.measureText(text).width;
  const x = layout.plotLeft + layout.plotWidth - width - 6;
  context.fillStyle = theme.panel;
  context.fillRect(x - 3, y - 7, width + 6, 13);
  label(stage, text, x, y, theme.dim, smallFont);
}

export function label(stage: Stage, text: string, x: number, y: number, color: string = stage.theme.dim, font: string = sansFont): void {
  const { context } = stage;
  context.font = font;
  context.fillStyle = color;
  context.fillText(text, x, y);
}

/** Writes a text, shortened to the width if necessary; writes nothing if even a few characters do not fit. */
export function labelWithin(
  stage: Stage,
  text: string,
  x: number,
  y: number,
  width: number,
  color: string,
  font: string = smallFont,
): void {
  if (width <= 0) return;
  const { context } = stage;
  context.font = font;
  let shown = text;
  while (shown.length > 3 && context.measureText(shown).width > width) shown = `${shown.slice(0, -2).trimEnd()}…`;
  if (context.measureText(shown).width > width) return;
  context.fillStyle = color;
  context.fillText(shown, x, y);
}

/** Slanted lines over a rectangle, for times that are paused or unreliable. */
export function hatch(stage: Stage, x: number, y: number, width: number, height: number, color: string, step: number): void {
  const { context } = stage;
  context.save();
  context.beginPath();
  context.rect(x, y, width, height);
  context.clip();
  context.strokeStyle = color;
  context.lineWidth = 1;
  context.beginPath();
  for (let at = Math.floor((x - height) / step) * step; at < x + width; at += step) {
    context.moveTo(at, y + height);
    context.lineTo(at + height, y);
  }
  context.stroke();
  context.restore();
}

/** Draws pixels over the existing picture: `putImageData` alone would erase the bands behind them. */
export function paint(context: CanvasRenderingContext2D, image: ImageData, x: number, y: number, width: number, height: number): void {
  const canvas = new OffscreenCanvas(image.width, image.height);
  canvas.getContext('2d')?.putImageData(image, 0, 0);
  context.imageSmoothingEnabled = false;
  context.drawImage(canvas, x, y, width, height);
}

/** The page's colours for the canvas, read from the style sheet, which has a light and a dark version. */
export interface Theme {
  readonly ink: string;
  readonly dim: string;
  readonly line: string;
  readonly panel: string;
  readonly ok: string;
  readonly no: string;
  readonly fail: string;
  readonly info: string;
  readonly red: string;
  readonly band: string;
  readonly fault: string;
  readonly leader: string;
  readonly leaderInk: string;
  readonly otherRole: string;
  readonly follower: string;
  readonly down: string;
  readonly paused: string;
  readonly barInk: string;
  readonly green: string;
}

const names = [
  'ink',
  'dim',
  'line',
  'panel',
  'ok',
  'no',
  'fail',
  'info',
  'red',
  'band',
  'fault',
  'leader',
  'leaderInk',
  'otherRole',
  'follower',
  'down',
  'paused',
  'barInk',
  'green',
] as const;

export function readTheme(): Theme {
  const style = getComputedStyle(document.documentElement);
  return Object.fromEntries(
    names.map((name) => [name, style.getPropertyValue(`--${name.replace(/[A-Z]/g, (capital) => `-${capital.toLowerCase()}`)}`).trim()]),
  ) as unknown as Theme;
}

/** `#rrggbb` as one pixel of an ImageData accessed through a Uint32Array (little endian). */
export function pixelOf(color: string, alpha: number): number {
  const value = Number.parseInt(color.slice(1), 16);
  return (((alpha & 255) << 24) | ((value & 255) << 16) | (value & 0xff00) | (value >> 16)) >>> 0;
}

/** The colours, indexed by shade. */
export function shadeColors(theme: Theme): readonly string[] {
  return [theme.ok, theme.no, theme.fail, theme.info, theme.info];
}
