import { closeSync, existsSync, fstatSync, mkdirSync, openSync, readSync, rmSync, unlinkSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  type Clock,
  defined,
  explainCrash,
  FaultlineError,
  findError,
  type LogExplanation,
  type Ms,
  type NodeId,
  type Timer,
  type TraceItem,
  TraceLines,
  toError,
  withRootCause,
} from '../../core/index.ts';
import { LogLines } from './log-pipe.ts';
import type { Machines } from './machines.ts';

/** How many of a node's last lines are shown. */
const LAST_LINE_COUNT_MAX = 32;
/** A longer line is cut, so that one line cannot fill a report. */
export const LAST_LINE_LENGTH_MAX = 500;
const TAIL_BYTES_MAX = 64 * 1024;
/** The error of a crash is searched in this much of a log. The stacks of ten thousand goroutines fit into it. */
const CRASH_BYTES_MAX = 8 * 1024 * 1024;

/** Masks secrets in whole lines. */
type TextFilter = (text: string) => string;
/** Masks secrets in the lines of one file, which it gets in their order. `number` counts from 1. */
export type LineFilter = (line: string, number: number) => string;

/** One boot's part of a node's log. */
interface LogPart {
  readonly file: string;
  readonly fd: number;
  /** Offset at which the part begins. */
  readonly offset: number;
}

/** Opens the log for appending and writes the heading of the new part. The caller closes the descriptor. */
export function openLogPart(file: string, heading: string, lines?: LogLines): LogPart {
  mkdirSync(dirname(file), { recursive: true });
  const fd = openSync(file, 'a');
  const bytes = Buffer.from(`--- ${heading} ---\n`);
  writeSync(fd, bytes);
  lines?.add(bytes);
  return { file, fd, offset: fstatSync(fd).size };
}

/**
 * The last lines of the log after `offset`. If the log ends with a long error, these are the first lines of the error. Each line is
 * filtered before it is cut, so that no part of a secret remains.
 */
export function readLastLines(file: string, offset: number, filter?: TextFilter): string[] {
  const lines = filtered(readTail(file, offset), filter);
  // A stack trace of many threads, as in Go, is longer than what is kept. Its beginning shows why the node ended.
  const { from: errorFrom = lines.length, at = errorFrom } = findError(lines) ?? {};
  const kept = lines.slice(Math.max(0, Math.min(errorFrom, lines.length - LAST_LINE_COUNT_MAX)));
  // Python writes its error after the frames.
  if (at > errorFrom && kept.length > LAST_LINE_COUNT_MAX) return [...kept.slice(0, 1), ...kept.slice(1 - LAST_LINE_COUNT_MAX)].map(cut);
  return withRootCause(kept, LAST_LINE_COUNT_MAX).map(cut);
}

interface CrashLog {
  readonly filter?: TextFilter | undefined;
  readonly logPatterns?: readonly RegExp[] | undefined;
  /** Only so many of the last lines are searched. Default: all. */
  readonly lineCount?: number;
}

/** The error of a program that has ended by itself, and whose part of the log begins at `offset`. */
export function readCrash(file: string, offset: number, { filter, logPatterns, lineCount }: CrashLog = {}): LogExplanation {
  const all = filtered(readTail(file, offset, CRASH_BYTES_MAX), filter);
  const lines = all.slice(Math.max(0, all.length - (lineCount ?? all.length))).map(cut);
  return explainCrash(lines, { logPatterns });
}

/** So many of the last lines after `offset`, unfiltered. */
export function readLastOf(file: string, offset: number, lineCount: number): string[] {
  if (lineCount === 0) return [];
  const tail = readTail(file, offset);
  return (tail.length >= lineCount ? tail : readTail(file, offset, CRASH_BYTES_MAX)).slice(-lineCount);
}

/** The lines after `offset` in the last `bytesMax` of the log, unfiltered. */
export function readTail(file: string, offset: number, bytesMax: number = TAIL_BYTES_MAX): string[] {
  const fd = openSync(file, 'r');
  try {
    const { size } = fstatSync(fd);
    const from = Math.max(offset, size - bytesMax);
    const bytes = Buffer.alloc(Math.max(0, size - from));
    const byteCount = readSync(fd, bytes, 0, bytes.length, from);
    const lines = bytes.toString('utf8', 0, byteCount).split('\n');
    if (lines.at(-1) === '') lines.pop();
    // The first line may be incomplete. It is left out, because only complete lines can be filtered.
    if (from > offset) lines.splice(0, 1, ...(lines.length === 1 ? [`[a line of more than ${bytesMax} bytes: the log has it]`] : []));
    return lines;
  } finally {
    closeSync(fd);
  }
}

