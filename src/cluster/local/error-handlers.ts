/**
 * A program in Python or Ruby can print the very text with which its runtime reports an uncaught
 * error. The frames of that text name source files, and these show whether a handler has done so:
 * it catches the class of the error, or its own message stands beside the report.
 */
import { readFileSync, statSync } from 'node:fs';
import { orUndefined, rubyError } from '../../core/index.ts';
import { catcherOf, lastName, type ReadSource } from './python-classes.ts';

const SOURCE_BYTES_MAX = 1024 * 1024;
/** A shorter text may be in a line of the log by chance. */
const PHRASE_CHARS_MIN = 8;

/** Who has printed a report. Undefined if the source does not tell. */
export type Printer = 'runtime' | 'handler' | 'either' | undefined;

interface Handler {
  /** The classes that it names. */
  readonly classes: readonly string[];
  readonly text: string;
  /** The index of its first line, and of the line after it. */
  readonly from: number;
  readonly to: number;
}

/** The classes of Python that are no `Exception`. */
const signals: readonly string[] = ['KeyboardInterrupt', 'SystemExit', 'GeneratorExit', 'CancelledError'];
const exits = /exit\b|\babort\b|\bSystemExit\b/;
/** The classes of Ruby that are no `StandardError`. */
const fatalInRuby =
  /^(?:Exception|Interrupt|SignalException|fatal|(?:NoMemory|Script|Load|NotImplemented|Syntax|Security|SystemStack)Error)$/;

/** The path comes from a log, so it may name anything. */
export function readSourceFile(path: string): readonly string[] | undefined {
  return orUndefined(() => {
    const stats = statSync(path);
    return stats.isFile() && stats.size <= SOURCE_BYTES_MAX ? readFileSync(path, 'utf8').split(/\r?\n/) : undefined;
  });
}

interface Traceback {
  /** The lines after its heading. The first frame is at the top level, and the error follows the frames. */
  readonly lines: readonly string[];
  /** The line before the tracebacks of the error and its causes, and those after them. */
  readonly beside: readonly string[];
}

