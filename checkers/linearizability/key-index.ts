import { type ClientEvent, getOrInsert, type History } from '../../src/core/index.ts';

/** The positions of each key's events in a history. With these, a checker can release the events, and fetch those of a few keys later. */
export class KeyIndex {
  /** In the order of the keys' first operations. */
  readonly #positions = new Map<string, number[]>();
  readonly #open = new Map<number, number[]>();
  readonly #answeringNodes = new Set<string>();
  readonly #history: History;
  eventCount = 0;
  operationCount = 0;
  hasOk = false;
  /** False if a process has completed nothing, or begun a second operation. Only a check of the whole history names that mistake. */
  isPaired = true;

  constructor(history: History) {
    this.#history = history;
  }

  /** A completion belongs to the key of its invocation, even if it names another key. */
  add({ process, type, key = '', node }: ClientEvent, position: number): void {
    const opened = this.#open.get(process);
    this.eventCount += 1;
    if ((type === 'invoke') !== (opened === undefined)) this.isPaired = false;
    if (type === 'invoke') {
      const positions = getOrInsert(this.#positions, key, () => []);
      positions.push(position);
      this.#open.set(process, positions);
      this.operationCount += 1;
      return;
    }
    opened?.push(position);
    this.#open.delete(process);
    if (type !== 'ok') return;
    this.hasOk = true;
    if (node !== undefined) this.#answeringNodes.add(node);
  }

  get positions(): ReadonlyMap<string, readonly number[]> {
    return this.#positions;
  }

  /** Every node that answered a client `ok`. */
  get answeringNodes(): ReadonlySet<string> {
    return this.#answeringNodes;
  }

  /** Splits the keys, in order, into groups of at most this many events. A longer key is a group of its own. */
  batches(keys: Iterable<string>, eventsMax: number): string[][] {
    const batches: string[][] = [];
    let room = 0;
    for (const key of keys) {
      const count = this.#positions.get(key)?.length ?? 0;
      if (count > room) {
        batches.push([]);
        room = eventsMax;
      }
      batches.at(-1)?.push(key);
      room -= count;
    }
    return batches;
  }

  /** In the order of the history. */
  eventsOf(keys: readonly string[]): ClientEvent[] {
    const positions = Uint32Array.from(keys.flatMap((key) => this.#positions.get(key) ?? []));
    return Array.from(positions.sort(), (position) => this.eventAt(position));
  }

  eventAt(position: number): ClientEvent {
    return this.#history.at(position) as ClientEvent;
  }
}
