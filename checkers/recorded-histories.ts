/** Checks a history without a run, with the checker that its model needs: that of linearizability, of transactions, or a weaker one. */
import { type ParsedEvent, ParseError, type RecordedHistory } from 'porcupine-wasm';
import { OutOfMemory, withMemoryLimit } from 'porcupine-wasm/files';
import { badInput, type HistoryReading, parseAnyLevel, roundMs } from '../src/core/index.ts';
import { type CheckedOperations, eventualChecker, eventualModels } from './eventual/index.ts';
import * as objects from './linearizability/index.ts';
import { checkSource, type HistoryChecker, type HistoryOptions, type Source } from './recorded/index.ts';
import {
  type CheckedKeys,
  type CheckedTransactions,
  type Isolation,
  isListOfBalances,
  keyChecker,
  keyModels,
  noReadAfterTransfer,
  noTransferSucceeded,
  transactionChecker,
  transactionModels,
} from './transactions/index.ts';

export const fileModelNames: readonly string[] = [...new Set([...objects.fileModelNames, ...transactionModels, ...eventualModels])];

export interface HistoryFileOptions extends objects.HistoryCheckOptions, HistoryOptions {}

/** The fields of `Isolation` are present for lists and registers of transactions, and `data` for the eventual models. */
export interface HistoryCheck extends objects.HistoryCheck, Partial<Isolation>, Partial<Pick<CheckedOperations, 'data'>> {
  /** The memory limit ended the check, and its operations were not counted. */
  readonly isCutShort?: true;
  /** How the history was read. Absent if `isCutShort`. */
  readonly reading?: HistoryReading;
}

/** Checks a file, a Jepsen store folder or standard input (`-`). Throws FaultlineError for bad input. */
export function checkHistoryFile(path: string, model: string | objects.Model, options: HistoryFileOptions = {}): HistoryCheck {
  return checkRecords(path, model, options);
}

/** Also checks the records that a user's test holds in an array, by the rules for files. */
export function checkRecords(source: Source, model: string | objects.Model, options: HistoryFileOptions = {}): HistoryCheck {
  const startedMs = performance.now();
  const checker = chooseHistoryChecker(model, options);
  try {
    return withMemoryLimit(options.memoryBytes, () => checkSource(source, checker, options));
  } catch (error) {
    if (!(error instanceof OutOfMemory)) throw error;
    const reason = 'the history needs more memory than the limit; raise --memory';
    const ms = roundMs(performance.now() - startedMs);
    return {
      model: checker.name,
      verdict: 'unknown',
      reason,
      operations: 0,
      ms,
      partitions: [],
      findings: [],
      warnings: [],
      isCutShort: true,
    };
  }
}

function chooseHistoryChecker(given: string | objects.Model, options: HistoryFileOptions): HistoryChecker<HistoryCheck> {
  if (typeof given === 'object') return objectsAtLevel(given, options);
  if (!fileModelNames.includes(given))
    throw badInput('unknown-model', `expected a model out of ${fileModelNames.join(', ')}, got '${given}'`);
  if (eventualModels.includes(given)) return converted(eventualChecker(given, options), (checked) => ({ ...checked, partitions: [] }));
  const model = transactionModels.find((name) => name === given);
  if (model === undefined) return objectsAtLevel(given, options);
  const { consistency, allowNegativeBalances, init = [] } = options;
  const mayBeLinearizable = model === 'bank' && consistency === undefined && allowNegativeBalances !== true && Array.isArray(init);
  return mayBeLinearizable ? bankByShape(options) : converted(transactionChecker({ ...options, model }), asHistoryCheck);
}

/** Another level stays an option that the checker has no use for. */
function objectsAtLevel(given: string | objects.Model, options: HistoryFileOptions): HistoryChecker<HistoryCheck> {
  const checker = objects.objectChecker(given, options);
  const level = options.consistency === undefined ? undefined : parseAnyLevel(options.consistency, 'consistency');
  if (level === 'linearizable') return { ...checker, uses: [...checker.uses, 'consistency'] };
  const hasKeys = typeof given === 'string' && keyModels.includes(given);
  return hasKeys && (level === 'causal' || level === 'sequential')
    ? converted(keyChecker(checker, level, options), asHistoryCheck)
    : checker;
}

