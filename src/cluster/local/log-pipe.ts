/**
 * A process writes its output to a pipe, and the harness appends it to the log. If the process had the file itself, `echo >/dev/stdout`
 * would open that file again and truncate it. The harness also learns when each line was written.
 */
import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs';
import { Socket, type SocketConstructorOpts } from 'node:net';
import { join } from 'node:path';
import { type Clock, firstIndex, type Ms, toError } from '../../core/index.ts';
import type { NodeUser } from './node-user.ts';
import { withNamedPipes } from './pipes.ts';

/** The capacity of a pipe on Linux. */
const CHUNK_BYTES = 64 * 1024;
/** A program may enlarge its pipe up to this size. A drain ends there, even if the program goes on writing. */
const DRAIN_BYTES_MAX = 1024 * 1024;
/** The times of lines are exact to this. */
const TIME_STEP_MS: Ms = 10;

const noBytes = Buffer.alloc(0);

export interface LogPipe {
  /** The end of the process. The caller closes it once the process has it. */
  readonly fd: number;
  /** Appends to the log what has been written so far. */
  drain(): void;
  /** Drains the pipe, and closes it and the log. */
  close(): void;
}

interface LogPipeOptions {
  /** The pipe has a name there while it is opened. */
  readonly folder: string;
  readonly name: string;
  readonly user: NodeUser | undefined;
  /** The descriptor of the log, open for appending. */
  readonly log: number;
  readonly lines: LogLines;
}

/** Undefined if there are no named pipes. The process then gets the log itself. */
export function openLogPipe({ folder, name, user, log, lines }: LogPipeOptions): LogPipe | undefined {
  const path = join(folder, `${name}.log-pipe`);
  // An end can be opened for writing only while another is open for reading.
  const ends = withNamedPipes([path], user, () => ({
    reader: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK),
    writer: openSync(path, constants.O_WRONLY),
  }));
  if (ends === undefined) return undefined;
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  let unfinished: Buffer = noBytes;
  const append = (byteCount: number): true => {
    lines.add(buffer.subarray(0, byteCount));
    unfinished = lines.announce(unfinished, buffer.subarray(0, byteCount));
    try {
      for (let offset = 0; offset < byteCount; ) offset += writeSync(log, buffer, offset, byteCount - offset);
    } catch (error) {
      lines.failure ??= toError(error);
    }
    lines.appended?.();
    return true;
  };
  // With `onread`, the socket keeps no bytes of its own, so `drain` cannot overtake any.
  const options = { fd: ends.reader, readable: true, writable: false, onread: { buffer, callback: append } };
  const socket = new Socket(options as SocketConstructorOpts).on('error', (error) => {
    lines.failure ??= error;
  });
  const drain = (): void => {
    for (let left = DRAIN_BYTES_MAX; left > 0 && !socket.destroyed; ) {
      const byteCount = readWaiting(ends.reader, buffer);
      if (byteCount === 0) return;
      append(byteCount);
      left -= byteCount;
    }
  };
  return {
    fd: ends.writer,
    drain,
    close() {
      drain();
      socket.destroy();
      closeSync(log);
    },
  };
}

function readWaiting(fd: number, buffer: Buffer): number {
  // An empty pipe is the usual case, and the stack trace of its error would cost more than the read.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return readSync(fd, buffer);
  } catch (error) {
    if (Object(error).code === 'EAGAIN') return 0;
    throw error;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** When the lines of one node's log were written, by all its processes. */
export class LogLines {
  /** Set if a part of the output could not be appended to the log. */
  failure: Error | undefined;
  /** Called after a pipe has appended to the log. */
  appended: (() => void) | undefined;
  readonly #clock: Pick<Clock, 'now'>;
  /** The lines after `lineCount` were written from `atMs` on. */
  readonly #marks: { readonly lineCount: number; readonly atMs: Ms }[] = [];
  readonly #listeners = new Set<(line: string) => void>();
  #lineCount = 0;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  add(bytes: Buffer): void {
    const atMs = this.#clock.now();
    if (atMs - (this.#marks.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY) >= TIME_STEP_MS)
      this.#marks.push({ lineCount: this.#lineCount, atMs });
    for (let at = bytes.indexOf(0x0a); at >= 0; at = bytes.indexOf(0x0a, at + 1)) this.#lineCount += 1;
  }

  /** The listener gets each later line of the node's programs, until the returned function is called. */
  watch(listener: (line: string) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Passes the complete lines of one pipe to the listeners. Returns the beginning of the next line, at most `CHUNK_BYTES` of it. */
  announce(unfinished: Buffer, bytes: Buffer): Buffer {
    if (this.#listeners.size === 0) return noBytes;
    const all = Buffer.concat([unfinished, bytes]);
    const end = all.lastIndexOf(0x0a) + 1;
    const listeners = [...this.#listeners];
    // A pipe is also drained while its node ends, when no fault may begin.
    setImmediate(() => {
      for (const line of all.toString('utf8', 0, end).split('\n').slice(0, -1))
        for (const listener of listeners) if (this.#listeners.has(listener)) listener(line);
    });
    return all.subarray(end, end + CHUNK_BYTES);
  }

  /** How many lines were written from this time on. */
  countSince(atMs: Ms): number {
    const first = firstIndex(this.#marks.length, (i) => (this.#marks[i]?.atMs ?? 0) >= atMs);
    return this.#lineCount - (this.#marks[first]?.lineCount ?? this.#lineCount);
  }

  /** `line` counts from 1. Undefined for a line that did not pass a pipe. */
  timeOf(line: number): Ms | undefined {
    if (line > this.#lineCount + 1) return undefined;
    const next = firstIndex(this.#marks.length, (i) => (this.#marks[i]?.lineCount ?? 0) >= line);
    return this.#marks[next - 1]?.atMs;
  }
}
