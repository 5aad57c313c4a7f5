/** Checks transactions that were recorded elsewhere: a history file in any format that `faultline check` reads, or records in memory. */
import { type FieldMap, hasSeveralLines, ParseError, type RecordedHistory, readRecords } from 'porcupine-wasm';
import { FileError, fileFormats, historyInStore, readHistoryFile, streamPlainLines } from 'porcupine-wasm/files';
import { badInput, defaultConsistency, defined, isJsonObject, type Json, parseConsistency, type Verdict } from '../../src/core/index.ts';
import { Bank } from './bank.ts';
import { conclude, type Isolation, infer, isolationOf, type SearchOptions } from './check.ts';
import type { TransactionFinding } from './explain.ts';
import { excerpt, RuleError, type TransactionEvent, TransactionHistory } from './history.ts';
import { type MinimalTransactions, minimize } from './minimize.ts';

export const transactionModels = ['list-append', 'rw-register', 'long-fork', 'bank'] as const;

export interface TransactionOptions extends SearchOptions {
  /** `long-fork` is `rw-register` at snapshot isolation, and its history may lack the writes. */
  readonly model: (typeof transactionModels)[number];
  /** The promised level. Default: `strict-serializable`. */
  readonly consistency?: string;
  /** For registers, the value of a key that was never written. For a bank, the total or the balances; default: those of the first read. */
  readonly init?: Json;
  readonly allowNegativeBalances?: boolean;
  /** Also find a minimal history with the worst anomaly, within `budgetMs`. */
  readonly minimize?: boolean;
  /** How to read the records, as for `faultline check`. With `independent`, each key of the test has its own lists or registers. */
  readonly format?: string;
  readonly fields?: FieldMap;
  readonly order?: 'lines' | 'time';
  readonly independent?: boolean;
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
}

type Checked = Omit<CheckedTransactions, 'model' | 'ms' | 'warnings'>;

/** Takes the events of one history. */
interface Session {
  add(event: TransactionEvent, line?: number): void;
  hasInexactNumber(): boolean;
  finish(): Checked;
}

const MINIMIZE_MS = 60_000;

/** Checks events in Elle's form, or any records that `faultline check` understands. Throws FaultlineError for bad input. */
export function checkTransactions(records: Iterable<object>, options: TransactionOptions): CheckedTransactions {
  if (typeof records !== 'object' || records === null || !(Symbol.iterator in records))
    throw badInput('bad-history', `expected an array of events, got ${excerpt(records)}`);
  return checkRead(undefined, options, () => readRecords([...records], readingOf(options)));
}

/** Checks a file, a Jepsen store folder, or standard input for `-`. Throws FaultlineError for bad input. */
export function checkTransactionFile(path: string, options: TransactionOptions): CheckedTransactions {
  const file = historyInStore(path) ?? path;
  const format = fileFormats.find((known) => known === options.format);
  if (format !== options.format)
    throw badInput('unknown-format', `expected a format out of ${fileFormats.join(', ')}, got '${options.format}'`);
  const reading = { ...readingOf(options), ...defined({ format }) };
  return (
    withInputErrors(file, () => checkStreamed(file, reading, options)) ?? checkRead(file, options, () => readHistoryFile(file, reading))
  );
}

/** Checks a history that `read` returns. `file` is undefined for records in memory. */
export function checkRead(file: string | undefined, options: TransactionOptions, read: () => RecordedHistory): CheckedTransactions {
  const session = openSession(options);
  return withInputErrors(file, () => {
    const history = read();
    const started = performance.now();
    const { byTime, incomplete } = history.doubts ?? {};
    const check = (into: Session, { events, lines }: Pick<RecordedHistory, 'events' | 'lines'>): Checked => {
      const hasLines = file !== undefined && hasSeveralLines(lines);
      const own = options.independent === true ? events.map(withSeparateKeys) : events;
      if (options.model === 'long-fork') for (const event of impliedWrites(own)) into.add(event);
      for (const [position, event] of own.entries()) into.add({ index: position, ...event }, hasLines ? lines[position] : undefined);
      return into.finish();
    };
    let checked = check(session, history);
    const timed = byTime === undefined ? checked : check(openSession(options), byTime);
    if (timed.verdict !== checked.verdict)
      checked = undecided(
        checked,
        `${checked.verdict} in the order of lines, but ${timed.verdict} in the order of times; choose with --order`,
      );
    if (incomplete !== undefined && checked.verdict === 'valid') checked = undecided(checked, incomplete);
    return { model: options.model, ...checked, ms: msSince(started), warnings: history.warnings };
  });
}

