import { badInput, decideRunOutcome, defined, type Json, type Outcome, readingLines } from '../core/index.ts';
import { checkRecords, type FieldMap, type HistoryCheck } from '../registry/index.ts';
import { findingLines } from '../report/index.ts';
import { parseDuration } from '../suite/index.ts';

const BUDGET = '60s';

/**
 * What a test records: one event when a client starts an operation and one when the answer comes, in the order in which they happen. A
 * process has one operation open at a time. `ok`: the operation happened; `fail`: it certainly did not; `info`: unknown, as after a
 * time-out of a write.
 */
export interface RecordedEvent {
  readonly process: number;
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  /** The operation: `read`, `write` or `cas` for a register; the model defines which operations exist. */
  readonly f: string;
  readonly key?: string;
  /** The argument; in the answer to a read, the value that was read. */
  readonly value?: Json;
  /** Only for `fail`: the reason, like `precondition-failed`. */
  readonly error?: string;
  /** The value that a failed compare-and-swap found. */
  readonly seen?: Json;
  /** Marks a transaction or a read that shows the state after all faults have ended. */
  readonly final?: boolean;
}

/** Options have the same names as on the command line: `faultline check --help` explains them. */
export interface CheckOptions {
  /** The model that the history should obey: `register`, `kv`, `queue`, `list-append` and others. */
  readonly model: string;
  /** The promised level: for keys `sequential` or `causal`, and for transactions one like `snapshot-isolation`. Default: the strongest. */
  readonly consistency?: string;
  /** For transactions: a search for an order that ends at the budget passes, instead of being inconclusive. */
  readonly acceptUndecided?: boolean;
  /** For the model `bank`: accounts may be overdrawn. */
  readonly allowNegativeBalances?: boolean;
  /** The value of every key at the start, instead of the model's own. */
  readonly init?: Json;
  /** Also look for the smallest history that is still invalid. */
  readonly minimize?: boolean;
  /** The longest time that the search may take. Default: `60s`. */
  readonly budget?: string | number;
  /** The most memory that reading and checking may take. Default: 1 GiB for a search. */
  readonly memoryBytes?: number;
  /** For `total-queue`: whether a dequeue of unknown outcome can have taken an element. Default: `may-remove`. */
  readonly unansweredDequeue?: 'may-remove' | 'removes-nothing';
  readonly failedCas?: 'observe' | 'ignore';
  readonly nil?: 'value' | 'nothing';
  /** Format of the file. Default: detected from its content. */
  readonly format?: string;
  /** The names of fields that have no usual spelling, like `--field`: `{ value: 'payload' }`. */
  readonly fields?: FieldMap;
  /** Operations that are read as others, like `--operation`: `{ 'final-read': 'read' }`. The empty name skips one. */
  readonly operations?: Readonly<Record<string, string>>;
  /** Fields that do not matter. */
  readonly skipFields?: readonly string[];
  /** Refuses a history with a field, a result or an operation that is not read. */
  readonly strict?: boolean;
  /** For `total-queue`: further errors with which a failed dequeue says that the queue is empty. */
  readonly emptyErrors?: readonly string[];
  /** What orders the events if their times contradict their positions. Default: both must give the same verdict. */
  readonly order?: 'lines' | 'time';
  /** Whether values are pairs `[key, value]`. Default: detected. */
  readonly independent?: boolean;
}

export interface CheckedHistory extends HistoryCheck {
  readonly outcome: Outcome;
  /** Undefined only if the outcome is `pass`. Otherwise readable text: the operations that no order explains. */
  readonly problem: string | undefined;
}

/**
 * Checks a history that a test has recorded, or a history file (also one of Jepsen's), like `faultline check`. The search runs in this
 * thread. Rejects with a `FaultlineError` if the input is not a history.
 */
export async function check(
  history: readonly (RecordedEvent | Readonly<Record<string, unknown>>)[] | string,
  options: CheckOptions,
): Promise<CheckedHistory> {
  const { model, budget = BUDGET, ...others } = options;
  const { order } = others;
  if (typeof history !== 'string' && !Array.isArray(history))
    throw badInput(
      'bad-history',
      `check: expected an array of records or the path of a file, got ${history === null ? null : typeof history}`,
    );
  if (order !== undefined && order !== 'lines' && order !== 'time')
    throw badInput('bad-order', `check: order: expected lines or time, got "${order}"`);
  const rules = { ...defined(others), budgetMs: parseDuration(budget, 'check: budget') };
  const checked = checkRecords(history, model, rules);
  return { ...checked, outcome: decideRunOutcome([checked]), problem: checked.verdict === 'valid' ? undefined : explain(checked) };
}

function explain({ verdict, reason = verdict, findings, minimum, hint, reading }: HistoryCheck): string {
  return [
    reason,
    ...findingLines(findings),
    ...(minimum?.text ?? []),
    ...(hint === undefined ? [] : [hint]),
    ...readingLines(reading),
  ].join('\n');
}
