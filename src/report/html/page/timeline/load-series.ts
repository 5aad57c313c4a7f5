/** The numbers behind the plot of latency and throughput. */
import { getOrInsert } from '../../../../core/index.ts';
import { type Run, shades, weightAt } from '../../../story/run.ts';
import type { View } from './layout.ts';

const LOWEST_MS = 0.01;
/** A bucket with fewer successes has no quantiles. */
const QUANTILE_OPERATIONS_MIN = 5;
/** This share of the busy buckets defines the usual rate. The scale need not exceed the usual rate times `BURST_FACTOR`. */
const USUAL_SHARE = 0.9;
const BURST_FACTOR = 2;

interface LatencyScale {
  readonly decadesMs: readonly number[];
  /** Position from the top, 0 to 1. */
  y(ms: number): number;
}

const scales = new WeakMap<Run, LatencyScale>();

/** Logarithmic, in whole decades, and over the range of the whole run, so that zooming moves points only sideways. */
export function latencyScale(run: Run): LatencyScale {
  return getOrInsert(scales, run, () => {
    const { count, durationUs } = run.data.operations;
    let lowMs = 1;
    let highMs = 10;
    for (let row = 0; row < count; row += 1) {
      const ms = (durationUs[row] ?? -1) / 1000;
      if (ms < 0) continue;
      lowMs = Math.min(lowMs, Math.max(ms, LOWEST_MS));
      highMs = Math.max(highMs, ms);
    }
    const bottom = Math.floor(Math.log10(lowMs));
    const top = Math.ceil(Math.log10(highMs));
    return {
      decadesMs: Array.from({ length: top - bottom + 1 }, (_, i) => 10 ** (bottom + i)),
      y: (ms) => (top - Math.log10(Math.max(ms, 10 ** bottom))) / (top - bottom),
    };
  });
}

export interface Bucket {
  readonly fromMs: number;
  /** Operations a second that ended in the bucket, indexed by shade. */
  readonly rates: number[];
  /** Of the successful operations that were called in the bucket. */
  readonly latenciesMs: number[];
}

/** Divides the view into buckets that begin at multiples of their length. A row of a sample counts for those that it stands for. */
export function fillBuckets(run: Run, rows: Iterable<number>, { fromMs, toMs }: View, bucketMs: number): Bucket[] {
  const first = Math.floor(fromMs / bucketMs);
  const buckets = Array.from(
    { length: Math.floor(toMs / bucketMs) - first + 1 },
    (_, i): Bucket => ({ fromMs: (first + i) * bucketMs, rates: [0, 0, 0, 0], latenciesMs: [] }),
  );
  const bucketAt = (atMs: number): Bucket | undefined => buckets[Math.floor(atMs / bucketMs) - first];
  for (const row of rows) {
    const shade = run.shade(row);
    const startMs = run.startMs(row);
    const endMs = run.endMs(row);
    if (shade === shades.ok) bucketAt(startMs)?.latenciesMs.push(endMs - startMs);
    const rates = shade === shades.open ? undefined : bucketAt(endMs)?.rates;
    if (rates !== undefined) rates[shade] = (rates[shade] ?? 0) + (1000 * weightAt(run, startMs)) / bucketMs;
  }
  return buckets;
}

/** The p50 and the p99. Empty if the bucket has too few successes. */
export function quantilesOf({ latenciesMs }: Bucket): number[] {
  if (latenciesMs.length < QUANTILE_OPERATIONS_MIN) return [];
  const sorted = Float64Array.from(latenciesMs).sort();
  return [0.5, 0.99].map((share) => sorted[Math.ceil(sorted.length * share) - 1] ?? 0);
}

/** The rate that the scale must reach. A burst, such as the final reads, may exceed it, so that it does not flatten everything else. */
export function highestUsualRate(rates: readonly number[]): number {
  const sorted = rates.filter((rate) => rate > 0).sort((a, b) => a - b);
  const usual = sorted[Math.floor(sorted.length * USUAL_SHARE)] ?? 1;
  return Math.min(sorted.at(-1) ?? 1, usual * BURST_FACTOR);
}
