/**
 * Tells from the end of a log whether a program died of an uncaught error, or exited on purpose.
 * A program that gives up often logs an error with its stack, so only the report of the runtime
 * itself counts. Each rule here is tested against its real runtime.
 */
import { abortReport, rubyError, TRACEBACK, withoutColors } from '../../core/index.ts';
import type { UncaughtError } from '../cluster.ts';
import { type Printer, printerOfBacktrace, printerOfTraceback } from './error-handlers.ts';
import type { ReadSource } from './python-classes.ts';

export interface LastOutput {
  readonly lines: readonly string[];
  /** So many of the last lines were written just before the exit. */
  readonly recentCount: number;
  readonly exitCode: number;
  readonly readSource: ReadSource;
}

interface Report {
  /** The index of the line after it. */
  readonly end: number;
  /** Set if the program may have printed the same text and gone on: the line that says where the error came from. */
  readonly ambiguousLine?: string | undefined;
  /** What the source says about such a text. */
  readonly printer?: Printer;
}

/** A handler may log an error and raise it again. If the log has it more often, the program has survived it before. */
const PRINTED_MAX = 2;

type Finder = (lines: readonly string[], exitCode: number, readSource: ReadSource) => Report | undefined;

const finders: readonly Finder[] = [findInNode, findInOldNode, findInGo, findInRust, findInJava, findInPython, findInRuby, findDeadThread];

/** Undefined if the log has no such report, or if the program has outlived it. */
export function uncaughtErrorIn({ lines: whole, recentCount, exitCode, readSource }: LastOutput): UncaughtError | undefined {
  const lines = whole.map((line) => withoutColors(line).trimEnd());
  const writtenCount = lines.findLastIndex((line) => line !== '') + 1;
  const judge = ({ end, ambiguousLine, printer }: Report): UncaughtError | undefined => {
    const isLast = end >= writtenCount;
    if (!isLast && end <= lines.length - recentCount) return undefined;
    if (ambiguousLine === undefined || printer === 'runtime') return 'certain';
    if (printer === 'handler') return undefined;
    if (printer === 'either') return 'possible';
    // Exit hooks and other threads write after a report, but so does a handler that gives up.
    const printedCount = lines.filter((line) => line === ambiguousLine).length;
    return isLast && printedCount <= PRINTED_MAX ? 'certain' : 'possible';
  };
  return mostCertain(finders.flatMap((find) => find(lines, exitCode, readSource) ?? []).map(judge));
}

/** The exit codes with which runtimes end after an uncaught error. */
const UNCAUGHT_EXIT_CODES = [1, 2, 101];
/** Python and Ruby turn a signal into an exception. So does asyncio, if the handler of a signal cancels the main task or stops the loop. */
const signalException =
  /^(?:KeyboardInterrupt|asyncio\.exceptions\.CancelledError|RuntimeError: Event loop stopped before)\b|\((?:Interrupt|SignalException)\)$/;

/**
 * Whether these lines, which were written around the end of a process, have its runtime's report of a fatal error. A report that a signal
 * has asked for is none. Without `exitCode`, the exit status is not known.
 */
export function fatalErrorIn(written: readonly string[], readSource: ReadSource, exitCode?: number): UncaughtError | undefined {
  if (hasAskedDump(written)) return undefined;
  const plain = written.map((line) => withoutColors(line).trimEnd());
  const lines = plain.slice(plain.findLastIndex((line) => signalException.test(line)) + 1);
  if (exitCode === undefined && lines.some((line) => abortReport.test(line))) return 'certain';
  const output = { lines, recentCount: lines.length, readSource };
  const exitCodes = exitCode === undefined ? UNCAUGHT_EXIT_CODES : [exitCode];
  return mostCertain(exitCodes.map((code) => uncaughtErrorIn({ ...output, exitCode: code })));
}

