/**
 * UDP between simulated processes. A datagram passes the link between its two nodes, whichever of their ports it is sent to. It may be lost,
 * doubled or overtaken, as the plan and the faults say.
 */
import { EventEmitter } from 'node:events';
import { isIP } from 'node:net';
import type { NodeId } from '../../../core/index.ts';
import { type LinkDecision, UNDESCRIBED } from '../../../network/index.ts';
import { Latencies } from '../peer-network.ts';
import { lookup, outsideAdvice } from './dns.ts';
import { encodeData, wrongType } from './fs-values.ts';
import { LOOPBACK } from './layout.ts';
import type { Network } from './network.ts';
import { nodeError, socketError } from './refusals.ts';
import type { RunningProcess } from './running-process.ts';
import { Handle } from './timers.ts';

const DATAGRAM_BYTES_MAX = 65_507;
/** Linux's default. A socket drops datagrams while this many bytes are unread. */
const BUFFER_BYTES = 212_992;
/** What the kernel needs for a datagram besides its bytes. */
const OVERHEAD_BYTES = 768;
const DIRECT_US = 50;

type Callback = (error?: Error | null, bytes?: number) => void;

interface Receiver {
  readonly node: NodeId;
  receive(bytes: Buffer, fromPort: number): void;
}

const networks = new WeakMap<Network, Datagrams>();

export function createDgram(boot: RunningProcess): object {
  const datagrams = networks.get(boot.network) ?? new Datagrams(boot.network);
  networks.set(boot.network, datagrams);
  class Socket extends UdpSocket {
    constructor(options: unknown, listener?: unknown) {
      super(boot, datagrams, options, listener);
    }
  }
  return { Socket, createSocket: (options: unknown, listener?: unknown) => new Socket(options, listener) };
}

/** The UDP ports of one run, and the datagrams between them. */
class Datagrams {
  readonly bound = new Map<number, Receiver>();
  readonly #network: Network;
  readonly #latencies: Latencies;

  constructor(network: Network) {
    this.#network = network;
    this.#latencies = new Latencies(network.world.seed, network.world.plan.network, network.nodes);
  }

  freePort(): number {
    const port = this.#network.freePort();
    return this.bound.has(port) ? this.freePort() : port;
  }

  /** Calls `refused` if nothing is bound to the port. */
  send(sender: RunningProcess, fromPort: number, port: number, bytes: Buffer, refused: () => void): void {
    const { table, aliases, nodes, world } = this.#network;
    const { loop, journal } = world;
    const alias = aliases.get(port);
    const link = { from: alias?.thread ?? sender.node, to: alias?.node ?? this.bound.get(port)?.node ?? sender.node };
    const who = `${link.from}>${link.to}`;
    const arrive = (): void => {
      const receiver = this.bound.get(alias === undefined ? port : (alias.target() ?? 0));
      journal.record(loop.nowUs, receiver === undefined ? 'drop' : 'deliver', who, port, bytes);
      if (receiver === undefined) refused();
      else receiver.receive(Buffer.from(bytes), fromPort);
    };
    const isLinked = link.from !== link.to && nodes.includes(link.to) && (alias?.thread !== undefined || nodes.includes(link.from));
    if (!isLinked) return void loop.after(sender.aheadUs + DIRECT_US, arrive);
    this.#latencies.draw(who, 'datagram');
    const { latencyUs, lost, doubled, copyLateUs } = this.#latencies;
    const lateUs = sender.aheadUs + latencyUs;
    const released = (decision: LinkDecision): void => {
      if (decision.kind === 'held') return;
      // The checksum of UDP reveals a damaged byte.
      if (decision.kind === 'dropped' || decision.corruptAt !== undefined || lost)
        return journal.record(loop.nowUs, 'drop', who, port, bytes);
      const dueUs = Math.round(decision.dueMs * 1000) + lateUs;
      loop.at(dueUs, arrive);
      if (doubled || decision.copies > 1) loop.at(dueUs + copyLateUs, arrive);
    };
    released(table.decide({ link, type: UNDESCRIBED, fields: {}, bytes: bytes.length }, { released }));
  }
}

class Binding extends Handle {
  override setActive(isActive: boolean): void {
    super.setActive(isActive);
  }
}

interface Endpoint {
  readonly address: string;
  readonly port: number;
}

class UdpSocket extends EventEmitter {
  readonly type: 'udp4' | 'udp6';
  readonly #boot: RunningProcess;
  readonly #datagrams: Datagrams;
  readonly #binding: Binding;
  #state: 'unbound' | 'binding' | 'bound' | 'closed' = 'unbound';
  #local: Endpoint | undefined;
  #remote: Endpoint | undefined;
  #isConnecting = false;
  /** What waits until the socket is bound. */
  #waiting: (() => void)[] = [];
  #unreadBytes = 0;
  #release = (): void => {};

