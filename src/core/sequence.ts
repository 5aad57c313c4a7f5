import type { HistoryEvent } from './operation.ts';

/** The part of an array's interface that does not need all items in memory. A long run keeps most of its items in a file. */
export interface Sequence<Item> extends Iterable<Item> {
  readonly length: number;
  /** A negative index counts from the end. */
  at(index: number): Item | undefined;
  find(matches: (item: Item) => boolean): Item | undefined;
  findLast(matches: (item: Item) => boolean): Item | undefined;
  /** The result is in memory, so it should be a small part. */
  filter(matches: (item: Item) => boolean): Item[];
}

export interface GrowingSequence<Item> extends Sequence<Item> {
  push(item: Item): void;
}

/** The events of a run, each at its `index`. */
export type History = Sequence<HistoryEvent>;

/** The event that a finding cites. A checker of a module may cite any number, and a negative one is no event. */
export function citedEvent(history: History, index: number | null | undefined): HistoryEvent | undefined {
  return typeof index === 'number' && Number.isInteger(index) && index >= 0 ? history.at(index) : undefined;
}
