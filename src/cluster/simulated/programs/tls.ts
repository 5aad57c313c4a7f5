/**
 * TLS between simulated processes. OpenSSL draws its own random numbers, which also decide the lengths of its messages, so it cannot take
 * part. The two sides exchange their names, protocols and certificates in a handshake of one round trip, check them as Node does, and then
 * send plain bytes.
 */
import net from 'node:net';
import tls from 'node:tls';
import { adopt } from './adopt.ts';
import { type Credentials, certificateChain, describeChain, whyUntrusted } from './certificates.ts';
import { completed, nodeError, refused, refusing } from './refusals.ts';
import type { RunningProcess } from './running-process.ts';
import { currentBoot, whoeverRuns } from './scheduler.ts';
import { remembered } from './shared-objects.ts';

type Callback = (error?: Error | null) => void;
type Context = tls.SecureContext & { readonly [credentialsKey]?: Credentials };

interface Options extends Credentials {
  readonly isServer?: boolean;
  readonly server?: tls.Server;
  readonly socket?: net.Socket;
  readonly host?: string;
  readonly servername?: string;
  readonly timeout?: number;
  readonly allowHalfOpen?: boolean;
  readonly requestCert?: boolean;
  readonly rejectUnauthorized?: boolean;
  readonly secureContext?: Context;
  readonly ALPNProtocols?: readonly (string | Uint8Array)[] | Uint8Array;
  readonly SNICallback?: (name: string, found: (error: Error | null, context?: Context) => void) => void;
  readonly checkServerIdentity?: typeof tls.checkServerIdentity;
}

/** A message of the handshake. */
interface Hello {
  readonly servername?: string | undefined;
  readonly protocols?: readonly string[];
  readonly chain?: readonly string[];
  readonly wantsCertificate?: boolean;
  readonly alert?: string;
}

interface Movable {
  _handle: { attach?(socket: unknown): void; reading?: boolean } | null;
}

/** The type and version of a handshake record. The length of its text follows in four bytes. */
const RECORD = Buffer.from([0x16, 0x03, 0x03]);
const HEAD_BYTES = RECORD.length + 4;
const credentialsKey: unique symbol = Symbol('credentials');
const { _normalizeArgs: normalizeArguments } = net as unknown as { _normalizeArgs(args: unknown[]): [Options, (() => void) | null] };
const { createSecureContext } = tls;

class TLSSocket extends net.Socket {
  readonly encrypted = true;
  authorized = false;
  authorizationError: string | null = null;
  alpnProtocol: string | false | null = null;
  servername: string | false | null = null;
  secureConnecting = true;
  readonly #boot = currentBoot() as RunningProcess;
  readonly #options: Options;
  #credentials: Credentials;
  #peerChain: readonly string[] = [];
  #received: Buffer = Buffer.alloc(0);
  #expect: ((hello: Hello) => void) | undefined;
  /** Writes of the program that wait for the handshake. */
  #held: (() => void)[] | undefined = [];

