import type { Run } from '../../../story/run.ts';
import { citedTraceLines, storyOf } from '../../../story/story.ts';
import { describeAffected, formatSeconds, namePhase, readable } from '../../../words/index.ts';
import { harmOf, timeOfFinding } from '../finding/focus.ts';
import { cachedFindingKinds, labelOfFinding } from '../finding/kinds.ts';
import { drawMessages } from './draw-messages.ts';
import { drawApplied, drawClocks, drawNodes, drawService } from './draw-nodes.ts';
import { drawOperations } from './draw-operations.ts';
import { drawScenarios } from './draw-scenarios.ts';
import { drawInfluence } from './influence.ts';
import { chooseAxisTicks, hatch, label, labelWithin, type Stage, smallFont, visiblePixelSpan, xOf } from './layout.ts';
import { placeLabels } from './place-labels.ts';

const TICK_WIDTH = 70;
const FLAG_WIDTH = 20;
const CAUSE_WIDTH_MIN = 4;
/** With more faults in view, their shades would add up and darken all panels, so none are drawn. */
const BANDS_MAX = 500;
/** No label fits into less room. Most faults of a long run have less, and measuring their texts would slow down each picture. */
const LABEL_WIDTH_MIN = 10;

/** Draws all panels: first the shading behind them, then each panel, then the marks on top. */
export function drawTimeline(stage: Stage, current: number): void {
  drawGrid(stage);
  drawBands(stage);
  drawPhases(stage);
  drawScenarios(stage, current);
  drawFaults(stage, current);
  drawNodes(stage);
  drawInfluence(stage);
  drawMessages(stage);
  drawOperations(stage);
  drawService(stage);
  drawApplied(stage);
  drawClocks(stage);
  drawFindings(stage, current);
  drawFindingMarks(stage, current);
}

/** The times above the panels, and again below them. */
export function drawGrid(stage: Stage): void {
  const { context, layout, theme, view } = stage;
  const { ticks, decimals } = chooseAxisTicks(view, layout.plotWidth / TICK_WIDTH);
  const { axis, lowerAxis } = layout.panels;
  for (const tick of ticks) {
    const x = Math.round(xOf(stage, tick)) + 0.5;
    context.fillStyle = theme.line;
    context.fillRect(x - 0.5, axis.top + axis.height - 4, 1, lowerAxis.top - axis.height + 4);
    context.textAlign = 'center';
    for (const y of [axis.height - 11, lowerAxis.top + 8]) label(stage, formatSeconds(tick, decimals), Math.min(x, layout.width - 18), y);
  }
  context.textAlign = 'left';
  label(stage, 'time', 0, lowerAxis.top + 8);
}

/**
 * Shades all panels below while a fault is active, and hatches times in which the harness was late, because measured times are unreliable
 * there.
 */
function drawBands(stage: Stage): void {
  const { context, layout, theme, run } = stage;
  const { faults, lowerAxis } = layout.panels;
  const top = faults.top + faults.height;
  const bands = run.data.faults.flatMap(({ span, state }) =>
    span === undefined || state === 'missing' || state === 'merged' ? [] : (visiblePixelSpan(stage, span.fromMs, span.toMs) ?? []),
  );
  context.fillStyle = theme.band;
  if (bands.length <= BANDS_MAX) for (const { x, width } of bands) context.fillRect(x, top, width, lowerAxis.top - top);
  for (const { fromMs, toMs } of run.data.lags) {
    const seen = visiblePixelSpan(stage, fromMs, toMs);
    if (seen === undefined) continue;
    context.globalAlpha = 0.55;
    hatch(stage, seen.x, top, Math.max(2, seen.width), lowerAxis.top - top, theme.dim, 6);
    context.globalAlpha = 1;
  }
}

