/** Errors of the simulation: its refusals of what it cannot simulate, and the errors that Node itself would throw. */
import type { SourceMap } from 'node:module';
import { constants } from 'node:os';
import { relative } from 'node:path';
import { FaultlineError } from '../../../core/index.ts';
import type { Boot } from './boot.ts';

/**
 * The files that simulated processes have loaded, with a source map if a compiler has moved their lines. Other frames of a stack are Node's
 * or the simulator's.
 */
export const programFiles: Map<string, SourceMap | undefined> = new Map();

const FRAMES_SEARCHED_MAX = 100;
const frameLocation = /^\s+at (?:async )?(?:.*? \()?(.+):(\d+):\d+\)?$/;

export function refusal(title: string, api: string, advice: string | undefined): FaultlineError {
  const frames = programFrames();
  const [innermost] = frames;
  const own = frames.find((frame) => !frame.includes('node_modules'));
  const places = [...new Set([innermost, own])].filter((place) => place !== undefined);
  const where = places.length === 0 ? '' : ` at ${places.join(', called from ')}`;
  const next = advice ?? 'Avoid it with a setting of the program, or test on real processes with `faultline run`.';
  return new FaultlineError('cannot-simulate', `${api} cannot be simulated; ${title} uses it${where}.\n${next}`);
}

/** `file:line` of the program's frames on the stack, innermost first. */
export function programFrames(): string[] {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = FRAMES_SEARCHED_MAX;
  const { stack = '' } = new Error();
  Error.stackTraceLimit = limit;
  return stack.split('\n').flatMap((frame) => {
    const [, file = '', line] = frameLocation.exec(frame) ?? [];
    return programFiles.has(file) ? [`${relative('', file)}:${line}`] : [];
  });
}

/** The text without the lines of stack traces that a real process would not have. */
export function withoutSimulatorFrames(text: string): string {
  return text
    .split('\n')
    .flatMap((line) => {
      const opensFields = line.endsWith(' {');
      const [, file] = frameLocation.exec(opensFields ? line.slice(0, -2) : line) ?? [];
      if (file === undefined || isProgramFrame(file)) return [line];
      return opensFields ? ['{'] : [];
    })
    .join('\n');
}

/** The stack trace with the positions of the source files. */
export function withSourcePositions(stack: string): string {
  return stack.replace(/^(\s+at (?:async )?(?:.*? \()?)(.+):(\d+):(\d+)(\)?)$/gm, (frame, before, file, line, column, after) => {
    const { originalLine, originalColumn } = Object(programFiles.get(file)?.findEntry(line - 1, column - 1));
    return originalLine === undefined ? frame : `${before}${file}:${originalLine + 1}:${originalColumn + 1}${after}`;
  });
}

export function isProgramFrame(file: string): boolean {
  return programFiles.has(file) || (file.startsWith('node:') && file !== 'node:vm' && file !== 'node:internal/process/task_queues');
}

/**
 * A module with the members of `own`. Other functions and classes of the real module are refused when they are called, so that a library
 * may import or extend them without using them. Its other values, like constants, are kept.
 */
export function refusing(boot: Pick<Boot, 'refuse'>, name: string, real: object, own: object = {}): Record<string, unknown> {
  const module: Record<string, unknown> = {};
  for (const key of Object.getOwnPropertyNames(real)) {
    if (Object.hasOwn(own, key) || (typeof real === 'function' && key in Function)) continue;
    const { value, get, enumerable } = Object.getOwnPropertyDescriptor(real, key) as PropertyDescriptor;
    // A getter may load more of Node, or warn that it is deprecated.
    if (get !== undefined || enumerable !== true)
      lazily(module, key, () => refused(boot, `${name}.${key}`, Reflect.get(real, key)), enumerable);
    else module[key] = refused(boot, `${name}.${key}`, value);
  }
  return Object.defineProperties(module, Object.getOwnPropertyDescriptors(own));
}

/**
 * Adds to `own` the members that `real` has or inherits, and it lacks. They would show the real process, so a method is refused when it is
 * called, and any other member when it is read. `absent`: members that Node has only if it was started in some way.
 */
export function completed<T extends object>(boot: Pick<Boot, 'refuse'>, name: string, real: object, own: T, absent?: RegExp): T {
  for (let owner = real; owner !== null && owner !== Object.prototype; owner = Object.getPrototypeOf(owner))
    for (const key of Object.getOwnPropertyNames(owner)) {
      if (key in own || absent?.test(key)) continue;
      const { value } = Object.getOwnPropertyDescriptor(owner, key) as PropertyDescriptor;
      const api = `${name}.${key}`;
      lazily(own, key, () => (typeof value === 'function' ? refused(boot, api, value) : boot.refuse(api)), false);
    }
  return own;
}

/** For a function or a class, one that ends the run when it is called, as do its methods. Other values stay as they are. */
export function refused(boot: Pick<Boot, 'refuse'>, api: string, value: unknown): unknown {
  if (typeof value !== 'function') return value;
  function refusedCall(): never {
    return boot.refuse(api);
  }
  if (value === Object || !/^[A-Z]/.test(value.name)) return refusedCall;
  for (const key of Object.getOwnPropertyNames(value))
    if (!(key in refusedCall)) lazily(refusedCall, key, () => refused(boot, `${api}.${key}`, Reflect.get(value, key)));
  completed(boot, api, value.prototype ?? null, refusedCall.prototype);
  return refusedCall;
}

/** Defines a property whose value is made when it is first read. */
export function lazily(owner: object, key: PropertyKey, create: () => unknown, enumerable = true): void {
  const define = (target: object, value: unknown): unknown => {
    Reflect.defineProperty(target, key, { value, enumerable, configurable: true, writable: true });
    return value;
  };
  function set(this: object, value: unknown): void {
    define(this, value);
  }
  Object.defineProperty(owner, key, { get: () => define(owner, create()), set, enumerable, configurable: true });
}

export function nodeError(kind: ErrorConstructor, code: string, message: string): Error {
  return Object.assign(new kind(message), { code });
}

/** The error of a system call on a socket: `connect ECONNREFUSED 127.0.0.1:80`. */
export function socketError(syscall: string, code: keyof typeof constants.errno, at?: { address: string; port: number }): Error {
  const meaning = code === 'EADDRINUSE' ? ': address already in use' : '';
  const where = at === undefined ? '' : ` ${at.address}:${at.port}`;
  return Object.assign(new Error(`${syscall} ${code}${meaning}${where}`), { errno: -constants.errno[code], code, syscall, ...at });
}
