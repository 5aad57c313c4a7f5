import type { OperationReference, Partition } from '../history.ts';
import type { ContainerConflict } from './elements.ts';
import type { SetConflict } from './set-windows.ts';
import type { TextConflict, ZoneConflict } from './zones.ts';

export type Conflict = TextConflict | ZoneConflict | ContainerConflict | SetConflict;

export type Decision =
  | { readonly verdict: 'valid' }
  | {
      readonly verdict: 'invalid';
      /** Position in the partition's events: the first that cannot be explained. */
      readonly at: number;
      readonly conflict: Conflict;
      /** Candidates in an order that explains all operations that had returned before. */
      readonly order: readonly number[];
    };

/** Checks the whole history. `conflictOf` checks only the first events; operations that are open at their end have an unknown outcome. */
export function firstConflict(
  length: number,
  conflictOf: (until: number) => Conflict | undefined,
  orderOf: (until: number) => readonly number[],
): Decision {
  const lastConflict = conflictOf(length);
  return lastConflict === undefined ? { verdict: 'valid' } : invalid(length, lastConflict, conflictOf, orderOf);
}

/**
 * Finds the first event that cannot be explained, on first access. It uses binary search, because a history that is invalid up to some
 * event stays invalid. `lastConflict` is the conflict of all events; `orderOf` returns an order of valid events.
 */
export function invalid(
  length: number,
  lastConflict: Conflict,
  conflictOf: (until: number) => Conflict | undefined,
  orderOf: (until: number) => readonly number[],
): Decision {
  return new Invalid(() => halve(length, lastConflict, conflictOf, orderOf));
}

type Details = Pick<Decision & { verdict: 'invalid' }, 'at' | 'conflict' | 'order'>;

class Invalid implements Details {
  readonly verdict = 'invalid';
  private readonly find: () => Details;
  private found: Details | undefined;

  constructor(find: () => Details) {
    this.find = find;
  }

  get at(): number {
    return this.details.at;
  }

  get conflict(): Conflict {
    return this.details.conflict;
  }

  get order(): readonly number[] {
    return this.details.order;
  }

  private get details(): Details {
    this.found ??= this.find();
    return this.found;
  }
}

function halve(
  length: number,
  lastConflict: Conflict,
  conflictOf: (until: number) => Conflict | undefined,
  orderOf: (until: number) => readonly number[],
): Details {
  let conflict = lastConflict;
  let good = 0;
  let bad = length;
  while (bad - good > 1) {
    const middle = (good + bad) >>> 1;
    const found = conflictOf(middle);
    if (found === undefined) good = middle;
    else {
      bad = middle;
      conflict = found;
    }
  }
  return {
    at: good,
    conflict,
    // In a long history the order costs more than all the rest, and not every caller needs it.
    get order() {
      return orderOf(good);
    },
  };
}

/**
 * The few operations that contradict each other, whatever the order of the others. The position of each operation defines its role:
 * `never-written`: [the operation that saw the value]. `two-successors`: two that replaced the same value. `orders-differ`: two reads.
 * `out-of-order`: the second must come after the first, but returned before the first was called. `overlap`: [the first to return, the last
 * to be called] of one value, then of another; each value was held all the time between. `inside`: the same of one value; then [the last to
 * be called, the first to return] of another, which must be held at some time between. `no-root`: one of a cycle of operations that each
 * replaced the value of the next. The initial value has no operation, so its position is omitted. For containers and sets see
 * `ContainerConflict` and `SetConflict`; `no-order` has no operations.
 */
export interface Contradiction {
  readonly kind: Conflict['kind'];
  /** One to four operations, for containers up to twelve; an operation with two roles appears once. */
  readonly operations: readonly OperationReference[];
}

export function conflictToContradiction({ kind, events }: Conflict, partition: Partition): Contradiction {
  const candidates = [...new Set(events.map((event) => partition.events[event]?.candidate ?? -1))].filter((index) => index >= 0);
  const operations = candidates.flatMap((index) => {
    const candidate = partition.candidates[index];
    if (candidate === undefined) return [];
    return [{ invoke: candidate.invoke, complete: candidate.complete ?? null, unknown: candidate.unknown }];
  });
  return { kind, operations };
}
