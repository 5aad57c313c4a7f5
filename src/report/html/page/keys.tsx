import type { RefObject, VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { firstIndex } from '../../../core/index.ts';
import type { Run } from '../../story/run.ts';
import { type Filter, filterHelp } from './filter.ts';
import { findingAfter } from './finding/kinds.ts';
import type { Hit } from './timeline/layout.ts';
import { panBy, type View, wholeRun, zoomAt } from './timeline/layout.ts';

const typing: readonly string[] = ['INPUT', 'TEXTAREA', 'SELECT'];
const ZOOM = 1.5;
const STEP_SHARE = 1 / 5;

/** Descriptions of the keys for the help. */
const keyHelp: readonly (readonly [readonly string[], string])[] = [
  [['W', 'S'], 'zoom in and out (or turn the wheel, or drag over a part)'],
  [['A', 'D'], 'move left and right (or shift-drag; the arrow keys too)'],
  [['0'], 'show the whole run (or double-click)'],
  [['.', ','], 'next and previous finding'],
  [['E', 'Q'], 'select the next or previous moment at which a role or a fault changed (or click any moment)'],
  [[']', '['], 'pin the next or previous operation'],
  [['/'], 'filter the operations'],
  [['Esc'], 'unpin, and close the moment'],
  [['?'], 'this list'],
];

interface KeyContext {
  readonly run: Run;
  readonly view: View;
  readonly current: number;
  readonly pinned: Hit | undefined;
  readonly filter: Filter | undefined;
  readonly setView: (view: View) => void;
  readonly setPinned: (hit: Hit | undefined) => void;
  readonly selectMoment: (atMs: number | undefined) => void;
  readonly stepMoment: (direction: 1 | -1) => void;
  readonly show: (finding: number) => void;
  readonly filterInput: RefObject<HTMLInputElement | null>;
  readonly toggleHelp: () => void;
}

export function pageKeys(context: KeyContext): Readonly<Record<string, () => void>> {
  const { run, view, current, setView, setPinned, selectMoment, stepMoment, show, filterInput, toggleHelp } = context;
  const { endMs } = run.data;
  const stepFinding = (direction: 1 | -1): void => {
    const next = findingAfter(run, current, direction);
    if (next !== undefined) show(next);
  };
  const middle = (view.fromMs + view.toMs) / 2;
  const step = (view.toMs - view.fromMs) * STEP_SHARE;
  const left = () => setView(panBy(view, -step, endMs));
  const right = () => setView(panBy(view, step, endMs));
  return {
    w: () => setView(zoomAt(view, middle, 1 / ZOOM, endMs)),
    s: () => setView(zoomAt(view, middle, ZOOM, endMs)),
    a: left,
    d: right,
    ArrowLeft: left,
    ArrowRight: right,
    '0': () => setView(wholeRun(endMs)),
    '.': () => stepFinding(1),
    ',': () => stepFinding(-1),
    e: () => stepMoment(1),
    q: () => stepMoment(-1),
    ']': () => pinNext(context, 1),
    '[': () => pinNext(context, -1),
    '/': () => filterInput.current?.focus(),
    '?': toggleHelp,
    Escape: () => {
      setPinned(undefined);
      selectMoment(undefined);
    },
  };
}

/** Pins the next or previous operation, starting from the pinned one or from the left edge of the view. The view follows if necessary. */
function pinNext({ run, view, pinned, filter, setPinned, selectMoment }: KeyContext, direction: 1 | -1): void {
  const { count } = run.data.operations;
  const first = firstIndex(count, (row) => run.startMs(row) >= view.fromMs) - (direction === 1 ? 1 : 0);
  let row = (pinned?.kind === 'operation' ? pinned.row : first) + direction;
  while (row >= 0 && row < count && filter !== undefined && filter.rows[row] !== 1) row += direction;
  if (row < 0 || row >= count) return;
  const startMs = run.startMs(row);
  setPinned({ kind: 'operation', row, atMs: startMs });
  selectMoment(startMs);
}

/** Keys for the whole page, except while the user types or a dialog is open. */
export function useKeys(keys: Readonly<Record<string, () => void>>): void {
  const latest = useRef(keys);
  latest.current = keys;
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const target = event.target instanceof Element ? event.target : null;
      if (event.ctrlKey || event.metaKey || event.altKey || typing.includes(target?.tagName ?? '') || target?.closest('dialog') != null)
        return;
      const key = event.key.length === 1 ? event.key.toLowerCase() : event.key;
      // Arrow keys scroll the page unless the plot has the focus.
      if (key.startsWith('Arrow') && target?.closest('.plot') == null) return;
      const action = Object.hasOwn(latest.current, key) ? latest.current[key] : undefined;
      if (action === undefined) return;
      action();
      event.preventDefault();
    };
    window.addEventListener('keydown', onKey);
    return () => window.removeEventListener('keydown', onKey);
  }, []);
}

/** The help: the page's keys and the terms of the filter. */
export function Help({ isOpen, close }: { readonly isOpen: boolean; readonly close: () => void }): VNode {
  const dialog = useRef<HTMLDialogElement | null>(null);
  useEffect(() => {
    const element = dialog.current;
    if (element === null || element.open === isOpen) return;
    if (isOpen) element.showModal();
    else element.close();
  }, [isOpen]);
  return (
    <dialog
      ref={dialog}
      class="help"
      aria-labelledby="help-title"
      onClose={close}
      onClick={(event) => event.target === dialog.current && close()}
      onKeyDown={(event) => event.key === '?' && close()}
    >
      <div class="heading">
        <h2 id="help-title">Keys and filter</h2>
        <button type="button" class="close" onClick={close} aria-label="Close">
          ×
        </button>
      </div>
      <dl>
        {keyHelp.map(([keys, what]) => (
          <div key={what}>
            <dt>
              {keys.map((key) => (
                <kbd key={key}>{key}</kbd>
              ))}
            </dt>
            <dd>{what}</dd>
          </div>
        ))}
      </dl>
      <h4>The filter shows operations that match a term of each kind; terms of the same kind are alternatives</h4>
      <dl>
        {filterHelp.map(([term, what]) => (
          <div key={term}>
            <dt>
              <code>{term}</code>
            </dt>
            <dd>{what}</dd>
          </div>
        ))}
      </dl>
    </dialog>
  );
}
