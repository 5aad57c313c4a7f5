import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { namePhase, Panel } from '../../report/html/page/index.ts';
import { type LiveItem, type LiveView, RATE_SECONDS } from '../live/live-state.ts';

export interface LiveProps {
  readonly title: string;
  /** The address of the run's page. */
  readonly address: string;
  readonly first: LiveView;
}

/** The title of each figure, by the name of its text. */
const figures = { rate: 'ok a second', ok: 'ok', fail: 'fail', info: 'unknown', open: 'not answered yet', leader: 'leader' };

/** The state of a run in progress. The server draws it once; in the browser it follows the run's server-sent events. */
export function Live({ title, address, first }: LiveProps): VNode {
  const [{ phase, phases, progress, texts, faults, findings, rates, ended }, status] = useEvents(address, first);
  const text = (name: string) => <span data-live={name}>{texts[name]}</span>;
  const figure = ([name, label]: [string, string]) => (
    <div class="panel" key={name} hidden={texts[name] === undefined}>
      <p class="dim">{label}</p>
      <p class="figure">{text(name)}</p>
    </div>
  );
  return (
    <>
      <h1>
        {title} <span class="dim">{text('elapsed')}</span>
      </h1>
      <p id="live-status" role="status" class="dim">
        {ended === undefined ? status : `The run is over: ${ended.standing}. ${ended.headline.replace(/[^.!?]$/, '$&.')} `}
        {ended !== undefined && <a href={address}>Show the result</a>}
      </p>
      <ol class="chips" aria-label="Phases">
        {phases.map((each) => (
          <li key={each} aria-current={each === phase && 'step'}>
            {namePhase(each)}
          </li>
        ))}
      </ol>
      <progress value={progress} aria-label="Load and faults" />
      <div class="tiles">{Object.entries(figures).map(figure)}</div>
      <Panel id="rates" title={['Completions in each second, at most ', text('top')]}>
        <Rates rates={rates} />
      </Panel>
      <div class="two">
        <Panel id="in-force" title="Faults active">
          <ul data-live="faults">{items(faults)}</ul>
          <p class="dim">{text('ended-faults')} ended</p>
        </Panel>
        <Panel id="findings" title={['Findings so far: ', text('finding-count')]}>
          <ul aria-live="polite">{items(findings)}</ul>
          <p class="dim">{text('judging')}</p>
        </Panel>
      </div>
      <p class="more">{text('unreadable')}</p>
    </>
  );
}

/** The newest view, and the state of the connection as a sentence. */
function useEvents(address: string, first: LiveView): [LiveView, string] {
  const [view, setView] = useState(first);
  const [status, setStatus] = useState('The state when this page was loaded.');
  useEffect(() => {
    const source = new EventSource(`${address}/events`);
    source.addEventListener('open', () => setStatus('Live: this page is updated continuously.'));
    source.addEventListener('error', () => {
      // The server has closed the stream for good, because the run was already over.
      if (source.readyState === EventSource.CLOSED) location.assign(address);
      else setStatus('The server does not answer. Trying again.');
    });
    source.addEventListener('state', ({ data }) => {
      const newest: LiveView = JSON.parse(data);
      if (newest.ended !== undefined) source.close();
      setView(newest);
    });
  }, [address]);
  return [view, status];
}

function items(list: readonly LiveItem[]): VNode | VNode[] {
  if (list.length === 0) return <li class="none">none</li>;
  return list.map(({ title, beside, pale, below }) => (
    <li>
      <b class={below === undefined ? undefined : 'invalid'}>{title}</b> {beside} <span class="dim">{pale}</span>
      {below !== undefined && <p class="message">{below}</p>}
    </li>
  ));
}

const kinds = ['ok', 'fail', 'info'] as const;

/** A bar for each second, starting at the left. Failures are on top, and have a least height, so that they are always visible. */
function Rates({ rates }: Pick<LiveView, 'rates'>): VNode {
  const top = Math.max(1, ...rates.map(({ ok, fail, info }) => ok + fail + info));
  const bars = rates.map((rate, second) => {
    let base = 100;
    return kinds
      .filter((kind) => rate[kind] > 0)
      .map((kind) => {
        const height = Math.max(1, (rate[kind] / top) * 96);
        base -= height;
        return <rect class={kind} fill={`var(--${kind})`} x={second} y={base} width={0.88} height={height} />;
      });
  });
  const label = `Completions in each second, at most ${top}, last ${rates.at(-2)?.ok ?? 0} ok`;
  return (
    <>
      <svg class="rates" viewBox={`0 0 ${RATE_SECONDS} 100`} preserveAspectRatio="none" role="img" aria-label={label}>
        {bars}
      </svg>
      <ul class="legend">
        {kinds.map((kind) => (
          <li key={kind}>
            <i class={`swatch ${kind}`} />
            {figures[kind]}
          </li>
        ))}
      </ul>
    </>
  );
}
