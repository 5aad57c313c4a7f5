/** Finds a small history that is still invalid. It removes whole rows first, because a read depends on every write of a row. */
import type { ConsistencyLevel, Json } from '../../../src/core/index.ts';
import type { MinimalTransactions } from '../minimize.ts';
import type { MinimalEvent } from '../projection.ts';
import { reduce } from '../reduce.ts';
import { checkRows } from './check.ts';
import { type Row, RowHistory, type RowStep, type RowTransaction } from './history.ts';
import { describeStep, stepAsJson } from './words.ts';

export function minimizeRows(history: RowHistory, level: ConsistencyLevel, budgetMs: number): MinimalTransactions {
  const deadline = performance.now() + budgetMs;
  const isLate = (): boolean => performance.now() >= deadline;
  const remains = (rows: readonly Row[], readers: readonly RowTransaction[]): boolean =>
    checkRows(stored(project(history, rows, readers)), level, { budgetMs: deadline - performance.now() }).verdict === 'invalid';
  const rows = reduce([...history.rows.values()], (kept) => remains(kept, history.transactions), isLate);
  const readers = reduce(history.transactions, (kept) => remains(rows, kept), isLate);
  const events = project(history, rows, readers);
  const part = stored(events);
  const operations = part.transactions.map(({ invoke, complete, process, outcome, steps }) => {
    const index = part.events[invoke]?.index ?? invoke;
    const text = `T${index} (process ${process}, ${outcome}): ${steps.map(describeStep).join('; ')}`;
    return { invoke: index, complete: complete === undefined ? null : (part.events[complete]?.index ?? complete), process, text };
  });
  const originalOperations = history.transactions.length;
  const heading = `A smaller invalid history has ${operations.length} of the ${originalOperations} transactions, without their other rows:`;
  // Single steps are not removed, so it need not be minimal.
  return { complete: false, events, operations, originalOperations, text: [heading, ...operations.map(({ text }) => `  ${text}`)] };
}

/** All writes of these rows, and the reads of them by these transactions. */
function project({ events }: RowHistory, rows: readonly Row[], readers: readonly RowTransaction[]): MinimalEvent[] {
  const isKept = new Set<Row | RowTransaction>([...rows, ...readers]);
  return events.flatMap(({ transaction, type, index }): MinimalEvent[] => {
    const { process, isInit, finalFrom } = transaction;
    const steps = transaction.steps.flatMap((step): RowStep[] => {
      if (step.f !== 'r' && step.f !== 'rp') return isKept.has(step.version.row) ? [step] : [];
      if (!isKept.has(transaction) || (step.f === 'r' && !isKept.has(step.row))) return [];
      if (step.f === 'r') return [type === 'ok' ? step : { f: 'r', row: step.row }];
      const found = (step.found ?? []).filter(({ row }) => isKept.has(row));
      return [{ f: 'rp', predicate: step.predicate, ...(type === 'ok' && { found }) }];
    });
    const value: Json = isInit ? Object.fromEntries(steps.map((step) => stepAsJson(step).slice(1))) : steps.map(stepAsJson);
    return steps.length === 0
      ? []
      : [{ index, process, type, f: isInit ? 'init' : 'txn', value, ...(finalFrom !== undefined && { final: true }) }];
  });
}

function stored(events: readonly MinimalEvent[]): RowHistory {
  const history = new RowHistory();
  for (const event of events) history.add(event);
  return history;
}
