/**
 * The one way to wait for a system. Time in which the harness stood still does not count against a
 * deadline: the nodes share its machine, and their traffic passes its proxies. So a stall neither
 * causes a finding nor erases one.
 */
import { type Clock, type Ms, roundMs, type Timer } from './time.ts';

/** Real time is noisy, so a missed bound is a finding only after this many times its length. */
export const GRACE_FACTOR = 3;

export interface Bound {
  /** The suite key or flag that changes the bound. Absent if the bound is fixed. */
  readonly setting?: string;
  readonly ms: Ms;
  /** The deadline expires after this many times `ms`. Default: 1. */
  readonly factor?: number;
  /** Added once, for a wait that the system is entitled to, like a backoff. */
  readonly extraMs?: Ms;
}

/** Begins when it is constructed. It sets no timer unless `onExpiry` is called. */
export class Deadline {
  readonly bound: Bound;
  readonly #clock: Clock;
  readonly #startMs: Ms;
  #periodCount = 1;
  #timer: Timer | undefined;

  constructor(clock: Clock, bound: Bound) {
    this.bound = bound;
    this.#clock = clock;
    this.#startMs = this.#now();
  }

  /** The value of `elapsedMs` at which the deadline expires. */
  get limitMs(): Ms {
    return this.bound.ms * (this.bound.factor ?? 1) * this.#periodCount + (this.bound.extraMs ?? 0);
  }

  /** Grants an expired deadline its time once more, for a system that makes progress. */
  extend(): void {
    this.#periodCount += 1;
  }

  /** The time since the beginning, without stalls. */
  elapsedMs(): Ms {
    return this.#now() - this.#startMs;
  }

  isExpired(): boolean {
    return this.#now() >= this.#startMs + this.limitMs;
  }

  /** Calls `expired` once, from a timer. It replaces an earlier callback. */
  onExpiry(expired: () => void): this {
    this.cancel();
    const leftMs = Math.max(0, roundMs(this.limitMs - this.elapsedMs()));
    this.#timer = this.#clock.timer(leftMs, () => {
      this.#timer = undefined;
      // In virtual time, a rounding error must not set a second timer.
      if (this.#clock.awakeMs === undefined || this.isExpired()) expired();
      else this.onExpiry(expired);
    });
    return this;
  }

  /** Withdraws the callback. The deadline can still be polled. */
  cancel(): void {
    if (this.#timer !== undefined) this.#clock.cancel(this.#timer);
    this.#timer = undefined;
  }

  #now(): Ms {
    return this.#clock.awakeMs?.() ?? this.#clock.now();
  }
}

/** "within 10 s (`settle`)", for a sentence that says what did not happen. */
export function withinBound({ setting, ms, factor = 1 }: Bound): string {
  const name = setting === undefined ? '' : ` (\`${setting}\`)`;
  const grace = factor > 1 ? `, nor within ${formatBound(ms * factor)}` : '';
  return `within ${formatBound(ms)}${name}${grace}`;
}

function formatBound(ms: Ms): string {
  return ms < 1000 ? `${Math.round(ms)} ms` : `${Math.round(ms) / 1000} s`;
}
