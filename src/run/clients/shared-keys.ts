/**
 * Short-lived keys that all clients share, as in Elle. Clients meet on the same keys however much their speeds differ, and they often meet
 * on a key that is just being created, for which a database has other code than for an update.
 *
 * Failed operations do not use a key up. So what was written before an outage is still read after it, and the number of keys, with the time
 * for their final reads, grows only with the work that the system may have done.
 */
import { type Completion, type Draw, type Operation, otherKeys, type Workload } from '../../core/index.ts';

export class SharedKeys {
  readonly #workload: Workload;
  readonly #keyCount: number;
  readonly #changesPerKey: number;
  /** The key in each slot whose first key has been replaced. */
  readonly #successors = new Map<number, string>();
  /** The keys that have been drawn, and not yet replaced. */
  readonly #active = new Map<string, { readonly slot: number; changeCount: number }>();
  #replacedCount = 0;

  constructor(workload: Workload, keyCount: number, changesPerKey: number) {
    this.#workload = workload;
    this.#keyCount = keyCount;
    this.#changesPerKey = changesPerKey;
  }

  draw(draw: Draw): string {
    const slot = draw.integer(0, this.#keyCount - 1);
    const key = this.#successors.get(slot) ?? `k${slot}`;
    if (!this.#active.has(key)) this.#active.set(key, { slot, changeCount: 0 });
    return key;
  }

  /** Must be called when an operation of the load has ended. */
  completed(operation: Operation, { type }: Completion): void {
    if (operation.readOnly || type === 'fail') return;
    const keys = new Set(otherKeys(this.#workload, operation));
    if (operation.key !== undefined) keys.add(operation.key);
    for (const key of keys) this.#countChange(key);
  }

  #countChange(key: string): void {
    const active = this.#active.get(key);
    if (active === undefined) return;
    active.changeCount += 1;
    if (active.changeCount < this.#changesPerKey) return;
    this.#active.delete(key);
    this.#successors.set(active.slot, `k${this.#keyCount + this.#replacedCount}`);
    this.#replacedCount += 1;
  }
}
