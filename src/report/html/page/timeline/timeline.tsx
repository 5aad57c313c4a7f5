import type { RefObject, VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { RoleChange } from '../../../data/index.ts';
import { hasRoles, type Run } from '../../../story/run.ts';
import { formatCount, plural, readable } from '../../../words/index.ts';
import type { Filter } from '../filter.ts';
import { cachedFindingKinds, findingAfter, labelOfFinding } from '../finding/kinds.ts';
import { Card } from './card.tsx';
import { drawTimeline } from './draw.ts';
import { type Hit, layoutFor } from './layout.ts';
import { MomentPanel } from './moment-panel.tsx';
import { Legend, type LegendItem, outcomeItems, Plot, type PlotState, Window } from './plot.tsx';

interface TimelineProps extends PlotState {
  readonly setPinned: (hit: Hit | undefined) => void;
  readonly select: (hit: Hit | undefined) => void;
  readonly selectMoment: (atMs: number | undefined) => void;
  readonly stepMoment: (direction: 1 | -1) => void;
  readonly show: (finding: number) => void;
  readonly filterText: string;
  readonly setFilterText: (text: string) => void;
  readonly filterInput: RefObject<HTMLInputElement | null>;
  readonly element: RefObject<HTMLElement | null>;
}

/** The whole run on one time axis. */
export function Timeline(props: TimelineProps): VNode {
  const { run, pinned, setPinned, momentMs, selectMoment, current, show, filter, element } = props;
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
        <Window {...props} shortcut="0" />
      </div>
      <div class="panel">
        <Plot
          {...props}
          layOut={layoutFor}
          draw={drawTimeline}
          onClick={props.select}
          // The plot takes keys (move, zoom), so it must be reachable by Tab.
          attributes={{
            class: 'plot',
            tabIndex: 0,
            role: 'application',
            'aria-label': summarizeTimeline(run),
            'aria-describedby': 'run-keys',
          }}
        />
        {momentMs === undefined ? null : (
          <MomentPanel run={run} atMs={momentMs} current={current} select={selectMoment} step={props.stepMoment} />
        )}
        {pinned === undefined ? null : <Card run={run} hit={pinned} onClose={() => setPinned(undefined)} />}
        <Legend items={legendItems(run)} />
      </div>
      <p class="keys" id="run-keys">
        Drag or turn the wheel to zoom, and click to select a moment. <kbd>?</kbd> lists the keys.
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

function summarizeTimeline({ data, laneCount, findings }: Run): string {
  return `Timeline of ${plural(data.operations.count, 'operation')} of ${plural(laneCount, 'client')}, ${plural(data.faults.length, 'fault')}, ${plural(data.nodes.length, 'node')} and ${plural(findings.length, 'finding')}; the tables of this page have the same data`;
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

/** The meaning of the colours on the time axis. */
function legendItems(run: Run): LegendItem[] {
  const { verdict, messages, lags } = run.data;
  const items = [...outcomeItems, ...nodeItems(run)];
  items.push(['swatch down', 'down'], ['swatch paused', 'paused'], ['swatch band', 'fault active']);
  if (verdict.faults.some(({ restarts = [] }) => restarts.length > 0)) items.push(['swatch restart', 'graceful restart']);
  if (messages.count > 0) {
    if (hasRoles(run)) items.push(['stroke', 'message from a leader'], ['stroke answer', 'from another node']);
    else items.push(['stroke', 'message']);
    items.push(['stroke lost', '✕ lost'], ['stroke risk', 'may be lost']);
  }
  if (lags.length > 0) items.push(['swatch lag', 'Faultline stalled']);
  return items;
}

/** The roles that nodes reported, or `up` if they report none. */
function nodeItems(run: Run): LegendItem[] {
  if (!hasRoles(run)) return [['swatch up', 'up']];
  const changes = run.data.nodes.flatMap(({ roles }) => roles);
  const ordinary = run.ordinaryRole;
  const named = (name: string, isIncluded: (change: RoleChange) => boolean): LegendItem[] => {
    const roles = [...new Set(changes.filter(isIncluded).map(({ role }) => readable(role)))];
    return roles.length === 0 ? [] : [[`swatch ${name}`, roles.join(', ')]];
  };
  return [
    ...named('leader', ({ leads }) => leads === true),
    ...named('other-role', ({ leads, role }) => leads !== true && role !== ordinary),
    ...named('follower', ({ leads, role }) => leads !== true && role === ordinary),
  ];
}
