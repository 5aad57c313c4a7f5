/**
 * The connection to the shell on a host. Requests are shell commands on its standard input. Answers are marked with a random token, so
 * whatever else a transport or a profile prints is ignored. agent.sh describes them.
 *
 * Time is counted in ticks of one timer. A stall of our own event loop is then a single tick, and never makes a host look silent.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { badInput, errorCode, type FaultlineError } from '../../../core/index.ts';
import { type Ending, hostClosed, hostLost, type Loss, notStarted, unreachable } from './errors.ts';
import { type HostSettings, LEASE_MS } from './types.ts';

const TICK_MS = 500;
/** How long output may still arrive after the exit. A shared ssh connection can keep the pipes open for ever. */
const LAST_OUTPUT_MS = 500;
/** How long `exec` gets to end by itself once its input is closed. */
const EXIT_MS = 2000;
const KEPT_CHARACTERS_MAX = 16_384;
const ANSWER_LINES_MAX = 100_000;

export interface Answer {
  readonly id: number;
  /** `ok`, a word of agent.sh for a failure, or `timeout`. */
  readonly result: string;
  readonly lines: readonly string[];
}

interface Request {
  ticksLeft: number;
  line(text: string): void;
  end(result: string): void;
  reject(error: Error): void;
}

export class Connection {
  readonly token: string = randomBytes(8).toString('hex');
  readonly #settings: HostSettings;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #exited: Promise<void>;
  readonly #timer: NodeJS.Timeout;
  readonly #requests = new Map<number, Request>();
  #lastId = 0;
  #unfinishedLine = '';
  #stderr = '';
  #hasLease = false;
  #silentTicks = 0;
  #lastHeartbeatMs = 0;
  /** When we last noticed that we had sent no heartbeat for a lease. */
  #stalledAtMs = Number.NEGATIVE_INFINITY;
  #lost: ((loss: Loss) => void) | undefined;
  #failure: FaultlineError | undefined;

  constructor(settings: HostSettings) {
    this.#settings = settings;
    const [program = 'sh', ...args] = [...settings.exec, 'sh'];
    // In a new session there is no terminal, so a prompt for a password fails instead of waiting. Nor may ssh open a window for it.
    const env = { SSH_ASKPASS_REQUIRE: 'never', ...process.env };
    try {
      this.#child = spawn(program, args, { cwd: settings.cwd, env, detached: true });
    } catch (error) {
      throw notStarted(settings, errorCode(error));
    }
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
    // A failed write shows as the exit.
    this.#child.stdin.on('error', () => {});
    this.#child.stdout.setEncoding('utf8').on('data', (text: string) => this.#receive(text));
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr = (this.#stderr + text).slice(-KEPT_CHARACTERS_MAX);
    });
    this.#exited = this.#watchExit();
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  get isOver(): boolean {
    return this.#failure !== undefined;
  }

  /** The end of what `exec` and the agent have written there. */
  get stderr(): string {
    return this.#stderr;
  }

