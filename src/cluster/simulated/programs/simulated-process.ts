import type { AsyncLocalStorage } from 'node:async_hooks';
import http from 'node:http';
import https from 'node:https';
import { inspect } from 'node:util';
import { DrawSequence, type FaultlineError, getOrInsert, type NodeId } from '../../../core/index.ts';
import { createBuiltin } from './builtins.ts';
import type { NodeCommand } from './command.ts';
import type { FileSystem } from './file-system.ts';
import { createContext, fillGlobal } from './globals.ts';
import { InputPipe } from './input-pipe.ts';
import { Lacks } from './lacks.ts';
import type { ProgramWorld } from './layout.ts';
import { Loader } from './loader.ts';
import type { Network } from './network.ts';
import { createProcessObject } from './process-object.ts';
import { nodeError, refusal, withoutSimulatorFrames } from './refusals.ts';
import type { ProcessObject, ProcessOptions, RunningProcess, Thread } from './running-process.ts';
import { step } from './scheduler.ts';
import { OwnChanges } from './shared-objects.ts';
import { Timers } from './timers.ts';

/** A process wakes up at most this long after an event. Events that come meanwhile are handled in the same turn of its event loop. */
const WAKE_US_MAX = 60;
/** A loop of `setImmediate` gets this many quick turns. Later ones take `SPIN_US`, so that virtual time passes at a bearable cost. */
const QUICK_TURNS_MAX = 200;
const SPIN_US = 1000;
/** A step that reads the clock more often is waiting for it: each further reading takes `READING_US`. */
const FREE_READINGS_MAX = 1000;
const READING_US = 10;

/** Thrown through the code of a process that has ended. It is no `Error`, so that it costs no stack trace. */
const ended = Object.freeze({ message: 'the process has ended' });
/** Thrown through a listener of `beforeExit` or `exit` that cannot go on. */
const skipped = Object.freeze({ message: 'the flush is left out' });

/** One Node process: its globals, its modules, and an event loop with the phases of libuv (timers, poll, check, close). */
export class SimulatedProcess implements RunningProcess {
  readonly options: ProcessOptions;
  readonly world: ProgramWorld;
  readonly network: Network;
  readonly node: NodeId;
  readonly number: number;
  readonly title: string;
  readonly disk: FileSystem;
  readonly dataFolder: string;
  readonly global: typeof globalThis;
  readonly process: ProcessObject;
  readonly timers: Timers;
  readonly input: InputPipe | undefined;
  readonly loader: Loader;
  readonly random: () => number;
  /** The instances that the program has created. Callbacks of timers, ticks and completions keep their stores. */
  readonly storages: AsyncLocalStorage<unknown>[] = [];
  /** The callbacks that wait for each phase of the next turn. */
  readonly phases: Record<'timers' | 'poll' | 'check' | 'close', (() => void)[]> = { timers: [], poll: [], check: [], close: [] };
  globalAgent: http.Agent = new http.Agent({ keepAlive: true, scheduling: 'lifo', timeout: 5000 });
  /** Made when the program first gets `node:https`. */
  httpsAgent: https.Agent | undefined;
  readonly changes: OwnChanges = new OwnChanges();
  readonly lacked: Lacks = new Lacks();
  /** The main thread of the process. */
  readonly main: SimulatedProcess;
  /** Of a main thread: its running workers, and the calls of `Atomics.waitAsync` in any of them. */
  readonly workers: Set<SimulatedProcess> = new Set();
  readonly waiters: Set<() => void> = new Set();
  cwd: string;
  alive = true;
  /** Whether an uncaught error has ended it. */
  hasThrown = false;
  /** Called at each point between two system calls, while a fault waits for one. */
  atSystemCall: (() => void) | undefined;
  readonly #builtins = new Map<string, unknown>();
  readonly #releases = new Set<() => void>();
  readonly #drawCounts = new Map<string, number>();
  readonly #wakeDelay: () => number;
  readonly #startedUs: number;
  #threadCount = 0;
  #handles = 0;
  #busyUntilUs = 0;
  #readings = 0;
  #quickTurns = 0;
  #isAwake = false;
  #isPaused = false;
  #isInStep = false;
  #isExiting = false;
  /** While the listeners of `beforeExit` or `exit` run. */
  #isEnding = false;
  #isMainPending = false;

  constructor(options: ProcessOptions, main?: SimulatedProcess) {
    this.options = options;
    this.world = options.world;
    this.network = options.network;
    this.node = options.node;
    this.number = options.number;
    this.title = options.title;
    this.disk = options.disk;
    this.dataFolder = options.dataFolder;
    this.main = main ?? this;
    this.cwd = options.command.folder ?? process.cwd();
    this.random = this.draws('Math.random');
    this.#wakeDelay = this.draws('wake');
    this.#startedUs = options.clock.monotonicUs(0);
    this.timers = new Timers(this);
    this.input = options.isPiped === true ? new InputPipe(this) : undefined;
    this.global = createContext(this);
    this.process = createProcessObject(this);
    fillGlobal(this);
    this.loader = new Loader(this);
  }

