import { readFileSync } from 'node:fs';
import { connect, isIP, type Socket } from 'node:net';
import { resolve } from 'node:path';
import tls from 'node:tls';
import {
  type Access,
  type Address,
  badInput,
  type Connection,
  type ConnectionError,
  defined,
  FaultlineError,
  type JsonObject,
  messageOf,
  type Reply,
  type ResolvedSystem,
} from '../core/index.ts';
import {
  type DecodedResponse,
  decodeEndedResponse,
  decodeMarkedResponse,
  decodeResponse,
  encodeRequest,
  http1,
  MAX_HTTP_MESSAGE_BYTES,
  type Message,
} from './framings.ts';

/** What a client connects to: a proxy, or a node itself. */
export interface ClientEndpoint {
  readonly address: Address;
  /** Whether this local port's connection was ended and certainly no byte of it was forwarded. */
  refused(localPort: number): boolean;
}

/** The contents of the files of `Access`. */
export interface Credentials {
  /** If defined, clients use HTTPS. */
  readonly ca?: string;
  readonly token?: string;
  /** The host that the node's certificate names, if a proxy is dialled in its place. Default: the dialled one. */
  readonly certifiedHost?: string | undefined;
}

/** Throws a FaultlineError for a file that cannot be read. */
export function readCredentials({ caFile, tokenFile }: Access): Credentials {
  const read = (file: string): string => {
    try {
      return readFileSync(resolve(file), 'utf8').trim();
    } catch (error) {
      throw badInput('unreadable-file', `clients of this system need the file ${file}; got: ${messageOf(error)}`);
    }
  };
  return defined({ ca: caFile === undefined ? undefined : read(caFile), token: tokenFile === undefined ? undefined : read(tokenFile) });
}

/** What clients need for the nodes of each service, by its name. */
export type ServiceCredentials = ReadonlyMap<string, Credentials>;

export function readServiceCredentials({ services }: ResolvedSystem, settings: JsonObject): ServiceCredentials {
  return new Map(services.map(({ name, nodes }) => [name, readCredentials(nodes.access?.(settings) ?? {})]));
}

/** The header that a node expects in each request. */
export function authorizationOf({ token }: Credentials): Readonly<Record<string, string>> {
  return token === undefined ? {} : { authorization: `Bearer ${token}` };
}

/**
 * A client's HTTP/1.1 connection, dialled by its first request. A request is sent only after the dial has succeeded, and with TLS only after
 * the node has shown a valid certificate.
 */
export function createClientConnection(endpoint: ClientEndpoint, credentials: Credentials = {}): Connection {
  return new HttpConnection(endpoint, credentials);
}

type Done = (reply: Reply) => void;

class HttpConnection implements Connection {
  readonly #endpoint: ClientEndpoint;
  readonly #credentials: Credentials;
  readonly #splitters = http1.open();
  #socket: Socket | undefined;
  /** Undefined until the dial has succeeded; before that nothing is written. */
  #localPort: number | undefined;
  #waiting: Done | undefined;
  /** The received part of a response that ends with its connection. */
  #pieces: Buffer[] = [];
  #piecesBytes = 0;
  #acceptsText = false;
  #marksText = false;
  #wantsRaw = false;
  #isOpen = true;
  #isClosed = false;

  constructor(endpoint: ClientEndpoint, credentials: Credentials) {
    this.#endpoint = endpoint;
    this.#credentials = credentials;
  }

  get open(): boolean {
    return this.#isOpen;
  }

