/** The global object of a simulated process: a new V8 context, so that neither globals nor changed prototypes outlive the process. */
import vm from 'node:vm';
import { adopt } from './adopt.ts';
import { simulateDate, simulateIntl } from './clocks.ts';
import { createFetch } from './fetch.ts';
import { completed, isProgramFrame, lazily, programFrames, refused, withSourcePositions } from './refusals.ts';
import type { RunningProcess } from './running-process.ts';
import { sharedGlobal } from './shared-objects.ts';
import { stamping } from './time-stamps.ts';
import { expectCallback } from './timers.ts';

/** Globals of Node that only compute. */
const sharedNames = [
  ...['Buffer', 'URL', 'URLSearchParams', 'URLPattern', 'TextEncoder', 'TextDecoder', 'atob', 'btoa', 'DOMException', 'Blob', 'File'],
  ...['AbortController', 'AbortSignal', 'Event', 'EventTarget', 'CustomEvent', 'MessageEvent', 'CloseEvent'],
  ...['Headers', 'Request', 'Response', 'FormData', 'Crypto', 'CryptoKey', 'SubtleCrypto'],
  ...['ReadableStream', 'ReadableStreamDefaultReader', 'ReadableStreamBYOBReader', 'ReadableStreamBYOBRequest'],
  ...['ReadableStreamDefaultController', 'ReadableByteStreamController', 'WritableStream', 'WritableStreamDefaultWriter'],
  ...['WritableStreamDefaultController', 'TransformStream', 'TransformStreamDefaultController', 'TextEncoderStream', 'TextDecoderStream'],
  ...['ByteLengthQueuingStrategy', 'CountQueuingStrategy'],
].filter((name) => name in globalThis);

const blockingAdvice =
  "A thread cannot block while another one runs. Use messages or Atomics.waitAsync; piscina has `atomics: 'async'` for that.";

const ofModules = {
  performance: 'perf_hooks',
  PerformanceObserver: 'perf_hooks',
  MessageChannel: 'worker_threads',
  MessagePort: 'worker_threads',
};

/** The globals of the running Node, before a program could add to them. Those of the language are also in every new context. */
const realNames = Object.getOwnPropertyNames(globalThis).filter((name) => /^[A-Z]|^(local|session)Storage$/.test(name));

/** Classes of which Node's modules, which belong to the harness's context, hand instances to the program. */
const crossingClasses = [
  ...['Object', 'Function', 'Array', 'Promise', 'Map', 'Set', 'Date', 'RegExp', 'ArrayBuffer', 'Uint8Array', 'DataView'],
  ...['Error', 'TypeError', 'RangeError', 'SyntaxError', 'URIError', 'AggregateError'],
];

export function createContext({ node, number }: RunningProcess): typeof globalThis {
  const { DONT_CONTEXTIFY } = vm.constants as unknown as { DONT_CONTEXTIFY: vm.Context };
  return vm.createContext(DONT_CONTEXTIFY, { name: `${node} boot ${number}` }) as typeof globalThis;
}

export function fillGlobal(boot: RunningProcess): void {
  const { global } = boot;
  const nowMs = (): number => boot.wallMs();
  simulateDate(global, nowMs);
  simulateIntl(global, nowMs);
  global.Math.random = boot.random;
  joinContexts(global);
  hideGarbageCollection(global);
  avoidOtherThreads(global, boot);
  global.Error.prepareStackTrace = (error, frames) => {
    const shown = frames.filter((frame) => isProgramFrame(frame.getFileName() ?? ''));
    return withSourcePositions([Error.prototype.toString.call(error), ...shown].join('\n    at '));
  };
  Object.assign(global, boot.timers.functions, {
    global,
    process: boot.process,
    queueMicrotask(callback: () => void) {
      expectCallback(callback);
      void Promise.resolve().then(() => boot.attempt(callback));
    },
    structuredClone: (value: unknown, options?: never) => adopt(global, structuredClone(value, options)),
  });
  for (const name of sharedNames) lazily(global, name, () => stamping(sharedGlobal(name)), false);
  for (const [name, module] of Object.entries(ofModules))
    lazily(global, name, () => Reflect.get(Object(boot.builtin(module)), name), false);
  for (const name of ['dispose', 'asyncDispose']) if (!(name in global.Symbol)) Reflect.set(global.Symbol, name, Reflect.get(Symbol, name));
  lazily(global, 'console', () => boot.builtin('console'), false);
  lazily(global, 'fetch', () => createFetch(boot));
  lazily(global, 'crypto', () => Reflect.get(Object(boot.builtin('crypto')), 'webcrypto'));
  if ('navigator' in globalThis) lazily(global, 'navigator', () => createNavigator(boot));
  // V8 gives it the real clock.
  Reflect.deleteProperty(global, 'Temporal');
  for (const name of realNames) if (!(name in global)) lazily(global, name, () => unsimulated(boot, name), false);
}

