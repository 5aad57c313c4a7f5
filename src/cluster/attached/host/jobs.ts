/** Runs functions of agent.sh as jobs on an open host, each within a time limit. */
import { type Answer, type Connection, quote } from './connection.ts';
import { hostClosed, refused, timedOut } from './errors.ts';
import type { HostSettings } from './types.ts';

/** For connecting, and for every call that runs neither `kill` nor `start`. */
export const CALL_MS = 30_000;
/** For `kill` and `start`, which may wait for a service manager. */
export const COMMAND_MS = 120_000;
/** How long a process gets to stop or to vanish after its signal. */
export const SIGNAL_MS = 5000;
/** An undo may wait for the `start` of an earlier undo, and then for its own. */
export const UNDO_MS: number = 2 * COMMAND_MS + CALL_MS;

interface Job {
  /** Completes "cannot" in a message. */
  readonly action: string;
  /** A function of agent.sh, with arguments that need no quoting. */
  readonly call: string;
  /** The job's other arguments. */
  readonly files?: Readonly<Record<string, string | undefined>>;
  /** Before its undos the watchdog ends an `act`, kills a `kill` at once, and waits for a start. Default: `act`. */
  readonly kind?: 'act' | 'kill' | 'follow' | `start-${number}`;
  readonly limitMs?: number;
  readonly line?: (text: string) => void;
}

export class Jobs {
  readonly #connection: Connection;
  readonly #settings: HostSettings;
  #closing: Promise<boolean> | undefined;

  constructor(connection: Connection, settings: HostSettings) {
    this.#connection = connection;
    this.#settings = settings;
  }

  /** Whether the host is closing, closed or lost. */
  get isOver(): boolean {
    return this.#closing !== undefined || this.#connection.isOver;
  }

  /** Returns the lines of a job that has succeeded. */
  async run(job: Job): Promise<readonly string[]> {
    const answer = await this.try(job);
    if (answer.result !== 'ok') throw refused(this.#settings, job.action, answer);
    return answer.lines;
  }

  /** Returns the answer, whatever its result. A job that takes too long is ended, so that it cannot act after a later one. */
  async try(job: Job): Promise<Answer> {
    const answer = await this.#submit(job);
    if (answer.result !== 'timeout') return answer;
    await this.#submit({ action: job.action, call: `cancel ${answer.id}` });
    throw timedOut(this.#settings, job.action, job.limitMs ?? CALL_MS);
  }

  /** Resolves to whether the host has confirmed the undo, which a lost one cannot. */
  close(): Promise<boolean> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<boolean> {
    const action = 'undo the faults';
    this.#connection.onLoss(undefined);
    if (this.#connection.isOver) return false;
    try {
      const answer = await this.#connection.request((id) => `close_host ${id}`, UNDO_MS);
      if (answer.result === 'timeout') throw timedOut(this.#settings, action, UNDO_MS);
      if (answer.result !== 'ok') throw refused(this.#settings, action, answer);
      return true;
    } finally {
      await this.#connection.end();
    }
  }

  async #submit({ call, files = {}, kind = 'act', limitMs = CALL_MS, line }: Job): Promise<Answer> {
    if (this.#closing !== undefined) throw hostClosed(this.#settings);
    const script = (id: number): string => {
      const puts = Object.entries(files).flatMap(([name, text]) => (text === undefined ? [] : [`put ${id} ${name} ${quote(text)}`]));
      return `${[...puts, `submit ${id} ${kind} ${call}`].join(' && ')} || unwritable ${id}`;
    };
    return await this.#connection.request(script, limitMs, line);
  }
}
