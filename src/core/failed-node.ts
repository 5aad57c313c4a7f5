import { errorWords, fatalReport, rubyError, TRACEBACK, withoutColors } from './error-lines.ts';
import type { NodeId } from './operation.ts';

/**
 * A node that ended by itself or never became ready: what happened, and the last lines that it wrote. A run's summary contains them,
 * because the node's log may be on a machine that no longer exists when the result is read.
 */
export interface FailedNode {
  readonly node: NodeId;
  /** What happened, to be placed after the node's name: `exited with code 1`, `was not ready within 10000 ms`. */
  readonly what: string;
  /** The error at the end of the node's log: `Error: Cannot find module './store.js'`. Absent if there is none. */
  readonly why?: string;
  /** Without `why`: an error further up in the log of this boot. The record does not show that it has ended the node. */
  readonly logged?: string;
  /** The last useful lines of its log, at most `USEFUL_LINES_MAX`. They contain `why` or `logged`. */
  readonly lastLines: readonly string[];
  /** The node has outlived the error, so these lines are not the end of its log. */
  readonly goesOn?: true;
  /** Path of the whole log. */
  readonly logFile?: string;
  /** For a node that never became ready: what Faultline expected of it, in sentences. */
  readonly expected?: string;
}

export type LogExplanation = Pick<FailedNode, 'why' | 'logged' | 'lastLines'>;

export const USEFUL_LINES_MAX = 12;
/** If a log names no error, one of this many last lines is quoted. */
const QUOTED_FROM_LAST = 3;
/** Frames shown of each stack: the first ones show the location. */
const FRAMES_MAX = 4;
/** Maximum of other lines after an error at the end of a log: other threads write until the process has ended. */
const OTHER_LINES_MAX = 3;

/** The report of a sanitizer or a virtual machine is taken to have at most this many lines. */
const REPORT_LINES_MAX = 150;

/** The signals by which a program ends if it has crashed, with their numbers on Linux. */
export const crashSignals: ReadonlyMap<string, number> = new Map([
  ['SIGILL', 4],
  ['SIGABRT', 6],
  ['SIGBUS', 7],
  ['SIGFPE', 8],
  ['SIGSEGV', 11],
]);

/** How a node has ended whose process is no child of the harness. */
export const UNKNOWN_EXIT = 'an unknown exit status';

/** Describes `exit code 1` or `SIGSEGV`, as stored in the run's history, to be placed after a node's name. */
export function describeExit(how: string): string {
  if (how === UNKNOWN_EXIT) return `ended with ${how}`;
  const [, code] = /^exit code (\d+)$/.exec(how) ?? [];
  return code === undefined ? `was ended by ${how}` : `exited with code ${code}`;
}

/** Reads from the end of a node's log why the node failed. */
export function explainLog(log: readonly string[]): LogExplanation {
  const lines = log.map((line) => withoutColors(line).trimEnd()).filter((line) => !empty.test(line));
  const error = findError(lines);
  if (error === undefined) return { lastLines: lines.slice(-USEFUL_LINES_MAX) };
  const line = lines[error.at] ?? '';
  // Rust writes the message on the line after the location.
  const isLocation = line.startsWith('thread ') && line.endsWith(':');
  const why = `${line} ${(isLocation ? lines[error.at + 1] : lines.slice(error.at).findLast(isCause)) ?? ''}`.trimEnd();
  return { why, lastLines: error.from < error.at ? endOfTraceback(lines, error) : beginningOfStack(lines.slice(error.at)) };
}

