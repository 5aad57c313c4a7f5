/**
 * One node of an attached cluster. The harness is not its parent, so it learns of an exit only by asking the host for the node's process,
 * and a supervisor may start the node again at any time. After a planned stop the node stays `up`: its manager owes it a new process, and
 * the checks of liveness expect its answers.
 */
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Address,
  type Attachment,
  type Bound,
  type Clock,
  Deadline,
  defined,
  FaultlineError,
  type LogExplanation,
  type Ms,
  messageOf,
  type NodeId,
  probeThrew,
  UNKNOWN_EXIT,
  withinBound,
} from '../../core/index.ts';
import { type ClusterObserver, type NodeState, notBack, type ProbeFailure } from '../index.ts';
import { type Outages, type ProbeResult, readyBound } from '../local/index.ts';
import type { Host, NodeCommands } from './host/index.ts';
import type { NodeLog } from './node-log.ts';
import { allowsPlannedStops, type FaultWindow, LOG_LAG_MS, PlannedStops, type StopCounts } from './planned-stops.ts';
import { nodeCommandsOf, refusal } from './target.ts';

const ASK_AGAIN_MS: Ms = 50;
/** How often the host is asked for the process of a node that should run, and for that of a killed, stopped or paused one. */
const WATCH_MS = { up: 1000, down: 200 } as const;

export interface AttachedNodeContext {
  readonly attachment: Attachment;
  readonly clock: Clock;
  /** Aborted when the cluster closes. */
  readonly signal: AbortSignal;
  readonly logPatterns?: readonly RegExp[] | undefined;
  readonly stopPattern?: RegExp | undefined;
  readonly faultWindow: FaultWindow;
  readonly readyTimeoutMs: Ms;
  readonly outages: Outages;
  readonly observers: ReadonlySet<ClusterObserver>;
  /** Asks whether the node is ready. */
  probe(node: NodeId, timeoutMs?: Ms): Promise<ProbeResult>;
  /** Whether the proxies of clients accept connections for the node. */
  setRunning(node: NodeId, isRunning: boolean): void;
}

/** Where the process of a node is, and how it is controlled. */
export interface RemoteProcess {
  readonly host: Host;
  readonly commands: NodeCommands;
}

interface LastOutput {
  readonly lastLines: readonly string[];
  readonly explanation: LogExplanation;
}

export class AttachedNode {
  readonly name: NodeId;
  readonly log: NodeLog;
  /** Undefined without `pid`. */
  readonly remote: RemoteProcess | undefined;
  state: NodeState = 'down';
  boot = 0;
  /** How often something else has started the node while a fault held it down. */
  earlyReturnCount = 0;
  readonly stopCounts: StopCounts = { logged: 0, declared: 0 };
  readonly #context: AttachedNodeContext;
  readonly #stops: PlannedStops;
  readonly #address: Address;
  /** Undefined while it is not known. */
  #process: string | undefined;
  /** Counts our own changes of the process. An answer of the host from before one of them is out of date. */
  #changeCount = 0;
  /** The changes that have not ended, and the user's commands that may replace the process. */
  #openChanges = 0;
  #isKilled = false;
  /** The last question for the process. They take turns, so that each end is seen once. */
  #lastLook: Promise<void> = Promise.resolve();
  #lastLookAtMs: Ms = 0;
  /** Resolves when each end that was seen has its verdict. */
  #lastVerdict: Promise<void> = Promise.resolve();

