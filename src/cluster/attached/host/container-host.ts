/** A node that is a whole container, controlled from the host of its engine. container.sh is its part on that host. */
import { setTimeout as delay } from 'node:timers/promises';
import { badInput, isJsonObject, type Json, orUndefined } from '../../../core/index.ts';
import { EngineLog } from './engine-log.ts';
import { AgentHost } from './host.ts';
import type { Jobs } from './jobs.ts';
import { nameOfEngine, type Opening } from './opening.ts';
import { parseAddresses } from './rules.ts';
import type { Container, HostSettings, NodeCommands, NodeLacks } from './types.ts';

/** Asking an engine takes a tenth of a second, so a container that we have killed is looked at only this often. */
const KILLED_LOOK_MS = 1000;
/** An engine stops following a log when its container ends. */
const FOLLOW_AGAIN_MS = 300;

export class ContainerHost extends AgentHost {
  readonly #container: Container;
  readonly #id: string;
  readonly #listeners: (() => void)[] = [];
  #engineAddresses: readonly string[] = [];
  #isRemovedAtExit = false;
  /** The process that was seen last, and whether it still ran at the last look. */
  #process = '';
  #isUp = true;
  /** Settles when the network of that process is known. */
  #restart: Promise<void> = Promise.resolve();
  #nextLookAtMs = 0;

  constructor(jobs: Jobs, settings: HostSettings, opening: Opening, container: Container) {
    super(jobs, settings, opening);
    this.#container = container;
    this.#id = opening.containerId ?? '';
  }

  override async inspect(): Promise<void> {
    const process = await super.processOf(this.#commands(this.#container.name));
    if (process === undefined)
      throw badInput('container-stopped', `${this.settings.label} does not run. Start it: ${this.#describeEngine('start')}`);
    this.#process = process;
    this.#engineAddresses = parseAddresses(await this.jobs.run({ action: 'list the addresses', call: 'list_engine_addresses' }));
    await Promise.all([super.inspect(), this.#readSettings()]);
  }

  override onRestart(listener: () => void): void {
    this.#listeners.push(listener);
  }

  override async lacks({ node }: NodeCommands): Promise<NodeLacks> {
    const { pause } = await super.lacks(this.#commands(node));
    const kill = 'the engine would remove the container after a kill. Create it without `--rm`';
    return { ...(pause !== undefined && { pause }), ...(this.#isRemovedAtExit && { kill }) };
  }

  override async processOf({ node }: NodeCommands): Promise<string | undefined> {
    if (performance.now() < this.#nextLookAtMs) return undefined;
    if (this.#nextLookAtMs > 0) this.#nextLookAtMs = performance.now() + KILLED_LOOK_MS;
    const process = await super.processOf(this.#commands(node));
    this.#isUp = process !== undefined;
    if (process !== undefined && process !== this.#process) {
      this.#process = process;
      this.#nextLookAtMs = 0;
      this.#restart = this.#noteRestart();
    }
    await this.#restart;
    return process;
  }

  override async isRunning(node: string, process: string): Promise<boolean> {
    return (await this.processOf(this.#commands(node))) === process;
  }

  override async kill({ node }: NodeCommands): Promise<void> {
    await super.kill(this.#commands(node));
    this.#isUp = false;
    this.#nextLookAtMs = performance.now() + KILLED_LOOK_MS;
  }

  override async start({ node }: NodeCommands): Promise<void> {
    const commands = this.#commands(node);
    await super.start(commands);
    this.#nextLookAtMs = 0;
    await this.processOf(commands);
  }

  protected override async follow(node: string, logs: string, line: (text: string) => void): Promise<string> {
    if (!this.#container.hasEngineLog) return super.follow(node, logs, line);
    const log = new EngineLog(line);
    const command = `${this.#container.engine} logs --timestamps`;
    let how = await super.follow(node, `${command} --tail 1 ${this.#id}`, (text) => log.skip(text));
    while (!this.jobs.isOver && (how === 'exit code 0' || !this.#isUp)) {
      if (this.#isUp) how = await super.follow(node, `${command} --follow ${log.resume()} ${this.#id}`, (text) => log.add(text));
      await delay(FOLLOW_AGAIN_MS, undefined, { ref: false });
    }
    return how;
  }

  protected override describeNft(args: string): string {
    return `nsenter --net --target $(${this.#describeEngine('inspect --format {{.State.Pid}}')}) nft ${args}`;
  }

  protected override describeResume(pids: readonly string[]): string {
    return pids.length > 0 ? super.describeResume(pids) : this.#describeEngine('unpause');
  }

  protected override describeStart(): string {
    return this.#describeEngine('start');
  }

  #describeEngine(args: string): string {
    return `${nameOfEngine(this.#container.engine)} ${args} ${this.#container.name}`;
  }

  /** Only the undo of a kill runs these. */
  #commands(node: string): NodeCommands {
    const { engine } = this.#container;
    return { node, pid: `${engine} container inspect --format '{{.State.Pid}}' ${this.#id}`, start: `${engine} start ${this.#id}` };
  }

  async #noteRestart(): Promise<void> {
    await Promise.all([this.readAddresses(), this.#readSettings()]);
    for (const listener of this.#listeners) listener();
  }

  async #readSettings(): Promise<void> {
    const [isRemoved, ports = ''] = await this.jobs.run({ action: 'inspect the container', call: 'report_settings' });
    this.#isRemovedAtExit = isRemoved === 'true';
    this.published = parseHostPorts(ports).flatMap((port) => this.#engineAddresses.map((host) => ({ host, port })));
  }
}

/** From JSON like `{"2379/tcp":[{"HostIp":"","HostPort":"23791"}],"2380/tcp":null}`. */
function parseHostPorts(text: string): number[] {
  const byPort: Json | undefined = orUndefined(() => JSON.parse(text));
  const bindings = Object.values(isJsonObject(byPort) ? byPort : {}).flat();
  return [...new Set(bindings.flatMap((binding) => (isJsonObject(binding) ? [Number(binding['HostPort'])] : [])))];
}
