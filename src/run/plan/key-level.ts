/** Chooses the checker for single operations on keys: `linearizability`, unless the user or the module has named a weaker level. */
import {
  badInput,
  checkerOfKeyLevel,
  isKeyLevel,
  type JsonObject,
  type KeyLevel,
  type ResolvedSystem,
  type Workload,
} from '../../core/index.ts';
import { keyModels } from '../../registry/index.ts';
import { promisesToClients } from './systems.ts';

const keyCheckers: readonly string[] = Object.values(checkerOfKeyLevel);

function hasKeyLevels({ model }: Pick<Workload, 'model'>): boolean {
  return typeof model === 'string' && keyModels.includes(model);
}

/** Whether the workload would be checked for linearizability, although the module promises less with these settings. */
export function demandsTooMuch(workload: Workload, system: ResolvedSystem, settings: JsonObject): boolean {
  const promised = promisesToClients(system).keyConsistency?.(settings) ?? 'linearizable';
  return promised !== 'linearizable' && workload.checkers.includes('linearizability') && !hasKeyLevels(workload);
}

/** The checkers, with that of this level in place of the one for another. */
function atKeyLevel(checkers: readonly string[], level: KeyLevel): string[] {
  return [...new Set(checkers.map((name) => (keyCheckers.includes(name) ? checkerOfKeyLevel[level] : name)))];
}

export function atPromisedLevel(
  checkers: readonly string[],
  workload: Workload,
  system: ResolvedSystem,
  settings: JsonObject,
): readonly string[] {
  const promised = hasKeyLevels(workload) ? promisesToClients(system).keyConsistency?.(settings) : undefined;
  return promised === undefined ? checkers : atKeyLevel(checkers, promised);
}

/** For a run without transactions, whose user has named a level. */
export function atNamedLevel(checkers: readonly string[], level: string, workload: Pick<Workload, 'name' | 'model'>): string[] {
  const fits = level === 'linearizable' || hasKeyLevels(workload);
  if (isKeyLevel(level) && fits && checkers.some((name) => keyCheckers.includes(name))) return atKeyLevel(checkers, level);
  const ofTransactions = 'list-append, rw-register, closed-predicate, bank';
  const workloads = level === 'causal' ? `register, kv, ${ofTransactions}` : isKeyLevel(level) ? 'register, kv' : ofTransactions;
  const got = isKeyLevel(level) && hasKeyLevels(workload) ? `only the checkers ${checkers.join(', ')}` : `"${workload.name}"`;
  throw badInput('no-transactions', `consistency ${level}: expected a workload that is checked against a level (${workloads}), got ${got}`);
}

/** Whether the checkers let a node answer with old values for a while. */
export function allowsStaleReads(checkers: readonly string[]): boolean {
  return checkers.some((name) => keyCheckers.includes(name)) && !checkers.includes('linearizability');
}
