import { firstIndex } from './collections.ts';
import type { Ms } from './time.ts';

/** An interval of a run's time. */
export interface Span {
  readonly fromMs: Ms;
  readonly toMs: Ms;
}

/** The first of the sorted `moments` at this time or later. */
export function firstAtOrAfter(moments: readonly Ms[], atMs: Ms): Ms | undefined {
  return moments[firstIndex(moments.length, (i) => (moments[i] ?? 0) >= atMs)];
}

/** Sorts spans by their start, and removes overlaps. */
export function withoutOverlaps(all: readonly Span[]): Span[] {
  const spans: Span[] = [];
  for (const { fromMs, toMs } of [...all].sort((a, b) => a.fromMs - b.fromMs)) {
    const begin = Math.max(fromMs, spans.at(-1)?.toMs ?? fromMs);
    if (toMs > begin) spans.push({ fromMs: begin, toMs });
  }
  return spans;
}

/** How much of `span` lies in `sorted`, which comes from `withoutOverlaps`. */
export function timeWithin(span: Span, sorted: readonly Span[]): Ms {
  const first = firstIndex(sorted.length, (i) => (sorted[i]?.toMs ?? 0) > span.fromMs);
  const end = firstIndex(sorted.length, (i) => (sorted[i]?.fromMs ?? 0) >= span.toMs);
  return first < end ? lagWithin(span, sorted.slice(first, end)) : 0;
}

/** How much of `span` lies in `lags`, which do not overlap. */
export function lagWithin(span: Span, lags: readonly Span[]): Ms {
  let lagMs = 0;
  for (const { fromMs, toMs } of lags) lagMs += Math.max(0, Math.min(toMs, span.toMs) - Math.max(fromMs, span.fromMs));
  return lagMs;
}