/** The line to quote from the end of a log without an error. Undefined if it ends with the details of a longer report. */
export function quotedLastLine(lastLines: readonly string[]): string | undefined {
  const isDetail = (line: string): boolean => /^(?:\s|#\d+ |\d+: )/.test(line) || !/[\p{L}\d]/u.test(line);
  const candidates = lastLines.slice(-QUOTED_FROM_LAST).filter((line) => !isDetail(line));
  return candidates.findLast((line) => errorWords.test(line)) ?? candidates.at(-1);
}

/** At most this many consecutive lines of a node's excerpt, with the line that its headline quotes. */
export function linesWithError({ why, logged, lastLines }: LogExplanation, countMax: number): readonly string[] {
  const quoted = (why ?? logged ?? quotedLastLine(lastLines))?.trim();
  const at = lastLines.findIndex((line) => line.trim() !== '' && quoted?.startsWith(line.trim()));
  return at < countMax ? lastLines.slice(0, countMax) : lastLines.slice(Math.min(at, lastLines.length - countMax)).slice(0, countMax);
}

/** The line of a failed command's output that says most: its error, or else its last line that belongs to no stack. */
export function errorIn(output: readonly string[]): string | undefined {
  const lines = output.filter((line) => !empty.test(line));
  const error = explainLog(lines).why ?? lines.findLast((line) => errorLine.test(line) || rubyError.test(line));
  return error ?? lines.findLast((line) => !stackLine.test(line) && !otherFrame.test(line)) ?? lines[0];
}

/**
 * Finds the beginning of the error at the end of a log; undefined if the log ends with something else. An error followed by other lines did
 * not end the node, so it is not the reason.
 */
export function findError(lines: readonly string[]): { readonly from: number; readonly at: number } | undefined {
  const traceback = lines.findLastIndex((line) => line.startsWith(TRACEBACK));
  // Python's error is the first line after the frames, whatever its class is called.
  const raised = traceback < 0 ? -1 : lines.findIndex((line, i) => i > traceback && /^\S/.test(line));
  const other = lines.findLastIndex((line) => errorLine.test(line) || rubyError.test(line));
  const at = Math.max(raised, other);
  const others = lines.slice(at + 1).filter((line) => !stackLine.test(line));
  if (at >= 0 && others.length <= OTHER_LINES_MAX) return { from: at === raised ? traceback : at, at };
  // A report may be followed by others that it has caused, such as a shell's `Aborted`.
  const report = lines.findIndex((line, i) => i >= lines.length - REPORT_LINES_MAX && fatalReport.test(line));
  return report < 0 ? undefined : { from: report, at: report };
}

/** The first line of an error that ends a process: of Node, which marks a circular one with `<ref *1>`, Java, Go and Rust. */
const errorLine =
  /^(?:(?:<ref \*\d+> )?\[?[\w.]*(?:Error|Exception|Rejection)(?: \[\w+\])?: |Exception in thread |panic: |fatal error: |thread '[^']*' .*panicked at )/;

/** Lines that runtimes write after the error line: frames, causes, fields of the error, and how the program ended. */
const stackLine =
  /^(?:\s|$|Caused by: |\.\.\. |- |Require stack:|[{}[\]]|goroutine \d|created by |\[signal |[\w/-]+\.[\w/.-]*\(|exit status |note: |npm (?:ERR!|error))/;

/** The frames of PHP and gdb, the headings of stacks, and Node's hint after a thrown value. */
const otherFrame = /^(?:#\d+ |stack (?:back)?trace(?:back)?:|\(Use `node )/i;

/** Lines without information about the node: Node's version, and frames within Node itself. */
const empty = /^$|^Node\.js v\d|^\s+at (?:.*\()?node:internal\//;

export const isEmptyLine = (line: string): boolean => empty.test(line);

const frame = /^\s+at |^\s*\.\.\. \d+ more/;

/** Node, Java, Go and Rust write the error first: its first frames show the location, and each cause has its own frames. */
export function beginningOfStack(lines: readonly string[]): string[] {
  let frames = 0;
  const kept = lines.filter((line) => {
    frames = frame.test(line) ? frames + 1 : 0;
    return frames <= FRAMES_MAX;
  });
  return withRootCause(kept, USEFUL_LINES_MAX);
}

const isCause = (line: string): boolean => line.startsWith('Caused by: ');

/** The first lines of a stack trace. Java names the real error in its last cause, so that line is always among them. */
export function withRootCause(lines: readonly string[], countMax: number): string[] {
  const cause = lines.findLastIndex(isCause);
  return cause < countMax ? lines.slice(0, countMax) : [...lines.slice(0, countMax - 1), ...lines.slice(cause, cause + 1)];
}

/** Python writes the error last: the frames directly before it show the location. */
function endOfTraceback(lines: readonly string[], { from, at }: { readonly from: number; readonly at: number }): string[] {
  const frames = lines.slice(from + 1, at);
  return [lines[from] ?? '', ...frames.slice(-(USEFUL_LINES_MAX - 2)), lines[at] ?? ''];
}
