/** Transactions that the promised level does not allow together. The checker has written every sentence about them. */
import {
  anomalyKinds,
  type CheckerResult,
  isJsonObject,
  type Json,
  type JsonObject,
  type TransactionsEvidence,
  type TransactionView,
} from '../../core/index.ts';
import { type EvidenceKind, readAs, type WithEvidence } from './kind.ts';
import { asTransactions, operations } from './operations.ts';

export const transactions: EvidenceKind<TransactionsEvidence> = {
  type: 'transactions',
  parse: (fields) => (isEvidence(fields) ? fields : undefined),
  // Without a level the evidence is of a bank, whose wrong total does not show which anomaly caused it.
  name: ({ kind, commonName: name, level }) => (!level ? undefined : kind === name.replaceAll(' ', '-') ? name : `${name} (${kind})`),
  // The title ends with both names of the anomaly. A key would name only a part of it.
  headline: ({ level }, _key, title) => (level ? title.replace(/ \(.*\)$/, '') : title),
  // Clients saw it, so it comes before broken rules of nodes. The checker has put the worst one first.
  rank: () => anomalyKinds.length,
  operations: (evidence) => evidence.transactions.map(({ invoke, name }) => ({ event: invoke, role: name })),
  effect({ isCycle, cases, conclusion, areOperations, transactions: { length } }) {
    const hasCycle = areOperations !== true && (isCycle || cases !== undefined);
    return hasCycle ? `Isolation: no order of ${length} transactions explains what they read and wrote.` : conclusion;
  },
};

/** Also for a finding that cites single operations, which has the same view. */
export function transactionsOf(finding: WithEvidence): TransactionsEvidence | undefined {
  const cited = readAs(operations, finding);
  return cited === undefined ? readAs(transactions, finding) : asTransactions(cited);
}

/** What a checker of transactions says about consistency levels. */
export interface Levels {
  /** The level that was checked. */
  readonly consistency: string;
  /** The strongest levels that the history does not refute. */
  readonly notRefuted: readonly string[];
  /** Anomalies that occurred, and that the level allows. */
  readonly allowed: readonly string[];
  /** Sentences about what could not be checked. */
  readonly notes: readonly string[];
}

/** Undefined for the result of another checker. */
export function parseConsistencyLevels({ data }: Pick<CheckerResult, 'data'>): Levels | undefined {
  const { consistency, notRefuted, allowed = [], notes = [] } = isJsonObject(data) ? data : {};
  return isText(consistency) && isTexts(notRefuted) && isTexts(allowed) && isTexts(notes)
    ? { consistency, notRefuted, allowed, notes }
    : undefined;
}

function isEvidence(fields: JsonObject): fields is JsonObject & TransactionsEvidence {
  const { type, kind, commonName, conclusion, level = '', forbiddenBy = [], transactions: all, edges, cases = [] } = fields;
  if (type !== 'transactions' || ![kind, commonName, conclusion, level].every(isText) || !isTexts(forbiddenBy)) return false;
  if (!Array.isArray(all) || !all.every(isTransaction) || !Array.isArray(edges)) return false;
  const isEnd = (end: Json | undefined): boolean => {
    const { transaction, step } = isJsonObject(end) ? end : {};
    const steps = typeof transaction === 'number' ? all[transaction]?.steps : undefined;
    return steps !== undefined && (step === null || (typeof step === 'number' && steps[step] !== undefined));
  };
  const isEdge = (edge: Json): boolean =>
    isJsonObject(edge) && isText(edge['kind']) && isText(edge['sentence']) && isEnd(edge['from']) && isEnd(edge['to']);
  const isCase = (each: Json): boolean => {
    const { label, assumption, earlier, later, edges: cycle } = isJsonObject(each) ? each : {};
    return [label, assumption].every(isText) && [earlier, later].every(isEnd) && Array.isArray(cycle) && cycle.every(isEdge);
  };
  return edges.every(isEdge) && Array.isArray(cases) && cases.every(isCase);
}

function isTransaction(value: Json): value is TransactionView {
  const { name, invoke, complete, process, outcome, steps } = isJsonObject(value) ? value : {};
  return (
    [name, outcome].every(isText) &&
    [invoke, complete ?? 0, process].every((each) => typeof each === 'number') &&
    Array.isArray(steps) &&
    steps.every((step) => isJsonObject(step) && isText(step['text']))
  );
}

function isText(value: Json | undefined): value is string {
  return typeof value === 'string';
}

function isTexts(value: Json | undefined): value is readonly string[] {
  return Array.isArray(value) && value.every(isText);
}
