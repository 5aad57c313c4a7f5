/** Opens a host step by step, and turns the calls of `Host` into jobs of its agent. */
import { readFileSync } from 'node:fs';
import { badInput, FaultlineError, getOrInsert } from '../../../core/index.ts';
import { type Answer, Connection } from './connection.ts';
import { describeExit, describeNftProblem, hostClosed, MARK_FILE, openingTimedOut, refused, timedOut, wrongMark } from './errors.ts';
import { parseAddresses, parseCounters, writeRules } from './rules.ts';
import { type Cut, type Host, type HostSettings, LEASE_MS, type NodeCommands } from './types.ts';

/** For connecting, and for every call that runs neither `kill` nor `start`. */
const CALL_MS = 30_000;
/** For `kill` and `start`, which may wait for a service manager. */
const COMMAND_MS = 120_000;
/** How long a process gets to stop or to vanish after its signal. */
const SIGNAL_MS = 5000;
/** An undo may wait for the `start` of an earlier undo, and then for its own. */
const UNDO_MS = 2 * COMMAND_MS + CALL_MS;

/** Checks the mark, takes the lock, and finishes what an earlier run has left. If it rejects, `lost` is never called. */
export async function openHost(settings: HostSettings): Promise<Host> {
  const connection = new Connection(settings);
  try {
    if (connection.pid !== undefined) settings.started?.(connection.pid);
    await startAgent(connection, settings);
    connection.beginLease();
    const host = new AgentHost(connection, settings);
    await host.inspect();
    connection.onLoss((error) => settings.lost(error));
    return host;
  } catch (error) {
    await connection.end();
    throw error;
  }
}

async function startAgent(connection: Connection, settings: HostSettings): Promise<void> {
  const ask = async (step: string, limitMs: number, script: (id: number) => string): Promise<Answer> => {
    const answer = await connection.request(script, limitMs);
    if (answer.result === 'timeout') throw openingTimedOut(settings, step, limitMs, connection.stderr);
    return answer;
  };
  const demand = async (step: string, limitMs: number, script: (id: number) => string): Promise<void> => {
    const answer = await ask(step, limitMs, script);
    if (answer.result !== 'ok') throw refused(settings, 'begin a run', answer);
  };
  const { token } = connection;
  const source = readFileSync(new URL('./agent.sh', import.meta.url), 'utf8');
  const limits = `lease_s=${LEASE_MS / 1000} signal_s=${SIGNAL_MS / 1000} start_s=${COMMAND_MS / 1000}`;

  // One short line goes first, because a terminal would garble the script.
  const greeting = `if [ -t 0 ]; then input=terminal; else input=ok; fi; printf '@%s@ %s end %s\\n' ${token}`;
  await demand('connecting', CALL_MS, (id) => `${greeting} ${id} $input`);
  await demand('loading the agent', CALL_MS, (id) => `token=${token} ${limits} source=${quote(source)}; eval "$source"; check_tools ${id}`);

  const identity = quote(settings.identity ?? `cat ${MARK_FILE}`);
  const mark = await ask('reading the mark', CALL_MS, (id) => `read_mark ${id} ${identity}`);
  const text = mark.lines.join('\n').trim();
  if (mark.result !== 'ok' || text === '' || text !== settings.name) throw wrongMark(settings, mark, connection.stderr);

  await demand('taking the lock', COMMAND_MS + CALL_MS, (id) => `take_lock ${id} ${quote(settings.runId)}`);
  await demand('undoing the faults of an earlier run', UNDO_MS, (id) => `activate ${id}`);
}

interface Job {
  /** Completes "cannot" in a message. */
  readonly action: string;
  /** A function of agent.sh, with arguments that need no quoting. */
  readonly call: string;
  /** The job's other arguments. */
  readonly files?: Readonly<Record<string, string | undefined>>;
  /** Before its undos the watchdog kills an `act`, and waits for a start. Default: `act`. */
  readonly kind?: 'follow' | `start-${number}`;
  readonly limitMs?: number;
  readonly line?: (text: string) => void;
}

class AgentHost implements Host {
  nftProblem: string | undefined;
  addresses: readonly string[] = [];
  readonly #connection: Connection;
  readonly #settings: HostSettings;
  /** Numbers stand for the nodes in the names of files. */
  readonly #keys = new Map<string, number>();
  /** The last call for each node's key, and for the rules. */
  readonly #queues = new Map<number | 'rules', Promise<unknown>>();
  #hasTable = false;
  #closing: Promise<void> | undefined;

  constructor(connection: Connection, settings: HostSettings) {
    this.#connection = connection;
    this.#settings = settings;
  }

  async inspect(): Promise<void> {
    const rules = writeRules([{ counter: 'check', from: ['192.0.2.1', '2001:db8::1'] }]);
    const [nft, addresses] = await Promise.all([
      this.#try({ action: 'check `nft`', call: 'check_nft', files: { rules } }),
      this.#run({ action: 'list the addresses', call: 'list_addresses' }),
    ]);
    this.nftProblem = nft.result === 'ok' ? undefined : describeNftProblem(this.#settings, nft);
    this.addresses = parseAddresses(addresses);
  }

  async setCuts(cuts: readonly Cut[]): Promise<void> {
    const rules = writeRules(cuts);
    await this.#inTurn('rules', async () => {
      if (cuts.length === 0 && !this.#hasTable) return;
      if (this.nftProblem !== undefined) throw badInput('nft-unusable', this.nftProblem);
      this.#hasTable = true;
      await this.#run({ action: 'change the partitions', call: 'set_cuts', files: { rules } });
    });
  }