/** The lines are filtered together, because a secret may extend over several. */
function filtered(lines: string[], filter: TextFilter | undefined): string[] {
  return filter === undefined || lines.length === 0 ? lines : filter(lines.join('\n')).split('\n');
}

function cut(line: string): string {
  return line.length <= LAST_LINE_LENGTH_MAX ? line : `${line.slice(0, LAST_LINE_LENGTH_MAX)}…`;
}

/** A longer line is replaced by a notice, because a line must be in memory completely to be filtered. */
export const FILTERED_LINE_CHARS_MAX: number = 8 * 1024 * 1024;
/** Limit for one read, so that a node with very much output does not delay the clients. The rest is copied after the node has ended. */
export const COPY_LOOK_BYTES_MAX: number = 1024 * 1024;
export const LINE_CUT_NOTICE = '[faultline: the rest of this line was too long to be filtered, and is left out]';

/** Copies a growing file line by line, and filters each line. */
interface FilteredCopy {
  /** Copies the next complete lines, up to the limit for one read. */
  advance(): void;
  /** Copies the rest. */
  finish(): void;
}

/** The copy is created with its first line. Only complete lines are filtered, even if a line arrives in several reads. */
export function openFilteredCopy(from: string, to: string, filter: LineFilter): FilteredCopy {
  const source = openGrowingFile(from);
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  let pending = '';
  let isCut = false;
  let lineCount = 0;
  let target: number | undefined;

  function take(text: string): void {
    const lines = (pending + text).split('\n');
    pending = lines.pop() ?? '';
    put(lines.map((line) => `${filterLine(line)}\n`).join(''));
    if (pending.length <= FILTERED_LINE_CHARS_MAX) return;
    isCut = true;
    pending = '';
  }

  /** Filters a complete line. Nothing is kept of a line that is too long: a part of it could end with a part of a secret. */
  function filterLine(line: string): string {
    lineCount += 1;
    const kept = isCut || line.length > FILTERED_LINE_CHARS_MAX ? LINE_CUT_NOTICE : filter(line, lineCount);
    isCut = false;
    return kept;
  }

  function put(text: string): void {
    if (text === '') return;
    if (target === undefined) {
      mkdirSync(dirname(to), { recursive: true });
      target = openSync(to, 'a');
    }
    const bytes = Buffer.from(text);
    for (let offset = 0; offset < bytes.length; ) offset += writeSync(target, bytes, offset);
  }

  function read(bytesMax: number): void {
    source.read(bytesMax, (bytes) => take(decoder.decode(bytes, { stream: true })));
  }

  return {
    advance: () => read(COPY_LOOK_BYTES_MAX),
    finish() {
      try {
        read(Number.POSITIVE_INFINITY);
        take(decoder.decode());
        if (pending !== '' || isCut) put(filterLine(pending));
      } finally {
        source.close();
        if (target !== undefined) closeSync(target);
      }
    },
  };
}

const CHUNK_BYTES = 64 * 1024;

/** Reads a file while another process appends to it. The file may not exist yet. */
interface GrowingFile {
  /**
   * Passes the bytes since the last call to `take`, at most `bytesMax`. Each piece is valid only until `take` returns, because its buffer
   * is used again. Returns whether there may be more.
   */
  read(bytesMax: number, take: (bytes: Uint8Array) => void): boolean;
  close(): void;
}

/**
 * The file is polled, not watched: file system events come late, merged or not at all, and a read that finds nothing costs about a
 * microsecond.
 */
export function openGrowingFile(path: string, offset = 0): GrowingFile {
  let fd: number | undefined;
  let position = offset;
  let closed = false;
  return {
    read(bytesMax, take) {
      if (closed) return false;
      fd ??= openIfThere(path);
      if (fd === undefined) return false;
      for (let left = bytesMax; left > 0; ) {
        const byteCount = readSync(fd, chunk, 0, Math.min(CHUNK_BYTES, left), position);
        if (byteCount === 0) return false;
        position += byteCount;
        left -= byteCount;
        take(chunk.subarray(0, byteCount));
      }
      return true;
    },
    close() {
      closed = true;
      if (fd !== undefined) closeSync(fd);
      fd = undefined;
    },
  };
}

