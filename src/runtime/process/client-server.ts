import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { Socket } from 'node:net';
import { type Json, type JsonObject, messageOf, type Request, type Response } from '../../core/index.ts';
import { listenOnce } from './node-options.ts';
import { createTokenCheck, type NodeTls, watchHandshakes } from './security.ts';

/** Maximum number of open requests. Further ones get 503 `temporarily-unavailable`. */
export const MAX_OPEN_REQUESTS = 8192;
/** Maximum number of client connections. Further ones are closed immediately. */
export const MAX_CLIENT_CONNECTIONS = 2048;
const HEADERS_TIMEOUT_MS = 10_000;
const REQUEST_TIMEOUT_MS = 30_000;
/** Long, because if the server closes an idle connection just as the next request arrives, the outcome of that request is unknown. */
const IDLE_TIMEOUT_MS = 600_000;

interface ClientServerOptions {
  /** Starts a request and returns its number. `respond` is called at most once. */
  request(request: Request, respond: (response: Response) => void): number;
  /** The client disconnected before the response. */
  cancelled(id: number): void;
  /** The response to `GET /metrics`, in Prometheus' text format. */
  metrics(): string;
  /** If defined, the server speaks HTTPS. */
  readonly tls?: NodeTls | undefined;
  /** If defined, a request without this token gets 401, whatever it asks for. */
  readonly token?: string | undefined;
}

const prometheusType = 'text/plain; version=0.0.4; charset=utf-8';

/** A node's server for clients: HTTP/1.1 with JSON bodies. Invalid input causes at most an error response and a closed connection. */
export class ClientServer {
  readonly #options: ClientServerOptions;
  readonly #server: Server;
  readonly #isAllowed: (authorization: string | undefined) => boolean;
  readonly #handshakes: { readonly failedHandshakes?: number } = {};
  readonly #counts = { requests: 0, refused: 0, unauthorized: 0, malformed: 0, cancelled: 0 };
  #openCount = 0;
  #draining = false;
  #drained: (() => void) | undefined;

  constructor(options: ClientServerOptions) {
    this.#options = options;
    const { tls, token } = options;
    this.#isAllowed = token === undefined ? () => true : createTokenCheck(token);
    const limits = {
      headersTimeout: HEADERS_TIMEOUT_MS,
      requestTimeout: REQUEST_TIMEOUT_MS,
      keepAliveTimeout: IDLE_TIMEOUT_MS,
      noDelay: true,
    };
    const take = (request: IncomingMessage, response: ServerResponse): void => this.#take(request, response);
    if (tls === undefined) this.#server = createServer(limits, take);
    else {
      const server = createHttpsServer({ ...limits, ...tls }, take);
      this.#handshakes = watchHandshakes(server, 'a client');
      this.#server = server;
    }
    this.#server.maxConnections = MAX_CLIENT_CONNECTIONS;
    this.#server.on('clientError', (error: NodeJS.ErrnoException, socket) => this.#refuseJunk(error, socket as Socket));
  }

  listen(host: string, port: number, done: (error: Error | undefined, port: number) => void): void {
    listenOnce(this.#server, host, port, done);
  }

  statistics(): JsonObject {
    return { open: this.#openCount, ...this.#counts, ...this.#handshakes };
  }

  /** Accepts no new connections, and calls `done` once no request is open. */
  drain(done: () => void): void {
    this.#draining = true;
    this.#drained = done;
    this.#server.close();
    this.#server.closeIdleConnections();
    this.#checkDrained();
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  #take(message: IncomingMessage, response: ServerResponse): void {
    this.#counts.requests += 1;
    // An aborted upload causes this error. The request has not started, and no client waits for a response.
    message.on('error', () => {});
    response.on('error', () => {});
    if (!this.#isAllowed(message.headers.authorization)) {
      this.#counts.unauthorized += 1;
      return this.#answer(response, unauthorized, true);
    }
    // The protocol does not need the token, and so cannot write it anywhere.
    if (this.#options.token !== undefined) delete message.headers.authorization;
    if (message.method === 'GET' && /^\/metrics(\?|$)/.test(message.url ?? ''))
      return this.#send(response, 200, prometheusType, this.#options.metrics());
    if (this.#openCount >= MAX_OPEN_REQUESTS) {
      this.#counts.refused += 1;
      message.resume();
      return this.#answer(response, {
        status: 503,
        body: { error: 'temporarily-unavailable', message: `${MAX_OPEN_REQUESTS} requests wait already; nothing was done` },
      });
    }
    this.#openCount += 1;
    let id: number | undefined;
    response.on('close', () => {
      this.#openCount -= 1;
      if (!response.writableEnded && id !== undefined) {
        this.#counts.cancelled += 1;
        this.#options.cancelled(id);
      }
      this.#checkDrained();
    });
    readRequest(message, (result) => {
      if ('request' in result) id = this.#options.request(result.request, (answer) => this.#answer(response, answer));
      else {
        this.#counts.malformed += 1;
        this.#answer(response, result.refusal, result.lastOfConnection || this.#draining);
      }
    });
  }

  #answer(response: ServerResponse, { status, body }: Response, last = this.#draining): void {
    this.#send(response, status, 'application/json', JSON.stringify(body), last);
  }

