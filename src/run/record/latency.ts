/** Percentiles of latency, and the times in which a system has not settled. */
import { firstIndex, type Ms, roundMs, type Span } from '../../core/index.ts';

/** A percentile needs so many operations. With fewer than 100, the 99th would just be the slowest. */
export const P99_OPERATIONS_MIN = 100;
const P50_OPERATIONS_MIN = 10;

/** What only the run itself knew about the recoveries from its faults. */
export interface Settling {
  /** From the beginning of each scenario until the runner had checked the recovery. */
  readonly scenarios: readonly Span[];
  /** When each new leader was seen, in order. */
  readonly electedAtMs: readonly Ms[];
  /** An election within this time after a fault is part of the recovery. */
  readonly withinMs: Ms;
}

interface Faulted {
  /** The periods during which at least one fault was at work, in order. */
  readonly stretches: readonly Span[];
  /** The successful writes, in the order of their ends. */
  readonly writes: Writes;
  readonly endMs: Ms;
}

export interface Writes {
  readonly fromMs: readonly Ms[];
  readonly toMs: readonly Ms[];
}

/**
 * Each period under faults, extended by the recovery, but not into the next period. A write may slip through before the election that a
 * fault has caused. So the recovery ends with the first write that began after that election, and not before the runner's check.
 */
export function unsettledSpans({ stretches, writes, endMs }: Faulted, settling: Settling | undefined): Span[] {
  const { scenarios = [], electedAtMs = [], withinMs = 0 } = settling ?? {};
  return stretches.map(({ fromMs, toMs }, i) => {
    const nextMs = stretches[i + 1]?.fromMs ?? Math.max(endMs, toMs);
    const latestMs = Math.min(nextMs, toMs + withinMs);
    const lastElectionMs = electedAtMs[firstIndex(electedAtMs.length, (at) => (electedAtMs[at] ?? 0) > latestMs) - 1] ?? 0;
    const scenario = scenarios[firstIndex(scenarios.length, (at) => (scenarios[at]?.toMs ?? 0) >= toMs)];
    const checkedMs = scenario !== undefined && scenario.fromMs <= toMs ? scenario.toMs : 0;
    const writtenMs = writes.toMs.length === 0 ? toMs : firstWriteAfter(writes, Math.max(toMs, lastElectionMs));
    return { fromMs, toMs: Math.min(Math.max(writtenMs, checkedMs), nextMs) };
  });
}

/** When the first write ended that began after this time. Infinite if there is none. */
function firstWriteAfter({ fromMs, toMs }: Writes, atMs: Ms): Ms {
  for (let i = firstIndex(toMs.length, (at) => (toMs[at] ?? 0) >= atMs); i < toMs.length; i += 1) {
    if ((fromMs[i] ?? 0) >= atMs) return toMs[i] ?? 0;
  }
  return Number.POSITIVE_INFINITY;
}

export interface Percentiles {
  readonly count: number;
  /** Null if there are too few operations. */
  readonly p50Ms: Ms | null;
  readonly p99Ms: Ms | null;
  /** Only without `p99Ms`: what it would be if the missing operations took no time. */
  readonly p99AtLeastMs?: Ms;
}

export function percentilesOf(parts: readonly (readonly Ms[])[]): Percentiles {
  const sorted = sortedLatencies(parts);
  const count = sorted.length;
  const p50Ms = count < P50_OPERATIONS_MIN ? null : atRank(sorted, 0.5);
  if (count >= P99_OPERATIONS_MIN) return { count, p50Ms, p99Ms: atRank(sorted, 0.99) };
  return { count, p50Ms, p99Ms: null, p99AtLeastMs: roundMs(sorted.at(-2) ?? 0) };
}

/** The quantile of all latencies together, however few they are. */
export function quantile(parts: readonly (readonly Ms[])[], share: number): Ms | null {
  const sorted = sortedLatencies(parts);
  return sorted.length === 0 ? null : atRank(sorted, share);
}

function sortedLatencies(parts: readonly (readonly Ms[])[]): Float64Array {
  const all = new Float64Array(parts.reduce((count, part) => count + part.length, 0));
  let filled = 0;
  for (const part of parts) {
    all.set(part, filled);
    filled += part.length;
  }
  return all.sort();
}

/** By nearest rank. */
function atRank(sorted: Float64Array, share: number): Ms {
  return roundMs(sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0);
}
