/**
 * A host that may restart during a run, like a container that ends with its node and has a restart policy. Its agent ends with it, so the
 * host is opened again, which also removes the rules of a network that has outlived it. Calls wait meanwhile.
 *
 * Only a new process 1 shows a restart. If a connection has ended for another reason, the watchdog has undone faults that the run takes
 * for active, so the host is lost.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type Address, errorCode, FaultlineError } from '../../../core/index.ts';
import { hostLost, hostLostCode, type Loss } from './errors.ts';
import type { AgentHost } from './host.ts';
import { connectAgent } from './open-host.ts';
import type { Cut, Host, HostSettings, NodeCommands, NodeLacks, Socket } from './types.ts';

const RETURN_MAX_MS = 30_000;
const CONNECT_AGAIN_MS = 200;

const notReturned = [
  `It did not come back within ${RETURN_MAX_MS / 1000} s`,
  'If it is a container that ends with its node, start it again. Then give it a restart policy, or write `engine` and `container` in place of `exec`',
].join('. ');

export async function openRestartingHost(settings: HostSettings): Promise<Host> {
  let restarting: RestartingHost | undefined;
  const connect = (): Promise<AgentHost> => connectAgent(settings, (loss) => restarting?.disconnected(loss));
  restarting = new RestartingHost(settings, await connect(), connect);
  return restarting;
}

class RestartingHost implements Host {
  readonly wasRepaired: boolean;
  readonly #settings: HostSettings;
  readonly #connect: () => Promise<AgentHost>;
  readonly #listeners: (() => void)[] = [];
  #host: AgentHost;
  /** Settles when the last end of a connection has been dealt with. */
  #reopening: Promise<void> = Promise.resolve();
  #failure: Error | undefined;
  #isClosing = false;

  constructor(settings: HostSettings, host: AgentHost, connect: () => Promise<AgentHost>) {
    this.wasRepaired = host.wasRepaired;
    this.#settings = settings;
    this.#host = host;
    this.#connect = connect;
  }

  get nftProblem(): string | undefined {
    return this.#host.nftProblem;
  }

  get addresses(): readonly string[] {
    return this.#host.addresses;
  }

  get published(): readonly Address[] {
    return this.#host.published;
  }

  get repairs(): readonly string[] {
    return this.#host.repairs;
  }

  onRestart(listener: () => void): void {
    this.#listeners.push(listener);
  }

  sockets(commands?: NodeCommands): Promise<Socket[]> {
    return this.#call((host) => host.sockets(commands));
  }

  lacks(commands: NodeCommands): Promise<NodeLacks> {
    return this.#call((host) => host.lacks(commands));
  }

  setCuts(cuts: readonly Cut[]): Promise<void> {
    return this.#call((host) => host.setCuts(cuts));
  }

  readCounters(): Promise<Readonly<Record<string, number>>> {
    return this.#call((host) => host.readCounters());
  }

  processOf(commands: NodeCommands): Promise<string | undefined> {
    return this.#call((host) => host.processOf(commands));
  }

  isRunning(node: string, process: string): Promise<boolean> {
    return this.#call((host) => host.isRunning(node, process));
  }

  pause(commands: NodeCommands): Promise<void> {
    return this.#call((host) => host.pause(commands));
  }

  resume(commands: NodeCommands): Promise<void> {
    return this.#call((host) => host.resume(commands));
  }

  /** The end of the connection stands for the end of the process. If the host has not restarted after all, it is lost. */
  kill(commands: NodeCommands): Promise<void> {
    return this.#call(async (host) => {
      try {
        await host.kill(commands);
      } catch (error) {
        if (errorCode(error) !== hostLostCode) throw error;
      }
    });
  }

  start(commands: NodeCommands): Promise<void> {
    return this.#call((host) => host.start(commands));
  }

  /** After a restart `ended` is called, because lines are missing, and the command runs again. */
  followLogs(node: string, command: string, line: (text: string) => void, ended: (how: string) => void): void {
    this.#host.followLogs(node, command, line, ended);
    this.onRestart(() => {
      ended('was interrupted when its host restarted');
      if (!this.#isClosing) this.#host.followLogs(node, command, line, ended);
    });
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#reopening;
    await this.#host.close();
  }

  disconnected(loss: Loss): void {
    const { type } = loss.ending;
    if (type === 'silent' || type === 'expired') this.#lose(loss);
    else this.#reopening = this.#reopen(loss);
  }

  async #reopen(loss: Loss): Promise<void> {
    const before = this.#host;
    const host = await this.#awaitHost();
    if (host instanceof Error) {
      const why = errorCode(host) === 'host-unreachable' ? notReturned : `It could not be opened again (${host.message})`;
      return this.#lose(loss, why);
    }
    this.#host = host;
    if (host.init === before.init) return this.#lose(loss, 'Its faults are undone');
    for (const listener of this.#listeners) listener();
  }

  /** Resolves to the last error if the host stays away, or refuses. */
  async #awaitHost(): Promise<AgentHost | Error> {
    const endsAtMs = performance.now() + RETURN_MAX_MS;
    for (;;) {
      try {
        return await this.#connect();
      } catch (error) {
        if (!(error instanceof FaultlineError)) throw error;
        const isAway = error.code === 'host-unreachable' || error.code === hostLostCode;
        if (!isAway || performance.now() > endsAtMs) return error;
      }
      await delay(CONNECT_AGAIN_MS);
    }
  }

  #lose(loss: Loss, outlook?: string): void {
    if (this.#failure !== undefined) return;
    this.#failure = hostLost(this.#settings, loss, outlook);
    this.#settings.lost(this.#failure);
  }

  /** Repeats a call that the end of a connection has interrupted. */
  async #call<Result>(act: (host: AgentHost) => Promise<Result>): Promise<Result> {
    for (;;) {
      const reopening = this.#reopening;
      await reopening;
      if (this.#failure !== undefined) throw this.#failure;
      try {
        return await act(this.#host);
      } catch (error) {
        if (this.#reopening === reopening) throw this.#failure ?? error;
      }
    }
  }
}