  #send(response: ServerResponse, status: number, type: string, text: string, last = this.#draining): void {
    if (response.destroyed || response.writableEnded) return;
    const bytes = Buffer.from(text);
    response.writeHead(status, {
      'content-type': type,
      'content-length': bytes.length,
      ...(last ? { connection: 'close' } : {}),
    });
    response.end(bytes);
  }

  #checkDrained(): void {
    if (this.#openCount > 0) return;
    const drained = this.#drained;
    this.#drained = undefined;
    drained?.();
  }

  /** Answers bytes that are not valid HTTP with an error, and closes the connection. After another error nothing can be sent. */
  #refuseJunk(error: NodeJS.ErrnoException, socket: Socket): void {
    if (!socket.writable || !/^(HPE|ERR_HTTP)_/.test(error.code ?? '')) {
      socket.destroy();
      return;
    }
    this.#counts.malformed += 1;
    const status = error.code === 'HPE_HEADER_OVERFLOW' ? '431 Request Header Fields Too Large' : '400 Bad Request';
    const body = JSON.stringify({
      error: 'bad-request',
      message: `this is no HTTP/1.1 request (${error.code ?? error.message}); bodies are at most ${MAX_BODY_BYTES} bytes`,
    });
    socket.end(
      `HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
    );
  }
}

/** Longest body of a request. */
export const MAX_BODY_BYTES: number = 1024 * 1024;
/** An oversized body is read up to this limit, so that the client can receive the error response. Beyond it the connection is closed. */
const MAX_DISCARDED_BYTES: number = 16 * 1024 * 1024;

/** `lastOfConnection` is true if more of the body follows: nothing reads it, so the connection must close. */
type ReadResult = { readonly request: Request } | { readonly refusal: Response; readonly lastOfConnection: boolean };

/**
 * Turns an HTTP message into a request, or into a response that explains the error. `done` is not called if the client disconnects first.
 */
function readRequest(message: IncomingMessage, done: (result: ReadResult) => void): void {
  const chunks: Buffer[] = [];
  let size = 0;
  let isAnswered = false;
  message.on('data', (chunk: Buffer) => {
    size += chunk.length;
    if (size <= MAX_BODY_BYTES) chunks.push(chunk);
    else chunks.length = 0;
    if (isAnswered || size <= MAX_DISCARDED_BYTES) return;
    isAnswered = true;
    done({ refusal: tooLarge, lastOfConnection: true });
  });
  message.on('end', () => {
    if (isAnswered) return;
    if (size > MAX_BODY_BYTES) done({ refusal: tooLarge, lastOfConnection: false });
    else done(parse(message, Buffer.concat(chunks)));
  });
}

const tooLarge: Response = { status: 413, body: { error: 'too-large', message: `the body must be at most ${MAX_BODY_BYTES} bytes` } };

function parse(message: IncomingMessage, bytes: Buffer): ReadResult {
  const { method = '', url = '' } = message;
  if (!url.startsWith('/')) return bad(`the request target must be a path that begins with '/', not '${url.slice(0, 100)}'`);
  const encoding = message.headers['content-encoding'];
  if (encoding !== undefined && encoding !== 'identity')
    return bad(`the body must be sent as it is, not with content-encoding ${encoding}`);
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(message.headers))
    if (value !== undefined) headers[name] = Array.isArray(value) ? value.join(', ') : value;
  const request = { method, path: url, headers };
  if (bytes.length === 0) return { request };
  const body = parseBody(bytes);
  return 'reason' in body ? bad(body.reason) : { request: { ...request, body: body.value } };
}

function parseBody(bytes: Buffer): { readonly value: Json } | { readonly reason: string } {
  let text: string;
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    return { reason: 'the body must be UTF-8' };
  }
  try {
    return { value: JSON.parse(text) as Json };
  } catch (error) {
    return { reason: `the body must be JSON: ${messageOf(error)}` };
  }
}

const unauthorized: Response = {
  status: 401,
  body: { error: 'unauthorized', message: 'expected the header authorization: Bearer TOKEN, with the token of this cluster' },
};

function bad(message: string): ReadResult {
  return { refusal: { status: 400, body: { error: 'bad-request', message } }, lastOfConnection: false };
}
