/** How long the scenarios for applications keep a dependency away, by the time limit of the run. */
import type { Ms } from './time.ts';

interface OutageDepth {
  /** The shortest time limit that allows it. */
  readonly timeLimitMs: Ms;
  readonly outageMs: Ms;
}

/** Each outage is a little longer than a usual timeout: 5 s, 30 s, one minute and two. */
const depths: readonly OutageDepth[] = [
  { timeLimitMs: 0, outageMs: 5500 },
  { timeLimitMs: 120_000, outageMs: 30_900 },
  { timeLimitMs: 600_000, outageMs: 65_000 },
  { timeLimitMs: 1_800_000, outageMs: 130_000 },
];

/** Waiting costs little in virtual time, so a simulation always has the second depth. */
export function outagesWithin(timeLimitMs: Ms, isSimulated: boolean): Ms[] {
  const allowed = depths.filter((depth, index) => depth.timeLimitMs <= timeLimitMs || (isSimulated && index === 1));
  return allowed.map(({ outageMs }) => outageMs);
}

/** The first depth that needs a longer time limit, and whose outage is longer than `reachedMs`. */
export function nextOutageDepth(timeLimitMs: Ms, reachedMs: Ms = 0): OutageDepth | undefined {
  return depths.find((depth) => depth.timeLimitMs > timeLimitMs && depth.outageMs > reachedMs);
}
