/** Carries out one action or query on one node: a request, a transaction, a command of a database, a program or a function. */
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Address,
  brief,
  type ClientContext,
  type Connection,
  type Driver,
  type DriverSession,
  descriptionMistake,
  type ErrorMeaning,
  explainLog,
  FaultlineError,
  isOperationError,
  type Json,
  messageOf,
  type NodeId,
  operationErrors,
  orUndefined,
  type ProbeCommand,
  parseJsonUnrounded,
  type RawResponse,
  type Request,
  type ResultSet,
} from '../core/index.ts';
import { type Credentials, createClientConnection } from '../network/index.ts';
import type { CallDefinition, CallValues, Computed } from '../system/index.ts';
import { splitAddress } from './addresses.ts';
import { requestText, statementsText } from './call-texts.ts';
import { buildHttpRequest, type RequestContext } from './requests.ts';
import { adviceFor, findCode } from './scripts.ts';
import { fill, fillCommand, namesIn, parametersOf, splitCommandWords, withLiteralComments } from './templates.ts';

export const callKinds = ['request', 'sql', 'redis', 'command', 'exec', 'call'] as const;
/** The placeholders that tell a program where to dial. */
export const dialPlaceholders: readonly string[] = ['url', 'address', 'host', 'port', 'node'];

/** Without a pause between its statements, a transaction on loopback rarely overlaps another one. */
const STATEMENT_PAUSE_MS = 5;
const BODY_CHARS_MAX = 200;
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;

const unknownOutcome = (meaning: string): ErrorMeaning => ({ definite: false, retry: false, meaning });
const numbered = (name: string, from: number, to: number, meaning: string): [string, ErrorMeaning][] =>
  Array.from({ length: to - from + 1 }, (_, i) => [`${name}-${from + i}`, unknownOutcome(meaning)]);

export const callErrors: Readonly<Record<string, ErrorMeaning>> = {
  rejected: { definite: true, retry: false, meaning: 'the action lists this answer under `refused`' },
  'query-failed': { definite: true, retry: true, meaning: 'the query gave no list of rows' },
  'control-failed': { definite: true, retry: false, meaning: 'the query gave no list of rows when it was tested' },
  'login-failed': { definite: true, retry: true, meaning: 'the client could not log in, so it did not send the call' },
  'rejected-midway': unknownOutcome('a step was refused after another one may have had an effect'),
  interrupted: unknownOutcome('a step could not be sent after another one may have had an effect'),
  redirected: unknownOutcome('the answer was a redirect to the login, or to another place than the action expects'),
  unmatched: unknownOutcome('a path of `capture` or `expect` found nothing in the answer'),
  unexpected: unknownOutcome('the answer was not what the action expects, which is a violation'),
  assertion: unknownOutcome('an assertion of the action failed'),
  ...Object.fromEntries([...numbered('http', 300, 599, 'the status of the response'), ...numbered('exit', 1, 255, 'the exit code')]),
};

/** Whether a call that has ended with this error has certainly had no effect. */
export function isDefinite(error: string): boolean {
  return (callErrors[error] ?? (isOperationError(error) ? operationErrors[error] : undefined))?.definite === true;
}

export function isMistake(error: unknown): boolean {
  return error instanceof FaultlineError && error.code === descriptionMistake;
}

/** Throws if the system has given a value that the script of the command could read as code. The message omits it, since it may be secret. */
function refuseCode(command: CallDefinition['command'], values: CallValues): void {
  if (command === undefined || typeof command === 'function') return;
  const words = splitCommandWords(command);
  const name = findCode(words, new Map(Object.entries(values).map(([each, value]) => [each, [value]])));
  if (name === undefined) return;
  const message = `The captured value of {${name}} could be read as code by ${words[0]}: expected ${adviceFor(words, `{${name}}`)}`;
  throw new FaultlineError(descriptionMistake, message, { exitCode: 254 });
}

export interface Answer {
  /** The body, the rows, the reply, the lines of the output, or the result. Undefined if there is none. */
  readonly value: Json | undefined;
  /** What paths select from: the same, except that the output of a command is JSON if it can be read so. */
  readonly json: Json;
  /** Whether a response has no body, or a command no output. */
  readonly isEmpty?: boolean;
  readonly status?: number;
  /** Of the request. */
  readonly path?: string;
  readonly headers?: RawResponse['headers'] | undefined;
  /** Whether a command has written nothing to its standard error. */
  readonly isQuiet?: boolean;
  /** Of SQL. `value` is the last one. */
  readonly resultSets?: readonly ResultSet[];
}

/** A call that did not succeed. `error` is the code for the history, `code` what `refused` of an action may name. */
export class CallFailure extends Error {
  readonly error: string;
  readonly code: string | number | undefined;
  /** The response or the output, if there was one. */
  readonly answer: Answer | undefined;
  /** What a function of the module has thrown. */
  thrown: unknown;

  constructor(error: string, message: string = error, code?: string | number, answer?: Answer) {
    super(message);
    this.error = error;
    this.code = code;
    this.answer = answer;
  }

