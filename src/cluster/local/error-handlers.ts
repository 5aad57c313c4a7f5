/**
 * A program in Python or Ruby can print the very text with which its runtime reports an uncaught
 * error. The frames of that text name source files, and these show whether a handler can have done so.
 */
import { readFileSync, statSync } from 'node:fs';
import { orUndefined } from '../../core/index.ts';

const SOURCE_BYTES_MAX = 1024 * 1024;

/** The lines of a source file; undefined if it cannot be read, as in a container. */
export type ReadSource = (path: string) => readonly string[] | undefined;

/** Who has printed a report. Undefined if the source does not tell. */
export type Printer = 'runtime' | 'handler' | 'either' | undefined;

interface Handler {
  /** The classes that it names, without their modules. */
  readonly classes: readonly string[];
  readonly text: string;
}

/** The classes of Python that are no `Exception`. */
const signals: readonly string[] = ['KeyboardInterrupt', 'SystemExit', 'GeneratorExit', 'CancelledError'];

/** The path comes from a log, so it may name anything. */
export function readSourceFile(path: string): readonly string[] | undefined {
  return orUndefined(() => {
    const stats = statSync(path);
    return stats.isFile() && stats.size <= SOURCE_BYTES_MAX ? readFileSync(path, 'utf8').split(/\r?\n/) : undefined;
  });
}

/** `frame` and `statement`: the first two lines of a traceback that begins at the top level. `error`: its last line. */
export function printerOfTraceback(frame: string, statement: string, error: string, readSource: ReadSource): Printer {
  const [, path = '', number = '0'] = /File "(.*)", line (\d+)/.exec(frame) ?? [];
  const source = readSource(path);
  const at = Number(number) - 1;
  // Another file may have the same path.
  if (source === undefined || source[at]?.trim() !== statement.replace(/^[ |]+/, '')) return undefined;

  const raised = lastName(/^[\w.]+/.exec(error)?.[0] ?? '');
  const isOnlyForSignals = ({ classes }: Handler): boolean => classes.length > 0 && classes.every((name) => signals.includes(name));
  const handlers = handlersAround(source, at).filter((handler) => !isOnlyForSignals(handler));
  if (handlers.length === 0) return 'runtime';
  if (handlers.some(({ text }) => /\braise\s*(?:$|[;#])/m.test(text))) return undefined;
  const catchesAll = ['Exception', 'BaseException', raised];
  if (handlers.some(({ classes }) => classes.length === 0 || classes.some((name) => catchesAll.includes(name)))) return 'handler';
  // The source does not show the base classes of the error.
  return handlers.some(({ text }) => /\btraceback\b|\bprint_exc|\.exception\(|\bexc_info\b/.test(text)) ? 'either' : undefined;
}

/** The `except` clauses of each `try` whose body contains this line. */
function handlersAround(source: readonly string[], at: number): Handler[] {
  const handlers: Handler[] = [];
  let depth = Number.POSITIVE_INFINITY;
  for (let i = at; i >= 0 && depth > 0; i -= 1) {
    const line = source[i] ?? '';
    if (indentOf(line) >= depth) continue;
    depth = indentOf(line);
    if (/^\s*try\s*:/.test(line)) handlers.push(...clausesOf(source, i));
  }
  return handlers;
}

function clausesOf(source: readonly string[], tryAt: number): Handler[] {
  const depth = indentOf(source[tryAt] ?? '');
  const clauses: string[] = [];
  for (const line of source.slice(tryAt + 1)) {
    // A list of classes may end on a line of its own.
    const continues = indentOf(line) > depth || line.trimStart().startsWith(')');
    if (continues && clauses.length > 0) clauses[clauses.length - 1] += `\n${line}`;
    if (continues) continue;
    if (indentOf(line) < depth || !/^\s*except\b/.test(line)) break;
    clauses.push(line);
  }
  return clauses.map((text) => {
    const [, named = ''] = /except\*?([^:]*?)(?:\bas\s+\w+\s*)?:/.exec(text) ?? [];
    return { classes: (named.match(/[\w.]+/g) ?? []).map(lastName), text };
  });
}

/** Infinite for a line without code. */
function indentOf(line: string): number {
  return /^\s*(?:#|$)/.test(line) ? Number.POSITIVE_INFINITY : line.search(/\S/);
}

function lastName(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1);
}

/** Only `full_message` gives Ruby's own text. The method that has rescued an error is among its frames. */
export function printerOfBacktrace(report: readonly string[], readSource: ReadSource): Printer {
  const paths = new Set(report.flatMap((line) => /^(?:\tfrom )?(\S[^:]*):\d+:in /.exec(line)?.[1] ?? []));
  const sources = [...paths].flatMap((path) => readSource(path) ?? []);
  if (sources.length === 0) return undefined;
  return sources.some((line) => line.includes('full_message')) ? 'either' : 'runtime';
}