  constructor(name: NodeId, address: Address, host: Host | undefined, log: NodeLog, context: AttachedNodeContext) {
    const commands = nodeCommandsOf(context.attachment, name);
    this.name = name;
    this.log = log;
    this.#address = address;
    this.#context = context;
    this.#stops = new PlannedStops(context);
    log.watch((line) => {
      // A manager may resume a paused process so that it can stop.
      if (this.#stops.addLine(line)) context.outages.end(name);
    });
    if (host !== undefined && commands !== undefined) this.remote = { host, commands };
  }

  /** Whether it has no process since a planned stop. */
  get awaitsManager(): boolean {
    return this.state === 'up' && this.#process === undefined && this.stopCounts.logged + this.stopCounts.declared > 0;
  }

  /** Waits until the node answers, and finds its process. */
  async find(): Promise<void> {
    const { attachment, readyTimeoutMs } = this.#context;
    const bound = readyBound(readyTimeoutMs);
    const failure = await this.awaitAnswer(bound);
    if (failure !== undefined) {
      const advice =
        'Check its address and login, and that it runs: Faultline does not start it. A `ready` or `status` of the module that is a command or a function must dial `{host}` or `host`.';
      throw refusal(`${attachment.file}: ${this.title} did not answer ${withinBound(bound)}: ${failure.reason}. ${advice}`);
    }
    if (this.remote === undefined) return;
    this.#adopt(await this.remote.host.processOf(this.remote.commands));
    if (this.#process === undefined)
      throw refusal(`${attachment.file}: ${this.title} answers, but \`pid\` names no running process on its host. Correct that command.`);
  }

  /** Undefined once the node has answered. */
  async awaitAnswer(bound: Bound): Promise<ProbeFailure | undefined> {
    const { clock, signal, probe } = this.#context;
    const deadline = new Deadline(clock, bound);
    for (;;) {
      const result = await probe(this.name);
      if ('answer' in result) return undefined;
      if (deadline.isExpired()) return { reason: result.reason, isException: result.code === probeThrew };
      await delay(ASK_AGAIN_MS, undefined, { signal });
    }
  }

  /** The first start only notes that the node runs. */
  async start(timeoutFactor: number): Promise<{ readonly boot: number }> {
    if (this.state !== 'down')
      throw new FaultlineError('node-state', `To start node ${this.name} it must be down, but it is ${this.state}.`);
    this.boot += 1;
    if (this.boot > 1) this.log.beginBoot();
    this.#context.setRunning(this.name, true);
    if (this.boot === 1) {
      this.state = 'up';
      this.#watchSoon();
    } else await this.#change(() => this.#startAgain(timeoutFactor));
    return { boot: this.boot };
  }

  async #startAgain(timeoutFactor: number): Promise<void> {
    const { attachment, clock, readyTimeoutMs, observers } = this.#context;
    const { host, commands } = this.#requireRemote();
    const fromMs = clock.now();
    this.state = 'starting';
    this.#isKilled = false;
    try {
      await host.start(commands);
      const lastFailure = await this.awaitAnswer(readyBound(readyTimeoutMs, timeoutFactor));
      const isReady = lastFailure === undefined;
      const { found, hasFailed } = await this.#askForProcess();
      this.#adopt(found);
      // Without a process, it is not known whether the command has started the node at all. A manager decides that by itself.
      if (!isReady && found === undefined && !hasFailed && !this.#hasManager) {
        const advice = `Correct \`start\` in ${attachment.file}, or read on the host why the node ends.`;
        throw new FaultlineError('node-not-started', `${this.name} has no process, although it was to start again. ${advice}`);
      }
      const waitedMs = clock.now() - fromMs;
      if (!isReady || waitedMs > readyTimeoutMs) {
        const times = { fromMs, allowedMs: readyTimeoutMs, waitedMs };
        for (const observer of [...observers]) observer.late?.({ ...this.#lastWords(), ...times, isReady, lastFailure });
      }
      if (!isReady) throw new FaultlineError(notBack, `${this.title} did not answer after its restart: ${lastFailure.reason}.`);
      this.state = 'up';
    } finally {
      if (this.state !== 'up') this.state = 'down';
    }
  }

  async kill(): Promise<void> {
    const { host, commands } = this.#requireRemote();
    const holdDown = (): void => {
      this.#context.outages.end(this.name);
      this.#context.setRunning(this.name, false);
      this.state = 'down';
      this.#isKilled = true;
    };
    const kill = async (): Promise<void> => {
      // A paused node may be resumed for its kill, and answer in between.
      this.#context.outages.end(this.name);
      await host.kill(commands);
      this.#stops.endedByFault();
      holdDown();
    };
    // The kill would hide a crash after which a supervisor has just started the node again.
    await this.settle();
    await this.#injectIntoProcess(kill, holdDown);
  }

  async pause(): Promise<void> {
    const { attachment, stopPattern, outages } = this.#context;
    const { host, commands } = this.#requireRemote();
    const pause = async (): Promise<void> => {
      await host.pause(commands);
      // A manager may resume the process to stop it, so an answer would not show that the pause has missed it.
      if (attachment.plannedRestarts !== true) outages.begin(this.name, 'paused', 'stopped');
      this.state = 'paused';
    };
    if (allowsPlannedStops(attachment, stopPattern)) await this.settle();
    await this.#injectIntoProcess(pause, () => {
      this.state = 'down';
    });
  }

  async resume(): Promise<void> {
    const { host, commands } = this.#requireRemote();
    await this.#lastVerdict;
    await this.#inject(async () => {
      this.#context.outages.end(this.name);
      await host.resume(commands);
      this.state = 'up';
    });
  }

  /** Resolves when an end of the process before this call has been seen and judged. */
  async settle(): Promise<void> {
    if (this.remote === undefined) return;
    await this.#look();
    for (let awaited: Promise<void> | undefined; awaited !== this.#lastVerdict; ) {
      awaited = this.#lastVerdict;
      await awaited;
    }
  }

  /** Until the returned function is called, a command may end or replace the process, and that is no crash. */
  allowNewProcess(): () => void {
    this.#openChanges += 1;
    this.#changeCount += 1;
    return () => {
      this.#openChanges -= 1;
      this.#changeCount += 1;
      this.#stops.endedByFault();
      if (!this.#isKilled) this.#process = undefined;
    };
  }

  /**
   * A fault may meet a node that its manager has stopped, and then waits for the next process. If none comes in time, `giveUp` must leave
   * the node `down`, so that the fault counts as merged with that outage.
   */
  async #injectIntoProcess(act: () => Promise<void>, giveUp: () => void): Promise<void> {
    const { clock, signal, readyTimeoutMs } = this.#context;
    const deadline = new Deadline(clock, readyBound(readyTimeoutMs));
    for (;;) {
      const process = this.#process;
      try {
        return await this.#inject(act);
      } catch (error) {
        const isOfPid = error instanceof FaultlineError && (error.code === 'node-down' || error.code === 'bad-pid');
        const hasMissedProcess = isOfPid || this.#process === undefined || this.#process !== process;
        if (this.state === 'down' || !this.#hasManager || !hasMissedProcess) throw error;
        if (deadline.isExpired()) {
          giveUp();
          throw error;
        }
      }
      await delay(WATCH_MS.down, undefined, { signal });
      await this.settle();
    }
  }

  get #hasManager(): boolean {
    return this.#context.attachment.plannedRestarts === true || this.stopCounts.logged > 0;
  }

  async #inject(act: () => Promise<void>): Promise<void> {
    if (this.state === 'down') throw new FaultlineError('node-down', `Expected ${this.name} to run, but it is down.`);
    try {
      await this.#change(act);
    } catch (error) {
      await this.settle();
      throw error;
    }
  }

  async #change(act: () => Promise<void>): Promise<void> {
    this.#openChanges += 1;
    this.#changeCount += 1;
    try {
      await act();
    } finally {
      this.#openChanges -= 1;
    }
  }

  #watchSoon(): void {
    const { clock, signal } = this.#context;
    if (this.remote === undefined || signal.aborted) return;
    let waitedMs = 0;
    const tick = (): void => {
      waitedMs += WATCH_MS.down;
      const isAway = this.#isKilled || this.state === 'paused' || this.#process === undefined;
      if (isAway || waitedMs >= WATCH_MS.up) void this.#look().then(() => this.#watchSoon());
      else clock.timer(WATCH_MS.down, tick);
    };
    clock.timer(WATCH_MS.down, tick);
  }

  /** An end that it finds came between the last call and this one, so a fault that begins later is no excuse for it. */
  #look(): Promise<void> {
    const { clock, faultWindow } = this.#context;
    const isDuringFaults = faultWindow.wasOpenSince(this.#lastLookAtMs);
    this.#lastLookAtMs = clock.now();
    this.#lastLook = this.#lastLook.then(() => this.#compareProcess(isDuringFaults));
    return this.#lastLook;
  }

  /** Notices a process that has ended by itself, and one that has replaced a killed one. */
  async #compareProcess(isDuringFaults: boolean): Promise<void> {
    const { host } = this.#requireRemote();
    const changeCount = this.#changeCount;
    const known = this.#process;
    if (this.#openChanges > 0) return;
    const { found } = await this.#askForProcess();
    // The command `pid` may name nothing for a moment, as when its file is written anew.
    const hasEnded = known !== undefined && found !== known && !(await host.isRunning(this.name, known).catch(() => true));
    if (changeCount !== this.#changeCount || this.#context.signal.aborted) return;
    if (this.#isKilled && found !== undefined) return this.#returned();
    if (this.state === 'down') return;
    if (hasEnded) this.#ended(isDuringFaults);
    if (hasEnded || known === undefined) this.#adopt(found);
    else this.#stops.seen();
  }

  /**
   * A lost host is reported by its connection. A command that fails once says nothing about the node: while PostgreSQL recovers in
   * single-user mode, its pid file has a negative number.
   */
  async #askForProcess(): Promise<{ readonly found?: string | undefined; readonly hasFailed: boolean }> {
    const { host, commands } = this.#requireRemote();
    try {
      return { found: await host.processOf(commands), hasFailed: false };
    } catch {
      return { hasFailed: true };
    }
  }

  #adopt(process: string | undefined): void {
    this.#process = process;
    if (process !== undefined) this.#stops.found();
  }

  #returned(): void {
    this.#isKilled = false;
    this.earlyReturnCount += 1;
    this.#context.setRunning(this.name, true);
    for (const observer of [...this.#context.observers]) observer.returned?.(this.name);
  }

  /** Gives the verdict, after a wait for the last lines of the log if these matter. */
  #ended(isDuringFaults: boolean): void {
    const { attachment, signal, outages } = this.#context;
    const { boot } = this;
    const end = this.#stops.ended(isDuringFaults);
    const wordsAtEnd = this.#explainEnd();
    const awaitsLines = this.#stops.awaitsLines(end);
    outages.end(this.name);
    const conclude = (): void => {
      // Without a late report of a crash, the later lines are those of the next process.
      const all = awaitsLines && this.#stops.showsCrash(end) ? this.#explainEnd() : wordsAtEnd;
      const words = { ...all, explanation: this.#stops.explainCrash(end) ?? all.explanation };
      const verdict = this.#stops.judge(end);
      const hint = `If its manager stops it on purpose during faults, write \`plannedRestarts: true\` in the attach file ${attachment.file}.`;
      if (this.state === 'down' || this.boot !== boot) return;
      if (verdict === 'logged' || verdict === 'declared') this.#stoppedAsPlanned(verdict);
      else this.#died(words, verdict === 'declarable' ? hint : undefined);
    };
    const lag = awaitsLines ? delay(LOG_LAG_MS, undefined, { signal }).catch(() => {}) : undefined;
    this.#lastVerdict = Promise.all([this.#lastVerdict, lag]).then(() => (signal.aborted ? undefined : conclude()));
  }

  #stoppedAsPlanned(evidence: keyof StopCounts): void {
    this.stopCounts[evidence] += 1;
    this.log.beginBoot();
    if (this.state === 'paused') for (const observer of [...this.#context.observers]) observer.returned?.(this.name);
  }

  #died(words: LastOutput, hint: string | undefined): void {
    this.state = 'down';
    const death = { ...this.#lastWords(), ...words, how: UNKNOWN_EXIT, ...defined({ hint }) };
    for (const observer of [...this.#context.observers]) observer.died?.(death);
  }

  #explainEnd(): LastOutput {
    return { lastLines: this.log.lastLines(), explanation: this.log.explainCrash(this.#context.logPatterns) };
  }

  #lastWords() {
    const logFile = this.#context.attachment.logs === undefined ? undefined : this.log.file;
    return { node: this.name, boot: this.boot, lastLines: this.log.lastLines(), ...defined({ logFile }) };
  }

  #requireRemote(): RemoteProcess {
    if (this.remote !== undefined) return this.remote;
    throw new TypeError(`Expected the command \`pid\` for ${this.name}.`);
  }

  get title(): string {
    return `${this.name} at ${this.#address.host}:${this.#address.port}`;
  }
}

/** A failure to find or pause a node at the start is a mistake in the file. */
export function asRefusal(error: unknown, { file }: Attachment): FaultlineError {
  const isRefusal = error instanceof FaultlineError && error.message.startsWith(`${file}: `);
  return isRefusal ? error : refusal(`${file}: ${messageOf(error)}`, error);
}
