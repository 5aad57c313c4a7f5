/** Checks transactions that were recorded elsewhere: a history file in any format that `faultline check` reads, or records in memory. */
import type { ParsedEvent } from 'porcupine-wasm';
import { mustFitMemory } from 'porcupine-wasm/files';
import { exampleOperationsLimit } from 'porcupine-wasm/internal/reading';
import {
  badInput,
  defaultConsistency,
  defined,
  type HistoryReading,
  type Json,
  parseConsistency,
  type Verdict,
} from '../../src/core/index.ts';
import { checkSource, type HistoryChecker, type HistoryOptions, RefusedEvent, type Session, sessionChecker } from '../recorded/index.ts';
import { accountsOf, Bank, bankVocabulary, totalOf } from './bank.ts';
import { conclude, type Inference, type Isolation, infer, pickIsolationFields, type SearchOptions } from './check.ts';
import { NONE } from './columns.ts';
import type { TransactionFinding } from './explain.ts';
import { excerpt, RuleError, type TransactionEvent, TransactionHistory } from './history.ts';
import { type MinimalTransactions, minimize } from './minimize.ts';
import { checkRows } from './predicates/check.ts';
import { RowHistory } from './predicates/history.ts';
import { minimizeRows } from './predicates/minimum.ts';

export const transactionModels = ['list-append', 'rw-register', 'long-fork', 'closed-predicate', 'bank'] as const;

export interface TransactionOptions
  extends SearchOptions,
    Pick<HistoryOptions, 'format' | 'fields' | 'operations' | 'skipFields' | 'strict' | 'order' | 'independent' | 'nil'> {
  /** `long-fork` is `rw-register` at snapshot isolation, and its history may lack the writes. */
  readonly model: (typeof transactionModels)[number];
  /** The promised level. Default: `strict-serializable`. */
  readonly consistency?: string;
  /** For registers, the value of a key that was never written. For a bank, the total or the balances; default: those of the first read. */
  readonly init?: Json;
  readonly allowNegativeBalances?: boolean;
  /** Also find a minimal history with the worst anomaly, within `budgetMs`. */
  readonly minimize?: boolean;
}

/** The fields of `Isolation` are absent for a bank. */
export interface CheckedTransactions extends Partial<Isolation> {
  readonly model: string;
  readonly verdict: Verdict;
  /** Absent if the verdict is `valid`. */
  readonly reason?: string;
  /** The number of transactions. */
  readonly operations: number;
  readonly ms: number;
  /** One for each forbidden anomaly, the worst first. */
  readonly findings: readonly TransactionFinding[];
  readonly minimum?: MinimalTransactions;
  /** Facts about the records that matter for the verdict. */
  readonly warnings: readonly string[];
  readonly reading?: HistoryReading;
}

type Checked = Omit<CheckedTransactions, 'model' | 'ms' | 'warnings'>;

type Located = { readonly events: readonly ParsedEvent[]; readonly lines: readonly number[] };

const MINIMIZE_MS = 60_000;
/** The graphs and their components, estimated. */
const BYTES_PER_STEP = 100;
const BYTES_PER_TRANSACTION = 150;

/** Checks events in Elle's form, or any records that `faultline check` understands. Throws FaultlineError for bad input. */
export function checkTransactions(records: Iterable<object>, options: TransactionOptions): CheckedTransactions {
  if (typeof records !== 'object' || records === null || !(Symbol.iterator in records))
    throw badInput('bad-history', `expected an array of events, got ${excerpt(records)}`);
  return checkSource([...records], transactionChecker(options), options);
}

/** Checks a file, a Jepsen store folder, or standard input for `-`. Throws FaultlineError for bad input. */
export function checkTransactionFile(path: string, options: TransactionOptions): CheckedTransactions {
  return checkSource(path, transactionChecker(options), options);
}