/** All files share this buffer, because no reader keeps a piece of it. */
const chunk = new Uint8Array(CHUNK_BYTES);

function openIfThere(path: string): number | undefined {
  try {
    return openSync(path, 'r');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
    throw error;
  }
}

/** A deleted file that is still open. It is in no folder, and disappears when the last process that has it open ends, for any reason. */
interface UnnamedFile {
  /** Any process of this user can open the file by this path while this process lives. */
  readonly path: string;
  close(): void;
}

const descriptors = `/proc/${process.pid}/fd`;

/** Creates the file in `folder`, so that it is on that disk. Its name is removed while the file is still empty. */
function openUnnamedFile(folder: string, name: string, expose?: Machines['expose']): UnnamedFile {
  if (!existsSync(descriptors))
    throw new FaultlineError(
      'platform-unsupported',
      `With --env, the output of nodes is first written to files without a name, and those need ${descriptors}, which does not exist. Run without --env, or where /proc is mounted.`,
    );
  const path = join(folder, name);
  const fd = openSync(path, 'wx+', 0o600);
  const exposed = expose?.(path);
  unlinkSync(path);
  return { path: exposed ?? join(descriptors, String(fd)), close: () => closeSync(fd) };
}

/** Only the harness opens a log by its path. Without /proc, the file keeps its name until it is closed. */
function openUnfilteredLog(folder: string, name: string): UnnamedFile {
  mkdirSync(folder, { recursive: true });
  const path = join(folder, name);
  const fd = openSync(path, 'w+', 0o600);
  // In a namespace of process ids, /proc may know this process by another id.
  const unnamed = `/proc/self/fd/${fd}`;
  const hasProc = existsSync(unnamed);
  if (hasProc) unlinkSync(path);
  return {
    path: hasProc ? unnamed : path,
    close() {
      closeSync(fd);
      if (!hasProc) rmSync(path, { force: true });
    },
  };
}

/** Triggers see a trace event at most this long after it is written. */
const TRACE_POLL_MS: Ms = 5;
/** Limit for one read of a file, so that a node with very much output does not delay the clients. */
const TRACE_LOOK_BYTES_MAX: number = 1024 * 1024;

export interface TraceFollower {
  /** Reads the node's file up to its current end. After the node's exit, that is all of it. */
  drain(node: NodeId): void;
  /** Reads all files to their end, then stops. */
  close(): void;
}

/** Reads the nodes' trace files while they are written. Each item is passed on once; the items of one node keep their order. */
export function followTraces(files: ReadonlyMap<NodeId, string>, clock: Clock, onItem: (item: TraceItem) => void): TraceFollower {
  const traces = new Map<NodeId, { readonly file: GrowingFile; readonly lines: TraceLines }>();
  for (const [node, file] of files) traces.set(node, { file: openGrowingFile(file), lines: new TraceLines(node) });
  const undelivered: TraceItem[] = [];
  let delivering = false;
  let timer: Timer | undefined = traces.size === 0 ? undefined : clock.timer(TRACE_POLL_MS, look);

  function look(): void {
    for (const node of traces.keys()) read(node, TRACE_LOOK_BYTES_MAX);
    if (timer !== undefined) timer = clock.timer(TRACE_POLL_MS, look);
  }

  function read(node: NodeId, bytesMax: number): void {
    const trace = traces.get(node);
    trace?.file.read(bytesMax, (bytes) => {
      deliver(trace.lines.feed(bytes));
    });
  }

  /** A listener may cause another read while it handles an item. The items of that read are delivered after those that already wait. */
  function deliver(items: readonly TraceItem[]): void {
    undelivered.push(...items);
    if (delivering) return;
    delivering = true;
    try {
      for (let item = undelivered.shift(); item !== undefined; item = undelivered.shift()) onItem(item);
    } finally {
      delivering = false;
    }
  }

  return {
    drain: (node) => read(node, Number.POSITIVE_INFINITY),
    close() {
      if (timer !== undefined) clock.cancel(timer);
      timer = undefined;
      for (const [node, { file, lines }] of traces) {
        read(node, Number.POSITIVE_INFINITY);
        file.close();
        deliver(lines.finish());
      }
      traces.clear();
    },
  };
}

