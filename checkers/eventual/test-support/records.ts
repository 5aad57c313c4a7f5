/** Checks records in memory, as `check()` does. */
import { checkSource, type HistoryOptions } from '../../recorded/index.ts';
import { type CheckedOperations, eventualChecker } from '../recorded.ts';

export function checkOperations(records: readonly unknown[], model: string, options: HistoryOptions = {}): CheckedOperations {
  return checkSource(records, eventualChecker(model, options), options);
}
