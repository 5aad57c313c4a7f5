/**
 * One node of an attached cluster. The harness is not its parent, so it learns of an exit only by asking the host for the node's process,
 * and a supervisor may start the node again at any time.
 */
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Address,
  type Attachment,
  type Bound,
  type Clock,
  commandForNode,
  Deadline,
  defined,
  FaultlineError,
  type Ms,
  messageOf,
  type NodeId,
  probeThrew,
  withinBound,
} from '../../core/index.ts';
import { type ClusterObserver, type NodeState, notBack, type ProbeFailure } from '../index.ts';
import { type Outages, type ProbeResult, readyBound } from '../local/index.ts';
import type { Host, NodeCommands } from './host/index.ts';
import type { NodeLog } from './node-log.ts';
import { refusal } from './target.ts';

const ASK_AGAIN_MS: Ms = 50;
/** How often the host is asked for the process of a node that should run, and for that of a killed or paused one. */
const WATCH_MS = { up: 1000, down: 200 } as const;

export interface AttachedNodeContext {
  readonly attachment: Attachment;
  readonly clock: Clock;
  /** Aborted when the cluster closes. */
  readonly signal: AbortSignal;
  readonly logPatterns?: readonly RegExp[] | undefined;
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

export class AttachedNode {
  readonly name: NodeId;
  readonly log: NodeLog;
  /** Undefined without `pid`. */
  readonly remote: RemoteProcess | undefined;
  state: NodeState = 'down';
  boot = 0;
  /** How often something else has started the node while a fault held it down. */
  earlyReturnCount = 0;
  readonly #context: AttachedNodeContext;
  readonly #address: Address;
  /** Undefined while it is not known. */
  #process: string | undefined;
  /** Counts our own changes of the process. An answer of the host from before one of them is out of date. */
  #changeCount = 0;
  /** The changes that have not ended, and the user's commands that may replace the process. */
  #openChanges = 0;
  #isKilled = false;

  constructor(name: NodeId, address: Address, host: Host | undefined, log: NodeLog, context: AttachedNodeContext) {
    const { attachment } = context;
    const own = (command: string | undefined): string | undefined => command && commandForNode(command, attachment, name);
    const pid = own(attachment.pid);
    this.name = name;
    this.log = log;
    this.#address = address;
    this.#context = context;
    if (host !== undefined && pid !== undefined)
      this.remote = { host, commands: { node: name, pid, ...defined({ kill: own(attachment.kill), start: own(attachment.start) }) } };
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
    this.#process = await this.remote.host.processOf(this.remote.commands);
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
      this.#process = await host.processOf(commands);
      // Without a process, it is not known whether the command has started the node at all.
      if (!isReady && this.#process === undefined) {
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
    // The kill would hide a crash after which a supervisor has just started the node again.
    await this.#look();
    await this.#inject(async () => {
      await host.kill(commands);
      this.#context.outages.end(this.name);
      this.#context.setRunning(this.name, false);
      this.state = 'down';
      this.#isKilled = true;
    });
  }

  async pause(): Promise<void> {
    const { host, commands } = this.#requireRemote();
    await this.#inject(async () => {
      await host.pause(commands);
      this.#context.outages.begin(this.name, 'paused', 'stopped');
      this.state = 'paused';
    });
  }

  async resume(): Promise<void> {
    const { host, commands } = this.#requireRemote();
    await this.#inject(async () => {
      this.#context.outages.end(this.name);
      await host.resume(commands);
      this.state = 'up';
    });
  }

  /** Until the returned function is called, a command may end or replace the process, and that is no crash. */
  allowNewProcess(): () => void {
    this.#openChanges += 1;
    this.#changeCount += 1;
    return () => {
      this.#openChanges -= 1;
      this.#changeCount += 1;
      if (!this.#isKilled) this.#process = undefined;
    };
  }

  async #inject(act: () => Promise<void>): Promise<void> {
    if (this.state === 'down') throw new FaultlineError('node-down', `Expected ${this.name} to run, but it is down.`);
    try {
      await this.#change(act);
    } catch (error) {
      await this.#look();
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
      if (this.#isKilled || this.state === 'paused' || waitedMs >= WATCH_MS.up) void this.#look().then(() => this.#watchSoon());
      else clock.timer(WATCH_MS.down, tick);
    };
    clock.timer(WATCH_MS.down, tick);
  }

  /** Reports a process that has ended by itself, and one that has replaced a killed one. */
  async #look(): Promise<void> {
    const { host, commands } = this.#requireRemote();
    const changeCount = this.#changeCount;
    if (this.#openChanges > 0) return;
    let found: string | undefined;
    let hasEnded = false;
    try {
      found = await host.processOf(commands);
      // The command `pid` may name nothing for a moment, as when its file is written anew.
      if (this.#process !== undefined && found !== this.#process) hasEnded = !(await host.isRunning(this.name, this.#process));
    } catch {
      // A lost host is reported by its connection. A command that fails once says nothing about the node.
      return;
    }
    if (changeCount !== this.#changeCount || this.#context.signal.aborted) return;
    if (this.#isKilled && found !== undefined) this.#returned();
    else if (this.state !== 'down' && hasEnded) this.#died();
    else this.#process ??= found;
  }

  #returned(): void {
    this.#isKilled = false;
    this.earlyReturnCount += 1;
    this.#context.setRunning(this.name, true);
    for (const observer of [...this.#context.observers]) observer.returned?.(this.name);
  }

  #died(): void {
    this.state = 'down';
    this.#context.outages.end(this.name);
    const death = { ...this.#lastWords(), explanation: this.log.explainCrash(this.#context.logPatterns), how: 'an unknown exit status' };
    for (const observer of [...this.#context.observers]) observer.died?.(death);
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
