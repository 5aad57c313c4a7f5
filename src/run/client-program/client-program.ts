/**
 * The program of `programClient` during one run: its life, and the requests that wait for its answers. It starts when the first client
 * opens, and serves all of them. Whatever it does wrong fails the run, and never becomes the result of an operation.
 */
import { dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type LineProcess, processClock, startLineProcess } from '../../cluster/local/index.ts';
import {
  type AttemptResult,
  type ClientContext,
  Deadline,
  defined,
  describeExit,
  FaultlineError,
  type JsonObject,
  type Ms,
  messageOf,
  type Operation,
  type Plan,
  type ProgramCommand,
  type ResolvedSystem,
  withinBound,
} from '../../core/index.ts';
import type { NodeEnvironment, Secrets } from '../../secrets/index.ts';
import { clientRulesOf } from '../clients/service-clients.ts';
import { expectReady, InvalidLine, LineSplitter, parseAnswer, parseAttemptResult } from './answer-lines.ts';
import { SeenValues } from './seen-values.ts';

/** The name of its log. */
const NAME = 'client-program';
/** The variable in which the program finds what is the same for all requests. */
const RUN_VARIABLE = 'FAULTLINE_CLIENT';
const SHOWN_CHARS_MAX = 300;
const SHOWN_LINES_MAX = 20;
const UNREAD_BYTES_MAX = 16 * 1024 * 1024;
/** The end of the output usually precedes an exit, which says more. */
const EXIT_WAIT_MS: Ms = 1000;

interface ClientProgramOptions {
  readonly plan: Plan;
  readonly system: ResolvedSystem;
  /** The guard of this run ends the program if the harness is killed. */
  readonly runId: string;
  readonly runFolder: string;
  readonly secrets: Secrets;
  /** The variables of `--env`. */
  readonly environment?: NodeEnvironment | undefined;
  /** Called at most once, and never after `close`. */
  readonly failed: (error: FaultlineError) => void;
}

interface OpenRequest {
  readonly operation: Operation;
  readonly done: (result: AttemptResult) => void;
}

export class ClientProgram {
  readonly #options: ClientProgramOptions;
  readonly #errors: Readonly<Record<string, unknown>>;
  readonly #lines = new LineSplitter();
  readonly #seenValues = new SeenValues();
  readonly #requests = new Map<number, OpenRequest>();
  readonly #whenReady: (() => void)[] = [];
  #state: 'unused' | 'starting' | 'ready' | 'over' = 'unused';
  #command: ProgramCommand | undefined;
  #process: LineProcess | undefined;
  /** For the ready line, or for the exit after the end of the output. */
  #deadline: Deadline | undefined;
  #lastId = 0;
  #failure: FaultlineError | undefined;

  constructor(options: ClientProgramOptions) {
    this.#options = options;
    this.#errors = clientRulesOf(options.system).errors;
  }

  /** False if the system's client is no program. */
  get isUsed(): boolean {
    return this.#command !== undefined;
  }

  get failure(): FaultlineError | undefined {
    return this.#failure;
  }

  get remarks(): string[] {
    const { doubt } = this.#seenValues;
    return doubt === undefined ? [] : [doubt];
  }

