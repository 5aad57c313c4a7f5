import { firstIndex } from '../../../../core/index.ts';
import type { IndexSeries, NodeTimeline, RoleChange } from '../../../data/index.ts';
import { epochText, gracefulRestarts, hasRoles, type Run, readyMs, valueAt } from '../../../story/run.ts';
import { formatCount, formatMs, readable } from '../../../words/index.ts';
import type { Filter } from '../filter.ts';
import { hatch, label, labelWithin, type Stage, smallFont, type Theme, type View, visiblePixelSpan, xOf } from './layout.ts';

const RESTART_WIDTH_MIN = 4;

/**
 * Each node's role over time with the epoch that it leads, or that the node was up; times when it was down, paused or restarting;
 * and its own crashes.
 */
export function drawNodes(stage: Stage): void {
  const isKnown = hasRoles(stage.run);
  const { layout, run, theme, context } = stage;
  const { top, lane } = layout.panels.nodes;
  for (const [i, node] of run.data.nodes.entries()) {
    const y = top + i * lane;
    label(stage, readable(node.node), 0, y + lane / 2, theme.ink);
    if (isKnown) drawRoles(stage, node, y + 2, lane - 5);
    else drawUp(stage, y + 2, lane - 5);
    drawRestarts(stage, node, y + 2, lane - 5);
    drawStates(stage, node, y + 2, lane - 5);
    for (const death of run.data.deaths) {
      const seen = death.node === node.node ? visiblePixelSpan(stage, death.atMs, death.atMs) : undefined;
      if (seen === undefined) continue;
      context.textAlign = 'center';
      label(stage, '✕', seen.x, y + lane / 2, theme.red);
      context.textAlign = 'left';
    }
  }
}

function drawRoles(stage: Stage, { roles }: NodeTimeline, y: number, height: number): void {
  const { context, view, theme, run } = stage;
  const ordinary = run.ordinaryRole;
  const first = Math.max(0, firstIndex(roles.length, (i) => (roles[i]?.atMs ?? 0) > view.fromMs) - 1);
  for (let i = first; i < roles.length; i += 1) {
    const change = roles[i];
    if (change === undefined || change.atMs > view.toMs) break;
    const seen = visiblePixelSpan(stage, change.atMs, change.untilMs ?? roles[i + 1]?.atMs ?? run.data.endMs);
    if (seen === undefined) continue;
    context.fillStyle = roleColor(change, ordinary, theme);
    const gap = seen.width > 3 && change.role !== roles[i + 1]?.role ? 1 : 0;
    context.fillRect(seen.x, y, seen.width - gap, height);
    if (change.leads === true)
      labelWithin(stage, leaderLabel(run, change), seen.x + 5, y + height / 2 + 0.5, seen.width - 8, theme.leaderInk);
    else if (change.role !== ordinary)
      labelWithin(stage, readable(change.role), seen.x + 4, y + height / 2 + 0.5, seen.width - 8, theme.barInk);
  }
}

/** For nodes that report no role: they are shown as up from the end of set-up, and downtimes are drawn on top. */
function drawUp(stage: Stage, y: number, height: number): void {
  const { context, theme, run } = stage;
  const fromMs = readyMs(run);
  const seen = fromMs === undefined ? undefined : visiblePixelSpan(stage, fromMs, run.data.endMs);
  if (seen === undefined) return;
  context.fillStyle = theme.follower;
  context.fillRect(seen.x, y, seen.width, height);
  labelWithin(stage, 'up', seen.x + 5, y + height / 2 + 0.5, seen.width - 8, theme.dim);
}

/** A hollow box, because the node may finish its requests meanwhile. */
function drawRestarts(stage: Stage, { node }: NodeTimeline, y: number, height: number): void {
  const { context, theme, run } = stage;
  for (const { fromMs, toMs } of gracefulRestarts(run, node)) {
    const seen = visiblePixelSpan(stage, fromMs, toMs);
    if (seen === undefined) continue;
    const width = Math.max(RESTART_WIDTH_MIN, seen.width);
    context.fillStyle = theme.panel;
    context.fillRect(seen.x, y, width, height);
    context.strokeStyle = theme.down;
    context.strokeRect(seen.x + 0.5, y + 0.5, width - 1, height - 1);
    labelWithin(stage, 'restart', seen.x + 5, y + height / 2 + 0.5, width - 8, theme.ink);
  }
}

function drawStates(stage: Stage, { states }: NodeTimeline, y: number, height: number): void {
  const { context, theme } = stage;
  for (const { fromMs, toMs, state } of states) {
    const seen = visiblePixelSpan(stage, fromMs, toMs);
    if (seen === undefined) continue;
    if (state === 'down') {
      context.fillStyle = theme.panel;
      context.fillRect(seen.x, y, seen.width, height);
      context.fillStyle = theme.down;
      context.fillRect(seen.x, y, seen.width, height);
    } else {
      hatch(stage, seen.x, y, seen.width, height, theme.paused, 4);
    }
    if (state === 'down') labelWithin(stage, 'down', seen.x + 5, y + height / 2 + 0.5, seen.width - 8, theme.panel);
    else outlined(stage, 'paused', seen.x + 5, y + height / 2 + 0.5, seen.width - 8);
  }
}

