import { connect, createServer, type Server, type Socket } from 'node:net';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { type Address, isJsonObject, type JsonObject, parseJson } from '../../core/index.ts';
import { encodeFrame, FrameDecoder, MAX_FRAME_BYTES } from '../frames.ts';
import { listenOnce } from './node-options.ts';
import { type NodeTls, watchHandshakes } from './security.ts';

interface TransportOptions {
  readonly node: string;
  /** Nodes of different systems refuse each other's connections, even if their names match. */
  readonly system: string;
  /** Address of each peer, or of the proxy for the link to it. */
  readonly peers: Readonly<Record<string, Address>>;
  /** With TLS, a peer must have a certificate. It proves that the peer is a member, not which one. */
  readonly tls?: NodeTls | undefined;
  received(from: string, payload: Uint8Array): void;
}

export interface Transport {
  listen(host: string, port: number, done: (error: Error | undefined, port: number) => void): void;
  /** Connects to the peers, and reconnects whenever a connection is lost. */
  dial(): void;
  /** Sends a message. It is dropped and counted if there is no connection or the send buffer is full. */
  send(to: string, payload: Uint8Array): void;
  statistics(): JsonObject;
  close(): void;
}

/** Messages between peers over TCP. Each node connects to every other node, and sends messages only on the connections that it opened. */
export function createTransport({ node, system, peers, tls, received }: TransportOptions): Transport {
  const listener = new PeerListener({
    accepts: (hello) => hello.system === system && Object.hasOwn(peers, hello.node),
    tls,
    received,
  });
  const diallers = new Map<string, PeerDialler>();
  const hello = encodeHello({ node, system });
  return {
    listen: (host, port, done) => listener.listen(host, port, done),
    dial() {
      for (const [peer, address] of Object.entries(peers)) diallers.set(peer, new PeerDialler(peer, address, hello, tls));
    },
    send: (to, payload) => diallers.get(to)?.send(payload),
    statistics: () => ({
      in: { ...listener.statistics },
      out: Object.fromEntries([...diallers].map(([peer, dialler]) => [peer, { ...dialler.statistics }])),
    }),
    close() {
      for (const dialler of diallers.values()) dialler.close();
      listener.close();
    },
  };
}

/** Maximum unsent bytes for one peer. Further messages are dropped. */
const MAX_SEND_BUFFER_BYTES: number = 16 * 1024 * 1024;
/** Delay before a lost connection is opened again. It doubles with each consecutive failure, up to `MAX_RETRY_MS`. */
const FIRST_RETRY_MS = 20;
const MAX_RETRY_MS = 250;
/** A connection that lasted this long does not count as a failure: the next delay is `FIRST_RETRY_MS` again. */
const STEADY_MS = 1000;

interface DiallerStatistics {
  readonly connected: boolean;
  readonly dials: number;
  /** Dials without a connection. */
  readonly failures: number;
  readonly messagesOut: number;
  readonly bytesOut: number;
  /** There was no connection. */
  readonly droppedUnconnected: number;
  /** The send buffer was full. */
  readonly droppedFull: number;
  /** The message was empty, or too large for a frame. */
  readonly droppedOversized: number;
}

/** The connection that carries this node's messages to one peer. Anything received on it is discarded. */
class PeerDialler {
  readonly #peer: string;
  readonly #address: Address;
  readonly #tls: NodeTls | undefined;
  readonly #hello: Uint8Array;
  #socket: Socket | undefined;
  #retry: NodeJS.Timeout | undefined;
  #retryMs = FIRST_RETRY_MS;
  #connected = false;
  #closed = false;
  /** The last reason to refuse the peer, which is printed once. */
  #refusal: string | undefined;
  readonly #counts = { dials: 0, failures: 0, messagesOut: 0, bytesOut: 0, droppedUnconnected: 0, droppedFull: 0, droppedOversized: 0 };

  /** `hello` is the payload of each connection's first frame. */
  constructor(peer: string, address: Address, hello: Uint8Array, tls: NodeTls | undefined) {
    this.#peer = peer;
    this.#address = address;
    this.#tls = tls;
    this.#hello = encodeFrame(hello);
    this.#dial();
  }

