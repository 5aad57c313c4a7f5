import { performance } from 'node:perf_hooks';
import { type Clock, type Ms, roundMs, type Timer } from '../../core/index.ts';

/**
 * The event loop polls its sockets this often before a due timer fires, so that a time-out never overtakes an answer that has arrived.
 * In the first poll the proxy reads the bytes of the node, in the second the client reads those of the proxy.
 */
const POLL_PASS_COUNT = 2;
/** The longest delay of setTimeout. Longer timers use it several times. */
const SET_TIMEOUT_MAX_MS = 2 ** 31 - 1;
/** How often a clock notes that this process still runs. */
const HEARTBEAT_MS: Ms = 20;
/** The rest of a longer gap between two heartbeats is a stall. */
const HEARTBEAT_GAP_MAX_MS: Ms = 100;

export interface LocalClock extends Clock {
  awakeMs(): Ms;
  /** CLOCK_MONOTONIC in milliseconds when this clock is zero. It converts trace times, which are absolute, to times of this clock. */
  readonly monotonicStartMs: number;
  /** Cancels all timers. Timers that are set later never fire either. */
  stop(): void;
}

interface Pending extends Timer {
  readonly fire: () => void;
}

/**
 * Real time, counted from `startMs` of `performance.now()`. Timers fire in the order of their times, and timers of the same time in the
 * order in which they were set, as in virtual time. setTimeout itself does not keep this order when it is late.
 */
export function createLocalClock(startMs: number = performance.now()): LocalClock {
  /** Timers in the order in which they fire. */
  let queue: Pending[] = [];
  let wakeUp: NodeJS.Timeout | undefined;
  let wakesAt: Ms = 0;
  let firing = false;
  let stopped = false;
  let lastBeatMs = now();
  let stalledMs: Ms = 0;
  const heartbeat = setInterval(awakeMs, HEARTBEAT_MS).unref();

  return {
    monotonicStartMs: roundMs(Number(process.hrtime.bigint()) / 1e6 - (performance.now() - startMs)),
    now,
    awakeMs,
    timer(afterMs, fire) {
      const timer: Pending = { firesAt: roundMs(now() + Math.max(0, afterMs)), fire };
      if (stopped) return timer;
      queue.splice(countUpTo(timer.firesAt), 0, timer);
      wakeUp?.ref();
      arm();
      return timer;
    },
    cancel(timer) {
      // The call of setTimeout is not cancelled. If no timer is due then, it does nothing.
      for (let i = countUpTo(timer.firesAt) - 1; queue[i]?.firesAt === timer.firesAt; i -= 1) {
        if (queue[i] !== timer) continue;
        queue.splice(i, 1);
        if (queue.length === 0) wakeUp?.unref();
        return;
      }
    },
    stop() {
      stopped = true;
      queue = [];
      clearInterval(heartbeat);
      clearTimeout(wakeUp);
    },
  };

  function now(): Ms {
    return roundMs(performance.now() - startMs);
  }

  /** Each call is a heartbeat, so the first code that runs after a stall already knows of it. */
  function awakeMs(): Ms {
    const nowMs = now();
    stalledMs += Math.max(0, nowMs - lastBeatMs - HEARTBEAT_GAP_MAX_MS);
    lastBeatMs = nowMs;
    return nowMs - stalledMs;
  }

  /** Number of timers that fire at this time or earlier. */
  function countUpTo(ms: Ms): number {
    let low = 0;
    for (let high = queue.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if ((queue[middle]?.firesAt ?? 0) <= ms) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  function arm(): void {
    const next = queue[0];
    if (firing || next === undefined || (wakeUp !== undefined && wakesAt <= next.firesAt)) return;
    clearTimeout(wakeUp);
    const waitMs = next.firesAt - now();
    // A timer that is already due skips setTimeout, which would add a millisecond to each operation of a load without a rate.
    if (waitMs <= 0) return wake();
    wakesAt = next.firesAt;
    wakeUp = setTimeout(wake, Math.min(Math.ceil(waitMs), SET_TIMEOUT_MAX_MS));
  }

  /** setTimeout uses its own clock in whole milliseconds, and can fire a little early. Then this waits for the remaining time. */
  function wake(): void {
    wakeUp = undefined;
    const dueMs = now();
    if ((queue[0]?.firesAt ?? Number.POSITIVE_INFINITY) > dueMs) return arm();
    firing = true;
    afterPolls(POLL_PASS_COUNT, () => fireUpTo(dueMs));
  }

  /** Fires the timers that were due before the polls. Timers that became due during the polls wait for the next polls. */
  function fireUpTo(dueMs: Ms): void {
    try {
      for (let next = queue[0]; next !== undefined && next.firesAt <= dueMs; next = queue[0]) {
        queue.shift();
        next.fire();
      }
    } finally {
      firing = false;
      arm();
    }
  }
}

let sharedClock: LocalClock | undefined;

/** The clock for deadlines outside a cluster. Only pending timers keep the process alive. */
export function processClock(): Clock {
  sharedClock ??= createLocalClock();
  return sharedClock;
}

/** The event loop polls its sockets once between two calls of setImmediate. */
function afterPolls(count: number, then: () => void): void {
  setImmediate(() => (count > 1 ? afterPolls(count - 1, then) : then()));
}
