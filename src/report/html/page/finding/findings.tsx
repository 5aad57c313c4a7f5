import type { ComponentChildren, VNode } from 'preact';
import { type Finding, isKnown, type TransactionView } from '../../../../core/index.ts';
import {
  collectFailedNodes,
  describeBeforeDifference,
  describeWhen,
  nameScenarios,
  otherFieldsOf,
  readLogsEvidence,
  transactionsOf,
} from '../../../../findings/index.ts';
import { describeTraceFields, type TraceLine } from '../../../data/index.ts';
import { buildProofScene, sceneOf } from '../../../story/explanation.ts';
import type { Run, TitledFinding } from '../../../story/run.ts';
import { citedTraceLines, describeClient, type Story, storyOf } from '../../../story/story.ts';
import { capitalize, failedNodeLines, formatSeconds, groupBy, plural, readable, withoutHeadline } from '../../../words/index.ts';
import { Tree } from '../parts/tree.tsx';
import { faultsOfScene } from './diagram-faults.ts';
import { timeOfFinding } from './focus.ts';
import { cachedFindingKinds, type FindingKind, labelOfFinding } from './kinds.ts';
import { Calls } from './views/calls.tsx';
import { Contradiction, Operations } from './views/linearizability.tsx';
import { Logs } from './views/logs.tsx';
import { type Placement, Transactions } from './views/transactions.tsx';

interface FindingsProps {
  readonly run: Run;
  /** Index of the current finding; -1 for none. */
  readonly current: number;
  /** Shows a finding on the timeline, with the operation in this row pinned instead of its own. */
  readonly show: (finding: number, row?: number) => void;
}

/**
 * Each finding that stands by itself and the harm that clients saw after it, with their evidence. Its possible consequences are folded
 * below it.
 */
export function Findings(props: FindingsProps): VNode | null {
  const kinds = cachedFindingKinds(props.run);
  if (kinds.length === 0) return null;
  // Findings without dates, as in runs of earlier releases, are in the order of their severity.
  const isDated = props.run.findings[0]?.finding.when !== undefined;
  const titleAfter = (first: FindingKind | undefined): string => {
    if (first?.part !== 'first') return 'Findings that are known or prove no violation';
    return isDated ? `Possible consequences of finding ${first.number}` : 'More findings';
  };
  return (
    <section aria-labelledby="findings">
      <h2 id="findings">What happened</h2>
      {[...groupBy(kinds, ({ outline }) => String(outline))].map(([outline, same]) => (
        <div key={outline}>
          {same.filter(isOpenAtFirst).map((kind) => (
            <KindPanel key={kind.number} {...props} kind={kind} />
          ))}
          <FoldedKinds {...props} kinds={same.filter((kind) => !isOpenAtFirst(kind))} title={titleAfter(same[0])} />
        </div>
      ))}
    </section>
  );
}

function isOpenAtFirst({ number, part }: FindingKind): boolean {
  return number === 1 || part === 'first' || part === 'harm';
}

function FoldedKinds({
  kinds,
  title,
  ...props
}: FindingsProps & { readonly kinds: readonly FindingKind[]; readonly title: string }): VNode | null {
  if (kinds.length === 0) return null;
  const count = kinds.reduce((sum, { findings }) => sum + findings.length, 0);
  return (
    <details class="findings" open={kinds.some(({ findings }) => findings.includes(props.current))}>
      <summary>
        <b>{title}:</b> {plural(count, 'finding')} of {plural(kinds.length, 'kind')}
      </summary>
      {kinds.map((kind) => (
        <KindPanel key={kind.number} {...props} kind={kind} />
      ))}
    </details>
  );
}

function KindPanel({ kind, ...props }: FindingsProps & { readonly kind: FindingKind }): VNode {
  const [head, ...repeats] = kind.findings;
  return (
    <FindingPanel
      {...props}
      index={head}
      isOpen={isOpenAtFirst(kind) || kind.findings.includes(props.current)}
      repeatCount={repeats.length}
    >
      {repeats.length === 0 ? null : (
        <details class="findings" open={repeats.includes(props.current)}>
          <summary>{repeats.length} more of this kind</summary>
          {repeats.map((index) => (
            <FindingPanel key={index} {...props} index={index} isOpen={index === props.current} />
          ))}
        </details>
      )}
    </FindingPanel>
  );
}

interface FindingPanelProps extends FindingsProps {
  readonly index: number;
  readonly isOpen: boolean;
  readonly repeatCount?: number;
  readonly children?: ComponentChildren;
}