function drawPhases(stage: Stage): void {
  const { context, layout, theme, run } = stage;
  const { top, height } = layout.panels.phases;
  if (height === 0) return;
  label(stage, 'phase', 0, top + height / 2);
  for (const { name, fromMs, toMs } of run.data.phases) {
    const seen = visiblePixelSpan(stage, fromMs, toMs);
    if (seen === undefined || toMs <= fromMs) continue;
    context.fillStyle = theme.line;
    context.fillRect(seen.x, top + 1, Math.max(1, seen.width - 1), height - 2);
    labelWithin(stage, namePhase(name), seen.x + 5, top + height / 2 + 0.5, seen.width - 8, theme.ink);
  }
}

/** By index, the time of each finding that has a flag: the first of each kind, and the current one. */
export function flagTimes(run: Run, current: number): (number | undefined)[] {
  const flagged = new Set([current, ...cachedFindingKinds(run).map(({ findings }) => findings[0])]);
  return run.findings.map(({ finding }, i) => (flagged.has(i) ? timeOfFinding(run, finding) : undefined));
}

export function drawFindings(stage: Stage, current: number): void {
  const { context, layout, theme, run } = stage;
  const { axis } = layout.panels;
  context.textAlign = 'center';
  const flags: number[] = [];
  const times = flagTimes(run, current);
  for (const i of new Set([current, ...cachedFindingKinds(run).map(({ findings }) => findings[0])])) {
    const atMs = times[i];
    const seen = atMs === undefined ? undefined : visiblePixelSpan(stage, atMs, atMs);
    if (seen === undefined) continue;
    context.fillStyle = theme.red;
    context.globalAlpha = i === current ? 1 : 0.45;
    context.fillRect(Math.round(seen.x) - 0.5, axis.top + 10, 1.2, layout.panels.lowerAxis.top - axis.top - 10);
    context.globalAlpha = 1;
    // A flag that would cover that of the current or an earlier finding is left out; its line is still drawn.
    if (flags.some((x) => Math.abs(x - seen.x) < FLAG_WIDTH)) continue;
    flags.push(seen.x);
    context.beginPath();
    context.roundRect(seen.x - FLAG_WIDTH / 2, axis.top, FLAG_WIDTH, 13, 3);
    context.fill();
    label(stage, labelOfFinding(run, i), seen.x, axis.top + 7, theme.panel, smallFont);
  }
  context.textAlign = 'left';
}

/**
 * One bar per fault, in lanes, with its kind and target. A hollow bar is a fault without effect, or one merged into another. A cause of the
 * current finding has a red frame.
 */
function drawFaults(stage: Stage, current: number): void {
  const { context, layout, theme, run } = stage;
  const { top, height, lane } = layout.panels.faults;
  if (height === 0) return;
  label(stage, 'faults', 0, top + lane / 2);
  for (const [i, fault] of run.data.faults.entries()) {
    const row = layout.faultLanes[i];
    const seen = fault.span === undefined ? undefined : visiblePixelSpan(stage, fault.span.fromMs, fault.span.toMs);
    if (row === undefined || seen === undefined) continue;
    const y = top + row * lane + 1;
    const hollow = fault.state !== 'in-force' && fault.state !== 'unended';
    context.fillStyle = theme.fault;
    context.strokeStyle = theme.fault;
    context.globalAlpha = hollow ? 0.7 : 1;
    context.beginPath();
    context.roundRect(seen.x, y, seen.width, lane - 3, Math.min(3, seen.width / 2));
    if (hollow) context.stroke();
    else context.fill();
    context.globalAlpha = 1;
    if (run.findings[current]?.finding.cause?.faults.includes(fault.id) === true) {
      context.strokeStyle = theme.red;
      context.lineWidth = 2;
      context.strokeRect(seen.x, y, Math.max(CAUSE_WIDTH_MIN, seen.width), lane - 3);
      context.lineWidth = 1;
    }
    drawLabel(stage, i, seen, y + lane / 2 - 1);
  }
}

