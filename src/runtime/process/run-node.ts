import { closeSync, fstatSync, mkdirSync, openSync, readSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { type Clock, type JsonObject, roundMs, type Timer, type TraceEvent } from '../../core/index.ts';
import type { Env, Host, MessageCodec, ProtocolNode } from '../env.ts';
import { createHost, FATAL_EXIT_CODE } from '../host.ts';
import { type ClockRules, configuredClockRules } from '../logical-clocks.ts';
import { RequestMetrics } from '../request-metrics.ts';
import { ClientServer } from './client-server.ts';
import { openDisk } from './disk.ts';
import { ed25519 } from './keys.ts';
import type { NodeOptions } from './node-options.ts';
import { nextBootNumber } from './notes.ts';
import { createTransport, type Transport } from './transport.ts';

export interface NodeProgram<Message> {
  /** Name of the protocol. Connections from peers with another protocol are closed. */
  readonly system: string;
  readonly options: NodeOptions;
  readonly codec: MessageCodec<Message>;
  /** Default: the correct rules if `options` ask for logical clocks. */
  readonly clocks?: ClockRules | undefined;
  create(env: Env<Message>): ProtocolNode<Message>;
}

/** The line of JSON that a node prints on stdout once it can serve requests. */
export interface ReadyLine {
  readonly ready: true;
  readonly node: string;
  readonly boot: number;
  readonly peerPort: number;
  readonly clientPort: number;
}

/** How long a node waits for open requests after SIGTERM. */
const DRAIN_TIMEOUT_MS = 5000;
/** Exit code of a node that a second SIGTERM ended. */
const IMPATIENT_EXIT_CODE = 143;

/**
 * Runs a node in this process: listens, recovers, prints that it is ready, and serves until a signal ends it. SIGTERM (or Ctrl-C) answers
 * open requests and exits with 0; a second one exits immediately. SIGUSR2 prints the statistics to stderr. An error that no protocol should
 * survive ends the process with code 70 and the reason on stderr.
 */
export function runNode<Message>(program: NodeProgram<Message>): void {
  const { options, system } = program;
  const parts: { host?: Host } = {};
  const metrics = new RequestMetrics();
  const transport = createTransport({
    node: options.node,
    system,
    peers: options.peers,
    tls: options.tls,
    received: (from, payload) => parts.host?.message(from, payload),
  });
  const clients = new ClientServer({
    request: (request, respond) => parts.host?.request(request, respond) ?? refuseEarly(respond),
    cancelled: (id) => parts.host?.cancelled(id),
    metrics: () => metrics.prometheusText(performance.timeOrigin / 1000),
    tls: options.tls,
    token: options.clientToken,
  });
  process.on('uncaughtException', (error: NodeJS.ErrnoException) => die(FATAL_EXIT_CODE, explain(error)));
  // The process that reads our output may end before this one.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
  endOnSignals(parts, clients);
  // Listen first: a second process for the same node then fails before it touches the files of the first one.
  transport.listen(options.host, options.peerPort, (peerError, peerPort) => {
    if (peerError !== undefined) return die(FATAL_EXIT_CODE, cannotListen(peerError, '--peer-port', options.host, options.peerPort));
    clients.listen(options.host, options.clientPort, (clientError, clientPort) => {
      if (clientError !== undefined)
        return die(FATAL_EXIT_CODE, cannotListen(clientError, '--client-port', options.host, options.clientPort));
      const boot = options.boot ?? nextBootNumber(options.dataFolder);
      const host = openHost(program, boot, transport, metrics);
      parts.host = host;
      process.on('SIGUSR2', () =>
        printLine(2, {
          node: options.node,
          boot,
          protocol: host.status(),
          host: { ...host.statistics },
          peers: transport.statistics(),
          clients: clients.statistics(),
        }),
      );
      transport.dial();
      host.start(() => printLine(1, { ready: true, node: options.node, boot, peerPort, clientPort } satisfies ReadyLine));
    });
  });
}

function openHost<Message>(
  { options, codec, clocks = configuredClockRules({ clocks: options.clocks }), create }: NodeProgram<Message>,
  boot: number,
  transport: Transport,
  metrics: RequestMetrics,
): Host {
  const { node, seed, peers, dataFolder, notesFolder, traceFile } = options;
  const trace = traceFile === undefined ? undefined : openTraceFile(traceFile);
  return createHost({
    node,
    boot,
    seed,
    peers: Object.keys(peers),
    codec,
    clocks,
    create,
    metrics,
    ports: {
      clock: monotonicClock,
      storage: openDisk({ dataFolder, notesFolder }),
      signatures: ed25519(seed, node),
      send: (to, bytes) => transport.send(to, bytes),
      trace: trace === undefined ? undefined : (events) => trace.write(events),
      exit: die,
    },
  });
}

function endOnSignals(parts: { readonly host?: Host }, clients: ClientServer): void {
  let isStopping = false;
  const stop = () => {
    if (isStopping) process.exit(IMPATIENT_EXIT_CODE);
    isStopping = true;
    const waiting = new Set(['clients', 'protocol']);
    const ended = (part: string) => {
      waiting.delete(part);
      if (waiting.size === 0) process.exit(0);
    };
    clients.drain(() => ended('clients'));
    if (parts.host === undefined) ended('protocol');
    else parts.host.drain(() => ended('protocol'));
    setTimeout(() => process.exit(0), DRAIN_TIMEOUT_MS);
  };
  process.on('SIGTERM', stop);
  process.on('SIGINT', stop);
}

function refuseEarly(respond: (response: { status: number; body: JsonObject }) => void): number {
  respond({ status: 503, body: { error: 'temporarily-unavailable', message: 'the node is starting; nothing was done' } });
  return 0;
}

function cannotListen(error: Error, flag: string, host: string, port: number): string {
  return `cannot listen on ${host}:${port}: ${error.message}. Is another process, perhaps this node itself, using it? Give another ${flag}, or none for any free one.`;
}

/** An error with a code comes from the operating system, and its message is enough. Any other error needs its stack trace. */
function explain(error: NodeJS.ErrnoException): string {
  return error.code === undefined ? (error.stack ?? error.message) : error.message;
}

function printLine(fd: 1 | 2, value: object): void {
  writeText(fd, `${JSON.stringify(value)}\n`);
}

function die(code: number, reason: string): never {
  writeText(2, `${reason}\n`);
  process.exit(code);
}

/** Writes synchronously and ignores errors: a full or closed pipe is no reason to fail. */
function writeText(fd: 1 | 2, text: string): void {
  try {
    writeAll(fd, text);
  } catch {}
}

/** Makes a buffer only if the first write was partial. */
function writeAll(fd: number, text: string): void {
  let offset = writeSync(fd, text);
  if (offset === Buffer.byteLength(text)) return;
  const bytes = Buffer.from(text);
  while (offset < bytes.length) offset += writeSync(fd, bytes, offset);
}

interface RealTimer extends Timer {
  readonly handle: NodeJS.Timeout;
}

/** The machine's monotonic clock (CLOCK_MONOTONIC on Linux), in milliseconds: comparable between the processes of one machine. */
const monotonicClock: Clock = {
  now,
  timer(afterMs, fire): RealTimer {
    return { firesAt: roundMs(now() + afterMs), handle: setTimeout(fire, afterMs) };
  },
  cancel(timer) {
    clearTimeout((timer as RealTimer).handle);
  },
};

function now(): number {
  const [seconds, nanoseconds] = process.hrtime();
  return roundMs(seconds * 1000 + nanoseconds / 1_000_000);
}

interface TraceFile {
  /** Written before this returns. */
  write(events: readonly TraceEvent[]): void;
  close(): void;
}

/** Appends to the trace of earlier boots, on a new line: a kill may have cut off the last one. */
function openTraceFile(path: string): TraceFile {
  mkdirSync(dirname(path), { recursive: true });
  const fd = openSync(path, 'a+');
  if (!endsOnFreshLine(fd)) writeSync(fd, '\n');
  return {
    write(events) {
      let text = '';
      for (const event of events) text += `${JSON.stringify(event)}\n`;
      writeAll(fd, text);
    },
    close: () => closeSync(fd),
  };
}

function endsOnFreshLine(fd: number): boolean {
  const { size } = fstatSync(fd);
  if (size === 0) return true;
  const last = Buffer.alloc(1);
  readSync(fd, last, 0, 1, size - 1);
  return last.toString() === '\n';
}
