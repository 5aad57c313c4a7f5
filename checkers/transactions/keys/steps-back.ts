/**
 * The search gives one example of each kind of cycle, and that may be a long one without a name. So one pass over the sessions also looks for
 * the two plainest mistakes: a client misses its own write, or goes back from a value that it has read.
 */
import { getOrInsert } from '../../../src/core/index.ts';
import type { KeyOperation } from './history.ts';
import type { ReadsFrom } from './reads-from.ts';

/** A version of a key, and the operation by which a session has come to it. `write` is undefined for the initial value. */
interface Visit {
  readonly write: KeyOperation | undefined;
  readonly by: KeyOperation;
}

interface Way {
  last: Visit | undefined;
  /** The first visit of each version. */
  readonly visits: Map<KeyOperation | undefined, Visit>;
}

/** The operations of the first example of each mistake. `readsFrom` must have no choices or guesses. */
export function stepsBack({ history, happened }: ReadsFrom): KeyOperation[][] {
  const ways = new Map<string, Way>();
  const examples = new Map<'own write' | 'read', KeyOperation[]>();
  for (const operation of history.operations.filter(({ isUnknown }) => !isUnknown)) {
    const way = getOrInsert(ways, `${operation.process} ${operation.key.name}`, (): Way => ({ last: undefined, visits: new Map() }));
    const visit = (write: KeyOperation | undefined): void => {
      way.last = { write, by: operation };
      if (!way.visits.has(write)) way.visits.set(write, way.last);
    };
    for (const { source } of happened.get(operation)?.reads ?? []) {
      if (source === undefined) continue;
      const { last, visits } = way;
      const { write } = source;
      if (last?.write !== undefined && last.write !== write && (visits.has(write) || isOlder(write, last.write))) {
        const needed = [write, visits.get(write)?.by, last.write, last.by, operation].filter((each) => each !== undefined);
        getOrInsert(examples, last.by === last.write ? 'own write' : 'read', () => needed);
      }
      visit(write);
    }
    if (operation.change !== undefined) visit(operation);
  }
  return [...examples.values()];
}

function isOlder(write: KeyOperation | undefined, other: KeyOperation): boolean {
  return write === undefined || (write.process === other.process && write.id < other.id && !write.isUnknown);
}
