import type { RefObject } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Run } from '../../../story/run.ts';
import type { Filter } from '../filter.ts';
import { arrivalMs, MESSAGES_DRAWN_MAX, sentMs, visibleMessages, yOfNode } from './draw-messages.ts';
import { visibleRows } from './draw-nodes.ts';
import type { Hit } from './layout.ts';
import { clamp, isWhole, type Layout, msOf, type PanelName, panBy, type Stage, type View, xOf, zoomAt } from './layout.ts';
import { latencyScale } from './load-series.ts';

const REACH = 5;
const LATENCY_REACH = 8;
const MESSAGE_REACH = 6;

type HitContext = Pick<Stage, 'run' | 'view' | 'layout'> & { readonly filter?: Filter | undefined };

export function hitAt(context: HitContext, x: number, y: number, findingTimes: readonly (number | undefined)[]): Hit | undefined {
  const { layout, view } = context;
  if (x < layout.plotLeft - REACH || x > layout.plotLeft + layout.plotWidth + REACH) return undefined;
  const atMs = Math.min(Math.max(msOf(context, x), view.fromMs), view.toMs);
  const reachMs = ((view.toMs - view.fromMs) / layout.plotWidth) * REACH;
  return hitInPanel(context, panelAt(context, y), y, atMs, reachMs, findingTimes) ?? { kind: 'time', atMs };
}

function hitInPanel(
  context: HitContext,
  panel: PanelName | undefined,
  y: number,
  atMs: number,
  reachMs: number,
  findingTimes: readonly (number | undefined)[],
): Hit | undefined {
  const { layout, run } = context;
  if (panel === undefined) return undefined;
  const { top, lane } = layout.panels[panel];
  const index = Math.floor((y - top) / lane);
  switch (panel) {
    case 'axis': {
      const finding = findingTimes.findIndex((ms) => ms !== undefined && Math.abs(ms - atMs) <= reachMs * 2);
      return finding < 0 ? undefined : { kind: 'finding', finding, atMs };
    }
    case 'scenarios': {
      const bar = layout.scenarioBars.findLast(({ lane: row, span }) => row === index && span.fromMs <= atMs && atMs <= span.toMs);
      return bar && { kind: 'scenario', result: bar.result, span: bar.span, atMs };
    }
    case 'faults': {
      const fault = run.data.faults.findIndex(
        ({ span }, i) =>
          layout.faultLanes[i] === index && span !== undefined && span.fromMs - reachMs <= atMs && atMs <= span.toMs + reachMs,
      );
      return fault < 0 ? undefined : { kind: 'fault', fault, atMs };
    }
    case 'nodes':
      return index < run.data.nodes.length ? { kind: 'node', node: index, atMs } : undefined;
    case 'messages': {
      const message = nearestMessage(context, xOf(context, atMs), y);
      if (message !== undefined) return { kind: 'message', message, atMs };
      return index < run.data.nodes.length ? { kind: 'node', node: index, atMs } : undefined;
    }
    case 'clients':
      return operationHit(
        atMs,
        nearest(context, atMs, reachMs, (row) => run.lane(row) === index),
      );
    case 'latency':
      return operationHit(atMs, nearestDot(context, y, atMs, reachMs));
    default:
      return undefined;
  }
}

function operationHit(atMs: number, row: number | undefined): Hit | undefined {
  return row === undefined ? undefined : { kind: 'operation', row, atMs };
}

function panelAt({ layout }: HitContext, y: number): PanelName | undefined {
  return (Object.entries(layout.panels) as [PanelName, { top: number; height: number }][]).find(
    ([, { top, height }]) => y >= top && y < top + height,
  )?.[0];
}

/** The operation with the nearest bar. If several are at the point, the one with the worst outcome, which is the one drawn on top. */
function nearest({ run, filter }: HitContext, atMs: number, reachMs: number, matches: (row: number) => boolean): number | undefined {
  let best: number | undefined;
  let bestScore = Number.POSITIVE_INFINITY;
  for (const row of visibleRows(run, { fromMs: atMs - reachMs, toMs: atMs + reachMs }, filter)) {
    if (!matches(row)) continue;
    const distance = Math.max(0, run.startMs(row) - atMs, atMs - run.endMs(row)) / reachMs;
    const score = distance - run.shade(row) * 0.01;
    if (score < bestScore) {
      best = row;
      bestScore = score;
    }
  }
  return best;
}

function nearestDot({ run, layout, filter }: HitContext, y: number, atMs: number, reachMs: number): number | undefined {
  const { top, height } = layout.panels.latency;
  const scale = latencyScale(run);
  let best: number | undefined;
  let bestDistance = LATENCY_REACH;
  for (const row of visibleRows(run, { fromMs: atMs - reachMs, toMs: atMs + reachMs }, filter)) {
    const dx = ((run.startMs(row) - atMs) / reachMs) * REACH;
    const dy = top + scale.y(run.endMs(row) - run.startMs(row)) * height - y;
    const distance = Math.hypot(dx, dy);
    if (distance < bestDistance) {
      best = row;
      bestDistance = distance;
    }
  }
  return best;
}

/** The message with the nearest line; undefined if there are too many messages to draw each. */
function nearestMessage(context: HitContext, x: number, y: number): number | undefined {
  const { run, view } = context;
  const { first, end } = visibleMessages(run, view);
  if (end - first > MESSAGES_DRAWN_MAX) return undefined;
  let best: number | undefined;
  let bestDistance = MESSAGE_REACH;
  for (let i = first; i < end; i += 1) {
    const x1 = xOf(context, sentMs(run, i));
    const y1 = yOfNode(context, run.data.messages.from[i] ?? 0);
    const dx = xOf(context, arrivalMs(run, i)) - x1;
    const dy = yOfNode(context, run.data.messages.to[i] ?? 0) - y1;
    const along = Math.min(1, Math.max(0, ((x - x1) * dx + (y - y1) * dy) / (dx * dx + dy * dy || 1)));
    const distance = Math.hypot(x - x1 - along * dx, y - y1 - along * dy);
    if (distance >= bestDistance) continue;
    best = i;
    bestDistance = distance;
  }
  return best;
}

