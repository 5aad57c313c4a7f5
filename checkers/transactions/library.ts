/** `import { checkTransactions } from 'faultline/transactions'`: the checker alone, without clusters and faults. */
export {
  type CaseView,
  type ConsistencyLevel,
  consistencyLevels,
  type DependencyView,
  FaultlineError,
  type StepView,
  type TransactionsEvidence,
  type TransactionView,
} from '../../src/core/index.ts';
export type { Isolation } from './check.ts';
export type { TransactionFinding } from './explain.ts';
export type { TransactionEvent } from './history.ts';
export { implies } from './levels.ts';
export type { MinimalTransactions } from './minimize.ts';
export { type CheckedTransactions, checkTransactionFile, checkTransactions, type TransactionOptions } from './recorded.ts';