  static {
    const define = (name: string, value: (this: UdpSocket, argument: unknown) => unknown): unknown =>
      Object.defineProperty(UdpSocket.prototype, name, { value, writable: true, configurable: true });
    for (const name of ['setTTL', 'setMulticastTTL', 'setMulticastLoopback']) define(name, (value) => value);
    for (const name of ['setBroadcast', 'setRecvBufferSize', 'setSendBufferSize']) define(name, () => undefined);
    for (const name of ['getRecvBufferSize', 'getSendBufferSize']) define(name, () => BUFFER_BYTES);
    for (const name of ['getSendQueueSize', 'getSendQueueCount']) define(name, () => 0);
    for (const name of ['addMembership', 'dropMembership', 'addSourceSpecificMembership', 'setMulticastInterface'])
      define(name, function () {
        return this.#boot.refuse(`Multicast (${name})`, outsideAdvice);
      });
  }

  constructor(boot: RunningProcess, datagrams: Datagrams, options: unknown, listener: unknown) {
    super();
    const { type, signal } = typeof options === 'string' ? { type: options, signal: undefined } : Object(options);
    if (type !== 'udp4' && type !== 'udp6')
      throw nodeError(TypeError, 'ERR_SOCKET_BAD_TYPE', 'Bad socket type specified. Valid types are: udp4, udp6');
    this.type = type;
    this.#boot = boot;
    this.#datagrams = datagrams;
    this.#binding = new Binding(boot);
    if (typeof listener === 'function') this.on('message', listener as () => void);
    signal?.addEventListener('abort', () => this.#state !== 'closed' && this.close());
  }

  bind(...args: unknown[]): this {
    this.#expectOpen();
    if (this.#state !== 'unbound') throw nodeError(Error, 'ERR_SOCKET_ALREADY_BOUND', 'Socket is already bound');
    if (typeof args.at(-1) === 'function') this.once('listening', args.pop() as () => void);
    const [first, second] = args;
    const { port, address } = typeof first === 'object' && first !== null ? Object(first) : { port: first, address: second };
    this.#state = 'binding';
    this.#resolve(address || (this.type === 'udp4' ? '0.0.0.0' : '::'), (error, found) => {
      if (this.#state !== 'binding') return;
      const asked = { address: found, port: Number(port ?? 0) };
      const failure = error ?? (this.#datagrams.bound.has(asked.port) ? udpError('bind', 'EADDRINUSE', asked) : undefined);
      if (failure === undefined) return this.#bound({ address: found, port: asked.port || this.#datagrams.freePort() });
      this.#state = 'unbound';
      this.#waiting = [];
      this.emit('error', failure);
    });
    return this;
  }

  connect(port: unknown, ...rest: unknown[]): void {
    const remotePort = validateDatagramPort(port);
    if (this.#isConnecting || this.#remote !== undefined) throw nodeError(Error, 'ERR_SOCKET_DGRAM_IS_CONNECTED', 'Already connected');
    if (typeof rest.at(-1) === 'function') this.once('connect', rest.pop() as () => void);
    this.#isConnecting = true;
    this.#whenBound(rest[0], (error, address) => {
      this.#isConnecting = false;
      if (error === null) this.#remote = { address, port: remotePort };
      process.nextTick(() => (error === null ? this.emit('connect') : this.emit('error', error)));
    });
  }

  disconnect(): void {
    this.remoteAddress();
    this.#remote = undefined;
  }

  /** `rest`: offset and length, port and address unless the socket is connected, and a callback. Each is optional. */
  send(message: unknown, ...rest: unknown[]): void {
    while (rest.length > 0 && rest.at(-1) === undefined) rest.pop();
    const done = typeof rest.at(-1) === 'function' ? (rest.pop() as Callback) : undefined;
    const hasRange = typeof rest[1] === 'number' && (this.#remote !== undefined || rest.length > 2);
    const [offset = 0, length] = (hasRange ? rest.splice(0, 2) : []) as number[];
    const whole = Buffer.concat((Array.isArray(message) ? message : [message]).map((part) => encodeData(part, 'utf8', 'buffer')));
    if (offset + (length ?? 0) > whole.length)
      throw nodeError(RangeError, 'ERR_BUFFER_OUT_OF_BOUNDS', '"length" is outside of buffer bounds');
    const bytes = whole.subarray(offset, length === undefined ? undefined : offset + length);
    if (this.#remote !== undefined && rest.length > 0) throw nodeError(Error, 'ERR_SOCKET_DGRAM_IS_CONNECTED', 'Already connected');
    const port = this.#remote?.port ?? validateDatagramPort(rest[0]);
    this.#whenBound(this.#remote?.address ?? rest[1], (error, address) => {
      const failure = error ?? (bytes.length > DATAGRAM_BYTES_MAX ? udpError('send', 'EMSGSIZE', { address, port }) : null);
      if (failure === null) this.#datagrams.send(this.#boot, this.#local?.port ?? 0, port, bytes, () => this.#refused(port));
      if (done !== undefined) process.nextTick(() => (failure === null ? done(null, bytes.length) : done(failure)));
      else if (error !== null) process.nextTick(() => this.emit('error', error));
    });
  }

  close(done?: unknown): this {
    if (typeof done === 'function') this.once('close', done as () => void);
    if (this.#waiting.length > 0) {
      this.#waiting.push(() => process.nextTick(() => this.close()));
      return this;
    }
    this.#expectOpen();
    this.#state = 'closed';
    this.#binding.setActive(false);
    this.#release();
    process.nextTick(() => this.emit('close'));
    return this;
  }

  address(): object {
    this.#expectOpen();
    if (this.#local === undefined) throw socketError('getsockname', 'EBADF');
    return this.#described(this.#local);
  }

  remoteAddress(): object {
    this.#expectOpen();
    if (this.#remote === undefined) throw nodeError(Error, 'ERR_SOCKET_DGRAM_NOT_CONNECTED', 'Not connected');
    return this.#described(this.#remote);
  }

  ref(): this {
    this.#binding.ref();
    return this;
  }

  unref(): this {
    this.#binding.unref();
    return this;
  }

  #bound(local: Endpoint): void {
    const { bound } = this.#datagrams;
    const unbind = (): void => void bound.delete(local.port);
    const keep = this.#boot.onEnd(unbind);
    this.#release = () => {
      keep();
      unbind();
    };
    bound.set(local.port, { node: this.#boot.node, receive: (bytes, fromPort) => this.#receive(bytes, fromPort) });
    this.#local = local;
    this.#state = 'bound';
    this.#binding.setActive(true);
    for (const waiting of this.#waiting.splice(0)) waiting();
    this.emit('listening');
  }

  #receive(bytes: Buffer, fromPort: number): void {
    const size = bytes.length + OVERHEAD_BYTES;
    if (this.#unreadBytes >= BUFFER_BYTES || !this.#hears(fromPort)) return;
    this.#unreadBytes += size;
    this.#boot.ready(() => {
      this.#unreadBytes -= size;
      const from = this.#described({ address: this.type === 'udp4' ? LOOPBACK : '::1', port: fromPort });
      if (this.#state === 'bound') this.emit('message', bytes, { ...from, size: bytes.length });
    });
  }

  /** A connected socket hears only its peer. */
  #hears(port: number): boolean {
    const remote = this.#remote?.port;
    return remote === undefined || port === remote || port === this.#boot.network.aliases.get(remote)?.target();
  }

  /** Only a connected socket learns that nothing is bound to the port. */
  #refused(port: number): void {
    if (this.#remote?.port !== port) return;
    this.#boot.ready(() => this.#state === 'bound' && this.emit('error', socketError('recvmsg', 'ECONNREFUSED')));
  }

  /** Binds the socket if it is not, then looks the host up. */
  #whenBound(host: unknown, then: (error: Error | null, address: string) => void): void {
    if (host !== undefined && host !== null && typeof host !== 'string') throw wrongType('address', 'of type string', host);
    this.#expectOpen();
    const name = host || (this.type === 'udp4' ? LOOPBACK : '::1');
    this.#expectLocal(name);
    if (this.#state === 'unbound') this.bind();
    const go = (): void => this.#resolve(name, (error, address) => this.#state === 'bound' && then(error, address));
    if (this.#state === 'bound') go();
    else this.#waiting.push(go);
  }

  #resolve(name: string, done: (error: Error | null, address: string) => void): void {
    this.#expectLocal(name);
    lookup(this.#boot, name, { family: this.type === 'udp4' ? 4 : 6 }, (error, address) => done(error, String(address)));
  }

  #expectLocal(name: string): void {
    if (isIP(name) !== 0 && !/^(127\.|0\.0\.0\.0$|::1?$|::ffff:127\.)/.test(name)) this.#boot.refuse(`UDP at ${name}`, outsideAdvice);
  }

  #expectOpen(): void {
    this.#boot.assertAlive();
    if (this.#state === 'closed') throw nodeError(Error, 'ERR_SOCKET_DGRAM_NOT_RUNNING', 'Not running');
  }

  #described({ address, port }: Endpoint): object {
    return { address, family: this.type === 'udp4' ? 'IPv4' : 'IPv6', port };
  }
}

function validateDatagramPort(value: unknown): number {
  const port = typeof value === 'string' || typeof value === 'number' ? Number(value) : Number.NaN;
  if (Number.isInteger(port) && port > 0 && port < 65_536) return port;
  throw nodeError(RangeError, 'ERR_SOCKET_BAD_PORT', `Port should be > 0 and < 65536. Received ${String(value)}.`);
}

/** Unlike those of TCP, these messages do not explain their code. */
function udpError(syscall: string, code: 'EADDRINUSE' | 'EMSGSIZE', at: Endpoint): Error {
  return Object.assign(socketError(syscall, code, at), { message: `${syscall} ${code} ${at.address}:${at.port}` });
}
