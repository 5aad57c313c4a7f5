/** The log lines beside the story of a call: those with its id, then those nearest in time to its messages. Those of other calls come last. */
import { type CallEvent, type CallLogLine, type CallStory, type Ms, type NodeId, roundMs, withoutColors } from '../../core/index.ts';
import type { Secrets } from '../../secrets/index.ts';
import type { RunReader } from '../../store/index.ts';
import { streamLogLines } from '../checks/assertion-check.ts';
import { shownText } from './shown-text.ts';

export const LOG_LINES_MAX = 12;
const DISTANCE_MS_MAX: Ms = 500;

/** When a real process wrote a line, counted from 1. */
export type LogTimes = (node: NodeId, line: number) => Ms | undefined;

/** Without `timeOf`, the logs are those of a simulation, whose lines begin with their time. */
export function* timedLogLines(logs: ReturnType<RunReader['logs']>, timeOf: LogTimes | undefined): Generator<CallLogLine> {
  for (const { node, path } of logs) {
    let line = 0;
    for (const { line: whole } of streamLogLines(path)) {
      line += 1;
      const stamp = timeOf === undefined ? /^\[([\d.]+) ms\] /.exec(whole) : null;
      const atMs = stamp === null ? timeOf?.(node, line) : Number(stamp[1]);
      const text = whole.slice(stamp?.[0].length);
      if (atMs !== undefined && text.trim() !== '') yield { node, line, atMs: roundMs(atMs), text: withoutColors(text) };
    }
  }
}

export class NearbyLogs {
  readonly #id: number;
  readonly #timesMs: readonly Ms[];
  /** The nearest first. */
  readonly #kept: { readonly line: CallLogLine; readonly distanceMs: Ms }[] = [];
  #count = 0;

  constructor(id: number, startMs: Ms, events: readonly CallEvent[]) {
    this.#id = id;
    this.#timesMs = [startMs, ...events.map(({ atMs }) => atMs)];
  }

  /** `ids`: those of the calls that the line names. */
  offer(line: CallLogLine, ids: ReadonlySet<number>): void {
    let distanceMs = ids.has(this.#id) ? -1 : Number.POSITIVE_INFINITY;
    for (const atMs of this.#timesMs) distanceMs = Math.min(distanceMs, Math.abs(line.atMs - atMs));
    if (distanceMs > DISTANCE_MS_MAX) return;
    if (ids.size > 0 && !ids.has(this.#id)) distanceMs += DISTANCE_MS_MAX;
    this.#count += 1;
    this.#kept.push({ line, distanceMs });
    this.#kept.sort((a, b) => a.distanceMs - b.distanceMs).splice(LOG_LINES_MAX);
  }

  finish(secrets: Secrets | undefined): Pick<CallStory, 'logLines' | 'logLinesOmitted'> {
    const logLines = this.#kept
      .map(({ line }) => ({ ...line, text: shownText(line.text, this.#id, secrets) }))
      .sort((a, b) => a.atMs - b.atMs || a.line - b.line);
    return { logLines, logLinesOmitted: this.#count - logLines.length };
  }
}