/** Text on hatching needs a background of its own. */
function outlined(stage: Stage, text: string, x: number, y: number, width: number): void {
  const { context, theme } = stage;
  const needed = context.measureText(text).width + 6;
  if (needed > width) return;
  context.fillStyle = theme.panel;
  context.fillRect(x - 3, y - 6, needed, 12);
  labelWithin(stage, text, x, y, width, theme.ink);
}

function leaderLabel(run: Run, { role, epoch }: RoleChange): string {
  return epoch === undefined ? readable(role) : epochText(run, epoch);
}

function roleColor({ role, leads }: RoleChange, ordinary: string | undefined, theme: Theme): string {
  if (leads === true) return theme.leader;
  return role === ordinary ? theme.follower : theme.otherRole;
}

/**
 * The node that is furthest behind is labelled if it is at least this many entries, and more than this share of the range in view, behind.
 */
const BEHIND_MIN = 5;
const BEHIND_SHARE = 0.15;

/** The progress of each node's state machine, scaled to the range in view: where the lines separate, a node was left behind. */
export function drawApplied(stage: Stage): void {
  const { context, layout, run, theme, view } = stage;
  const { top, height } = layout.panels.applied;
  if (height === 0) return;
  const known = (atMs: number) => run.data.nodes.flatMap(({ applied }) => (applied.value.length > 0 ? [valueAt(applied, atMs) ?? 0] : []));
  const low = Math.min(...known(view.fromMs));
  const high = Math.max(low + 1, ...known(view.toMs));
  label(stage, 'applied', 0, top + height / 2 - 6);
  label(stage, 'committed', 0, top + height / 2 + 7, theme.otherRole, smallFont);
  context.textAlign = 'right';
  label(stage, formatCount(high), layout.plotLeft - 6, top + 6, theme.dim, smallFont);
  label(stage, formatCount(low), layout.plotLeft - 6, top + height - 3, theme.dim, smallFont);
  context.textAlign = 'left';
  context.fillStyle = theme.line;
  context.fillRect(layout.plotLeft, top + height, layout.plotWidth, 1);
  context.save();
  context.beginPath();
  context.rect(layout.plotLeft, top - 1, layout.plotWidth, height + 2);
  context.clip();
  context.strokeStyle = theme.leader;
  context.lineWidth = 1.2;
  context.globalAlpha = 0.65;
  const yOf = (value: number) => top + height - ((value - low) / (high - low)) * height;
  for (const { applied } of run.data.nodes) drawSteps(stage, applied, yOf);
  // Entries that are committed but not yet applied show as dashes apart from the line.
  context.setLineDash([2, 3]);
  context.strokeStyle = theme.otherRole;
  for (const { committed } of run.data.nodes) drawSteps(stage, committed, yOf);
  context.setLineDash([]);
  context.globalAlpha = 1;
  context.textAlign = 'right';
  const [behind] = run.data.nodes
    .map(({ node, applied }) => ({ node, last: valueAt(applied, view.toMs) ?? high }))
    .sort((one, other) => one.last - other.last);
  if (behind !== undefined && high - behind.last >= BEHIND_MIN && (high - behind.last) / (high - low) > BEHIND_SHARE) {
    const y = Math.min(yOf(behind.last) - 6, top + height - 8);
    label(
      stage,
      `${readable(behind.node)} is ${formatCount(high - behind.last)} behind`,
      layout.plotLeft + layout.plotWidth - 4,
      y,
      theme.ink,
      smallFont,
    );
  }
  context.textAlign = 'left';
  context.restore();
}

function drawSteps(stage: Stage, { atMs, value }: IndexSeries, yOf: (value: number) => number): void {
  const { context, layout, view } = stage;
  const from = Math.max(0, firstIndex(atMs.length, (i) => (atMs[i] ?? 0) > view.fromMs) - 1);
  let y = 0;
  context.beginPath();
  for (let i = from; i < atMs.length && (i === from || (atMs[i - 1] ?? 0) <= view.toMs); i += 1) {
    const x = xOf(stage, atMs[i] ?? 0);
    if (i > from) context.lineTo(x, y);
    y = yOf(value[i] ?? 0);
    if (i === from) context.moveTo(x, y);
    else context.lineTo(x, y);
  }
  if (from < atMs.length) context.lineTo(layout.plotLeft + layout.plotWidth, y);
  context.stroke();
}

/** A label that would cover another is left out; the node's card shows the clock too. */
const LABEL_HEIGHT = 9;

