import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { describeLoadFigures } from '../../../words/index.ts';
import { describeShare } from '../parts/figures.ts';
import { drawLoad } from './draw-load.ts';
import { type Hit, layoutForLoad, wholeRun } from './layout.ts';
import { Legend, type LegendItem, outcomeItems, Plot, type PlotState, Window } from './plot.tsx';

const items: readonly LegendItem[] = [
  ...outcomeItems,
  ['stroke median', 'p50 of ok'],
  ['stroke tail', 'p99 of ok'],
  ['swatch band', 'fault active'],
];

interface LoadProps extends Pick<PlotState, 'run' | 'current' | 'filter'> {
  /** Shows the item on the timeline. */
  readonly select: (hit: Hit | undefined) => void;
}

/** Latency and throughput with the faults behind them. The plot has a view of its own, so it begins with the whole run. */
export function Load({ select, ...state }: LoadProps): VNode | null {
  const { endMs, operations, omitted, verdict } = state.run.data;
  const [view, setView] = useState(() => wholeRun(endMs));
  if (operations.count === 0) return null;
  const { sampling } = operations;
  return (
    <section aria-labelledby="load" class="load">
      <div class="heading">
        <h2 id="load">Latency and throughput</h2>
        <Window run={state.run} view={view} setView={setView} />
      </div>
      <div class="panel">
        <Plot
          {...state}
          view={view}
          setView={setView}
          pinned={undefined}
          momentMs={undefined}
          layOut={layoutForLoad}
          draw={drawLoad}
          // A double click shows the whole run, so a click beside the items must not scroll the page.
          onClick={(hit) => hit?.kind !== 'time' && select(hit)}
          attributes={{ class: 'chart', role: 'img', 'aria-label': `Latency and throughput: ${describeLoadFigures(verdict)}` }}
        />
        <Legend items={items} />
      </div>
      <p class="caption">
        {sampling === undefined ? '' : `Estimated from ${describeShare(sampling.share)} of the operations. `}
        {omitted.faultEvents === 0 ? '' : 'The later faults are drawn only near findings. '}
        {state.filter === undefined ? '' : 'Only the operations that match the filter. '}
        Drag to zoom. Click a point or a fault to see it on the timeline.
      </p>
    </section>
  );
}
