/** What the page and the terminal say about transactions and levels. All texts are safe to display. */
import {
  type CaseView,
  type CheckerResult,
  type DependencyView,
  readable,
  type Step,
  type TransactionsEvidence,
  type TransactionView,
} from '../../core/index.ts';
import { parseConsistencyLevels, summarySentences } from '../../findings/index.ts';

export type { Step };

/** Each transaction with its steps, each dependency, and the conclusion. `who` says where a transaction ran. */
export function stepsOfTransactions(
  { transactions, edges, cases = [], conclusion, areOperations }: TransactionsEvidence,
  who: (transaction: TransactionView) => string = describeOrigin,
): Step[] {
  const nameOf = (position: number): string => transactions[position]?.name ?? '';
  const described = transactions.map((transaction) => {
    const about = [who(transaction), describeOutcome(transaction, areOperations), describeOmitted(transaction)]
      .filter((part) => part !== undefined)
      .join(', ');
    return `${transaction.name} (${about}): ${transaction.steps.map(({ text }) => text).join('; ')}`;
  });
  const describeEdge = ({ kind, from, to, sentence }: DependencyView): string =>
    readable(`${nameOf(from.transaction)} -${kind}-> ${nameOf(to.transaction)}: ${sentence}`);
  return [
    ...described.map((line) => ({ unnumbered: readable(line) })),
    ...edges.map(describeEdge),
    ...cases.flatMap((each) => [{ unnumbered: describeCase(each) }, ...each.edges.map(describeEdge)]),
    { unnumbered: readable(conclusion) },
  ];
}

/** The assumption of a case, and what comes next. */
export function describeCase({ label, assumption, edges }: CaseView): string {
  return readable(`Case ${label}: ${assumption} ${edges.length === 0 ? 'That leaves two cases.' : 'Then this is a cycle:'}`);
}

/** `process 3, line 17`: what a history alone says about a transaction. */
export function describeOrigin({ process, node, line }: TransactionView): string {
  return `process ${process}${node === undefined ? '' : ` at ${readable(node)}`}${line === undefined ? '' : `, line ${line}`}`;
}

const outcomes = { ok: undefined, fail: 'aborted', info: 'outcome unknown', open: 'never answered' } as const;

/** Undefined for a transaction that committed. A single operation fails, and is not aborted. */
export function describeOutcome({ outcome }: TransactionView, isOperation = false): string | undefined {
  if (isOperation && outcome === 'fail') return 'failed';
  return Object.hasOwn(outcomes, outcome) ? outcomes[outcome] : undefined;
}

/** Undefined if the evidence has all steps of the transaction. */
export function describeOmitted({ stepsOmitted }: TransactionView): string | undefined {
  return typeof stepsOmitted === 'number' && stepsOmitted > 0
    ? `${stepsOmitted} more ${stepsOmitted === 1 ? 'step' : 'steps'} not shown`
    : undefined;
}

/** What a checker counted, such as lost and stale elements. Empty for a checker without a summary. */
export function summaryLines(result: Pick<CheckerResult, 'data'>): string[] {
  return summarySentences(result).map((line) => readable(line));
}

/** Sentences about the levels that a history does not refute. Empty for the result of a checker without levels. */
export function levelLines(result: Pick<CheckerResult, 'data' | 'verdict'>): string[] {
  const levels = parseConsistencyLevels(result);
  if (levels === undefined) return [];
  const { consistency, notRefuted, allowed, notes } = levels;
  // With nothing to check, no level is listed although none is refuted.
  if (notRefuted.length === 0 && result.verdict === 'unknown') return [];
  const strongest = `The strongest ${notRefuted.length === 1 ? 'level' : 'levels'} not refuted: ${notRefuted.join(', ')}.`;
  return [
    `Checked against ${consistency}.`,
    ...(allowed.length === 0 ? [] : [`Seen, but allowed at this level: ${allowed.join(', ')}.`]),
    notRefuted.length === 0 ? 'Every level is refuted.' : strongest,
    ...notes,
  ].map((line) => readable(line));
}
