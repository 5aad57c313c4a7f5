/** Turns a stream that pushes changes into the answers of the operation `watch`. */
import type { AttemptResult, Json, WatchRequest } from '../core/index.ts';
import { error, ok } from './results.ts';

/** A change, whose value is null for a delete; or an end of the stream: the first revision that is left, or a failure. */
export type WatchItem =
  | readonly [revision: number, key: string, value: Json]
  | { readonly compacted: number; readonly automatic?: true }
  | Error;

/** Opens a stream that passes the changes from a revision on to `emit`, as they arrive, until `signal` is aborted. */
export type OpenStream = (from: number, emit: (item: WatchItem) => void, signal: AbortSignal) => Promise<unknown>;

/** How long an operation waits for its first event. */
const WAIT_MS = 50;
const EVENTS_AT_ONCE_MAX = 1000;

/** The stream of one connection. It stays open between operations, as long as each begins where the previous one ended. */
export class Watcher {
  readonly #open: OpenStream;
  #stream: { from: number; readonly items: WatchItem[]; readonly control: AbortController } | undefined;
  #wake = (): void => {};

  constructor(open: OpenStream) {
    this.#open = open;
  }

  /** Carries out a `watch` with this argument. */
  async next(argument: Json): Promise<AttemptResult> {
    const { from, reopen } = argument as WatchRequest;
    const isNew = reopen === true || this.#stream?.from !== from;
    if (isNew) this.close();
    this.#stream ??= { from, items: [], control: new AbortController() };
    const stream = this.#stream;
    const { items, control } = stream;
    const emit = (item: WatchItem): void => {
      items.push(item);
      if (this.#stream === stream) this.#wake();
    };
    try {
      if (isNew) await this.#open(from, emit, control.signal);
    } catch (cause) {
      if (this.#stream === stream) this.close();
      throw cause;
    }
    if (items.length === 0)
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        setTimeout(resolve, WAIT_MS);
      });
    const [first] = items;
    if (first !== undefined && !isChange(first)) {
      this.close();
      return first instanceof Error ? error('reset') : ok(first);
    }
    const end = items.findIndex((item, i) => i === EVENTS_AT_ONCE_MAX || !isChange(item));
    const events = items.splice(0, end < 0 ? items.length : end).filter(isChange);
    stream.from = Math.max(from, ...events.map(([revision]) => revision + 1));
    return ok({ events });
  }

  close(): void {
    this.#stream?.control.abort();
    this.#stream = undefined;
  }
}

function isChange(item: WatchItem): item is Extract<WatchItem, readonly unknown[]> {
  return Array.isArray(item);
}