/** The label is inside the bar if it fits, else beside the bar if there is room, else shortened. */
function drawLabel(stage: Stage, fault: number, bar: { readonly x: number; readonly width: number }, y: number): void {
  const { context, run, theme } = stage;
  const found = run.data.faults[fault];
  const room = nextInLane(stage, fault) - bar.x - bar.width - 10;
  if (found === undefined || Math.max(room, bar.width) < LABEL_WIDTH_MIN) return;
  const text = `${readable(found.name)}  ${readable(describeAffected(found))}`;
  context.font = smallFont;
  const needed = context.measureText(text).width;
  if (needed + 8 <= bar.width) labelWithin(stage, text, bar.x + 5, y, needed + 1, theme.ink);
  else if (needed <= room) labelWithin(stage, text, bar.x + bar.width + 4, y, room, theme.ink);
  else if (context.measureText(found.kind).width + 8 <= bar.width) labelWithin(stage, text, bar.x + 5, y, bar.width - 8, theme.ink);
  else labelWithin(stage, text, bar.x + bar.width + 4, y, room, theme.ink);
}

/** Start of the next fault in the lane: a label beside a short bar may extend up to there. */
function nextInLane(stage: Stage, fault: number): number {
  const { plotLeft, plotWidth, nextFaultMs } = stage.layout;
  const nextMs = nextFaultMs[fault];
  return nextMs === undefined ? plotLeft + plotWidth : Math.min(plotLeft + plotWidth, Math.max(xOf(stage, nextMs), plotLeft));
}

const MARK_RADIUS = 4;

/** Marks the evidence of the current finding and its harm: operations with a frame and a label, trace events at their nodes. */
function drawFindingMarks(stage: Stage, current: number): void {
  const finding = stage.run.findings[current]?.finding;
  if (finding === undefined) return;
  const { context, layout, run, theme } = stage;
  const { top, lane } = layout.panels.clients;
  context.font = smallFont;
  const parts = [finding, harmOf(run, current) ?? []].flat().flatMap((each) => [...(storyOf(run, each)?.parts ?? [])]);
  const marks = [...new Map(parts)].flatMap(([row, role]) => {
    const seen = visiblePixelSpan(stage, run.startMs(row), run.endMs(row));
    if (seen === undefined) return [];
    const frame = { x: seen.x - 1.5, y: top + run.lane(row) * lane - 0.5, width: seen.width + 3, height: lane };
    return [{ role, frame, labelWidth: context.measureText(role).width + 8 }];
  });
  for (const { role, frame, box } of placeLabels(marks, layout.plotLeft, layout.plotLeft + layout.plotWidth)) {
    context.fillStyle = theme.panel;
    context.globalAlpha = 0.9;
    context.fillRect(box.x, box.y, box.width, box.height);
    context.globalAlpha = 1;
    label(stage, role, box.x + 4, box.y + box.height / 2, theme.red, smallFont);
    context.strokeStyle = theme.ink;
    context.lineWidth = 1.3;
    context.strokeRect(frame.x, frame.y, frame.width, frame.height);
    context.lineWidth = 1;
    if (box.y === frame.y) continue;
    // A label in another lane is joined to its operation by a line.
    context.beginPath();
    context.moveTo(box.x > frame.x ? frame.x + frame.width : frame.x, frame.y + frame.height / 2);
    context.lineTo(box.x > frame.x ? box.x : box.x + box.width, box.y + box.height / 2);
    context.stroke();
  }
  for (const { node, atMs } of citedTraceLines(run, finding)) {
    const index = run.data.nodes.findIndex((each) => each.node === node);
    if (index < 0 || visiblePixelSpan(stage, atMs, atMs) === undefined) continue;
    const { top: nodesTop, lane: nodeLane } = layout.panels.nodes;
    context.beginPath();
    context.arc(xOf(stage, atMs), nodesTop + index * nodeLane + nodeLane / 2, MARK_RADIUS, 0, 7);
    context.fillStyle = theme.red;
    context.fill();
    context.strokeStyle = theme.panel;
    context.stroke();
  }
}
