/**
 * Tells a planned stop from a crash. A manager like Patroni stops and starts its node on purpose, and only that manager sees the exit
 * status. So an end is no crash if the process has logged a planned stop, or if the attach file has `plannedRestarts` and the end came
 * during the faults. A crash in the log outweighs both. The declaration cannot tell a silent crash during a fault from a planned stop.
 */
import { type Attachment, type Clock, ErrorScanner, explainCrash, type LogExplanation, type Ms, withoutColors } from '../../core/index.ts';
import { fatalErrorIn } from '../local/index.ts';

/** A manager may act on a fault this long after its end. Patroni's lock lasts 30 s by default. */
export const AFTER_FAULT_MS: Ms = 30_000;
/** A line may arrive this long after it was written. Some versions of `tail -f` look once a second. */
export const LOG_LAG_MS: Ms = 2000;
/** Of the lines around the end of a process, the last ones are kept. */
const RECENT_LINES_MAX = 20_000;
const STOP_LINES_MAX = 100;
/** The report of a crash is looked for in steps, before this many lines of the next process. */
const NEXT_LINES_MAX = 1000;
const REPORT_STEP_LINES = 30;

/** Whether an end of a process may count as a planned stop. */
export function allowsPlannedStops({ plannedRestarts, logs }: Attachment, stopPattern: RegExp | undefined): boolean {
  return plannedRestarts === true || (logs !== undefined && stopPattern !== undefined);
}

/** The time in which faults may make a manager stop a node: while any fault is active in the cluster, and for a while after it. */
export class FaultWindow {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #active = new Set<string>();
  #lastEndMs: Ms = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  begin(fault: string): void {
    this.#active.add(fault);
  }

  end(fault: string): void {
    if (this.#active.delete(fault)) this.#lastEndMs = this.#clock.now();
  }

  /** Whether it was open at any moment from this time until now. */
  wasOpenSince(sinceMs: Ms): boolean {
    return this.#active.size > 0 || sinceMs <= this.#lastEndMs + AFTER_FAULT_MS;
  }
}

/** `logged` and `declared` are planned stops. `declarable` is a crash that `plannedRestarts` would excuse. */
export type EndVerdict = 'logged' | 'declared' | 'declarable' | 'crash';

/** The end of one process, which waits for its verdict. */
export interface ProcessEnd {
  readonly firstSeenMs: Ms;
  readonly lastSeenMs: Ms;
  readonly noticedAtMs: Ms;
  readonly isDuringFaults: boolean;
}

interface StopLine {
  readonly atMs: Ms;
  /** It may be a second line of a process that has ended. */
  readonly isLeftOver: boolean;
}

export interface PlannedStopsOptions {
  readonly attachment: Attachment;
  readonly clock: Pick<Clock, 'now'>;
  readonly logPatterns?: readonly RegExp[] | undefined;
  readonly stopPattern?: RegExp | undefined;
}

/** Judges the ends of one node's processes. A log does not say which process has written a line, so the time of its arrival decides. */
export class PlannedStops {
  readonly #options: PlannedStopsOptions;
  /** Oldest first. */
  readonly #ends: ProcessEnd[] = [];
  #recentLines: { readonly text: string; readonly atMs: Ms }[] = [];
  #stopLines: StopLine[] = [];
  #firstSeenMs: Ms = 0;
  #lastSeenMs: Ms = 0;
  #foreignUntilMs: Ms = 0;

  constructor(options: PlannedStopsOptions) {
    this.#options = options;
  }

