/** What the checkers of traces have in common. */
import type { CheckContext, CheckerResult, CheckerSession, Finding } from './checker.ts';
import type { HistoryEvent } from './operation.ts';
import type { TraceEvent } from './trace.ts';

export interface TraceReader {
  history?(event: HistoryEvent): void;
  event(event: TraceEvent): void;
  /** `blindSpot`: why events may be missing. Undefined if the trace is complete. */
  finish(blindSpot: string | undefined): CheckerResult;
}

/** A session that passes the events of a trace on, and keeps track of its gaps. */
export function traceSession({ traced }: Pick<CheckContext, 'traced'>, reader: TraceReader): CheckerSession {
  let blindSpot = traced ? undefined : 'the system writes no trace';
  return {
    history: (event) => reader.history?.(event),
    trace(item) {
      if (item.kind === 'event') reader.event(item.event);
      else blindSpot ??= `the trace of ${item.node} has a gap in boot ${item.boot} after event ${item.afterSeq}: ${item.reason}`;
    },
    finish: () => reader.finish(blindSpot),
  };
}

export type TraceReference = NonNullable<Finding['trace']>[number];

export function referTo({ node, boot, seq, at }: TraceEvent): TraceReference {
  return { node, boot, seq, at };
}

/** Adds the verdict. A finding outranks `unknownBecause`. */
export function withVerdict(result: Omit<CheckerResult, 'verdict' | 'reason'>, unknownBecause: string | undefined): CheckerResult {
  const [first] = result.findings;
  const undecided = unknownBecause !== undefined && { undecided: unknownBecause };
  if (first !== undefined) return { verdict: 'invalid', reason: first.message, ...result, ...undecided };
  return unknownBecause === undefined ? { verdict: 'valid', ...result } : { verdict: 'unknown', reason: unknownBecause, ...result };
}

/** Names the rules that a trace lacks a field or an event for. `needs`: by rule, what is missing. */
export function withSkippedRules(result: CheckerResult, needs: Readonly<Record<string, string>>): CheckerResult {
  const skipped = Object.entries(needs).map(([rule, what]) => `${rule} was not tested, since it needs ${what}`);
  if (skipped.length === 0) return result;
  if (result.verdict !== 'valid') return { ...result, notEvaluated: needs };
  return { ...result, reason: skipped.join('; '), notEvaluated: needs };
}

/** The number in a field of an event, which may be written as a text. Undefined if it has none. */
export function numberIn(event: TraceEvent, field: string): number | undefined {
  const value = Number(event[field] ?? Number.NaN);
  return Number.isNaN(value) ? undefined : value;
}
