import type { VNode } from 'preact';
import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import type { CampaignPage } from '../../../campaign/page-data.ts';
import { plural, readable } from '../../../words/index.ts';
import { Goals } from '../parts/goals.tsx';
import { Runs } from './runs.tsx';
import { Scenarios } from './scenarios.tsx';
import { Controls, Coverage, Gate, Grids, Groups, Outcome } from './sections.tsx';
import { type RunSelection, readSelection, writeSelection } from './selection.ts';

/** The page of a campaign: its outcome, its scenarios or runs, the findings and their frequency, and the limits with their measured values. */
export function App({ page }: { readonly page: CampaignPage }): VNode {
  const [selection, setSelection] = useState(() => readSelection(window.location.hash, page.groups.length));
  const table = useRef<HTMLElement | null>(null);
  const search = useRef<HTMLInputElement | null>(null);

  useEffect(() => {
    const hash = writeSelection(selection);
    if (hash !== window.location.hash)
      history.replaceState(null, '', hash === '' ? window.location.pathname + window.location.search : hash);
  }, [selection]);
  useEffect(() => {
    const follow = () => setSelection(readSelection(window.location.hash, page.groups.length));
    window.addEventListener('hashchange', follow);
    return () => window.removeEventListener('hashchange', follow);
  }, [page]);
  useEffect(() => {
    const press = (event: KeyboardEvent) => {
      const isTyping = event.target instanceof HTMLInputElement;
      if (event.key === '/' && !isTyping && !event.ctrlKey && !event.metaKey && !event.altKey) {
        event.preventDefault();
        search.current?.focus();
        search.current?.select();
      }
      if (event.key === 'Escape' && event.target === search.current) search.current?.blur();
    };
    window.addEventListener('keydown', press);
    return () => window.removeEventListener('keydown', press);
  }, []);

  /** Filters the table of runs, scrolls to it and moves the keyboard focus there. */
  const selectRuns = useCallback((what: Partial<RunSelection>) => {
    setSelection((now) => ({ text: '', sort: now.sort, down: now.down, ...what }));
    table.current?.scrollIntoView({ block: 'start' });
    table.current?.focus({ preventScroll: true });
  }, []);

  const hasScenarios = page.scenarios.length > 0;
  const runs = <Runs page={page} selection={selection} setSelection={setSelection} element={table} search={search} />;
  return (
    <>
      <header>
        <b>faultline</b>
        <span>
          {readable(page.suite)} / {plural(page.runCount, 'run')}
          {page.part === undefined ? '' : ` / with ${readable(page.part)}`}
          {page.shard === undefined ? '' : ` / shard ${readable(page.shard)}`}
        </span>
        <span class="right">{readable(page.startedAt.replace('T', ' ').replace(/\.\d+Z$/, ' UTC'))}</span>
      </header>
      <main>
        <Outcome page={page} selectRuns={selectRuns} />
        {page.isLimit ? <Gate gate={page.gate} /> : null}
        {hasScenarios ? <Scenarios rows={page.scenarios} /> : runs}
        <Groups page={page} selectRuns={selectRuns} />
        {page.isLimit ? null : <Gate gate={page.gate} />}
        <Controls controls={page.controls} />
        <Grids grids={page.grids} selectRuns={selectRuns} />
        {hasScenarios ? runs : null}
        <Goals goals={page.goals} />
        <Coverage page={page} />
      </main>
    </>
  );
}