  /** Returns whether the line announces a planned stop. */
  addLine(line: string): boolean {
    const { attachment, clock, stopPattern } = this.#options;
    if (attachment.pid === undefined) return false;
    const text = withoutColors(line).trimEnd();
    const atMs = clock.now();
    this.#recentLines.push({ text, atMs });
    if (this.#recentLines.length >= 2 * RECENT_LINES_MAX) this.#recentLines = this.#recentLines.slice(-RECENT_LINES_MAX);
    if (stopPattern === undefined || atMs < this.#foreignUntilMs || text.search(stopPattern) < 0) return false;
    this.#stopLines = [...this.#stopLines, { atMs, isLeftOver: false }].slice(-STOP_LINES_MAX);
    return true;
  }

  /** The node has a new process. */
  found(): void {
    this.#firstSeenMs = this.#options.clock.now();
    this.#lastSeenMs = this.#firstSeenMs;
  }

  /** The process still runs, so it has outlived the errors that it logged some time ago. */
  seen(): void {
    this.#lastSeenMs = this.#options.clock.now();
    if (this.#ends.length === 0) this.#recentLines = this.#recentLines.filter(({ atMs }) => atMs >= this.#lastSeenMs - LOG_LAG_MS);
  }

  /** A command of ours has ended the process, perhaps gracefully. Its last lines may arrive when the next process runs. */
  endedByFault(): void {
    this.#foreignUntilMs = this.#options.clock.now() + LOG_LAG_MS;
  }

  /** The process has ended by itself. Each end must be passed to `judge`, in their order. */
  ended(isDuringFaults: boolean): ProcessEnd {
    const end = { firstSeenMs: this.#firstSeenMs, lastSeenMs: this.#lastSeenMs, noticedAtMs: this.#options.clock.now(), isDuringFaults };
    this.#ends.push(end);
    return end;
  }

  /** Whether lines that are still on their way could change the verdict. */
  awaitsLines(end: ProcessEnd): boolean {
    const { attachment, stopPattern } = this.#options;
    const mayBePlanned = stopPattern !== undefined || (attachment.plannedRestarts === true && end.isDuringFaults);
    return attachment.logs !== undefined && mayBePlanned && !this.showsCrash(end);
  }

  judge(end: ProcessEnd): EndVerdict {
    this.#ends.splice(this.#ends.indexOf(end), 1);
    const hasStopLine = this.#takeStopLines(end);
    if (this.showsCrash(end)) return 'crash';
    if (hasStopLine) return 'logged';
    if (!end.isDuringFaults) return 'crash';
    return this.#options.attachment.plannedRestarts === true ? 'declared' : 'declarable';
  }

  /** Whether the lines around the end have a fatal error, or a runtime's report of an uncaught one. */
  showsCrash(end: ProcessEnd): boolean {
    const { logPatterns = [] } = this.#options;
    const lines = this.#linesAround(end);
    const scanner = new ErrorScanner();
    const isFatal = (line: string): boolean => scanner.next(line)?.isFatal === true || logPatterns.some((each) => line.search(each) >= 0);
    return lines.some(isFatal) || fatalErrorIn(lines, () => undefined) !== undefined;
  }

  /** The report of such a crash. It is found only near the end of a log, and the lines of the next process may follow it. */
  explainCrash(end: ProcessEnd): LogExplanation | undefined {
    const lines = this.showsCrash(end) ? this.#linesAround(end) : [];
    for (let count = lines.length; count > Math.max(0, lines.length - NEXT_LINES_MAX); count -= REPORT_STEP_LINES) {
      const explanation = explainCrash(lines.slice(0, count), { logPatterns: this.#options.logPatterns });
      if (explanation.why !== undefined) return explanation;
    }
    return undefined;
  }

  #linesAround({ lastSeenMs }: ProcessEnd): string[] {
    return this.#recentLines.filter(({ atMs }) => atMs >= lastSeenMs - LOG_LAG_MS).map(({ text }) => text);
  }

  /**
   * A manager may stop the next process before a poll has seen it, or while this end waits for its verdict. So a line of doubtful origin
   * counts too, unless the process was still seen well after it. If the log lags, all lines so far may be those of this process.
   */
  #takeStopLines({ firstSeenMs, lastSeenMs, noticedAtMs }: ProcessEnd): boolean {
    const [own, ...further] = this.#stopLines.filter(
      ({ atMs, isLeftOver }) => (!isLeftOver && atMs >= firstSeenMs) || lastSeenMs <= atMs + LOG_LAG_MS,
    );
    const hasNextEnded = this.#ends.length > 0;
    const ofNext = hasNextEnded || (own !== undefined && own.atMs <= noticedAtMs) ? further.filter(({ atMs }) => atMs > noticedAtMs) : [];
    this.#stopLines = ofNext.map(({ atMs }) => ({ atMs, isLeftOver: !hasNextEnded }));
    return own !== undefined;
  }
}

/** The planned stops of one node. */
export interface StopCounts {
  logged: number;
  declared: number;
}

/** `a manager stopped and started n1 twice, n3 once, which is no crash: ...`. Undefined without a planned stop. */
export function describePlannedStops(counts: ReadonlyMap<string, StopCounts>, { file }: Attachment): string | undefined {
  const stopped = [...counts].filter(([, { logged, declared }]) => logged + declared > 0);
  if (stopped.length === 0) return undefined;
  const often = stopped.map(([node, { logged, declared }]) => `${node} ${logged + declared === 1 ? 'once' : `${logged + declared} times`}`);
  const isDeclared = stopped.some(([, { declared }]) => declared > 0);
  const reason = isDeclared ? `${file} has \`plannedRestarts\`` : 'the log shows each planned stop';
  return `a manager restarted ${often.join(', ')}, which is no crash, because ${reason}`;
}
