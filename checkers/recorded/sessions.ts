/** For checkers that take events one at a time, and store them in their own way. */

import type { ParsedEvent, RecordedHistory } from 'porcupine-wasm';
import { freeMemoryBytes, streamEvents } from 'porcupine-wasm/files';
import type { ReadingLog } from 'porcupine-wasm/internal/reading';
import { checkReadings, hasSeveralLines } from 'porcupine-wasm/internal/reading';
import { defined, type Verdict } from '../../src/core/index.ts';
import type { HistoryChecker, HistoryOptions } from './check-source.ts';
import { RefusedEvent } from './check-source.ts';

export type Limits = Pick<HistoryOptions, 'budgetMs' | 'memoryBytes'>;

/** Takes the events of one history. Both methods throw RefusedEvent. */
export interface Session<Result> {
  add(event: ParsedEvent, line: number | undefined): void;
  finish(limits: Limits): Result;
}

export interface SessionResult {
  readonly verdict: Verdict;
  readonly reason?: string;
  readonly operations: number;
  readonly findings: readonly unknown[];
  readonly warnings?: readonly string[];
}

export type Checked<Result> = Result & { readonly model: string; readonly ms: number; readonly warnings: readonly string[] };

type Events = readonly ParsedEvent[];

interface SessionModel<Result> extends Pick<HistoryChecker<unknown>, 'name' | 'uses' | 'vocabulary' | 'reading' | 'init'> {
  open(log: ReadingLog): Session<Result>;
  /** Changes the events of a whole history before they are added. A model that has this is never streamed. */
  readonly prepare?: ((history: { events: Events; lines: readonly number[] }) => { events: Events; lines: readonly number[] }) | undefined;
  /** What stays of a result whose verdict depends on how the history is read. Default: everything. */
  readonly withoutVerdict?: (result: Result) => Result;
  /** Whether a history that is valid as one object stands, whatever field may be its key. */
  readonly trustsOneObject?: boolean;
}

/** All readings of a history share the time budget. */
export function sessionChecker<Result extends SessionResult>(
  model: SessionModel<Result>,
  { budgetMs, memoryBytes, nil }: HistoryOptions,
): HistoryChecker<Checked<Result>> {
  const { name, uses, vocabulary, reading, open, prepare, withoutVerdict = (result) => result, trustsOneObject = false } = model;
  let spentMs = 0;
  const finish = (session: Session<Result>): Result => {
    const startedMs = performance.now();
    const left = {
      budgetMs: budgetMs && Math.max(0, budgetMs - spentMs),
      memoryBytes: memoryBytes && Math.min(memoryBytes, freeMemoryBytes()),
    };
    const result = session.finish(defined(left));
    spentMs += performance.now() - startedMs;
    return result;
  };
  const checked = (result: Result, warnings: readonly string[]): Checked<Result> => {
    return { model: name, ...result, ms: Math.round(spentMs * 1000) / 1000, warnings: [...warnings, ...(result.warnings ?? [])] };
  };
  return {
    name,
    uses,
    vocabulary,
    reading,
    init: model.init,
    checkLong(file, options, log) {
      if (prepare !== undefined || nil === 'nothing') return undefined;
      const session = open(log);
      try {
        const streamed = streamEvents(file, options, (event, line) => {
          const isUnknown = typeof event.process === 'number' && vocabulary.operations?.includes(event.f) === false;
          if (isUnknown) throw new RefusedEvent({ code: 'unknown-operation', message: event.f }, line, 0);
          session.add(event, line);
          log.addEvent(event, line);
        });
        const keyFields = streamed?.keyFields ?? [];
        if (streamed === undefined || (keyFields.length > 0 && !trustsOneObject)) return undefined;
        const result = finish(session);
        return keyFields.length > 0 && result.verdict === 'invalid' ? undefined : checked(result, streamed.warnings);
      } catch (error) {
        // The other reader may know what the event means.
        if (error instanceof RefusedEvent) return undefined;
        throw error;
      }
    },
    checkRead(read: RecordedHistory, unit, log) {
      spentMs = 0;
      const hasLines = unit === 'line' && hasSeveralLines(read.lines);
      const { result, warnings } = checkReadings<Result>(read, {
        check(history) {
          const { events, lines } = prepare?.(history) ?? history;
          const session = open(log);
          for (const [position, event] of events.entries()) session.add(event, hasLines ? lines[position] : undefined);
          return finish(session);
        },
        verdictOf: ({ verdict }) => verdict,
        undecided: (result, reason) => ({ ...withoutVerdict(result), verdict: 'unknown', reason, findings: [] }),
        nil,
        trustsOneObject,
      });
      return checked(result, warnings);
    },
  };
}
