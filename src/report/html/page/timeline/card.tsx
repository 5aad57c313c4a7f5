import type { VNode } from 'preact';
import { describePlace } from '../../../../core/index.ts';
import { absent } from '../../../data/index.ts';
import { describeAttempts, epochText, type Run } from '../../../story/run.ts';
import { faultClause, faultsDuring, leadersAt } from '../../../story/story.ts';
import { brief, describeAffected, formatMs, formatSeconds, nameFaultState, nameScenarioState, readable } from '../../../words/index.ts';
import { Prose } from '../parts/prose.tsx';
import { Facts } from '../parts/tree.tsx';
import { messageEnds, outcomeSentence, sentMs } from './draw-messages.ts';
import { offsetAt } from './draw-nodes.ts';
import type { Hit } from './layout.ts';
import { describeCondition, describeProgress } from './moment.ts';

const MESSAGE_CHARS_MAX = 300;

interface CardProps {
  readonly run: Run;
  readonly hit: Hit;
  readonly onClose?: () => void;
}

/** Details of the item under the pointer, or of the pinned item. */
export function Card({ run, hit, onClose }: CardProps): VNode {
  return (
    <div class={onClose === undefined ? 'card' : 'card pinned'} role={onClose === undefined ? 'tooltip' : 'status'}>
      {onClose === undefined ? null : (
        <button type="button" class="close" onClick={onClose} aria-label="Unpin">
          ×
        </button>
      )}
      {content(run, hit)}
    </div>
  );
}

function content(run: Run, hit: Hit): VNode {
  switch (hit.kind) {
    case 'operation':
      return <Operation run={run} row={hit.row} />;
    case 'fault':
      return <Fault run={run} fault={hit.fault} />;
    case 'scenario':
      return <Scenario hit={hit} />;
    case 'node':
      return <Node run={run} node={hit.node} atMs={hit.atMs} />;
    case 'finding':
      return (
        <>
          <b>{run.findings[hit.finding]?.title}</b>
          <p>{brief(readable(run.findings[hit.finding]?.finding.message ?? ''), MESSAGE_CHARS_MAX)}</p>
        </>
      );
    case 'message':
      return <Message run={run} message={hit.message} />;
    case 'time':
      return <Moment run={run} atMs={hit.atMs} />;
    default:
      return hit satisfies never;
  }
}

function Operation({ run, row }: { readonly run: Run; readonly row: number }): VNode {
  const operation = run.describe(row);
  const { operations } = run.data;
  const completion = operations.completionIndex[row] ?? -1;
  return (
    <>
      <b class="mono">{operation.call}</b>
      <p class={`answer ${operation.outcome}`}>
        <span class="mono">{operation.result}</span>
      </p>
      <Facts
        rows={[
          ['client', `${operation.client}, process ${operation.process}`],
          ['nodes asked', describeAttempts(operation)],
          ['called', formatSeconds(run.startMs(row), 3)],
          ['took', operation.outcome === 'open' ? 'never answered' : formatMs(run.endMs(row) - run.startMs(row))],
          ['history', `event ${operations.invokeIndex[row] ?? ''}${completion < 0 ? '' : ` and ${completion}`}`],
        ]}
      />
    </>
  );
}

function Fault({ run, fault }: { readonly run: Run; readonly fault: number }): VNode {
  const found = run.data.faults[fault];
  if (found === undefined) return <b>fault</b>;
  const { span, operations } = found;
  return (
    <>
      <b>{readable(found.label)}</b>
      <Facts
        rows={[
          ['target', readable(describeAffected(found))],
          [
            'from',
            span === undefined
              ? 'never'
              : `${formatSeconds(span.fromMs)}, for ${found.forGood ? 'good' : formatMs(span.toMs - span.fromMs)}`,
          ],
          ['state', nameFaultState(found.state)],
          ['operations', `${operations.ok} ok, ${operations.fail} fail, ${operations.info} unknown meanwhile`],
        ]}
      />
    </>
  );
}

function Scenario({ hit: { result, span } }: { readonly hit: Extract<Hit, { kind: 'scenario' }> }): VNode {
  return (
    <>
      <b>{readable(result.scenario)}</b>
      <p>
        <Prose text={result.description ?? ''} />
      </p>
      <Facts
        rows={[
          ['place', readable(describePlace(result.place ?? ''))],
          ['ran', `${formatSeconds(span.fromMs)} to ${formatSeconds(span.toMs)}, with the checks after it`],
          ['result', nameScenarioState(result)],
        ]}
      />
    </>
  );
}

function Node({ run, node, atMs }: { readonly run: Run; readonly node: number; readonly atMs: number }): VNode {
  const timeline = run.data.nodes[node];
  if (timeline === undefined) return <b>node</b>;
  const offset = offsetAt(timeline.clock, atMs);
  return (
    <>
      <b>
        {readable(timeline.node)} at {formatSeconds(atMs, 3)}
      </b>
      <Facts
        rows={[
          ['', describeCondition(run, timeline, atMs)],
          ['committed', describeProgress(run, timeline, 'committed', atMs)],
          ['applied', describeProgress(run, timeline, 'applied', atMs)],
          ['clock', offset === undefined || offset === 0 ? '' : `${offset > 0 ? '+' : '-'}${formatMs(Math.abs(offset))} off`],
        ]}
      />
    </>
  );
}

function Message({ run, message }: { readonly run: Run; readonly message: number }): VNode {
  const { types, type, from, to, epoch, details, detail, fault } = run.data.messages;
  const name = (node: ArrayLike<number>) => readable(messageEnds(run)[node[message] ?? absent] ?? '');
  const causingFault = run.data.faults[fault[message] ?? absent];
  return (
    <>
      <b>
        {readable(types[type[message] ?? 0] ?? '')}, {name(from)} to {name(to)}
      </b>
      <p>{outcomeSentence(run, message)}</p>
      <Facts
        rows={[
          ['sent', formatSeconds(sentMs(run, message), 3)],
          [readable(run.data.epochName), (epoch[message] ?? absent) < 0 ? '' : String(epoch[message])],
          ['content', readable(details[detail[message] ?? absent] ?? '')],
          ['fault', causingFault === undefined ? '' : `${readable(causingFault.label)} (${readable(causingFault.id)})`],
        ]}
      />
    </>
  );
}

/** Shown if no item is under the pointer: the leaders and the faults at that time. */
function Moment({ run, atMs }: { readonly run: Run; readonly atMs: number }): VNode {
  const leaders = leadersAt(run, atMs);
  return (
    <>
      <b>{formatSeconds(atMs, 3)}</b>
      <Facts
        rows={[
          [
            'leader',
            leaders.map(({ node, epoch }) => `${readable(node)}${epoch === undefined ? '' : ` (${epochText(run, epoch)})`}`).join(', '),
          ],
          [
            'faults',
            faultsDuring(run, atMs, atMs)
              .map((fault) => faultClause(run, fault, atMs))
              .join('; '),
          ],
        ]}
      />
    </>
  );
}
