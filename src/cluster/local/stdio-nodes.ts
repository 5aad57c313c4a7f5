/** Connects real processes to the router of standard streams: their pipes, their logs and their trace files. */
import { appendFileSync } from 'node:fs';
import {
  addTo,
  type Deadline,
  describeExit,
  FaultlineError,
  type Ms,
  type NodeId,
  type Timer,
  toError,
  withinBound,
} from '../../core/index.ts';
import { STDIO_LINE_CHARS_MAX, StdioRouter, type StdioRouterOptions, type StdioStreams } from '../../network/index.ts';
import { openGrowingFile } from './log-file.ts';
import type { NodePrograms } from './programs.ts';

/** How often logs are read and traces are written. */
const POLL_MS: Ms = 10;
/** Limit for one read of a log, so that a node with very much output does not delay the others. */
const LOG_LOOK_BYTES_MAX: number = 1024 * 1024;

interface StdioNodesOptions extends Omit<StdioRouterOptions, 'trace'> {
  traceFile(node: NodeId): string;
  isPaused(node: NodeId): boolean;
}

interface Start {
  readonly node: NodeId;
  readonly boot: number;
  readonly process: NodePrograms;
  readonly deadline: Deadline;
}

export class StdioNodes {
  readonly router: StdioRouter;
  readonly #options: StdioNodesOptions;
  readonly #logs = new Set<LogReader>();
  readonly #unwrittenEvents = new Map<NodeId, string[]>();
  /** Each ends the start of a node. */
  readonly #starts = new Set<(error?: Error) => void>();
  #timer: Timer | undefined;

  constructor(options: StdioNodesOptions) {
    this.#options = options;
    this.router = new StdioRouter({
      ...options,
      trace: (event) => addTo(this.#unwrittenEvents, event.node, JSON.stringify(event)),
      failed: (error) => {
        options.failed(error);
        for (const conclude of this.#starts) queueMicrotask(() => conclude(error));
      },
    });
  }

  /** Calls back once: when the node is ready, has ended, or the time is over. It never ends the process. */
  attach({ node, boot, process, deadline }: Start, done: (error?: Error) => void): void {
    const { clock, isPaused } = this.#options;
    if (process.pipes === undefined) throw new Error(`the process of ${node} has no pipes`);
    const { input, output } = process.pipes;
    const conclude = (error?: Error): void => {
      if (!this.#starts.delete(conclude)) return;
      deadline.cancel();
      done(error);
    };
    this.#starts.add(conclude);
    const late = `was not ready ${withinBound(deadline.bound)}`;
    deadline.onExpiry(() => conclude(notReady(node, process, late, streams)));
    // A node that has closed its input shows that by its silence or its exit.
    input.on('error', () => undefined);
    const streams = this.router.attach(node, boot, {
      write: (text) => void input.write(text),
      unreadChars: () => input.writableLength,
      isPaused: () => isPaused(node),
      ready: () => queueMicrotask(conclude),
    });
    const log = new LogReader(process, streams);
    this.#logs.add(log);
    this.#timer ??= clock.timer(POLL_MS, () => this.#poll());
    output.setEncoding('utf8').on('data', (text: string) => {
      // An event that the node wrote before a message is traced before it.
      log.read(LOG_LOOK_BYTES_MAX);
      streams.output(text);
    });
    process.whenExited(({ how }) => {
      log.close();
      this.#logs.delete(log);
      this.#writeTraces();
      input.destroy();
      output.destroy();
      streams.exited();
      if (this.#starts.has(conclude)) conclude(notReady(node, process, describeExit(how), streams));
    });
  }

  #poll(): void {
    for (const log of this.#logs) log.read(LOG_LOOK_BYTES_MAX);
    this.#writeTraces();
    this.#timer = this.#logs.size === 0 ? undefined : this.#options.clock.timer(POLL_MS, () => this.#poll());
  }

  #writeTraces(): void {
    const { traceFile, failed } = this.#options;
    try {
      for (const [node, lines] of this.#unwrittenEvents) appendFileSync(traceFile(node), `${lines.join('\n')}\n`);
    } catch (error) {
      failed(toError(error));
    }
    this.#unwrittenEvents.clear();
  }
}

/** Reads the lines that one boot writes to standard error, which is its log file. */
class LogReader {
  readonly #file: ReturnType<typeof openGrowingFile>;
  readonly #streams: StdioStreams;
  readonly #flush: () => void;
  readonly #decoder = new TextDecoder();
  #unfinished = '';

  constructor({ logFile, logOffset, flushLog }: NodePrograms, streams: StdioStreams) {
    this.#flush = flushLog;
    this.#file = openGrowingFile(logFile, logOffset);
    this.#streams = streams;
  }

  read(bytesMax: number): void {
    this.#flush();
    this.#file.read(bytesMax, (bytes) => {
      const lines = this.#decoder.decode(bytes, { stream: true }).split('\n');
      lines[0] = this.#unfinished.length > STDIO_LINE_CHARS_MAX ? this.#unfinished : this.#unfinished + lines[0];
      this.#unfinished = lines.pop() ?? '';
      for (const line of lines) this.#streams.logged(line);
    });
  }

  /** A kill may have torn the last line, so it is left out. */
  close(): void {
    this.read(Number.POSITIVE_INFINITY);
    this.#file.close();
  }
}

function notReady(node: NodeId, process: NodePrograms, what: string, streams: StdioStreams): FaultlineError {
  const log = process.explain();
  const logFile = process.shownLogFile;
  // If the node ended, its log explains more than the step that it did not reach.
  const advice = process.exit() !== undefined && log.lastLines.length > 0 ? {} : { expected: streams.whyNotReady() };
  const message = [
    `Node ${node} ${what}.`,
    ...Object.values(advice),
    ...log.lastLines.map((line) => `  ${line}`),
    `Its log is ${logFile}.`,
  ];
  return new FaultlineError('node-not-ready', message.join('\n'), { failedNode: { node, what, ...log, logFile, ...advice } });
}
