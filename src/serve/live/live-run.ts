import { closeSync, readdirSync, readSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import {
  type Finding,
  type HistoryEvent,
  isJsonObject,
  type Json,
  orUndefined,
  type Plan,
  parseJson,
  type TraceItem,
  TraceLines,
} from '../../core/index.ts';
import { parseObservation, runFiles, storedPath } from '../../store/index.ts';
import { readFacts, readJson } from '../runs/read-run.ts';
import { openInside } from '../runs/run-files.ts';
import type { ListedRun } from '../runs/run-index.ts';
import type { LiveState } from './live-state.ts';
import { LiveTally } from './live-view.ts';

/** No cluster has more nodes than this. Further traces are not read. */
const TRACES_MAX = 200;

/** Runs the checkers of the plan on a run in progress. The caller of `serveResults` provides it, because this module has no checkers. */
export interface Watcher {
  /** Names of the checkers that report findings while the run is in progress. */
  readonly checkers: readonly string[];
  /** The system's word for an epoch, such as `term`. */
  readonly epochName: string;
  history(event: HistoryEvent): void;
  trace(item: TraceItem): void;
}

export type OpenWatcher = (planText: string, found: (checker: string, finding: Finding) => void) => Watcher | undefined;

export interface LiveRunOptions {
  readonly root: string;
  readonly run: ListedRun;
  readonly watch: OpenWatcher;
  readonly isRunning: (dir: string) => boolean;
}

/** Follows the files of one run. It reads only when `poll` is called, so a run that nobody views costs nothing. */
export class LiveRun {
  readonly #options: LiveRunOptions;
  readonly #tally = new LiveTally();
  readonly #history: FollowedFile;
  readonly #lines = new LineSplitter();
  readonly #observations: FollowedFile;
  readonly #observationLines = new LineSplitter();
  readonly #traces = new Map<string, { readonly file: FollowedFile; readonly lines: TraceLines }>();
  readonly #timeLimitMs: number | undefined;
  readonly #hasMajorityPhase: boolean;
  readonly #watcher: Watcher | undefined;
  #ended: LiveState['ended'];

  constructor(options: LiveRunOptions) {
    const { root, run, watch } = options;
    this.#options = options;
    this.#history = new FollowedFile(root, run.dir, runFiles.history);
    this.#observations = new FollowedFile(root, run.dir, runFiles.observations);
    const { value } = readJson(join(run.dir, runFiles.plan));
    this.#timeLimitMs = timeLimitOf(value);
    this.#hasMajorityPhase = hasMajorityPhase(value);
    this.#watcher =
      value === undefined ? undefined : watch(JSON.stringify(value), (checker, finding) => this.#tally.found(checker, finding));
  }

  get state(): LiveState {
    const liveCheckers = this.#watcher?.checkers ?? [];
    const state = {
      ...this.#tally.state(Date.now(), this.#timeLimitMs, this.#watcher?.epochName),
      hasMajorityPhase: this.#hasMajorityPhase,
      liveCheckers,
    };
    return this.#ended === undefined ? state : { ...state, faults: [], ended: this.#ended };
  }

  /** Reads all new content of the files, in small pieces, so that other requests need not wait. */
  async poll(): Promise<void> {
    if (this.#ended !== undefined) return;
    // This is checked before reading, so that everything that was written before the end of the run is read.
    const over = !this.#options.isRunning(this.#options.run.dir);
    for (let bytes = this.#history.read(); bytes !== undefined; bytes = this.#history.read()) {
      for (const line of this.#lines.feed(bytes)) this.#event(line);
      await setImmediate();
    }
    for (let bytes = this.#observations.read(); bytes !== undefined; bytes = this.#observations.read()) {
      for (const line of this.#observationLines.feed(bytes)) {
        const observation = parseObservation(line);
        if (observation !== undefined) this.#tally.observe(observation);
      }
      await setImmediate();
    }
    this.#findTraces();
    for (const { file, lines } of this.#traces.values()) {
      for (let bytes = file.read(); bytes !== undefined; bytes = file.read()) {
        for (const item of lines.feed(bytes)) this.#trace(item);
        await setImmediate();
      }
    }
    if (over) this.#end();
  }

  close(): void {
    this.#history.close();
    this.#observations.close();
    for (const { file } of this.#traces.values()) file.close();
  }

  #event(line: string): void {
    const event = parseJson(line);
    if (!isJsonObject(event)) return this.#tally.unreadable();
    this.#tally.event(event, Date.now());
    this.#watcher?.history(event as unknown as HistoryEvent);
  }

  #trace(item: TraceItem): void {
    this.#watcher?.trace(item);
  }

  #findTraces(): void {
    const { root, run } = this.#options;
    for (const name of tracesIn(storedPath(run.dir, runFiles.trace))) {
      if (this.#traces.has(name) || this.#traces.size >= TRACES_MAX) continue;
      const file = new FollowedFile(root, run.dir, `${runFiles.trace}/${name}`);
      this.#traces.set(name, { file, lines: new TraceLines(name.slice(0, -ENDING.length)) });
    }
  }

  #end(): void {
    const { outcome, headline } = readFacts(this.#options.run.dir);
    this.#ended = {
      standing: outcome ?? 'unfinished',
      headline: headline ?? 'The run ended without a verdict. "faultline check" checks what was recorded.',
    };
    this.close();
  }
}

const ENDING = '.jsonl';

function tracesIn(folder: string): string[] {
  return (orUndefined(() => readdirSync(folder)) ?? []).filter((name) => name.endsWith(ENDING));
}

function timeLimitOf(plan: Json | undefined): Plan['phases']['safetyMs'] | undefined {
  const phases = isJsonObject(plan) ? plan['phases'] : undefined;
  const timeLimitMs = isJsonObject(phases) ? phases['safetyMs'] : undefined;
  return typeof timeLimitMs === 'number' && timeLimitMs > 0 ? timeLimitMs : undefined;
}

/** Decides this as the run itself does: a majority phase with a length of zero does not exist. */
function hasMajorityPhase(plan: Json | undefined): boolean {
  if (!isJsonObject(plan) || !isJsonObject(plan['core'])) return false;
  return isJsonObject(plan['phases']) && plan['phases']['coreMs'] !== 0;
}

/** Size of one read. It is limited so that other requests need not wait for a long file. */
const READ_BYTES = 512 * 1024;

/** Reads a growing file from its beginning. */
class FollowedFile {
  readonly #open: () => { readonly fd: number } | undefined;
  #fd: number | undefined;
  #offset = 0;
  #closed = false;

  constructor(root: string, dir: string, path: string) {
    this.#open = () => openInside(root, dir, relative(dir, storedPath(dir, path)));
  }

  /** The next bytes, or undefined if there are none at the moment. They are valid until the next read of any file. */
  read(): Uint8Array | undefined {
    if (this.#closed) return undefined;
    this.#fd ??= this.#open()?.fd;
    if (this.#fd === undefined) return undefined;
    try {
      const count = readSync(this.#fd, buffer, 0, READ_BYTES, this.#offset);
      this.#offset += count;
      return count === 0 ? undefined : buffer.subarray(0, count);
    } catch {
      return undefined;
    }
  }

  close(): void {
    this.#closed = true;
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
  }
}

/** All files share this buffer. It is no `Buffer`, because `slice` of a `Buffer` does not copy. */
const buffer = new Uint8Array(READ_BYTES);

/** Longer lines are skipped, because a live view shows only a little of each event. */
const LINE_BYTES_MAX = 8 * 1024 * 1024;

/** Splits pieces of bytes into complete lines. Bytes after the last newline wait for the rest of their line. */
export class LineSplitter {
  #rest: Buffer[] = [];
  #restBytes = 0;
  /** Number of lines that were skipped because of their length. */
  skipped = 0;

  *feed(bytes: Uint8Array): Generator<string> {
    let from = 0;
    for (let end = bytes.indexOf(NEWLINE); end !== -1; end = bytes.indexOf(NEWLINE, from)) {
      this.#keep(bytes.subarray(from, end));
      if (this.#restBytes > LINE_BYTES_MAX) this.skipped += 1;
      else yield Buffer.concat(this.#rest).toString('utf8');
      this.#rest = [];
      this.#restBytes = 0;
      from = end + 1;
    }
    this.#keep(bytes.subarray(from));
  }

  #keep(part: Uint8Array): void {
    this.#restBytes += part.length;
    if (this.#restBytes > LINE_BYTES_MAX) this.#rest = [];
    else if (part.length > 0) this.#rest.push(Buffer.from(part));
  }
}

const NEWLINE = 0x0a;
