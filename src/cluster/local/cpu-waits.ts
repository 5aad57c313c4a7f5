/**
 * Tells a starved process from a hung one. Both are silent, and a busy machine proves neither. But
 * the kernel counts how long each thread waits for a CPU, and a blocked thread asks for none.
 */
import { type Clock, GRACE_FACTOR, type Ms, type Span } from '../../core/index.ts';
import { readThreadTimes, readTicksOfMachine, type ThreadTimes } from './procfs.ts';

const SAMPLE_MS: Ms = 1000;
/** Linux reports 100 clock ticks a second. */
const TICK_MS: Ms = 10;

export interface CpuSample {
  readonly atMs: Ms;
  /** The CPU time of the whole machine so far. */
  readonly busyMs: Ms;
  /** Of the harness and the nodes. */
  readonly threads: ReadonlyMap<number, ThreadTimes>;
}

/** Reports each second in which other programs starved the run, until the clock stops. */
export function watchCpuWaits(clock: Clock, starved: (span: Span) => void): void {
  const read = (): CpuSample => ({
    atMs: clock.now(),
    busyMs: TICK_MS * (readTicksOfMachine()?.busy ?? 0),
    threads: readThreadTimes(process.pid),
  });
  let before = read();
  const sample = (): void => {
    const after = read();
    if (isStarvedBetween(before, after)) starved({ fromMs: before.atMs, toMs: after.atMs });
    before = after;
    clock.timer(SAMPLE_MS, sample);
  };
  clock.timer(SAMPLE_MS, sample);
}

/**
 * Whether a thread was slowed by more than the grace of a deadline makes up for. Nodes that spin
 * also keep each other waiting, so other programs must have used more CPU than the run itself.
 */
export function isStarvedBetween(before: CpuSample, after: CpuSample): boolean {
  let ownMs = 0;
  let longestWaitMs = 0;
  for (const [id, { ranMs, waitedMs }] of after.threads) {
    const earlier = before.threads.get(id) ?? { ranMs: 0, waitedMs: 0 };
    ownMs += ranMs - earlier.ranMs;
    longestWaitMs = Math.max(longestWaitMs, waitedMs - earlier.waitedMs);
  }
  const othersMs = after.busyMs - before.busyMs - ownMs;
  const lengthMs = after.atMs - before.atMs;
  return othersMs > ownMs && lengthMs - longestWaitMs < lengthMs / GRACE_FACTOR;
}
