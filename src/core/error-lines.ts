/** The lines with which runtimes and servers report an error that a program did not expect. */

export const TRACEBACK = 'Traceback (most recent call last)';

/** Ruby's first line: `node.rb:4:in 'answer': undefined method 'length' for nil (NoMethodError)`. */
export const rubyError: RegExp = /^\S.{0,300}?:\d+:in [`'].*\([A-Z][\w:]*\)$/;

/** The first line of a report of Go's race detector, or of a sanitizer of Clang and GCC. */
export const sanitizerReport: RegExp = anyOf(
  /WARNING: DATA RACE$/,
  /(?:ERROR|WARNING): \w+Sanitizer: /,
  // Interpreters write the same words after the names of their scripts.
  /\.(?:[ch](?:c|h|pp|xx)?|inc|tcc):\d+:\d+: runtime error: /,
);

/** What a runtime writes only when a signal ends its process. */
export const abortReport: RegExp = anyOf(
  // C and C++: assert of glibc and musl, and the abort messages of glibc and libstdc++.
  /Assertion [`'].*' failed|^Assertion failed: .* \(.*: \d+\)$/,
  /\*\*\* (?:stack smashing|buffer overflow) detected|^(?:free|malloc|realloc|munmap_chunk)\(\): |^double free or corruption/,
  /^terminate called /,
  // A shell that saw its child die.
  /^(?:.*: line \d+: +\d+ )?(?:Segmentation fault|Bus error|Illegal instruction|Floating point exception|Aborted)(?: \(core dumped\))?(?:$| {2})/,
  // The virtual machines of Java, Node, Python and Ruby.
  /A fatal error has been detected by the Java|^FATAL ERROR: .* out of memory|^Fatal Python error: |: \[BUG\] /,
);

/** Reports that a logger may have put something in front of. Long stack traces and memory maps follow some of them. */
export const fatalReport: RegExp = anyOf(
  abortReport,
  // Programs write some of these themselves, and go on.
  /Assertion failed: |^FATAL ERROR: /,
  /(?:ERROR|WARNING): \w+Sanitizer|:\d+:\d+: runtime error: /,
  /(?:Segmentation fault|Bus error|Illegal instruction|Aborted)(?: \(core dumped\))?(?:$| {2})/,
  // PostgreSQL and servers like it.
  /\b(?:PANIC|TRAP):/,
  // Erlang and Elixir.
  /=CRASH REPORT=|\bcrasher:|\*\* (?:Generic server|State machine) .* terminating|\bGenServer .* terminating|Kernel pid terminated|Crash dump is being written|\bError in process <[\d.]+>/,
  /^escript: exception |^\*\* \(\w[\w.]*Error\) /,
);

/** Go, Rust, and an exception that ends a thread of Java. */
const panic =
  /(?:^|[\s"|])(?:panic: |fatal error: |thread '[^']*' .*(?:panicked at |has overflowed its stack)|Exception in thread ")|WARNING: DATA RACE|http: panic serving /;

/** The line before the frames of a stack trace in Node and Java. */
const thrown = /(?:^|[\s[])[\w.$]*(?:Error|Exception)\b/;
const frame = /^\s+at \S/;

/** Errors that faults of the network and the end of the run must cause. A program that prints one with its stack has handled it. */
const expected =
  /\bE(?:CONN\w+|PIPE|TIMEDOUT|HOSTUNREACH|NETUNREACH)\b|Connect|Socket|socket hang up|fetch failed|BrokenPipe|EOF|EndOfStream|ClosedChannel|CancelledKey|UnknownHost|NoRouteToHost|java\.io\.IOException|Time(?:d ?)?[Oo]ut|Interrupt|SignalException|AbortError/;

export function isExpectedError(line: string): boolean {
  return expected.test(line);
}

/** The words of a line that looks like an error. They only choose what is quoted, and decide no verdict. */
export const errorWords: RegExp =
  /\b(?:error|fatal|fail\w*|cannot|can't|could not|unable|unknown|invalid|bad|refused|denied|in use|not found|no such|missing)\b/i;

export interface LoggedError {
  readonly text: string;
  /** Whether such an error usually ends its process. */
  readonly isFatal: boolean;
  /** How many lines before the current one the text begins. */
  readonly linesBack: number;
}

/** Finds the errors in one log, line by line. */
export class ErrorScanner {
  #previous = '';
  #isInTraceback = false;
  /** The last error with frames, if it was taken to be handled, and the number of lines since. */
  #handled: { readonly text: string; linesBack: number } | undefined;

  /** Returns the error that this line completes. */
  next(line: string): LoggedError | undefined {
    const previous = this.#previous;
    this.#previous = line;
    if (this.#handled !== undefined) this.#handled.linesBack += 1;
    // Node ends the report of an uncaught error with its version.
    if (this.#handled !== undefined && /^Node\.js v\d/.test(line)) return { ...this.#handled, isFatal: true };
    // Rust writes the message on the line after the location.
    if (isRustLocation(previous)) return { text: `${previous} ${line}`, isFatal: true, linesBack: 1 };
    if (isRustLocation(line)) return undefined;
    if (panic.test(line) || fatalReport.test(line)) return { text: line, isFatal: true, linesBack: 0 };
    if (line.includes(TRACEBACK)) this.#isInTraceback = true;
    else if (this.#isInTraceback && /^\S/.test(line)) {
      // Python's error is the first line after the frames.
      this.#isInTraceback = false;
      return unlessExpected(line, 0);
    } else if (rubyError.test(line)) return unlessExpected(line, 0);
    else if (frame.test(line) && thrown.test(previous) && !/^\s|^Caused by: |^Exception in thread /.test(previous)) {
      this.#handled = expected.test(previous) ? { text: previous, linesBack: 1 } : undefined;
      return unlessExpected(previous, 1);
    }
    return undefined;
  }
}

function isRustLocation(line: string): boolean {
  return line.endsWith(':') && line.includes(' panicked at ');
}

function unlessExpected(text: string, linesBack: number): LoggedError | undefined {
  return expected.test(text) ? undefined : { text, isFatal: false, linesBack };
}

const escapeCharacter = '\u001b';
const colors = new RegExp(`${escapeCharacter}\\[[\\d;]*m`, 'g');

/** The line without colour codes, which only a terminal can show. */
export function withoutColors(line: string): string {
  return line.replace(colors, '');
}

function anyOf(...patterns: readonly RegExp[]): RegExp {
  return new RegExp(patterns.map(({ source }) => source).join('|'));
}