  /** Evaluates the script of the command. `loaded` gets its exports. */
  start(loaded?: (exports: unknown) => void): void {
    this.#isMainPending = true;
    step(this, () => {
      this.loader.runMain(this.options.command, (exports) => {
        this.#isMainPending = false;
        loaded?.(exports);
      });
    });
    // As in Node, a timer of 1 ms that the script has set may or may not be due in the first turn.
    this.block(this.#wakeDelay() * 2000);
    this.wake();
  }

  /** Creates a worker, which ends with this process. */
  startThread(command: NodeCommand, origin: Omit<Thread, 'parent' | 'id'>, exited: (how: string) => void): SimulatedProcess {
    const { main } = this;
    main.#threadCount += 1;
    const thread = { ...origin, parent: this, id: main.#threadCount };
    const worker = new SimulatedProcess({ ...this.options, command, thread, exited, isPiped: false }, main);
    const forget = this.onEnd(() => worker.end());
    main.workers.add(worker);
    worker.onEnd(() => {
      forget();
      main.workers.delete(worker);
      thread.port.close();
    });
    return worker;
  }

  get aheadUs(): number {
    return Math.max(0, this.#busyUntilUs - this.world.loop.nowUs);
  }

  wallMs(): number {
    return Math.floor(this.options.clock.wallOffsetMs + this.monotonicUs() / 1000);
  }

  monotonicUs(): number {
    this.#readings += 1;
    if (this.#readings > FREE_READINGS_MAX) this.block(READING_US);
    return this.options.clock.monotonicUs(this.aheadUs);
  }

  uptimeMs(): number {
    return (this.monotonicUs() - this.#startedUs) / 1000;
  }

  draws(purpose: string): () => number {
    const ordinal = (this.#drawCounts.get(purpose) ?? 0) + 1;
    this.#drawCounts.set(purpose, ordinal);
    const { thread } = this.options;
    const use = thread === undefined ? purpose : `${purpose} of thread ${thread.id}`;
    const sequence = new DrawSequence(this.world.seed, 'program', this.node, this.number, use, ordinal);
    let count = 0;
    return () => {
      count += 2;
      return (Math.floor(sequence.unit(count) * 2 ** 21) + sequence.unit(count + 1)) / 2 ** 21;
    };
  }

  complete(afterUs: number, callback: () => void): void {
    const bound = this.bind(callback);
    this.hold(1);
    this.world.loop.after(this.aheadUs + afterUs, () =>
      this.ready(() => {
        this.hold(-1);
        bound();
      }),
    );
  }

  ready(callback: () => void): void {
    this.queue('poll', callback);
  }

  queue(phase: keyof SimulatedProcess['phases'], callback: () => void): void {
    if (!this.alive) return;
    this.phases[phase].push(callback);
    this.wake();
  }

  hold(change: 1 | -1): void {
    this.#handles += change;
  }

  block(us: number): void {
    this.#busyUntilUs = this.world.loop.nowUs + this.aheadUs + Math.round(us);
  }

  assertAlive(): void {
    if (!this.alive) throw ended;
  }

  mayDie(): void {
    this.main.atSystemCall?.();
    this.assertAlive();
  }

  refuse(api: string, advice?: string): never {
    this.assertAlive();
    const error = refusal(this.title, api, advice);
    this.fail(error);
    throw error;
  }

  /** The error of a machine that lacks something optional, for the program to catch. See `Lacks`. */
  lacks(api: string, code: string): Error {
    const message = `${api} cannot be simulated`;
    this.main.lacked.add(message, refusal(this.title, api, undefined), this.world.loop.nowUs);
    return nodeError(Error, code, message);
  }

  fail(error: FaultlineError): void {
    if (!this.alive) return;
    this.options.failed(error);
    this.end();
  }

  onEnd(release: () => void): () => void {
    this.#releases.add(release);
    return () => this.#releases.delete(release);
  }

  builtin(name: string): unknown {
    return getOrInsert(this.#builtins, name, () => createBuiltin(this, name));
  }

  print(descriptor: 1 | 2, text: string): void {
    if (!this.alive) return;
    this.main.lacked.printed(text, this.world.loop.nowUs);
    this.options.print(descriptor, text);
  }

  bind(callback: () => void): () => void {
    let bound = callback;
    for (const storage of this.storages) {
      const inner = bound;
      const store = storage.getStore();
      bound = () => storage.run(store, inner);
    }
    return bound;
  }

  pause(): void {
    this.#isPaused = true;
    for (const worker of this.workers) worker.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.wake();
    for (const worker of this.workers) worker.resume();
  }

  /** A signal without a listener ends the process. */
  signal(name: string): void {
    if (this.main !== this) this.main.signal(name);
    else if (name === 'SIGKILL' || this.process.listenerCount(name) === 0) this.#endBy(name);
    else this.complete(0, () => this.process.emit(name, name));
  }

  /** `process.exit`. */
  exit(code: number): never {
    this.assertAlive();
    this.process.exitCode = code;
    if (!this.#isExiting) {
      this.#isExiting = true;
      this.#emitEnd('exit', code);
    }
    this.#endBy(`exit code ${Number(this.process.exitCode ?? 0) & 255}`);
    throw ended;
  }

  /** pino blocks until the worker of its transport has written the log. At the exit, that only costs the last lines, so it is left out. */
  skipFlush(): never {
    if (this.#isEnding) throw skipped;
    return this.refuse(
      "A synchronous flush of pino's transport",
      'It happens in `fatal`, `flush` and with `sync: true`. Log without a transport in simulation.',
    );
  }

  /** Ends the process at once. Its code has no effect from now on, even if it catches what is thrown. */
  end(): void {
    this.alive = false;
    if (!this.#isInStep) this.#release();
  }

  /** Ends the process after the run, even if its last step was interrupted. */
  abandon(): void {
    this.#isInStep = false;
    this.end();
  }

  /** Calls code of the program, unless it has ended. */
  attempt(callback: () => void): void {
    if (!this.alive) return;
    try {
      callback();
    } catch (error) {
      this.uncaught(error, 'uncaughtException');
    }
  }

  uncaught(error: unknown, origin: 'uncaughtException' | 'unhandledRejection', promise?: unknown): void {
    if (!this.alive) return;
    try {
      if (Object(error).code === 'ERR_VM_DYNAMIC_IMPORT_CALLBACK_MISSING') this.refuse('import() in eval or new Function');
      if (origin === 'unhandledRejection' && this.process.emit(origin, error, promise)) return;
      this.process.emit('uncaughtExceptionMonitor', error, origin);
      if (this.process.emit('uncaughtException', error, origin)) return;
      this.hasThrown = true;
      if (this.options.thread === undefined) this.print(2, `${withoutSimulatorFrames(inspect(error))}\n`);
      else this.options.thread.threw(error);
      this.exit(1);
    } catch (inHandler) {
      // `exit` throws too, once the process has ended.
      this.hasThrown ||= this.alive;
      if (this.alive) this.print(2, `${withoutSimulatorFrames(inspect(inHandler))}\n`);
      this.#endBy('exit code 7');
    }
  }

  beginStep(): void {
    this.#isInStep = true;
    this.#readings = 0;
    http.globalAgent = this.globalAgent;
    if (this.httpsAgent !== undefined) https.globalAgent = this.httpsAgent;
    this.changes.beginStep();
  }

  endStep(): void {
    this.#isInStep = false;
    this.changes.endStep();
    if (!this.alive) this.#release();
  }

  /** Asks for a turn of the event loop. */
  wake(afterUs?: number): void {
    if (this.#isAwake || !this.alive) return;
    this.#isAwake = true;
    this.world.loop.after(this.aheadUs + (afterUs ?? 1 + this.#wakeDelay() * WAKE_US_MAX), () => this.#turn());
  }

  #turn(): void {
    if (this.#isPaused || this.aheadUs > 0) {
      this.#isAwake = false;
      if (!this.#isPaused) this.wake(0);
      return;
    }
    const { phases } = this;
    for (const phase of [phases.timers, phases.poll, phases.check, phases.close]) {
      if (phase.length === 0) continue;
      for (const callback of phase.splice(0)) if (this.alive) step(this, callback);
    }
    if (this.#isIdle()) step(this, () => this.#emitEnd('beforeExit', this.process.exitCode ?? 0));
    // Node's exit code for a top-level await that never ends is 13.
    if (this.#isIdle()) step(this, () => this.exit(this.process.exitCode ?? (this.#isMainPending ? 13 : 0)));
    this.#isAwake = false;
    this.#quickTurns = phases.check.length > 0 ? this.#quickTurns + 1 : 0;
    if (this.#hasCallbacks()) this.wake(this.#quickTurns > QUICK_TURNS_MAX ? SPIN_US : undefined);
  }

  #emitEnd(event: 'beforeExit' | 'exit', code: number): void {
    if (this.workers.size === 0) return void this.process.emit(event, code);
    let hasSkipped = false;
    this.#isEnding = true;
    try {
      for (const listener of this.process.rawListeners(event))
        try {
          listener.call(this.process, code);
        } catch (error) {
          if (error !== skipped) throw error;
          hasSkipped = true;
        }
    } finally {
      this.#isEnding = false;
    }
    // The listener has made its worker keep the process alive, and would have ended it after the flush.
    if (hasSkipped && event === 'beforeExit') this.exit(code);
  }

  #hasCallbacks(): boolean {
    const { timers, poll, check, close } = this.phases;
    return timers.length + poll.length + check.length + close.length > 0;
  }

  #isIdle(): boolean {
    return this.alive && this.#handles === 0 && this.phases.close.length === 0;
  }

  #endBy(how: string): void {
    if (!this.alive) return;
    const lack = /^exit code [1-9]/.test(how) ? this.lacked.causeOfExit(this.world.loop.nowUs) : undefined;
    if (lack !== undefined) return this.fail(lack);
    this.end();
    this.options.exited(how);
  }

  #release(): void {
    const releases = [...this.#releases];
    this.#releases.clear();
    for (const release of releases) release();
    for (const storage of this.storages) storage.disable();
    for (const phase of Object.values(this.phases)) phase.length = 0;
  }
}
