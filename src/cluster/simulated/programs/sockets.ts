/**
 * Connects Node's own `net.Socket` and `net.Server` to the simulated network: their handles, which are libuv's in a real process, are
 * replaced. Everything above them is real, like the streams, `node:http` with its parser, and its agents.
 */
import net from 'node:net';
import { lookup, outsideAdvice } from './dns.ts';
import { LOOPBACK } from './layout.ts';
import type { StreamEnd } from './network.ts';
import { nodeError, socketError } from './refusals.ts';
import type { RunningProcess } from './running-process.ts';
import { Handle, type Timeout } from './timers.ts';

type Callback = (error?: Error | null) => void;

/** The internals of `net.Socket` that are the same in all supported versions of Node. */
type Socket = Omit<net.Socket, 'connecting' | 'timeout'> & {
  _handle: SocketHandle | null;
  _peername: unknown;
  _sockname: unknown;
  _pendingData: unknown;
  _pendingEncoding: string;
  connecting: boolean;
  timeout: number | undefined;
  /** The native HTTP parser, while `node:http` uses the socket. */
  parser?: { close(): void; remove?(): void } | null;
  _undestroy(): void;
  _unrefTimer(): void;
  _onTimeout(): void;
  _writeGeneric(isVector: boolean, data: unknown, encoding: BufferEncoding, done: Callback): void;
  write: unknown;
};

type Server = net.Server & {
  _handle: object | null;
  _connections: number;
  _unref?: boolean;
  allowHalfOpen: boolean;
  pauseOnConnect: boolean;
  highWaterMark?: number;
};

interface Target {
  readonly port?: number | string;
  readonly host?: string;
  readonly path?: string;
  readonly family?: number;
  readonly lookup?: (host: string, options: object, done: (error: Error | null, address?: unknown) => void) => void;
  readonly signal?: AbortSignal;
  readonly fd?: number;
}

const { _normalizeArgs: normalizeArguments } = net as unknown as { _normalizeArgs(args: unknown[]): [Target, (() => void) | null] };
const idleTimer = Symbol('idle timer');

/** The methods of `net.Socket` in a simulated process. */
export const socketMethods: Readonly<Record<string, (boot: RunningProcess, socket: Socket, ...args: never[]) => unknown>> = {
  connect,
  setTimeout(boot, socket, delayMs: number, callback?: () => void) {
    if (socket.destroyed) return socket;
    if (typeof delayMs !== 'number') throw nodeError(TypeError, 'ERR_INVALID_ARG_TYPE', 'The "msecs" argument must be of type number.');
    socket.timeout = delayMs;
    idleTimerOf(socket)?.close();
    const timer = delayMs === 0 ? undefined : boot.timers.functions.setTimeout(() => socket._onTimeout(), delayMs).unref();
    Reflect.set(socket, idleTimer, timer);
    if (callback !== undefined) socket[delayMs === 0 ? 'removeListener' : 'once']('timeout', callback);
    return socket;
  },
  _unrefTimer: (_boot, socket) => void idleTimerOf(socket)?.refresh(),
  _writeGeneric(_boot, socket, isVector: boolean, data: unknown, encoding: BufferEncoding, done: Callback) {
    if (socket.connecting) return writeOnceConnected(socket, isVector, data, encoding, done);
    socket._pendingData = null;
    socket._pendingEncoding = '';
    if (socket._handle === null) return done(nodeError(Error, 'ERR_SOCKET_CLOSED', 'Socket is closed'));
    socket._unrefTimer();
    const parts = (isVector ? data : [{ chunk: data, encoding }]) as { chunk: string | Buffer; encoding: BufferEncoding }[];
    socket._handle.write(
      Buffer.concat(parts.map((part) => (typeof part.chunk === 'string' ? Buffer.from(part.chunk, part.encoding) : part.chunk))),
      done,
    );
  },
  resetAndDestroy(_boot, socket) {
    if (socket._handle === null) return socket.destroy(nodeError(Error, 'ERR_SOCKET_CLOSED', 'Socket is closed'));
    socket._handle.closesBy = 'reset';
    return socket.connecting ? socket.once('connect', () => socket.destroy()) : socket.destroy();
  },
};

function idleTimerOf(socket: Socket): Timeout | undefined {
  return Reflect.get(socket, idleTimer);
}