const DRAG_MIN = 4;
/** Wheel events closer together than this belong to one gesture. */
const GESTURE_GAP_MS = 220;
const ZOOM_PER_PIXEL = 0.0022;
const WHEEL_PIXELS_MAX = 240;

interface Pointing {
  readonly onMove: (x: number, y: number) => void;
  readonly onLeave: () => void;
  readonly onClick: (x: number, y: number) => void;
  /** The range selected by dragging, while the button is pressed. */
  readonly onDrag: (span: { readonly fromX: number; readonly toX: number } | undefined) => void;
  readonly setView: (view: View) => void;
}

/** The wheel zooms, dragging zooms to the selected range, dragging with shift moves the view, and a double click shows the whole run. */
export function usePointer(element: RefObject<HTMLElement | null>, run: Run, view: View, layout: Layout, pointing: Pointing): void {
  const latest = useRef({ view, layout, pointing });
  latest.current = { view, layout, pointing };
  useEffect(() => {
    const target = element.current;
    if (target === null) return;
    const { endMs } = run.data;
    const stop = new AbortController();
    const { signal } = stop;
    const positionOf = (event: MouseEvent) => {
      const box = target.getBoundingClientRect();
      return { x: event.clientX - box.left, y: event.clientY - box.top };
    };
    let drag: { x: number; view: View; moved: boolean; shift: boolean } | undefined;

    target.addEventListener('wheel', wheelHandler(target, latest, positionOf, endMs, signal), { passive: false, signal });
    target.addEventListener(
      'pointerdown',
      (event) => {
        if (event.button !== 0) return;
        drag = { x: positionOf(event).x, view: latest.current.view, moved: false, shift: event.shiftKey };
        target.setPointerCapture(event.pointerId);
      },
      { signal },
    );
    target.addEventListener(
      'pointermove',
      (event) => {
        const { x, y } = positionOf(event);
        const { layout: now, pointing: handlers } = latest.current;
        if (drag !== undefined && (drag.moved || Math.abs(x - drag.x) >= DRAG_MIN)) {
          drag.moved = true;
          const perPixel = (drag.view.toMs - drag.view.fromMs) / now.plotWidth;
          if (drag.shift) handlers.setView(panBy(drag.view, (drag.x - x) * perPixel, endMs));
          else handlers.onDrag({ fromX: Math.min(drag.x, x), toX: Math.max(drag.x, x) });
        }
        handlers.onMove(x, y);
      },
      { signal },
    );
    target.addEventListener(
      'pointerup',
      (event) => {
        const { x, y } = positionOf(event);
        const { layout: now, pointing: handlers } = latest.current;
        const released = drag;
        drag = undefined;
        handlers.onDrag(undefined);
        if (released === undefined) return;
        if (!released.moved) handlers.onClick(x, y);
        else if (!released.shift) {
          const [from, to] = [Math.min(released.x, x), Math.max(released.x, x)].map((at) => msOf({ view: released.view, layout: now }, at));
          handlers.setView(clamp(Math.max(0, from ?? 0), Math.min(endMs, to ?? endMs), endMs));
        }
      },
      { signal },
    );
    target.addEventListener(
      'pointercancel',
      () => {
        drag = undefined;
        latest.current.pointing.onDrag(undefined);
      },
      { signal },
    );
    target.addEventListener('pointerleave', () => latest.current.pointing.onLeave(), { signal });
    target.addEventListener('dblclick', () => latest.current.pointing.setView({ fromMs: 0, toMs: endMs }), { signal });
    return () => stop.abort();
  }, [element, run]);
}

/**
 * The page scrolls instead if the wheel gesture began outside the plot, or if the whole run is already in view and cannot be zoomed out.
 */
function wheelHandler(
  target: HTMLElement,
  latest: { readonly current: { readonly view: View; readonly layout: Layout; readonly pointing: Pointing } },
  positionOf: (event: MouseEvent) => { readonly x: number },
  endMs: number,
  signal: AbortSignal,
): (event: WheelEvent) => void {
  let lastAt = Number.NEGATIVE_INFINITY;
  let scrolling = false;
  window.addEventListener(
    'wheel',
    (event) => {
      const continued = event.timeStamp - lastAt < GESTURE_GAP_MS;
      lastAt = event.timeStamp;
      if (!continued) scrolling = !target.contains(event.target as Element);
    },
    { capture: true, passive: true, signal },
  );
  return (event) => {
    const { view, layout, pointing } = latest.current;
    if (scrolling || (event.deltaY > 0 && isWhole(view, endMs))) return;
    event.preventDefault();
    const at = msOf({ view, layout }, positionOf(event).x);
    if (Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
      pointing.setView(panBy(view, (event.deltaX / layout.plotWidth) * (view.toMs - view.fromMs), endMs));
    } else {
      const pixels = Math.min(WHEEL_PIXELS_MAX, Math.max(-WHEEL_PIXELS_MAX, event.deltaMode === 1 ? event.deltaY * 30 : event.deltaY));
      pointing.setView(zoomAt(view, Math.min(Math.max(at, view.fromMs), view.toMs), Math.exp(pixels * ZOOM_PER_PIXEL), endMs));
    }
  };
}
