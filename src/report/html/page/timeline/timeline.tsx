import type { RefObject, VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { RoleChange } from '../../../data/index.ts';
import { hasRoles, type Run } from '../../../story/run.ts';
import { formatCount, formatSeconds, plural, readable } from '../../../words/index.ts';
import type { Filter } from '../filter.ts';
import { cachedFindingKinds, findingAfter, labelOfFinding } from '../finding/kinds.ts';
import { useWidth } from '../parts/use-width.ts';
import { Card } from './card.tsx';
import { draw, flagTimes } from './draw.ts';
import { hitAt, usePointer } from './hit.ts';
import type { Hit } from './layout.ts';
import { isWhole, type Layout, layoutFor, readTheme, type View, wholeRun, xOf } from './layout.ts';
import { MomentPanel } from './moment-panel.tsx';

const WIDTH_MIN = 240;
const CARD_WIDTH = 320;

interface TimelineProps {
  readonly run: Run;
  readonly view: View;
  readonly setView: (view: View) => void;
  readonly pinned: Hit | undefined;
  readonly setPinned: (hit: Hit | undefined) => void;
  readonly momentMs: number | undefined;
  readonly selectMoment: (atMs: number | undefined) => void;
  readonly stepMoment: (direction: 1 | -1) => void;
  /** Index of the current finding; -1 for none. */
  readonly current: number;
  readonly show: (finding: number) => void;
  readonly filter: Filter | undefined;
  readonly filterText: string;
  readonly setFilterText: (text: string) => void;
  readonly filterInput: RefObject<HTMLInputElement | null>;
  readonly element: RefObject<HTMLElement | null>;
}

/** The whole run on one time axis. */
export function Timeline(props: TimelineProps): VNode {
  const { run, view, setView, pinned, setPinned, momentMs, selectMoment, current, show, filter, element } = props;
  const plot = useRef<HTMLDivElement | null>(null);
  const canvas = useRef<HTMLCanvasElement | null>(null);
  const width = Math.max(WIDTH_MIN, useWidth(plot));
  const layout = useMemo(() => layoutFor(run, width), [run, width]);
  const findingTimes = useMemo(() => flagTimes(run, current), [run, current]);
  const [hover, setHover] = useState<{ readonly hit: Hit; readonly x: number; readonly y: number } | undefined>(undefined);
  const [dragged, setDragged] = useState<{ readonly fromX: number; readonly toX: number } | undefined>(undefined);

  useDrawing(canvas, run, view, layout, pinned, filter, current);
  usePointer(plot, run, view, layout, {
    setView,
    onDrag: setDragged,
    onLeave: () => setHover(undefined),
    onMove: (x, y) => {
      const hit = hitAt({ run, view, layout, filter }, x, y, findingTimes);
      setHover(hit === undefined ? undefined : { hit, x, y });
    },
    onClick: (x, y) => {
      const hit = hitAt({ run, view, layout, filter }, x, y, findingTimes);
      if (hit?.kind === 'finding') return show(hit.finding);
      setPinned(hit?.kind === 'time' ? undefined : hit);
      selectMoment(hit?.atMs);
    },
  });

  const { endMs } = run.data;
  const { lag, text } = summarizeTimeline(run);
  return (
    <section ref={element} aria-labelledby="run" class="timeline">
      <div class="heading">
        <h2 id="run">The run, one time axis</h2>
        <FilterBox
          filter={filter}
          text={props.filterText}
          setText={props.setFilterText}
          total={run.data.operations.count}
          input={props.filterInput}
        />
        {run.findings.length === 0 ? null : <Steps run={run} current={current} show={show} />}
        <span class="window">
          {formatSeconds(view.fromMs, 3)} to {formatSeconds(view.toMs, 3)} of {formatSeconds(endMs, 3)}
        </span>
        <button type="button" disabled={isWhole(view, endMs)} onClick={() => setView(wholeRun(endMs))}>
          show all <kbd>0</kbd>
        </button>
      </div>
      <div class="panel">
        <div
          class="plot"
          ref={plot}
          style={{ height: `${layout.height}px` }}
          // biome-ignore lint/a11y/noNoninteractiveTabindex: the plot takes keys (move, zoom), so it must be reachable by Tab.
          tabIndex={0}
          role="application"
          aria-label={text}
          aria-describedby="run-keys"
        >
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
        {momentMs === undefined ? null : (
          <MomentPanel run={run} atMs={momentMs} current={current} select={selectMoment} step={props.stepMoment} />
        )}
        {pinned === undefined ? null : <Card run={run} hit={pinned} onClose={() => setPinned(undefined)} />}
        <Legend run={run} lag={lag} />
      </div>
      <p class="keys" id="run-keys">
        wheel or drag to zoom, shift-drag moves, <kbd>W</kbd> <kbd>A</kbd> <kbd>S</kbd> <kbd>D</kbd> zoom and move, <kbd>0</kbd> shows all,{' '}
        <kbd>.</kbd> <kbd>,</kbd> next and previous finding, click selects a moment, <kbd>E</kbd> <kbd>Q</kbd> next and previous moment,{' '}
        <kbd>Esc</kbd> clears, <kbd>/</kbd> filters, <kbd>?</kbd> lists all keys
      </p>
    </section>
  );
}

/** Buttons for the previous and the next kind of finding, for use without a keyboard. */
function Steps({ run, current, show }: Pick<TimelineProps, 'run' | 'current' | 'show'>): VNode {
  const { length: count } = cachedFindingKinds(run);
  const step = (direction: 1 | -1): void => show(findingAfter(run, current, direction) ?? 0);
  return (
    <span class="steps">
      <button type="button" onClick={() => step(-1)} aria-label="Previous finding">
        ‹
      </button>
      {current < 0 ? plural(count, 'finding') : `finding ${labelOfFinding(run, current)} of ${count}`}
      <button type="button" onClick={() => step(1)} aria-label="Next finding">
        ›
      </button>
    </span>
  );
}

function summarizeTimeline({ data, laneCount, findings }: Run): { readonly lag: boolean; readonly text: string } {
  const text = `Timeline of ${plural(data.operations.count, 'operation')} of ${plural(laneCount, 'client')}, ${plural(data.faults.length, 'fault')}, ${plural(data.nodes.length, 'node')} and ${plural(findings.length, 'finding')}; the tables of this page have the same data`;
  return { lag: data.lags.length > 0, text };
}

function cardPlace(x: number, y: number, layout: Layout): { left: string; top: string } {
  const left = x + 16 + CARD_WIDTH > layout.width ? Math.max(0, x - CARD_WIDTH - 12) : x + 16;
  return { left: `${left}px`, top: `${y + 14}px` };
}

/** Redraws after a change, at most once per frame, and when the system switches between light and dark. */
function useDrawing(
  canvas: RefObject<HTMLCanvasElement | null>,
  run: Run,
  view: View,
  layout: Layout,
  pinned: Hit | undefined,
  filter: Filter | undefined,
  current: number,
): void {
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
      draw({ context, ratio, run, view, layout, theme: readTheme(), pinned }, filter, current);
      performance.mark('faultline-drawn');
    });
    return () => cancelAnimationFrame(frame);
  }, [canvas, run, view, layout, pinned, filter, current, scheme]);
}