function FindingPanel({ run, index, isOpen, repeatCount = 0, show, children }: FindingPanelProps): VNode | null {
  const found = run.findings[index];
  if (found === undefined) return null;
  const { checker, finding, title } = found;
  const label = labelOfFinding(run, index);
  const atMs = timeOfFinding(run, finding);
  const story = storyOf(run, finding);
  const transactions = transactionsOf(finding);
  const beforeDifference = describeBeforeDifference(finding);
  const scenarios = nameScenarios(finding);
  const remarks = [checker, isKnown(finding) ? 'known' : [], repeatCount === 0 ? [] : `${repeatCount + 1} times`].flat();
  const place = (transaction: TransactionView): Placement | undefined => {
    const row = run.rowOfEvent(transaction.invoke);
    if (row === undefined) return undefined;
    const fromMs = run.startMs(row);
    const toMs = run.endMs(row);
    const when = `${formatSeconds(fromMs, 3)} to ${formatSeconds(toMs, 3)}`;
    return { who: describeClient(run, transaction), when, fromMs, toMs, show: () => show(index, row) };
  };
  return (
    <details class="finding panel" open={isOpen} id={`finding-${label}`}>
      <summary>
        <span class="flag">{label}</span>
        <h3>{title}</h3>
        <span class="dim">{readable(remarks.join(', '))}</span>
      </summary>
      {atMs === undefined ? null : (
        <p class="dim">
          {capitalize(describeWhen(finding) ?? `at ${formatSeconds(atMs)}`)}
          {scenarios === undefined ? '' : `, in the scenario ${scenarios}`}.{' '}
          <button type="button" class="jump" onClick={() => show(index)}>
            Show it on the timeline
          </button>
        </p>
      )}
      {typeof finding.note === 'string' ? <p class="message">{readable(finding.note)}</p> : null}
      {story === undefined || story.sentences.length === 0 ? (
        <>
          <p>{readable(finding.about?.why ?? '')}</p>
          {transactions === undefined ? <p class="message">{readable(withoutHeadline(finding.message, title), { lines: true })}</p> : null}
        </>
      ) : null}
      {beforeDifference.length === 0 ? null : <p class="message">{beforeDifference.join('\n')}</p>}
      <Calls run={run} finding={finding} />
      {transactions === undefined ? (
        <Evidence run={run} found={found} story={story} show={() => show(index)} />
      ) : (
        <Transactions evidence={transactions} place={place} />
      )}
      {children}
    </details>
  );
}

interface EvidenceProps {
  readonly run: Run;
  readonly found: TitledFinding;
  readonly story: Story | undefined;
  readonly show: () => void;
}

/** The views of all kinds of evidence; each shows nothing for other kinds. Fields that no view shows are folded into a tree. */
function Evidence({ run, found: { finding }, story, show }: EvidenceProps): VNode {
  const order = sceneOf(run, finding);
  const proof = buildProofScene(run, finding, story?.parts ?? new Map());
  const isDrawn = (proof ?? order) !== undefined;
  const steps = story?.sentences ?? [];
  const rest = otherFieldsOf(finding, isDrawn);
  return (
    <>
      <Operations run={run} finding={finding} order={order} proof={proof} steps={steps} show={show} />
      <LastLines finding={finding} />
      <div class={readLogsEvidence(finding) === undefined ? '' : 'logs-and-traces'}>
        <Logs finding={finding} />
        <TraceExcerpt run={run} finding={finding} />
      </div>
      <Contradiction run={run} finding={finding} order={order} proof={proof} show={show} faults={faultsOfScene(run, finding, order).bars} />
      {steps.length === 0 ? null : (
        <details>
          <summary>The checker's message</summary>
          <p class="message">{readable(finding.message, { lines: true })}</p>
        </details>
      )}
      {Object.keys(rest).length === 0 ? null : (
        <details open={!isDrawn && finding.trace === undefined && finding.about === undefined}>
          <summary>All evidence</summary>
          <div class="scroll">
            <Tree value={rest} />
          </div>
        </details>
      )}
    </>
  );
}

/** How the log of a node that crashed ends. */
function LastLines({ finding }: { readonly finding: Finding }): VNode | null {
  const lines = failedNodeLines({ failedNodes: collectFailedNodes({ crashes: { verdict: 'invalid', findings: [finding] } }) });
  return lines.length === 0 ? null : <pre class="log">{readable(lines.join('\n'), { lines: true })}</pre>;
}

const LINES_AROUND = 3;

/** The trace events that contradict each other, side by side, each with the events around it on its node. */
function TraceExcerpt({ run, finding }: { readonly run: Run; readonly finding: Finding }): VNode | null {
  const named = new Set(citedTraceLines(run, finding));
  const nodes = [...new Set((finding.trace ?? []).map(({ node }) => node))];
  const columns = nodes.map((node) => ({ node, lines: linesAround(run, node, named) })).filter(({ lines }) => lines.length > 0);
  if (columns.length === 0) return null;
  return (
    <div class="excerpts">
      {columns.map(({ node, lines }) => (
        <figure key={node}>
          <figcaption>Trace of {readable(node)}</figcaption>
          <ol>
            {lines.map((line) => (
              <li key={`${line.boot}/${line.seq}`} class={named.has(line) ? 'wanted' : ''}>
                <span class="when" title={`boot ${line.boot}, event ${line.seq}`}>
                  {formatSeconds(line.atMs, 3)}
                </span>
                <span class="said">
                  <b>{readable(line.event)}</b> {describeTraceFields(line.fields)}
                </span>
              </li>
            ))}
          </ol>
        </figure>
      ))}
    </div>
  );
}

function linesAround(run: Run, node: string, named: ReadonlySet<TraceLine>): TraceLine[] {
  const lines = run.data.traceLines.filter((line) => line.node === node);
  const marked = lines.flatMap((line, i) => (named.has(line) ? [i] : []));
  return lines.filter((_, i) => marked.some((mark) => Math.abs(mark - i) <= LINES_AROUND));
}
