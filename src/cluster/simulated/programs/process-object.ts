import { EventEmitter } from 'node:events';
import { resolve } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { parseEnv } from 'node:util';
import { processFacts, processReport } from './machine.ts';
import { completed, lazily, nodeError, socketError } from './refusals.ts';
import type { ProcessObject, RunningProcess } from './running-process.ts';
import { queueTick } from './scheduler.ts';
import { expectCallback } from './timers.ts';

/** Members that depend on how Node was started, or that a library has added. */
const notAlways =
  /^(send|disconnect|connected|channel|permission|mainModule|(no|throw|trace)\w+|_(eval|send|channel|disconnect|handleQueue|pendingMessage|_)\w*)$/;

/** The global `process`. */
export function createProcessObject(boot: RunningProcess): ProcessObject {
  const { command, pid } = boot.options;
  const { version, versions, platform, arch, release, execPath, config, features } = process;
  const emitter = new EventEmitter();
  const hrtime = (since: readonly [number, number] = [0, 0]): [number, number] => {
    const ns = boot.monotonicUs() * 1000 - since[0] * 1e9 - since[1];
    return boot.global.Array.of(Math.floor(ns / 1e9), ns % 1e9) as [number, number];
  };
  const simulated = Object.assign(emitter, {
    ...processFacts(boot),
    version,
    versions: { ...versions },
    platform,
    arch,
    release,
    execPath,
    config,
    features,
    pid,
    ppid: 1,
    title: 'node',
    [Symbol.toStringTag]: 'process',
    argv: boot.global.Array.of(execPath, command.script, ...command.args),
    argv0: 'node',
    execArgv: new boot.global.Array(),
    env: createEnvProxy(Object.assign(new boot.global.Object(), command.env)),
    domain: null,
    debugPort: 9229,
    sourceMapsEnabled: false,
    _exiting: false,
    _preload_modules: [...command.preloads],
    allowedNodeEnvironmentFlags: process.allowedNodeEnvironmentFlags,
    report: completed(boot, 'process.report', process.report, { getReport: processReport, excludeNetwork: false }),
    dlopen(_module: unknown, file: string): never {
      throw boot.lacks(`The native addon ${file}`, 'ERR_DLOPEN_FAILED');
    },
    loadEnvFile(file: string | URL = '.env') {
      const text = (boot.builtin('fs') as typeof import('node:fs')).readFileSync(file, 'utf8');
      for (const [name, value] of Object.entries(parseEnv(text))) if (!(name in simulated.env)) Reflect.set(simulated.env, name, value);
    },
    exitCode: undefined as number | undefined,
    exit: (code?: number): never => boot.exit(code ?? simulated.exitCode ?? 0),
    abort: () => kill(boot, pid, 'SIGABRT'),
    kill: (target: number, signal: string | number = 'SIGTERM') => kill(boot, target, signal),
    nextTick(callback: (...args: unknown[]) => void, ...args: unknown[]) {
      expectCallback(callback);
      queueTick(() => callback(...args));
    },
    cwd: () => boot.cwd,
    chdir(folder: string) {
      boot.cwd = resolve(boot.cwd, folder);
    },
    hrtime: Object.assign(hrtime, { bigint: () => BigInt(boot.monotonicUs()) * 1000n }),
    uptime: () => boot.uptimeMs() / 1000,
    umask: () => 0o022,
    setSourceMapsEnabled() {},
    hasUncaughtExceptionCaptureCallback: () => false,
    getBuiltinModule: (name: string) => boot.loader.builtinNamed(name),
    emitWarning(warning: string | Error, type?: unknown) {
      const name = typeof type === 'string' ? type : (Object(type).type ?? 'Warning');
      const error = typeof warning === 'string' ? Object.assign(new Error(warning), { name }) : warning;
      queueTick(() => {
        boot.print(2, `(node:${pid}) ${error.name}: ${error.message}\n`);
        emitter.emit('warning', error);
      });
    },
  });
  lazily(simulated, 'stdout', () => output(boot, 1));
  lazily(simulated, 'stderr', () => output(boot, 2));
  // Real nodes get /dev/null as their input, unless their messages travel on standard streams.
  lazily(simulated, 'stdin', () => Object.assign(boot.input?.open() ?? Readable.from([], { objectMode: false }), { fd: 0 }));
  lazily(simulated, 'mainModule', () => boot.loader.commonJs.main, false);
  return completed(boot, 'process', process, simulated, notAlways);
}

function createEnvProxy(variables: object): object {
  return new Proxy(variables, { set: (target, name, value) => Reflect.set(target, name, String(value)) });
}

function output(boot: RunningProcess, descriptor: 1 | 2): Writable {
  const decoder = new StringDecoder();
  const stream = new Writable({
    decodeStrings: false,
    write(chunk: string | Buffer, _encoding, done) {
      boot.print(descriptor, decoder.write(chunk));
      done();
    },
  });
  return Object.assign(stream, { fd: descriptor });
}

/** A simulated machine has no other process. */
function kill(boot: RunningProcess, target: number, signal: string | number): true {
  if (target !== boot.options.pid) throw socketError('kill', 'ESRCH');
  if (signal === 0) return true;
  const name = { 2: 'SIGINT', 9: 'SIGKILL', 15: 'SIGTERM' }[signal] ?? signal;
  if (typeof name !== 'string') throw nodeError(TypeError, 'ERR_UNKNOWN_SIGNAL', `Unknown signal: ${signal}`);
  if (name === 'SIGSTOP') boot.refuse('process.kill with SIGSTOP');
  boot.signal(name);
  boot.assertAlive();
  return true;
}
