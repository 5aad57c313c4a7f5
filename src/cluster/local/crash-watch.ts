/**
 * Finds the crashes of one boot that are no death of the node: a crash during an orderly stop, and that of a process below a supervisor.
 * The exit status of such a process is not known. It has crashed if it has ended, and the log has its runtime's report from that time.
 */
import { type Clock, crashSignals, defined, explainLog, type Ms, type Timer, USEFUL_LINES_MAX } from '../../core/index.ts';
import type { NodeDeath, ProcessCrash } from '../cluster.ts';
import { Descendants } from './descendants.ts';
import type { ProcessExit } from './process.ts';
import type { NodePrograms } from './programs.ts';

const LOOK_GAP_MS: Ms = 200;
/** A process may end this long after its report, because it runs exit hooks or dumps its core. */
const REPORT_LEAD_MS: Ms = 1000;
/** A process may have begun its report this long before it got the stop signal. */
const STOP_LEAD_MS: Ms = 50;

type SeenCrash = Omit<ProcessCrash, 'node' | 'boot'>;

interface CrashWatchOptions {
  readonly process: NodePrograms;
  readonly clock: Clock;
  /** The node has `restart`, so its programs may end with an uncaught error. */
  readonly mayThrow: boolean;
  crashed(crash: SeenCrash): void;
}

/** Processes that have ended between two looks. */
interface Ended {
  readonly startedAtMs: Ms;
  readonly lastSeenMs: Ms;
  readonly noticedAtMs: Ms;
}

export class CrashWatch {
  readonly #options: CrashWatchOptions;
  readonly #startedAtMs: Ms;
  #descendants: Descendants | undefined;
  #timer: Timer | undefined;
  #lookedAtMs: Ms = 0;
  /** They are judged at the next look, because a supervisor may pass their output on. */
  #ended: Ended | undefined;
  /** The log until then says nothing about processes that end later. */
  #judgedUntilMs: Ms = 0;
  #stop: { readonly signal: string; readonly atMs: Ms } | undefined;

  constructor(options: CrashWatchOptions) {
    this.#options = options;
    this.#startedAtMs = options.clock.now();
  }

  /** The scripts with which a node starts may fail and try again, so only now are its processes followed. */
  ready(pids: readonly number[]): void {
    const { process, clock, mayThrow } = this.#options;
    if (mayThrow) return;
    const firstPids = (): number[] => process.trees().flatMap(({ tree }) => tree.firstPids);
    this.#descendants = new Descendants(firstPids, pids, this.#startedAtMs);
    this.#judgedUntilMs = clock.now();
    this.#look();
  }

  /** To be called before the node gets its stop signal. */
  stopping(signal: string): void {
    const nowMs = this.#options.clock.now();
    this.#noteEnded();
    this.#judgeEnded();
    this.#descendants?.findNew(nowMs);
    this.#stop = { signal, atMs: nowMs };
    this.#judgedUntilMs = nowMs - STOP_LEAD_MS;
  }

  /** To be called before the node is killed. The processes that end from then on have not crashed. */
  killing(): void {
    this.#noteEnded();
    this.#descendants = undefined;
  }

  /** If the node has ended by itself, its death tells the cause. */
  exited(exit: ProcessExit, isByItself: boolean): void {
    if (this.#timer !== undefined) this.#options.clock.cancel(this.#timer);
    if (isByItself || this.#reportCrashInStop(exit)) return;
    this.#noteEnded();
    this.#judgeEnded();
  }

  #look(): void {
    const { clock } = this.#options;
    this.#judgeEnded();
    this.#noteEnded();
    this.#descendants?.findNew(clock.now());
    this.#timer = clock.timer(LOOK_GAP_MS, () => this.#look());
  }

  #noteEnded(): void {
    const nowMs = this.#options.clock.now();
    const startedAtMs = this.#descendants?.takeEnded();
    if (startedAtMs !== undefined) this.#ended ??= { startedAtMs, lastSeenMs: this.#lookedAtMs, noticedAtMs: nowMs };
    this.#lookedAtMs = nowMs;
  }

  #judgeEnded(): void {
    const { process, clock, crashed } = this.#options;
    const ended = this.#ended;
    this.#ended = undefined;
    if (ended === undefined) return;
    const { uncaught, explain } = process.outputSince(Math.max(ended.lastSeenMs - REPORT_LEAD_MS, this.#judgedUntilMs));
    const certainty = uncaught();
    if (certainty === undefined) return;
    this.#judgedUntilMs = clock.now();
    const times = { startedAtMs: ended.startedAtMs, atMs: ended.noticedAtMs };
    crashed({ ...times, uncaught: certainty, explanation: explain(), ...defined({ stopSignal: this.#stop?.signal }) });
  }

  /** Returns whether the node's own program has crashed during its stop. */
  #reportCrashInStop(exit: ProcessExit): boolean {
    const { process, clock, mayThrow, crashed } = this.#options;
    if (this.#stop === undefined) return false;
    const output = process.outputSince(this.#stop.atMs - STOP_LEAD_MS);
    const exitCode = Number(/^exit code (\d+)/.exec(exit.how)?.[1] ?? 0);
    // The init of a container cannot end by a signal, so it passes on the signal of its program as a shell does.
    const ofInit = process.command.pid1 === 'init' ? [...crashSignals].find(([, number]) => exitCode === 128 + number)?.[0] : undefined;
    const hasSignal = (ofInit !== undefined || crashSignals.has(exit.signal ?? '')) && !output.hasAskedDump();
    const uncaught = exitCode === 0 || mayThrow || hasSignal ? undefined : output.uncaught(exitCode);
    if (!hasSignal && uncaught === undefined) return false;
    const times = { startedAtMs: this.#startedAtMs, atMs: clock.now() };
    const explained = output.explain();
    const explanation = explained.lastLines.length > 0 ? explained : { lastLines: process.lastLines().slice(-USEFUL_LINES_MAX) };
    crashed({ ...times, how: ofInit ?? exit.how, stopSignal: this.#stop.signal, explanation, ...defined({ uncaught }) });
    return true;
  }
}

/** For a death after the clients have left, and before the stop. A program may exit then, but must not crash. */
export function asLateCrash(death: NodeDeath, atMs: Ms): ProcessCrash | undefined {
  const { how, uncaught, lastLines, explanation = explainLog(lastLines) } = death;
  return crashSignals.has(how) || uncaught !== undefined ? { ...death, explanation, startedAtMs: 0, atMs } : undefined;
}
