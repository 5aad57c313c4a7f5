import type { VNode } from 'preact';
import type { RunRow } from '../../../campaign/page-data.ts';
import type { RunState } from '../../../words/index.ts';

/** `faultline serve` also lists runs that have no verdict. */
type ShownState = RunState | 'running' | 'unfinished';

const labels: Readonly<Record<ShownState, { readonly sign: string; readonly name: string }>> = {
  pass: { sign: '✓', name: 'pass' },
  expected: { sign: '✓', name: 'violation, expected' },
  skipped: { sign: '–', name: 'skipped' },
  violation: { sign: '✗', name: 'violation' },
  inconclusive: { sign: '?', name: 'inconclusive' },
  broken: { sign: '!', name: 'broken' },
  running: { sign: '●', name: 'running' },
  unfinished: { sign: '–', name: 'no verdict' },
};

export function signOf(state: ShownState): string {
  return labels[state].sign;
}

export function stateName(state: ShownState): string {
  return labels[state].name;
}

/** The state of a run, shown by a sign, a colour and a name, so that no reader depends on one of them. */
export function State({ state }: { readonly state: ShownState }): VNode {
  return (
    <span class={`standing ${state}`}>
      <span class="sign" aria-hidden="true">
        {signOf(state)}
      </span>
      {stateName(state)}
    </span>
  );
}

/** A link to the run's own page, if it has one near this page. Only relative paths become links, never other sites. */
export function RunLink({ row, text }: { readonly row: RunRow; readonly text: string }): VNode {
  const { link } = row;
  return link !== undefined && isBeside(link) ? <a href={link}>{text}</a> : <span>{text}</span>;
}

/** Whether the link has no scheme, host or root: the campaign's file may come from an untrusted source. */
function isBeside(link: string): boolean {
  return /^(?:\.\.?\/)*[A-Za-z0-9._~%!*'()-][A-Za-z0-9._~%!*'()/-]*$/.test(link);
}
