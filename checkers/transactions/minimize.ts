/**
 * Finds a small history with the same anomaly. It starts from the witness, and removes transactions and then steps while the anomaly
 * remains. A write that is removed also disappears from the reads that saw it.
 */
import type { Json } from '../../src/core/index.ts';
import { type Anomaly, nameOfAnomaly } from './anomalies.ts';
import { type Inference, infer } from './check.ts';
import { NONE } from './columns.ts';
import { citedSteps, stepAsJson } from './explain.ts';
import { OK, OPEN, outcomes, type TransactionEvent, TransactionHistory } from './history.ts';
import { reduce } from './reduce.ts';
import { Words } from './words.ts';

export interface MinimalEvent extends TransactionEvent {
  readonly f: string;
  readonly value: Json;
  readonly index: number;
}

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
  const witness = transactionsOf(inference, anomaly).map((transaction) => history.stepsOf(transaction));
  const all = (): number[][] => Array.from({ length: history.size }, (_, transaction) => history.stepsOf(transaction));
  const transactions = reduce(remains(witness.flat()) ? witness : all(), (kept) => remains(kept.flat()), isLate);
  const steps = reduce(transactions.flat(), remains, isLate);
  return describe(history, project(history, steps), nameOfAnomaly(anomaly), !isLate());
}

/** The transactions of the witness, and those whose reads show the order of its writes or that they committed. */
function transactionsOf({ history, reads, lists, registers }: Inference, anomaly: Anomaly): number[] {
  const { steps, versions, elements } = history;
  const { links = [], support = [] } = anomaly;
  const reasons = links.flatMap(({ fromStep, toStep }) => (fromStep === NONE ? [] : (registers?.reasonFor(fromStep, toStep)?.steps ?? [])));
  const cited = [...citedSteps(anomaly), ...reasons];
  const owners = (found: readonly number[]): number[] => found.filter((step) => step !== NONE).map((step) => steps.transaction.get(step));
  const shown = new Set([...links.map(({ from }) => from), ...support, ...owners(cited)]);
  const related = [...shown]
    .flatMap((transaction) => history.stepsOf(transaction))
    .flatMap((step) => {
      const version = steps.element.get(step) === NONE ? NONE : elements.version.get(steps.element.get(step));
      const longest = lists === undefined ? NONE : versions.read.get(lists.longest.get(steps.key.get(step)));
      return [reads.source.get(step), version === NONE ? NONE : versions.read.get(version), longest];
    });
  return [...new Set([...shown, ...owners(related)])].sort((a, b) => a - b);
}

interface Located {
  /** The position among the events of the original. */
  readonly position: number;
  readonly event: MinimalEvent;
}

/** The events of the history with only these steps. */
function project(history: TransactionHistory, kept: readonly number[]): Located[] {
  const { events, steps, elements, transactions, versions, finalReadsFrom } = history;
  const isKept = new Set(kept);
  const keeps = (element: number): boolean => elements.write.get(element) === NONE || isKept.has(elements.write.get(element));
  // Without its value, a read of a register would claim that the key was empty.
  const isOrphan = (step: number): boolean => {
    const element = steps.version.get(step) === NONE ? NONE : versions.element.get(steps.version.get(step));
    return history.model === 'rw-register' && element !== NONE && !keeps(element);
  };
  const located = [...new Set(kept.map((step) => steps.transaction.get(step)))].flatMap((transaction): Located[] => {
    const own = history.stepsOf(transaction).filter((step) => isKept.has(step) && !isOrphan(step));
    const answered = own.map((step) => stepAsJson(history, step, keeps));
    const invoked = answered.map(([f, key, value]) => [f, key, f === 'r' ? null : value]);
    const process = history.processes[transactions.client.get(transaction)] ?? 0;
    const at = (position: number, type: MinimalEvent['type'], value: Json): Located => ({
      position,
      event: { index: events.index[position] ?? position, process, type, f: 'txn', value },
    });
    const outcome = transactions.outcome.get(transaction);
    const invocation = at(transactions.invocation.get(transaction), 'invoke', invoked);
    if (outcome === OPEN) return [invocation];
    return [
      invocation,
      at(transactions.completion.get(transaction), outcomes[outcome] as MinimalEvent['type'], outcome === OK ? answered : invoked),
    ];
  });
  if (finalReadsFrom !== NONE && located.some(({ position }) => position >= finalReadsFrom)) {
    const index = (events.index[finalReadsFrom] ?? 0) - 1;
    located.push({
      position: finalReadsFrom - 0.5,
      event: { index, process: 'nemesis', type: 'info', f: 'phase', value: { name: 'final-reads' } },
    });
  }
  return located.sort((a, b) => a.position - b.position);
}

function stored(original: TransactionHistory, located: readonly Located[]): TransactionHistory {
  const history = new TransactionHistory(original.model);
  for (const { event, position } of located) history.add(event, original.events.line.get(Math.ceil(position)));
  return history;
}

function describe(original: TransactionHistory, located: readonly Located[], name: string, complete: boolean): MinimalTransactions {
  const history = stored(original, located);
  const { events, transactions } = history;
  const words = new Words(history);
  const operations = Array.from({ length: history.size }, (_, transaction) => {
    const [invocation, completion] = [transactions.invocation.get(transaction), transactions.completion.get(transaction)];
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
