/**
 * Finds the error of a program that has ended by itself, in all that it wrote since its start. The last line seldom names it: runtimes end
 * with stacks and properties, and servers with a usage text or a request for a bug report.
 *
 * Only a report at the end of the log is told as the reason (`why`). Any other error may have been handled, so it is only said to have been
 * logged.
 */
import { ErrorScanner, errorWords, isExpectedError, withoutColors } from './error-lines.ts';
import { beginningOfStack, explainLog, isEmptyLine, type LogExplanation, quotedLastLine, USEFUL_LINES_MAX } from './failed-node.ts';
import { brief } from './text.ts';

/** A package manager, a shell or a sidecar may write this many lines after a runtime's report. */
const LINES_AFTER_REPORT_MAX = 40;
/** A program checks its arguments before it has written more lines than this. */
const LINES_BEFORE_USAGE_MAX = 100;
/** An excerpt that begins far above the end of the log also has this many of its last lines. */
const END_LINES = 3;
const THROWN_VALUE_CHARS_MAX = 200;

interface CrashHints {
  /** The lines that the system declares to be fatal. */
  readonly logPatterns?: readonly RegExp[] | undefined;
  /** The lines are known to be Node's print of an uncaught value, and nothing else. */
  readonly isThrown?: boolean;
}

export function explainCrash(log: readonly string[], { logPatterns = [], isThrown = false }: CrashHints = {}): LogExplanation {
  const whole = log.map((line) => withoutColors(line).trimEnd()).filter((line) => line !== '');
  const reportAt = isThrown ? 0 : (findNodeReport(whole) ?? findGoReport(whole));
  const report = reportAt === undefined ? [] : whole.slice(reportAt).filter((line) => !isEmptyLine(line));
  if (report.length > 0) return { why: firstLineOf(report), lastLines: beginningOfStack(report) };

  const lines = whole.filter((line) => !isEmptyLine(line));
  const atEnd = explainLog(lines);
  if (atEnd.why !== undefined) return atEnd;
  const errors = scanErrors(lines);
  const fatal = findDeclared(lines, logPatterns) ?? errors.find(({ isFatal }) => isFatal) ?? findUsageError(lines);
  const endsWithError = errorWords.test(quotedLastLine(atEnd.lastLines) ?? '');
  const found = fatal ?? (endsWithError ? undefined : findFirstError(lines, errors));
  if (found === undefined) return atEnd;
  const logged = found.text.trim();
  // The usual sentence, that the log ends with this line, says more.
  if (found.at === lines.length - 1 && logged === quotedLastLine(atEnd.lastLines)) return atEnd;
  return { logged, lastLines: excerptFrom(lines, found.at) };
}

/** Node prints the source line with a caret below it, then the thrown value, and then its own version. */
function findNodeReport(lines: readonly string[]): number | undefined {
  const versionAt = lines.findLastIndex((line) => /^Node\.js v\d[\d.]*$/.test(line));
  if (!isNearEnd(versionAt, lines)) return undefined;
  const caretAt = lines.findLastIndex((line, i) => i < versionAt && /^\s*\^+$/.test(line) && /:\d+$/.test(lines[i - 2] ?? ''));
  const isOfEarlierProcess = lines.slice(caretAt + 1, versionAt).some((line) => line.startsWith('Node.js v'));
  return caretAt < 0 || isOfEarlierProcess ? undefined : caretAt + 1;
}

/** Go prints the panic, the fatal error or the signal, and then the stacks of any number of goroutines. */
function findGoReport(lines: readonly string[]): number | undefined {
  const at = lines.findLastIndex((line) => /^(?:panic|fatal error|SIG[A-Z]+): /.test(line));
  const lastFrameAt = lines.findLastIndex((line) => /^\t\S.*\.(?:go|s):\d+/.test(line));
  return at >= 0 && lastFrameAt > at && isNearEnd(lastFrameAt, lines) ? at : undefined;
}

