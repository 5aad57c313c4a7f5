import type { VNode } from 'preact';
import type { Finding, Json, TransactionView } from '../../../../core/index.ts';
import { otherFieldsOf, transactionsOf } from '../../../../findings/index.ts';
import type { TraceLine } from '../../../data/index.ts';
import { proofOf, sceneOf } from '../../../story/explanation.ts';
import type { Run, TitledFinding } from '../../../story/run.ts';
import { anchorOf, describeClient, linesOf, type Story, storyOf } from '../../../story/story.ts';
import { formatSeconds, plural, readable, readableJson, withoutHeadline, withoutNumbers } from '../../../words/index.ts';
import { Tree } from '../parts/tree.tsx';
import { Calls } from './views/calls.tsx';
import { Contradiction, Operations } from './views/linearizability.tsx';
import { Logs } from './views/logs.tsx';
import { type Placement, Transactions } from './views/transactions.tsx';

/** This many findings are shown in full; the others are folded. */
const OPEN_MAX = 1;

interface FindingsProps {
  readonly run: Run;
  readonly from: number;
  readonly to: number;
  readonly current: number;
  readonly show: Show;
}

/** Shows a finding on the timeline, with the operation in this row pinned instead of its own. */
type Show = (finding: number, row?: number) => void;

/** The findings from index `from` up to but not including `to`, each with its evidence. */
export function Findings({ run, from, to, current, show }: FindingsProps): VNode | null {
  const shown = run.findings.slice(from, to).map((found, i) => ({ found, number: from + i }));
  if (shown.length === 0) return null;
  const isRepeated = ({ found, number }: (typeof shown)[number]) =>
    run.findings.findIndex(({ title }) => withoutNumbers(title) === withoutNumbers(found.title)) < number;
  const repeated = shown.filter(isRepeated);
  const others = shown.filter((each) => !repeated.includes(each));
  const panelOf = ({ found, number }: (typeof shown)[number]) => (
    <FindingPanel key={number} run={run} found={found} number={number} isOpen={number < OPEN_MAX || number === current} show={show} />
  );
  return (
    <section aria-labelledby={`findings-${from}`}>
      <h2 id={`findings-${from}`}>{from === 0 ? 'What happened' : plural(shown.length, 'more finding')}</h2>
      {others.map(panelOf)}
      {repeated.length === 0 ? null : (
        <details open={repeated.some(({ number }) => number === current)}>
          <summary>{plural(repeated.length, 'finding')}: the same again, with other nodes, keys or times</summary>
          {repeated.map(panelOf)}
        </details>
      )}
    </section>
  );
}

interface FindingPanelProps {
  readonly run: Run;
  readonly found: TitledFinding;
  readonly number: number;
  readonly isOpen: boolean;
  readonly show: Show;
}

function FindingPanel({ run, found, number, isOpen, show }: FindingPanelProps): VNode {
  const { checker, finding, title } = found;
  const anchor = anchorOf(run, finding);
  const story = storyOf(run, finding);
  const transactions = transactionsOf(finding);
  const isHeadline = number === 0 && run.data.verdict.outcome === 'violation';
  const place = (transaction: TransactionView): Placement | undefined => {
    const row = run.rowOfEvent(transaction.invoke);
    if (row === undefined) return undefined;
    const [fromMs, toMs] = [run.startMs(row), run.endMs(row)];
    const when = `${formatSeconds(fromMs, 3)} to ${formatSeconds(toMs, 3)}`;
    return { who: describeClient(run, transaction), when, fromMs, toMs, show: () => show(number, row) };
  };
  return (
    <details class="finding panel" open={isOpen} id={`finding-${number + 1}`}>
      <summary>
        <span class="flag">{number + 1}</span>
        <h3>{isHeadline ? 'The evidence' : (story?.headline ?? title)}</h3>
        <span class="dim">{readable(finding.knownReason === undefined ? checker : `${checker}, known`)}</span>
      </summary>
      {anchor === undefined ? null : (
        <button type="button" class="jump" onClick={() => show(number)}>
          show {formatSeconds(anchor.atMs)} on the time axis
        </button>
      )}
      {typeof finding.note === 'string' ? <p class="message">{readable(finding.note)}</p> : null}
      {story === undefined || story.sentences.length === 0 ? (
        <>
          <p>{readable(finding.about?.why ?? '')}</p>
          {transactions === undefined ? <p class="message">{readable(withoutHeadline(finding.message, title), { lines: true })}</p> : null}
        </>
      ) : null}
      <Calls run={run} finding={finding} />
      {transactions === undefined ? (
        <Evidence run={run} found={found} story={story} show={() => show(number)} />
      ) : (
        <Transactions evidence={transactions} place={place} />
      )}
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
  const proof = proofOf(run, finding, story?.parts ?? new Map());
  const isDrawn = (proof ?? order) !== undefined;
  const steps = story?.sentences ?? [];
  const rest = otherFieldsOf(finding, isDrawn);
  return (
    <>
      <Operations run={run} finding={finding} order={order} proof={proof} steps={steps} show={show} />
      <TraceExcerpt run={run} finding={finding} />
      <Logs finding={finding} />
      <Contradiction run={run} finding={finding} order={order} proof={proof} show={show} />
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

const LINES_AROUND = 4;

/** The trace events that contradict each other, side by side, each with the events around it on its node. */
function TraceExcerpt({ run, finding }: { readonly run: Run; readonly finding: Finding }): VNode | null {
  const named = new Set(linesOf(run, finding));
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
                  <b>{readable(line.event)}</b> {fieldsOf(line)}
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

function fieldsOf({ fields }: TraceLine): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== null)
    .map(([name, value]) => `${readable(name)}=${textOf(value)}`)
    .join(' ');
}

const LIST_SHOWN_MAX = 3;

/** For a long list its beginning and its length: the single hashes of an entry are of no use to a reader. */
function textOf(value: Json): string {
  if (Array.isArray(value) && value.length > LIST_SHOWN_MAX) {
    const more = /^… (\d+) more$/.exec(String(value.at(-1)))?.[1];
    const count = more === undefined ? value.length : value.length - 1 + Number(more);
    return `[${textOf((value as readonly Json[])[0] ?? null)}, … ${count} in all]`;
  }
  return typeof value === 'string' ? readable(value) : readableJson(value);
}
