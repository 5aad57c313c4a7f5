/**
 * Finds keys that may be invalid while a run goes on, at a cost that does not grow with the run. Each key has a window of its recent
 * events. Once a window is valid, it is cut at the last write that overlapped no other operation and left a state of its own, because
 * nothing before that write matters afterwards, except operations of unknown outcome.
 *
 * Only the latest of those are kept, and costly windows are skipped. So this is no verdict, in either direction: the caller checks the
 * whole history of a suspect.
 */
import { type CheckOptions, check, type Model } from 'porcupine-wasm';
import { type ClientEvent, getOrInsert } from '../../src/core/index.ts';
import type { KeyIndex } from './key-index.ts';

const UNKNOWN_KEPT_MAX = 20;
/** A window that could not be cut is checked again when it has grown by this share, so that the work stays linear. */
const GROWTH_MIN = 0.1;
/** Clients wait while the windows are checked. A longer window is left to the final check. */
const WINDOW_EVENTS_MAX = 20_000;

interface Window {
  positions: number[];
  /** How many events of the key have entered the window so far. */
  takenCount: number;
}

export class RecentCheck {
  readonly #model: Model;
  readonly #index: KeyIndex;
  readonly #windows = new Map<string, Window>();

  constructor(model: Model, index: KeyIndex) {
    this.#model = model;
    this.#index = index;
  }

  /** Checks the windows that have grown, and returns the keys of the invalid ones. Those windows are cut too. */
  findSuspects(budget: CheckOptions): string[] {
    const grown = new Map<Window, readonly ClientEvent[]>();
    for (const [key, positions] of this.#index.positions) {
      const window = getOrInsert(this.#windows, key, () => ({ positions: [], takenCount: 0 }));
      const newCount = positions.length - window.takenCount;
      if (newCount <= GROWTH_MIN * window.positions.length || window.positions.length + newCount > WINDOW_EVENTS_MAX) continue;
      window.positions = window.positions.concat(positions.slice(window.takenCount));
      window.takenCount = positions.length;
      grown.set(
        window,
        window.positions.map((position) => this.#index.eventAt(position)),
      );
    }
    const events = [...grown.values()].flat().sort((a, b) => a.index - b.index);
    if (events.length === 0) return [];
    const { partitions } = check(this.#model, events, budget);
    for (const [window, own] of grown) {
      const kept = this.#neededOf(own);
      window.positions = window.positions.filter((_, i) => kept(i));
    }
    return partitions.flatMap(({ key, verdict }) => (verdict === 'invalid' ? [key] : []));
  }

  /** Returns whether the event at a position of the window must stay. */
  #neededOf(events: readonly ClientEvent[]): (position: number) => boolean {
    const open = new Map<number, number>();
    const unknown: number[][] = [];
    let cut = 0;
    for (const [position, event] of events.entries()) {
      if (event.type === 'invoke') {
        open.set(event.process, position);
        continue;
      }
      const invokedAt = open.get(event.process) ?? 0;
      open.delete(event.process);
      if (event.type === 'info') unknown.push([invokedAt, position]);
      const isAlone = open.size === 0 && invokedAt === position - 1;
      if (isAlone && event.type === 'ok' && this.#replaces(events[invokedAt] ?? event, event)) cut = invokedAt;
    }
    const beforeCut = unknown.filter(([invokedAt = 0]) => invokedAt < cut);
    const carried = new Set(beforeCut.slice(-UNKNOWN_KEPT_MAX).flat());
    return (position) => position >= cut || carried.has(position);
  }

  #replaces({ f, key = '', value: input }: ClientEvent, { value }: ClientEvent): boolean {
    const recorded = { f, key, input, value, outcome: 'ok' } as const;
    const operation = this.#model.interpret === undefined ? recorded : this.#model.interpret(recorded);
    return operation !== undefined && this.#model.replaces?.(operation) === true;
  }
}
