/** Node's built-in modules, as a simulated process gets them. All functions of a module that is not listed here are refused. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { Console } from 'node:console';
import { EventEmitter } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import path from 'node:path';
import util from 'node:util';
import v8 from 'node:v8';
import { adoptingResults } from './adopt.ts';
import { createChannels } from './channels.ts';
import { createCrypto } from './crypto.ts';
import { createDgram } from './dgram.ts';
import { createDns } from './dns.ts';
import { createFs } from './fs.ts';
import { heapFacts, osFacts } from './machine.ts';
import { createPerformanceHooks } from './performance.ts';
import { completed, refused, refusing } from './refusals.ts';
import type { RunningProcess } from './running-process.ts';
import { realModule, sharedModule } from './shared-objects.ts';
import { createTls } from './tls.ts';
import { createWorkerThreads } from './workers.ts';

/** Modules that only compute, or whose access to the world is replaced by `host-patches.ts`. */
const shared = [
  ...['constants', 'events', 'net', 'path/win32', 'punycode', 'querystring', 'readline'],
  ...['readline/promises', 'stream', 'stream/consumers', 'stream/promises', 'string_decoder', 'url', 'util/types', 'zlib'],
];

const simulated: Readonly<Record<string, (boot: RunningProcess) => unknown>> = {
  process: (boot) => boot.process,
  timers: (boot) => ({ ...boot.timers.functions, promises: boot.timers.promises }),
  'timers/promises': (boot) => boot.timers.promises,
  dns: createDns,
  'dns/promises': (boot) => Reflect.get(Object(boot.builtin('dns')), 'promises'),
  dgram: createDgram,
  fs: createFs,
  'fs/promises': (boot) => Reflect.get(Object(boot.builtin('fs')), 'promises'),
  crypto: createCrypto,
  http: createHttp,
  assert: (boot) => createAssert(boot, sharedModule('assert')),
  'assert/strict': (boot) => createAssert(boot, sharedModule('assert/strict')),
  console: createConsole,
  buffer: createBuffer,
  os: (boot) =>
    partly(
      boot,
      'os',
      ['arch', 'platform', 'type', 'endianness', 'machine'],
      osFacts(() => boot.monotonicUs()),
    ),
  util: createUtil,
  sys: (boot) => boot.builtin('util'),
  async_hooks: createAsyncHooks,
  module: (boot) => boot.loader.commonJs.asBuiltin(),
  path: (boot) =>
    sharedModule('path', {
      resolve: (...parts: string[]) => path.resolve(boot.cwd, ...parts),
      relative: (from: string, to: string) => path.relative(path.resolve(boot.cwd, from), path.resolve(boot.cwd, to)),
    }),
  'path/posix': (boot) => boot.builtin('path'),
  'stream/web': (boot) => sharedModule('stream/web', refusals(boot, 'stream/web', ['CompressionStream', 'DecompressionStream'])),
  diagnostics_channel: createChannels,
  perf_hooks: createPerformanceHooks,
  tty: (boot) => partly(boot, 'tty', [], { isatty: () => false }),
  v8: (boot) =>
    partly(boot, 'v8', ['serialize', 'deserialize', 'Serializer', 'Deserializer', 'DefaultSerializer', 'DefaultDeserializer'], {
      ...heapFacts(v8),
      startupSnapshot: { ...refusing(boot, 'v8.startupSnapshot', v8.startupSnapshot), isBuildingSnapshot: () => false },
      promiseHooks: refusing(boot, 'v8.promiseHooks', v8.promiseHooks),
    }),
  tls: createTls,
  https: createHttps,
  worker_threads: createWorkerThreads,
  cluster: (boot) => {
    const own = {
      isPrimary: true,
      isMaster: true,
      isWorker: false,
      workers: {},
      settings: {},
      SCHED_NONE: 1,
      SCHED_RR: 2,
      schedulingPolicy: 2,
    };
    return completed(boot, 'cluster', realModule('cluster'), Object.assign(new EventEmitter(), own));
  },
  http2: (boot) => {
    const advice = "Node's HTTP/2 runs on the real event loop. Use HTTP/1.1 in simulation, or test on real processes with `faultline run`.";
    return refusing({ refuse: (api) => boot.refuse(api, advice) }, 'http2', realModule('http2'));
  },
  inspector: (boot) => partly(boot, 'inspector', [], { url: () => undefined }),
};

/** Modules that are refused as a whole, because loading them already has an effect, or they hold objects with access to the world. */
const unloadable = /^(_|test|sqlite|sea|wasi|repl|domain|trace_events|inspector\/|quic)/;

/** Modules whose functions return plain data. */
const withPlainResults = ['fs', 'dns', 'os', 'path', 'url', 'querystring', 'util', 'v8', 'stream/consumers'];

export function createBuiltin(boot: RunningProcess, name: string): unknown {
  const module = createModule(boot, name);
  if (Object.hasOwn(simulated, name) && name !== 'process') completeModule(boot, name, module as object);
  if (withPlainResults.includes(name)) adoptingResults(boot, module as object, name === 'fs' || name === 'dns');
  return module;
}