export function printerOfTraceback({ lines, beside }: Traceback, readSource: ReadSource): Printer {
  const [frame = '', statement = ''] = lines;
  const [, path = '', number = '0'] = /File "(.*)", line (\d+)/.exec(frame) ?? [];
  const source = readSource(path);
  const at = Number(number) - 1;
  // Another file may have the same path.
  if (source === undefined || source[at]?.trim() !== statement.replace(/^[ |]+/, '')) return undefined;

  const isOnlyForSignals = ({ classes }: Handler): boolean =>
    classes.length > 0 && classes.every((name) => signals.includes(lastName(name)));
  const handlers = handlersAround(source, at).filter((handler) => !isOnlyForSignals(handler));
  if (handlers.length === 0) return 'runtime';
  if (handlers.some(({ text }) => /\braise\s*(?:$|[;#])/m.test(text))) return undefined;

  const raised = /^[\w.]+/.exec(lines.find((line) => /^\S/.test(line)) ?? '')?.[0] ?? '';
  const paths = lines.flatMap((line) => /^[ |]+File "(.*)", line /.exec(line)?.[1] ?? []);
  const isCaughtBy = catcherOf(raised, { main: source, paths, readSource });
  const hasPrinted = (handler: Handler): boolean =>
    handler.classes.length === 0 || handler.classes.some(isCaughtBy) || hasGivenUp(handler, source, beside);
  if (handlers.some(hasPrinted)) return 'handler';
  // The sources may not show all base classes of the error.
  return handlers.some(({ text }) => /\btraceback\b|\bprint_exc|\.exception\(|\bexc_info\b/.test(text)) ? 'either' : undefined;
}

/** The `except` clauses of each `try` whose body contains this line. */
function handlersAround(source: readonly string[], at: number): Handler[] {
  return blocksAround(source, at)
    .filter((blockAt) => /^\s*try\s*:/.test(source[blockAt] ?? ''))
    .flatMap((tryAt) => clausesOf(source, tryAt, /^\s*except\b\*?([^:]*?)(?:\bas\s+\w+\s*)?(?::|$)/));
}

/** The index of the line itself, and of the first line of each block around it. */
function blocksAround(source: readonly string[], at: number): number[] {
  const blocks: number[] = [];
  let depth = Number.POSITIVE_INFINITY;
  for (let i = at; i >= 0 && depth > 0; i -= 1) {
    const indent = indentOf(source[i] ?? '');
    if (indent >= depth) continue;
    depth = indent;
    blocks.push(i);
  }
  return blocks;
}

/** `head`: matches the beginning of a clause, and captures its classes. */
function clausesOf(source: readonly string[], blockAt: number, head: RegExp): Handler[] {
  const depth = indentOf(source[blockAt] ?? '');
  const starts: number[] = [];
  let end = blockAt + 1;
  for (; end < source.length; end += 1) {
    const line = source[end] ?? '';
    // A list of classes may end on a line of its own.
    if (indentOf(line) > depth || line.trimStart().startsWith(')')) continue;
    if (indentOf(line) < depth || !head.test(line)) break;
    starts.push(end);
  }
  return starts.map((from, i) => {
    const to = starts[i + 1] ?? end;
    const text = source.slice(from, to).join('\n');
    const [, named = ''] = head.exec(text) ?? [];
    return { classes: named.match(/\w+(?:(?:\.|::)\w+)*/g) ?? [], text, from, to };
  });
}

/** Infinite for a line without code. */
function indentOf(line: string): number {
  return /^\s*(?:#|$)/.test(line) ? Number.POSITIVE_INFINITY : line.search(/\S/);
}

/** Whether the handler ends the program, and a text that only it has is among these lines of the log. */
function hasGivenUp({ text }: Handler, source: readonly string[], beside: readonly string[]): boolean {
  if (!exits.test(text)) return false;
  const elsewhere = source.join('\n').replace(text, '');
  const literals = [...text.matchAll(/"([^"\n]*)"|'([^'\n]*)'/g)].map(([, double, single]) => double ?? single ?? '');
  const phrases = literals.flatMap((literal) => literal.split(/#?\{[^}]*\}|%\S+|\\./)).map((phrase) => phrase.trim());
  return phrases.some(
    (phrase) => phrase.length >= PHRASE_CHARS_MIN && !elsewhere.includes(phrase) && beside.some((line) => line.includes(phrase)),
  );
}

interface Backtrace {
  /** The report with all its causes. Its first line has the error. */
  readonly lines: readonly string[];
  /** The line before it, and those after it. */
  readonly beside: readonly string[];
}

/** Only `full_message` gives Ruby's own text. The method that has rescued an error is among its frames. */
export function printerOfBacktrace({ lines, beside }: Backtrace, readSource: ReadSource): Printer {
  const framesIn = (part: readonly string[]): Frame[] => part.flatMap((line) => rubyFrame(line, readSource) ?? []);
  const frames = framesIn(lines);
  if (frames.length === 0) return undefined;
  if (!frames.some(({ source }) => source.some((line) => line.includes('full_message')))) return 'runtime';

  const causeAt = lines.findIndex((line, i) => i > 0 && rubyError.test(line));
  const own = framesIn(causeAt < 0 ? lines : lines.slice(0, causeAt));
  const [, raised = ''] = /\(([\w:]+)\)$/.exec(lines[0] ?? '') ?? [];
  const hasPrinted = ({ path, source, at }: Frame): boolean =>
    rescuesAround(source, at).some((handler) => {
      // A handler that fails after it has printed adds the runtime's report, which reads like further causes.
      const hasFailed = frames.some((frame) => frame.path === path && handler.from <= frame.at && frame.at < handler.to);
      return !hasFailed && printsAndExits(handler) && (rescues(handler, raised) || hasGivenUp(handler, source, beside));
    });
  return own.some(hasPrinted) ? 'handler' : 'either';
}

/** The report of a handler that goes on looks like the beginning of a later one with a cause. */
function printsAndExits({ text }: Handler): boolean {
  return text.includes('full_message') && exits.test(text) && !/\b(?:raise|retry)\b/.test(text);
}

interface Frame {
  readonly path: string;
  readonly source: readonly string[];
  /** The index of its line. */
  readonly at: number;
}

function rubyFrame(line: string, readSource: ReadSource): Frame | undefined {
  const [, path, number] = /^(?:\tfrom )?(\S[^:]*):(\d+):in /.exec(line) ?? [];
  const source = path === undefined ? undefined : readSource(path);
  return path === undefined || source === undefined ? undefined : { path, source, at: Number(number) - 1 };
}

/** The `rescue` clauses of each block whose body contains this line, as far as the indentation shows them. */
function rescuesAround(source: readonly string[], at: number): Handler[] {
  return blocksAround(source, at)
    .filter((blockAt) => /^\s*(?:begin|def)\b|\bdo\b/.test(source[blockAt] ?? ''))
    .flatMap((blockAt) => clausesOf(source, blockAt, /^\s*rescue\b([^=;#\n]*)/));
}

/** A bare `rescue` takes a `StandardError`. The source does not show other base classes, except that of the errors of system calls. */
function rescues({ classes }: Handler, raised: string): boolean {
  const isOfSystem = raised.startsWith('Errno::');
  const isStandard = !fatalInRuby.test(raised);
  const bases = [raised, 'Exception', ...(isOfSystem ? ['SystemCallError'] : []), ...(isStandard ? ['StandardError'] : [])];
  return classes.length === 0 ? isStandard : classes.some((name) => bases.includes(name));
}
