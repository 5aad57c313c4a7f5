import type { VNode } from 'preact';
import { type CallStory, type Endpoint, type Finding, idPattern, readable } from '../../../../../core/index.ts';
import { transactionsOf } from '../../../../../findings/index.ts';
import {
  type Arrow,
  type DiagramRow,
  describeGaps,
  describeOmitted,
  diagramOf,
  endpointLabel,
  isLost,
  type Note,
} from '../../../../story/call-diagram.ts';
import type { Run } from '../../../../story/run.ts';
import { formatSeconds } from '../../../../words/index.ts';
import './calls.css';

interface CallsProps {
  readonly run: Run;
  readonly finding: Finding;
}

/** The story of each call that an application's finding cites: a sequence diagram, with log lines beside it. */
export function Calls({ run, finding }: CallsProps): VNode | null {
  const { calls } = run.data;
  if (calls === undefined) return null;
  const cited = finding.events ?? [];
  const stories = cited.flatMap((index) => calls.stories.find(({ invoke }) => invoke === index) ?? []);
  // A lost message shows the cause best.
  const unfolded = stories.find(({ events }) => events.some(isLost)) ?? stories[0];
  return (
    <>
      {stories.map((story) => (
        <Story key={story.invoke} run={run} finding={finding} story={story} gaps={describeGaps(calls)} isOpen={story === unfolded} />
      ))}
      {cited.some((index) => calls.omitted.includes(index)) ? (
        <p class="caption">Some calls have no story: the run has kept those of the first {calls.stories.length} cited calls.</p>
      ) : null}
    </>
  );
}

interface StoryProps extends CallsProps {
  readonly story: CallStory;
  readonly gaps: readonly string[];
  readonly isOpen: boolean;
}

function Story({ run, finding, story, gaps, isOpen }: StoryProps): VNode {
  const citation = transactionsOf(finding)?.transactions.find(({ invoke }) => invoke === story.invoke)?.steps[0]?.text;
  const diagram = diagramOf(story, run.data.faults, citation ?? '');
  const { lifelines } = diagram;
  const rows = [...diagram.rows, ...timeoutNotes(run, story)].sort((a, b) => a.atMs - b.atMs);
  return (
    <details class="call-story" open={isOpen}>
      <summary>
        The story of call #{story.invoke}, with id {story.id}
      </summary>
      {gaps.map((sentence) => (
        <p key={sentence} class="call-gap">
          {readable(sentence)}
        </p>
      ))}
      <div class="call-columns">
        <div class="call-diagram" style={{ '--lifelines': Math.max(1, lifelines.length) }}>
          <div class="call-heads">
            {lifelines.map((name) => (
              <b key={name}>{readable(endpointLabel(name))}</b>
            ))}
          </div>
          <ol>
            {rows.map((row, i) => (
              <Row key={i} row={row} lifelines={lifelines} id={story.id} />
            ))}
          </ol>
        </div>
        <LogLines story={story} />
      </div>
      <p class="caption">
        A dashed message has no id. It came next on the same connection, so it may belong to another call. Click a message for its text.{' '}
        {describeOmitted(story, diagram)}
      </p>
    </details>
  );
}

/** A call that times out ends without a message, so only the history knows its end. */
function timeoutNotes(run: Run, { invoke }: CallStory): Note[] {
  const row = run.rowOfEvent(invoke);
  if (row === undefined) return [];
  const { client, error } = run.describe(row);
  return error === 'timeout' ? [{ type: 'note', atMs: run.endMs(row), text: `${client} times out` }] : [];
}

interface RowProps<Kind extends DiagramRow> {
  readonly row: Kind;
  readonly lifelines: readonly Endpoint[];
  readonly id: number;
}

function Row({ row, lifelines, id }: RowProps<DiagramRow>): VNode {
  return (
    <li>
      <span class="call-time">{formatSeconds(row.atMs, 3)}</span>
      <div class="call-lanes">
        {row.type === 'arrow' ? (
          <Message row={row} lifelines={lifelines} id={id} />
        ) : (
          <p class={`call-${row.type}`}>{readable(row.text)}</p>
        )}
      </div>
    </li>
  );
}

function Message({ row, lifelines, id }: RowProps<Arrow>): VNode {
  const { message, label, remarks } = row;
  const from = lifelines.indexOf(message.from);
  const to = lifelines.indexOf(message.to);
  return (
    <div
      class="call-message"
      data-role={message.role}
      data-heading={from < to ? 'right' : 'left'}
      data-lost={String(row.isLost)}
      style={{ '--first': Math.min(from, to), '--span': Math.abs(to - from) }}
    >
      <details>
        <summary>
          <code>{withIdMarked(label, id)}</code>
          {remarks.length === 0 ? null : <b> {remarks.join(', ')}</b>}
        </summary>
        <pre>{withIdMarked(message.text, id)}</pre>
      </details>
      <div class="call-arrow" role="img" aria-label={readable(`from ${message.from} to ${message.to}`)} />
    </div>
  );
}

function LogLines({ story: { logLines, id } }: { readonly story: CallStory }): VNode {
  return (
    <aside class="call-logs">
      <b>Logs around the call</b>
      {logLines.length === 0 ? <p class="caption">No node logged a line then.</p> : null}
      <ol>
        {logLines.map(({ node, line, atMs, text }) => (
          <li key={`${node}:${line}`}>
            <span class="call-time" title={readable(`logs/${node}.log:${line}`)}>
              {formatSeconds(atMs, 3)} {readable(node)}
            </span>{' '}
            <code>{withIdMarked(text, id)}</code>
          </li>
        ))}
      </ol>
    </aside>
  );
}

function withIdMarked(text: string, id: number): (string | VNode)[] {
  const parts = readable(text, { lines: true }).split(idPattern(id));
  return parts.flatMap((part, i) => (i === 0 ? [part] : [<mark key={i}>{id}</mark>, part]));
}