/** Whatever the running Node has in this module or in its classes, and the simulation does not know, is refused. */
function completeModule(boot: RunningProcess, name: string, module: object): void {
  const real = realModule(name);
  completed(boot, name, real, module);
  for (const key of Object.keys(real).filter((each) => /^[A-Z][a-z]/.test(each))) {
    const own = Object.getOwnPropertyDescriptor(module, key)?.value;
    const original = own?.prototype && Reflect.get(real, key);
    if (original?.prototype !== undefined && original !== own) completed(boot, `${name}.${key}`, original.prototype, own.prototype);
  }
}

function createModule(boot: RunningProcess, name: string): unknown {
  const create = Object.hasOwn(simulated, name) ? simulated[name] : undefined;
  if (create !== undefined) return create(boot);
  if (shared.includes(name)) return sharedModule(name);
  if (unloadable.test(name)) boot.refuse(`The module node:${name}`);
  const module = refusing(boot, name, realModule(name));
  if ('promises' in module) module['promises'] = refusing(boot, `${name}.promises`, realModule(`${name}/promises`));
  return module;
}

/** A module with the real members named in `kept`, and those of `own`. Its other functions are refused. */
function partly(boot: RunningProcess, name: string, kept: readonly string[], own: object = {}): object {
  const real = realModule(name);
  return refusing(boot, name, real, { ...Object.fromEntries(kept.map((key) => [key, Reflect.get(real, key)])), ...own });
}

function refusals(boot: RunningProcess, name: string, keys: readonly string[]): object {
  return Object.fromEntries(keys.map((key) => [key, refused(boot, `${name}.${key}`, Object)]));
}

function createHttp(boot: RunningProcess): object {
  return sharedModule('http', {
    ...refusals(
      boot,
      'http',
      ['WebSocket', 'setGlobalProxyFromEnv'].filter((key) => key in http),
    ),
    setMaxIdleHTTPParsers() {},
    get globalAgent() {
      return boot.globalAgent;
    },
    set globalAgent(agent) {
      boot.globalAgent = agent;
      http.globalAgent = agent;
    },
  });
}

function createBuffer(boot: RunningProcess): object {
  const real = realModule('buffer');
  return sharedModule('buffer', {
    get File() {
      return Reflect.get(boot.global, 'File');
    },
    get INSPECT_MAX_BYTES() {
      return Reflect.get(real, 'INSPECT_MAX_BYTES');
    },
    set INSPECT_MAX_BYTES(bytes) {
      Reflect.set(real, 'INSPECT_MAX_BYTES', bytes);
    },
  });
}

function createHttps(boot: RunningProcess): object {
  boot.httpsAgent = new https.Agent({ keepAlive: true, scheduling: 'lifo', timeout: 5000 });
  https.globalAgent = boot.httpsAgent;
  return sharedModule('https', {
    get globalAgent() {
      return boot.httpsAgent as https.Agent;
    },
    set globalAgent(agent) {
      boot.httpsAgent = agent;
      https.globalAgent = agent;
    },
  });
}

function createConsole(boot: RunningProcess): object {
  const { stdout, stderr } = boot.process as unknown as NodeJS.Process;
  const console = new Console({ stdout, stderr, colorMode: false, ignoreErrors: false });
  const starts = new Map<string, number>();
  const timeLog = (label = 'default', ...more: unknown[]): void =>
    console.log(`${label}: ${(boot.uptimeMs() - (starts.get(label) ?? 0)).toFixed(3)}ms`, ...more);
  return Object.assign(console, {
    Console,
    time: (label = 'default') => void starts.set(label, boot.uptimeMs()),
    timeLog,
    timeEnd: (label?: string) => timeLog(label),
    // These speak only to a debugger.
    profile() {},
    profileEnd() {},
    timeStamp() {},
    context: () => console,
    createTask: () => ({ run: (act: () => unknown) => act() }),
  });
}

function createUtil(boot: RunningProcess): object {
  const { argv } = boot.process as unknown as NodeJS.Process;
  return sharedModule('util', {
    parseArgs: (config: util.ParseArgsConfig = {}) => util.parseArgs({ ...config, args: config.args ?? argv.slice(2) }),
    // An array from one of Node's modules has another prototype than one of the program, so both sides are copied first.
    isDeepStrictEqual: (a: unknown, b: unknown) => util.isDeepStrictEqual(inOneContext(boot, a), inOneContext(boot, b)),
  });
}

function createAssert(boot: RunningProcess, real: object): object {
  return new Proxy(real, {
    get(target, key) {
      const member = Reflect.get(target, key);
      if (key === 'strict') return boot.builtin('assert/strict');
      if (!/deep/i.test(String(key)) || member === undefined) return member;
      return (actual: unknown, expected: unknown, message: unknown) =>
        member(inOneContext(boot, actual), inOneContext(boot, expected), message);
    },
  });
}

function inOneContext(boot: RunningProcess, value: unknown): unknown {
  const prototype = typeof value === 'object' && value !== null ? Object.getPrototypeOf(value) : undefined;
  if (prototype === Array.prototype) return boot.global.Array.from(value as unknown[], (item) => inOneContext(boot, item));
  if (prototype !== Object.prototype) return value;
  return boot.global.Object.fromEntries(Object.entries(value as object).map(([key, item]) => [key, inOneContext(boot, item)]));
}

function createAsyncHooks(boot: RunningProcess): object {
  return partly(boot, 'async_hooks', ['AsyncResource', 'executionAsyncResource'], {
    AsyncLocalStorage: class extends AsyncLocalStorage<unknown> {
      constructor(...options: []) {
        super(...options);
        boot.storages.push(this);
      }
    },
  });
}