  static of(error: string, thrown: unknown): CallFailure {
    return Object.assign(new CallFailure(error, messageOf(thrown), codeIn(thrown, 'code')), { thrown });
  }
}

/** The code that a thrown value has in this field, if it has one. */
export function codeIn(error: unknown, field: string): string | number | undefined {
  const code: unknown = typeof error === 'object' && error !== null ? Reflect.get(error, field) : undefined;
  return typeof code === 'string' || typeof code === 'number' ? code : undefined;
}

export interface CallOptions {
  readonly context: ClientContext;
  readonly folder: string;
  readonly driver: Driver | undefined;
  /** What the service's `access` gives its clients. */
  readonly credentials: Credentials;
  urlAt(address: string): string;
}

/** The connections of one client thread to one node. Those of queries are `direct`: faults do not affect them. */
export class Caller {
  readonly #options: CallOptions;
  readonly #node: NodeId;
  readonly #isDirect: boolean;
  readonly #closing = new AbortController();
  readonly #hide: (cookie: string) => void;
  #connection: Connection | undefined;
  #session: DriverSession | undefined;

  /** `hide` gets the value of each cookie. */
  constructor(options: CallOptions, node: NodeId, isDirect: boolean, hide: (cookie: string) => void) {
    this.#hide = hide;
    this.#options = options;
    this.#node = node;
    this.#isDirect = isDirect;
  }

