/** A part of a history as a history of its own. A write that is left out also disappears from the reads that saw it. */
import type { Json } from '../../src/core/index.ts';
import { NONE } from './columns.ts';
import { hasCommitted, type MarkedEvent, OK, OPEN, outcomes, stepAsJson, type TransactionEvent, TransactionHistory } from './history.ts';

export interface MinimalEvent extends TransactionEvent {
  readonly f: string;
  readonly value: Json;
  readonly index: number;
}

export interface Located {
  /** The position among the events of the original. */
  readonly position: number;
  readonly event: MinimalEvent & MarkedEvent;
}

/** The events of the history with only these steps. */
export function project(history: TransactionHistory, kept: readonly number[]): Located[] {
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
    const mark = history.markedFinal.has(transaction) ? { final: true } : {};
    const at = (position: number, type: MinimalEvent['type'], value: Json): Located => ({
      position,
      event: { index: events.index[position] ?? position, process, type, f: 'txn', value, ...mark },
    });
    const outcome = transactions.outcome.get(transaction);
    const invocation = at(transactions.invocation.get(transaction), 'invoke', invoked);
    if (outcome === OPEN) return [invocation];
    if (history.markedCommitted.has(transaction)) {
      const { position, event } = at(transactions.completion.get(transaction), 'info', answered);
      return [invocation, { position, event: { ...event, [hasCommitted]: true } }];
    }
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

export function stored(original: TransactionHistory, located: readonly Located[]): TransactionHistory {
  const history = new TransactionHistory(original.model);
  for (const { event, position } of located) history.add(event, original.events.line.get(Math.ceil(position)));
  return history;
}