/** How far each node's clock was ahead or behind, if a clock was changed. */
export function drawClocks(stage: Stage): void {
  const { context, layout, run, theme, view } = stage;
  const { top, height } = layout.panels.clocks;
  if (height === 0) return;
  const skewed = run.data.nodes.filter(({ clock }) => clock.value.length > 0);
  const reach = Math.max(1, ...skewed.flatMap(({ clock }) => clock.value.map(Math.abs)));
  const yOf = (ms: number) => top + height / 2 - (ms / reach) * (height / 2 - 2);
  label(stage, 'clocks', 0, top + height / 2);
  context.textAlign = 'right';
  label(stage, `+${formatMs(reach)}`, layout.plotLeft - 6, top + 5, theme.dim, smallFont);
  label(stage, `-${formatMs(reach)}`, layout.plotLeft - 6, top + height - 4, theme.dim, smallFont);
  context.textAlign = 'left';
  context.fillStyle = theme.line;
  context.fillRect(layout.plotLeft, Math.round(top + height / 2), layout.plotWidth, 1);
  context.save();
  context.beginPath();
  context.rect(layout.plotLeft, top - 1, layout.plotWidth, height + 2);
  context.clip();
  const labels: number[] = [];
  for (const { node, clock } of skewed) {
    context.strokeStyle = theme.otherRole;
    context.lineWidth = 1.4;
    context.beginPath();
    for (const [i, atMs] of clock.atMs.entries()) {
      const x = xOf(stage, atMs);
      const y = yOf(clock.value[i] ?? 0);
      if (i === 0) context.moveTo(x, y);
      else context.lineTo(x, y);
    }
    context.stroke();
    context.lineWidth = 1;
    const at = offsetAt(clock, view.toMs) ?? 0;
    const y = yOf(at) + (at > 0 ? 8 : -8);
    if (Math.abs(at) > reach / 50 && labels.every((other) => Math.abs(other - y) > LABEL_HEIGHT)) {
      labels.push(y);
      context.textAlign = 'right';
      label(stage, readable(node), layout.plotLeft + layout.plotWidth - 4, y, theme.ink, smallFont);
      context.textAlign = 'left';
    }
  }
  context.restore();
}

/** The clock's offset at this time: linear between points, and the later of two points with the same time. */
export function offsetAt({ atMs, value }: IndexSeries, ms: number): number | undefined {
  const next = firstIndex(atMs.length, (i) => (atMs[i] ?? 0) > ms);
  const fromMs = atMs[next - 1];
  const toMs = atMs[next];
  const from = value[next - 1];
  const to = value[next];
  if (from === undefined || fromMs === undefined) return undefined;
  if (to === undefined || toMs === undefined || toMs === fromMs) return from;
  return from + ((to - from) * (ms - fromMs)) / (toMs - fromMs);
}

/** Times in which clients were served, times in which no client was served for a while, and times without requests. */
export function drawService(stage: Stage): void {
  const { context, layout, run, theme } = stage;
  const { top, height } = layout.panels.service;
  label(stage, 'served', 0, top + height / 2);
  const paintOver = (fromMs: number, toMs: number, color: string, alpha: number) => {
    const seen = visiblePixelSpan(stage, fromMs, toMs);
    if (seen === undefined) return undefined;
    context.fillStyle = color;
    context.globalAlpha = alpha;
    context.fillRect(seen.x, top + 2, seen.width, height - 4);
    context.globalAlpha = 1;
    return seen;
  };
  const { calls, quiet, unserved, omitted } = run.data.service;
  const knownUntilMs = omitted === 0 ? calls.toMs : (quiet.at(-1)?.toMs ?? 0);
  paintOver(calls.fromMs, knownUntilMs, theme.green, 0.4);
  for (const { fromMs, toMs } of quiet) paintOver(fromMs, toMs, theme.panel, 1);
  for (const { fromMs, toMs } of unserved) {
    const seen = paintOver(fromMs, toMs, theme.red, 0.75);
    if (seen === undefined) continue;
    labelWithin(stage, `no success for ${formatMs(toMs - fromMs)}`, seen.x + 5, top + height / 2 + 0.5, seen.width - 8, theme.panel);
  }
}

/** Operations that are at least partly in view and match the filter, in order of invocation. */
export function visibleRows(run: Run, { fromMs, toMs }: View, filter?: Filter): Int32Array {
  const { startMs, endMs, open } = run.columns;
  const first = run.firstRow(fromMs);
  let last = first;
  for (let step = startMs.length; step >= 1; step = step >> 1)
    while (last + step <= startMs.length && (startMs[last + step - 1] ?? 0) <= toMs) last += step;
  const rows = new Int32Array(last - first + open.length);
  let count = 0;
  for (const row of open) {
    if (row >= first) break;
    if (filter === undefined || filter.rows[row] === 1) rows[count++] = row;
  }
  for (let row = first; row < last; row += 1) {
    if ((endMs[row] ?? 0) < fromMs || (filter !== undefined && filter.rows[row] !== 1)) continue;
    rows[count++] = row;
  }
  return rows.subarray(0, count);
}