function writeOnceConnected(socket: Socket, isVector: boolean, data: unknown, encoding: BufferEncoding, done: Callback): void {
  socket._pendingData = data;
  socket._pendingEncoding = encoding;
  const closed = (): void =>
    done(nodeError(Error, 'ERR_SOCKET_CLOSED_BEFORE_CONNECTION', 'Socket closed before the connection was established'));
  socket.once('connect', () => {
    socket.off('close', closed);
    socket._writeGeneric(isVector, data, encoding, done);
  });
  socket.once('close', closed);
}

function connect(boot: RunningProcess, socket: Socket, ...args: unknown[]): Socket {
  boot.assertAlive();
  const [target, connected] = Array.isArray(args[0]) ? (args[0] as ReturnType<typeof normalizeArguments>) : normalizeArguments(args);
  if (target.path) boot.refuse('A Unix domain socket');
  if ('onread' in target) boot.refuse('The option onread of net.connect');
  if (target.port === undefined)
    throw nodeError(TypeError, 'ERR_MISSING_ARGS', 'The "options" or "port" or "path" argument must be specified');
  const port = validatePort(target.port);
  const host = target.host || 'localhost';
  if (connected !== null) socket.once('connect', connected);
  // After the end of its last connection, a socket has a `write` of its own that fails.
  if (Object.hasOwn(socket, 'write')) socket.write = net.Socket.prototype.write;
  if (socket.destroyed) Object.assign(socket, { _handle: null, _peername: null, _sockname: null });
  socket._undestroy();
  const handle = socket._handle ?? new SocketHandle(boot);
  socket._handle = handle;
  handle.attach(socket);
  socket.connecting = true;
  socket._unrefTimer();
  const found = (error: Error | null, answer?: unknown): void => {
    // TLS may have taken the connection over.
    const owner = handle.socket;
    if (owner?.connecting !== true || owner._handle !== handle) return;
    const address = String(Array.isArray(answer) ? answer[0]?.address : answer);
    if (net.isIP(host) === 0) socket.emit('lookup', error, error === null ? address : undefined, net.isIP(address), host);
    if (error !== null) return void owner.destroy(error);
    if (!isLocal(address)) boot.refuse(`A connection to ${address}`, outsideAdvice);
    handle.dial(address, port);
  };
  if (net.isIP(host) !== 0 && !isLocal(host)) boot.refuse(`A connection to ${host}`, outsideAdvice);
  if (target.lookup !== undefined && net.isIP(host) === 0) target.lookup(host, {}, found);
  else lookup(boot, host, target, found);
  return socket;
}

function noteIfForeign({ network, title, main }: RunningProcess, port: number): void {
  if (!network.isForeign(port)) return;
  main.lacked.addPort(port, title, () => network.isForeign(port));
  if (!network.dialledInVain.has(port)) network.dialledInVain.set(port, title);
}

export function isLocal(address: string): boolean {
  return /^(::ffff:)?127\./.test(address) || ['0.0.0.0', '::', '::1'].includes(address);
}

function validatePort(port: unknown): number {
  const number = typeof port === 'string' && port.trim() !== '' ? Number(port) : port;
  if (typeof number === 'number' && Number.isInteger(number) && number >= 0 && number < 65_536) return number;
  throw nodeError(RangeError, 'ERR_SOCKET_BAD_PORT', `Port should be >= 0 and < 65536. Received ${String(port)}.`);
}

class SocketHandle extends Handle {
  /** `net.Socket` sets this. */
  reading = false;
  bytesRead = 0;
  bytesWritten = 0;
  closesBy: 'reset' | undefined;
  readonly #boot: RunningProcess;
  #socket: Socket | undefined;
  #end: StreamEnd | undefined;
  #address = LOOPBACK;
  #giveUp: (() => void) | undefined;
  #forget: (() => void) | undefined;
  /** The part of a write that did not fit in the window. */
  #unwritten: { bytes: Buffer; readonly done: Callback } | undefined;
  #isPolled = false;
  #hasReadEnd = false;
  #isClosed = false;
  #run: () => void = () => {};

  constructor(boot: RunningProcess, end?: StreamEnd, address?: string) {
    super(boot);
    this.#boot = boot;
    this.#address = address ?? LOOPBACK;
    if (end !== undefined) this.#use(end);
  }

  get socket(): Socket | undefined {
    return this.#socket;
  }

  get writeQueueSize(): number {
    return this.#unwritten?.bytes.length ?? 0;
  }

  /** The order in which the connections of a server were made. */
  get remotePort(): number {
    return this.#end?.options.remotePort ?? 0;
  }

