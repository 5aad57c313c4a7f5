/** The times around findings. Where a run has more of something than its page can hold, the page keeps what happened in these. */
import type { Finding, Ms, RunVerdict } from '../../core/index.ts';
import { findingsInOrder, oneOfEachKind, outlineViolation } from '../../findings/index.ts';
import type { Span } from './report-data.ts';

/** What happens this long before or after a moment of a finding is near it. */
export const NEAR_MS: Ms = 5000;
/** This many findings have their surroundings in the page. */
export const SURROUNDED_FINDINGS_MAX = 12;

/** The first finding, its harm, and the first finding of each other kind. */
export function leadingFindings({ results }: Pick<RunVerdict, 'results'>): Finding[] {
  const outline = outlineViolation(results);
  const ordered = [outline?.first ?? [], outline?.harm ?? [], findingsInOrder(results)].flat();
  return oneOfEachKind(ordered.map(({ finding }) => finding)).map((kind) => kind.finding);
}

/** Empty for a finding of an earlier release, which has no time. */
export function momentsOfFinding({ when, states = [] }: Finding): Ms[] {
  return when === undefined ? [] : [when.fromMs, when.toMs, ...states.map(({ atMs }) => atMs)];
}

/** The times within `distanceMs` of the leading findings, and of as many of their repetitions as the limit allows. In order and disjoint. */
export function spansNearFindings(verdict: Pick<RunVerdict, 'results'>, distanceMs: Ms = NEAR_MS): Span[] {
  const all = findingsInOrder(verdict.results).map(({ finding }) => finding);
  const findings = [...new Set([...leadingFindings(verdict), ...all])].slice(0, SURROUNDED_FINDINGS_MAX);
  return spansNear(findings, distanceMs);
}

/** In order and disjoint. */
export function spansNear(findings: readonly Finding[], distanceMs: Ms = NEAR_MS): Span[] {
  return joinSpans(findings.flatMap(momentsOfFinding).map((atMs) => around(atMs, distanceMs)));
}

export function around(atMs: Ms, distanceMs: Ms): Span {
  return widen({ fromMs: atMs, toMs: atMs }, distanceMs);
}

export function widen({ fromMs, toMs }: Span, byMs: Ms): Span {
  return { fromMs: fromMs - byMs, toMs: toMs + byMs };
}

/** The same times as spans that are in order and disjoint. */
export function joinSpans(spans: readonly Span[]): Span[] {
  const joined: { fromMs: Ms; toMs: Ms }[] = [];
  for (const { fromMs, toMs } of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = joined.at(-1);
    if (last !== undefined && fromMs <= last.toMs) last.toMs = Math.max(last.toMs, toMs);
    else joined.push({ fromMs, toMs });
  }
  return joined;
}

export function overlapsAny({ fromMs, toMs }: Span, spans: readonly Span[]): boolean {
  return spans.some((span) => span.fromMs <= toMs && fromMs <= span.toMs);
}

export function isWithinAny(atMs: Ms, spans: readonly Span[]): boolean {
  return spans.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
}
