/** What the kernel knows about the other end of a connection on this machine. */
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { type Ms, orUndefined } from '../core/index.ts';

const BATCH_WAIT_MS: Ms = 1000;
/** Each look-up that waits may keep a socket open. */
const BATCH_SIZE_MAX = 200;

/**
 * Whether a process still has the other end of this connection open. A received end does not show this: a program may stop sending and wait
 * for the response. Undefined if the kernel has no list of sockets (macOS), or the other end is in another network namespace.
 */
export function isHeldOpen({ localPort, remotePort, remoteAddress = '127.0.0.1' }: Socket): boolean | undefined {
  if (!remoteAddress.startsWith('127.')) return undefined;
  const sockets = listSockets();
  return sockets === undefined ? undefined : sockets.get(`${remotePort}>${localPort}`)?.isHeld === true;
}

interface SocketState {
  /** Whether a process has the socket open. */
  readonly isHeld: boolean;
  /** Whether there are bytes that the other side has not acknowledged. */
  readonly hasUnsent: boolean;
}

let sockets: ReadonlyMap<string, SocketState> | undefined;

/** The kernel's sockets by `port>remote port`. The list is read once in each turn of the event loop, for all connections. */
export function listSockets(): ReadonlyMap<string, SocketState> | undefined {
  if (sockets !== undefined) return sockets;
  const lines = ['/proc/net/tcp', '/proc/net/tcp6'].flatMap((file) => {
    return orUndefined(() => readFileSync(file, 'latin1').trim().split('\n').slice(1)) ?? [];
  });
  // The list always contains the connection that is looked up, so it is empty only if the kernel provides no list.
  if (lines.length === 0) return undefined;
  const portOf = (address = ''): number => Number.parseInt(address.slice(address.lastIndexOf(':') + 1), 16);
  // Most lines may be of sockets in TIME_WAIT (state 06), which no process holds.
  const open = lines.filter((line) => !line.includes(' 06 '));
  sockets = new Map(
    open.map((line) => {
      const [, local, remote, , queues = '', , , , , inode] = line.trim().split(/\s+/);
      return [`${portOf(local)}>${portOf(remote)}`, { isHeld: inode !== '0', hasUnsent: Number.parseInt(queues, 16) > 0 }];
    }),
  );
  setImmediate(() => {
    sockets = undefined;
  });
  return sockets;
}

const batch: (() => void)[] = [];
let batchTimer: NodeJS.Timeout | undefined;

/**
 * For a look-up that can wait. Reading the list takes tens of milliseconds on a machine with many sockets, so one reading for each connection
 * would stall the whole harness.
 */
export function lookUpLater(lookUp: () => void): void {
  if (batch.length === 0) batchTimer = setTimeout(runBatch, BATCH_WAIT_MS).unref();
  batch.push(lookUp);
  if (batch.length >= BATCH_SIZE_MAX) runBatch();
}

function runBatch(): void {
  clearTimeout(batchTimer);
  for (const lookUp of batch.splice(0)) lookUp();
}