  send(request: Parameters<Connection['send']>[0], done: Done): void {
    if (this.#waiting !== undefined) throw connectionBusy(request);
    if (!this.#isOpen) {
      setImmediate(() => {
        if (!this.#isClosed) done({ ok: false, error: 'refused' });
      });
      return;
    }
    this.#waiting = done;
    this.#acceptsText = request.acceptsText === true;
    this.#marksText = request.marksText === true;
    this.#wantsRaw = request.wantsRaw === true;
    const bytes = encodeRequest({ ...request, headers: { ...authorizationOf(this.#credentials), ...request.headers } });
    this.#splitters.forward.push(bytes, () => {});
    if (this.#socket === undefined) this.#socket = this.#dial(bytes);
    else this.#socket.write(bytes);
  }

  close(): void {
    this.#isOpen = false;
    this.#isClosed = true;
    this.#waiting = undefined;
    this.#socket?.destroy();
  }

  #dial(first: Buffer): Socket {
    const { address } = this.#endpoint;
    const { ca, certifiedHost } = this.#credentials;
    const socket =
      ca === undefined ? connect(address) : tls.connect({ ...address, ca, rejectUnauthorized: true, ...identityOf(certifiedHost) });
    socket.setNoDelay();
    socket.on(ca === undefined ? 'connect' : 'secureConnect', () => {
      this.#localPort = socket.localPort;
      socket.write(first);
    });
    socket.on('data', (chunk) => this.#splitters.back.push(chunk, (message) => this.#receive(message)));
    socket.on('end', () => {
      this.#isOpen = false;
      if (this.#pieces.length > 0) this.#takeEnded(Buffer.concat(this.#pieces));
    });
    // The 'close' event, which always follows, reports the error.
    socket.on('error', () => {});
    socket.on('close', () => this.#fail(this.#endedBy()));
    return socket;
  }

  #receive({ bytes, isComplete }: Message): void {
    if (this.#waiting === undefined) return this.#fail('malformed');
    if (isComplete && this.#marksText) return this.#take(decodeMarkedResponse(bytes, this.#wantsRaw));
    if (isComplete) return this.#take(decodeResponse(bytes, this.#acceptsText, this.#wantsRaw));
    this.#pieces.push(bytes);
    this.#piecesBytes += bytes.length;
    if (this.#piecesBytes > MAX_HTTP_MESSAGE_BYTES || !startsAsHttp(this.#pieces[0])) this.#fail('malformed');
  }

  #takeEnded(bytes: Buffer): void {
    const decoded = decodeEndedResponse(bytes, this.#acceptsText, this.#wantsRaw);
    if (decoded !== undefined || !this.#marksText) return this.#take(decoded);
    const partial = decodeEndedResponse(bytes, true)?.response;
    this.#shut();
    this.#reply({ ok: false, error: 'malformed', ...defined({ partial }) });
  }

  #take(decoded: DecodedResponse | undefined): void {
    if (decoded === undefined) return this.#fail('malformed');
    // 1xx: the final response is still to come.
    if (decoded.response.status < 200) return;
    if (!decoded.keepAlive || this.#pieces.length > 0) this.#shut();
    this.#reply({ ok: true, response: decoded.response });
  }

  #endedBy(): ConnectionError {
    if (this.#localPort === undefined) return 'refused';
    return this.#endpoint.refused(this.#localPort) ? 'refused' : 'reset';
  }

  #fail(error: ConnectionError): void {
    this.#shut();
    this.#reply({ ok: false, error });
  }

  #shut(): void {
    this.#isOpen = false;
    this.#socket?.destroy();
  }

  #reply(reply: Reply): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.(reply);
  }
}

function startsAsHttp(bytes: Buffer | undefined): boolean {
  return bytes !== undefined && 'HTTP/1.'.startsWith(bytes.toString('latin1', 0, 7));
}

export function connectionBusy({ method, path }: Parameters<Connection['send']>[0]): FaultlineError {
  return new FaultlineError('connection-busy', `Expected one request at a time, got ${method} ${path} during another one.`);
}

/** The name of a server in TLS cannot be an IP address. */
function identityOf(host: string | undefined): tls.ConnectionOptions {
  if (host === undefined) return {};
  return {
    ...(isIP(host) === 0 && { servername: host }),
    checkServerIdentity: (_, certificate) => tls.checkServerIdentity(host, certificate),
  };
}