function isNearEnd(index: number, lines: readonly string[]): boolean {
  return index >= 0 && lines.length - 1 - index <= LINES_AFTER_REPORT_MAX;
}

/** A thrown object that is no error begins with a bracket, so its properties are joined. */
function firstLineOf(report: readonly string[]): string {
  const [first = ''] = report;
  if (!/^(?:[\w$]+ )?[{[]$/.test(first)) return first;
  const end = report.findIndex((line) => /^[}\]]/.test(line));
  const printed = end < 0 ? report : report.slice(0, end + 1);
  return brief(printed.map((line) => line.trim()).join(' '), THROWN_VALUE_CHARS_MAX);
}

interface FoundError {
  readonly text: string;
  /** The index of the line at which the excerpt begins. */
  readonly at: number;
  readonly isFatal?: boolean;
}

function scanErrors(lines: readonly string[]): FoundError[] {
  const scanner = new ErrorScanner();
  return lines.flatMap((line, i) => {
    const error = scanner.next(line);
    return error === undefined ? [] : [{ text: error.text, at: i - error.linesBack, isFatal: error.isFatal }];
  });
}

/** A pattern may match only the heading of a report. The error is then in one of the next lines. */
function findDeclared(lines: readonly string[], patterns: readonly RegExp[]): FoundError | undefined {
  const at = lines.findIndex((line) => patterns.some((pattern) => line.search(pattern) >= 0));
  if (at < 0) return undefined;
  const shown = lines.slice(at, at + USEFUL_LINES_MAX - END_LINES - 1);
  return { text: shown.find(isFatalLine) ?? lines[at] ?? '', at };
}

/** Most parsers of arguments complain before their usage text, and some after it. */
function findUsageError(lines: readonly string[]): FoundError | undefined {
  const usageAt = lines.slice(0, LINES_BEFORE_USAGE_MAX).findIndex((line) => /^usage(?: of \S+)?:/i.test(line));
  if (usageAt < 0) return undefined;
  const afterAt = lines.findLastIndex((line, i) => i > usageAt && /^(?:\S+ )?error:/i.test(line));
  if (afterAt >= 0) return foundAt(afterAt, lines);
  const beforeAt = lines.slice(0, usageAt).findLastIndex((line) => !/^\s/.test(line));
  return foundAt(beforeAt < 0 ? usageAt : beforeAt, lines);
}

/** A line that calls itself fatal says more than an error with a stack, and that more than any other error. */
function findFirstError(lines: readonly string[], withStacks: readonly FoundError[]): FoundError | undefined {
  const isError = (line: string): boolean => says(errorWords, line) && !isExpectedError(line);
  return foundAt(lines.findIndex(isFatalLine), lines) ?? withStacks.at(-1) ?? foundAt(lines.findIndex(isError), lines);
}

function isFatalLine(line: string): boolean {
  return says(/\b(?:fatal|panic|critical|crashed|assertion)\b/i, line);
}

/** An indented line only continues another one. A line that begins with a lower level of logging is no error, whatever its text says. */
function says(words: RegExp, line: string): boolean {
  const at = line.search(words);
  return at >= 0 && !/^\s|\b(?:warn(?:ing)?|notice|info|debug)\b/i.test(line.slice(0, at));
}

function foundAt(at: number, lines: readonly string[]): FoundError | undefined {
  const text = lines[at];
  return text === undefined ? undefined : { text, at };
}

/** The error with the lines after it, and the end of the log. */
function excerptFrom(lines: readonly string[], at: number): string[] {
  if (lines.length - at <= USEFUL_LINES_MAX) return lines.slice(-USEFUL_LINES_MAX);
  const first = lines.slice(at, at + USEFUL_LINES_MAX - END_LINES - 1);
  return [...first, `[${lines.length - at - first.length - END_LINES} more lines]`, ...lines.slice(-END_LINES)];
}
