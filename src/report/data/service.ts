/** The times in which no client was served. They follow from all operations, also from those that the page leaves out. */
import type { Ms } from '../../core/index.ts';
import type { Service, Span } from './report-data.ts';

/** A gap of at least this length, without a served operation of any client, is shown. */
const GAP_MIN_MS = 200;
/** Later gaps are only counted. */
export const GAPS_MAX = 20_000;
/** With more waits, a pause between two of them that is shorter than a gap counts as waiting too. */
const EXACT_WAITS_MAX = 50_000;

/** Takes the invocations and completions in the order of the history. */
export class ServiceCollector {
  readonly #quiet: Span[] = [];
  /** Times in which at least one client was waiting for an answer, as far as they may fall into a quiet time. In order. */
  readonly #waits: { fromMs: Ms; toMs: Ms }[] = [];
  #firstCallMs: Ms | undefined;
  #lastCallMs: Ms = 0;
  /** When an operation was last served, or else the first call. */
  #servedMs: Ms = 0;
  #omitted = 0;

  invoke(atMs: Ms): void {
    if (this.#firstCallMs === undefined) {
      this.#firstCallMs = atMs;
      this.#servedMs = atMs;
    }
    this.#lastCallMs = atMs;
  }

  /** Operations that were never answered do not count as waiting. */
  complete(fromMs: Ms, toMs: Ms, isServed: boolean): void {
    this.#addWait(fromMs, toMs);
    if (!isServed) return;
    this.#addQuiet(toMs);
    this.#servedMs = toMs;
    const quietUntilMs = this.#quiet.at(-1)?.toMs ?? Number.NEGATIVE_INFINITY;
    while (this.#waits.length > 0 && (this.#waits.at(-1)?.fromMs ?? 0) >= quietUntilMs) this.#waits.pop();
  }

  /** The search reaches from the first call to the last. */
  finish(): Service {
    this.#addQuiet(this.#lastCallMs);
    const quiet = this.#quiet.map(({ fromMs, toMs }) => ({ fromMs, toMs: Math.min(toMs, this.#lastCallMs) })).filter(isLongEnough);
    const calls = { fromMs: this.#firstCallMs ?? 0, toMs: this.#lastCallMs };
    return { calls, quiet, unserved: unservedParts(quiet, this.#waits), omitted: this.#omitted };
  }

  #addWait(fromMs: Ms, toMs: Ms): void {
    const wait = { fromMs, toMs };
    for (let last = this.#waits.at(-1); last !== undefined && this.#joins(last, wait); last = this.#waits.at(-1)) {
      wait.fromMs = Math.min(wait.fromMs, last.fromMs);
      this.#waits.pop();
    }
    this.#waits.push(wait);
  }

  /** Without a limit, a long outage would keep a span for each call that fails at once. */
  #joins(earlier: Span, later: Span): boolean {
    if (earlier.toMs >= later.fromMs) return true;
    return this.#waits.length >= EXACT_WAITS_MAX && earlier.toMs > this.#servedMs && later.fromMs - earlier.toMs < GAP_MIN_MS;
  }

  #addQuiet(toMs: Ms): void {
    const span = { fromMs: this.#servedMs, toMs };
    if (!isLongEnough(span)) return;
    if (this.#quiet.length < GAPS_MAX) this.#quiet.push(span);
    else this.#omitted += 1;
  }
}

function unservedParts(quiet: readonly Span[], waits: readonly Span[]): Span[] {
  let first = 0;
  return quiet.flatMap(({ fromMs, toMs }) => {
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
    return found.filter(isLongEnough);
  });
}

function isLongEnough({ fromMs, toMs }: Span): boolean {
  return toMs - fromMs >= GAP_MIN_MS;
}