  get statistics(): DiallerStatistics {
    return { connected: this.#connected, ...this.#counts };
  }

  send(payload: Uint8Array): void {
    const socket = this.#socket;
    if (payload.length === 0 || payload.length > MAX_FRAME_BYTES) this.#counts.droppedOversized += 1;
    else if (socket === undefined || !this.#connected) this.#counts.droppedUnconnected += 1;
    else if (socket.writableLength + payload.length > MAX_SEND_BUFFER_BYTES) this.#counts.droppedFull += 1;
    else {
      const frame = encodeFrame(payload);
      this.#counts.messagesOut += 1;
      this.#counts.bytesOut += frame.length;
      this.#gather(socket);
      socket.write(frame);
    }
  }

  /** Combines all messages to this peer from one turn of the event loop into one write: a leader often sends several at once. */
  #gather(socket: Socket): void {
    if (socket.writableCorked > 0) return;
    socket.cork();
    process.nextTick(() => socket.uncork());
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#retry);
    this.#socket?.destroy();
  }

  #dial(): void {
    this.#counts.dials += 1;
    const tls = this.#tls;
    const socket = tls === undefined ? connect(this.#address) : connectTls({ ...this.#address, ...tls, rejectUnauthorized: true });
    socket.setNoDelay();
    const handshakeTimeout = tls === undefined ? undefined : setTimeout(() => socket.destroy(), tls.handshakeTimeout);
    let connectedAt: number | undefined;
    this.#socket = socket;
    socket.on(tls === undefined ? 'connect' : 'secureConnect', () => {
      clearTimeout(handshakeTimeout);
      connectedAt = performance.now();
      this.#connected = true;
      socket.write(this.#hello);
    });
    // The peer sends nothing on this connection, but only reading reveals that the connection has ended.
    socket.resume();
    // `close` follows, and the connection is opened again.
    socket.on('error', (error) => this.#explain(error));
    socket.on('close', () => {
      clearTimeout(handshakeTimeout);
      this.#connected = false;
      this.#socket = undefined;
      if (this.#closed) return;
      if (connectedAt === undefined) this.#counts.failures += 1;
      if (connectedAt !== undefined && performance.now() - connectedAt >= STEADY_MS) this.#retryMs = FIRST_RETRY_MS;
      this.#retry = setTimeout(() => this.#dial(), this.#retryMs);
      this.#retryMs = Math.min(this.#retryMs * 2, MAX_RETRY_MS);
    });
  }

  /** A peer that is down is normal. A peer with a wrong certificate stays away until somebody reads why. */
  #explain({ code = '', message }: NodeJS.ErrnoException): void {
    if (this.#tls === undefined || /^E[A-Z]+$/.test(code) || code === this.#refusal) return;
    this.#refusal = code;
    process.stderr.write(`the TLS connection to ${this.#peer} was refused: ${message} (shown once)\n`);
  }
}

/** Maximum number of connections from peers. Further ones are closed immediately. */
export const MAX_PEER_CONNECTIONS = 512;
/** A connection that does not identify its node within this time is closed. */
const HELLO_TIMEOUT_MS = 10_000;

interface ListenerStatistics {
  readonly connections: number;
  readonly messagesIn: number;
  readonly bytesIn: number;
  /** Frames with a wrong CRC, left out. */
  readonly damagedFrames: number;
  /** Connections closed because of invalid data, or because they did not come from a peer. */
  readonly junkConnections: number;
  /** Only with TLS. */
  readonly failedHandshakes?: number;
}

interface PeerListenerOptions {
  readonly tls: NodeTls | undefined;
  /** Whether to accept messages from this peer. */
  accepts(hello: PeerHello): boolean;
  received(from: string, payload: Uint8Array): void;
}

/** Receives messages from peers. Invalid data at worst closes the connection. */
class PeerListener {
  readonly #options: PeerListenerOptions;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #handshakes: { readonly failedHandshakes?: number } = {};
  readonly #counts = { messagesIn: 0, bytesIn: 0, damagedFrames: 0, junkConnections: 0 };

  constructor(options: PeerListenerOptions) {
    this.#options = options;
    const { tls } = options;
    const accept = (socket: Socket): void => this.#accept(socket);
    if (tls === undefined) this.#server = createServer({ noDelay: true }, accept);
    else {
      const server = createTlsServer({ ...tls, noDelay: true, requestCert: true, rejectUnauthorized: true }, accept);
      this.#handshakes = watchHandshakes(server, 'a node');
      this.#server = server;
    }
    this.#server.maxConnections = MAX_PEER_CONNECTIONS;
  }

  get statistics(): ListenerStatistics {
    return { connections: this.#sockets.size, ...this.#counts, ...this.#handshakes };
  }

  listen(host: string, port: number, done: (error: Error | undefined, port: number) => void): void {
    listenOnce(this.#server, host, port, done);
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #accept(socket: Socket): void {
    const decoder = new FrameDecoder();
    let peer: string | undefined;
    this.#sockets.add(socket);
    const timeout = setTimeout(() => this.#junk(socket), HELLO_TIMEOUT_MS);
    socket.on('error', () => {});
    socket.on('close', () => {
      clearTimeout(timeout);
      this.#sockets.delete(socket);
    });
    socket.on('data', (chunk) => {
      const damagedBefore = decoder.damagedCount;
      this.#counts.bytesIn += chunk.length;
      for (const payload of decoder.feed(chunk)) {
        if (socket.destroyed) return;
        if (peer !== undefined) {
          this.#counts.messagesIn += 1;
          this.#options.received(peer, payload);
          continue;
        }
        const hello = decodeHello(payload);
        if (hello === undefined || !this.#options.accepts(hello)) return this.#junk(socket);
        peer = hello.node;
        clearTimeout(timeout);
      }
      this.#counts.damagedFrames += decoder.damagedCount - damagedBefore;
      if (decoder.broken !== undefined) this.#junk(socket);
    });
  }

  #junk(socket: Socket): void {
    this.#counts.junkConnections += 1;
    socket.destroy();
  }
}

/** The first frame of a connection: name and system of the node that opened it. All later frames are messages of the protocol. */
interface PeerHello {
  readonly node: string;
  readonly system: string;
}

export function encodeHello({ node, system }: PeerHello): Uint8Array {
  return Buffer.from(JSON.stringify({ hello: node, system }));
}

/** Returns undefined if the payload is not a valid hello. */
function decodeHello(payload: Uint8Array): PeerHello | undefined {
  if (payload.length > MAX_HELLO_BYTES) return undefined;
  const raw = parseJson(Buffer.from(payload).toString());
  const { hello, system } = isJsonObject(raw) ? raw : {};
  return typeof hello === 'string' && typeof system === 'string' ? { node: hello, system } : undefined;
}

const MAX_HELLO_BYTES = 1024;
