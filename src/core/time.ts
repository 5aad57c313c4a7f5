/** Milliseconds, with at most three decimals, because the simulated world counts whole microseconds. */
export type Ms = number;

/** A pending timer; only the clock that made it can cancel it. */
export interface Timer {
  readonly firesAt: Ms;
}

/** The monotonic time of one world, zero when the run began. Callers cannot see whether it is real or virtual. */
export interface Clock {
  now(): Ms;
  /** Like `now`, but it stops while the harness stands still. Absent if that cannot happen. */
  readonly awakeMs?: (() => Ms) | undefined;
  timer(afterMs: Ms, fire: () => void): Timer;
  cancel(timer: Timer): void;
}

/** Called once. An error means that the requested change did not take effect. */
export type Done = (error?: Error) => void;

/**
 * A node's clock compared with the world's: it is `offsetMs` ahead, and gains `driftPpm` microseconds a second. Its timers run at the same
 * speed.
 */
export interface ClockRule {
  readonly offsetMs: Ms;
  readonly driftPpm: number;
}

/** Rounds to the three decimals that `Ms` may have. */
export function roundMs(ms: number): Ms {
  return Math.round(ms * 1000) / 1000;
}
