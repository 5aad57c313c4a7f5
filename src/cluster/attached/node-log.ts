/** The log of one attached node: what the command `logs` prints during the run, masked like the log of a local node. */
import { closeSync, fstatSync, writeSync } from 'node:fs';
import { type Clock, type LogExplanation, type Ms, toError } from '../../core/index.ts';
import { type LineFilter, LogLines, openLogPart, readCrash, readLastLines } from '../local/index.ts';

export class NodeLog {
  readonly file: string;
  /** Set if the command has ended before the run did. */
  endedBy: string | undefined;
  readonly #lines: LogLines;
  readonly #filter: LineFilter;
  #lineCount = 0;
  #descriptor: number | undefined;
  #offset = 0;
  #bootOffset = 0;

  constructor(file: string, clock: Clock, filter: LineFilter) {
    this.file = file;
    this.#lines = new LogLines(clock);
    this.#filter = filter;
  }

  /** Earlier lines are dropped: a command may begin with old ones, and a panic of yesterday is no finding of this run. */
  open(heading: string): void {
    const { fd, offset } = openLogPart(this.file, heading, this.#lines);
    this.#lineCount += 1;
    this.#descriptor = fd;
    this.#offset = offset;
    this.#bootOffset = offset;
  }

  /** The lines so far are those of earlier processes of the node. */
  beginBoot(): void {
    if (this.#descriptor !== undefined) this.#bootOffset = fstatSync(this.#descriptor).size;
  }

  add(line: string): void {
    if (this.#descriptor === undefined) return;
    this.#lineCount += 1;
    const bytes = Buffer.from(`${this.#filter(line, this.#lineCount)}\n`);
    this.#lines.add(bytes);
    this.#lines.announce(Buffer.alloc(0), Buffer.from(`${line}\n`));
    try {
      for (let offset = 0; offset < bytes.length; ) offset += writeSync(this.#descriptor, bytes, offset);
    } catch (error) {
      this.#lines.failure ??= toError(error);
    }
  }

  watch(listener: (line: string) => void): () => void {
    return this.#lines.watch(listener);
  }

  timeOf(line: number): Ms | undefined {
    return this.#lines.timeOf(line);
  }

  lastLines(): string[] {
    return this.#descriptor === undefined ? [] : readLastLines(this.file, this.#offset);
  }

  explainCrash(logPatterns: readonly RegExp[] | undefined): LogExplanation {
    return this.#descriptor === undefined ? { lastLines: [] } : readCrash(this.file, this.#bootOffset, { logPatterns });
  }

  /** Returns the first error of a write. */
  close(): Error | undefined {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
    return this.#lines.failure;
  }
}