/** Go answers SIGQUIT with the stacks of its goroutines, and may then abort. */
export function hasAskedDump(lines: readonly string[]): boolean {
  return lines.some((line) => line.startsWith('SIGQUIT: '));
}

function mostCertain(judged: readonly (UncaughtError | undefined)[]): UncaughtError | undefined {
  return judged.includes('certain') ? 'certain' : judged.find((each) => each !== undefined);
}

/** Node ends its report with its version, whatever was thrown. A wrapper like npm may write after it. */
function findInNode(lines: readonly string[]): Report | undefined {
  const at = lines.findLastIndex((line) => /^Node\.js v\d+\.\d+\.\d+\S*$/.test(line));
  return at < 0 ? undefined : { end: at + 1 };
}

/** Before version 17, only its beginning shows the report: the place, the line of the source, and a mark under it. */
function findInOldNode(lines: readonly string[], exitCode: number): Report | undefined {
  const at = lines.findLastIndex((line, i) => /^\S.*:\d+$/.test(line) && /^\s*\^+$/.test(lines[i + 2] ?? ''));
  // The stack of a SyntaxError begins in the same way.
  const errorAt = lines.findIndex((line, i) => i > at + 2 && line !== '');
  if (exitCode !== 1 || at < 0 || lines[errorAt]?.startsWith('SyntaxError') === true) return undefined;
  const end = lines.findIndex((line, i) => i > errorAt && !/^(?:$|\s|[}\]]|Emitted '|\(Use `)/.test(line));
  return { end: end < 0 ? lines.length : end };
}

