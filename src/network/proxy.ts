import { connect, type Socket } from 'node:net';
import type { Address, Done, Endpoint, Frame, Link, Ms } from '../core/index.ts';
import type { ResetEffect } from './conversations.ts';
import type { Framing } from './framings.ts';
import { type Listener, openListener } from './listener.ts';
import { ProxiedConnection, type ProxiedConnectionOptions } from './proxied-connection.ts';

/**
 * Maximum of refused callers that are remembered. A forgotten one is reported as a broken connection, which is always a safe assumption.
 */
const MAX_REMEMBERED_REFUSALS = 1024;

export interface ProxyOptions
  extends Omit<ProxiedConnectionOptions, 'describe' | 'replay' | 'paused' | 'refused' | 'closed' | 'asked' | 'greeted'> {
  /** Describes a payload; called only when a rule or watcher needs it. Absent: only the framing describes messages. */
  readonly describe?: (payload: Uint8Array) => Pick<Frame, 'type' | 'fields'> | undefined;
  /** A reserved port to listen on. Default: one that the kernel chooses. */
  readonly port?: number | undefined;
  /** Called when the listener fails after it has opened. */
  readonly onError: (error: Error) => void;
}

/** A stable address at which one dialler reaches one target, under the rules of their two links. */
export interface FaultProxy {
  readonly dialler: Endpoint;
  readonly target: Endpoint;
  readonly address: Address;
  /** Only for a proxy with a reserved port. */
  readonly setRefusing: Listener['setRefusing'];
  /** Serves a connection that arrived at another listener. */
  take(caller: Socket): void;
  /** Whether the last connection from this local port was refused and certainly no byte of it was forwarded. True once for each refusal. */
  refused(callerPort: number): boolean;
  readonly statistics: ProxyStatistics;
  /** Whether the dialler has dialled or sent bytes since this time, or still waits for the target, which may have refused its last dial. */
  hasAskedSince(sinceMs: Ms): boolean;
  /** One of the two endpoints has lost power: data that it sent and that has not arrived never arrives. */
  losePower(endpoint: Endpoint): void;
  /** Ends all connections; `done` is called when every socket is closed. */
  close(done: Done): void;
}

interface ProxyStatistics {
  readonly openConnections: number;
  readonly acceptedConnections: number;
  readonly refusedConnections: number;
  /** Why the last connection was refused; undefined if none was. */
  readonly lastRefusal: string | undefined;
  /** How often reading stopped because too much data was pending. */
  readonly stalls: number;
  /** Duplicate requests that were not sent, because there were too many at one time or the target was down. */
  readonly replaysLeftOut: number;
}

