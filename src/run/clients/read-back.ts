/**
 * Reads the keys that were written during a scenario, before the load overwrites them. A later write would hide a lost one, and the final
 * reads cannot tell which scenario lost it.
 *
 * The load goes on meanwhile. A client whose next operation is due first reads the pending keys, and a write waits until its keys are read.
 * The reads are of a kind that the load sends too, so checkers judge them like any other read, and a system that is only eventually
 * consistent may answer with stale data.
 */
import { type Clock, finalOperations, type Ms, type Operation, otherKeys, type Plan, type Timer, type Workload } from '../../core/index.ts';

/** Of more keys than this, those that were written last are read. */
const KEYS_MAX = 256;

export interface KeyRead {
  readonly key: string;
  readonly operation: Operation;
  /** When its read-back began. */
  readonly sinceMs: Ms;
}

interface ReadBackRules {
  readonly readsKeysBack: boolean;
}

export class ReadBack {
  readonly #plan: Plan;
  readonly #workload: Workload;
  readonly #clock: Clock;
  readonly #rules: ReadBackRules;
  /** Since the last `begin`. The latest write comes last. */
  readonly #written = new Set<string>();
  readonly #kindsOfLoad = new Set<string>();
  /** The pending and the open reads, by key. */
  readonly #unread = new Map<string, KeyRead>();
  /** The last one is taken first, because a fault loses the latest writes. */
  #pending: KeyRead[] = [];
  /** These threads take no further reads, because their node may be stuck. */
  readonly #failedThreads = new Set<number>();
  readonly #waiting: (() => void)[] = [];
  #timeout: Timer | undefined;

  constructor(plan: Plan, workload: Workload, clock: Clock, rules: ReadBackRules) {
    this.#rules = rules;
    this.#plan = plan;
    this.#workload = workload;
    this.#clock = clock;
  }

  /** Has the clients read the keys that were written since the last call. */
  begin(): void {
    const sinceMs = this.#clock.now();
    for (const key of this.#written) {
      const operation = this.#unread.has(key) ? undefined : this.#findRead(key);
      if (operation === undefined) continue;
      const read = { key, operation, sinceMs };
      this.#unread.set(key, read);
      this.#pending.push(read);
    }
    this.#written.clear();
    this.#failedThreads.clear();
  }

  /** Whether each key was read, or the clients have given up. */
  isDone(): boolean {
    return this.#unread.size === 0;
  }

  /** Sets the timers for the read-backs that the plan has at fixed times. The load phase begins now. */
  schedule(): void {
    for (const atMs of this.#plan.load.readBacksAtMs ?? []) this.#clock.timer(atMs, () => this.begin());
  }

  /** Must be called when an operation of the load is sent, and when it ends: a write may take effect at any time in between. */
  note(operation: Operation): void {
    // Nothing begins a read-back in such a run, and a search over seeds should not pay for one.
    if (this.#plan.aims === undefined && this.#plan.load.readBacksAtMs === undefined) return;
    this.#kindsOfLoad.add(operation.f);
    if (operation.readOnly) return;
    for (const key of this.#keysOf(operation)) {
      this.#written.delete(key);
      this.#written.add(key);
    }
    for (const oldest of this.#written) {
      if (this.#written.size <= KEYS_MAX) break;
      this.#written.delete(oldest);
    }
  }

  /** The next read for this thread, if there is one. `completed` must follow. */
  take(thread: number): KeyRead | undefined {
    const read = this.#failedThreads.has(thread) ? undefined : this.#pending.pop();
    if (read !== undefined && this.#timeout === undefined) this.#restartTimeout();
    return read;
  }

  completed(read: KeyRead, thread: number, isOk: boolean): void {
    if (this.#unread.get(read.key) !== read) return;
    if (isOk) {
      this.#unread.delete(read.key);
      this.#restartTimeout();
    } else {
      this.#failedThreads.add(thread);
      this.#pending.unshift(read);
    }
    this.#wake();
  }

  /** Whether the operation could overwrite a key that is still to be read. */
  holdsBack(operation: Operation): boolean {
    return !this.isDone() && !operation.readOnly && this.#keysOf(operation).some((key) => this.#unread.has(key));
  }

  /** Calls `tryAgain` once, when a read has ended or the clients have given up. */
  wait(tryAgain: () => void): void {
    this.#waiting.push(tryAgain);
  }

  /** Undefined if the load has no read that can be aimed at the key. */
  #findRead(key: string): Operation | undefined {
    const { operations, remember, finalReads } = this.#workload;
    // A client with a memory reads on from its own position.
    if (!this.#rules.readsKeysBack || remember !== undefined) return undefined;
    const plain = Object.entries(operations)
      .filter(([, kind]) => kind.readOnly === true && kind.keyless !== true && kind.value === undefined)
      .map(([f]): Operation => ({ f, key, value: null, readOnly: true }));
    // Only `finalReads` can build the argument for a key, as that of a transaction which reads it.
    const withArgument = finalReads === undefined ? [] : finalOperations(this.#workload, [key]);
    return [...plain, ...withArgument].find((read) => read.readOnly && this.#kindsOfLoad.has(read.f) && this.#keysOf(read).includes(key));
  }

  #keysOf(operation: Operation): readonly string[] {
    const others = otherKeys(this.#workload, operation);
    return operation.key === undefined ? others : [operation.key, ...others];
  }

  /** The clients give up if no read succeeds in the time that one client needs to fail, and another one to make an attempt. */
  #restartTimeout(): void {
    const { operationTimeoutMs, attemptTimeoutMs } = this.#plan.load;
    if (this.#timeout !== undefined) this.#clock.cancel(this.#timeout);
    this.#timeout = this.isDone() ? undefined : this.#clock.timer(operationTimeoutMs + attemptTimeoutMs, () => this.#giveUp());
  }

  #giveUp(): void {
    this.#timeout = undefined;
    this.#pending = [];
    this.#unread.clear();
    this.#wake();
  }

  #wake(): void {
    for (const tryAgain of this.#waiting.splice(0)) tryAgain();
  }
}
