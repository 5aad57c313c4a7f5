/** Once the harness has failed in a way that harms the nodes, later findings prove nothing against the system. Earlier ones still count. */
import { type CheckerResult, citedEvent, type Finding, type History, type Ms } from '../../core/index.ts';
import type { RunPhasesResult } from '../phases/phases-result.ts';

/** The reasons of a checker whose findings do not count. */
export const doubts = {
  exhaustion: 'what it found may be a consequence of the exhausted resource',
  failedDisks: 'what it found may be a consequence of the disks that failed',
  failedFault: 'what it found may be a consequence of the fault that failed',
  /** Only in stored runs of earlier releases, which lack the measurement behind it. */
  starvation: 'what it found may be a consequence of the other runs, which starved this one',
} as const;

/** These checkers report what is missing, an answer or a line of a trace, so the age of their evidence says nothing. */
const aboutAbsence: readonly string[] = ['liveness', 'trace'];

export interface CheckedRun {
  readonly outcome: RunPhasesResult;
  readonly results: Readonly<Record<string, CheckerResult>>;
}

interface Doubt {
  readonly error: Error;
  readonly reason: (typeof doubts)[keyof typeof doubts];
  /** The last time at which the harness is known to have worked, and the number of crashes until then. */
  readonly fromMs: Ms;
  readonly crashCount: number;
  /** The time on the clock of trace events when the run's time is zero. */
  readonly monotonicStartMs: Ms;
}

/** The run, broken by the error, with only the findings whose evidence was complete before it. */
export function discount({ outcome, results }: CheckedRun, history: History, doubt: Doubt): CheckedRun {
  const { error, reason, fromMs, crashCount, monotonicStartMs } = doubt;
  const isEarly = ({ events = [], trace = [] }: Finding): boolean => {
    const timesMs = [
      ...events.map((index) => (citedEvent(history, index)?.time ?? Number.POSITIVE_INFINITY) / 1e6),
      ...trace.map(({ at = Number.POSITIVE_INFINITY }) => at - monotonicStartMs),
    ];
    return timesMs.length > 0 && timesMs.every((atMs) => atMs < fromMs);
  };
  const isExcused = (checker: string, finding: Finding, position: number): boolean => {
    if (checker === 'crashes') return position >= crashCount;
    return aboutAbsence.includes(checker) || !isEarly(finding);
  };
  return { outcome: { ...outcome, broken: error }, results: withoutExcused(results, reason, isExcused) };
}

/** Removes findings. A checker that has none left is `unknown` for this reason, never `valid`. */
export function withoutExcused(
  results: CheckedRun['results'],
  reason: string,
  isExcused: (checker: string, finding: Finding, position: number) => boolean,
): CheckedRun['results'] {
  const counted = Object.entries(results).map(([name, result]): [string, CheckerResult] => {
    if (result.verdict !== 'invalid') return [name, result];
    const findings = result.findings.filter((finding, i) => !isExcused(name, finding, i));
    const doubt = findings.length < result.findings.length && { undecided: reason };
    return [name, findings.length > 0 ? { ...result, findings, ...doubt } : { verdict: 'unknown', reason, findings }];
  });
  return Object.fromEntries(counted);
}
