/**
 * Node's own modules reach the world through a few methods. While a simulation runs, these are replaced: called by a simulated process, they
 * act in its world. Called by other code, as between the slices of a simulation, they do what they did before.
 */
import { EventEmitter } from 'node:events';
import http, { IncomingMessage, OutgoingMessage } from 'node:http';
import https from 'node:https';
import { Server, Socket } from 'node:net';
import tls from 'node:tls';
import type { Slices } from '../event-loop.ts';
import { adopt, adoptResult } from './adopt.ts';
import { withSourcePositions } from './refusals.ts';
import type { RunningProcess } from './running-process.ts';
import { currentBoot, queueTick } from './scheduler.ts';
import { noteSharedSettings, remembered, restoreSharedObjects } from './shared-objects.ts';
import { listen, socketMethods } from './sockets.ts';
import { zlibPatches } from './thread-pool.ts';
import { stampGetters } from './time-stamps.ts';
import { connectSecurely, secureConnections } from './tls.ts';

type Method = (this: unknown, ...args: unknown[]) => unknown;
type Replacement = (boot: RunningProcess, self: never, ...args: never[]) => unknown;
type Patch = readonly [owner: object, key: string, replacement: Replacement];

const { allocUnsafe } = Buffer;
const storeHeader: Method = Reflect.get(OutgoingMessage.prototype, '_storeHeader');

/** A patch that calls the real method, and changes its result. */
function after(owner: object, key: string, change: (boot: RunningProcess, result: never) => unknown): Patch {
  const original: Method = Reflect.get(owner, key);
  return [owner, key, (boot, self, ...args) => change(boot, original.apply(self, args) as never)];
}

const addHeaderLine: Method = Reflect.get(IncomingMessage.prototype, '_addHeaderLine');

const patches: readonly Patch[] = [
  ...Object.entries(socketMethods).map(([key, method]): Patch => [Socket.prototype, key, method]),
  ...zlibPatches(),
  [
    Server.prototype,
    'listen',
    (boot, server: Server, ...args) => {
      secureConnections(boot, server);
      return listen(boot, server as never, ...args);
    },
  ],
  [tls, 'connect', connectSecurely],
  [tls.TLSSocket.prototype, '_wrapHandle', (boot) => boot.refuse('A TLS server that is handed its connections')],
  [URL, 'createObjectURL', (boot) => boot.refuse('URL.createObjectURL')],
  after(TextEncoder.prototype, 'encode', adoptResult),
  after(EventEmitter, 'once', adoptResult),
  ...[Request, Response, Blob].flatMap(({ prototype }) =>
    ['json', 'arrayBuffer', 'bytes'].filter((key) => key in prototype).map((key) => after(prototype, key, adoptResult)),
  ),
  after(Buffer.prototype, 'toJSON', adoptResult),
  [
    IncomingMessage.prototype,
    '_addHeaderLine',
    (boot, message, name: string, value: string, headers: object) => addHeaderLine.call(message, name, value, adoptOnce(boot, headers)),
  ],
  after(Error, 'prepareStackTrace', (_boot, stack: unknown) => (typeof stack === 'string' ? withSourcePositions(stack) : stack)),
  [process, 'nextTick', (_boot, _self, callback: Method, ...args: unknown[]) => queueTick(() => callback(...args))],
  [process, 'emit', (boot, _self, event: string, error: unknown, promise: unknown) => processEvent(boot, event, error, promise)],
  // A warning of Node's modules is often given only once in a real process.
  [process, 'emitWarning', () => {}],
  [process, 'cwd', (boot) => boot.cwd],
  [Buffer, 'allocUnsafe', (_boot, _self, size: number) => allocUnsafe(size).fill(0)],
  [Buffer, 'allocUnsafeSlow', (_boot, _self, size: number) => Buffer.alloc(size)],
  [Math, 'random', (boot) => boot.random()],
  [
    globalThis,
    'setImmediate',
    (boot, _self, callback: Method, ...args: unknown[]) => boot.timers.functions.setImmediate(callback, ...args),
  ],
  [AbortSignal, 'timeout', (boot, _self, delayMs: number) => timeoutSignal(boot, delayMs)],
  [OutgoingMessage.prototype, '_storeHeader', withVirtualDate],
];

const patchedClasses = [
  ...[Socket, Server, IncomingMessage, OutgoingMessage, tls.TLSSocket, EventEmitter],
  ...[AbortSignal, Buffer, TextEncoder, URL, Request, Response, Blob, File, Event],
];

/** The same functions serve in every run, because V8 would discard the code that it has optimized for earlier ones. */
const slots = patches.map(([owner, key, replacement]) => {
  const slot = { owner, key, original: Reflect.get(owner, key) as Method, patched };
  function patched(this: never, ...args: never[]): unknown {
    const boot = currentBoot();
    return boot === undefined ? slot.original.apply(this, args) : replacement(boot, this, ...args);
  }
  return slot;
});

const getterSlots = stampGetters.map(([owner, key, replacement]) => {
  const original = Object.getOwnPropertyDescriptor(owner, key) as PropertyDescriptor;
  function get(this: object): unknown {
    const boot = currentBoot();
    const real = original.get?.call(this);
    return boot === undefined ? real : replacement(boot, this, real);
  }
  return { owner, key, original, patched: { ...original, get } };
});

/** A thread can have only one such simulation at a time. */
export function* withHostPatches(simulation: Slices): Slices {
  // Their state is noted without the replacements.
  for (const patched of patchedClasses) remembered(patched);
  noteSharedSettings();
  const agents = [http.globalAgent, https.globalAgent] as const;
  const originals = slots.map(({ owner, key }): Method => Reflect.get(owner, key));
  for (const [index, slot] of slots.entries()) {
    slot.original = originals[index] as Method;
    Reflect.set(slot.owner, slot.key, slot.patched);
  }
  for (const { owner, key, patched } of getterSlots) Object.defineProperty(owner, key, patched);
  try {
    yield* simulation;
  } finally {
    for (const { owner, key, original } of getterSlots) Object.defineProperty(owner, key, original);
    for (const { owner, key, original } of slots) Reflect.set(owner, key, original);
    restoreSharedObjects();
    [http.globalAgent, https.globalAgent] = agents;
  }
}

function processEvent(boot: RunningProcess, event: string, error: unknown, promise: unknown): true {
  if (event === 'unhandledRejection' || event === 'uncaughtException') boot.uncaught(error, event, promise);
  return true;
}

function adoptOnce({ global }: RunningProcess, headers: object): object {
  return Object.getPrototypeOf(headers) === Object.prototype ? adopt(global, headers) : headers;
}

function timeoutSignal(boot: RunningProcess, delayMs: number): AbortSignal {
  const controller = new AbortController();
  const abort = (): void => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
  boot.timers.functions.setTimeout(abort, delayMs).unref();
  return controller.signal;
}

/** Node adds the header `Date` after all of the program's. */
function withVirtualDate(boot: RunningProcess, message: OutgoingMessage & { _header: string }, ...args: unknown[]): void {
  storeHeader.apply(message, args);
  if (!message.sendDate || message.hasHeader('date') || /"date"/i.test(JSON.stringify(args[1] ?? ''))) return;
  message._header = message._header.replace(/\r\nDate: [^\r]*/, `\r\nDate: ${new Date(boot.wallMs()).toUTCString()}`);
}