/** The checker of a model for the front end. `refusesLists`: a bank does not take a list of numbers for balances. */
export function transactionChecker(
  options: TransactionOptions,
  { refusesLists = false }: { readonly refusesLists?: boolean } = {},
): HistoryChecker<CheckedTransactions> {
  const { model, init, allowNegativeBalances, nil } = options;
  if (!transactionModels.includes(model))
    throw badInput('unknown-model', `expected a model out of ${transactionModels.join(', ')}, got '${model}'`);
  const consistency = options.consistency === undefined ? undefined : parseConsistency(options.consistency, 'consistency');
  if (model === 'bank') {
    const start = init === undefined ? {} : { total: totalOf(init), accounts: accountsOf(init) };
    const rules = { ...start, ...defined({ allowNegativeBalances, consistency, refusesLists }) };
    const uses = ['init', 'nil', 'consistency', 'allowNegativeBalances'] as const;
    const reading = { isBuiltIn: true, mayLackInvocations: true };
    return sessionChecker({ name: model, uses, vocabulary: bankVocabulary, reading, open: () => bankSession(new Bank(rules)) }, options);
  }
  if (model === 'list-append' && (init ?? null) !== null && excerpt(init) !== '[]')
    throw badInput('bad-init', `expected no initial value, because lists start empty, got ${excerpt(init)}`);
  const level = consistency ?? (model === 'long-fork' ? 'snapshot-isolation' : defaultConsistency);
  if (model === 'closed-predicate') return rowChecker(options, level);
  const steps = [...(nil === 'nothing' ? [withoutNilReads] : []), ...(model === 'long-fork' ? [withImpliedWrites] : [])];
  return sessionChecker<Checked>(
    {
      name: model,
      uses: ['init', 'nil', 'consistency', 'acceptUndecided'],
      vocabulary: {},
      init: model === 'list-append' ? [] : null,
      // Elle's histories need not name the operation, and those of the long-fork test need no process.
      reading: { independent: false, mayLackInvocations: true, defaults: model === 'long-fork' ? { f: 'txn', process: 0 } : { f: 'txn' } },
      open: () => transactionSession(options, level),
      prepare: steps.length === 0 ? undefined : (history) => steps.reduce((changed: Located, step) => step(changed), history),
      withoutVerdict: ({ verdict, operations, findings }) => ({ verdict, operations, findings }),
      // Transactions often have a field such as their session, which would make a valid history invalid if it were the key.
      trustsOneObject: true,
    },
    options,
  );
}

function rowChecker(options: TransactionOptions, level: Isolation['consistency']): HistoryChecker<CheckedTransactions> {
  const open = (): Session<Checked> => {
    const history = new RowHistory();
    return {
      add: refusing((event, line) => history.add(event, line)),
      finish(limits) {
        const checked = checkRows(history, level, { ...options, ...limits });
        const { verdict, reason, findings } = checked;
        const minimizes = options.minimize === true && verdict === 'invalid';
        const minimum = minimizes ? minimizeRows(history, level, limits.budgetMs ?? MINIMIZE_MS) : undefined;
        return {
          verdict,
          ...defined({ reason, minimum }),
          operations: history.transactions.length,
          ...pickIsolationFields(checked),
          findings,
        };
      },
    };
  };
  return sessionChecker<Checked>(
    {
      name: options.model,
      uses: ['consistency', 'acceptUndecided'],
      vocabulary: {},
      init: null,
      reading: { independent: false, mayLackInvocations: true, defaults: { f: 'txn' } },
      open,
      withoutVerdict: ({ verdict, operations, findings }) => ({ verdict, operations, findings }),
      trustsOneObject: true,
    },
    options,
  );
}

function bankSession(bank: Bank): Session<Checked> {
  return {
    add: refusing((event, line) => bank.add(event, line)),
    finish() {
      const { counts, ...checked } = bank.finish();
      return { ...checked, operations: counts.transactions };
    },
  };
}

function transactionSession(options: TransactionOptions, level: Isolation['consistency']): Session<Checked> {
  const { model, init } = options;
  const history = model === 'list-append' ? new TransactionHistory(model) : new TransactionHistory('rw-register', init);
  // Each key of the events has its own lists or registers. A completion need not repeat the key.
  const keys = new Map<number | string, string | undefined>();
  return {
    add: refusing((event, line) => {
      if (event.type === 'invoke' && (event.key !== undefined || keys.size > 0)) keys.set(event.process, event.key);
      const key = keys.size === 0 ? undefined : keys.get(event.process);
      history.add(key === undefined || key === '' ? event : withSeparateKeys(event, key), line);
    }),
    finish(limits) {
      mustFitMemory(BYTES_PER_STEP * history.steps.key.length + BYTES_PER_TRANSACTION * history.size);
      const inference = infer(history, level, { ...options, ...limits });
      const checked = conclude(inference);
      const { verdict, reason, findings } = checked;
      const doubt = verdict === 'valid' ? whyNoWriteTested(inference) : undefined;
      if (doubt !== undefined)
        return { verdict: 'unknown', reason: doubt, operations: history.size, ...pickIsolationFields(checked), notRefuted: [], findings };
      const minimum = options.minimize === true ? minimize(inference, limits.budgetMs ?? MINIMIZE_MS) : undefined;
      return {
        verdict,
        ...defined({ reason }),
        operations: history.size,
        ...pickIsolationFields(checked),
        findings,
        ...defined({ minimum }),
      };
    },
  };
}

