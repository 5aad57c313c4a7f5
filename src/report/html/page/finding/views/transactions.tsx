/**
 * Draws transactions one below the other, and their dependencies from step to step. An edge leaves its step on the right, passes below its
 * transaction, where its sentence stands, and enters the other step on the left. So the edges of a cycle never cross, whatever its length.
 * Every step and every sentence is a row of one grid, and edges are borders that span rows: nothing is measured, and text may wrap.
 */
import { Fragment, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { CaseView, DependencyView, TransactionsEvidence, TransactionView } from '../../../../../core/index.ts';
import { capitalize, describeCase, describeOmitted, describeOrigin, describeOutcome, readable } from '../../../../words/index.ts';
import './transactions.css';

/** What a run knows about a transaction, beyond its history. */
export interface Placement {
  readonly who: string;
  readonly when: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** Shows the transaction on the timeline. */
  readonly show: () => void;
}

interface Props {
  readonly evidence: TransactionsEvidence;
  readonly place?: ((transaction: TransactionView) => Placement | undefined) | undefined;
}

const meanings: Readonly<Record<DependencyView['kind'], string>> = {
  ww: 'the second overwrote the first',
  wr: 'the second read from the first',
  rw: 'the first missed a write of the second',
  process: 'one client ran them in this order',
  realtime: 'the first ended before the second began',
};

export function Transactions({ evidence, place }: Props): VNode {
  const { kind, commonName, level, forbiddenBy = [], transactions, edges, cases = [], conclusion, areOperations } = evidence;
  const all = [...edges, ...cases.flatMap((each) => each.edges)];
  const kinds = Object.entries(meanings).filter(([name]) => all.some((edge) => edge.kind === name));
  return (
    <figure class="transactions">
      {areOperations === true ? null : (
        <figcaption>
          <b class="anomaly">
            {readable(kind)}
            {commonName === '' || commonName === kind.replaceAll('-', ' ') ? '' : `, ${readable(commonName)}`}
          </b>
          {level === undefined ? null : <span>promised: {readable(level)}</span>}
          {forbiddenBy.length === 0 ? null : <span>forbidden from {readable(forbiddenBy.join(' or '))} upwards</span>}
        </figcaption>
      )}
      {cases.length === 0 ? <Cycle evidence={evidence} place={place} firstNumber={1} /> : null}
      {cases.map((each) => (
        <section key={each.label} class="case">
          <p class="assumption">{describeCase(each)}</p>
          {each.edges[0] === undefined ? null : (
            <Cycle evidence={cycleOf(evidence, each)} place={place} firstNumber={all.indexOf(each.edges[0]) + 1} />
          )}
        </section>
      ))}
      <p class="conclusion">{capitalize(readable(conclusion))}</p>
      <ul class="legend">
        {kinds.map(([name, meaning]) => (
          <li key={name} class={`dependency-${name}`}>
            <b class="kind">{name}</b> {meaning}
          </li>
        ))}
        {transactions.length < 2 ? null : <li>Bars show when {areOperations ? 'each operation' : 'each transaction'} ran.</li>}
      </ul>
    </figure>
  );
}

/** The transactions of one case in the order of its cycle, with the steps that this cycle cites. */
function cycleOf(evidence: TransactionsEvidence, { edges }: CaseView): TransactionsEvidence {
  const positions = [...new Set(edges.flatMap(({ from, to }) => [from.transaction, to.transaction]))];
  const moved = (end: DependencyView['from']): DependencyView['from'] => ({ ...end, transaction: positions.indexOf(end.transaction) });
  return {
    ...evidence,
    transactions: positions
      .flatMap((position) => evidence.transactions[position] ?? [])
      .map((transaction) => ({ ...transaction, steps: transaction.steps.map((step) => ({ ...step, isCited: false })) })),
    edges: edges.map((edge) => ({ ...edge, from: moved(edge.from), to: moved(edge.to) })),
  };
}

/** `firstNumber`: that of its first edge. The edges of all cases are numbered through, as in the terminal. */
function Cycle({ evidence, place, firstNumber }: Props & { readonly firstNumber: number }): VNode {
  const { transactions, edges, areOperations } = evidence;
  // A position, because the edges of a case are made anew whenever the figure is drawn.
  const [position, setPosition] = useState(-1);
  const active = edges[position];
  const setActive = (edge: DependencyView | undefined): void => setPosition(edge === undefined ? -1 : edges.indexOf(edge));
  const layout = layOut(evidence, firstNumber);
  const placements = transactions.map((transaction) => place?.(transaction));
  const spans = spansOf(transactions, placements);
  return (
    <div class={edges.length === 0 ? 'cycle without-edges' : 'cycle'} style={{ '--lanes': layout.laneCount }}>
      {layout.cards.map((card, i) => (
        <Fragment key={card.row}>
          <Card
            card={card}
            isOperation={areOperations === true}
            position={i}
            edges={edges}
            active={active}
            placement={placements[i]}
            span={spans[i]}
          />
          {layout.routes
            .filter(({ edge }) => edge.from.transaction === i)
            .map((route) => (
              <Edge key={route.number} route={route} active={active} setActive={setActive} />
            ))}
        </Fragment>
      ))}
    </div>
  );
}

/** Rows of the grid count from 1. */
interface CardLayout {
  readonly transaction: TransactionView;
  /** The row of its heading; its steps follow. */
  readonly row: number;
}

interface Route {
  readonly edge: DependencyView;
  /** As in the terminal. */
  readonly number: number;
  readonly fromRow: number;
  /** The row of its sentence. */
  readonly row: number;
  readonly toRow: number;
  /** Distance from the transactions, from 0: on the right, and on the left. */
  readonly exitLane: number;
  readonly entryLane: number;
}

function layOut(
  { transactions, edges }: TransactionsEvidence,
  firstNumber: number,
): { cards: CardLayout[]; routes: Route[]; laneCount: number } {
  const leaving = (position: number): DependencyView[] => edges.filter(({ from }) => from.transaction === position);
  let nextRow = 1;
  const cards = transactions.map((transaction, i) => {
    const row = nextRow;
    // A transaction without an edge is followed by an empty row.
    nextRow += 1 + transaction.steps.length + Math.max(1, leaving(i).length);
    return { transaction, row };
  });
  const rowOf = ({ transaction, step }: DependencyView['from']): number => (cards[transaction]?.row ?? 0) + (step === null ? 0 : 1 + step);
  // An edge that passes other transactions needs a lane of its own.
  const far = edges.filter(({ from, to }) => to.transaction !== from.transaction + 1);
  const routes = edges.map((edge, i): Route => {
    const { from, to } = edge;
    const exitLane = leaving(from.transaction).indexOf(edge);
    const lastRow = rowOf({ ...from, step: (transactions[from.transaction]?.steps.length ?? 0) - 1 });
    return {
      edge,
      number: firstNumber + i,
      fromRow: rowOf(from),
      row: lastRow + 1 + exitLane,
      toRow: rowOf(to),
      exitLane,
      entryLane: far.indexOf(edge) + 1,
    };
  });
  return { cards, routes, laneCount: far.length + 1 };
}

/** A part of the time in which any of the transactions ran, from 0 to 1. */
type Span = readonly [from: number, to: number];

/** Without the times of a run, the order of events stands for time. */
function spansOf(transactions: readonly TransactionView[], placements: readonly (Placement | undefined)[]): Span[] {
  const events = transactions.flatMap(({ invoke, complete }) => (complete === null ? [invoke] : [invoke, complete])).sort((a, b) => a - b);
  const times = placements.every((placement) => placement !== undefined)
    ? placements.map(({ fromMs, toMs }): Span => [fromMs, toMs])
    : transactions.map(
        ({ invoke, complete }): Span => [events.indexOf(invoke), complete === null ? events.length : events.indexOf(complete)],
      );
  const first = Math.min(...times.flat());
  const length = Math.max(...times.flat()) - first || 1;
  return times.map(([from, to]) => [(from - first) / length, (to - first) / length]);
}

interface CardProps {
  readonly card: CardLayout;
  readonly isOperation: boolean;
  readonly position: number;
  readonly edges: readonly DependencyView[];
  readonly active: DependencyView | undefined;
  readonly placement: Placement | undefined;
  readonly span: Span | undefined;
}

function Card({
  card: { transaction, row },
  isOperation,
  position,
  edges,
  active,
  placement,
  span: [from, to] = [0, 1],
}: CardProps): VNode {
  const name = readable(transaction.name);
  const outcome = describeOutcome(transaction, isOperation);
  const omitted = describeOmitted(transaction);
  const isEnd = (edge: DependencyView, step: number | null): boolean =>
    [edge.from, edge.to].some((end) => end.transaction === position && end.step === step);
  const lit = (step: number | null): string => (active !== undefined && isEnd(active, step) ? ` lit dependency-${active.kind}` : '');
  return (
    <div class="transaction">
      <div class="frame" style={{ gridRow: `${row} / span ${1 + transaction.steps.length}` }} />
      <div class={`title${lit(null)}`} style={{ gridRow: String(row) }}>
        {placement === undefined ? (
          <b>{name}</b>
        ) : (
          <button type="button" title={`Show ${name} on the timeline: ${placement.when}`} onClick={placement.show}>
            {name}
          </button>
        )}
        <span class="dim">{placement?.who ?? describeOrigin(transaction)}</span>
        {outcome === undefined ? null : <span class={`answer ${transaction.outcome}`}>{outcome}</span>}
        {omitted === undefined ? null : <span class="dim">{omitted}</span>}
        <span class="track" title={placement?.when}>
          <span style={{ left: `${100 * from}%`, width: `${100 * (to - from)}%` }} />
        </span>
      </div>
      {transaction.steps.map(({ text, isCited }, i) => (
        <code
          key={i}
          class={`step${isCited || edges.some((edge) => isEnd(edge, i)) ? ' cited' : ''}${lit(i)}`}
          style={{ gridRow: String(row + 1 + i) }}
        >
          {readable(text)}
        </code>
      ))}
      <div class="gap" style={{ gridRow: String(row + 1 + transaction.steps.length) }} />
    </div>
  );
}

interface EdgeProps {
  readonly route: Route;
  readonly active: DependencyView | undefined;
  readonly setActive: (edge: DependencyView | undefined) => void;
}

function Edge({ route, active, setActive }: EdgeProps): VNode {
  const { edge, number, fromRow, row, toRow, exitLane, entryLane } = route;
  const isUpwards = toRow < row;
  const state = active === undefined ? '' : active === edge ? ' lit' : ' faded';
  return (
    <div class={`edge dependency-${Object.hasOwn(meanings, edge.kind) ? edge.kind : 'ww'}${state}`}>
      <span class="exit" style={{ gridRow: `${fromRow} / ${row}`, '--lane': exitLane }} />
      <span class="passage" style={{ gridRow: String(row) }}>
        <b class="kind">{readable(edge.kind)}</b>
      </span>
      <span
        class={`entry ${isUpwards ? 'upwards' : 'downwards'}`}
        style={{ gridRow: isUpwards ? `${toRow} / ${row}` : `${row} / ${toRow}`, '--lane': entryLane }}
      />
      <p
        class="sentence"
        style={{ gridRow: String(row) }}
        onPointerEnter={() => setActive(edge)}
        onPointerLeave={() => setActive(undefined)}
      >
        <b>{number}.</b> <span>{readable(edge.sentence)}</span>
      </p>
    </div>
  );
}
