/** How long the phases of a drawn plan last, and how many operations must succeed in them. */

import type { LoadPlan, Ms, PhasesPlan, Timing } from '../../core/index.ts';
import { drawFromTable } from '../../nemesis/index.ts';

const timeLimitMinMs: Ms = 4000;
const timeLimitsMs: readonly Ms[] = [timeLimitMinMs, 5000, 6000, 8000, 10_000];
/** The CPU time of a run grows with its rounds of messages. Two short runs with different settings reach more than a long one. */
const roundsInLoadMax = 250;
/** The load phase lasts for at least this many of the longest failovers, so that one failover cannot fill it. */
const failoversInLoad = 8;

/** The required share of the operations that could succeed while faults are at work. `okMin` and `okMax` limit the result. */
const okShare = 0.03;
const okMin = 5;
const okMax = 20;

export function drawTimeLimitMs(seed: number, timing: Timing): Ms {
  const drawnMs = Math.min(drawFromTable(seed, 'safety', timeLimitsMs), Math.max(timeLimitMinMs, roundsInLoadMax * timing.roundMs));
  return Math.max(drawnMs, Math.ceil((failoversInLoad * timing.failoverMs[1]) / 500) * 500);
}

/** Long, because idle virtual time costs nothing, and a skipped read shows nothing. */
const finalReadsMs: Ms = 60_000;

/**
 * Limits of the majority and convergence phases, in virtual time: about thirty failed failovers in a row, the last operation of every
 * client, and clocks that do not advance after a jump. A cluster that needs longer is stuck, not slow.
 */
export function boundsOf(timing: Timing, { operationTimeoutMs }: LoadPlan): Pick<PhasesPlan, 'coreMs' | 'convergenceMs' | 'finalReadsMs'> {
  const boundMs = 10_000 + 30 * timing.failoverMs[1] + 2 * operationTimeoutMs;
  return { coreMs: boundMs, convergenceMs: boundMs, finalReadsMs };
}

/**
 * How many operations must succeed during faults, for the plan's rate and faults: easy for a working cluster, impossible for an idle one.
 */
export function okDemanded(majorityServesMs: Ms, { ratePerSecond }: LoadPlan): number {
  const expected = (ratePerSecond * majorityServesMs) / 1000;
  return Math.max(okMin, Math.min(okMax, Math.floor(expected * okShare)));
}
