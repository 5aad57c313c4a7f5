import * as z from 'zod/mini';
import {
  type Address,
  type AttemptResult,
  badInput,
  type Client,
  type ClientContext,
  type Connection,
  getOrInsert,
  type Identity,
  isOperationError,
  type JsonObject,
  messageOf,
  type NodeId,
  type Operation,
  operationErrors,
  type Request,
  type Response,
  type Timer,
} from '../core/index.ts';
import { classOfMistake, named, Unexpected, withThrown } from './module-failure.ts';
import { Opening, slowOpenWarning } from './opening.ts';
import { aFunction, problemsIn, type Schema } from './schemas.ts';
import { TextAnswers, type Translation } from './text-answers.ts';
import { shown } from './values.ts';

/** A request of a client: the body is any value that JSON can hold. */
export type HttpRequest = Omit<Request, 'body'> & { readonly body?: unknown };

/** The `client` of a system. `defineSystem` infers `Config`. Not exported, so that the declarations of a user's project spell it out. */
type ClientFactory<Config> = (context: CallContext<Config | object>) => Client;

/** The last argument of a client's callbacks. `config` holds the settings of the run. */
export type CallContext<Config> = Omit<ClientContext, 'config'> & { readonly config: Config };

/** Options, or a function that makes them once for each client thread: to check settings, or to keep state. */
export type PerClient<Options, Config> = Options | ((context: CallContext<Config>) => Options);

/** `Context`: the further arguments that the callbacks take. */
export interface HttpClientOptions<Context extends unknown[] = []> {
  /** The request for an operation. All attempts of one operation have the same (session, sequence), so a system can recognise repeats. */
  request(operation: Operation, identity: Identity, ...context: Context): HttpRequest;
  /**
   * Translates the response to `request` into a result, or returns the next request if the operation needs several, like a read and a write
   * that depends on it. It is not called if there was no response, or one that may be cut off. A body that is not JSON comes as a string;
   * the result then counts only if the status confirms it, unless the request has `acceptsText`. To learn whether a refusal depends on the
   * text, Faultline may call this function again with other texts.
   */
  result(
    operation: Operation,
    response: Response,
    request: HttpRequest,
    ...context: Context
  ): AttemptResult | { readonly next: HttpRequest };
  /** Called when the client is closed, to release what it holds besides its connections. */
  onClose?(): void;
}

/**
 * The `client` of a system that speaks HTTP/1 with JSON or text. It keeps one connection to each node that it has used, and makes one
 * attempt at a time. After an error or a time-out it never reuses the connection, because the next response might belong to the earlier
 * request.
 */
export function httpClient<Config = JsonObject>(
  options: PerClient<HttpClientOptions<[context: CallContext<Config>]>, Config>,
): ClientFactory<Config> {
  const optionsOf = checkedOptions('httpClient', options, needing('request', 'result'));
  return Object.assign((context: CallContext<unknown>) => new HttpClient(...forClient(optionsOf, context)), { transport: 'http' });
}

/**
 * Checks an object of options at once, and those that a function makes when a client opens.
 * @internal Left out of the declarations, because its type needs Zod, which users do not install.
 */
export function checkedOptions<Options extends object, Config>(
  name: string,
  options: PerClient<Options, Config>,
  schema: Schema,
): (context: CallContext<Config>) => Options {
  const checked = (given: Options): Options => {
    const problems = problemsIn(schema, given);
    if (problems.length > 0) throw badInput('bad-system', problems.map((problem) => `${name}: ${problem}`).join('\n  '));
    return given;
  };
  if (typeof options === 'function') return (context) => checked(options(context));
  checked(options);
  return () => options;
}

/** Only the functions without which no attempt can work. The options may have further fields. */
function needing(...names: readonly string[]): Schema {
  return z.object(Object.fromEntries(names.map((name) => [name, aFunction])), `an object with ${names.join(', ')}`);
}

function forClient<Options, Config>(
  optionsOf: (context: CallContext<Config>) => Options,
  given: CallContext<unknown>,
): [Options, CallContext<Config>] {
  const context = given as CallContext<Config>;
  return [optionsOf(context), context];
}

class HttpClient<Config> implements Client {
  readonly #options: HttpClientOptions<[CallContext<Config>]>;
  readonly #context: CallContext<Config>;
  readonly #connections = new Map<NodeId, Connection>();
  readonly #textAnswers: TextAnswers;
  #referralTimer: Timer | undefined;
  /** The node of the current attempt. */
  #current: NodeId | undefined;

  constructor(options: HttpClientOptions<[CallContext<Config>]>, context: CallContext<Config>) {
    this.#options = options;
    this.#context = context;
    this.#textAnswers = new TextAnswers(context);
  }

