import type { RefObject, VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Run } from '../../../story/run.ts';
import { formatSeconds } from '../../../words/index.ts';
import type { Filter } from '../filter.ts';
import { useWidth } from '../parts/use-width.ts';
import { Card } from './card.tsx';
import { flagTimes } from './draw.ts';
import { visibleRows } from './draw-nodes.ts';
import { hitAt, usePointer } from './hit.ts';
import { type Hit, isWhole, type Layout, readTheme, type Stage, type View, wholeRun, xOf } from './layout.ts';

const WIDTH_MIN = 240;
const CARD_WIDTH = 320;

/** What a picture with a time axis shows. */
export interface PlotState {
  readonly run: Run;
  readonly view: View;
  readonly setView: (view: View) => void;
  readonly pinned: Hit | undefined;
  readonly momentMs: number | undefined;
  /** Index of the current finding; -1 for none. */
  readonly current: number;
  readonly filter: Filter | undefined;
}

interface PlotProps extends PlotState {
  readonly layOut: (run: Run, width: number) => Layout;
  readonly draw: (stage: Stage, current: number) => void;
  readonly onClick: (hit: Hit | undefined) => void;
  /** Those of the element around the canvas: its class, and what assistive technology needs. */
  readonly attributes: Readonly<Record<string, string | number>>;
}

/** A canvas with a time axis. The pointer zooms it, and shows a card for the item below it. */
export function Plot(props: PlotProps): VNode {
  const { run, view, setView, momentMs, current, filter, layOut, onClick, attributes } = props;
  const plot = useRef<HTMLDivElement | null>(null);
  const canvas = useRef<HTMLCanvasElement | null>(null);
  const width = Math.max(WIDTH_MIN, useWidth(plot));
  const layout = useMemo(() => layOut(run, width), [layOut, run, width]);
  const findingTimes = useMemo(() => flagTimes(run, current), [run, current]);
  const [hover, setHover] = useState<{ readonly hit: Hit; readonly x: number; readonly y: number } | undefined>(undefined);
  const [dragged, setDragged] = useState<{ readonly fromX: number; readonly toX: number } | undefined>(undefined);

  useDrawing(canvas, layout, props);
  usePointer(plot, run, view, layout, {
    setView,
    onDrag: setDragged,
    onLeave: () => setHover(undefined),
    onMove: (x, y) => {
      const hit = hitAt({ run, view, layout, filter }, x, y, findingTimes);
      setHover(hit === undefined ? undefined : { hit, x, y });
    },
    onClick: (x, y) => onClick(hitAt({ run, view, layout, filter }, x, y, findingTimes)),
  });

  return (
    <div {...attributes} ref={plot} style={{ height: `${layout.height}px` }}>
      <canvas ref={canvas} />
      {momentMs === undefined || momentMs < view.fromMs || momentMs > view.toMs ? null : (
        <div class="cursor selected" style={{ left: `${Math.round(xOf({ view, layout }, momentMs))}px` }} />
      )}
      {hover === undefined ? null : <div class="cursor" style={{ left: `${Math.round(xOf({ view, layout }, hover.hit.atMs))}px` }} />}
      {dragged === undefined ? null : (
        <div class="drag" style={{ left: `${dragged.fromX}px`, width: `${dragged.toX - dragged.fromX}px` }} />
      )}
      {hover === undefined || dragged !== undefined ? null : (
        <div class="hover" style={cardPlace(hover.x, hover.y, layout)}>
          <Card run={run} hit={hover.hit} />
        </div>
      )}
    </div>
  );
}

/** The times in view, and a button that shows the whole run. `shortcut` is the key that does the same. */
export function Window({
  run,
  view,
  setView,
  shortcut,
}: Pick<PlotState, 'run' | 'view' | 'setView'> & { readonly shortcut?: string }): VNode {
  const { endMs } = run.data;
  return (
    <>
      <span class="window">
        {formatSeconds(view.fromMs, 3)} to {formatSeconds(view.toMs, 3)} of {formatSeconds(endMs, 3)}
      </span>
      <button type="button" disabled={isWhole(view, endMs)} onClick={() => setView(wholeRun(endMs))}>
        show all {shortcut === undefined ? null : <kbd>{shortcut}</kbd>}
      </button>
    </>
  );
}

/** A class of the style sheet, and the meaning of that colour or line. */
export type LegendItem = readonly [string, string];

export const outcomeItems: readonly LegendItem[] = [
  ['swatch ok', 'ok'],
  ['swatch no', 'rejected'],
  ['swatch fail', 'failed for certain'],
  ['swatch info', 'unknown'],
];

export function Legend({ items }: { readonly items: readonly LegendItem[] }): VNode {
  return (
    <ul class="legend" aria-label="Colours">
      {items.map(([look, text]) => (
        <li key={look}>
          <i class={look} />
          {text}
        </li>
      ))}
    </ul>
  );
}

function cardPlace(x: number, y: number, layout: Layout): { left: string; top: string } {
  const left = x + 16 + CARD_WIDTH > layout.width ? Math.max(0, x - CARD_WIDTH - 12) : x + 16;
  return { left: `${left}px`, top: `${y + 14}px` };
}

/** Redraws after a change, at most once per frame, and when the system switches between light and dark. */
function useDrawing(canvas: RefObject<HTMLCanvasElement | null>, layout: Layout, props: PlotProps): void {
  const { run, view, pinned, filter, current, draw } = props;
  const [scheme, setScheme] = useState(0);
  useEffect(() => {
    const media = window.matchMedia('(prefers-color-scheme: dark)');
    const onChange = () => setScheme((count) => count + 1);
    media.addEventListener('change', onChange);
    return () => media.removeEventListener('change', onChange);
  }, []);
  useLayoutEffect(() => {
    const frame = requestAnimationFrame(() => {
      const target = canvas.current;
      const context = target?.getContext('2d') ?? null;
      if (target === null || context === null) return;
      const ratio = window.devicePixelRatio || 1;
      const width = Math.round(layout.width * ratio);
      const height = Math.round(layout.height * ratio);
      if (target.width !== width || target.height !== height) {
        target.width = width;
        target.height = height;
        target.style.width = `${layout.width}px`;
        target.style.height = `${layout.height}px`;
      }
      context.setTransform(ratio, 0, 0, ratio, 0, 0);
      context.clearRect(0, 0, layout.width, layout.height);
      context.textBaseline = 'middle';
      draw({ context, ratio, run, view, layout, theme: readTheme(), pinned, rows: visibleRows(run, view, filter) }, current);
      performance.mark('faultline-drawn');
    });
    return () => cancelAnimationFrame(frame);
  }, [canvas, run, view, layout, pinned, filter, current, draw, scheme]);
}
