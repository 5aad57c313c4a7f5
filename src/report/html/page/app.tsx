import type { VNode } from 'preact';
import { useCallback, useMemo, useRef, useState } from 'preact/hooks';
import type { Run } from '../../story/run.ts';
import { formatSeconds } from '../../words/index.ts';
import { filterOf } from './filter.ts';
import { Findings } from './finding/findings.tsx';
import { findingMoments, focusOf } from './finding/focus.ts';
import { cachedFindingKinds, labelOfFinding } from './finding/kinds.ts';
import { Help, pageKeys, useKeys } from './keys.tsx';
import { Coverage, Faults } from './parts/faults.tsx';
import { Goals } from './parts/goals.tsx';
import { Lanes } from './parts/lanes.tsx';
import { Navigation } from './parts/navigation.tsx';
import { Outcome } from './parts/outcome.tsx';
import { Scenarios } from './parts/scenarios.tsx';
import { Checkers, Header, LogTails, Performance, WhatWasRun } from './parts/sections.tsx';
import { initialState, useSharedState } from './shared-state.ts';
import type { Hit } from './timeline/layout.ts';
import { centerOn, type View, wholeRun } from './timeline/layout.ts';
import { Load } from './timeline/load.tsx';
import { momentAfter } from './timeline/moment.ts';
import { Timeline } from './timeline/timeline.tsx';

/** Holds the page's state: the view, the filter, the pinned item, the selected moment and the current finding. */
export function App({ run }: { readonly run: Run }): VNode {
  const { endMs } = run.data;
  const start = useMemo(() => initialState(run), [run]);
  const [view, setView] = useState<View>(start.view ?? wholeRun(endMs));
  const [pinned, setPinned] = useState<Hit | undefined>(start.pinned);
  const [momentMs, setMomentMs] = useState(start.momentMs);
  const [current, setCurrent] = useState(start.finding ?? -1);
  const [filterText, setFilterText] = useState(start.filter ?? '');
  const [isHelpOpen, setHelpOpen] = useState(false);
  const timeline = useRef<HTMLElement | null>(null);
  const filterInput = useRef<HTMLInputElement | null>(null);
  const filter = useMemo(() => filterOf(run, filterText), [run, filterText]);

  const show = useCallback(
    (finding: number, row?: number) => {
      setCurrent(finding);
      const shown = focusOf(run, finding);
      if (shown.view === undefined) return;
      setView(shown.view);
      setPinned(row === undefined ? shown.pinned : { kind: 'operation', row, atMs: run.startMs(row) });
      setMomentMs(row === undefined ? shown.momentMs : run.endMs(row));
      timeline.current?.scrollIntoView({ block: 'nearest' });
    },
    [run],
  );
  const selectMoment = (atMs: number | undefined): void => {
    setMomentMs(atMs);
    if (atMs !== undefined && (atMs < view.fromMs || atMs > view.toMs)) setView(centerOn(atMs, view.toMs - view.fromMs, endMs));
  };
  const select = (hit: Hit | undefined): void => {
    if (hit?.kind === 'finding') return show(hit.finding);
    setPinned(hit?.kind === 'time' ? undefined : hit);
    selectMoment(hit?.atMs);
  };
  const selectOnTimeline = (hit: Hit | undefined): void => {
    select(hit);
    if (hit !== undefined) timeline.current?.scrollIntoView({ block: 'end' });
  };
  const stepMoment = (direction: 1 | -1): void => {
    const namedMs = findingMoments(run, current).map(({ atMs }) => atMs);
    // The moment stays in view while the focus is in the timeline's panel.
    if (document.activeElement?.closest('.moment') == null) timeline.current?.querySelector<HTMLElement>('.plot')?.focus();
    const edgeMs = direction === 1 ? view.fromMs : view.toMs;
    selectMoment(momentAfter(run, namedMs, momentMs ?? edgeMs, direction) ?? momentMs ?? edgeMs);
  };
  useSharedState(
    { run, view, pinned, momentMs, finding: current, filter: filterText },
    { setView, setPinned, setMomentMs, setCurrent, setFilterText },
  );
  useKeys(
    pageKeys({
      run,
      view,
      current,
      pinned,
      filter,
      setView,
      setPinned,
      selectMoment,
      stepMoment,
      show,
      filterInput,
      toggleHelp: () => setHelpOpen((open) => !open),
    }),
  );

  // Parts that do not depend on the view are rendered once: at every step of a zoom a long run's tables would cost more than its timeline.
  const before = useMemo(
    () => (
      <>
        <Outcome run={run} />
        <Scenarios run={run} setView={setView} timeline={timeline} />
      </>
    ),
    [run],
  );
  const findings = useMemo(() => <Findings run={run} current={current} show={show} />, [run, current, show]);
  const after = useMemo(
    () => (
      <>
        <div class="two">
          <Coverage run={run} />
          <WhatWasRun run={run} />
        </div>
        <Checkers run={run} />
        <Goals goals={run.data.verdict.goals} extent={run.data.extent} faults={run.data.verdict.faults} />
        <Faults run={run} setView={setView} timeline={timeline} />
        <Performance run={run} />
        <LogTails run={run} />
      </>
    ),
    [run],
  );

  return (
    <>
      <Header run={run} openHelp={() => setHelpOpen(true)} />
      <Navigation run={run} />
      <main>
        {before}
        {findings}
        <Timeline
          run={run}
          view={view}
          setView={setView}
          pinned={pinned}
          setPinned={setPinned}
          select={select}
          momentMs={momentMs}
          selectMoment={selectMoment}
          stepMoment={stepMoment}
          current={current}
          show={show}
          filter={filter}
          filterText={filterText}
          setFilterText={setFilterText}
          filterInput={filterInput}
          element={timeline}
        />
        <Lanes run={run} view={view} />
        <Load run={run} current={current} filter={filter} select={selectOnTimeline} />
        {after}
      </main>
      <Help isOpen={isHelpOpen} close={() => setHelpOpen(false)} />
      <p class="spoken" aria-live="polite">
        {current < 0
          ? ''
          : `Finding ${labelOfFinding(run, current)} of ${cachedFindingKinds(run).length}: ${run.findings[current]?.title ?? ''}`}
        {`. Showing ${formatSeconds(view.fromMs, 3)} to ${formatSeconds(view.toMs, 3)}`}
      </p>
    </>
  );
}
