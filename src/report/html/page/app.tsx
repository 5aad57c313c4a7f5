import type { VNode } from 'preact';
import { useCallback, useMemo, useRef, useState } from 'preact/hooks';
import type { Finding } from '../../../core/index.ts';
import type { Run } from '../../story/run.ts';
import { type Anchor, anchorOf, linesOf, storyOf } from '../../story/story.ts';
import { formatSeconds } from '../../words/index.ts';
import { filterOf } from './filter.ts';
import { Findings } from './finding/findings.tsx';
import { Help, pageKeys, useKeys } from './keys.tsx';
import { Coverage, Faults } from './parts/faults.tsx';
import { Goals } from './parts/goals.tsx';
import { Lanes } from './parts/lanes.tsx';
import { Navigation } from './parts/navigation.tsx';
import { Scenarios } from './parts/scenarios.tsx';
import { Checkers, Header, LogTails, Outcome, Performance, WhatWasRun } from './parts/sections.tsx';
import { initialState, useSharedState } from './shared-state.ts';
import type { Hit } from './timeline/layout.ts';
import { centerOn, type View, wholeRun } from './timeline/layout.ts';
import { Timeline } from './timeline/timeline.tsx';

/** Minimum length of the view around a finding. */
const FINDING_WINDOW_MS = 600;

/** Share of a story's length that is free on either side of it. */
const STORY_ROOM = 0.15;

/** Holds the page's state: the view, the filter, the pinned item and the current finding. */
export function App({ run }: { readonly run: Run }): VNode {
  const { endMs } = run.data;
  const start = useMemo(() => initialState(run, (finding) => findingView(run, finding)), [run]);
  const [view, setView] = useState<View>(start.view ?? wholeRun(endMs));
  const [pinned, setPinned] = useState<Hit | undefined>(start.pinned);
  const [current, setCurrent] = useState(start.finding ?? -1);
  const [filterText, setFilterText] = useState(start.filter ?? '');
  const [isHelpOpen, setHelpOpen] = useState(false);
  const timeline = useRef<HTMLElement | null>(null);
  const filterInput = useRef<HTMLInputElement | null>(null);
  const filter = useMemo(() => filterOf(run, filterText), [run, filterText]);

  const show = useCallback(
    (finding: number, row?: number) => {
      setCurrent(finding);
      const shown = findingView(run, finding);
      if (shown.view === undefined) return;
      setView(shown.view);
      setPinned(row === undefined ? shown.pinned : { kind: 'operation', row, atMs: run.startMs(row) });
      timeline.current?.scrollIntoView({ block: 'nearest' });
    },
    [run],
  );
  useSharedState({ run, view, pinned, finding: current, filter: filterText }, { setView, setPinned, setCurrent, setFilterText });
  useKeys(
    pageKeys({ run, view, current, pinned, filter, setView, setPinned, show, filterInput, toggleHelp: () => setHelpOpen((open) => !open) }),
  );

  // Parts that do not depend on the view are rendered once: at every step of a zoom a long run's tables would cost more than its timeline.
  const before = useMemo(
    () => (
      <>
        <Outcome run={run} />
        <Findings run={run} from={0} to={1} current={current} show={show} />
      </>
    ),
    [run, current, show],
  );
  const after = useMemo(
    () => (
      <>
        <Findings run={run} from={1} to={run.findings.length} current={current} show={show} />
        <Scenarios run={run} setView={setView} timeline={timeline} />
        <Goals goals={run.data.verdict.goals} extent={run.data.extent} />
        <Faults run={run} setView={setView} timeline={timeline} />
        <Coverage run={run} />
        <div class="two">
          <Checkers run={run} />
          <WhatWasRun run={run} />
        </div>
        <Performance run={run} />
        <LogTails run={run} />
      </>
    ),
    [run, current, show],
  );

  return (
    <>
      <Header run={run} openHelp={() => setHelpOpen(true)} />
      <Navigation run={run} />
      <main>
        {before}
        <Timeline
          run={run}
          view={view}
          setView={setView}
          pinned={pinned}
          setPinned={setPinned}
          current={current}
          show={show}
          filter={filter}
          filterText={filterText}
          setFilterText={setFilterText}
          filterInput={filterInput}
          element={timeline}
        />
        <Lanes run={run} view={view} />
        {after}
      </main>
      <Help isOpen={isHelpOpen} close={() => setHelpOpen(false)} />
      <p class="spoken" aria-live="polite">
        {current < 0 ? '' : `Finding ${current + 1} of ${run.findings.length}: ${run.findings[current]?.title ?? ''}`}
        {`. Showing ${formatSeconds(view.fromMs, 3)} to ${formatSeconds(view.toMs, 3)}`}
      </p>
    </>
  );
}

/** The view of a finding, with its operation pinned. */
function findingView(run: Run, finding: number): { readonly view?: View; readonly pinned?: Hit } {
  const found = run.findings[finding];
  const anchor = found === undefined ? undefined : anchorOf(run, found.finding);
  if (found === undefined || anchor === undefined) return {};
  const view = storyView(run, found.finding, anchor);
  return anchor.row === undefined ? { view } : { view, pinned: { kind: 'operation', row: anchor.row, atMs: anchor.atMs } };
}

/** All that explains the finding, with some room around it: the story's operations, the trace events, and the faults that caused it. */
function storyView(run: Run, finding: Finding, { atMs, spanMs }: Anchor): View {
  const { parts } = storyOf(run, finding) ?? {};
  const rows = [...(parts?.keys() ?? [])];
  const lines = linesOf(run, finding);
  const faults = run.data.faults.filter(({ id }) => finding.cause?.faults.includes(id) === true);
  const moments = [
    ...[atMs - spanMs / 2, atMs + spanMs / 2],
    ...rows.flatMap((row) => [run.startMs(row), run.endMs(row)]),
    ...lines.map((line) => line.atMs),
    ...faults.flatMap(({ span }) => span?.fromMs ?? []),
  ];
  const [fromMs, toMs] = [Math.min(...moments), Math.max(...moments)];
  const roomMs = Math.max((toMs - fromMs) * STORY_ROOM, FINDING_WINDOW_MS / 4);
  return centerOn((fromMs + toMs) / 2, Math.max(toMs - fromMs + 2 * roomMs, FINDING_WINDOW_MS), run.data.endMs);
}