export function openProxy(options: ProxyOptions, done: (error: Error | undefined, proxy?: FaultProxy) => void): void {
  const { dialler, target, table } = options;
  const replays = new Replays(options.framing, options.targetAddress);
  const connections = new Set<ProxiedConnection>();
  const refusals = new Set<number>();
  const counts = { acceptedConnections: 0, refusedConnections: 0, stalls: 0 };
  let closing: Done[] | undefined;
  let isClosed = false;
  let lastRefusal: string | undefined;
  let askedAtMs = Number.NEGATIVE_INFINITY;
  let isLastDialRefused = false;
  let targetGreets = false;

  const stopResets = table.onReset(resetAll);
  const stopBlackholes = table.onBlackhole((blackhole) => {
    if (!blackhole.links.some(carries)) return;
    for (const connection of connections) connection.fallInto(blackhole);
  });
  const stopChanges = table.onChange((begun) => {
    for (const connection of connections) connection.linksChanged(begun);
  });
  openListener({ port: options.port, accept, onError: options.onError }, (error, listener) => {
    if (listener === undefined) return failed(error);
    done(undefined, {
      dialler,
      target,
      address: listener.address,
      setRefusing: listener.setRefusing,
      take: accept,
      refused: (callerPort) => refusals.delete(callerPort),
      get statistics() {
        return { openConnections: connections.size, ...counts, lastRefusal, replaysLeftOut: replays.leftOut };
      },
      hasAskedSince: (sinceMs) =>
        askedAtMs >= sinceMs || isLastDialRefused || [...connections].some((connection) => connection.awaitsTarget(targetGreets)),
      losePower(endpoint) {
        for (const connection of connections) connection.losePower(endpoint);
      },
      close: (closed) => close(listener, closed),
    });
  });

  function failed(error: Error | undefined): void {
    stopResets();
    stopBlackholes();
    stopChanges();
    done(error);
  }

  function accept(caller: Socket): void {
    const callerPort = caller.remotePort;
    counts.acceptedConnections += 1;
    askedAtMs = table.now();
    isLastDialRefused = false;
    // The port now belongs to a new connection.
    if (callerPort !== undefined) refusals.delete(callerPort);
    if (table.refuses({ from: dialler, to: target })) {
      caller.on('error', () => {});
      noteRefusal(callerPort, 'a fault refuses connections');
      caller.resetAndDestroy();
      return;
    }
    const connection = new ProxiedConnection(caller, {
      ...options,
      describe: options.describe ?? (() => undefined),
      replay: (bytes) => replays.send(bytes),
      paused: () => {
        counts.stalls += 1;
      },
      asked: () => {
        askedAtMs = table.now();
      },
      greeted: () => {
        targetGreets = true;
      },
      refused: (reason) => {
        isLastDialRefused = true;
        noteRefusal(callerPort, reason);
      },
      closed: () => connections.delete(connection),
    });
    connections.add(connection);
  }

  function noteRefusal(callerPort: number | undefined, reason: string): void {
    counts.refusedConnections += 1;
    lastRefusal = reason;
    if (callerPort === undefined) return;
    refusals.add(callerPort);
    const [oldest] = refusals;
    if (refusals.size > MAX_REMEMBERED_REFUSALS && oldest !== undefined) refusals.delete(oldest);
  }

  function carries({ from, to }: Link): boolean {
    return (from === dialler && to === target) || (from === target && to === dialler);
  }

  function resetAll(link: Link, effect: ResetEffect): number {
    if (!carries(link)) return 0;
    let resetCount = 0;
    for (const connection of connections) if (connection.breakOff(effect)) resetCount += 1;
    return resetCount;
  }

  function close(listener: Listener, closed: Done): void {
    if (isClosed) return void setImmediate(closed);
    if (closing !== undefined) return void closing.push(closed);
    closing = [closed];
    stopResets();
    stopBlackholes();
    stopChanges();
    let open = 1;
    const oneClosed = (): void => {
      open -= 1;
      if (open > 0) return;
      isClosed = true;
      for (const waiting of closing ?? []) waiting();
    };
    replays.close((socket) => {
      open += 1;
      socket.once('close', oneClosed);
    });
    listener.close(oneClosed);
    for (const connection of connections) {
      open += 1;
      connection.destroy(oneClosed);
    }
  }
}

/** Maximum of duplicate requests in progress for each proxy; further ones are not sent, only counted. */
const MAX_OPEN_REPLAYS = 64;
/** How long a duplicate request waits for its response. */
const REPLAY_TIMEOUT_MS = 10_000;

/** Sends duplicate requests, each on its own connection, and discards the responses. */
class Replays {
  readonly #framing: Framing;
  readonly #targetAddress: () => Address | undefined;
  readonly #sockets = new Set<Socket>();
  #leftOut = 0;

  constructor(framing: Framing, targetAddress: () => Address | undefined) {
    this.#framing = framing;
    this.#targetAddress = targetAddress;
  }

  get leftOut(): number {
    return this.#leftOut;
  }

  send(bytes: Buffer): void {
    const address = this.#targetAddress();
    if (address === undefined || this.#sockets.size >= MAX_OPEN_REPLAYS) {
      this.#leftOut += 1;
      return;
    }
    const { forward, back } = this.#framing.open();
    // The splitter of responses must know which request they answer.
    forward.push(bytes, () => {});
    const socket = connect({ ...address, noDelay: true });
    this.#sockets.add(socket);
    const timeout = setTimeout(() => socket.destroy(), REPLAY_TIMEOUT_MS);
    socket.on('error', () => {});
    socket.on('close', () => {
      clearTimeout(timeout);
      this.#sockets.delete(socket);
    });
    socket.on('data', (chunk) => {
      back.push(chunk, (message) => {
        if (message.isComplete) socket.destroy();
      });
    });
    socket.write(bytes);
  }

  /** Destroys all sockets. `closing` is called with each one first, so that the caller can wait until it is closed. */
  close(closing: (socket: Socket) => void): void {
    for (const socket of this.#sockets) {
      closing(socket);
      socket.destroy();
    }
  }
}