/** Undefined if the file must be read as a whole. */
function checkStreamed(
  file: string,
  reading: Parameters<typeof streamPlainLines>[1],
  options: TransactionOptions,
): CheckedTransactions | undefined {
  if (options.model !== 'list-append' && options.model !== 'rw-register') return undefined;
  const session = openSession(options);
  try {
    const warnings = streamPlainLines(file, reading, (event, line) => session.add(event, line));
    if (warnings === undefined || session.hasInexactNumber()) return undefined;
    const started = performance.now();
    return { model: options.model, ...session.finish(), ms: msSince(started), warnings };
  } catch (error) {
    // Two rounded numbers may look like a value that was written twice. And the reader refuses values that are nested too deep.
    if (error instanceof RangeError || (error instanceof RuleError && session.hasInexactNumber())) return undefined;
    throw error;
  }
}

/** Elle's histories need not name the operation, and those of the long-fork test need no process. */
function readingOf({ model, fields, order, independent = false }: TransactionOptions): Parameters<typeof readRecords>[1] & object {
  const defaults = model === 'bank' ? {} : model === 'long-fork' ? { f: 'txn', process: 0 } : { f: 'txn' };
  return { ...defined({ fields, order }), independent, defaults };
}

function openSession(options: TransactionOptions): Session {
  const { model, init, allowNegativeBalances, budgetMs = MINIMIZE_MS } = options;
  if (!transactionModels.includes(model))
    throw badInput('unknown-model', `expected a model out of ${transactionModels.join(', ')}, got '${model}'`);
  const consistency = options.consistency === undefined ? undefined : parseConsistency(options.consistency, 'consistency');
  if (model === 'bank') {
    const bank = new Bank(defined({ total: init === undefined ? undefined : totalOf(init), allowNegativeBalances, consistency }));
    const finish = (): Checked => {
      const { counts, ...checked } = bank.finish();
      return { ...checked, operations: counts.transactions };
    };
    return { add: (event, line) => bank.add(event, line), hasInexactNumber: () => false, finish };
  }
  if (model === 'list-append' && (init ?? null) !== null && excerpt(init) !== '[]')
    throw badInput('bad-init', `expected no initial value, because lists start empty, got ${excerpt(init)}`);
  const history = model === 'list-append' ? new TransactionHistory(model) : new TransactionHistory('rw-register', init);
  const finish = (): Checked => {
    const inference = infer(history, consistency ?? (model === 'long-fork' ? 'snapshot-isolation' : defaultConsistency), options);
    const checked = conclude(inference);
    const { verdict, reason, findings } = checked;
    const minimum = options.minimize === true ? minimize(inference, budgetMs) : undefined;
    return { verdict, ...defined({ reason }), operations: history.size, ...isolationOf(checked), findings, ...defined({ minimum }) };
  };
  return { add: (event, line) => history.add(event, line), hasInexactNumber: () => history.hasInexactNumber, finish };
}

function totalOf(init: Json): number {
  const balances = Array.isArray(init) || isJsonObject(init) ? Object.values(init) : [init];
  if (balances.every((balance) => typeof balance === 'number')) return balances.reduce((sum, balance) => sum + balance, 0);
  throw badInput('bad-init', `expected the total of the bank, or its balances, got ${excerpt(init)}`);
}

function stepsOf({ process, value }: TransactionEvent): unknown[][] {
  return typeof process === 'number' && Array.isArray(value) ? value.filter((step) => Array.isArray(step)) : [];
}

function withSeparateKeys(event: TransactionEvent & { readonly key?: string }): TransactionEvent {
  if (typeof event.process !== 'number' || !Array.isArray(event.value)) return event;
  return { ...event, value: event.value.map((step) => (Array.isArray(step) ? step.with(1, [event.key, step[1]]) : step)) };
}

/** If a history has only reads: for each value that was read, a write of unknown outcome that began before everything else. */
function impliedWrites(events: readonly TransactionEvent[]): TransactionEvent[] {
  if (events.some((event) => stepsOf(event).some(([f]) => f === 'w' || f === 'write'))) return [];
  const read = events.flatMap((event) => (event.type === 'ok' ? stepsOf(event) : [])).filter(([, , value]) => (value ?? null) !== null);
  const writes = new Map(read.map(([, key, value]) => [JSON.stringify([key, value]), ['w', key, value]]));
  return [...writes.values()].map((write, i) => ({ index: -1 - i, process: -1 - i, type: 'invoke', value: [write] }));
}

function undecided({ operations }: Checked, reason: string): Checked {
  return { verdict: 'unknown', reason, operations, findings: [] };
}

function withInputErrors<Result>(file: string | undefined, act: () => Result): Result {
  try {
    return act();
  } catch (error) {
    const place = file === undefined ? undefined : { file };
    if (error instanceof FileError) throw badInput(error.code, error.message, place);
    if (!(error instanceof RuleError || error instanceof ParseError)) throw error;
    const { code, message, line } = error;
    if (file !== undefined && line !== undefined)
      throw badInput(code, message, error instanceof ParseError ? { file, line, column: error.column } : { file, line });
    throw badInput(code, `event ${error instanceof RuleError ? error.index : error.line - 1}: ${message}`, place);
  }
}

function msSince(started: number): number {
  return Math.round((performance.now() - started) * 1000) / 1000;
}