  /** Sends the command that `script` returns for a new id. If `line` is given, it gets the lines instead of the answer. */
  request(script: (id: number) => string, limitMs: number, line?: (text: string) => void): Promise<Answer> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    this.#lastId += 1;
    const id = this.#lastId;
    const lines: string[] = [];
    const keep = (text: string): void => {
      if (lines.length < ANSWER_LINES_MAX) lines.push(text);
    };
    return new Promise((resolve, reject) => {
      this.#send(script(id));
      const end = (result: string): void => resolve({ id, result, lines });
      this.#requests.set(id, { ticksLeft: limitMs / TICK_MS, line: line ?? keep, end, reject });
    });
  }

  /** Sends heartbeats from now on, and expects their answers. */
  beginLease(): void {
    this.#hasLease = true;
    this.#lastHeartbeatMs = performance.now();
  }

  /** The listener is called after the open requests were rejected. */
  onLoss(lost: ((loss: Loss) => void) | undefined): void {
    this.#lost = lost;
  }

  /** Rejects the open requests, and resolves when `exec` has ended. The agent ends with its input. */
  end(): Promise<void> {
    this.#finish(hostClosed(this.#settings));
    return this.#exited;
  }

  /** A command is one line. The braces keep a shell from running the beginning of one whose rest never arrives. */
  #send(command: string): void {
    this.#child.stdin.write(`{ ${command}; }\n`);
  }

  #tick(): void {
    for (const [id, request] of this.#requests) {
      request.ticksLeft -= 1;
      if (request.ticksLeft < 0) this.#answer(id, 'timeout');
    }
    if (!this.#hasLease) return;
    this.#noteStall();
    this.#silentTicks += 1;
    if (this.#silentTicks > LEASE_MS / TICK_MS) return this.#lose({ type: 'silent' });
    this.#lastHeartbeatMs = performance.now();
    this.#send('heartbeat');
  }

  #noteStall(): void {
    if (performance.now() - this.#lastHeartbeatMs >= LEASE_MS) this.#stalledAtMs = performance.now();
  }

  #receive(text: string): void {
    const lines = (this.#unfinishedLine + text).split('\n');
    this.#unfinishedLine = (lines.pop() ?? '').slice(-KEPT_CHARACTERS_MAX);
    // A greeting without a line break puts our mark in the middle of a line.
    for (const message of lines.flatMap((line) => line.split(`@${this.token}@ `).slice(1))) {
      const [, id, kind, rest = ''] = /^(\d+) (line|end) (.*?)\r?$/s.exec(message) ?? [];
      if (id === undefined) continue;
      this.#silentTicks = 0;
      if (kind === 'line') this.#requests.get(Number(id))?.line(rest);
      else if (id !== '0') this.#answer(Number(id), rest);
      else if (rest === 'expired' || rest === 'agent-died' || rest === 'watchdog-died') this.#lose({ type: rest });
    }
  }

  #answer(id: number, result: string): void {
    // A job was refused because the watchdog has begun to undo. The reason follows as the loss of the host.
    if (result === 'inactive') return;
    this.#requests.get(id)?.end(result);
    this.#requests.delete(id);
  }

  #watchExit(): Promise<void> {
    const child = this.#child;
    return new Promise((resolve) => {
      // The error itself lists all arguments, so only its code is passed on.
      child.on('error', (error) => {
        this.#finish(notStarted(this.#settings, errorCode(error)));
        resolve();
      });
      child.on('exit', (code, signal) => {
        const timer = setTimeout(() => setImmediate(closePipes), LAST_OUTPUT_MS);
        child.on('close', () => {
          clearTimeout(timer);
          this.#lose({ type: 'exit', code, signal });
          resolve();
        });
      });
    });

    function closePipes(): void {
      child.stdout.destroy();
      child.stderr.destroy();
    }
  }

  #lose(ending: Ending): void {
    if (!this.#hasLease) return this.#finish(unreachable(this.#settings, ending, this.#stderr));
    // Some transports drop the watchdog's last message.
    this.#noteStall();
    const hasExpired = performance.now() - this.#stalledAtMs < 2 * LEASE_MS;
    if (this.#failure !== undefined) return;
    const loss: Loss = { ending: hasExpired ? { type: 'expired' } : ending, stderr: this.#stderr };
    this.#finish(hostLost(this.#settings, loss));
    this.#lost?.(loss);
  }

  #finish(failure: FaultlineError): void {
    if (this.#failure !== undefined) return;
    this.#failure = failure;
    clearInterval(this.#timer);
    this.#child.stdin.end();
    this.#killLater();
    for (const request of this.#requests.values()) request.reject(failure);
    this.#requests.clear();
  }

  #killLater(): void {
    const child = this.#child;
    const { pid } = child;
    if (pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const timer = setTimeout(() => {
      try {
        process.kill(-pid, 'SIGKILL');
      } catch {
        // A program like `sudo` belongs to another user. Nothing more can be done, and it must not keep us running.
        child.unref();
        child.emit('error', new Error('exec could not be ended'));
        for (const pipe of [child.stdin, child.stdout, child.stderr]) pipe.destroy();
      }
    }, EXIT_MS);
    child.on('exit', () => clearTimeout(timer));
  }
}

/** Defines the variable that `quote` needs. */
export const DEFINE_NEWLINE = `newline=$(printf '\\n.'); newline=\${newline%.}`;

/** One word of a shell, on one line, that stands for exactly this text. */
export function quote(text: string): string {
  if (text.includes('\0'))
    throw badInput('bad-command', 'a name or a command for a host contains a NUL character, which no shell can pass on');
  return `'${text.replaceAll("'", `'\\''`).replaceAll('\n', `'"$newline"'`)}'`;
}
