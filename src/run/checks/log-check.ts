/**
 * Searches the nodes' logs for errors that did not end the node's first process, as when a supervisor restarts its server. A line that
 * matches one of the system's `logPatterns` is a violation, as with Jepsen's `log-file-pattern`. So is the report of a race detector or
 * a sanitizer: whoever has built the program that way wants to know. The usual panics, failed assertions and stack traces are only
 * mentioned: whether they are harmless is not known.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  brief,
  type CrashEvidence,
  defined,
  ErrorScanner,
  type FailedNode,
  type FaultReport,
  type Finding,
  faultKindOf,
  getOrInsert,
  type History,
  isJsonObject,
  type Ms,
  type NodeId,
  restartedByControl,
  sanitizerReport,
  USEFUL_LINES_MAX,
  withoutColors,
} from '../../core/index.ts';
import { formatSeconds } from '../../report/index.ts';
import { runFiles } from '../../store/index.ts';
import { streamLogLines } from './assertion-check.ts';

const MENTIONS_MAX = 3;
/** Different messages that are kept of one run, of those that match a pattern and of the others. */
const MESSAGES_MAX = 100;
/** Patterns see this much of a line, so that a very long one cannot keep them busy. */
const SEARCHED_CHARS_MAX = 4096;
const QUOTED_CHARS_MAX = 200;

/** The lines of one node that differ only in their numbers, with the first of them. */
interface Message {
  readonly node: NodeId;
  readonly text: string;
  readonly atMs: Ms | undefined;
  readonly line: number | undefined;
  /** The line, and for the report of a sanitizer the next ones. */
  readonly lines: string[];
  /** The declared pattern that it matches, or `sanitizerReport`. */
  readonly pattern: RegExp | undefined;
  /** Whether such a line usually ends a process. */
  readonly isFatal: boolean;
  count: number;
}

interface LoggedRun {
  readonly hasSeveralServices?: boolean;
  readonly faults: readonly FaultReport[];
  readonly history: History;
  /** The nodes whose last lines are reported anyway. */
  readonly failed: readonly { readonly node: NodeId; readonly lastLines: readonly string[] }[];
  /** The folder of the run, if it has one. */
  readonly dir: string | undefined;
}

export class LogCheck {
  /** When each node logged a line that matches its `snapshotPattern`. */
  readonly snapshotLinesAtMs: Map<NodeId, Ms[]> = new Map();
  readonly #snapshotPatternOf: (node: NodeId) => RegExp | undefined;
  readonly #patternsOf: (node: NodeId) => readonly RegExp[];
  readonly #scanners = new Map<NodeId, ErrorScanner>();
  /** The lines of each node's latest report of a sanitizer, which may go on. */
  readonly #reports = new Map<NodeId, string[]>();
  readonly #matched = new Map<string, Message>();
  readonly #others = new Map<string, Message>();
  readonly #ofOriginals = new Map<string, { readonly pattern: RegExp | undefined; readonly isSnapshot: boolean }>();

  constructor(
    patternsOf: (node: NodeId) => readonly RegExp[] | undefined,
    snapshotPatternOf: (node: NodeId) => RegExp | undefined = () => undefined,
  ) {
    this.#snapshotPatternOf = snapshotPatternOf;
    // With the flags g and y, a pattern would continue where it matched last.
    const withoutState = ({ source, flags }: RegExp): RegExp => new RegExp(source, flags.replace(/[gy]/g, ''));
    const known = new Map<NodeId, readonly RegExp[]>();
    this.#patternsOf = (node) => getOrInsert(known, node, () => (patternsOf(node) ?? []).map(withoutState));
  }

  /** Reads the logs in a run's folder, after the nodes have ended. A log that cannot be read is left to `AssertionCheck` to report. */
  read(dir: string, nodes: readonly NodeId[], timeOf: (node: NodeId, line: number) => Ms | undefined): void {
    for (const node of nodes) {
      const file = join(dir, relativeLogPath(node));
      let number = 0;
      try {
        for (const { line } of existsSync(file) ? streamLogLines(file) : []) {
          number += 1;
          this.#scan(node, line, number, (at) => timeOf(node, at));
        }
      } catch {}
    }
  }

  /** A line of a simulated node. */
  logLine(node: NodeId, line: string, atMs: Ms): void {
    this.#scan(node, line, undefined, () => atMs);
  }