function converted<Result>(checker: HistoryChecker<Result>, convert: (result: Result) => HistoryCheck): HistoryChecker<HistoryCheck> {
  return {
    ...checker,
    checkLong(file, reading, log) {
      const result = checker.checkLong(file, reading, log);
      return result === undefined ? undefined : convert(result);
    },
    checkRead: (read, unit, log) => convert(checker.checkRead(read, unit, log)),
  };
}

/** Transactions span keys, and so do the weaker levels of keys, so there are no partitions. */
function asHistoryCheck({ minimum, ...checked }: CheckedTransactions | CheckedKeys): HistoryCheck {
  if (minimum === undefined) return { ...checked, partitions: [] };
  const operations = minimum.operations.map((operation) => ({ ...operation, weakened: 'none' as const, retold: true }));
  return { ...checked, partitions: [], minimum: { ...minimum, key: '', forgotten: [], operations } };
}

/** The linearizable model of the workload `transfers` is also called `bank`. It takes the histories whose reads return lists of numbers. */
function bankByShape(options: HistoryFileOptions): HistoryChecker<HistoryCheck> {
  const ofTotals = converted(transactionChecker({ ...options, model: 'bank' }, { refusesLists: true }), asHistoryCheck);
  return {
    ...ofTotals,
    checkRead(read, unit, log) {
      if (!read.events.some((event) => isAnsweredRead(event) && isListOfBalances(event.value))) return ofTotals.checkRead(read, unit, log);
      const linearizable = objects.objectChecker('bank', options);
      const { init = linearizable.init } = options;
      if (options.init === undefined) mustStartWith(init as readonly number[], read);
      log.init = init;
      const checked = linearizable.checkRead(read, unit, log);
      const which = `the reads return lists, so the history is checked for linearizability, from the balances ${JSON.stringify(init)}`;
      const reason = checked.verdict === 'valid' ? whyIdle(read.events) : undefined;
      const doubt = reason === undefined ? {} : ({ verdict: 'unknown', reason } as const);
      return { ...checked, ...doubt, warnings: [`${which}; --init TOTAL checks only the total`, ...checked.warnings] };
    },
  };
}

/** Why no read of a bank could have been wrong. */
function whyIdle(events: readonly ParsedEvent[]): string | undefined {
  let notFailed = 0;
  let hasReadAfterTransfer = false;
  for (const event of events) {
    if (event.f === 'transfer' && typeof event.process === 'number')
      notFailed += Number(event.type === 'invoke') - Number(event.type === 'fail');
    hasReadAfterTransfer ||= notFailed > 0 && isAnsweredRead(event);
  }
  return notFailed === 0 ? noTransferSucceeded : hasReadAfterTransfer ? undefined : noReadAfterTransfer;
}

function isAnsweredRead({ process, type, f }: ParsedEvent): boolean {
  return typeof process === 'number' && type === 'ok' && f === 'read';
}

/** Balances that the user did not give must not cause a violation. */
function mustStartWith(assumed: readonly number[], { events, lines }: RecordedHistory): void {
  const sumOf = (balances: readonly unknown[]): number => balances.reduce((sum: number, balance) => sum + Number(balance), 0);
  const first = events.findIndex(isAnsweredRead);
  const isInitial = !events.slice(0, first).some(({ f }) => f === 'transfer');
  const fits = ({ value }: ParsedEvent): boolean =>
    Array.isArray(value) && value.length === assumed.length && sumOf(value) === sumOf(assumed);
  const firstBalances = JSON.stringify(events[first]?.value);
  if (isInitial ? firstBalances === JSON.stringify(assumed) : events.some((event) => isAnsweredRead(event) && fits(event))) return;
  const found = `expected reads that return lists to start from the balances ${JSON.stringify(assumed)}, got ${firstBalances.slice(0, 60)}`;
  const remedy =
    "give the initial balances to check linearizability, like --init '[60,40]', or the total to check only that, like --init 100";
  throw new ParseError('bad-init', `${found}; ${remedy}`, lines[first] ?? 1, 1);
}
