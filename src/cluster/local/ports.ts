import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { type Clock, Deadline, FaultlineError, type Ms, type NodeId } from '../../core/index.ts';

const LOOPBACK = '127.0.0.1';
/** Lower ports need privileges or are well known. */
const LOWEST_PORT = 10_000;
/** Start of the kernel's ephemeral ports, if /proc does not report it. */
const KERNEL_PORTS_FROM = 32_768;
/** If fewer ports lie below the ephemeral range, ephemeral ports are used too. */
const PORTS_MIN = 1000;
/** A port that is in use is checked again for this long. */
const TAKEN_WAIT_MAX_MS: Ms = 500;
const TAKEN_POLL_MS: Ms = 50;
/** Ports are reserved in aligned blocks of this size. The first port of a block is its lock. */
const BLOCK_PORTS = 16;

export interface PortPool {
  take(count: number, done: (error: Error | undefined, ports: readonly number[]) => void): void;
  release(): void;
}

/**
 * Reserves free ports for nodes and their proxies, until `release` is called. They are below the kernel's range of ephemeral ports, because any
 * connection could use one of those as its local port just when a killed node restarts and needs it.
 *
 * A node's port is unbound before the node starts and while it is down, so a free port may still belong to another run. Each run therefore
 * listens on the first port of its blocks. Unlike a lock file, this lock is seen by exactly the processes that share these ports, whatever
 * their user or container, and the kernel releases it after kill -9.
 *
 * `isFixed`: in an empty network, the same requests get the same ports.
 */
export function createPortPool(isFixed = false): PortPool {
  const blockCount = Math.floor((kernelPortsFrom() - LOWEST_PORT) / BLOCK_PORTS);
  // The seed is not used here, because no run depends on its port numbers.
  const firstBlock = isFixed ? 0 : Math.floor(Math.random() * blockCount);
  const locks: Server[] = [];
  const candidates: number[] = [];
  /** The first one is being served. */
  const requests: { readonly count: number; readonly done: Parameters<PortPool['take']>[1] }[] = [];
  const found: number[] = [];
  let triedBlocks = 0;

  return {
    take(count, done) {
      requests.push({ count, done });
      if (requests.length === 1) look();
    },
    release() {
      for (const lock of locks.splice(0)) lock.close();
    },
  };

  function answer(error?: Error): void {
    const request = requests.shift();
    const ports = found.splice(0);
    if (requests.length > 0) look();
    request?.done(error, error === undefined ? ports : []);
  }

  function look(lastError?: Error): void {
    if (found.length === requests[0]?.count) return void setImmediate(answer);
    const port = candidates.shift();
    if (port === undefined) return lockNextBlock(lastError);
    tryPort(port, (error) => {
      if (error === undefined) found.push(port);
      look(error);
    });
  }

  function lockNextBlock(lastError: Error | undefined): void {
    if (triedBlocks === blockCount) return void setImmediate(answer, nonePorts(requests[0]?.count ?? 0, found.length, lastError));
    const port = LOWEST_PORT + ((firstBlock + triedBlocks) % blockCount) * BLOCK_PORTS;
    triedBlocks += 1;
    const lock = createServer((socket) => socket.destroy()).unref();
    lock.on('error', (error) => {
      if (!lock.listening) look(error);
    });
    lock.listen({ host: LOOPBACK, port, exclusive: true }, () => {
      locks.push(lock);
      for (let offset = 1; offset < BLOCK_PORTS; offset += 1) candidates.push(port + offset);
      look();
    });
  }
}

/**
 * Reports an error if a port of this node is in use before the node starts. It first waits a moment, because a process that uses the
 * port may be ending.
 */
export function checkFree(node: NodeId, ports: readonly number[], clock: Clock, done: (error?: FaultlineError) => void): void {
  const deadline = new Deadline(clock, { ms: TAKEN_WAIT_MAX_MS });
  checkPorts([...new Set(ports)]);

  function checkPorts(ports: readonly number[]): void {
    const [port, ...others] = ports;
    if (port === undefined) return done();
    tryPort(port, (error) => {
      if (error === undefined) checkPorts(others);
      else if (deadline.isExpired()) done(portTaken(node, port, error));
      else clock.timer(TAKEN_POLL_MS, () => checkPorts(ports));
    });
  }
}

function tryPort(port: number, done: (error?: Error) => void): void {
  const server = createServer();
  server.once('error', (error) => done(error));
  server.listen({ host: LOOPBACK, port }, () => server.close(() => done()));
}

function kernelPortsFrom(): number {
  try {
    const from = Number.parseInt(readFileSync('/proc/sys/net/ipv4/ip_local_port_range', 'utf8'), 10);
    return from >= LOWEST_PORT + PORTS_MIN ? from : KERNEL_PORTS_FROM;
  } catch {
    return KERNEL_PORTS_FROM;
  }
}

function portTaken(node: NodeId, port: number, { message }: Error): FaultlineError {
  const expected = `Port ${port} of ${LOOPBACK} is kept for node ${node} and must be free when it starts, but it is not (${message}).`;
  const advice = `Another program has taken it; or the server is no descendant of ${node}'s command (Docker, systemd) and has outlived it: let \`launch\` start the server itself.`;
  return new FaultlineError('port-taken', `${expected} ${advice}`);
}

function nonePorts(count: number, foundCount: number, cause: Error | undefined): FaultlineError {
  const got = `${foundCount}${cause === undefined ? '' : ` (${cause.message})`}`;
  return new FaultlineError('no-ports', `Expected ${count} free ports of ${LOOPBACK} for the nodes; got ${got}.`, { cause });
}