/** A run has a goal for this. Below the levels with real time, a store that drops every write breaks no rule. */
function whyNoWriteTested({ history: { steps, versions }, reads }: Inference): string | undefined {
  const readKeys = new Set<number>();
  const writtenKeys = new Set<number>();
  for (let step = 0; step < steps.key.length; step += 1) {
    const version = steps.version.get(step);
    if (version !== NONE && versions.parent.get(version) !== NONE) return undefined;
    if (version !== NONE) readKeys.add(steps.key.get(step));
    else if (steps.element.get(step) !== NONE && reads.isCommitted[steps.transaction.get(step)] === 1) writtenKeys.add(steps.key.get(step));
  }
  if (![...readKeys].some((key) => writtenKeys.has(key)))
    return 'no key has both a committed write and a read, so there was nothing to check';
  return reads.counts.committed > exampleOperationsLimit ? 'no read ever found anything but the initial value' : undefined;
}

function refusing(add: Session<Checked>['add']): Session<Checked>['add'] {
  return (event, line) => {
    try {
      add(event, line);
    } catch (error) {
      throw error instanceof RuleError ? new RefusedEvent(error, error.line, error.index) : error;
    }
  };
}

function recordedSteps({ process, value }: TransactionEvent): unknown[][] {
  return typeof process === 'number' && Array.isArray(value) ? value.filter((step) => Array.isArray(step)) : [];
}

function withSeparateKeys(event: TransactionEvent, key: string): TransactionEvent {
  if (!Array.isArray(event.value)) return event;
  return { ...event, value: event.value.map((step) => (Array.isArray(step) && step.length > 1 ? step.with(1, [key, step[1]]) : step)) };
}

/** Removes each step that read nil from its completion and from its invocation. */
function withoutNilReads({ events, lines }: Located): Located {
  const changed = [...events];
  const invocations = new Map<number | string, number>();
  for (const [position, event] of events.entries()) {
    const { process, type, value } = event;
    if (type === 'invoke') invocations.set(process, position);
    if (type !== 'ok' || !Array.isArray(value)) continue;
    const isKept = (_: unknown, i: number): boolean => !['r', 'read'].includes(value[i]?.[0]) || (value[i][2] ?? null) !== null;
    for (const at of [invocations.get(process) ?? position, position]) {
      const { value: steps, ...rest } = events[at] ?? event;
      if (Array.isArray(steps)) changed[at] = { ...rest, value: steps.filter(isKept) };
    }
  }
  return { events: changed, lines };
}

/** If a history has only reads: for each value that was read, a write of unknown outcome that began before everything else. */
function withImpliedWrites({ events, lines }: Located): Located {
  if (events.some((event) => recordedSteps(event).some(([f]) => f === 'w' || f === 'write'))) return { events, lines };
  const writes = new Map<string, ParsedEvent>();
  const keys = new Map<number | string, string | undefined>();
  for (const event of events) {
    if (event.type === 'invoke') keys.set(event.process, event.key);
    const key = keys.get(event.process);
    for (const [, register, value = null] of event.type === 'ok' ? recordedSteps(event) : []) {
      const name = JSON.stringify([key, register, value]);
      const number = -1 - writes.size;
      if (value === null || writes.has(name)) continue;
      writes.set(name, { index: number, process: number, type: 'invoke', f: 'txn', ...defined({ key }), value: [['w', register, value]] });
    }
  }
  const numbered = events.map((event, index) => ({ index, ...event }));
  return { events: [...writes.values(), ...numbered], lines: [...new Array<number>(writes.size), ...lines] };
}