  attempt(node: NodeId, operation: Operation, identity: Identity, done: (result: AttemptResult) => void): void {
    const referral = this.#textAnswers.takeReferral(node, operation);
    if (referral !== undefined) {
      this.#referralTimer = this.#context.clock.timer(0, () => {
        this.#referralTimer = undefined;
        done(referral);
      });
      return;
    }
    const send = (request: Request, isFirst: boolean): void => {
      this.#current = node;
      const sent: Request = request.acceptsText === true ? request : { ...request, marksText: true };
      this.#connectionTo(node).send(sent, (reply) => {
        this.#current = undefined;
        // `refused` says that the attempt had no effect, but an earlier request of it may have had one.
        if (!reply.ok) return done({ type: 'error', error: isFirst || reply.error !== 'refused' ? reply.error : 'internal' });
        const translate = (response: Response): Translation => this.#translate(operation, response, request);
        const result = named('result', () => this.#textAnswers.translate(node, operation, request, reply.response, translate));
        if (typeof result === 'object' && 'next' in result) send(result.next, false);
        else done(result);
      });
    };
    send(
      named('request', () => expectRequest(this.#options.request(operation, identity, this.#context))),
      true,
    );
  }

  abandon(): void {
    if (this.#referralTimer !== undefined) this.#context.clock.cancel(this.#referralTimer);
    this.#referralTimer = undefined;
    if (this.#current === undefined) return;
    this.#connections.get(this.#current)?.close();
    this.#connections.delete(this.#current);
    this.#current = undefined;
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
    this.#options.onClose?.();
  }

  #translate(operation: Operation, response: Response, request: Request): Translation {
    const result = this.#options.result(operation, response, request, this.#context);
    return typeof result === 'object' && 'next' in result ? { next: expectRequest(result.next) } : result;
  }

  #connectionTo(node: NodeId): Connection {
    const known = this.#connections.get(node);
    if (known?.open) return known;
    const connection = this.#context.connect(node);
    this.#connections.set(node, connection);
    return connection;
  }
}

function expectRequest(unchecked: HttpRequest): Request {
  const { method, path, body, headers = {} }: Partial<HttpRequest> = Object(unchecked);
  if (typeof method !== 'string' || typeof path !== 'string') throw new Unexpected(`expected { method, path }, got ${shown(unchecked)}`);
  if (!/^[A-Z]+$/.test(method)) throw new Unexpected(`method: expected an HTTP method like GET, got ${shown(method)}`);
  if (!/^\/[!-~]*$/.test(path))
    throw new Unexpected(`path: expected one that begins with / and has no spaces (encodeURIComponent helps), got ${shown(path)}`);
  if (!Object.values(headers).every((value) => typeof value === 'string'))
    throw new Unexpected(`headers: expected a string for each, got ${shown(headers)}`);
  // A body that JSON cannot hold throws here, where the error can be attributed to the module.
  JSON.stringify(body);
  return unchecked as Request;
}

/** `Context`: the further arguments that the callbacks take. */
export interface AsyncClientOptions<Connection, Context extends unknown[] = []> {
  /**
   * Opens a connection to a node. If this fails, the attempt certainly had no effect. The function must not retry by itself. A connection
   * that opens after its attempt has timed out serves the next attempt.
   */
  open(address: Address, node: NodeId, ...context: Context): Promise<Connection>;
  /**
   * Makes one attempt. If it throws, the effect of the attempt is unknown; return an error to say more. After a throw, an indefinite
   * error or `refused`, the connection is not used again. If the library retries operations by itself, turn that off.
   */
  attempt(connection: Connection, operation: Operation, identity: Identity, ...context: Context): Promise<AttemptResult>;
  /** Closes a connection at once, even during an attempt. */
  close(connection: Connection): unknown;
  /** Called when the client is closed, to release what it holds besides its connections. */
  onClose?(): void;
}

/**
 * The `client` of a system that is used through its own library, with promises and a protocol that Faultline cannot read. Its connections
 * go through a proxy, which can stall, cut and reset them but damages no data.
 */
export function asyncClient<Connection, Config = JsonObject>(
  options: PerClient<AsyncClientOptions<Connection, [context: CallContext<Config>]>, Config>,
): ClientFactory<Config> {
  const optionsOf = checkedOptions('asyncClient', options, needing('open', 'attempt'));
  const create = (context: CallContext<unknown>): Client => {
    if (context.address === undefined)
      throw new Error(
        'expected a run on real processes: asyncClient dials nodes, and simulated nodes over Env have no sockets (httpClient works in both)',
      );
    return new AsyncClient(...forClient(optionsOf, context));
  };
  // `completeSystem` makes this the system's `transport`.
  return Object.assign(create, { transport: 'stream' });
}

