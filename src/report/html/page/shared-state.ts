import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { defined, roundMs } from '../../../core/index.ts';
import type { Run } from '../../story/run.ts';
import { focusOf } from './finding/focus.ts';
import { findingLabelled, labelOfFinding } from './finding/kinds.ts';
import type { Hit } from './timeline/layout.ts';
import { isWhole, type View, wholeRun } from './timeline/layout.ts';

/** Browsers limit how often the address may change. */
const WRITE_AFTER_MS = 300;

interface PageState {
  readonly view?: View;
  readonly pinned?: Hit | undefined;
  readonly momentMs?: number | undefined;
  readonly finding?: number;
  readonly filter?: string;
}

/** The state requested by the address. Without one the page shows the first finding, or else the whole run. */
export function initialState(run: Run): PageState {
  const shared = readHash(window.location.hash, run.data.endMs);
  const hasSharedState = Object.keys(shared).length > 0;
  return stateOf(run, hasSharedState ? shared : { finding: '1' });
}

interface Setters {
  readonly setView: (view: View) => void;
  readonly setPinned: (hit: Hit | undefined) => void;
  readonly setMomentMs: (atMs: number | undefined) => void;
  readonly setCurrent: (finding: number) => void;
  readonly setFilterText: (text: string) => void;
}

/** Writes the page's state to the address, and updates the page when someone edits the address. */
export function useSharedState(
  { run, view, pinned, momentMs, finding, filter }: Required<PageState> & { readonly run: Run },
  setters: Setters,
): void {
  const latest = useRef(setters);
  latest.current = setters;
  const written = useRef(window.location.hash);
  useEffect(() => {
    const hash = writeHash({
      ...(isWhole(view, run.data.endMs) ? {} : { view }),
      ...(pinned?.kind === 'operation' ? { pinned: run.data.operations.invokeIndex[pinned.row] ?? 0 } : {}),
      ...(filter === '' ? {} : { filter }),
      ...defined({ momentMs }),
      ...(finding < 0 ? {} : { finding: labelOfFinding(run, finding) }),
    });
    const timer = setTimeout(() => {
      written.current = hash;
      try {
        window.history.replaceState(null, '', hash === '' ? window.location.pathname + window.location.search : hash);
      } catch {
        // In a sandbox the page may not be allowed to change its address; everything else still works.
      }
    }, WRITE_AFTER_MS);
    return () => clearTimeout(timer);
  }, [run, view, pinned, momentMs, finding, filter]);
  // A plain effect runs after the page is drawn, and would miss a change in between.
  useLayoutEffect(() => {
    const onChange = () => {
      if (window.location.hash === written.current) return;
      const requested = stateOf(run, readHash(window.location.hash, run.data.endMs));
      latest.current.setView(requested.view ?? wholeRun(run.data.endMs));
      latest.current.setPinned(requested.pinned);
      latest.current.setMomentMs(requested.momentMs);
      latest.current.setCurrent(requested.finding ?? -1);
      latest.current.setFilterText(requested.filter ?? '');
    };
    window.addEventListener('hashchange', onChange);
    return () => window.removeEventListener('hashchange', onChange);
  }, [run]);
}

/** A finding brings its own view, operation and moment, unless the address has others. */
function stateOf(run: Run, { view, pinned, momentMs, filter, finding: label }: Shared): PageState {
  const finding = label === undefined ? undefined : findingLabelled(run, label);
  const row = pinned === undefined ? undefined : run.rowOfEvent(pinned);
  return {
    ...(finding === undefined ? {} : focusOf(run, finding)),
    ...defined({ view, momentMs, filter, finding }),
    ...(row === undefined ? {} : { pinned: { kind: 'operation', row, atMs: run.startMs(row) } }),
  };
}

/** The state in the page's address, so that it can be shared: the view, the pinned operation, the moment, the filter and the finding. */
interface Shared {
  readonly view?: View;
  readonly pinned?: number;
  readonly momentMs?: number;
  readonly filter?: string;
  /** Its label. */
  readonly finding?: string;
}

/** `#t=1200.5,1800&op=612&at=1500&filter=s:fail&finding=2`: times are milliseconds of the run, and `op` is an event of the history. */
export function readHash(hash: string, endMs: number): Shared {
  const fields = new URLSearchParams(hash.replace(/^#/, ''));
  const [from, to] = (fields.get('t') ?? '').split(',').map(Number);
  const view =
    from !== undefined && to !== undefined && from >= 0 && to > from && to <= endMs + 1
      ? { fromMs: from, toMs: Math.min(to, endMs) }
      : undefined;
  const pinned = parseIntegerParameter(fields.get('op'));
  const momentMs = Number.parseFloat(fields.get('at') ?? '');
  const finding = fields.get('finding') ?? '';
  const filter = fields.get('filter') ?? '';
  return {
    ...(view === undefined ? {} : { view }),
    ...(pinned === undefined ? {} : { pinned }),
    ...(filter === '' ? {} : { filter }),
    ...(momentMs >= 0 && momentMs <= endMs + 1 ? { momentMs } : {}),
    ...(/^[1-9]\d*(?:\.[1-9]\d*)?$/.test(finding) ? { finding } : {}),
  };
}

export function writeHash({ view, pinned, momentMs, filter, finding }: Shared): string {
  const parts = [
    ...(view === undefined ? [] : [`t=${roundMs(view.fromMs)},${roundMs(view.toMs)}`]),
    ...(pinned === undefined ? [] : [`op=${pinned}`]),
    ...(momentMs === undefined ? [] : [`at=${roundMs(momentMs)}`]),
    ...(filter === undefined || filter === '' ? [] : [`filter=${encodeURIComponent(filter)}`]),
    ...(finding === undefined ? [] : [`finding=${finding}`]),
  ];
  return parts.length === 0 ? '' : `#${parts.join('&')}`;
}

function parseIntegerParameter(text: string | null): number | undefined {
  return text !== null && /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}