  /** Starts the program, unless it runs already. */
  start(command: ProgramCommand, context: ClientContext): void {
    if (this.#state === 'over') return;
    if (this.#command !== undefined) {
      if (!isDeepStrictEqual(command, this.#command))
        this.#fail(`is the only one that a run can have, but a client needs \`${joinCommandLine(command)}\``);
      return;
    }
    this.#command = command;
    this.#state = 'starting';
    try {
      this.#process = this.#spawn(command, context);
    } catch (error) {
      return this.#fail(`could not be started: ${messageOf(error)}`);
    }
    const bound = { setting: 'readyTimeout', ms: this.#options.plan.phases.readyTimeoutMs };
    this.#failAfter(bound.ms, `did not print {"ready":true} ${withinBound(bound)}`, 'It must end each line, and flush its output.');
  }

  /** Calls back at once if no program is used, and never if the program fails first. */
  whenReady(ready: () => void): void {
    if (this.#state === 'starting') this.#whenReady.push(ready);
    else if (this.#state !== 'over') ready();
  }

  /** Sends a request, and returns its id. `done` is called at most once, and not after `abandon`. */
  send(fields: JsonObject, operation: Operation, done: OpenRequest['done']): number {
    this.#lastId += 1;
    const id = this.#lastId;
    this.#requests.set(id, { operation, done });
    this.#write({ id, ...fields });
    return id;
  }

  abandon(id: number): void {
    if (this.#requests.delete(id)) this.#write({ id, abandon: true });
  }

  /** The end of its standard error under a heading, with secrets masked. Empty if it has written nothing. */
  lastOutput(): string[] {
    const lines = this.#process?.lastLines().slice(-SHOWN_LINES_MAX) ?? [];
    if (lines.length === 0) return [];
    return [
      `The log of the client program, ${join(this.#options.runFolder, 'logs', `${NAME}.log`)}, ends:`,
      ...lines.map((line) => `  ${line}`),
    ];
  }

  /** Ends the program. Resolves to an error if its log could not be written. */
  async close(): Promise<Error | undefined> {
    this.#end();
    return this.#process?.close();
  }

  #spawn(command: ProgramCommand, { workload, nodes, config, keyPrefix }: ClientContext): LineProcess {
    const { plan, runId, runFolder, secrets, environment = {} } = this.#options;
    const { attemptTimeoutMs } = plan.load;
    const ofRun = JSON.stringify(defined({ workload, nodes, config, attemptTimeoutMs, keyPrefix }));
    secrets.learn(command.env ?? {});
    return startLineProcess({
      name: NAME,
      command: { ...command, cwd: clientWorkingFolder(plan), env: { ...command.env, ...environment, [RUN_VARIABLE]: ofRun } },
      runId,
      runFolder,
      secrets: secrets.forNodes({}),
      received: (chunk) => this.#receive(chunk),
      outputEnded: () => this.#failAfter(EXIT_WAIT_MS, 'closed its standard output'),
      exited: (how) => this.#fail(describeExit(how), 'It must run until its standard input ends, also after an error of its driver.'),
    });
  }

  #write(message: JsonObject): void {
    if (this.#state === 'over' || this.#process === undefined) return;
    const unreadBytes = this.#process.write(`${JSON.stringify(message)}\n`);
    if (unreadBytes > UNREAD_BYTES_MAX) this.#fail(`has left more than ${UNREAD_BYTES_MAX} bytes of requests unread`);
  }

  #receive(chunk: Buffer): void {
    let current: string | undefined;
    try {
      for (const line of this.#state === 'over' ? [] : this.#lines.feed(chunk)) {
        current = line;
        this.#take(line);
        current = undefined;
      }
    } catch (error) {
      if (!(error instanceof InvalidLine)) throw error;
      const got = current === undefined ? 'a longer one' : this.#show(current);
      this.#fail(
        'wrote an invalid line',
        `Expected ${error.message}, got: ${got}`,
        'Only standard error is for other output than answers.',
      );
    }
  }

  #take(line: string): void {
    if (this.#state === 'over') return;
    if (this.#state === 'starting') {
      expectReady(line);
      this.#state = 'ready';
      this.#deadline?.cancel();
      for (const ready of this.#whenReady.splice(0)) ready();
      return;
    }
    const { id, fields } = parseAnswer(line, this.#lastId);
    const request = this.#requests.get(id);
    // The attempt has timed out, and the history says so already.
    if (request === undefined) return;
    const result = parseAttemptResult(this.#seenValues.withoutUnset(fields, request.operation.f), request.operation, this.#errors);
    this.#requests.delete(id);
    request.done(result);
  }

  /** Secrets are masked first, because a part of one would not be recognized. */
  #show(line: string): string {
    const masked = this.#options.secrets.maskLine(line);
    if (masked.trim() === '') return 'an empty line';
    return masked.length > SHOWN_CHARS_MAX ? `${masked.slice(0, SHOWN_CHARS_MAX)}...` : masked;
  }

  #failAfter(ms: Ms, what: string, ...details: readonly string[]): void {
    if (this.#state === 'over') return;
    this.#deadline?.cancel();
    this.#deadline = new Deadline(processClock(), { ms }).onExpiry(() => this.#fail(what, ...details));
  }

  #fail(what: string, ...details: readonly string[]): void {
    if (this.#state === 'over' || this.#command === undefined) return;
    this.#end();
    const message = [`\`${joinCommandLine(this.#command)}\` ${what}.`, ...details, ...this.lastOutput()].join('\n');
    this.#failure = new FaultlineError('client-program-failed', this.#options.secrets.mask(message));
    this.#options.failed(this.#failure);
  }

  #end(): void {
    this.#state = 'over';
    this.#deadline?.cancel();
    this.#requests.clear();
  }
}

function clientWorkingFolder({ system: { from } }: Plan): string {
  return from === undefined ? process.cwd() : dirname(resolve(from));
}

function joinCommandLine({ file, args }: ProgramCommand): string {
  return [file, ...args].join(' ');
}
