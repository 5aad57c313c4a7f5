/** Checks a history without a run, with the checker that its model needs: that of linearizability, of transactions, or a weaker one. */
import { badInput } from '../src/core/index.ts';
import { type CheckedOperations, checkEventualFile, checkEventualRecords, eventualModels } from './eventual/index.ts';
import * as objects from './linearizability/index.ts';
import {
  type CheckedTransactions,
  checkRead,
  checkTransactionFile,
  checkTransactions,
  hasNamedAccounts,
  type Isolation,
  type TransactionOptions,
  transactionModels,
} from './transactions/index.ts';

export const fileModelNames: readonly string[] = [...new Set([...objects.fileModelNames, ...transactionModels, ...eventualModels])];

export interface HistoryFileOptions
  extends objects.HistoryFileOptions,
    Pick<TransactionOptions, 'consistency' | 'allowNegativeBalances' | 'acceptUndecided'> {}

/** The fields of `Isolation` are present for lists and registers of transactions, and `data` for the eventual models. */
export interface HistoryCheck extends objects.HistoryCheck, Partial<Isolation>, Partial<Pick<CheckedOperations, 'data'>> {}

/** Checks a file, a Jepsen store folder or standard input (`-`). Throws FaultlineError for bad input. */
export function checkHistoryFile(path: string, model: string | objects.Model, options: HistoryFileOptions = {}): HistoryCheck {
  if (typeof model === 'string' && isEventual(model, options)) return { ...checkEventualFile(path, model, options), partitions: [] };
  const ofTransactions = transactionOptions(model, options);
  if (ofTransactions !== undefined) return asHistoryCheck(checkTransactionFile(path, ofTransactions));
  return objects.checkHistoryFile(path, model, options, bankByShape(objects.historyInStore(path) ?? path, model, options));
}

/** Checks the records that a user's test holds in an array, by the rules for files. */
export function checkRecords(records: readonly unknown[], model: string, options: HistoryFileOptions = {}): HistoryCheck {
  if (isEventual(model, options)) return { ...checkEventualRecords(records, model, options), partitions: [] };
  const ofTransactions = transactionOptions(model, options);
  if (ofTransactions !== undefined) return asHistoryCheck(checkTransactions(records as readonly object[], ofTransactions));
  return objects.checkRecords(records, model, options, bankByShape(undefined, model, options));
}

/** Throws for options that would change the verdict of another model, and that these would ignore. Their findings are always minimal. */
function isEventual(model: string, { consistency, allowNegativeBalances, init, nil, failedCas }: HistoryFileOptions): boolean {
  if (!eventualModels.includes(model)) return false;
  const given = { consistency, 'allow-negative-balances': allowNegativeBalances || undefined, init, nil, 'failed-cas': failedCas };
  const [unused] = Object.entries(given).find(([, value]) => value !== undefined) ?? [];
  if (unused !== undefined) throw badInput('unused-option', `the model ${model} has no use for the option ${unused}; leave it out`);
  return true;
}

/** Undefined if the history is to be checked for linearizability. Both checkers have a model `bank`; options or the reads tell them apart. */
function transactionOptions(given: string | objects.Model, options: HistoryFileOptions): TransactionOptions | undefined {
  const { consistency, allowNegativeBalances, init = [] } = options;
  const model = transactionModels.find((name) => name === given);
  if (allowNegativeBalances === true && model !== 'bank')
    throw badInput('unused-option', 'only the model bank has balances that may be negative');
  if (model === undefined && consistency !== undefined) {
    const name = typeof given === 'string' ? given : given.name;
    throw badInput(
      'unused-option',
      `a consistency level needs the model ${transactionModels.join(', ')}; ${name} is checked for linearizability`,
    );
  }
  const mayBeLinearizable = model === 'bank' && consistency === undefined && allowNegativeBalances !== true && Array.isArray(init);
  return model === undefined || mayBeLinearizable ? undefined : { ...options, model };
}

function bankByShape(file: string | undefined, model: string | objects.Model, options: HistoryFileOptions): objects.OtherCheck {
  return (read) =>
    model === 'bank' && hasNamedAccounts(read.events) ? asHistoryCheck(checkRead(file, { ...options, model }, () => read)) : undefined;
}

/** Transactions span keys, so there are no partitions. */
function asHistoryCheck({ minimum, ...checked }: CheckedTransactions): HistoryCheck {
  if (minimum === undefined) return { ...checked, partitions: [] };
  const operations = minimum.operations.map((operation) => ({ ...operation, weakened: 'none' as const, retold: true }));
  return { ...checked, partitions: [], minimum: { ...minimum, key: '', forgotten: [], operations } };
}