  attach(socket: Socket): void {
    this.#socket = socket;
    this.#run = this.#boot.bind(() => this.#poll());
    this.#forget ??= this.#boot.onEnd(() => {
      this.#disconnect();
      // A parser is never collected unless it is closed, and it holds the whole process.
      const owner = this.#socket as Socket;
      owner.parser?.remove?.();
      owner.parser?.close();
      owner.parser = null;
    });
  }

  dial(address: string, port: number): void {
    const boot = this.#boot;
    this.#address = address;
    this.setActive(true);
    const answered = boot.bind(() => {
      const socket = this.#socket;
      this.#giveUp = undefined;
      if (socket === undefined || this.#isClosed) return;
      socket.connecting = false;
      if (this.#end === undefined) noteIfForeign(boot, port);
      if (this.#end === undefined) return void socket.destroy(socketError('connect', 'ECONNREFUSED', { address, port }));
      socket._unrefTimer();
      socket.emit('connect');
      socket.emit('ready');
      if (!socket.isPaused()) socket.read(0);
      this.#update();
    });
    this.#giveUp = boot.network.dial(boot, port, (end) => {
      if (end !== undefined) this.#use(end);
      boot.ready(answered);
    });
  }

  readStart(): number {
    this.#update();
    return 0;
  }

  readStop(): number {
    this.#update();
    return 0;
  }

  write(bytes: Buffer, done: Callback): void {
    if (!this.#boot.alive) return;
    this.bytesWritten += bytes.length;
    this.#unwritten = { bytes, done };
    this.#flush();
    this.#update();
  }

  shutdown(request: { callback(): void }): number {
    if (!this.#boot.alive) return 0;
    if (this.#end?.error === undefined) this.#end?.shutdown(this.#boot.aheadUs);
    this.#boot.complete(0, () => request.callback());
    return 0;
  }

  close(done?: () => void): void {
    this.#disconnect();
    if (this.#socket !== undefined) idleTimerOf(this.#socket)?.close();
    const unwritten = this.#unwritten;
    this.#unwritten = undefined;
    this.#boot.queue(
      'close',
      this.#boot.bind(() => {
        // Node reports no error for a write that is cancelled with its socket.
        unwritten?.done(null);
        done?.();
        this.#forget?.();
      }),
    );
  }

  getsockname(out: object): number {
    return this.#describe(out, this.#end?.options.localPort);
  }

  getpeername(out: object): number {
    return this.#describe(out, this.#end?.options.remotePort);
  }

  getAsyncId(): number {
    return 0;
  }

  setNoDelay(): number {
    return 0;
  }

  setKeepAlive(): number {
    return 0;
  }

  #describe(out: object, port: number | undefined): number {
    if (port !== undefined) Object.assign(out, { address: this.#address, family: `IPv${net.isIP(this.#address)}`, port });
    return 0;
  }

  #use(end: StreamEnd): void {
    this.#end = end;
    end.changed = () => this.#update();
  }

  #disconnect(): void {
    this.#isClosed = true;
    this.#giveUp?.();
    this.#end?.close(this.#boot.aheadUs, this.closesBy);
    this.setActive(false);
  }

  #canRead(): boolean {
    const end = this.#end;
    return end !== undefined && this.reading && !this.#hasReadEnd && (end.hasData || end.hasEnded || end.error !== undefined);
  }

  /** Asks for a callback if there is something to do. */
  #update(): void {
    if (this.#isClosed) return;
    this.setActive(this.#giveUp !== undefined || this.#unwritten !== undefined || (this.reading && !this.#hasReadEnd));
    if (this.#isPolled || !(this.#canRead() || (this.#unwritten !== undefined && this.#end?.isWritable === true))) return;
    this.#isPolled = true;
    this.#boot.ready(() => this.#run());
  }

  #poll(): void {
    this.#isPolled = false;
    const socket = this.#socket;
    const end = this.#end;
    if (socket === undefined || end === undefined || this.#isClosed) return;
    this.#flush();
    if (this.#isClosed || !this.#canRead()) return this.#update();
    socket._unrefTimer();
    if (end.hasData) {
      const bytes = end.read();
      this.bytesRead += bytes.length;
      // The next poll is asked for first, because a listener may throw.
      this.#update();
      if (!socket.push(bytes)) this.reading = false;
      return;
    }
    this.#hasReadEnd = true;
    this.#update();
    if (end.error === 'ECONNRESET') return void socket.destroy(socketError('read', end.error));
    socket.push(null);
    socket.read(0);
  }

  #flush(): void {
    const unwritten = this.#unwritten;
    const end = this.#end;
    if (unwritten === undefined || end === undefined) return;
    if (end.error === undefined) unwritten.bytes = unwritten.bytes.subarray(end.write(unwritten.bytes, this.#boot.aheadUs));
    if (end.error === undefined && unwritten.bytes.length > 0) return;
    this.#unwritten = undefined;
    unwritten.done(unwritten.bytes.length === 0 || end.error === undefined ? null : socketError('write', end.error));
  }
}

/** `net.Server.prototype.listen` in a simulated process. */
export function listen(boot: RunningProcess, server: Server, ...args: unknown[]): Server {
  boot.assertAlive();
  const [target, listening] = normalizeArguments(args);
  if (server._handle) throw nodeError(Error, 'ERR_SERVER_ALREADY_LISTEN', 'Listen method has been called more than once without closing.');
  if (target.path || target.fd !== undefined) boot.refuse('Listening on a Unix domain socket or a file descriptor');
  const asked = validatePort(target.port ?? 0);
  if (listening !== null) server.once('listening', listening);
  target.signal?.addEventListener('abort', () => server.close(), { once: true });
  const bind = (error: Error | null, found?: unknown): void => {
    const { network } = boot;
    const at = { address: String(found), port: asked || network.freePort() };
    const isTaken = network.listeners.has(at.port) || network.aliases.has(at.port);
    const failure =
      error ?? (isLocal(at.address) ? isTaken && socketError('listen', 'EADDRINUSE', at) : socketError('listen', 'EADDRNOTAVAIL', at));
    if (failure) return process.nextTick(() => server.emit('error', failure));
    const handle = new ServerHandle(boot, server, at);
    server._handle = server._unref === true ? handle.unref() : handle;
    process.nextTick(() => announce(server));
  };
  if (target.host) lookup(boot, target.host, {}, bind);
  else bind(null, '::');
  return server;
}

function announce(server: Server): void {
  if (!server._handle) return;
  try {
    server.emit('listening');
  } finally {
    const hidden = (name: string) =>
      Reflect.get(server, Object.getOwnPropertySymbols(server).find((key) => key.description === name) ?? '');
    // An HTTP server has now started a real timer, and a native list that is ordered by memory addresses.
    clearInterval(hidden('http.server.connectionsCheckingInterval'));
    const connections = hidden('http.server.connections');
    for (const name of connections === undefined ? [] : ['all', 'idle']) {
      const list = Object.getPrototypeOf(connections)[name];
      const rank = ({ socket }: { socket?: Socket }): number => socket?._handle?.remotePort ?? 0;
      connections[name] = () => list.call(connections).sort((a: object, b: object) => rank(a) - rank(b));
    }
  }
}

class ServerHandle extends Handle {
  readonly #boot: RunningProcess;
  readonly #server: Server;
  readonly #at: { readonly address: string; readonly port: number };
  /** Connections that the kernel has accepted, and the program has not. */
  readonly #backlog = new Set<StreamEnd>();
  readonly #forget: () => void;

  constructor(boot: RunningProcess, server: Server, at: { readonly address: string; readonly port: number }) {
    super(boot);
    this.#boot = boot;
    this.#server = server;
    this.#at = at;
    this.#forget = boot.onEnd(() => this.close());
    this.setActive(true);
    boot.network.listen(at.port, {
      node: boot.node,
      accept: (end) => {
        this.#backlog.add(end);
        boot.ready(() => this.#accept(end));
      },
    });
  }

  getsockname(out: object): number {
    Object.assign(out, { address: this.#at.address, family: `IPv${net.isIP(this.#at.address)}`, port: this.#at.port });
    return 0;
  }

  close(): void {
    this.#forget();
    this.setActive(false);
    this.#boot.network.listeners.delete(this.#at.port);
    for (const end of this.#backlog) end.close(0, 'reset');
    this.#backlog.clear();
  }

  #accept(end: StreamEnd): void {
    if (!this.#backlog.delete(end)) return;
    const server = this.#server;
    if (server._connections >= server.maxConnections) {
      end.close(0);
      return void server.emit('drop');
    }
    const handle = new SocketHandle(this.#boot, end, this.#at.address === '::' ? `::ffff:${LOOPBACK}` : LOOPBACK);
    const { allowHalfOpen, pauseOnConnect: pauseOnCreate, highWaterMark } = server;
    const options = { handle, allowHalfOpen, pauseOnCreate, readableHighWaterMark: highWaterMark, writableHighWaterMark: highWaterMark };
    const socket = Object.assign(new net.Socket(options), { server, _server: server });
    handle.attach(socket as unknown as Socket);
    server._connections += 1;
    server.emit('connection', socket);
  }
}