  constructor(plain?: net.Socket, options: Options = {}) {
    super({ allowHalfOpen: plain?.allowHalfOpen ?? options.allowHalfOpen ?? false });
    for (const name of ['pfx', 'pskCallback', 'ALPNCallback'])
      if (Reflect.get(options, name)) this.#boot.refuse(`The option ${name} of TLS`);
    this.#options = options;
    this.#credentials = options.secureContext?.[credentialsKey] ?? options;
    this.#expect = options.isServer === true ? (hello) => this.#greeted(hello) : (hello) => this.#answered(hello);
    this.on('end', () => this.#held !== undefined && this.destroy(disconnected(options.isServer === true)));
    if (plain !== undefined) this.#takeOver(plain);
  }

  /** Begins the handshake of a client. */
  _start(): void {
    if (this.connecting) return void this.once('connect', () => this._start());
    if (!(this as unknown as Movable)._handle?.attach) this.#boot.refuse('TLS on a stream that is no TCP socket');
    this.servername = this.#options.servername || false;
    this.#send({ servername: this.#options.servername, protocols: protocolsOf(this.#options.ALPNProtocols) });
    this.#keepReading();
  }

  getPeerCertificate(isDetailed = false): object {
    return adopt(this.#boot.global, describeChain(this.#peerChain, isDetailed));
  }

  getCertificate(): object {
    return adopt(this.#boot.global, describeChain(certificateChain(this.#credentials), false));
  }

  getProtocol(): string {
    return 'TLSv1.3';
  }

  getCipher(): object {
    return { name: 'TLS_AES_256_GCM_SHA384', standardName: 'TLS_AES_256_GCM_SHA384', version: 'TLSv1.3' };
  }

  getSession(): undefined {}

  isSessionReused(): boolean {
    return false;
  }

  disableRenegotiation(): void {}

  override push(chunk: Buffer | null): boolean {
    if (this.#held === undefined || chunk === null) return super.push(chunk);
    this.#received = Buffer.concat([this.#received, chunk]);
    this.#readHandshake();
    return true;
  }

  override _write(chunk: unknown, encoding: BufferEncoding, done: Callback): void {
    this.#whenSecure(() => super._write(chunk, encoding, done));
  }

  override _writev(chunks: { chunk: unknown; encoding: BufferEncoding }[], done: Callback): void {
    this.#whenSecure(() => super._writev?.(chunks, done));
  }

  override _final(done: Callback): void {
    this.#whenSecure(() => super._final(done));
  }

  #whenSecure(act: () => void): void {
    if (this.#held === undefined || this.destroyed) act();
    else if (!this.connecting && (this as unknown as Movable)._handle?.attach === undefined)
      this.#boot.refuse('TLS on a stream that is no TCP socket');
    else this.#held.push(act);
  }

  /** Moves the connection of a plain socket to this one. */
  #takeOver(plain: net.Socket): void {
    const [from, to] = [plain, this] as unknown as [Movable, Movable];
    if (from._handle?.attach === undefined) {
      // Some libraries make such a socket only to get at the class that Node wraps streams in.
      const wrapper = { constructor: refused(this.#boot, 'TLS on a stream that is no TCP socket', Object) };
      to._handle = { _parentWrap: wrapper, close: (done?: () => void) => done?.(), readStart: () => 0, getAsyncId: () => 0 } as never;
      return;
    }
    const handle = from._handle;
    to._handle = handle;
    from._handle = null;
    handle.attach?.(this);
    Object.assign(this, { connecting: plain.connecting });
    plain.once('close', () => this.destroy());
    this.once('close', () => plain.destroy());
    const early: Buffer | null = plain.readableLength > 0 ? plain.read() : null;
    process.nextTick(() => {
      if (early !== null) this.push(early);
      this.#keepReading();
    });
  }

  #keepReading(): void {
    if (!this.destroyed && !this.connecting) this._read(0);
  }

  #send(hello: Hello): void {
    const text = Buffer.from(JSON.stringify(hello));
    const head = Buffer.concat([RECORD], HEAD_BYTES);
    head.writeUInt32BE(text.length, RECORD.length);
    super._write(Buffer.concat([head, text]), 'buffer' as never, () => {});
  }

  #readHandshake(): void {
    const bytes = this.#received;
    const expect = this.#expect;
    if (expect === undefined || bytes.length === 0) return;
    if (bytes[0] !== RECORD[0])
      return void this.destroy(sslError(this.#options.isServer === true ? 'HTTP_REQUEST' : 'WRONG_VERSION_NUMBER'));
    if (bytes.length < HEAD_BYTES || bytes.length < HEAD_BYTES + bytes.readUInt32BE(RECORD.length)) return;
    const end = HEAD_BYTES + bytes.readUInt32BE(RECORD.length);
    this.#received = bytes.subarray(end);
    this.#expect = undefined;
    const hello: Hello = JSON.parse(bytes.toString('utf8', HEAD_BYTES, end));
    if (hello.alert === undefined) expect(hello);
    else this.destroy(sslError(hello.alert));
  }

  /** A server has the hello of its client. */
  #greeted({ servername, protocols = [] }: Hello): void {
    const { SNICallback, ALPNProtocols, requestCert = false, rejectUnauthorized = true } = this.#options;
    const offered = protocolsOf(ALPNProtocols);
    const chosen = offered.filter((protocol) => protocols.includes(protocol)).slice(0, 1);
    const fail = (alert: string): void => {
      this.#send({ alert });
      this.destroy(sslError(alert));
    };
    this.servername = servername || false;
    this.alpnProtocol = chosen[0] ?? false;
    if (offered.length > 0 && protocols.length > 0 && chosen.length === 0) return fail('TLSV1_ALERT_NO_APPLICATION_PROTOCOL');
    const answer = (error: Error | null, context?: Context): void => {
      if (error) return void this.destroy(error);
      this.#credentials = context?.[credentialsKey] ?? this.#credentials;
      const chain = certificateChain(this.#credentials);
      if (chain.length === 0) return fail('SSLV3_ALERT_HANDSHAKE_FAILURE');
      this.#expect = ({ chain: shown = [] }) => {
        this.#peerChain = shown;
        const problem = requestCert ? whyUntrusted(this.#boot, shown, this.#credentials) : undefined;
        this.authorized = requestCert && problem === undefined;
        this.authorizationError = problem?.code ?? null;
        if (problem !== undefined && rejectUnauthorized)
          this.destroy(shown.length === 0 ? sslError('PEER_DID_NOT_RETURN_A_CERTIFICATE') : undefined);
        else this.#establish();
      };
      this.#send({ chain, protocols: chosen, wantsCertificate: requestCert });
    };
    if (servername && SNICallback !== undefined) SNICallback.call(this, servername, answer);
    else answer(null);
  }

  /** A client has the answer of its server. */
  #answered({ chain = [], protocols = [], wantsCertificate }: Hello): void {
    const { servername, host, rejectUnauthorized, checkServerIdentity = tls.checkServerIdentity } = this.#options;
    this.#peerChain = chain;
    this.alpnProtocol = protocols[0] ?? false;
    const problem =
      whyUntrusted(this.#boot, chain, this.#credentials) ??
      checkServerIdentity(servername || host || 'localhost', this.getPeerCertificate(true) as tls.PeerCertificate);
    this.authorized = problem === undefined;
    this.authorizationError = problem === undefined ? null : (Reflect.get(problem, 'code') ?? problem.message);
    const rejects = rejectUnauthorized ?? Reflect.get(this.#boot.process, 'env').NODE_TLS_REJECT_UNAUTHORIZED !== '0';
    if (problem !== undefined && rejects !== false) return void this.destroy(problem);
    this.#send({ chain: wantsCertificate === true ? certificateChain(this.#credentials) : [] });
    this.#establish();
  }

  #establish(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    this.secureConnecting = false;
    this.emit('secure');
    if (this.#options.isServer !== true) this.emit('secureConnect');
    for (const act of held) act();
    if (this.#received.length > 0 && !this.destroyed) super.push(this.#received);
  }
}

completed(whoeverRuns, 'TLSSocket', tls.TLSSocket.prototype, TLSSocket.prototype);
remembered(TLSSocket);

/** `tls.connect` in a simulated process. */
export function connectSecurely(_boot: RunningProcess, _self: unknown, ...args: unknown[]): net.Socket {
  const [first, connected] = normalizeArguments(args);
  const options: Options = { ...first, ...[args[1], args[2]].find((each) => typeof each === 'object' && each !== null) };
  // Node's own errors for a key or a certificate that is wrong.
  if (options.key !== undefined && options.secureContext === undefined) createSecureContext(options as tls.SecureContextOptions);
  const socket = new TLSSocket(options.socket, options);
  if (connected !== null) socket.once('secureConnect', connected);
  if (options.socket === undefined) {
    if (options.timeout) socket.setTimeout(options.timeout);
    socket.connect(options as net.TcpSocketConnectOpts);
  }
  socket._start();
  return socket;
}

/** Makes a server of Node's `tls` or `https` begin the simulated handshake on its connections. */
export function secureConnections(boot: RunningProcess, server: net.Server): void {
  const real = server.listeners('connection').find(({ name }) => name === 'tlsConnectionListener');
  if (!(server instanceof tls.Server) || real === undefined) return;
  const hidden = (name: string) => Reflect.get(server, Object.getOwnPropertySymbols(server).find((key) => key.description === name) ?? '');
  if (hidden('pskcallback') || Reflect.get(server, '_contexts').length > 0) boot.refuse('addContext or pskCallback of a TLS server');
  server.off('connection', real as () => void).prependListener('connection', (plain: net.Socket) => {
    const { cert, ca, pfx, requestCert, rejectUnauthorized, ALPNProtocols, ALPNCallback } = Object(server);
    const given = { cert, ca, pfx, requestCert, rejectUnauthorized, ALPNProtocols, ALPNCallback, SNICallback: hidden('snicallback') };
    const socket = Object.assign(new TLSSocket(plain, { ...given, isServer: true }), { server });
    const failed = (error: Error): boolean => server.emit('tlsClientError', error, socket);
    socket.on('error', failed).once('secure', () => server.emit('secureConnection', socket.off('error', failed)));
  });
}

export function createTls(boot: RunningProcess): object {
  const kept = ['Server', 'createServer', 'checkServerIdentity', 'getCiphers', 'convertALPNProtocols', 'SecureContext'];
  return refusing(boot, 'tls', tls, {
    ...Object.fromEntries(kept.map((key) => [key, remembered(Reflect.get(tls, key))])),
    TLSSocket,
    connect: (...args: unknown[]) => connectSecurely(boot, undefined, ...args),
    createSecureContext(options: tls.SecureContextOptions = {}) {
      if (options.pfx !== undefined) boot.refuse('The option pfx of TLS');
      return Object.assign(createSecureContext(options), { [credentialsKey]: { ...options } });
    },
  });
}

function protocolsOf(given: Options['ALPNProtocols']): string[] {
  if (given === undefined || given === null) return [];
  if (!ArrayBuffer.isView(given)) return given.map((each) => Buffer.from(each).toString());
  const [length] = given;
  return length === undefined ? [] : [Buffer.from(given.subarray(1, 1 + length)).toString(), ...protocolsOf(given.subarray(1 + length))];
}

function sslError(reason: string): Error {
  return nodeError(Error, `ERR_SSL_${reason}`, `SSL routines: ${reason.toLowerCase().replaceAll('_', ' ')}`);
}

function disconnected(isServer: boolean): Error {
  return nodeError(
    Error,
    'ECONNRESET',
    isServer ? 'socket hang up' : 'Client network socket disconnected before secure TLS connection was established',
  );
}