/** How often output that passes no `LogPipe` is filtered and copied to the run's folder. A kill of the harness loses at most this much. */
const COPY_EVERY_MS: Ms = 100;

/** The files that one node's process writes. */
export interface NodeOutput {
  /** The unfiltered log, for the harness alone. */
  readonly logFile: string;
  readonly traceFile: string;
  /** Path of the log after the run. */
  readonly shownLogFile: string;
  readonly lines?: LogLines;
}

export interface NodeOutputs {
  of(node: NodeId): NodeOutput;
  /** Called when no node writes any more. Returns the first error, if a log could not be copied completely. */
  close(): Error | undefined;
}

interface NodeOutputsOptions {
  readonly runFolder: string;
  /** Where files without a name are made. Default: `work` in the run's folder. */
  readonly scratch?: string;
  readonly nodes: readonly NodeId[];
  readonly clock: Clock;
  /** Default: `trace` in the run's folder. */
  readonly traceFolder?: string | undefined;
  /** Returns the filter of a node's log. Absent if lines are kept as they are. */
  readonly openLogFilter?: ((node: NodeId) => LineFilter) | undefined;
  /** Absent if the nodes write their traces directly. */
  readonly traceFilter?: LineFilter | undefined;
  /** For nodes that cannot see the harness in /proc. They open their traces themselves. */
  readonly expose?: Machines['expose'] | undefined;
}

/**
 * Nodes write their traces directly to files, not through the harness: neither waits for the other, and a kill of the harness loses
 * nothing. Their logs pass a `LogPipe`. Output that has a filter goes to files without a name, and only filtered copies are kept. So no
 * secret stays on disk, whichever process is killed.
 */
export function openNodeOutputs(options: NodeOutputsOptions): NodeOutputs {
  const { runFolder, nodes, clock, openLogFilter, traceFilter } = options;
  const { scratch = join(runFolder, 'work'), traceFolder = join(runFolder, 'trace') } = options;
  const logLines = new Map(nodes.map((node) => [node, new LogLines(clock)]));
  const notWritten = (): Error | undefined => [...logLines.values()].find(({ failure }) => failure !== undefined)?.failure;
  const plain = (node: NodeId): NodeOutput => {
    const logFile = join(runFolder, 'logs', `${node}.log`);
    return {
      logFile,
      shownLogFile: logFile,
      traceFile: join(traceFolder, `${node}.jsonl`),
      ...defined({ lines: logLines.get(node) }),
    };
  };
  if (openLogFilter === undefined) return { of: plain, close: notWritten };

  const files: UnnamedFile[] = [];
  const copies: FilteredCopy[] = [];
  const copyOf = (file: UnnamedFile, shown: string, filter: LineFilter): FilteredCopy => {
    const copy = openFilteredCopy(file.path, shown, filter);
    files.push(file);
    copies.push(copy);
    return copy;
  };
  const outputs = new Map<NodeId, NodeOutput>();
  for (const [node, lines] of logLines) {
    const shown = plain(node);
    const log = openUnfilteredLog(scratch, `${node}.log`);
    const copy = copyOf(log, shown.logFile, openLogFilter(node));
    lines.appended = () => attempt(() => copy.advance());
    const trace = traceFilter && openUnnamedFile(scratch, `${node}.jsonl`, options.expose);
    if (trace !== undefined && traceFilter !== undefined) copyOf(trace, shown.traceFile, traceFilter);
    outputs.set(node, { ...shown, logFile: log.path, traceFile: trace?.path ?? shown.traceFile });
  }
  let failure: Error | undefined;
  let timer: Timer = clock.timer(COPY_EVERY_MS, copyOn);

  function copyOn(): void {
    for (const copy of copies) attempt(() => copy.advance());
    timer = clock.timer(COPY_EVERY_MS, copyOn);
  }

  /** If one copy fails, the others continue. */
  function attempt(act: () => void): void {
    try {
      act();
    } catch (error) {
      failure ??= toError(error);
    }
  }

  return {
    of: (node) => outputs.get(node) ?? plain(node),
    close() {
      clock.cancel(timer);
      for (const copy of copies) attempt(() => copy.finish());
      for (const file of files) file.close();
      return failure ?? notWritten();
    },
  };
}
