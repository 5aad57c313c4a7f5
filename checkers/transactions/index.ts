/**
 * Checks the isolation of transactions, as Elle does: infers their dependencies from unique values, and looks for the cycles and other
 * anomalies that the promised level forbids. Where reads leave the order of writes open, it searches for one. See docs/guides/transactions.md.
 */

export { isListOfBalances } from './balances.ts';
export { noReadAfterTransfer, noTransferSucceeded } from './bank.ts';
export type { Isolation } from './check.ts';
export { bank, closedPredicate, listAppend, rwRegister } from './checkers.ts';
export { keyModels, unsettledReason } from './keys/check.ts';
export { causalConsistency, checkRunOfKeys, sequentialConsistency } from './keys/checkers.ts';
export { type CheckedKeys, keyChecker } from './keys/recorded.ts';
export { strongest as strongestLevels } from './levels.ts';
export {
  type CheckedTransactions,
  checkTransactions,
  transactionChecker,
  transactionModels,
} from './recorded.ts';
