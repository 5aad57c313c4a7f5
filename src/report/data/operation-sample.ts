/**
 * Chooses the operations of a run that has more than its page can hold: those that findings cite, all those near findings, and an even
 * sample of the others. The choice is made at the invocation and does not depend on the outcome, so rates and latencies stay unbiased.
 */
import { isJsonObject, type Json, type Ms, type RunVerdict } from '../../core/index.ts';
import { isWithinAny, NEAR_MS, spansNearFindings } from './near-findings.ts';
import type { OperationSampling, Span } from './report-data.ts';

/** A run with more operations has a sample of about this size. */
export const SAMPLED_OPERATIONS_MAX = 100_000;
/** Besides the sample. */
export const NEAR_OPERATIONS_MAX = 50_000;
/** Multiples of the golden ratio spread evenly without a period. Every tenth operation would always be of the same of ten clients. */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

export class OperationSample {
  readonly #share: number;
  readonly #cited = new Set<number>();
  #complete: readonly Span[];
  #invokedCount = 0;
  #sampledCount = 0;
  #nearCount = 0;

  constructor(verdict: Pick<RunVerdict, 'ops' | 'results' | 'durationMs'>) {
    const count = verdict.ops.ok + verdict.ops.fail + verdict.ops.info;
    this.#share = Math.min(1, SAMPLED_OPERATIONS_MAX / count);
    this.#complete = this.#share === 1 ? [] : completeSpans(verdict, count / Math.max(1, verdict.durationMs));
    for (const { events = [], evidence = {} } of Object.values(verdict.results).flatMap(({ findings }) => findings)) {
      this.#cite(events);
      this.#cite(evidence);
    }
  }

  /** Takes each invocation, in order. */
  keeps(index: number, atMs: Ms): boolean {
    this.#invokedCount += 1;
    return this.#isNear(atMs) || this.#isSampled() || this.isCited(index);
  }

  isCited(index: number): boolean {
    return this.#cited.has(index);
  }

  /** Undefined if the run is short enough. */
  finish(): OperationSampling | undefined {
    return this.#share === 1 ? undefined : { share: this.#share, complete: this.#complete };
  }

  /** Each kind of evidence names events in fields of its own. Any whole number counts as one, which at worst keeps a few more operations. */
  #cite(value: Json): void {
    if (typeof value === 'number' && Number.isInteger(value)) this.#cited.add(value);
    else if (Array.isArray(value) || isJsonObject(value)) for (const item of Object.values<Json>(value)) this.#cite(item);
  }

  #isNear(atMs: Ms): boolean {
    if (!isWithinAny(atMs, this.#complete)) return false;
    this.#nearCount += 1;
    if (this.#nearCount < NEAR_OPERATIONS_MAX) return true;
    this.#complete = this.#complete
      .filter(({ fromMs }) => fromMs < atMs)
      .map(({ fromMs, toMs }) => ({ fromMs, toMs: Math.min(toMs, atMs) }));
    return this.#nearCount === NEAR_OPERATIONS_MAX;
  }

  /** The limit matters only if the history has far more operations than its verdict says. */
  #isSampled(): boolean {
    if ((this.#invokedCount * GOLDEN_RATIO) % 1 >= this.#share) return false;
    this.#sampledCount += 1;
    return this.#sampledCount <= 2 * SAMPLED_OPERATIONS_MAX;
  }
}

/** The spans are shortened until, at the average rate, their operations fill half of the limit. The rest is room for bursts. */
function completeSpans(verdict: Pick<RunVerdict, 'results'>, operationsPerMs: number): Span[] {
  for (let distanceMs = NEAR_MS; ; distanceMs /= 2) {
    const spans = spansNearFindings(verdict, distanceMs);
    const lengthMs = spans.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
    if (lengthMs * operationsPerMs <= NEAR_OPERATIONS_MAX / 2) return spans;
  }
}