  /** Rejects with a `CallFailure`, unless a function throws. `sending` gets the call as text. */
  async call(
    call: Omit<CallDefinition, 'service'>,
    values: CallValues,
    context: RequestContext,
    sending?: (text: string) => void,
  ): Promise<Answer> {
    const given = <Value>(part: Computed<Value, CallValues>): Value => (part instanceof Function ? part(values) : part);
    if (this.#closing.signal.aborted) throw new CallFailure('timeout');
    if (call.request !== undefined) {
      const line = given(call.request);
      const request = buildHttpRequest(line, call, values, context);
      sending?.(requestText(request));
      return this.#request(line, request, context);
    }
    if (call.sql !== undefined) {
      const templates = [given(call.sql)].flat().map((text) => withLiteralComments(text, this.#options.driver?.syntax));
      sending?.(statementsText(templates, values));
      return this.#transaction(templates, call.isolation, values);
    }
    if (call.redis !== undefined) {
      const words = splitCommandWords(given(call.redis)).map((word) => fill(word, values));
      sending?.(words.join(' '));
      return resultToAnswer(await this.#inSession((session) => session.query(words)));
    }
    refuseCode(call.exec ?? call.command, values);
    const { host, port } = call.exec === undefined ? await this.#address() : this.#ownAddress();
    const place = { node: this.#node, host, port, url: this.#options.urlAt(`${host}:${port}`) };
    const all = { ...values, ...splitAddress(`${host}:${port}`), ...place };
    if (call.exec !== undefined) return this.#run({ ...fillCommand(given(call.exec), all), inContainer: true }, sending);
    if (call.command !== undefined) return this.#run(fillCommand(given(call.command), all, this.#options.folder), sending);
    const violation = (message: string): never => {
      throw new CallFailure('unexpected', String(message));
    };
    sending?.(`call(${JSON.stringify(values)})`);
    return resultToAnswer(await call.call?.(values, { ...place, signal: this.#closing.signal, violation }));
  }

  /** Also ends a call that is open. */
  close(): void {
    this.#closing.abort();
    this.#connection?.close();
    this.#session?.close();
  }

  /** `line` names the request in messages. It has placeholders, and so no captured value. */
  async #request(line: string, request: Request, { cookies }: RequestContext): Promise<Answer> {
    if (this.#connection?.open !== true)
      this.#connection = this.#isDirect ? await this.#connectDirectly() : this.#options.context.connect(this.#node);
    return new Promise((resolve, reject) =>
      this.#connection?.send(request, (reply) => {
        if (!reply.ok) return reject(new CallFailure(reply.error));
        const { status, body, raw } = reply.response;
        for (const value of cookies.keep(raw?.headers['set-cookie'] ?? [], request.path, raw?.headers['date']?.[0])) this.#hide(value);
        const answer = { value: body, json: body, status, path: request.path, headers: raw?.headers, isEmpty: raw?.isEmpty === true };
        if (status >= 200 && status < 300) resolve(answer);
        else
          reject(
            new CallFailure(
              `http-${status}`,
              `${line} was answered with ${status}: ${brief(JSON.stringify(body), BODY_CHARS_MAX)}`,
              status,
              answer,
            ),
          );
      }),
    );
  }

  async #connectDirectly(): Promise<Connection> {
    const { credentials } = this.#options;
    const { host, port } = await this.#address();
    // A node's own address differs from run to run, so its certificate names its host.
    const name = credentials.ca === undefined || host === '127.0.0.1' ? host : this.#node;
    return createClientConnection({ address: { host: name, port }, refused: () => false }, credentials);
  }

  /** A query of one statement needs no transaction. The answer is the last result set. */
  #transaction(templates: readonly string[], isolation: string | undefined, values: CallValues): Promise<Answer> {
    const { driver } = this.#options;
    const statements = templates.flatMap((text) => (namesIn(text).length > 0 && driver?.split?.(text)) || text);
    const isBare = this.#isDirect && statements.length === 1 && isolation === undefined;
    return this.#inSession(async (session) => {
      for (const statement of isBare ? [] : (session.begin?.(isolation?.replace('-', ' ')) ?? [])) await session.query([statement]);
      const resultSets: ResultSet[] = [];
      let reply: unknown;
      for (const statement of statements) {
        const { words, values: parameters } = parametersOf(statement, values);
        if (session.resultSets === undefined) reply = await session.query(words, parameters);
        else resultSets.push(...(await session.resultSets(words, parameters)));
        if (!this.#isDirect) await delay(STATEMENT_PAUSE_MS);
      }
      if (!isBare) await session.query(['COMMIT']);
      return { ...resultToAnswer(resultSets.at(-1) ?? reply), resultSets };
    });
  }

  /** After an error the session is closed, which ends its transaction without a commit. */
  async #inSession<Result>(act: (session: DriverSession) => Promise<Result>): Promise<Result> {
    const session = this.#session ?? (await this.#open());
    try {
      if (this.#isDirect && !(await session.isPrimary())) throw new CallFailure('not-leader');
      return await act(session);
    } catch (error) {
      session.close();
      this.#session = undefined;
      if (error instanceof CallFailure) throw error;
      const code = codeIn(error, 'sqlState') ?? codeIn(error, 'code') ?? codeIn(error, 'errno');
      throw new CallFailure(session.meaningOf(error) ?? 'internal', messageOf(error), code);
    }
  }

  async #open(): Promise<DriverSession> {
    const { driver, urlAt } = this.#options;
    const { host, port } = await this.#address();
    const session = await driver
      ?.open(urlAt(`${host}:${port}`))
      .catch((error: unknown) => Promise.reject(new CallFailure('refused', messageOf(error))));
    if (session === undefined || this.#closing.signal.aborted) {
      session?.close();
      throw new CallFailure('refused');
    }
    this.#session = session;
    return session;
  }

  async #run(program: ProbeCommand, sending?: (text: string) => void): Promise<Answer> {
    sending?.([program.file, ...(program.args ?? [])].join(' '));
    const { commandFor } = this.#options.context;
    if (commandFor === undefined) throw new CallFailure('bad-request', 'a command cannot be simulated');
    const { execa } = await import('execa');
    const command = commandFor(this.#node, program);
    if (command === undefined) throw new CallFailure('refused');
    const { file, args, cwd = '.', env = {} } = command;
    const how = { cwd, env, cancelSignal: this.#closing.signal, killSignal: 'SIGKILL', maxBuffer: OUTPUT_BYTES_MAX } as const;
    const { exitCode, signal, stdout, stderr, shortMessage, isMaxBuffer } = await execa(file, args, {
      ...how,
      reject: false,
      stdin: 'ignore',
    });
    // A command in a container is killed with its node.
    if (program.inContainer === true && signal !== undefined && !isMaxBuffer) throw new CallFailure('reset');
    if (exitCode === undefined || isMaxBuffer)
      throw new CallFailure('internal', isMaxBuffer ? `${program.file} wrote more than ${OUTPUT_BYTES_MAX} bytes` : shortMessage);
    const output = parseJsonUnrounded(stdout);
    const lines = stdout.split('\n').flatMap((line) => line.trim() || []);
    const json = typeof output === 'object' && output !== null ? output : lines;
    const answer = { value: Array.isArray(json) ? json : lines, json, isEmpty: lines.length === 0, isQuiet: stderr.trim() === '' };
    if (exitCode === 0) return answer;
    const why = explainLog(stderr.split('\n')).why ?? /^.*\berror\b.*/im.exec(stderr)?.[0] ?? stderr.trim().split('\n').at(-1);
    throw new CallFailure(`exit-${exitCode}`, `${program.file} exited with ${exitCode}: ${why}`, exitCode, answer);
  }

  /** Where a program in the node's container finds the node. */
  #ownAddress(): Address {
    const address = this.#options.context.directAddress?.(this.#node);
    if (address === undefined) throw new CallFailure('refused');
    return address;
  }

  #address(): Promise<Address> {
    const { context } = this.#options;
    return new Promise((resolve, reject) => {
      const found = (address?: Address): void => (address === undefined ? reject(new CallFailure('refused')) : resolve(address));
      if (this.#isDirect || context.address === undefined) found(context.directAddress?.(this.#node));
      else context.address(this.#node, (_error, address) => found(address));
    });
  }
}

/** What a driver or a function has returned, as plain JSON. The result of an action's function may be anything, and is not read. */
function resultToAnswer(result: unknown): Answer {
  const text = orUndefined(() => JSON.stringify(result, (_name, value) => (typeof value === 'bigint' ? String(value) : value)));
  const value: Json | undefined = text === undefined ? undefined : JSON.parse(text);
  return { value, json: value ?? null };
}
