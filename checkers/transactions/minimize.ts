/**
 * Finds a small history with the same anomaly. It starts from the witness, and removes transactions and then steps while the anomaly
 * remains. A write that is removed also disappears from the reads that saw it.
 */
import { nameOfAnomaly } from './anomalies.ts';
import { type Inference, infer, proofFor } from './check.ts';
import { outcomes, type TransactionHistory } from './history.ts';
import { type Located, type MinimalEvent, project, stored } from './projection.ts';
import { reduce } from './reduce.ts';
import { Words } from './words.ts';

export interface MinimalTransactions {
  /** Whether no transaction and no step can be removed; false if the time ran out. */
  readonly complete: boolean;
  /** A history that is invalid by itself. Its events keep their indexes. */
  readonly events: readonly MinimalEvent[];
  readonly operations: readonly {
    readonly invoke: number;
    readonly complete: number | null;
    readonly process: number;
    readonly text: string;
  }[];
  readonly originalOperations: number;
  /** The same as readable lines. */
  readonly text: readonly string[];
}

/** Minimizes the worst forbidden anomaly; undefined if there is none. */
export function minimize(inference: Inference, budgetMs: number): MinimalTransactions | undefined {
  const { history, level, forbidden, options } = inference;
  const [anomaly] = forbidden;
  if (anomaly === undefined) return undefined;
  const deadline = performance.now() + budgetMs;
  const isLate = (): boolean => performance.now() >= deadline;
  const remains = (steps: readonly number[]): boolean =>
    infer(stored(history, project(history, steps)), level, { ...options, budgetMs: deadline - performance.now() }).forbidden.some(
      ({ rule, order }) => rule === anomaly.rule && order === anomaly.order,
    );
  const witness = proofFor(inference, anomaly)
    .transactions.toSorted((a, b) => a - b)
    .map((transaction) => history.stepsOf(transaction));
  const all = (): number[][] => Array.from({ length: history.size }, (_, transaction) => history.stepsOf(transaction));
  const transactions = reduce(remains(witness.flat()) ? witness : all(), (kept) => remains(kept.flat()), isLate);
  const steps = reduce(transactions.flat(), remains, isLate);
  return describe(history, project(history, steps), nameOfAnomaly(anomaly), !isLate());
}

function describe(original: TransactionHistory, located: readonly Located[], name: string, complete: boolean): MinimalTransactions {
  const history = stored(original, located);
  const { events, transactions } = history;
  const words = new Words(history);
  const operations = Array.from({ length: history.size }, (_, transaction) => {
    const invocation = transactions.invocation.get(transaction);
    const completion = transactions.completion.get(transaction);
    const process = history.processes[transactions.client.get(transaction)] ?? 0;
    const facts = [
      `process ${process}`,
      outcomes[transactions.outcome.get(transaction)],
      history.placeOf(Math.max(invocation, completion)),
    ];
    const steps = history.stepsOf(transaction).map((step) => words.step(step));
    const text = `${words.transaction(transaction)} (${facts.join(', ')}): ${steps.join(', ')}`;
    return { invoke: events.index[invocation] ?? invocation, complete: events.index[completion] ?? null, process, text };
  });
  const which = complete ? 'A minimal history' : 'The smallest history that was found in time';
  const heading = `${which} with ${name} has ${history.size} of the ${original.size} transactions, without their other steps and values:`;
  const text = [heading, ...operations.map((operation) => `  ${operation.text}`)];
  return { complete, events: located.map(({ event }) => event), operations, originalOperations: original.size, text };
}