/** Go exits with 2, which `go run` only prints. */
function findInGo(lines: readonly string[], exitCode: number): Report | undefined {
  const hasCode = exitCode === 2 || lines.includes('exit status 2');
  // The stacks of all goroutines may be longer than what is read of a log. A handler that recovers prints only the running one.
  const isOfRuntime = (line: string): boolean => /^(?:panic: |fatal error: |goroutine \d+ [^[]*\[(?!running))/.test(line);
  return hasCode && lines.some(isOfRuntime) ? { end: lines.length } : undefined;
}

const rustPanic = /^thread '.*panicked at /;

/** Rust exits with 101 if a panic reaches the end of `main`. */
function findInRust(lines: readonly string[], exitCode: number): Report | undefined {
  const hasPanicked = exitCode === 101 && lines.some((line) => rustPanic.test(line));
  return hasPanicked ? { end: lines.length } : undefined;
}

/** The launcher exits with 1 once the other threads and the shutdown hooks have ended. */
function findInJava(lines: readonly string[], exitCode: number): Report | undefined {
  const hasThrown = exitCode === 1 && lines.some((line) => line.includes('Exception in thread "main" '));
  return hasThrown ? { end: lines.length } : undefined;
}

/**
 * A traceback begins at the frame that has caught the error, so that of an uncaught one begins at
 * the top level. A handler at the top level can print the very same text.
 */
function findInPython(lines: readonly string[], exitCode: number, readSource: ReadSource): Report | undefined {
  const at = lines.findLastIndex(beginsTraceback);
  const frame = lines[at + 1] ?? '';
  const [, scope] = /^[ |]+File ".*", line \d+, in (<module>|_run_module_as_main)$/.exec(frame) ?? [];
  if (exitCode !== 1 || at < 0 || scope === undefined) return undefined;
  const end = endOfTraceback(lines, at);
  // Under `python -m`, no handler of the program is around these frames.
  if (scope !== '<module>') return { end };
  const traceback = { lines: lines.slice(at + 1, end), beside: linesBeside(lines, firstOfChain(lines, at), end) };
  return { end, ambiguousLine: frame, printer: printerOfTraceback(traceback, readSource) };
}

/** The tracebacks of an error's causes come before its own, each with a sentence between two empty lines. */
function firstOfChain(lines: readonly string[], at: number): number {
  const isChained = /^(?:During handling of the above|The above exception was the direct cause)/.test(lines[at - 2] ?? '');
  const earlier = isChained ? lines.slice(0, at).findLastIndex(beginsTraceback) : -1;
  return earlier < 0 ? at : firstOfChain(lines, earlier);
}

/** Where a handler writes its own message: just before a report, or after it. */
function linesBeside(lines: readonly string[], from: number, end: number): string[] {
  return [...lines.slice(Math.max(0, from - 1), from), ...lines.slice(end)];
}

/** The tracebacks of the members of an exception group are indented further. */
function beginsTraceback(line: string): boolean {
  return line.endsWith(`${TRACEBACK}:`) && !/^\s+\|/.test(line);
}

/** The error is the first line after the frames. */
function endOfTraceback(lines: readonly string[], at: number): number {
  const raised = lines.findIndex((line, i) => i > at && /^\S/.test(line));
  const isGroup = lines[at]?.includes('Exception Group') === true;
  if (raised < 0) return lines.length;
  return isGroup ? raised : endOfDetails(lines, raised + 1);
}

/** The report of the main thread ends at `<main>`. If that thread has joined a failed one, it repeats the other's report. */
function findInRuby(lines: readonly string[], exitCode: number, readSource: ReadSource): Report | undefined {
  if (exitCode !== 1) return undefined;
  const isOfThread = (i: number): boolean => rubyThread.test(lines[i - 1] ?? '');
  const ofThreads = new Set(lines.filter((_, i) => isOfThread(i)));
  const lastFrame = lines.findLastIndex((line) => /^\tfrom \S.*:in [`']<main>'$|^\S.*:in [`']<main>': /.test(line));
  const joinedAt = lines.findLastIndex((line, i) => ofThreads.has(line) && !isOfThread(i));
  const at = Math.max(
    joinedAt,
    lines.findLastIndex((line, i) => i <= lastFrame && rubyError.test(line)),
  );
  if (at < 0) return undefined;
  // The frames follow a message of any number of lines.
  const end = endOfDetails(lines, Math.max(at, lastFrame) + 1);
  const from = firstOfCauses(lines, at);
  const backtrace = { lines: lines.slice(from, end), beside: linesBeside(lines, from, end) };
  return { end, ambiguousLine: lines[at], printer: printerOfBacktrace(backtrace, readSource) };
}

/** Ruby writes the cause of an error directly after its frames. */
function firstOfCauses(lines: readonly string[], at: number): number {
  const earlier = lines.slice(0, at).findLastIndex((line) => rubyError.test(line));
  const isCause = earlier >= 0 && (earlier === at - 1 || lines[at - 1]?.startsWith('\t') === true);
  return isCause ? firstOfCauses(lines, earlier) : at;
}

const rubyThread = /^#<Thread:.* terminated with exception \(report_on_exception is true\):$/;

/** An uncaught error of another thread ends only that thread. If the process has no other work, it then exits with 0. */
function findDeadThread(lines: readonly string[], exitCode: number): Report | undefined {
  const at = lines.findLastIndex((line) => line.startsWith('Exception in thread ') || rustPanic.test(line) || rubyThread.test(line));
  if (exitCode !== 0 || at < 0) return undefined;
  if (beginsTraceback(lines[at + 1] ?? '')) return { end: endOfTraceback(lines, at + 1), ambiguousLine: lines[at] };
  // Rust and Ruby write the error on the next line.
  const errorAt = lines[at]?.endsWith(':') === true ? at + 1 : at;
  return { end: endOfDetails(lines, errorAt + 1), ambiguousLine: lines[at] };
}

/** Frames, causes, a runtime's hints, and further lines of a message that are indented or in brackets. */
const detail = /^(?:$|\s|\(.*\)$|\[.*\]$|Caused by: |note: |stack backtrace:|Did you mean\?)/;

function endOfDetails(lines: readonly string[], from: number): number {
  const end = lines.findIndex((line, i) => i >= from && !detail.test(line));
  return end < 0 ? lines.length : end;
}
