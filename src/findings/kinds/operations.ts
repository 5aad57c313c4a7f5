/** A few operations that together break a rule about a set, a counter, a queue or a log. The checker has written every sentence about them. */
import {
  anomalyKinds,
  type CheckerResult,
  type CitedFaults,
  type CitedOperationView,
  isJsonObject,
  type Json,
  type JsonObject,
  type OperationsEvidence,
  type TransactionsEvidence,
} from '../../core/index.ts';
import type { EvidenceKind } from './kind.ts';

export const operations: EvidenceKind<OperationsEvidence> = {
  type: 'operations',
  parse: (fields) => (isEvidence(fields) ? fields : undefined),
  // Clients saw it, so it comes before broken rules of nodes. The checker has put the worst one first.
  rank: () => anomalyKinds.length,
  // A label on the timeline covers other operations, and the timeline shows the faults anyway.
  operations: (evidence) =>
    evidence.operations.map(({ invoke, text }) => ({ event: invoke, role: text.replace(/, (?:during|\d+ ms before) .*/, '') })),
  effect: ({ conclusion }) => conclusion,
};

/** Page and terminal show each operation like a transaction of one step, without dependencies. */
export function asTransactions({ kind, operations: cited, conclusion }: OperationsEvidence): TransactionsEvidence {
  const transactions = cited.map(({ f, text, isWrong, ...operation }) => ({
    ...operation,
    name: `#${operation.invoke}`,
    steps: [{ f, key: null, value: null, text, isCited: isWrong }],
  }));
  return { type: 'transactions', kind, commonName: '', transactions, edges: [], isCycle: false, conclusion, areOperations: true };
}

/** Undefined unless the field has our form: a user's checker may have given it another meaning. */
export function citedFaultsOf({ faults }: CitedOperationView): CitedFaults | undefined {
  const isList = (list: unknown): boolean => Array.isArray(list) && list.every(isJsonObject);
  return isList(faults?.during) && isList(faults?.later) ? faults : undefined;
}

/** What a checker counted, as sentences: `summary` in its data. */
export function summarySentences({ data }: Pick<CheckerResult, 'data'>): readonly string[] {
  const summary = isJsonObject(data) ? data['summary'] : undefined;
  return Array.isArray(summary) && summary.every((sentence) => typeof sentence === 'string') ? summary : [];
}

function isEvidence(fields: JsonObject): fields is JsonObject & OperationsEvidence {
  const { type, kind, conclusion, operations: cited } = fields;
  return (
    type === 'operations' && typeof kind === 'string' && typeof conclusion === 'string' && Array.isArray(cited) && cited.every(isCited)
  );
}

function isCited(value: Json): value is CitedOperationView {
  const { invoke, complete, process, outcome, text, node = '' } = isJsonObject(value) ? value : {};
  return (
    [outcome, text, node].every((each) => typeof each === 'string') &&
    [invoke, complete ?? 0, process].every((each) => typeof each === 'number')
  );
}
