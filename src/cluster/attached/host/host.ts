/** Turns the calls of `Host` into jobs of its agent. */
import { type Address, badInput, FaultlineError, getOrInsert } from '../../../core/index.ts';
import { describeExit, describeNftProblem, describeReachProblem, refused } from './errors.ts';
import { COMMAND_MS, type Jobs } from './jobs.ts';
import type { Opening } from './opening.ts';
import { parseAddresses, parseCounters, TABLE, writeRules } from './rules.ts';
import { parseSockets } from './sockets.ts';
import type { Cut, Host, HostSettings, NodeCommands, NodeLacks, Socket } from './types.ts';

/** Has each kind of rule, with addresses that are reserved for documentation. */
const TRIAL_CUT: Cut = {
  counter: 'check',
  from: ['192.0.2.1', '2001:db8::1'],
  counted: { tcpPorts: [1], udpPorts: [1], anyConnection: true },
  toEndpoints: [{ host: '192.0.2.1', port: 1 }],
};

export class AgentHost implements Host {
  nftProblem: string | undefined;
  addresses: readonly string[] = [];
  published: readonly Address[] = [];
  readonly wasRepaired: boolean;
  /** Process 1 of the host. */
  readonly init: string;
  protected readonly jobs: Jobs;
  protected readonly settings: HostSettings;
  /** Numbers stand for the nodes in the names of files. */
  readonly #keys = new Map<string, number>();
  /** The last call for each node's key, and for the rules. */
  readonly #queues = new Map<number | 'rules', Promise<unknown>>();
  /** The command that undoes each fault that may be active, by its node's key or `rules`. */
  readonly #repairs = new Map<number | 'rules', string>();
  #hasTable = false;

  constructor(jobs: Jobs, settings: HostSettings, { init, wasRepaired }: Opening) {
    this.jobs = jobs;
    this.settings = settings;
    this.init = init;
    this.wasRepaired = wasRepaired;
  }

  get repairs(): string[] {
    return [...this.#repairs.values()];
  }

  async inspect(): Promise<void> {
    const [nft] = await Promise.all([
      this.jobs.try({ action: 'check `nft`', call: 'check_nft', files: { rules: writeRules([TRIAL_CUT]) } }),
      this.readAddresses(),
    ]);
    this.nftProblem = nft.result === 'ok' ? undefined : describeNftProblem(this.settings, nft);
  }

  /** The agent ends with its host, so it sees no restart. */
  onRestart(_listener: () => void): void {}

  async sockets(commands?: NodeCommands): Promise<Socket[]> {
    const { result, lines } = await this.jobs.try({ action: 'list the sockets', call: 'list_sockets', files: { pid: commands?.pid } });
    // `pid` may fail for a moment while the node starts.
    return result === 'ok' ? parseSockets(lines) : [];
  }

  async lacks({ node, pid, kill }: NodeCommands): Promise<NodeLacks> {
    const action = `pause ${node}`;
    const answer = await this.jobs.try({ action, call: 'check_node', files: { pid } });
    if (answer.result === 'ok') return {};
    const why = describeReachProblem(answer);
    if (why === undefined) throw refused(this.settings, action, answer);
    return kill === undefined ? { pause: why, kill: why } : { pause: why };
  }

  async setCuts(cuts: readonly Cut[]): Promise<void> {
    const rules = writeRules(cuts);
    await this.#inTurn('rules', async () => {
      if (cuts.length === 0 && !this.#hasTable) return;
      if (this.nftProblem !== undefined) throw badInput('nft-unusable', this.nftProblem);
      this.#hasTable = true;
      if (cuts.length > 0) this.#repairs.set('rules', this.describeNft(`delete table ${TABLE}`));
      await this.jobs.run({ action: 'change the partitions', call: 'set_cuts', files: { rules } });
      if (cuts.length === 0) this.#repairs.delete('rules');
    });
  }