  readCounters(): Promise<Readonly<Record<string, number>>> {
    return this.#inTurn('rules', async () => {
      if (!this.#hasTable) return {};
      return parseCounters(await this.#run({ action: 'read the counters of partitions', call: 'read_counters' }));
    });
  }

  async processOf({ node, pid }: NodeCommands): Promise<string | undefined> {
    const action = `find the process of ${node}`;
    const answer = await this.#try({ action, call: 'report_process', files: { pid } });
    if (answer.result === 'down') return undefined;
    if (answer.result !== 'ok') throw refused(this.#settings, action, answer);
    return answer.lines[0];
  }

  async isRunning(node: string, process: string): Promise<boolean> {
    return (await this.processOf({ node, pid: `echo ${Number.parseInt(process, 10)}` })) === process;
  }

  async pause({ node, pid }: NodeCommands): Promise<void> {
    const key = this.#keyOf(node);
    await this.#inTurn(key, async () => {
      try {
        await this.#run({ action: `pause ${node}`, call: `pause_node ${key}`, files: { pid } });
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
    await this.#inTurn(key, () => this.#run({ action: `kill ${node}`, call: `kill_node ${key}`, files, limitMs: COMMAND_MS }));
  }

  async start({ node, start }: NodeCommands): Promise<void> {
    const key = this.#keyOf(node);
    await this.#inTurn(key, async () => {
      if (start === undefined) return;
      await this.#run({ action: `start ${node}`, call: `start_node ${key}`, files: { start }, kind: `start-${key}`, limitMs: COMMAND_MS });
    });
  }

  followLogs(node: string, logs: string, line: (text: string) => void, ended: (how: string) => void): void {
    const action = `follow the logs of ${node}`;
    const end = (how: string): void => {
      if (this.#closing === undefined && !this.#connection.isOver) ended(how);
    };
    this.#try({ action, call: 'follow_logs', files: { logs }, kind: 'follow', limitMs: Number.POSITIVE_INFINITY, line }).then(
      (answer) => end(answer.result.startsWith('exit ') ? describeExit(answer.result) : refused(this.#settings, action, answer).message),
      (error: Error) => end(error.message),
    );
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const action = 'undo the faults';
    this.#connection.onLoss(undefined);
    if (this.#connection.isOver) return;
    try {
      const answer = await this.#connection.request((id) => `close_host ${id}`, UNDO_MS);
      if (answer.result === 'timeout') throw timedOut(this.#settings, action, UNDO_MS);
      if (answer.result !== 'ok') throw refused(this.#settings, action, answer);
    } finally {
      await this.#connection.end();
    }
  }

  async #resume(node: string): Promise<void> {
    await this.#run({ action: `resume ${node}`, call: `resume_node ${this.#keyOf(node)}` });
  }

  #keyOf(node: string): number {
    return getOrInsert(this.#keys, node, () => this.#keys.size);
  }

  #inTurn<Result>(queue: number | 'rules', call: () => Promise<Result>): Promise<Result> {
    const result = (this.#queues.get(queue) ?? Promise.resolve()).then(call, call);
    this.#queues.set(queue, result);
    return result;
  }

  /** Returns the lines of a job that has succeeded. */
  async #run(job: Job): Promise<readonly string[]> {
    const answer = await this.#try(job);
    if (answer.result !== 'ok') throw refused(this.#settings, job.action, answer);
    return answer.lines;
  }

  /** Returns the answer, whatever its result. A job that takes too long is ended, so that it cannot act after a later one. */
  async #try(job: Job): Promise<Answer> {
    const answer = await this.#submit(job);
    if (answer.result !== 'timeout') return answer;
    await this.#submit({ action: job.action, call: `cancel ${answer.id}` });
    throw timedOut(this.#settings, job.action, job.limitMs ?? CALL_MS);
  }

  async #submit({ call, files = {}, kind, limitMs = CALL_MS, line }: Job): Promise<Answer> {
    if (this.#closing !== undefined) throw hostClosed(this.#settings);
    const script = (id: number): string => {
      const puts = Object.entries(files).flatMap(([name, text]) => (text === undefined ? [] : [`put ${id} ${name} ${quote(text)}`]));
      return `${[...puts, `submit ${id} ${kind ?? 'act'} ${call}`].join(' && ')} || unwritable ${id}`;
    };
    return await this.#connection.request(script, limitMs, line);
  }
}

/** One word of a shell that stands for exactly this text. */
function quote(text: string): string {
  if (text.includes('\0'))
    throw badInput('bad-command', 'a name or a command for a host contains a NUL character, which no shell can pass on');
  return `'${text.replaceAll("'", `'\\''`)}'`;
}