function createNavigator(boot: RunningProcess): object {
  const real = Reflect.get(globalThis, 'navigator');
  const own = { hardwareConcurrency: 1, language: 'en-US', languages: ['en-US'], userAgent: real.userAgent, platform: real.platform };
  return completed(boot, 'navigator', real, own);
}

function unsimulated(boot: RunningProcess, name: string): unknown {
  // Reading a storage opens its file.
  const real = /^[a-z]/.test(name) ? Reflect.get(globalThis, 'Storage').prototype : Reflect.get(globalThis, name);
  return typeof real === 'object' ? completed(boot, name, real, {}) : refused(boot, name, real);
}

/** Makes `instanceof` true for objects of both contexts, as if there were only one. */
function joinContexts(global: typeof globalThis): void {
  const isInstance = Function.prototype[Symbol.hasInstance];
  for (const name of crossingClasses) {
    const own = Reflect.get(global, name);
    const host = Reflect.get(globalThis, name);
    Object.defineProperty(own, Symbol.hasInstance, {
      configurable: true,
      value(this: unknown, value: unknown): boolean {
        return isInstance.call(this, value) || (this === own && value instanceof host);
      },
    });
  }
  Object.setPrototypeOf(global.Error.prototype, Error.prototype);
}

/** The moment of a collection differs between runs, so the program never sees one. The language allows that. */
function hideGarbageCollection(global: typeof globalThis): void {
  class StrongRef {
    readonly #target: object;

    constructor(target: object) {
      this.#target = target;
    }

    deref(): object {
      return this.#target;
    }
  }
  class SilentRegistry {
    register(): void {}

    unregister(): boolean {
      return false;
    }
  }
  Object.assign(global, { WeakRef: StrongRef, FinalizationRegistry: SilentRegistry });
}

interface Wasm {
  readonly Module: new (bytes: unknown) => object;
  readonly Instance: new (module: unknown, imports: unknown) => object;
}

function avoidOtherThreads(global: typeof globalThis, boot: RunningProcess): void {
  const wasm: Wasm = Object(global).WebAssembly;
  Object.assign(wasm, {
    compile: async (bytes: unknown) => new wasm.Module(bytes),
    async instantiate(source: unknown, imports: unknown) {
      if (source instanceof wasm.Module) return new wasm.Instance(source, imports);
      const module = new wasm.Module(source);
      return { module, instance: new wasm.Instance(module, imports) };
    },
    compileStreaming: () => boot.refuse('WebAssembly.compileStreaming'),
    instantiateStreaming: () => boot.refuse('WebAssembly.instantiateStreaming'),
  });
  Object.assign(global.Atomics, {
    wait(array: Int32Array, index: number, expected: number, timeoutMs = Infinity) {
      if (array[index] !== expected) return 'not-equal';
      if (boot.main.workers.size > 0 && programFrames()[0]?.includes('thread-stream/')) boot.skipFlush();
      if (boot.main.workers.size > 0) boot.refuse('Atomics.wait in a process with workers', blockingAdvice);
      if (timeoutMs === Infinity) boot.refuse('Atomics.wait without a timeout');
      boot.block(Math.max(0, timeoutMs) * 1000);
      return 'timed-out';
    },
    waitAsync(array: Int32Array, index: number, expected: number, timeoutMs = Infinity) {
      if (array[index] !== expected) return { async: false, value: 'not-equal' };
      if (timeoutMs <= 0) return { async: false, value: 'timed-out' };
      return { async: true, value: whenChanged(boot, () => array[index] !== expected, timeoutMs) };
    },
    notify() {
      const { waiters } = boot.main;
      const before = waiters.size;
      for (const wake of [...waiters]) wake();
      return before - waiters.size;
    },
  });
}

/** Each thread has its own object for a shared buffer, so a notification wakes those whose value has changed. */
function whenChanged(boot: RunningProcess, hasChanged: () => boolean, timeoutMs: number): Promise<string> {
  const { waiters } = boot.main;
  return new Promise((resolve) => {
    const end = (how: string): void => {
      if (waiters.delete(wake)) boot.ready(() => resolve(how));
      timer?.close();
    };
    const wake = (): void => void (hasChanged() && end('ok'));
    const timer = timeoutMs < Infinity ? boot.timers.functions.setTimeout(() => end('timed-out'), timeoutMs).unref() : undefined;
    waiters.add(wake);
  });
}
