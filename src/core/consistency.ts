/** The consistency levels that a system can promise for its transactions. docs/guides/transactions.md defines them. */
import { badInput } from './error.ts';

/** Elle's names, and those of Biswas and Enea. No level comes before a weaker one. */
export const consistencyLevels = [
  'read-uncommitted',
  'strong-session-read-uncommitted',
  'strong-read-uncommitted',
  'read-committed',
  'strong-session-read-committed',
  'strong-read-committed',
  'monotonic-atomic-view',
  'biswas-enea-read-committed',
  'cursor-stability',
  'read-atomic',
  'biswas-enea-read-atomic',
  'update-atomic',
  'causal-cerone',
  'causal',
  'consistent-view',
  'parallel-snapshot-isolation',
  'repeatable-read',
  'snapshot-isolation',
  'strong-session-snapshot-isolation',
  'strong-snapshot-isolation',
  'serializable',
  'strong-session-serializable',
  'strict-serializable',
] as const;
export type ConsistencyLevel = (typeof consistencyLevels)[number];

/** The level that is checked if nobody names one. */
export const defaultConsistency: ConsistencyLevel = 'strict-serializable';

const otherNames: ReadonlyMap<string, ConsistencyLevel> = new Map([
  ['strong-serializable', 'strict-serializable'],
  ['biswas-enea-causal', 'causal'],
  ['conflict-serializable', 'serializable'],
  ['rola', 'update-atomic'],
  ['pl-1', 'read-uncommitted'],
  ['pl-2', 'read-committed'],
  ['pl-2+', 'consistent-view'],
  ['pl-2.99', 'repeatable-read'],
  ['pl-3', 'serializable'],
  ['pl-cs', 'cursor-stability'],
  ['pl-si', 'snapshot-isolation'],
  ['pl-ss', 'strict-serializable'],
]);

/** Also accepts other names of a level, and SQL's spelling (`REPEATABLE READ`). `where` (an option) starts the error message. */
export function parseConsistency(text: unknown, where: string): ConsistencyLevel {
  const name = String(text).trim().toLowerCase().replace(/^:/, '').replace(/[ _]/g, '-');
  const level = consistencyLevels.find((known) => known === name) ?? otherNames.get(name);
  if (level !== undefined) return level;
  throw badInput('unknown-consistency', `${where}: expected one of ${consistencyLevels.join(', ')}, got "${String(text)}"`);
}
