import { partition } from '../history.ts';
import type { Model } from '../model.ts';

/**
 * A simple version of the search in assembly/: for each event, it tries every order of the open operations that a return may need. It has
 * no optimizations: no joined states, no operations left behind, no greedy steps, no dropped configurations; only equal ones are merged. It
 * is much slower, and easier to verify. For histories that are too long to try every order one by one. Returns for each key `valid` or the
 * event that fails.
 */
export function twin<State>(model: Model<State>, history: Parameters<typeof partition>[1]): Map<string, number | 'valid'> {
  return new Map(partition(model, history).map((part) => [part.key, searched(model, part)]));
}

interface Way<State> {
  readonly state: State;
  /** Open operations that are ordered already. */
  readonly placed: ReadonlySet<number>;
}

type Part = ReturnType<typeof partition>[number];

function searched<State>(model: Model<State>, { candidates, events }: Part): number | 'valid' {
  const open = new Set<number>();
  let ways: Way<State>[] = [{ state: model.init, placed: new Set() }];
  for (const { candidate, isReturn, event } of events) {
    if (!isReturn) {
      open.add(candidate);
      continue;
    }
    ways = distinct(
      everyOrder(ways, candidate)
        .filter(({ placed }) => placed.has(candidate))
        .map(({ state, placed }) => ({ state, placed: new Set([...placed].filter((index) => index !== candidate)) })),
    );
    open.delete(candidate);
    if (ways.length === 0) return event;
  }
  return 'valid';

  /** Everything that can be reached by ordering open operations, until the returning one is ordered. */
  function everyOrder(from: readonly Way<State>[], returning: number): Way<State>[] {
    const reached = [...from];
    const known = new Set(from.map(serializeWay));
    for (const way of reached) {
      if (way.placed.has(returning)) continue;
      for (const index of open) {
        if (way.placed.has(index)) continue;
        const operation = candidates[index]?.operation;
        const state = operation === undefined ? undefined : model.step(way.state, operation);
        if (state === undefined) continue;
        const next = { state, placed: new Set([...way.placed, index]) };
        const text = serializeWay(next);
        if (known.has(text)) continue;
        known.add(text);
        reached.push(next);
      }
    }
    return reached;
  }
}

function distinct<State>(ways: readonly Way<State>[]): Way<State>[] {
  return [...new Map(ways.map((way) => [serializeWay(way), way])).values()];
}

function serializeWay<State>({ state, placed }: Way<State>): string {
  const sorted = (_: string, value: unknown): unknown =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  return JSON.stringify([state, [...placed].sort((a, b) => a - b)], sorted);
}
