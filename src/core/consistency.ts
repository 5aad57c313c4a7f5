/**
 * The consistency levels that a system can promise for its transactions, and for single operations on keys. docs/guides/transactions.md and
 * docs/guides/consistency.md define them.
 */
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

/** For single operations on keys. No level comes before a weaker one, and the last one is the default. */
export const keyLevels = ['causal', 'sequential', 'linearizable'] as const;
export type KeyLevel = (typeof keyLevels)[number];

export const checkerOfKeyLevel: Readonly<Record<KeyLevel, string>> = {
  causal: 'causal-consistency',
  sequential: 'sequential-consistency',
  linearizable: 'linearizability',
};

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
  const level = parseAnyLevel(text, where);
  if (isTransactionLevel(level)) return level;
  const like = level === 'sequential' ? 'strong-session-serializable' : 'strict-serializable';
  throw badInput('unknown-consistency', `${where}: ${level} is a level of single operations; for transactions, use ${like}`);
}

/** A level of transactions or of keys, for an option that is read before the workload or the model is known. */
export function parseAnyLevel(text: unknown, where: string): ConsistencyLevel | KeyLevel {
  const name = String(text).trim().toLowerCase().replace(/^:/, '').replace(/[ _]/g, '-');
  const level = [...consistencyLevels, ...keyLevels].find((known) => known === name) ?? otherNames.get(name);
  if (level !== undefined) return level;
  const expected = `one of ${consistencyLevels.join(', ')}, or for keys one of ${keyLevels.join(', ')}`;
  throw badInput('unknown-consistency', `${where}: expected ${expected}, got "${String(text)}"`);
}

function isTransactionLevel(level: string): level is ConsistencyLevel {
  return consistencyLevels.some((known) => known === level);
}

export function isKeyLevel(level: string): level is KeyLevel {
  return keyLevels.some((known) => known === level);
}
