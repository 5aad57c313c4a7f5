/** The times in which no client was served, for the timeline and the coverage. */
import type { Span } from '../../../data/index.ts';
import { type Run, shades } from '../../../story/run.ts';

/** A gap of at least this length, without a served operation of any client, is shown. */
const GAP_MIN_MS = 200;
/** A very long run has longer buckets, so that only longer gaps are shown. */
const BUCKETS_MAX = 1_000_000;

interface Service {
  /** Times without a served operation, whether or not a client was waiting. */
  readonly quiet: readonly Span[];
  /** The parts of `quiet` in which calls were waiting or failing. A pause between two failures belongs to such a part. */
  readonly unserved: readonly Span[];
}

export function serviceOf(run: Run): Service {
  const known = services.get(run);
  if (known !== undefined) return known;
  const quiet = quietSpans(run);
  const waits = waitSpans(run);
  let first = 0;
  const unserved = quiet.flatMap(({ fromMs, toMs }) => {
    while (first < waits.length && (waits[first]?.toMs ?? 0) < fromMs) first += 1;
    const found: { fromMs: number; toMs: number }[] = [];
    for (let i = first; i < waits.length && (waits[i]?.fromMs ?? 0) < toMs; i += 1) {
      const part = { fromMs: Math.max(fromMs, waits[i]?.fromMs ?? 0), toMs: Math.min(toMs, waits[i]?.toMs ?? 0) };
      if (part.toMs <= fromMs) continue;
      const last = found.at(-1);
      // Only the last wait can end in a success. After a long pause, it does not show that the outage lasted until then.
      const hasFailed = part.toMs < toMs;
      if (last !== undefined && (hasFailed || part.fromMs - last.toMs < GAP_MIN_MS)) last.toMs = part.toMs;
      else found.push(part);
    }
    return found.filter((span) => span.toMs - span.fromMs >= GAP_MIN_MS);
  });
  const service = { quiet, unserved };
  services.set(run, service);
  return service;
}

const services: WeakMap<Run, Service> = new WeakMap();

/**
 * Searches from the first call to the last. Operations do not end in order, and there may be a million, so only the first and last end in
 * each short bucket are kept. This is enough, because two ends in one bucket are closer together than any gap.
 */
function quietSpans(run: Run): Span[] {
  const { startMs, endMs, shade } = run.columns;
  const bucketMs = Math.max(GAP_MIN_MS / 4, run.data.endMs / BUCKETS_MAX);
  const count = Math.floor(run.data.endMs / bucketMs) + 2;
  const first = new Float64Array(count).fill(Number.POSITIVE_INFINITY);
  const last = new Float64Array(count).fill(Number.NEGATIVE_INFINITY);
  for (let row = 0; row < startMs.length; row += 1) {
    const end = endMs[row] ?? 0;
    if (shade[row] !== shades.ok && shade[row] !== shades.no) continue;
    const bucket = Math.floor(end / bucketMs);
    if (end < (first[bucket] ?? 0)) first[bucket] = end;
    if (end > (last[bucket] ?? 0)) last[bucket] = end;
  }
  const found: Span[] = [];
  const stopMs = startMs.at(-1) ?? 0;
  let lastMs = startMs[0] ?? 0;
  const until = (ms: number) => {
    if (ms - lastMs >= Math.max(GAP_MIN_MS, bucketMs)) found.push({ fromMs: lastMs, toMs: ms });
  };
  for (let bucket = 0; bucket < count; bucket += 1) {
    if (first[bucket] === Number.POSITIVE_INFINITY) continue;
    until(Math.min(first[bucket] ?? 0, stopMs));
    lastMs = Math.max(lastMs, last[bucket] ?? 0);
  }
  until(stopMs);
  return found;
}

/** Times in which at least one client was waiting for an answer. Operations that were never answered do not count. */
function waitSpans({ columns: { startMs, endMs, shade } }: Run): Span[] {
  const spans: { fromMs: number; toMs: number }[] = [];
  for (let row = 0; row < startMs.length; row += 1) {
    if (shade[row] === shades.open) continue;
    const [fromMs, toMs] = [startMs[row] ?? 0, endMs[row] ?? 0];
    const last = spans.at(-1);
    if (last !== undefined && fromMs <= last.toMs) last.toMs = Math.max(last.toMs, toMs);
    else spans.push({ fromMs, toMs });
  }
  return spans;
}