  readCounters(): Promise<Readonly<Record<string, number>>> {
    return this.#inTurn('rules', async () => {
      if (!this.#hasTable) return {};
      return parseCounters(await this.jobs.run({ action: 'read the counters of partitions', call: 'read_counters' }));
    });
  }

  async processOf({ node, pid }: NodeCommands): Promise<string | undefined> {
    const action = `find the process of ${node}`;
    const answer = await this.jobs.try({ action, call: 'report_process', files: { pid } });
    if (answer.result === 'down') return undefined;
    if (answer.result !== 'ok') throw refused(this.settings, action, answer);
    return answer.lines[0];
  }

  async isRunning(node: string, process: string): Promise<boolean> {
    return (await this.processOf({ node, pid: `echo ${Number.parseInt(process, 10)}` })) === process;
  }

  async pause({ node, pid }: NodeCommands): Promise<void> {
    const key = this.#keyOf(node);
    await this.#inTurn(key, async () => {
      try {
        const stopped = await this.jobs.run({ action: `pause ${node}`, call: `pause_node ${key}`, files: { pid } });
        this.#repairs.set(key, this.describeResume(stopped));
      } catch (error) {
        // A job that was cancelled could not undo its part of the pause.
        if (error instanceof FaultlineError && error.code === 'host-timeout') await this.#resume(node);
        throw error;
      }
    });
  }

  resume({ node }: NodeCommands): Promise<void> {
    return this.#inTurn(this.#keyOf(node), () => this.#resume(node));
  }

  async kill({ node, pid, kill, start }: NodeCommands): Promise<void> {
    const key = this.#keyOf(node);
    const files = { name: node, pid, kill, start };
    const kind = kill === undefined ? 'act' : 'kill';
    await this.#inTurn(key, async () => {
      this.#repairs.set(key, this.describeStart(node));
      await this.jobs.run({ action: `kill ${node}`, call: `kill_node ${key}`, files, kind, limitMs: COMMAND_MS });
    });
  }

  async start({ node, start }: NodeCommands): Promise<void> {
    const key = this.#keyOf(node);
    await this.#inTurn(key, async () => {
      if (start === undefined) return;
      const job = { action: `start ${node}`, call: `start_node ${key}`, files: { start } };
      await this.jobs.run({ ...job, kind: `start-${key}`, limitMs: COMMAND_MS });
      this.#repairs.delete(key);
    });
  }

  followLogs(node: string, logs: string, line: (text: string) => void, ended: (how: string) => void): void {
    void this.follow(node, logs, line).then((how) => {
      if (!this.jobs.isOver) ended(how);
    });
  }

  async close(): Promise<void> {
    if (await this.jobs.close()) this.#repairs.clear();
  }

  /** Resolves to how the command has ended. */
  protected follow(node: string, logs: string, line: (text: string) => void): Promise<string> {
    const action = `follow the logs of ${node}`;
    return this.jobs.try({ action, call: 'follow_logs', files: { logs }, kind: 'follow', limitMs: Number.POSITIVE_INFINITY, line }).then(
      (answer) => (answer.result.startsWith('exit ') ? describeExit(answer.result) : refused(this.settings, action, answer).message),
      (error: Error) => error.message,
    );
  }

  protected async readAddresses(): Promise<void> {
    this.addresses = parseAddresses(await this.jobs.run({ action: 'list the addresses', call: 'list_addresses' }));
  }

  protected describeNft(args: string): string {
    return `nft ${args}`;
  }

  protected describeResume(pids: readonly string[]): string {
    return `kill -CONT ${pids.join(' ')}`;
  }

  /** The command itself may hold credentials. */
  protected describeStart(node: string): string {
    return `the command \`start\` for ${node}`;
  }

  async #resume(node: string): Promise<void> {
    const key = this.#keyOf(node);
    await this.jobs.run({ action: `resume ${node}`, call: `resume_node ${key}` });
    this.#repairs.delete(key);
  }

  #keyOf(node: string): number {
    return getOrInsert(this.#keys, node, () => this.#keys.size);
  }

  #inTurn<Result>(queue: number | 'rules', call: () => Promise<Result>): Promise<Result> {
    const result = (this.#queues.get(queue) ?? Promise.resolve()).then(call, call);
    this.#queues.set(queue, result);
    return result;
  }
}