  /** The original of the next simulated line, or of the stored line with this number. A pattern may match the part that is masked. */
  masked(node: NodeId, number: number | undefined, original: string): void {
    const text = withoutColors(original.slice(0, SEARCHED_CHARS_MAX)).trimEnd();
    const pattern = this.#patternIn(node, text);
    const isSnapshot = this.#isSnapshotLine(node, original);
    if (pattern !== undefined || isSnapshot) this.#ofOriginals.set(`${node} ${number}`, { pattern, isSnapshot });
  }

  /** Findings for the check of crashes, and sentences for the verdict's note. */
  conclude(run: LoggedRun): { readonly findings: Finding[]; readonly remarks: string[] } {
    const isNew = ({ node, text, count }: Message): boolean =>
      count > 1 || !run.failed.some((failed) => failed.node === node && failed.lastLines.some((line) => isQuotedIn(text, line)));
    const findings: Finding[] = [];
    const mentions: string[] = [];
    for (const message of [...this.#matched.values()].filter(isNew)) {
      const excuse = message.pattern === sanitizerReport ? undefined : excuseOf(message, run);
      if (excuse === undefined) findings.push(findingOf(message, run));
      else mentions.push(`${mention(message)}, which is no violation ${excuse}`);
    }
    // A service may log the loss of its callers, or of a dependency that was stopped with it.
    const isExpected = (message: Message): boolean =>
      run.hasSeveralServices === true && excuseOf(message, { ...run, faults: [] }) !== undefined;
    const others = [...this.#others.values()]
      .filter((message) => isNew(message) && !isExpected(message))
      .sort((a, b) => Number(b.isFatal) - Number(a.isFatal));
    mentions.push(...others.map(mention));
    const leftOut = mentions.length - MENTIONS_MAX;
    return {
      findings,
      remarks: [...mentions.slice(0, MENTIONS_MAX), ...(leftOut > 0 ? [`the logs have ${leftOut} more such errors`] : [])],
    };
  }

  #scan(node: NodeId, whole: string, number: number | undefined, timeOf: (line: number) => Ms | undefined): void {
    const text = withoutColors(whole.slice(0, SEARCHED_CHARS_MAX)).trimEnd();
    const original = this.#ofOriginals.get(`${node} ${number}`);
    if (original !== undefined) this.#ofOriginals.delete(`${node} ${number}`);
    if (original?.isSnapshot ?? this.#isSnapshotLine(node, whole)) this.#noteSnapshotLine(node, timeOf(number ?? 0));
    const report = this.#reports.get(node);
    if (report !== undefined && report.length < USEFUL_LINES_MAX) report.push(brief(text, QUOTED_CHARS_MAX));
    const pattern = original?.pattern ?? this.#patternIn(node, text);
    const error = getOrInsert(this.#scanners, node, () => new ErrorScanner()).next(pattern === undefined ? text : '');
    const found = pattern === undefined ? error : { text, isFatal: true, linesBack: 0 };
    if (found === undefined) return;
    const messages = pattern === undefined ? this.#others : this.#matched;
    // The number of a signal decides whether a failed disk excuses the line.
    const key = `${node} ${memoryError.test(found.text)} ${withoutNumbers(found.text)}`;
    const known = messages.get(key);
    if (known !== undefined) known.count += 1;
    else if (messages.size < MESSAGES_MAX || (found.isFatal && messages.size < 2 * MESSAGES_MAX)) {
      const line = number === undefined ? undefined : number - found.linesBack;
      const first = found.text.trim();
      const lines = [brief(first, QUOTED_CHARS_MAX)];
      messages.set(key, { node, text: first, lines, atMs: timeOf(line ?? 0), line, pattern, isFatal: found.isFatal, count: 1 });
      if (pattern === sanitizerReport) this.#reports.set(node, lines);
    }
  }

  #patternIn(node: NodeId, text: string): RegExp | undefined {
    return this.#patternsOf(node).find((each) => each.test(text)) ?? (sanitizerReport.test(text) ? sanitizerReport : undefined);
  }

  #isSnapshotLine(node: NodeId, line: string): boolean {
    const pattern = this.#snapshotPatternOf(node);
    return pattern !== undefined && line.slice(0, SEARCHED_CHARS_MAX).search(pattern) >= 0;
  }

  #noteSnapshotLine(node: NodeId, atMs: Ms | undefined): void {
    if (atMs !== undefined) getOrInsert(this.snapshotLinesAtMs, node, () => []).push(atMs);
  }
}

