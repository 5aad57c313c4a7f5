/** Carries out one action or query on one node: a request, a transaction, a command of a database, a program or a function. */
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Address,
  type ClientContext,
  type Connection,
  type Driver,
  type DriverSession,
  jsonOrText,
  messageOf,
  type NodeId,
  type ProbeCommand,
} from '../core/index.ts';
import { type Credentials, createClientConnection } from '../network/index.ts';
import type { CallDefinition, CallValues, Computed } from '../system/index.ts';
import { partsOf } from './addresses.ts';
import { fill, fillJson, namesIn, parametersOf, programOf, wordsOf } from './templates.ts';

export const callKinds: readonly Exclude<keyof CallDefinition, 'service' | 'body' | 'headers' | 'isolation'>[] = [
  'request',
  'sql',
  'redis',
  'command',
  'exec',
  'call',
];
/** The placeholders that tell a program where to dial. */
export const dialPlaceholders: readonly string[] = ['url', 'address', 'host', 'port', 'node'];

/** Without a pause between its statements, a transaction on loopback rarely overlaps another one. */
const STATEMENT_PAUSE_MS = 5;
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;

/** A call that did not succeed. `error` is the code for the history, `code` what `refused` of an action may name. */
export class CallFailure extends Error {
  readonly error: string;
  readonly code: string | number | undefined;

  constructor(error: string, message: string = error, code?: string | number) {
    super(message);
    this.error = error;
    this.code = code;
  }
}

function severalResultSets(count: number): CallFailure {
  const advice = 'join them with `union all`, or give each its own invariant';
  return new CallFailure('bad-request', `expected one result set, got ${count}, and only the last would be checked; ${advice}`);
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
  #connection: Connection | undefined;
  #session: DriverSession | undefined;

  constructor(options: CallOptions, node: NodeId, isDirect: boolean) {
    this.#options = options;
    this.#node = node;
    this.#isDirect = isDirect;
  }

  /** Resolves to the body, the rows, the reply, the output or the result. Rejects with a `CallFailure`, unless a function throws. */
  async call(call: CallDefinition, values: CallValues): Promise<unknown> {
    const given = <Value>(part: Computed<Value, CallValues>): Value => (part instanceof Function ? part(values) : part);
    this.#closing.signal.throwIfAborted();
    if (call.request !== undefined) return this.#request(given(call.request), call, values);
    if (call.sql !== undefined) return this.#transaction([given(call.sql)].flat(), call.isolation, values);
    if (call.redis !== undefined) {
      const words = wordsOf(given(call.redis)).map((word) => fill(word, values));
      return this.#inSession((session) => session.query(words));
    }
    const { host, port } = call.exec === undefined ? await this.#address() : this.#ownAddress();
    const place = { node: this.#node, host, port, url: this.#options.urlAt(`${host}:${port}`) };
    const all = { ...values, ...partsOf(`${host}:${port}`), ...place };
    if (call.exec !== undefined) return this.#run({ ...programOf(given(call.exec), all), inContainer: true });
    if (call.command === undefined) return call.call?.(values, { ...place, signal: this.#closing.signal });
    return this.#run(programOf(given(call.command), all, this.#options.folder));
  }

  /** Also ends a call that is open. */
  close(): void {
    this.#closing.abort();
    this.#connection?.close();
    this.#session?.close();
  }

  async #request(line: string, { body, headers = {} }: CallDefinition, values: CallValues): Promise<unknown> {
    const [method = '', path = ''] = line.split(' ');
    const request = {
      method,
      path: fill(path, values, encodeURIComponent),
      headers: Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, fill(value, values)])),
      ...(body !== undefined && { body: fillJson(body, values) }),
      acceptsText: true,
    } as const;
    if (this.#connection?.open !== true)
      this.#connection = this.#isDirect ? await this.#connectDirectly() : this.#options.context.connect(this.#node);
    return new Promise((resolve, reject) =>
      this.#connection?.send(request, (reply) => {
        if (!reply.ok) return reject(new CallFailure(reply.error));
        const { status, body: answer } = reply.response;
        if (status >= 200 && status < 300) resolve(answer);
        else reject(new CallFailure(`http-${status}`, `${method} ${path} was answered with ${status}: ${JSON.stringify(answer)}`, status));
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

  /** A query of one statement needs no transaction. Resolves to the rows of the last result set, or to undefined if there is none. */
  #transaction(texts: readonly string[], isolation: string | undefined, values: CallValues): Promise<unknown> {
    const statements = texts.flatMap((text) => (namesIn(text).length > 0 && this.#options.driver?.split?.(text)) || text);
    const isBare = this.#isDirect && statements.length === 1 && isolation === undefined;
    return this.#inSession(async (session) => {
      for (const statement of isBare ? [] : (session.begin?.(isolation?.replace('-', ' ')) ?? [])) await session.query([statement]);
      const sets: unknown[] = [];
      for (const statement of statements) {
        const { words, values: parameters } = parametersOf(statement, values);
        sets.push(...((await session.resultSets?.(words, parameters)) ?? [await session.query(words, parameters)]));
        if (!this.#isDirect) await delay(STATEMENT_PAUSE_MS);
      }
      if (this.#isDirect && session.resultSets !== undefined && sets.length > 1) throw severalResultSets(sets.length);
      if (!isBare) await session.query(['COMMIT']);
      return sets.at(-1);
    });
  }

  /** After an error the session is closed, which ends its transaction without a commit. */
  async #inSession(act: (session: DriverSession) => Promise<unknown>): Promise<unknown> {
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

  async #run(program: ProbeCommand): Promise<unknown> {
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
    if (exitCode !== 0)
      throw new CallFailure(
        `exit-${exitCode}`,
        `${program.file} exited with ${exitCode}: ${/^.*\berror\b.*/im.exec(stderr)?.[0] ?? stderr.trim().split('\n').at(-1)}`,
        exitCode,
      );
    const output = jsonOrText(stdout);
    return Array.isArray(output)
      ? output
      : stdout
          .split('\n')
          .map((each) => each.trim())
          .filter((each) => each !== '');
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