/** The filter is applied after a pause in typing, because it searches up to a million operations. */
const APPLY_AFTER_MS = 150;

interface FilterBoxProps {
  readonly filter: Filter | undefined;
  readonly text: string;
  readonly setText: (text: string) => void;
  readonly total: number;
  readonly input: RefObject<HTMLInputElement | null>;
}

function FilterBox({ filter, text, setText, total, input }: FilterBoxProps): VNode {
  const [typed, setTyped] = useState(text);
  const applied = useRef(text);
  useEffect(() => {
    // `text` changes after the filter was applied. By then the user may have typed more, which must not be overwritten.
    if (text !== applied.current) setTyped(text);
    applied.current = text;
  }, [text]);
  useEffect(() => {
    if (typed === text) return;
    const timer = setTimeout(() => {
      applied.current = typed;
      setText(typed);
    }, APPLY_AFTER_MS);
    return () => clearTimeout(timer);
  }, [typed, text, setText]);
  return (
    <span class="filter">
      <input
        ref={input}
        type="search"
        value={typed}
        placeholder="filter: s:fail f:read n:n3 k:7"
        aria-label="Filter the operations"
        aria-describedby="filter-found"
        spellcheck={false}
        onInput={(event) => setTyped(event.currentTarget.value)}
        onKeyDown={(event) => event.key === 'Escape' && event.currentTarget.blur()}
      />
      <span id="filter-found" class="dim" aria-live="polite">
        {filter === undefined ? '' : `${formatCount(filter.count)} of ${formatCount(total)}`}
        {filter === undefined || filter.unknown.length === 0 ? '' : `, not understood: ${filter.unknown.join(' ')}`}
      </span>
    </span>
  );
}

/** Number of items at the start of the list that are outcomes of operations. */
const OUTCOMES = 4;

const items: readonly (readonly [string, string])[] = [
  ['ok', 'ok'],
  ['no', 'rejected'],
  ['fail', 'failed for certain'],
  ['info', 'unknown'],
  ['down', 'down'],
  ['paused', 'paused'],
  ['band', 'fault active'],
];

/** The roles that nodes reported, or `up` if they report none. */
function nodeItems(run: Run): readonly (readonly [string, string])[] {
  if (!hasRoles(run)) return [['up', 'up']];
  const changes = run.data.nodes.flatMap(({ roles }) => roles);
  const ordinary = run.ordinaryRole;
  const named = (name: string, isIncluded: (change: RoleChange) => boolean): (readonly [string, string])[] => {
    const roles = [...new Set(changes.filter(isIncluded).map(({ role }) => readable(role)))];
    return roles.length === 0 ? [] : [[name, roles.join(', ')]];
  };
  return [
    ...named('leader', ({ leads }) => leads === true),
    ...named('other-role', ({ leads, role }) => leads !== true && role !== ordinary),
    ...named('follower', ({ leads, role }) => leads !== true && role === ordinary),
  ];
}

function messageItems(run: Run): readonly (readonly [string, string])[] {
  const byRole = [
    ['message', 'message from a leader'],
    ['answer', 'from another node'],
  ] as const;
  return [...(hasRoles(run) ? byRole : ([['message', 'message']] as const)), ['lost', '✕ lost'], ['risk', 'may be lost']];
}

/** The meaning of the colours on the time axis. */
function Legend({ run, lag }: { readonly run: Run; readonly lag: boolean }): VNode {
  const shown = [...items.slice(0, OUTCOMES), ...nodeItems(run), ...items.slice(OUTCOMES)];
  if (run.data.verdict.faults.some(({ restarts = [] }) => restarts.length > 0)) shown.push(['restart', 'graceful restart']);
  return (
    <ul class="legend" aria-label="Colours">
      {shown.map(([name, text]) => (
        <li key={name}>
          <i class={`swatch ${name}`} />
          {text}
        </li>
      ))}
      {(run.data.messages.count > 0 ? messageItems(run) : []).map(([name, text]) => (
        <li key={name}>
          <i class={`stroke ${name}`} />
          {text}
        </li>
      ))}
      {lag ? (
        <li>
          <i class="swatch lag" />
          Faultline stalled
        </li>
      ) : null}
    </ul>
  );
}