/** Equal for errors that differ only in their numbers and addresses. */
export function withoutNumbers(text: string): string {
  return text.replace(/(?:0x)?[\da-f]*\d[\da-f]*/gi, '0');
}

/** A message may join two lines, and a last line may be cut. */
function isQuotedIn(text: string, lastLine: string): boolean {
  const line = withoutColors(lastLine).trim().slice(0, QUOTED_CHARS_MAX);
  return line !== '' && text.startsWith(line);
}

/** The use of invalid memory, which is never a deliberate stop. */
const memoryError = /^panic: runtime error: |\bSIGSEGV\b|\bsignal:? 11\b|Segmentation fault|AddressSanitizer/;

/** During the stop at the end, a node loses its clients and its peers. A declared pattern may name what it says about that. */
function excuseOf(message: Message, run: LoggedRun): string | undefined {
  const { text, atMs } = message;
  const isInLastStop = atMs !== undefined && atMs > (lastStopMs(run.history) ?? Number.POSITIVE_INFINITY);
  return excuseOfError(message, run) ?? (isInLastStop && !memoryError.test(text) ? 'while the nodes are stopped at the end' : undefined);
}

/** When the last phase began. Undefined if the run did not get there. */
export function lastStopMs(history: History): Ms | undefined {
  const stop = history.findLast(({ f, value }) => f === 'phase' && isJsonObject(value) && value['name'] === 'stop');
  return stop === undefined ? undefined : stop.time / 1e6;
}

/** A server is right to stop on a disk that fails, but not to use invalid memory because a call has returned an error. */
export function excuseOfError(
  { node, text, atMs = Number.POSITIVE_INFINITY }: Pick<Message, 'node' | 'text' | 'atMs'>,
  { faults, history }: Pick<LoggedRun, 'faults' | 'history'>,
): string | undefined {
  const fault = faults.find(
    ({ kind, target, beganAtMs = Number.POSITIVE_INFINITY }) =>
      ((faultKindOf(kind)?.failsDiskCalls === true && !memoryError.test(text)) || faultKindOf(kind)?.damagesDisk === true) &&
      target.includes(node) &&
      beganAtMs <= atMs + FAULT_PROOF_MS,
  );
  if (fault !== undefined) return `after the ${fault.kind} (${fault.id})`;
  const restart = history.find((event) => restartedByControl(event) !== undefined);
  return restart !== undefined && Number.isFinite(atMs) && atMs > restart.time / 1e6 ? 'after the restart of a control' : undefined;
}

/** A fault may act this long before its beginning is recorded. */
const FAULT_PROOF_MS: Ms = 250;

function findingOf(message: Message, { dir, history }: LoggedRun): Finding {
  const { node, text, lines, pattern, atMs } = message;
  const why = brief(text, QUOTED_CHARS_MAX);
  const logFile = dir === undefined ? undefined : join(dir, relativeLogPath(node));
  const what = `logged${atMs === undefined ? '' : ` at ${formatSeconds(atMs)}`}`;
  const lastLines = lines.filter((line) => line !== '');
  const isOfSanitizer = pattern === sanitizerReport;
  // A program goes on after most reports of a sanitizer, so later findings are not taken for its consequences.
  const event = atMs === undefined || isOfSanitizer ? undefined : history.findLast(({ time }) => time / 1e6 <= atMs)?.index;
  const reason = isOfSanitizer
    ? 'The report of a race detector or a sanitizer is always a violation.'
    : `The system declares lines that match ${pattern} to be violations.`;
  return {
    rule: isOfSanitizer ? 'sanitizer-report' : 'log-pattern',
    about: { title: isOfSanitizer ? 'a sanitizer found an error' : 'a node reported a fatal error' },
    message: `${mention(message)}. ${reason}`,
    evidence: { type: 'crash', node, what, lastLines, goesOn: true, ...defined({ why, logFile, event }) } satisfies CrashEvidence &
      FailedNode,
    ...(atMs !== undefined && { when: { fromMs: atMs, toMs: atMs } }),
  };
}

function mention({ node, text, atMs, line, count }: Message): string {
  const when = `${count === 1 ? '' : ` ${count} times`}${atMs === undefined ? '' : `${count === 1 ? '' : ', first'} at ${formatSeconds(atMs)}`}`;
  return `${node} logged "${brief(text, QUOTED_CHARS_MAX)}"${when} (${relativeLogPath(node)}${line === undefined ? '' : `:${line}`})`;
}

function relativeLogPath(node: NodeId): string {
  return join(runFiles.logs, `${node}.log`);
}