class AsyncClient<Connection, Config> implements Client {
  readonly #options: AsyncClientOptions<Connection, [CallContext<Config>]>;
  readonly #context: CallContext<Config>;
  readonly #connections = new Map<NodeId, Opening<Connection>>();
  /** Number of the current attempt: results of earlier attempts are ignored. */
  #number = 0;
  #current: NodeId | undefined;
  /** What `close` threw, if no state of a connection explains it. The next attempt reports it. */
  #closeMistake: unknown;
  /** Once a connection has opened, a slow `open` is the effect of a fault, and needs no warning. */
  #hasConnected = false;

  constructor(options: AsyncClientOptions<Connection, [CallContext<Config>]>, context: CallContext<Config>) {
    this.#options = options;
    this.#context = context;
  }

  attempt(node: NodeId, operation: Operation, identity: Identity, done: (result: AttemptResult) => void): void {
    this.#number += 1;
    const number = this.#number;
    this.#current = node;
    void this.#carryOut(node, operation, identity, number).then((result) =>
      // `done` is called outside the promise, because an error that it throws would become an unhandled rejection.
      setImmediate(() => {
        if (number === this.#number && result !== undefined) done(result);
      }),
    );
  }

  abandon(): void {
    this.#number += 1;
    const node = this.#current;
    this.#current = undefined;
    if (node === undefined) return;
    const opened = this.#connections.get(node);
    if (opened?.isPending !== true) return this.#drop(node);
    // Nothing was sent on this connection, so the next attempt can use it.
    opened.timedOut();
    if (!this.#hasConnected) this.#context.warn?.(slowOpenWarning);
  }

  close(): void {
    this.#number += 1;
    for (const node of [...this.#connections.keys()]) this.#drop(node);
    this.#options.onClose?.();
  }

  /** Never rejects. Undefined if the attempt was abandoned meanwhile. */
  async #carryOut(node: NodeId, operation: Operation, identity: Identity, number: number): Promise<AttemptResult | undefined> {
    if (this.#closeMistake !== undefined) return withThrown({ type: 'error', error: 'refused' }, 'close', this.#closeMistake);
    const opened = this.#connectionTo(node);
    let connection: Connection;
    try {
      connection = await opened.connection;
      this.#hasConnected = true;
    } catch (error) {
      // The address of a node that is down refuses connections. That needs no explanation.
      if (Object(error).code !== 'ECONNREFUSED') this.#warn(error);
      if (this.#connections.get(node) === opened) this.#connections.delete(node);
      return withThrown({ type: 'error', error: 'refused' }, 'open', error);
    }
    if (number !== this.#number) return undefined;
    try {
      const result = await this.#options.attempt(connection, operation, identity, this.#context);
      if ((isIndefinite(result) || isRefused(result)) && this.#connections.get(node) === opened) this.#drop(node);
      return result;
    } catch (error) {
      // An abandoned attempt fails because its connection was closed here.
      if (number === this.#number) this.#warn(error);
      if (this.#connections.get(node) === opened) this.#drop(node);
      return withThrown({ type: 'error', error: 'internal' }, 'attempt', error);
    }
  }

  #connectionTo(node: NodeId): Opening<Connection> {
    const open = (): Promise<Connection> => this.#addressOf(node).then((address) => this.#options.open(address, node, this.#context));
    const opened = getOrInsert(this.#connections, node, () => new Opening(open, (spare) => void this.#close(spare)));
    opened.demand();
    return opened;
  }

  #addressOf(node: NodeId): Promise<Address> {
    return new Promise((resolve, reject) => {
      if (this.#context.address === undefined) return reject(new Error('there is nothing to dial in this world'));
      this.#context.address(node, (error, address) =>
        address === undefined ? reject(error ?? new Error('no address')) : resolve(address),
      );
    });
  }

  /** Shows the library's error to the user. The result of an attempt says only that it failed, not why. */
  #warn(error: unknown): void {
    this.#context.warn?.(`an attempt failed: ${messageOf(error)}`);
  }

  /** Closes the connection to a node. A connection that is still being opened is closed once it is open. */
  #drop(node: NodeId): void {
    const opened = this.#connections.get(node);
    this.#connections.delete(node);
    opened?.connection.then(
      (connection) => this.#close(connection),
      () => {},
    );
  }

  async #close(connection: Connection): Promise<void> {
    try {
      await this.#options.close(connection);
    } catch (error) {
      if (classOfMistake(error) === 'ReferenceError') this.#closeMistake ??= error;
    }
  }
}

/** Whether the effect of the attempt is unknown. Its response may then still arrive on the connection. */
function isIndefinite(result: AttemptResult): boolean {
  const { type, error }: { readonly type?: unknown; readonly error?: unknown } = Object(result);
  return type !== 'ok' && !(isOperationError(error) && operationErrors[error].definite);
}

/** Whether the attempt found its connection broken before it had sent the operation. */
function isRefused(result: AttemptResult): boolean {
  return Object(result).error === 'refused';
}
