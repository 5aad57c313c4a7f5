import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { NodeLines, NodeTimeline } from '../../../data/index.ts';
import type { Run } from '../../../story/run.ts';
import { formatSeconds, plural, readable } from '../../../words/index.ts';
import { findingMoments } from '../finding/focus.ts';
import { describeCondition, describeProgress, linesUntil } from './moment.ts';

const FEW_LINES = 2;
const MANY_LINES = 20;

interface MomentProps {
  readonly run: Run;
  readonly atMs: number;
  /** Index of the current finding; -1 for none. */
  readonly current: number;
  readonly select: (atMs: number | undefined) => void;
  readonly step: (direction: 1 | -1) => void;
}

/** Each node's role, epoch, commit index and last lines at the selected moment. */
export function MomentPanel({ run, atMs, current, select, step }: MomentProps): VNode {
  const [isLarge, setLarge] = useState(false);
  const { nodes, nodeLines, logTails } = run.data;
  const hasCommits = nodes.some(({ committed }) => committed.value.length > 0);
  const hasUntimedLogs = nodeLines.every(({ source }) => source !== 'log') && Object.values(logTails).some((tail) => tail.length > 0);
  return (
    <section class={isLarge ? 'moment large' : 'moment'} aria-label="The nodes at the selected moment">
      <div class="heading">
        <h3>The nodes at {formatSeconds(atMs, 3)}</h3>
        <span>
          <button type="button" class="moment-button" onClick={() => step(-1)} aria-label="Previous moment">
            ‹
          </button>
          <button type="button" class="moment-button" onClick={() => step(1)} aria-label="Next moment">
            ›
          </button>
        </span>
        {findingMoments(run, current).map((moment, i) => (
          <button key={i} type="button" aria-pressed={Math.abs(moment.atMs - atMs) < 0.001} onClick={() => select(moment.atMs)}>
            {moment.name}, {formatSeconds(moment.atMs, 3)}
          </button>
        ))}
        <span class="end">
          {nodeLines.length === 0 ? null : (
            <button type="button" aria-expanded={isLarge} onClick={() => setLarge(!isLarge)}>
              {isLarge ? 'fewer lines' : 'more lines'}
            </button>
          )}
          <button type="button" class="moment-button" onClick={() => select(undefined)} aria-label="Close the moment">
            ×
          </button>
        </span>
      </div>
      <ul class="moment-nodes">
        {nodes.map((node) => (
          <li key={node.node}>
            <Status run={run} node={node} atMs={atMs} hasCommits={hasCommits} />
            <div>
              {nodeLines.map((lines) =>
                lines.node === node.node ? (
                  <Lines key={lines.source} run={run} lines={lines} atMs={atMs} linesMax={isLarge ? MANY_LINES : FEW_LINES} />
                ) : null,
              )}
            </div>
          </li>
        ))}
      </ul>
      {isLarge && nodeLines.some(({ source }) => source === 'trace') ? (
        <p class="caption">Of a trace, the events send, receive, persist and apply are left out.</p>
      ) : null}
      {run.data.lacksTraces === true ? <p class="caption">The run's folder has no traces, so there are no trace events to show.</p> : null}
      {hasUntimedLogs ? <p class="caption">This run stored no times for its log lines. The end of the page has the last ones.</p> : null}
    </section>
  );
}

interface StatusProps {
  readonly run: Run;
  readonly node: NodeTimeline;
  readonly atMs: number;
  readonly hasCommits: boolean;
}

function Status({ run, node, atMs, hasCommits }: StatusProps): VNode {
  const condition = describeCondition(run, node, atMs);
  const committed = describeProgress(run, node, 'committed', atMs);
  return (
    <div class="moment-status">
      <b>{readable(node.node)}</b> {condition}
      {hasCommits && condition !== 'down' ? <div class="dim">commit index {committed === '' ? 'not known' : committed}</div> : null}
    </div>
  );
}

interface LinesProps {
  readonly run: Run;
  readonly lines: NodeLines;
  readonly atMs: number;
  readonly linesMax: number;
}

function Lines({ run, lines, atMs, linesMax }: LinesProps): VNode {
  const shown = linesUntil(lines, atMs, linesMax);
  const noun = lines.source === 'log' ? 'log line' : 'trace event';
  // The traces of a run that has passed may be deleted after its page is written.
  const place = lines.source === 'trace' && run.data.verdict.outcome === 'pass' ? 'not in this page' : "only in the run's folder";
  return (
    <ol class="moment-lines">
      {shown.length === 0 ? <li class="dim">no {noun} yet</li> : null}
      {shown.map((line, i) =>
        'omitted' in line ? (
          <li key={i} class="dim">
            ⋮ {plural(line.omitted, noun)} {place}
          </li>
        ) : (
          <li key={i}>
            <span class="dim">{formatSeconds(line.atMs, 3)}</span> {readable(line.text)}
          </li>
        ),
      )}
    </ol>
  );
}
